using System.CommandLine;
using System.Text;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;
using RaftMQ.Client.Login;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Messages;

/// <summary><c>raftmq message</c>: works with one message that <c>raftmq peek</c> has shown.</summary>
internal static class MessageCommand
{
    public static Command Build()
    {
        var target = new Argument<string>("TARGET") { Description = "Name of the queue that gets the message." };
        Command move = Of("move", "Move a message to the end of a queue.", " later", async (call, queue, handle) => call.Print(
            await call.Api.MoveMessageAsync(queue, handle, new() { Queue = call.Get(target) }, call.Cancellation), "moved"));
        move.Add(target);
        return new CommandWithExample(
            "message", "Download, delete, move or redrive one message.", "raftmq peek jobs\nraftmq message delete jobs 3.0.17")
        {
            Of("get", "Print the whole body of a message. Nothing changes.", "", PrintAsync),
            Of("delete", "Delete a message for good.", "", async (call, queue, handle) =>
                call.Print(await call.Api.DeleteMessageAsync(queue, handle, call.Cancellation), "deleted")),
            move,
            Of("redrive", "Make a parked message ready again, or end the delay of a retry.", "", async (call, queue, handle) =>
                call.Print(await call.Api.RedriveMessageAsync(queue, handle, call.Cancellation), "ready again")),
        };
    }

    private static Command Of(string verb, string description, string exampleEnd, Func<ApiCall, string, string, Task> run)
    {
        Argument<string> queue = ApiCommand.Queue();
        var handle = new Argument<string>("HANDLE") { Description = "The handle of the message, as raftmq peek shows it." };
        return new CommandWithExample(verb, description, $"raftmq message {verb} jobs 3.0.17{exampleEnd}") { queue, handle }
            .Runs(call => run(call, call.Get(queue), call.Get(handle)));
    }

    /// <summary>A file or a pipe gets the exact bytes. A terminal gets no control characters.</summary>
    private static async Task PrintAsync(ApiCall call, string queue, string handle)
    {
        ApiReply<PeekResponse> reply = await call.Api.GetMessageAsync(queue, handle, call.Cancellation);
        PeekedMessageResponse message = reply.Value.Messages[0];
        if (call.IsJson || !CommandConsole.IsOutputRedirected)
        {
            call.Print(reply, Table.Printable(message.Body ?? message.BodyBase64!));
            return;
        }

        await using Stream output = CommandConsole.OpenStandardOutput();
        await output.WriteAsync(
            message.Body is { } text ? Encoding.UTF8.GetBytes(text) : Convert.FromBase64String(message.BodyBase64!));
    }
}
