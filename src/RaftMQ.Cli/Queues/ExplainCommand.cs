using System.CommandLine;
using System.Text.Json.Nodes;

namespace RaftMQ.Cli.Queues;

/// <summary>
/// <c>raftmq queue explain</c>: says in words why messages of a queue are not received.
/// </summary>
internal static class ExplainCommand
{
    public static Command Build()
    {
        Argument<string> queue = ApiCommand.Queue();
        var command = new CommandWithExample(
            "explain", "Say why messages of a queue are not received.", "raftmq queue explain jobs") { queue };
        return command.Runs(async call =>
        {
            string name = call.Get(queue);
            string[] findings = [.. QueueExplanation.Of(await QueueFacts.ReadAsync(call, name))];
            var json = new JsonObject
            {
                ["queue"] = name,
                ["findings"] = new JsonArray([.. findings.Select(finding => JsonValue.Create(finding))]),
            };
            call.Print(json, string.Join('\n', findings));
        });
    }
}
