using System.Diagnostics;
using System.Globalization;

namespace RaftMQ.Bench.Reports;

/// <summary>
/// Shows progress on one line of a terminal, and erases it at the end. Shows nothing if standard error is not a terminal.
/// </summary>
internal sealed class Progress : IDisposable
{
    private const string ClearLine = "\r\u001b[K";
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly Timer? _timer;
    private readonly long _began = Stopwatch.GetTimestamp();
    private bool _hasEnded;

    /// <param name="doing">The label of the line.</param>
    /// <param name="total">The total amount of work; 0 if unknown.</param>
    /// <param name="done">Returns the completed amount. Called periodically, on another thread.</param>
    public Progress(string doing, long total, Func<long> done)
    {
        if (!Console.IsErrorRedirected)
        {
            _timer = new Timer(_ => Show(doing, total, done), null, TimeSpan.Zero, Interval);
        }
    }

    public void Dispose()
    {
        if (_timer is null)
        {
            return;
        }

        _timer.Dispose();
        lock (_gate)
        {
            _hasEnded = true;
            Console.Error.Write(ClearLine);
        }
    }

    private void Show(string doing, long total, Func<long> done)
    {
        double seconds = Stopwatch.GetElapsedTime(_began).TotalSeconds;
        long now = done();
        string count =
            total > 0
                ? $"{now:#,0} of {total:#,0} ({now * 100.0 / total:0} %), {now / Math.Max(seconds, 0.001):#,0} per second"
                : "";
        lock (_gate)
        {
            if (!_hasEnded && !Interruption.HasHappened)
            {
                Console.Error.Write(string.Create(CultureInfo.InvariantCulture, $"{ClearLine}  {doing}: {count} {seconds:0} s"));
            }
        }
    }
}
