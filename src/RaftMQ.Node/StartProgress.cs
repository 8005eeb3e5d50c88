using System.Globalization;

namespace RaftMQ.Node;

/// <summary>
/// Reports the progress of a long start once a second. A start has two phases: reading the log, and then replaying its committed
/// entries. A start that takes less than a second is not reported.
/// </summary>
public sealed class StartProgress(TimeProvider time, Action<string> say)
{
    public const string Reading = "reading the log: ";

    public const string Replaying = "replaying the log: ";

    private const double BytesPerMebibyte = 1024 * 1024;

    private static readonly TimeSpan BetweenLines = TimeSpan.FromSeconds(1);

    private long _begin = time.GetTimestamp();
    private long _lastLine = time.GetTimestamp();
    private ulong _restored;
    private ulong _first;
    private ulong _last;
    private ulong _counted;
    private bool _hasBegun;

    /// <summary>Whether entries that were in the log at the start still have to be applied.</summary>
    public bool IsReplaying => _counted < _last;

    /// <summary>Called after a part of the log was read.</summary>
    public void OnRead(RecoveryProgress progress)
    {
        if (IsDue(out double seconds))
        {
            (long read, long total) = (progress.BytesRead, progress.BytesTotal);
            double speed = read / BytesPerMebibyte / seconds;
            Say($"{Reading}{Size(read)} of {Size(total)}, {Percent(read, total)} %, {speed:N0} MiB/s");
        }
    }

    /// <summary>Called after the whole log was read.</summary>
    /// <param name="restored">The last entry of the snapshot from which the state was restored.</param>
    public void OnRecovered(LogIndex restored, LogIndex last) =>
        (_restored, _counted, _last) = (restored.Value, restored.Value, last.Value);

    /// <summary>Called with the index up to which the log is applied now.</summary>
    /// <param name="last">The current last entry of the log. It may be lower than at the start, if the log was truncated.</param>
    public void OnApplied(LogIndex applied, LogIndex last)
    {
        _last = Math.Min(_last, last.Value);
        if (!IsReplaying || applied.Value == _counted)
        {
            return;
        }

        _counted = applied.Value;
        if (!_hasBegun)
        {
            // Measure the speed from the first applied entry. Before that entry, the node only waited for a leader.
            (_begin, _first, _hasBegun) = (time.GetTimestamp(), applied.Value, true);
        }
        else if (IsReplaying && IsDue(out double seconds))
        {
            double speed = (_counted - _first) / seconds;

            // Count from the snapshot. After a recovery, the indexes begin in the trillions.
            (long done, long all) = ((long)(_counted - _restored), (long)(_last - _restored));
            Say($"{Replaying}{done:N0} of {all:N0} entries, {Percent(done, all)} %, {speed:N0} entries/s");
        }
    }

    private bool IsDue(out double seconds)
    {
        TimeSpan elapsed = time.GetElapsedTime(_begin);
        seconds = elapsed.TotalSeconds;
        if (elapsed < BetweenLines || time.GetElapsedTime(_lastLine) < BetweenLines)
        {
            return false;
        }

        _lastLine = time.GetTimestamp();
        return true;
    }

    private void Say(FormattableString text) => say(text.ToString(CultureInfo.InvariantCulture));

    private static long Percent(long part, long whole) => 100 * part / Math.Max(1, whole);

    private static string Size(long bytes) => bytes < 1024 * BytesPerMebibyte
        ? (bytes / BytesPerMebibyte).ToString("N0", CultureInfo.InvariantCulture) + " MiB"
        : (bytes / BytesPerMebibyte / 1024).ToString("N1", CultureInfo.InvariantCulture) + " GiB";
}
