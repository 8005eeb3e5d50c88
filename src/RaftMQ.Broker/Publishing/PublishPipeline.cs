namespace RaftMQ.Broker.Publishing;

/// <summary>
/// All publishes of one connection, in the order of their arrival. Messages that arrive together form one
/// <see cref="PublishList"/>. If the broker has no space, messages are paused and retried until they are stored
/// (src/RaftMQ.Broker/README.md#paused-publishers). Only the turns of the connection use this class.
/// </summary>
/// <remarks>
/// <code>
///               a message is refused                  no space
///   Flowing ──────────────────────────▶ Retrying ──────────────▶ Waiting
///      ▲                                 │    ▲                     │
///      └────── no message is paused ─────┘    └─────── space ───────┘
///
///   Failed (from any state, after an internal error)
/// </code>
/// Each message has a <em>position</em>, from 1 on. It is added to a list, then its list is closed, then submitted or paused, and
/// at last the message is reported. So <c>reported ≤ submitted ≤ closed ≤ added</c>.
/// </remarks>
internal sealed partial class PublishPipeline : IDisposable
{
    private const int KeptCapacity = 64;

    private readonly ConnectedSession _session;
    private readonly PublishPause _pause;
    private readonly PublishReporter _reporter;

    /// <summary>The closed lists that wait for the node's window.</summary>
    private readonly Queue<PublishList> _unsent = new();

    /// <summary>The lists that are submitted, or are about to join the paused messages.</summary>
    private readonly Queue<PublishList> _sent = new();
    private readonly Reservation _unsentMemory;
    private readonly Reservation _pausedMemory;

    /// <summary>Pulses at each change of the state or of a position, and when held settlements are released.</summary>
    private readonly AsyncSignal _changed = new();

    /// <summary>Pulses when the client has sent something that may help its paused messages, or has closed a channel.</summary>
    private readonly AsyncSignal _arrived = new();

    private State _state;
    private PublishList? _open;
    private long _closed;
    private long _submitted;
    private long _unsentBytes;
    private bool _isSubmitting;
    private bool _isReporting;

    public PublishPipeline(ConnectedSession session, PublishPause pause)
    {
        _session = session;
        _pause = pause;
        _reporter = new PublishReporter(session, pause);
        _unsentMemory = session.Client.Memory.Reserve(MemoryUse.Incoming);
        _pausedMemory = session.Client.Memory.Reserve(MemoryUse.Paused);
        Fence = NewFence();
    }

    private enum State
    {
        /// <summary>Each list is submitted at once. All lists share the <see cref="Fence"/>.</summary>
        Flowing,

        /// <summary>The paused messages are being stored. New messages wait; otherwise the pause would never end.</summary>
        Retrying,

        /// <summary>The broker has no space. The client is blocked, and new messages join the paused ones.</summary>
        Waiting,

        /// <summary>The connection is closing, and no further result is reported.</summary>
        Failed,
    }

    public PublishFence Fence { get; private set; }

    /// <summary>The position of the last message.</summary>
    public PipelinePosition Position { get; private set; }

    /// <summary>The settlements of all channels that wait for publishes.</summary>
    public HeldSettlements Held { get; } = new();

    /// <inheritdoc cref="PublishReporter.LostAt"/>
    public long? LostAt => _reporter.LostAt;

    public bool IsIdle => HasReported(Position.All);

    public bool IsWaitingForSpace => _state == State.Waiting;

    /// <summary>Whether messages are on their way into the log. Paused messages are not.</summary>
    public bool HasMessagesInFlight => !HasReported(_submitted) && !Fence.IsBroken;

    public bool IsBufferFull => _pause.IsBufferFull(_pausedMemory);

    public bool AcceptsMessages => _state != State.Retrying && !IsBufferFull;

    private RequestClient Client => new(_session.VirtualHost.Id, _session.Connection.Id);

    public bool HasReported(long position) => _reporter.Reported >= position || _state == State.Failed;

    public bool HasSubmitted(long position) => _submitted >= position;

    /// <returns>The position of the message.</returns>
    /// <inheritdoc cref="Publisher.AddAsync" path="/param"/>
    public long Add(PublishChannel channel, in NewMessage message, bool isResent)
    {
        RenewFenceIfIdle();

        // TryAdd may throw, so a message counts only afterwards.
        Publish publish = message.ToOperation();
        if (_open?.TryAdd(publish) != true)
        {
            var next = new PublishList(_session, Client) { Fence = Fence, IsBestEffort = true };
            next.TryAdd(publish);
            CloseList();
            _open = next;
        }

        _open.IsBestEffort &= message is { IsBestEffort: true, Key.IsEmpty: true, Id.IsEmpty: true, HasDeliveryTime: false };
        _reporter.Expect(channel);
        long position = Position.All + 1;
        Position = new PipelinePosition(position, isResent ? Position.Holding : position);

        // A large message must not wait without being counted.
        if (_open.IsOversized)
        {
            CloseList();
        }

        return position;
    }

    /// <summary>Submits the collected messages as soon as the node's window has space.</summary>
    public void CloseList()
    {
        if (_open is not { } list)
        {
            return;
        }

        _open = null;
        _closed += list.Request.Count;
        _unsent.Enqueue(list);
        _unsentBytes += list.Bytes;
        if (!_isSubmitting)
        {
            _ = SubmitAllAsync();
        }

        _unsentMemory.Resize(_unsentBytes);
    }

    /// <summary>Backpressure: completes when the lists that are closed so far are submitted or paused.</summary>
    public ValueTask WhenSubmittedAsync() => _submitted == _closed ? ValueTask.CompletedTask : WhenSubmittedAsync(_closed);

    /// <summary>Whether a settlement at this position may take effect.</summary>
    public bool HasPassed(PipelinePosition position) =>
        HasReported(position.All) || (IsWaitingForSpace && HasReported(position.Holding));

    /// <summary>Whether a message up to the position has closed the channel or the connection, or was dropped.</summary>
    public bool HasEndedWithin(PublishChannel channel, PipelinePosition position) =>
        channel.EndedAt <= position.All || LostAt <= position.All;

    /// <summary>Waits until a settlement of the channel at this position may take effect, or never may.</summary>
    /// <inheritdoc cref="WaitAsync" path="/returns"/>
    public ValueTask<bool> WhenPassedAsync(PublishChannel channel, PipelinePosition position) =>
        WaitAsync(() => HasPassed(position) || HasEndedWithin(channel, position), pausesClient: false);

    /// <summary>Waits for a condition on this pipeline.</summary>
    /// <param name="pausesClient">Whether frames wait meanwhile. A pause then does not count against the client.</param>
    /// <returns>False if the client is evicted, or has disconnected while the pipeline waits for space.</returns>
    public async ValueTask<bool> WaitAsync(Func<bool> isOver, bool pausesClient)
    {
        while (!isOver())
        {
            if (_pause.IsEvicted || (IsWaitingForSpace && _session.Client.IsDisconnected))
            {
                return false;
            }

            Task changed = _changed.NextAsync();
            if (IsWaitingForSpace && pausesClient)
            {
                await _pause.PauseUntilAsync(changed);
            }
            else
            {
                await Task.WhenAny(changed, IsWaitingForSpace ? _session.Client.Disconnected : _pause.Evicted);
            }
        }

        return true;
    }

    /// <inheritdoc cref="Publisher.WaitForBufferAsync"/>
    public async ValueTask WaitForBufferAsync()
    {
        bool isBlocked = false;
        bool isOver = await _pause.PauseUntilAsync(
            () =>
            {
                // The memory is shared, so the buffer may become full during the wait.
                bool isFull = IsBufferFull;
                if (isFull && !isBlocked)
                {
                    isBlocked = true;
                    _pause.Block(Shortage.FullBuffer);
                }

                return !isFull && _state != State.Retrying;
            },
            () => Task.WhenAny(_changed.NextAsync(), _pause.WhenMemoryChangedAsync()));
        if (isBlocked)
        {
            _pause.Unblock();
        }

        // Paused messages outlive their connection. So clients that come and go could otherwise fill the memory.
        if (!isOver && _pausedMemory.IsAtLimit)
        {
            throw new OperationCanceledException("the client has disconnected while its publishes were blocked");
        }
    }

    /// <summary>Lets the paused messages look again: a settlement may give them space, or their channel has closed.</summary>
    public void Reconsider() => _arrived.Pulse();

    public void OnSettlementsReleased() => _changed.Pulse();

    public void RenewFenceIfIdle()
    {
        bool isOutdated = Fence.IsBroken || Fence.HasLostPublish || Fence.Epoch != _pause.Epoch;
        if (isOutdated && IsIdle)
        {
            Fence = NewFence();
        }
    }

    /// <summary>No more messages follow. The paused messages go on, and their memory is freed after the last result.</summary>
    public void Dispose() => _ = FreeAsync();

    /// <summary>
    /// The id is random, because all nodes draw from the same range. If it happens to equal a broken one, the messages are
    /// refused as stale, and are retried with another id.
    /// </summary>
    private PublishFence NewFence() => new(_pause.Epoch, 1 + (uint)(RandomId.Draw() % ((1 << 28) - 1)));

    private async Task FreeAsync()
    {
        CloseList();
        while (_isSubmitting || _isReporting)
        {
            await _changed.NextAsync();
        }

        _unsentMemory.Dispose();
        _pausedMemory.Dispose();
    }

    private async ValueTask WhenSubmittedAsync(long position)
    {
        while (_submitted < position)
        {
            await _changed.NextAsync();
        }
    }

    private void Enter(State state)
    {
        if (_state != state && _state != State.Failed)
        {
            _state = state;
            _changed.Pulse();
        }
    }

    private void Fail(Exception error)
    {
        _reporter.LoseAll();
        Enter(State.Failed);
        _session.Client.Fail(error);
    }

    /// <summary>Runs while a list is unsent.</summary>
    private async Task SubmitAllAsync()
    {
        _isSubmitting = true;
        while (_unsent.TryPeek(out PublishList? list))
        {
            if (!list.Fence!.IsBroken && _state != State.Failed)
            {
                await TrySubmitAsync(list);
            }

            _unsent.Dequeue();
            _unsentBytes -= list.Bytes;
            _unsentMemory.Resize(_unsentBytes);
            _pausedMemory.Add(list.IsSubmitted ? 0 : PausedPublishes.BytesOf(list.Request));
            _submitted += list.Request.Count;
            _sent.Enqueue(list);
            _changed.Pulse();
            _arrived.Pulse();
            if (!_isReporting)
            {
                _ = ReportAllAsync();
            }
        }

        _isSubmitting = false;
    }

    private async ValueTask TrySubmitAsync(PublishList list)
    {
        try
        {
            await list.SendAsync(CancellationToken.None, CancellationToken.None);
        }
        catch (Exception error)
        {
            Fail(error);
        }
    }

    /// <summary>Runs while a list has no result.</summary>
    private async Task ReportAllAsync()
    {
        _isReporting = true;
        while (_sent.TryDequeue(out PublishList? list))
        {
            try
            {
                OperationResult? result = list.IsSubmitted ? await list.TakeResultAsync() : null;
                if (_state != State.Failed)
                {
                    await ReportAsync(list, result);
                }
            }
            catch (Exception error)
            {
                Fail(error);
            }
        }

        _isReporting = false;
        _changed.Pulse();
        if (_sent.Capacity > KeptCapacity)
        {
            _sent.TrimExcess();
        }
    }

    /// <param name="result">Null if the list was not submitted, because it follows a paused message.</param>
    private ValueTask ReportAsync(PublishList list, OperationResult? result)
    {
        ConnectionInvariant.Require(_state == State.Flowing, "a pause ends before a later list is reported");
        Shortage? shortage = null;
        int done = result is { } known ? _reporter.Report(list, known, out shortage) : 0;
        ConnectionInvariant.Require(_reporter.Reported <= _submitted, "only submitted messages have results");
        bool isPaused = done < list.Request.Count;
        if (isPaused || !_sent.TryPeek(out PublishList? next) || !next.IsSubmitted || !next.HasResult)
        {
            _reporter.Flush();
            _changed.Pulse();
        }

        return isPaused ? new ValueTask(PauseAsync(list, done, shortage)) : ValueTask.CompletedTask;
    }
}

/// <summary>The place of a settlement among the publishes of its connection.</summary>
/// <param name="All">The position of the last message before the settlement.</param>
/// <param name="Holding">The position of the last of these messages that its client would not send again.</param>
internal readonly record struct PipelinePosition(long All, long Holding);
