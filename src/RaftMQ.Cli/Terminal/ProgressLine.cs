namespace RaftMQ.Cli.Terminal;

/// <summary>
/// Shows the progress and the speed of a long read in one line of a terminal. Shows nothing during the first second.
/// </summary>
internal sealed class ProgressLine(TextWriter terminal, TimeProvider time) : IDisposable
{
    private const string EraseLine = "\r\u001b[K";
    private const double BytesPerMebibyte = 1024 * 1024;

    private static readonly TimeSpan InitialDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(200);

    private readonly long _begin = time.GetTimestamp();
    private TimeSpan _shown;

    /// <summary>A line on standard error; null if that is not a terminal.</summary>
    public static ProgressLine? OfTerminal() =>
        CommandConsole.IsErrorRedirected ? null : new ProgressLine(CommandConsole.Error, TimeProvider.System);

    public void Report(RecoveryProgress progress)
    {
        TimeSpan elapsed = time.GetElapsedTime(_begin);
        if (elapsed < InitialDelay || elapsed - _shown < ProgressInterval)
        {
            return;
        }

        _shown = elapsed;
        double read = progress.BytesRead / BytesPerMebibyte;

        // The total size may be unknown.
        string share = progress.BytesTotal == 0
            ? string.Create(CultureInfo.InvariantCulture, $"{read:N0} MiB")
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{progress.BytesRead * 100.0 / progress.BytesTotal:0} % of "
                + $"{progress.BytesTotal / BytesPerMebibyte:N0} MiB read");
        terminal.Write(
            string.Create(CultureInfo.InvariantCulture, $"{EraseLine}{share}, {read / elapsed.TotalSeconds:N0} MiB/s"));
        terminal.Flush();
    }

    /// <summary>Removes the line.</summary>
    public void Dispose()
    {
        if (_shown > TimeSpan.Zero)
        {
            terminal.Write(EraseLine);
            terminal.Flush();
        }
    }
}
