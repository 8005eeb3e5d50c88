using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// What the channels of a connection share while the broker has no space for their messages (docs/decisions/0036): the buffer,
/// the wait for space, and <c>connection.blocked</c>. Any thread may use it.
/// </summary>
internal sealed class PublishPause(ClientSession session, PauseBuffer buffer)
{
    /// <summary>How often a paused publisher looks for space.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    /// <summary>The paused publishes of a connection at which its next publish is not read.</summary>
    private const long MaxBytes = 4 * 1024 * 1024;

    /// <summary>The longest time between two attempts that go into the log.</summary>
    private const int MaxBackoffMs = 5_000;

    /// <summary>The memory that must be free before an attempt. The message may go to several queues.</summary>
    private const int MemoryMarginBytes = 16 * 1024;

    private readonly Lock _gate = new();
    private long _bytes;
    private int _blocked;

    /// <summary>Whether the client knows <c>connection.blocked</c>.</summary>
    public bool WantsNotices { get; set; }

    /// <summary>The last known <see cref="VirtualHostInfo.Epoch"/>. An old value costs one more attempt.</summary>
    public uint Epoch { get; set; }

    /// <summary>Cancelled when the socket is closed.</summary>
    public CancellationToken SocketClosed { private get; set; }

    /// <summary>Sends the acknowledgements that all channels have collected. They may be what frees the space.</summary>
    public Action? SendSettlements { private get; set; }

    /// <summary>The <see cref="Environment.TickCount64"/> at which a pause last kept the node from reading the client.</summary>
    public long LastUnreadMs { get; private set; }

    /// <summary>Whether the node had no memory for the paused publishes, so that they are dropped.</summary>
    public bool HasOverflowed { get; private set; }

    /// <summary>Whether the next publish must wait in the socket.</summary>
    public bool IsBufferFull => Volatile.Read(ref _bytes) >= MaxBytes || buffer.IsFull(session.VirtualHost.Number);

    private bool IsClientGone => session.HasEnded || session.Outbox.IsBroken || SocketClosed.IsCancellationRequested;

    /// <summary>What is lacking, if the publisher must pause for it; otherwise null.</summary>
    public static string? ShortageOf(RequestOutcome outcome, in RequestResult reply) => outcome switch
    {
        RequestOutcome.DiskFull => "disk",
        RequestOutcome.Overloaded => "capacity of this node",
        _ when !reply.LacksSpace => null,
        _ when reply.Resource == Resource.MemoryBytes => "memory",
        _ => $"space within the limits of the {(reply.Scope == LimitScope.VirtualHost ? "virtual host" : "cluster")}",
    };

    /// <summary>The wait after another attempt in vain, in milliseconds.</summary>
    public static int NextBackoffMs(int lastMs) => Math.Clamp(2 * lastMs, (int)Tick.TotalMilliseconds, MaxBackoffMs);

    /// <summary>Counts the memory of paused publishes. A negative amount frees it.</summary>
    public void Count(long bytes)
    {
        long before = Interlocked.Add(ref _bytes, bytes) - bytes;
        if (!buffer.Add(session.VirtualHost.Number, bytes, before) && bytes > 0)
        {
            HasOverflowed = true;
            session.Close(new AmqpException(
                ReplyCode.ResourceError,
                "the broker is full, and this node cannot keep more paused messages; publish the unconfirmed ones again later"));
        }
    }

    /// <summary>Tells the client that it is paused, unless it knows. Each call needs one <see cref="Unblock"/>.</summary>
    public void Block(string shortage)
    {
        lock (_gate)
        {
            if (++_blocked == 1 && WantsNotices)
            {
                session.Outbox.Send(FrameWriter.Method(
                    0,
                    AmqpMethod.ConnectionBlocked,
                    writer => writer.ShortText($"low on {shortage}; consume messages to free space")));
            }
        }
    }

    public void Unblock()
    {
        lock (_gate)
        {
            if (--_blocked == 0 && WantsNotices && !session.HasEnded)
            {
                session.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionUnblocked));
            }
        }
    }

    /// <summary>The reader of the frames waits for a task, but one <see cref="Tick"/> at most.</summary>
    /// <returns>False if the client has gone. Its consumers must end then, so the reader must not wait any more.</returns>
    public async ValueTask<bool> WaitUnreadAsync(Task task)
    {
        if (IsClientGone)
        {
            return false;
        }

        SendSettlements?.Invoke();
        await task.WaitAsync(Tick).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        LastUnreadMs = Environment.TickCount64;
        return true;
    }

    /// <summary>Whether an attempt is worth its place in the log. The state of this node decides.</summary>
    public async ValueTask<bool> MayHaveSpaceAsync(long bytes)
    {
        uint host = session.VirtualHost.Number;
        bool HasSpace(QueueEngine state) => !state.VirtualHosts().Any(each => each.Number == host && !each.IsDeleted)
            || (!session.Queues.Status.IsClusterFull && session.Queues.Status.DiskShare.Allows(state, host, bytes)
                && state.Check(host, Resource.Messages, 1).Refusal == Refusal.None
                && state.Check(host, Resource.Bytes, bytes).Refusal == Refusal.None
                && state.Check(host, Resource.MemoryBytes, MemoryMarginBytes).Refusal == Refusal.None);

        ReadResult<(bool HasSpace, uint Epoch)> read = await session.Queues.ReadLocalAsync(
            state => (HasSpace(state), state.VirtualHosts().FirstOrDefault(each => each.Number == host).Epoch),
            CancellationToken.None);
        Epoch = read.Value.HasSpace ? read.Value.Epoch : Epoch;
        return read.Value.HasSpace || read.Outcome == RequestOutcome.Stopping;
    }

    /// <summary>Submits a transaction until the broker has space for it. The client is not read meanwhile.</summary>
    /// <param name="submit">Makes one attempt.</param>
    /// <param name="bytes">The size of its messages.</param>
    /// <exception cref="OperationCanceledException">The client has gone. Nothing was committed.</exception>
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
