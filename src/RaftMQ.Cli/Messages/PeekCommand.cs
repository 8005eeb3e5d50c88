using System.CommandLine;
using System.Text.Json;
using RaftMQ.Cli.Queues;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Messages;

/// <summary><c>raftmq peek</c>: shows messages and changes nothing.</summary>
internal static class PeekCommand
{
    /// <summary>
    /// The number of bytes of each body that are requested for a table. A table shows only the beginning of a body.
    /// </summary>
    private const int BodyBytesOnTerminal = 1_024;

    /// <summary>The maximum number of bytes of each body that the API returns when peeking.</summary>
    private const int MaxBodyBytes = 1_048_576;

    public static Command Build()
    {
        Argument<string> queue = ApiCommand.Queue();
        var state = new Option<string>("--state")
        {
            Description = "Which messages.",
            HelpName = "ready|held|delayed|parked",
            DefaultValueFactory = _ => "ready",
        };
        Option<int?> most = SharedOptions.Number("--max", "The maximum number of messages. [default: 10]", "N", 100);
        var command = new CommandWithExample(
            "peek", "Show messages of a queue. Nothing changes.", "raftmq peek jobs --state parked") { queue, state, most };
        return command.Runs(async call =>
        {
            int bodyBytes = Console.IsOutputRedirected || call.IsJson ? MaxBodyBytes : BodyBytesOnTerminal;
            ApiReply<PeekResponse> reply =
                await call.Api.PeekAsync(call.Get(queue), call.Get(state)!, call.Get(most) ?? 10, bodyBytes, call.Cancellation);
            IReadOnlyList<PeekedMessageResponse> messages = reply.Value.Messages;
            if (call.IsJson)
            {
                foreach (JsonElement message in reply.Items("messages"))
                {
                    Console.Out.WriteLine(message.GetRawText());
                }
            }
            else
            {
                call.Print(reply, TableOf(messages), $"no {call.Get(state)} messages");
            }
        });
    }

    private static Table TableOf(IEnumerable<PeekedMessageResponse> messages)
    {
        var table = new Table("id", "published", "until", "failures", "body");
        foreach (PeekedMessageResponse message in messages)
        {
            table.Add(
                message.Id, TimeText.Of(message.PublishedMs), message.UntilMs is { } until ? TimeText.Of(until) : Field.None,
                $"{message.Failures}", message.Body ?? message.BodyBase64!);
        }

        return table;
    }
}
