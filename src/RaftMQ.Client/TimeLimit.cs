namespace RaftMQ.Client;

/// <summary>
/// A token source that is cancelled after a timeout, or when the caller cancels. Unlike a linked source, it uses a given clock.
/// </summary>
internal sealed class TimeLimit : CancellationTokenSource
{
    private readonly CancellationTokenRegistration _caller;

    public TimeLimit(TimeSpan timeout, TimeProvider clock, CancellationToken cancellation)
        : base(timeout, clock) => _caller = cancellation.Register(Cancel);

    protected override void Dispose(bool disposing)
    {
        _caller.Dispose();
        base.Dispose(disposing);
    }
}
