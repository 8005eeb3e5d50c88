using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Queues;

/// <summary><c>raftmq queue</c>: creates, shows, changes and removes queues.</summary>
internal static class QueueCommand
{
    public static Command Build() => new CommandWithExample(
        "queue", "Create, show, change and delete queues.", "raftmq queue create jobs --max-failures 5\nraftmq queue show jobs")
    {
        Create(),
        List(),
        Show(),
        Set(),
        RemovalCommands.Purge(),
        RemovalCommands.DeleteQueue(),
        Redrive(),
        ExplainCommand.Build(),
        Consumers(),
    };

    /// <summary>The path of a queue.</summary>
    public static string PathOf(string queue) => $"queues/{ApiCommand.SegmentOf(queue)}";

    private static Command Create()
    {
        Argument<string> queue = ApiCommand.Queue();
        Field[] settings = FieldTable.QueueSettings();
        var command = new CommandWithExample(
            "create", "Create a queue. If it exists with the same settings, nothing changes.",
            "raftmq queue create jobs --max-failures 5 --dead-letter-queue failed") { queue };
        settings.AddTo(command);
        return command.Runs(async call =>
        {
            JsonElement answer = await call.SendAsync(
                HttpMethod.Put, PathOf(call.Get(queue)), settings.Read(call.Arguments));
            call.Print(answer, answer.GetProperty("created").GetBoolean() ? "created" : "it exists with the same settings");
        });
    }

    private static Command List()
    {
        var search = new Option<string>("--search") { Description = "Show only names with this text.", HelpName = "TEXT" };
        var command = new CommandWithExample("list", "List the queues with their messages.", "raftmq queue list --search order")
        {
            search,
        };
        return command.Runs(async call =>
        {
            JsonElement answer = await ApiList.ReadAsync(call.Api, "queues", call.Get(search), call.Cancellation);
            Table table = Rows.Of(
                answer.GetProperty("queues"), "queue", "ready", "held", "delayed", "parked", "consumers");
            call.Print(answer, table, "no queues");
        });
    }

    private static Command Show()
    {
        Argument<string> queue = ApiCommand.Queue();
        var command = new CommandWithExample("show", "Show the counts and the settings of a queue.", "raftmq queue show jobs")
        {
            queue,
        };
        return command.Runs(async call =>
        {
            JsonElement answer = await call.SendAsync(HttpMethod.Get, PathOf(call.Get(queue)));
            call.Print(answer, Rows.Of(answer), "");
        });
    }

    private static Command Consumers()
    {
        Argument<string> queue = ApiCommand.Queue();
        var command = new CommandWithExample(
            "consumers", "List the first 1,000 AMQP consumers of a queue.", "raftmq queue consumers jobs") { queue };
        return command.Runs(async call =>
        {
            JsonElement answer = await call.SendAsync(HttpMethod.Get, $"{PathOf(call.Get(queue))}/consumers?limit=1000");
            Table table = Rows.Of(answer.GetProperty("consumers"), "id", "session", "state", "held", "prefetch", "priority");
            call.Print(answer, table, "no consumers");
        });
    }

    private static Command Set()
    {
        Argument<string> queue = ApiCommand.Queue();
        Field[] settings = FieldTable.QueueSettings();
        var command = new CommandWithExample(
            "set", "Change settings of a queue. The others stay as they are.", "raftmq queue set jobs --max-messages 100000")
        {
            queue,
        };
        settings.AddTo(command);
        return command.Runs(async call =>
        {
            JsonObject changes = settings.Read(call.Arguments);
            if (changes.Count == 0)
            {
                throw new CommandFailedException(
                    ExitCode.Configuration, "no setting is given, for example --max-failures 5; see `raftmq queue set --help`");
            }

            call.Print(await call.SendAsync(HttpMethod.Patch, PathOf(call.Get(queue)), changes), "changed");
        });
    }

    private static Command Redrive()
    {
        Argument<string> queue = ApiCommand.Queue();
        var toSource = new Option<bool>("--to-source")
        {
            Description = "Instead, send the dead letters in this queue back to the queues that gave them up.",
        };
        var command = new CommandWithExample(
            "redrive", "Make the parked messages ready again, with 0 failures.", "raftmq queue redrive jobs") { queue, toSource };
        return command.Runs(async call =>
        {
            (string query, string done) = call.Get(toSource) ? ("?toSource=true", "sent back") : ("", "ready again");
            JsonElement answer = await call.PostOnceAsync($"{PathOf(call.Get(queue))}/redrive{query}");
            call.Print(answer, $"{Plural.Of(answer.GetProperty("messages").GetInt64(), "message")} {done}");
        });
    }
}
