namespace RaftMQ.Cli.Messages;

internal static class ReceiveCommand
{
    public static Command Build()
    {
        Argument<string> queue = ApiCommand.Queue();
        Option<int?> most = SharedOptions.Number(
            "--max", "The maximum number of messages. [default: 1, or no limit with --follow]", "N", int.MaxValue);
        var follow = new Option<bool>("--follow") { Description = "Wait for more messages until Ctrl-C." };
        var keep = new Option<bool>("--keep") { Description = "Return the messages to the queue at the end." };
        var command = new CommandWithExample(
            "receive", "Write messages of a queue to standard output. Each is removed after it was written.",
            "raftmq receive jobs --max 10\nraftmq receive jobs --follow --json") { queue, most, follow, keep };
        return command.Runs(async call =>
        {
            if (call.Get(follow) && call.Get(keep))
            {
                throw new CommandFailedException(
                    ExitCode.Configuration, "with --keep, --follow would receive the same messages again and again; "
                        + "omit one of them");
            }

            var output = MessageOutput.OfProcess(call.IsJson);
            var receiver = new MessageReceiver(call.Api, call.Get(queue), output)
            {
                Waits = call.Get(follow),
                Keeps = call.Get(keep),
            };
            using var stop = new Interruption();
            try
            {
                await receiver.ReceiveAsync(call.Get(most) ?? (receiver.Waits ? long.MaxValue : 1), stop.Token);
            }
            catch (IOException failure) when (!MessageOutput.IsBrokenPipe(failure))
            {
                throw new CommandFailedException(
                    ExitCode.DiskFailed,
                    $"standard output: {failure.Message.TrimEnd('.')}; what was not written is back in the queue");
            }
            catch (IOException)
            {
                return;
            }

            if (receiver.Late > 0)
            {
                await CommandConsole.Error.WriteLineAsync(
                    $"{Plural.Of(receiver.Late, "message")} written but not acked in time: expect a second delivery");
            }
        });
    }
}
