using System.CommandLine;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Cli.Terminal;

namespace RaftMQ.Cli.Queues;

/// <summary>Commands that remove messages or routes, and therefore ask first.</summary>
internal static class RemovalCommands
{
    /// <summary><c>raftmq queue delete</c></summary>
    public static Command DeleteQueue()
    {
        Argument<string> queue = ApiCommand.Queue();
        Option<bool> yes = Confirmation.Yes();
        var command = new CommandWithExample("delete", "Delete a queue with its messages.", "raftmq queue delete jobs --yes")
        {
            queue, yes,
        };
        return command.Runs(async call =>
        {
            string path = QueueCommand.PathOf(call.Get(queue));
            if (!call.Get(yes))
            {
                long messages = await CountAsync(call, path, "ready", "held", "delayed", "parked");
                Confirmation.OfProcess().Require(
                    $"the queue {call.Get(queue)} and its {Plural.Of(messages, "message")} will be deleted");
            }

            JsonElement answer = await call.SendAsync(HttpMethod.Delete, path);
            call.Print(answer, $"deleted, with {Plural.Of(answer.GetProperty("messages").GetInt64(), "message")}");
        });
    }

    /// <summary><c>raftmq queue purge</c></summary>
    public static Command Purge()
    {
        Argument<string> queue = ApiCommand.Queue();
        Option<bool> yes = Confirmation.Yes();
        var parked = new Option<bool>("--parked") { Description = "Remove the parked messages, too." };
        var command = new CommandWithExample(
            "purge", "Remove the ready and delayed messages of a queue.", "raftmq queue purge jobs --yes") { queue, parked, yes };
        return command.Runs(async call =>
        {
            string path = QueueCommand.PathOf(call.Get(queue));
            if (!call.Get(yes))
            {
                string[] states = call.Get(parked) ? ["ready", "delayed", "parked"] : ["ready", "delayed"];
                long messages = await CountAsync(call, path, states);
                Confirmation.OfProcess().Require(
                    $"{Plural.Of(messages, "message")} of the queue {call.Get(queue)} will be removed");
            }

            JsonElement answer = await call.PostOnceAsync(call.Get(parked) ? $"{path}/purge?parked=true" : $"{path}/purge");
            call.Print(answer, $"{Plural.Of(answer.GetProperty("messages").GetInt64(), "message")} removed");
        });
    }

    /// <summary><c>raftmq exchange delete</c></summary>
    public static Command DeleteExchange()
    {
        Argument<string> exchange = ApiCommand.Exchange();
        Option<bool> yes = Confirmation.Yes();
        var command = new CommandWithExample(
            "delete", "Delete an exchange with its bindings. No message is lost.", "raftmq exchange delete orders --yes")
        {
            exchange, yes,
        };
        return command.Runs(async call =>
        {
            string path = ExchangeCommand.PathOf(call.Get(exchange));
            if (!call.Get(yes))
            {
                JsonElement bound = await call.SendAsync(HttpMethod.Get, $"{path}/bindings");
                int bindings = bound.GetProperty("bindings").GetArrayLength();
                Confirmation.OfProcess().Require(
                    $"the exchange {call.Get(exchange)} and its {Plural.Of(bindings, "binding")} will be deleted");
            }

            JsonElement answer = await call.SendAsync(HttpMethod.Delete, path);
            call.Print(answer, $"deleted, with {Plural.Of(answer.GetProperty("bindings").GetInt64(), "binding")}");
        });
    }

    private static async Task<long> CountAsync(ApiCall call, string path, params string[] states)
    {
        JsonElement queue = await call.SendAsync(HttpMethod.Get, path);
        return states.Sum(state => queue.GetProperty(state).GetInt64());
    }
}
