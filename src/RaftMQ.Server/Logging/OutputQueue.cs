using System.Threading.Channels;

namespace RaftMQ.Server.Logging;

/// <summary>
/// Buffers text for a terminal, a pipe or a file. Writers never wait, even when nobody reads the output (Ctrl-S on a terminal, a
/// full pipe): a separate thread writes the lines. When too many lines wait, the oldest lines are dropped, and their count is
/// written instead.
/// </summary>
internal sealed class OutputQueue : TextWriter
{
    public const int MaxLines = 2_500;

    /// <summary>How long the process waits at its exit for the queued lines to be written.</summary>
    private static readonly TimeSpan LastLinesWait = TimeSpan.FromSeconds(1);

    private readonly TextWriter _output;
    private readonly Func<string, string> _formatLoss;
    private readonly Channel<string> _lines;
    private readonly Thread _writer;
    private long _lost;

    /// <summary>Starts the thread that writes.</summary>
    /// <param name="formatLoss">Formats the notice about dropped lines as a line of this output.</param>
    public OutputQueue(TextWriter output, Func<string, string> formatLoss)
    {
        (_output, _formatLoss) = (output, formatLoss);
        var options = new BoundedChannelOptions(MaxLines) { FullMode = BoundedChannelFullMode.DropOldest, SingleReader = true };
        _lines = Channel.CreateBounded<string>(options, _ => Interlocked.Increment(ref _lost));
        _writer = new Thread(WriteLines) { IsBackground = true, Name = "output" };
        _writer.Start();
    }

    public override Encoding Encoding => _output.Encoding;

    /// <summary>
    /// Replaces standard error with a queue. At its exit, the process waits up to a second for the queued lines.
    /// </summary>
    public static void ReplaceStandardError(Func<string, string> formatLoss) =>
        Console.SetError(FlushedAtExit(new OutputQueue(Console.Error, formatLoss)));

    /// <summary>
    /// Creates a queue for standard output. At its exit, the process waits up to a second for the queued lines. The queue does
    /// not replace <see cref="Console.Out"/>: .NET locks that object while it writes, so a blocked write would also block all
    /// other code that uses the console.
    /// </summary>
    public static OutputQueue ToStandardOutput(Func<string, string> formatLoss) =>
        FlushedAtExit(new OutputQueue(Console.Out, formatLoss));

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value)
    {
        if (!string.IsNullOrEmpty(value))
        {
            _lines.Writer.TryWrite(value);
        }
    }

    public override void WriteLine(string? value) => Write(value + NewLine);

    protected override void Dispose(bool disposing)
    {
        _lines.Writer.TryComplete();
        _writer.Join(LastLinesWait);
        base.Dispose(disposing);
    }

    private static OutputQueue FlushedAtExit(OutputQueue queue)
    {
        AppDomain.CurrentDomain.ProcessExit += (_, _) => queue.Dispose();
        return queue;
    }

    private void WriteLines()
    {
        foreach (string line in _lines.Reader.ReadAllAsync().ToBlockingEnumerable())
        {
            long lost = Interlocked.Exchange(ref _lost, 0);
            try
            {
                if (lost > 0)
                {
                    _output.Write(_formatLoss($"lost lines: {lost}; nobody read the output, or it could not be written"));
                }

                _output.Write(line);
                _output.Flush();
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // The write has failed, for example because of a full disk or a closed terminal. Count the line as lost.
                Interlocked.Add(ref _lost, lost + 1);
            }
        }
    }
}
