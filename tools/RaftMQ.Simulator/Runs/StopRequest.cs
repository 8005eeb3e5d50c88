using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RaftMQ.Simulator.Runs;

/// <summary>
/// The user's request to stop. The first request prints the results so far, the second ends the program at once.
/// </summary>
internal sealed class StopRequest : IDisposable
{
    /// <summary>Signals within this time count as one request: timeout(1) signals the process and then its group.</summary>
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
            // If the signal is not cancelled, it ends the process.
            stop._signals.Add(PosixSignalRegistration.Create(signal, context => context.Cancel = stop.Ask()));
        }

        return stop;
    }

    /// <summary>Asks the program to stop.</summary>
    /// <returns>Whether the program may print the results first.</returns>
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
