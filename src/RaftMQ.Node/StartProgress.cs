using System.Globalization;
using RaftMQ.Consensus;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Node;

/// <summary>
/// Reports the progress of a long start once a second: first of reading the log, then of applying its committed entries again. A
/// start that takes less than a second is not reported.
/// </summary>
public sealed class StartProgress(TimeProvider time, Action<string> say)
{
    /// <summary>The beginning of a line about reading.</summary>
    public const string Reading = "reading the log: ";

    /// <summary>The beginning of a line about applying.</summary>
    public const string Replaying = "replaying the log: ";

    private const double BytesPerMebibyte = 1024 * 1024;

    private static readonly TimeSpan BetweenLines = TimeSpan.FromSeconds(1);

    private long _begin = time.GetTimestamp();
    private long _lastLine = time.GetTimestamp();
    private ulong _first;
    private ulong _last;
    private ulong _counted;
    private bool _hasBegun;

    /// <summary>Whether entries that were in the log at the start still have to be applied.</summary>
    public bool IsReplaying => _counted < _last;

    /// <summary>A part of the log was read.</summary>
    public void OnRead(RecoveryProgress progress)
    {
        if (IsDue(out double seconds))
        {
            (long read, long total) = (progress.BytesRead, progress.BytesTotal);
            double speed = read / BytesPerMebibyte / seconds;
            Say($"{Reading}{Size(read)} of {Size(total)}, {Percent(read, total)} %, {speed:N0} MiB/s");
        }
    }

    /// <summary>The whole log was read.</summary>
    /// <param name="restored">The last entry of the snapshot from which the state was restored.</param>
    /// <param name="last">The last entry of the log.</param>
    public void OnRecovered(LogIndex restored, LogIndex last) => (_counted, _last) = (restored.Value, last.Value);

    /// <summary>An entry was applied.</summary>
    /// <param name="last">The last entry of the log now. Truncated entries are not applied.</param>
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
            // Before the first entry the node only waited for a leader.
            (_begin, _first, _hasBegun) = (time.GetTimestamp(), applied.Value, true);
        }
        else if (IsReplaying && IsDue(out double seconds))
        {
            double speed = (_counted - _first) / seconds;
            long percent = Percent((long)_counted, (long)_last);
            Say($"{Replaying}up to entry {_counted:N0} of {_last:N0}, {percent} %, {speed:N0} entries/s");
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
