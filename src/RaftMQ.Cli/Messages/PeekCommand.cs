using System.CommandLine;
using System.Text.Json;
using RaftMQ.Cli.Queues;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;

namespace RaftMQ.Cli.Messages;

/// <summary><c>raftmq peek</c>: shows messages and changes nothing.</summary>
internal static class PeekCommand
{
    /// <summary>A table shows only the beginning of each message.</summary>
    private const int BodyBytesOnTerminal = 1_024;

    /// <summary>The most that the API allows.</summary>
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
        Option<int?> most = SharedOptions.Number("--max", "The most messages. [default: 10]", "N", 100);
        var command = new CommandWithExample(
            "peek", "Show messages of a queue. Nothing changes.", "raftmq peek jobs --state parked") { queue, state, most };
        return command.Runs(async call =>
        {
            int bodyBytes = Console.IsOutputRedirected || call.IsJson ? MaxBodyBytes : BodyBytesOnTerminal;
            string path = $"{QueueCommand.PathOf(call.Get(queue))}/messages?state={Uri.EscapeDataString(call.Get(state)!)}"
                + $"&limit={call.Get(most) ?? 10}&maxBodyBytes={bodyBytes}";
            JsonElement answer = await call.SendAsync(HttpMethod.Get, path);
            JsonElement messages = answer.GetProperty("messages");
            if (call.IsJson)
            {
                foreach (JsonElement message in messages.EnumerateArray())
                {
                    Console.Out.WriteLine(message.GetRawText());
                }
            }
            else
            {
                call.Print(answer, TableOf(messages), $"no {call.Get(state)} messages");
            }
        });
    }

    private static Table TableOf(JsonElement messages)
    {
        var table = new Table("id", "published", "until", "failures", "body");
        foreach (JsonElement message in messages.EnumerateArray())
        {
            table.Add(
                message.GetProperty("id").GetString()!, TimeOf(message, "publishedMs"), TimeOf(message, "untilMs"),
                message.GetProperty("failures").GetRawText(), MessageBody.TextOf(message));
        }

        return table;
    }

    private static string TimeOf(JsonElement message, string field) =>
        TimeText.Find(message, field) is { } time ? TimeText.Of(time) : Field.None;
}
