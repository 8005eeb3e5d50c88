namespace RaftMQ.Client;

/// <summary>
/// A token source that is cancelled after a timeout, or when the caller cancels. Unlike a linked source, it uses a given clock.
/// </summary>
internal sealed class TimeLimit : CancellationTokenSource
{
    private readonly CancellationTokenRegistration _caller;
    private readonly TimeSpan _timeout;

    public TimeLimit(TimeSpan timeout, TimeProvider clock, CancellationToken cancellation)
        : base(timeout, clock)
    {
        _timeout = timeout;
        _caller = cancellation.Register(Cancel);
    }

    /// <summary>Begins the timeout again, because the work has made progress.</summary>
    public void Restart() => CancelAfter(_timeout);

    protected override void Dispose(bool disposing)
    {
        _caller.Dispose();
        base.Dispose(disposing);
    }
}
