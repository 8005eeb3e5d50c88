using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RaftMQ.Simulator.Runs;

/// <summary>
/// The user's request to stop. After the first signal the program prints the results so far. A second signal ends the program at
/// once.
/// </summary>
internal sealed class StopRequest : IDisposable
{
    /// <summary>
    /// The interval in which several signals count as one request. The tool timeout(1) sends two signals: one to the process and
    /// one to its process group.
    /// </summary>
    private static readonly TimeSpan OneRequest = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _source = new();
    private readonly List<PosixSignalRegistration> _signals = [];
    private long _askedAt;

    public CancellationToken Token => _source.Token;

    /// <summary>Listens for Ctrl-C and SIGTERM.</summary>
    public static StopRequest OfProcess()
    {
        var stop = new StopRequest();
        foreach (PosixSignal signal in (PosixSignal[])[PosixSignal.SIGINT, PosixSignal.SIGTERM])
        {
            // Setting Cancel keeps the process alive. Otherwise the signal ends the process.
            stop._signals.Add(PosixSignalRegistration.Create(signal, context => context.Cancel = stop.Ask()));
        }

        return stop;
    }

    /// <summary>Asks the program to stop.</summary>
    /// <returns>
    /// True if the program may print its results first; false for a second request, which ends the program at once.
    /// </returns>
    public bool Ask()
    {
        long before = Interlocked.CompareExchange(ref _askedAt, Stopwatch.GetTimestamp(), 0);
        _source.Cancel();
        return before == 0 || Stopwatch.GetElapsedTime(before) < OneRequest;
    }

    public void Dispose()
    {
        _signals.ForEach(signal => signal.Dispose());
        _source.Dispose();
    }
}
