using System.CommandLine;
using System.Text.Json.Nodes;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;

namespace RaftMQ.Cli.Queues;

/// <summary><c>raftmq policy</c>: settings for all queues with matching names.</summary>
internal static class PolicyCommand
{
    public static Command Build() => new CommandWithExample(
        "policy", "Set, list and delete policies, which change the settings of many queues.",
        "raftmq policy set limits --pattern 'orders.*' --max-messages 100000")
    {
        Set(), List(), Delete(),
    };

    private static Argument<string> Policy() => new("POLICY") { Description = "Name of the policy." };

    private static Command Set()
    {
        Argument<string> policy = Policy();
        Field[] match =
        [
            Field.Text("pattern", "Names of the queues, with * for any text.", "PATTERN"),
            Field.Number("priority", "If several policies match a queue, the highest priority wins."),
        ];
        Field[] settings = FieldTable.ChangeableQueueSettings();
        match[0].Option.Required = true;
        var command = new CommandWithExample(
            "set", "Create or replace a policy.", "raftmq policy set limits --pattern 'orders.*' --max-messages 100000")
        {
            policy,
        };
        match.AddTo(command);
        settings.AddTo(command);
        return command.Runs(async call =>
        {
            JsonObject request = match.Read(call.Arguments);
            request["settings"] = settings.Read(call.Arguments);
            call.Print(await call.Api.SetPolicyAsync(call.Get(policy), request, call.Cancellation), "set");
        });
    }

    private static Command List() =>
        new CommandWithExample("list", "List the policies.", "raftmq policy list").Runs(async call =>
        {
            ApiReply reply = await call.Api.ListPoliciesAsync(call.Cancellation);
            call.Print(reply, Rows.Of(reply, "policies", "policy", "pattern", "priority", "settings"), "no policies");
        });

    private static Command Delete()
    {
        Argument<string> policy = Policy();
        var command = new CommandWithExample(
            "delete", "Delete a policy. The queues get their own settings back.", "raftmq policy delete limits") { policy };
        return command.Runs(async call =>
            call.Print(await call.Api.DeletePolicyAsync(call.Get(policy), call.Cancellation), "deleted"));
    }
}
