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

    public void Report(RecoveryProgress progress) => Show(seconds =>
    {
        double read = progress.BytesRead / BytesPerMebibyte;

        // The total size may be unknown.
        if (progress.BytesTotal == 0)
        {
            return $"{read:N0} MiB, {read / seconds:N0} MiB/s";
        }

        double percent = progress.BytesRead * 100.0 / progress.BytesTotal;
        return $"{percent:0} % of {progress.BytesTotal / BytesPerMebibyte:N0} MiB read, {read / seconds:N0} MiB/s";
    });

    public void ReportMessages(long published) =>
        Show(seconds => $"{Plural.Of(published, "message")} published, {published / seconds:N0} per second");

    public void ReportSearch(long searched, long total) =>
        Show(_ => $"searched {searched:N0} of {Plural.Of(total, "message")}; Ctrl+C stops");

    public void Dispose() => Erase();

    /// <summary>Removes the line. The next report shows it again.</summary>
    public void Erase()
    {
        if (_shown > TimeSpan.Zero)
        {
            terminal.Write(EraseLine);
            terminal.Flush();
        }
    }

    /// <param name="text">Gets the seconds since the start.</param>
    private void Show(Func<double, FormattableString> text)
    {
        TimeSpan elapsed = time.GetElapsedTime(_begin);
        if (elapsed >= InitialDelay && elapsed - _shown >= ProgressInterval)
        {
            _shown = elapsed;
            terminal.Write(EraseLine + FormattableString.Invariant(text(elapsed.TotalSeconds)));
            terminal.Flush();
        }
    }
}
