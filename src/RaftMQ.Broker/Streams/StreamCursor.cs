namespace RaftMQ.Broker.Streams;

/// <summary>
/// Pushes the messages of a stream to one consumer (docs/decisions/0052). The position and the prefetch exist only here, so
/// deliveries and acknowledgements need no log entry. A named reader stores its offset at most once a second. Thread-safe.
/// </summary>
/// <param name="stream">The id of the queue.</param>
/// <param name="start">The offset of the first message to deliver.</param>
/// <param name="stored">The operation that has stored the offset of a named reader; null for other readers.</param>
internal sealed class StreamCursor(
    BrokerSession session, IConnectedClient client, uint stream, long start, Prefetch prefetch, StoreOffset? stored)
{
    private const int MaxMessagesPerRead = 1_024;
    private static readonly TimeSpan StoreInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly HashSet<long> _unsettled = new(KeyedHash.ComparerOf<long>());
    private readonly AsyncSignal _changed = new();
    private Prefetch _prefetch = prefetch;
    private Action? _cancelReading;

    /// <summary>The offset of the next message to look at.</summary>
    private long _offset = start;

    /// <summary>The lowest offset that the client has given back, or has never seen. The stored offset never passes it.</summary>
    private long _firstReturned = long.MaxValue;

    /// <summary>The offset of the latest request to store it; null if that request has failed.</summary>
    private long? _storedOffset = stored?.Offset;
    private Task _storing = Task.CompletedTask;
    private bool _isStoreScheduled;

    /// <summary>Whether the cursor delivers no more messages. It still accepts settlements.</summary>
    public bool IsStopped { get; private set; }

    public ReaderProgress Progress
    {
        get
        {
            lock (_gate)
            {
                return new ReaderProgress(stream, _offset, _unsettled.Count);
            }
        }
    }

    private (uint Stream, Utf8Text? Reader) Name => (stream, stored?.Reader);

    /// <summary>How many more messages the consumer may get now.</summary>
    private int Space => _prefetch.Messages - (_prefetch.IsMetered ? 0 : _unsettled.Count);

    /// <summary>Delivers messages until <see cref="Stop"/>, or until the stream or the connection has ended.</summary>
    public async Task RunAsync(IConsumer consumer, StreamArguments arguments)
    {
        using var reading = new CancellationTokenSource();
        Change(() => _cancelReading = reading.Cancel);
        try
        {
            await ReadAsync(consumer, arguments, reading.Token);
        }
        catch (OperationCanceledException) when (reading.IsCancellationRequested)
        {
            // The cursor was stopped.
        }
        catch (Exception error)
        {
            client.Fail(error);
        }
        finally
        {
            Change(() => _cancelReading = null);
        }
    }

    public void SetPrefetch(Prefetch changed) => Change(() => _prefetch = changed);

    /// <inheritdoc cref="Subscription.Grant"/>
    public void Grant(int messages) =>
        Change(() => _prefetch = _prefetch with { Messages = _prefetch.Messages + (_prefetch.IsMetered ? messages : 0) });

    /// <summary>Ends the deliveries. None follows after this call. Never blocks.</summary>
    public void Stop() => Change(() =>
    {
        IsStopped = true;
        _cancelReading?.Invoke();
    });

    /// <summary>Ends the deliveries, and stores the offset of a named reader.</summary>
    public Task StopAsync()
    {
        Stop();
        return StoreAsync();
    }

    /// <summary>
    /// Frees the prefetch of a delivery. As in RabbitMQ, no outcome delivers the message again. But a named reader gets a message
    /// that it has requeued at its next start: client libraries requeue their buffered messages when they cancel.
    /// </summary>
    public void Settle(long offset, SettleOutcome outcome)
    {
        lock (_gate)
        {
            _unsettled.Remove(offset);
            if (outcome is not (SettleOutcome.Accept or SettleOutcome.Discard))
            {
                _firstReturned = Math.Min(_firstReturned, offset);
            }

            OnChanged();
        }
    }

    /// <summary>Stores the offset of a named reader now, if it has changed. Retried in the background.</summary>
    public Task StoreAsync()
    {
        lock (_gate)
        {
            long needed = Math.Min(_offset, _unsettled.Append(_firstReturned).Min());
            if (stored is { } store && needed != _storedOffset)
            {
                _storedOffset = needed;
                _storing = SubmitAsync(store with { Offset = needed });
            }

            return _storing;
        }
    }

    /// <summary>
    /// Whether late acknowledgements can still move the stored offset, and <paramref name="next"/> does not own that offset.
    /// </summary>
    public bool IsNeededBeside(StreamCursor next)
    {
        lock (_gate)
        {
            return stored is not null && _unsettled.Count > 0 && Name != next.Name;
        }
    }

    /// <summary>A retry stores the current offset. Repeating this request could overwrite a newer offset.</summary>
    private async Task SubmitAsync(StoreOffset store)
    {
        if (BrokerSession.MustRetry(await session.SubmitAsync(session.Encode(store), CancellationToken.None)))
        {
            Change(() => _storedOffset = null);
        }
    }

    private async Task ReadAsync(IConsumer consumer, StreamArguments arguments, CancellationToken stopped)
    {
        long scanned = 0;
        while (await WaitForSpaceAsync() is > 0 and var space && !client.IsDisconnected)
        {
            // A filter may skip most messages, so look twice as far as the last deliveries needed.
            int count = (int)Math.Min(Math.Max(space, arguments.HasFilter ? 2 * scanned : 0), MaxMessagesPerRead);
            if (await session.Streams.ReadPageAsync(stream, _offset, count, arguments, stopped) is not { } page)
            {
                return;
            }

            Deliver(consumer, page);
            scanned = _offset - page.From;
            if (_offset >= page.End)
            {
                await session.Streams.WaitForAppendAsync(stream, page.End, stopped);
            }
        }
    }

    /// <returns>The <see cref="Space"/>, or 0 if the cursor is stopped.</returns>
    private async ValueTask<int> WaitForSpaceAsync()
    {
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                if (IsStopped || Space > 0)
                {
                    return IsStopped ? 0 : Space;
                }

                changed = _changed.NextAsync();
            }

            await changed;
        }
    }

    private void Deliver(IConsumer consumer, StreamPage page)
    {
        lock (_gate)
        {
            _offset = page.Next;
            foreach (Delivery delivery in page.Deliveries)
            {
                if (IsStopped || Space <= 0)
                {
                    _offset = delivery.StreamOffset!.Value;
                    break;
                }

                _unsettled.Add(delivery.StreamOffset!.Value);
                _prefetch = _prefetch with { Messages = _prefetch.Messages - (_prefetch.IsMetered ? 1 : 0) };
                consumer.Deliver(delivery, payload: default);
            }

            OnChanged();
        }
    }

    private void Change(Action change)
    {
        lock (_gate)
        {
            change();
            OnChanged();
        }
    }

    private void OnChanged()
    {
        _changed.Pulse();

        // The memory of a connection counts only its current deliveries.
        if (_unsettled.Capacity > 8 * (_unsettled.Count + 8))
        {
            _unsettled.TrimExcess();
        }

        if (stored is not null && !_isStoreScheduled)
        {
            _isStoreScheduled = true;
            _ = StoreLaterAsync();
        }
    }

    private async Task StoreLaterAsync()
    {
        await Task.Delay(StoreInterval, session.Clock);
        Volatile.Write(ref _isStoreScheduled, false);
        await StoreAsync();
    }
}

/// <summary>How far a consumer of a stream has come.</summary>
/// <param name="Stream">The id of the queue.</param>
/// <param name="Offset">The offset of the next message to look at.</param>
public readonly record struct ReaderProgress(uint Stream, long Offset, int Unacked);

/// <summary>The result of one read of a stream.</summary>
/// <param name="Deliveries">The messages from <paramref name="From"/> up to <paramref name="Next"/> that pass the filter.</param>
/// <param name="From">The offset at which the read began: the wanted offset, or the first one that still exists.</param>
/// <param name="Next">The offset at which the next read continues.</param>
/// <param name="End">The offset that the next published message gets.</param>
/// <param name="Skipped">How many messages from the wanted offset on had left the stream already.</param>
internal sealed record StreamPage(Delivery[] Deliveries, long From, long Next, long End, long Skipped)
{
    private const int MaxBytes = 1024 * 1024;

    /// <summary>Reads at most 1 MiB, or one larger message. Returns null if the stream was deleted.</summary>
    public static StreamPage? Read(QueueEngine state, uint id, long offset, int maxMessages)
    {
        if (state.FindStream(id) is not { } stream)
        {
            return null;
        }

        long from = Math.Max(offset, Math.Max(stream.OffsetFrom(offset), stream.FirstOffset));
        Delivery[] found = stream.Read(from, maxMessages, MaxBytes);
        long next = found is [.., var last] ? last.StreamOffset!.Value + 1 : from;
        return new StreamPage(found, from, next, stream.NextOffset, stream.Gaps.CountBetween(offset, from));
    }

    /// <summary>Like <see cref="Read"/>, but reads the messages before the offset, the newest first.</summary>
    public static StreamPage? ReadBackward(QueueEngine state, uint id, long offset, int maxMessages)
    {
        if (state.FindStream(id) is not { } stream)
        {
            return null;
        }

        Delivery[] found = stream.ReadBackward(offset, maxMessages, MaxBytes);
        long next = found is [.., var oldest] ? oldest.StreamOffset!.Value : offset;
        return new StreamPage(found, offset, next, stream.NextOffset, Skipped: 0);
    }
}
