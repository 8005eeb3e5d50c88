using System.Runtime.InteropServices;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// The replies and deliveries for a client, in order. Any thread may add to the outbox, and one loop writes it to the socket in
/// pieces. All items count in the connection's memory. While memory is scarce, the outbox of a slow client drops its payloads,
/// and later loads them from the log again.
/// </summary>
internal sealed class Outbox(ByteBudget.Holder memory)
{
    public const string NotRead =
        "the client was not reading from its connection, and the node needed the memory of the unsent data";

    /// <summary>The maximum number of replies and messages that the loop takes from the queue at once.</summary>
    private const int MaxAtOnce = 256;

    /// <summary>The maximum number of bytes that the loop takes from the queue at once.</summary>
    private const long MaxBytesAtOnce = 1024 * 1024;

    /// <summary>The maximum number of bytes that wait for a slow client. Replies and payloads each have this limit.</summary>
    private const long MaxWaitingBytes = 4 * MaxBytesAtOnce;

    private const long ScarceReplyBytes = 16 * 1024;

    /// <summary>
    /// The memory overhead of a <see cref="Reply"/>: the object, the header of its array, and its slot in the queue.
    /// </summary>
    private const int ReplyObjectBytes = 96;

    /// <summary>How long a slow client keeps payloads while memory is scarce.</summary>
    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The writer that all connections of a thread share. This is safe, because it is never used across an await.
    /// </summary>
    [ThreadStatic]
    private static FrameWriter? _frames;

    private readonly Lock _gate = new();

    /// <summary>Each item is a <see cref="Reply"/> or a <see cref="ConsumerMessage"/>.</summary>
    private readonly Queue<object> _waiting = new();
    private long _replyBytes;
    private long _payloadBytes;
    private Origin? _lastOrigin;
    private TaskCompletionSource? _space;
    private TaskCompletionSource? _work;

    // Only the loop uses the fields below.
    private readonly List<object?> _taken = [];
    private int _next;

    /// <summary>
    /// The number of bytes of the current reply or body that have been written so far; null before its first frame.
    /// </summary>
    private int? _offset;
    private int _unflushedBytes;
    private (long Replies, long Messages, long Payloads) _sentBytes;
    private long _turnBegan;
    private bool _hasGrant;

    /// <summary>The time of the client's tenant; null during the handshake.</summary>
    public TimeSlices? Time { get; set; }

    /// <summary>Whether the outbox accepts nothing more.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Whether the socket accepts no more bytes.</summary>
    public bool IsBroken { get; private set; }

    private bool HasSpace => IsBroken || _replyBytes <= ScarceReplyBytes || (_replyBytes <= MaxWaitingBytes && !memory.IsScarce);

    /// <param name="frames">The whole underlying array counts as memory.</param>
    /// <param name="complete">Changes the frames just before they are written.</param>
    public void Send(ReadOnlyMemory<byte> frames, Action? complete = null)
    {
        int arrayBytes = MemoryMarshal.TryGetArray(frames, out ArraySegment<byte> part) ? part.Array!.Length : frames.Length;
        Send(new Reply(frames, arrayBytes + ((complete is null ? 1 : 3) * ReplyObjectBytes), complete));
    }

    /// <summary>Counts the given memory for this connection until all items that are in the outbox now are sent.</summary>
    public void CountUntilSent(long bytes) => Send(new Reply(default, bytes + ReplyObjectBytes, null));

    /// <param name="payload">The encoded payload; empty if it must be loaded from disk.</param>
    public void Send(ConsumerMessage message, ReadOnlyMemory<byte> payload)
    {
        lock (_gate)
        {
            int bytes = ConsumerMessage.BytesToKeep(payload);
            if (!payload.IsEmpty && _payloadBytes + bytes <= MaxWaitingBytes && memory.TryAdd(bytes))
            {
                _payloadBytes += bytes;
                message.Keep(payload);
            }

            if (message.Delivery.Origin is { } origin && !ReferenceEquals(origin, _lastOrigin))
            {
                _lastOrigin = origin;
                message.CountOrigin();
            }

            Enqueue(message, message.ObjectBytes);
        }
    }

    /// <summary>
    /// Backpressure: the task completes when the waiting replies are within their limit. Deliveries do not count.
    /// </summary>
    public Task WhenSpaceAsync()
    {
        lock (_gate)
        {
            return HasSpace ? Task.CompletedTask
                : (_space ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>
    /// Closes the outbox for new items. The waiting replies are still sent. The caller must have ended all channels.
    /// </summary>
    public void Complete()
    {
        lock (_gate)
        {
            HasEnded = true;
            Wake(ref _work);
        }

        memory.CancelGrant();
    }

    /// <summary>Writes to the socket until <see cref="Complete"/>.</summary>
    /// <param name="load">Loads payloads from disk.</param>
    /// <param name="abort">Closes the socket, for this reason.</param>
    public async Task RunAsync(PipeWriter output, Func<List<ConsumerMessage>, Task> load, Action<string> abort)
    {
        try
        {
            while (TakeAsync() is { } work)
            {
                await work;
                Time?.Enter();
                while (_next < _taken.Count)
                {
                    await TimeSlices.YieldAsync();
                    if (_taken[_next] is ConsumerMessage { MustLoad: true })
                    {
                        await FlushAsync(output, abort);
                        await LoadAsync(load);
                    }

                    WritePiece(output, abort);
                    if (_unflushedBytes >= memory.FixedBytes)
                    {
                        await FlushAsync(output, abort);
                    }
                }

                EndGrant();
                await FlushAsync(output, abort);
                OnAllWritten();
            }
        }
        finally
        {
            // Nothing more can be sent, so wake the tasks that wait for space in the outbox.
            lock (_gate)
            {
                (IsBroken, HasEnded) = (true, true);
                Wake(ref _space);
            }

            EndGrant();
        }
    }

    private static void Wake(ref TaskCompletionSource? waiter)
    {
        waiter?.SetResult();
        waiter = null;
    }

    private void Send(Reply reply)
    {
        lock (_gate)
        {
            _replyBytes += reply.Bytes;
            Enqueue(reply, reply.Bytes);
        }
    }

    private void Enqueue(object item, long bytes)
    {
        if (!HasEnded)
        {
            _waiting.Enqueue(item);
            memory.Add(bytes);
            Wake(ref _work);
        }
    }

    /// <returns>
    /// A completed task if items were taken from the queue. If the queue is empty: a task that completes when an item is added,
    /// or null after <see cref="Complete"/>.
    /// </returns>
    private Task? TakeAsync()
    {
        lock (_gate)
        {
            if (_waiting.Count == 0)
            {
                _lastOrigin = null;
                return HasEnded ? null : (_work = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            long bytes = 0;
            while (_taken.Count < MaxAtOnce && bytes < MaxBytesAtOnce && _waiting.TryDequeue(out object? next))
            {
                _taken.Add(next);
                bytes += next is ConsumerMessage message ? message.Length : ((Reply)next).Frames.Length;
                if (next is ConsumerMessage { Recipient: GetReply })
                {
                    // The client's next method waits until this batch is written.
                    break;
                }
            }

            if (_waiting.Capacity > 2 * MaxAtOnce && _waiting.Count < _waiting.Capacity / 4)
            {
                _waiting.TrimExcess(Math.Max(2 * _waiting.Count, MaxAtOnce));
            }

            _turnBegan = memory.Budget.Clock.GetTimestamp();
            return Task.CompletedTask;
        }
    }

    /// <summary>Loads the payload of the next message, and of as many later messages as the memory allows.</summary>
    private async Task LoadAsync(Func<List<ConsumerMessage>, Task> load)
    {
        EndGrant();
        List<ConsumerMessage> missing = [.. _taken.Skip(_next).OfType<ConsumerMessage>().Where(message => message.MustLoad)];
        _hasGrant = true;
        if (missing.Count > 0 && !memory.TryAdd(missing.Sum(message => message.BytesToLoad), MemoryUse.Granted))
        {
            // Memory is scarce. Load small messages without a grant, so that they do not wait behind the large messages of other
            // connections.
            long bytes = 0;
            missing = [.. missing.TakeWhile((message, at) => (bytes += message.BytesToLoad) <= ByteBudget.SmallBytes || at == 0)];
            if (missing[0].BytesToLoad > ByteBudget.SmallBytes)
            {
                await memory.WaitForGrantAsync(missing[0].BytesToLoad);
            }
        }

        if (missing.Exists(message => message.MustLoad))
        {
            await load(missing);
        }

        _turnBegan = memory.Budget.Clock.GetTimestamp();
    }

    private void WritePiece(PipeWriter output, Action<string> abort)
    {
        FrameWriter frames = _frames ??= new FrameWriter();
        frames.Clear();
        int maxBytes = memory.FixedBytes - _unflushedBytes;
        bool isDone = _taken[_next] is ConsumerMessage message
            ? WritePiece(message, frames, maxBytes, abort)
            : WritePiece((Reply)_taken[_next]!, frames, maxBytes);
        if (!IsBroken)
        {
            output.Write(frames.Written.Span);
            _unflushedBytes += frames.Count;
        }

        if (isDone)
        {
            (_next, _offset) = (_next + 1, null);
        }
    }

    private bool WritePiece(Reply reply, FrameWriter frames, int maxBytes)
    {
        if (_offset is null)
        {
            reply.Complete?.Invoke();
        }

        ReadOnlySpan<byte> rest = reply.Frames.Span[(_offset ?? 0)..];
        frames.Bytes(rest[..Math.Min(rest.Length, maxBytes)]);
        _offset = (_offset ?? 0) + frames.Count;
        if (_offset < reply.Frames.Length && !IsBroken)
        {
            return false;
        }

        _taken[_next] = null;
        _sentBytes.Replies += reply.Bytes;
        return true;
    }

    private bool WritePiece(ConsumerMessage message, FrameWriter frames, int maxBytes, Action<string> abort)
    {
        if (_offset is not null && !message.HasPayload && !IsBroken)
        {
            // AMQP cannot cancel a message that is partly sent, so the connection must be aborted.
            IsBroken = true;
            abort("a message was removed from its queue while the client had read only a part of it");
        }

        if (_offset is null ? message.Begin(frames) : !IsBroken)
        {
            int offset = _offset ?? 0;
            if (!message.WriteBody(frames, ref offset, maxBytes))
            {
                _offset = offset;
                return false;
            }
        }

        _sentBytes.Messages += message.ObjectBytes;
        _sentBytes.Payloads += message.DropPayload();
        return true;
    }

    /// <summary>
    /// Flushes, and waits until the socket accepts more bytes. While waiting, drops the payloads if other clients need the
    /// memory.
    /// </summary>
    private async ValueTask FlushAsync(PipeWriter output, Action<string> abort)
    {
        int bytes = _unflushedBytes;
        _unflushedBytes = 0;
        FreeSent();
        ValueTask<FlushResult> flush = bytes == 0 ? default : output.FlushAsync();
        if (flush.IsCompleted)
        {
            IsBroken |= (await flush).IsCompleted;
            return;
        }

        Task<FlushResult> blocked = flush.AsTask();
        memory.BlockedSince = memory.Budget.Clock.GetTimestamp();
        memory.Add(bytes);
        if (memory.IsEvicted)
        {
            // The memory of an evicted connection counts for no tenant, so it must not wait for its client.
            abort(NotRead);
        }

        while (!blocked.IsCompleted)
        {
            if (memory.IsScarce && memory.Budget.Clock.GetElapsedTime(_turnBegan) >= Turn)
            {
                DropPayloads();
            }

            await ((Task)blocked).WaitAsync(Turn, memory.Budget.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        memory.Add(-bytes);
        memory.BlockedSince = 0;
        IsBroken |= (await blocked).IsCompleted;
    }

    private void DropPayloads()
    {
        lock (_gate)
        {
            if (_payloadBytes > 0 || _hasGrant)
            {
                _sentBytes.Payloads += _taken.Concat(_payloadBytes > 0 ? _waiting : []).OfType<ConsumerMessage>()
                    .Sum(message => (long)message.DropPayload());
            }
        }

        EndGrant();
        FreeSent();
    }

    private void EndGrant()
    {
        if (_hasGrant)
        {
            _hasGrant = false;
            memory.EndGrant();
        }
    }

    private void FreeSent()
    {
        lock (_gate)
        {
            (_replyBytes, _payloadBytes) = (_replyBytes - _sentBytes.Replies, _payloadBytes - _sentBytes.Payloads);
            memory.Add(-(_sentBytes.Replies + _sentBytes.Messages + _sentBytes.Payloads));
            _sentBytes = default;
            if (HasSpace)
            {
                Wake(ref _space);
            }
        }
    }

    private void OnAllWritten()
    {
        // An eviction discards the send buffer, so the messages of an evicted client do not count as written. The end of the
        // session returns them to their queues.
        if (!IsBroken || !memory.IsEvicted)
        {
            _taken.ForEach(static item => (item as ConsumerMessage)?.OnWritten());
        }

        _taken.ForEach(static item => (item as ConsumerMessage)?.OnAllWritten());
        _taken.Clear();
        _next = 0;
    }

    /// <summary>Frames that are encoded already.</summary>
    /// <param name="Bytes">The memory that counts until the frames are sent.</param>
    /// <param name="Complete">Changes the frames just before they are written.</param>
    private sealed record Reply(ReadOnlyMemory<byte> Frames, long Bytes, Action? Complete);
}
