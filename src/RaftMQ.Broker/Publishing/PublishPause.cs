using RaftMQ.Queues;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker.Publishing;

/// <summary>
/// What the publishers of a connection share while the broker has no space for their messages (docs/decisions/0036): the pause
/// buffer, the wait for space, and the notice to the client. Thread-safe.
/// </summary>
internal sealed class PublishPause(BrokerSession session, PublishBudget budget)
{
    /// <summary>How often a paused publisher looks for space.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    /// <summary>The paused bytes of a connection at which its next publish is not read.</summary>
    private const long MaxBytes = 4 * 1024 * 1024;

    /// <summary>The longest time between two attempts that go into the log.</summary>
    private const int MaxBackoffMs = 5_000;

    /// <summary>The memory that must be free before an attempt. The message may go to several queues.</summary>
    private const int MemoryMarginBytes = 16 * 1024;

    private readonly Lock _gate = new();
    private long _bytes;
    private int _blocked;

    public PublishWindow Window => budget.Window;

    /// <summary>The last known <see cref="VirtualHostInfo.Epoch"/>. An old value costs one more attempt.</summary>
    public uint Epoch { get; set; }

    /// <summary>The <see cref="Environment.TickCount64"/> at which a pause last kept the node from reading the client.</summary>
    public long LastUnreadMs { get; private set; }

    /// <summary>Whether the node had no memory for the paused messages. They are dropped then.</summary>
    public bool HasOverflowed { get; private set; }

    /// <summary>Whether the next publish must wait in the socket.</summary>
    public bool IsBufferFull => Volatile.Read(ref _bytes) >= MaxBytes || budget.IsPauseBufferFull(session.VirtualHost.Id);

    /// <summary>What the broker lacks, if the publisher must pause for it; otherwise null.</summary>
    public static string? ShortageOf(RequestOutcome outcome, in RequestResult reply) => outcome switch
    {
        RequestOutcome.DiskFull => "disk",
        RequestOutcome.Overloaded => "capacity of this node",
        _ when !reply.LacksSpace => null,
        _ when reply.Resource == Resource.MemoryBytes => "memory",
        _ => $"space within the limits of the {(reply.Scope == LimitScope.VirtualHost ? "virtual host" : "cluster")}",
    };

    /// <summary>The wait after another failed attempt, in milliseconds.</summary>
    public static int NextBackoffMs(int lastMs) => Math.Clamp(2 * lastMs, (int)Tick.TotalMilliseconds, MaxBackoffMs);

    /// <summary>Counts the memory of paused messages. A negative amount frees the memory.</summary>
    public void Count(long bytes)
    {
        long before = Interlocked.Add(ref _bytes, bytes) - bytes;
        if (!budget.AddPaused(session.VirtualHost.Id, bytes, before) && bytes > 0)
        {
            HasOverflowed = true;
            session.Client.Close(SessionEnd.PauseBufferOverflow);
        }
    }

    /// <summary>Tells the client of the pause, only once. Each call needs one <see cref="Unblock"/>.</summary>
    public void Block(string shortage)
    {
        lock (_gate)
        {
            if (++_blocked == 1)
            {
                session.Client.OnBlocked(shortage);
            }
        }
    }

    public void Unblock()
    {
        lock (_gate)
        {
            if (--_blocked == 0)
            {
                session.Client.OnUnblocked();
            }
        }
    }

    /// <summary>Lets the connection's reader wait for a task, for one <see cref="Tick"/> at most.</summary>
    /// <returns>False if the client has disconnected. Its consumers must end then, so the reader must stop waiting.</returns>
    public async ValueTask<bool> WaitUnreadAsync(Task task)
    {
        if (session.Client.IsDisconnected)
        {
            return false;
        }

        session.Client.SendSettlements();
        await task.WaitAsync(Tick).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        LastUnreadMs = Environment.TickCount64;
        return true;
    }

    /// <summary>Whether an attempt is worth its place in the log. The state of this node decides.</summary>
    public async ValueTask<bool> MayHaveSpaceAsync(long bytes)
    {
        uint host = session.VirtualHost.Id;
        bool HasSpace(QueueEngine state) => !state.VirtualHosts().Any(each => each.Id == host && !each.IsDeleted)
            || (!session.Node.Status.IsClusterFull && session.Node.Status.DiskShare.Allows(state, host, bytes)
                && state.Check(host, Resource.Messages, 1).Refusal == Refusal.None
                && state.Check(host, Resource.Bytes, bytes).Refusal == Refusal.None
                && state.Check(host, Resource.MemoryBytes, MemoryMarginBytes).Refusal == Refusal.None);

        ReadResult<(bool HasSpace, uint Epoch)> read = await session.Node.ReadLocalAsync(
            state => (HasSpace(state), state.VirtualHosts().FirstOrDefault(each => each.Id == host).Epoch),
            CancellationToken.None);
        Epoch = read.Value.HasSpace ? read.Value.Epoch : Epoch;
        return read.Value.HasSpace || read.Outcome == RequestOutcome.Stopping;
    }

    /// <summary>Retries a transaction until the broker has space for it. The client is not read meanwhile.</summary>
    /// <param name="submit">Makes one attempt.</param>
    /// <param name="bytes">The size of the messages of the transaction.</param>
    /// <exception cref="OperationCanceledException">The client has disconnected. Nothing was committed.</exception>
    public async ValueTask<OperationResult> CommitAsync(Func<ValueTask<OperationResult>> submit, long bytes)
    {
        OperationResult result = await submit();
        if (ShortageOf(result.Outcome, result.Reply) is not { } shortage)
        {
            return result;
        }

        Block(shortage);
        try
        {
            for (int backoffMs = 0; ShortageOf(result.Outcome, result.Reply) is not null; backoffMs = NextBackoffMs(backoffMs))
            {
                long notBefore = Environment.TickCount64 + backoffMs;
                do
                {
                    _ = await WaitUnreadAsync(Task.Delay(Tick)) ? true : throw new OperationCanceledException();
                }
                while (Environment.TickCount64 < notBefore || !await MayHaveSpaceAsync(bytes));
                result = await submit();
            }

            return result;
        }
        finally
        {
            Unblock();
        }
    }
}
