namespace RaftMQ.Cli.Dev;

/// <summary>
/// Handles Ctrl-C and SIGTERM in the supervisor. The first signal asks for an orderly stop. Another signal, more than a second
/// later, asks to kill the nodes. Signals within one second count as one request, because GNU <c>timeout</c> signals the process,
/// and then its whole group.
/// </summary>
internal sealed class SupervisorStop
{
    private static readonly TimeSpan SameRequest = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _kill = new();
    private long _firstAt;

    public SupervisorStop() =>
        Array.ForEach(
            [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP], signal => ProcessSignals.Handle(signal, OnSignal));

    /// <summary>Cancelled when the user asks the cluster to stop.</summary>
    public CancellationToken Requested => _stop.Token;

    /// <summary>Cancelled when the user asks a second time. The nodes are then killed.</summary>
    public CancellationToken KillRequested => _kill.Token;

    private void OnSignal()
    {
        long firstAt = Interlocked.CompareExchange(ref _firstAt, TimeProvider.System.GetTimestamp(), 0);
        if (firstAt == 0)
        {
            _stop.Cancel();
        }
        else if (TimeProvider.System.GetElapsedTime(firstAt) > SameRequest)
        {
            _kill.Cancel();
        }
    }
}
