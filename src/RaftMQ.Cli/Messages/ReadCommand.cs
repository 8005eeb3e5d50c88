using RaftMQ.Broker.Streams;

namespace RaftMQ.Cli.Messages;

internal static class ReadCommand
{
    private static readonly string[] TimeFormats = ["yyyy-MM-dd", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK"];

    public static Command Build()
    {
        Argument<string> queue = ApiCommand.Queue();
        var from = new Option<string>("--from")
        {
            Description = "Where to begin: first, last, next, an offset, an interval such as 1h, or a time such as "
                + "2026-12-24T18:00Z.",
            HelpName = "PLACE|first|last|next",
            DefaultValueFactory = _ => "first",
        };
        var reader = new Option<string>("--reader")
        {
            Description = "Store the offset under this name, and continue there next time. A stored offset overrides --from.",
            HelpName = "NAME",
        };
        Option<int?> most = SharedOptions.Number("--max", "The maximum number of messages. [default: all]", "N", int.MaxValue);
        var follow = new Option<bool>("--follow") { Description = "Wait for more messages until Ctrl-C." };
        var command = new CommandWithExample(
            "read", "Write messages of a stream to standard output. They stay in the stream.",
            "raftmq read events --from 1h --follow\nraftmq read events --reader audit") { queue, from, reader, most, follow };
        return command.Runs(call => PrintAsync(
            new StreamPrinter(call.Api, call.Get(queue), MessageOutput.OfProcess(call.IsJson), call.Get(follow)),
            StartOf(call.Get(from)!) with { Reader = call.Get(reader) }, call.Get(most) ?? long.MaxValue));
    }

    /// <summary>Reads the value of <c>--from</c>. A time without a zone is UTC, like the times that commands print.</summary>
    internal static ReadStreamRequest StartOf(string text)
    {
        if (StreamPosition.Parse(text) is not null || StreamStart.Parse(text) is not null)
        {
            return new ReadStreamRequest(JsonValue.Create(text));
        }

        if (Quantity.Duration.Parse(text, plainUnit: null) is > 0 and { } ageMs)
        {
            // The node measures the interval with its own clock, in whole seconds.
            return new ReadStreamRequest(JsonValue.Create($"{((ageMs - 1) / Quantity.SecondMs) + 1}s"));
        }

        bool isTime = DateTimeOffset.TryParseExact(
            text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time);
        return isTime ? new ReadStreamRequest(FromMs: Math.Max(0, time.ToUnixTimeMilliseconds()))
            : throw new CommandFailedException(
                ExitCode.Configuration,
                $"--from: \"{text}\" is not a position in a stream; use first, last, next, an offset, an interval (90s, 15m, 1h, "
                + "7d) or a time (2026-12-24T18:00Z)");
    }

    private static async Task PrintAsync(StreamPrinter printer, ReadStreamRequest start, long max)
    {
        using var stop = new Interruption();
        try
        {
            await printer.PrintAsync(start, max, stop.Token);
        }
        catch (Exception end) when (end is OperationCanceledException || MessageOutput.IsBrokenPipe(end))
        {
            // Ctrl-C and `| head` are the usual ways to stop reading.
        }
        catch (IOException failure)
        {
            throw new CommandFailedException(ExitCode.DiskFailed, $"standard output: {failure.Message.TrimEnd('.')}");
        }
    }
}
