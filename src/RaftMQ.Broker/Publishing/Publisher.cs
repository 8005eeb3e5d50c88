using System.Threading.Channels;

namespace RaftMQ.Broker.Publishing;

/// <summary>
/// Publishes a stream of messages in order, without waiting for each result. Messages that arrive together form one
/// <see cref="PublishList"/>. If the broker has no space, messages are paused and retried until they are stored
/// (docs/decisions/0036). Only the reader of the connection calls the methods. A background loop reports the results to the
/// listener.
/// </summary>
public sealed class Publisher
{
    private readonly ConnectedSession _session;
    private readonly PublishPause _pause;
    private readonly IPublishListener _listener;
    private readonly Lock _gate = new();
    private readonly Channel<PublishList> _pending = Channel.CreateUnbounded<PublishList>(
        new UnboundedChannelOptions { SingleReader = true, SingleWriter = true });

    private PublishList? _collected;
    private PublishFence _fence = new(0);
    private TaskCompletionSource? _idle;

    /// <summary>
    /// Whether paused messages are being stored. New messages wait meanwhile; otherwise the pause would never end.
    /// </summary>
    private volatile bool _isCatchingUp;

    /// <summary>Whether the background loop has failed. The connection is closing then, and no result is reported.</summary>
    private volatile bool _hasFailed;

    // The numbers of messages that were added, and that were reported. The connection's reader writes the first number, and the
    // background loop writes the second.
    private volatile int _added;
    private volatile int _reported;

    internal Publisher(ConnectedSession session, PublishPause pause, IPublishListener listener)
    {
        (_session, _pause, _listener) = (session, pause, listener);
        _ = RunAsync();
    }

    /// <summary>Whether the listener has all results that it will get. Thread-safe.</summary>
    public bool IsIdle => _reported == _added || _hasFailed;

    /// <summary>Backpressure: whether the next message must stay in the socket until <see cref="WaitAsync"/> completes.</summary>
    public bool MustWait => _isCatchingUp || _pause.IsBufferFull;

    private RequestClient Client => new(_session.VirtualHost.Id, _session.Connection.Id);

    /// <summary>Checks a message, and copies it into the list that <see cref="SendAsync"/> submits.</summary>
    /// <returns>A task that completes when there is space for more messages. The caller must keep the message's memory valid
    /// until then.</returns>
    /// <inheritdoc cref="ConnectedSession.CheckPublishAsync" path="/exception"/>
    public ValueTask PublishAsync(in NewMessage message)
    {
        ValueTask check = _session.CheckPublishAsync(message);

        // Other publishers may have filled the pause buffer after the caller read MustWait.
        return check.IsCompletedSuccessfully && !_pause.IsBufferFull ? CollectAsync(message) : CollectLaterAsync(check, message);
    }

    /// <summary>Submits the collected messages as soon as the node's window has space for them.</summary>
    public ValueTask SendAsync()
    {
        (PublishList? list, _collected) = (_collected, null);
        return list is null || _hasFailed ? ValueTask.CompletedTask : SubmitAsync(list);
    }

    /// <summary>Completes when <see cref="MustWait"/> is false, or the client has disconnected.</summary>
    public async ValueTask WaitAsync()
    {
        await SendAsync();
        bool isFull = _pause.IsBufferFull;
        if (isFull)
        {
            _pause.Block(PublishPause.FullBuffer);
        }

        while (MustWait
            && await _pause.WaitUnreadAsync(IsIdle ? Task.Delay(PublishPause.Tick, _session.Clock) : WhenReportedAsync()))
        {
            // The loop condition does the waiting, for one tick at most each time.
        }

        if (isFull)
        {
            _pause.Unblock();
        }
    }

    /// <summary>Submits the collected messages, and completes when the listener has the results of all messages.</summary>
    /// <returns>False if the client is evicted, or has disconnected during a pause. Its messages go on without it.</returns>
    public async ValueTask<bool> FlushAsync()
    {
        await SendAsync();
        while (WhenReportedAsync() is { IsCompleted: false } reported)
        {
            if (_pause.HasOverflowed)
            {
                return false;
            }

            if (!_fence.IsBroken)
            {
                await reported.WaitAsync(PublishPause.Tick, _session.Clock)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            else if (!await _pause.WaitUnreadAsync(reported))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Signals that no more messages follow. The background loop ends after the last result.</summary>
    public void Complete() => _pending.Writer.TryComplete();

    private async ValueTask CollectLaterAsync(ValueTask check, NewMessage message)
    {
        await check;
        if (_pause.IsBufferFull)
        {
            await WaitAsync();
        }

        await CollectAsync(message);
    }

    private ValueTask CollectAsync(in NewMessage message)
    {
        if (IsIdle && (_fence.IsBroken || _fence.Epoch != _pause.Epoch))
        {
            _fence = new PublishFence(_pause.Epoch);
        }

        // TryAdd may throw, so a message counts only afterwards.
        Publish publish = message.ToOperation();
        if (_collected?.TryAdd(publish) == true)
        {
            _added++;
            return ValueTask.CompletedTask;
        }

        var next = new PublishList(_session, Client, _fence.Epoch) { Fence = _fence };
        next.TryAdd(publish);
        _added++;
        ValueTask sent = SendAsync();
        _collected = next;
        return sent;
    }

    private async ValueTask SubmitAsync(PublishList list)
    {
        if (list.Fence!.IsBroken)
        {
            // Earlier messages are paused. This list must wait behind those messages.
            _pause.Count(PausedPublishes.BytesOf(list.Request));
        }
        else
        {
            await list.SendAsync(CancellationToken.None, CancellationToken.None);
        }

        _pending.Writer.TryWrite(list);
    }

    /// <summary>
    /// Completes when the listener has the results of all messages. The caller must call <see cref="SendAsync"/> first, because a
    /// message that is collected but not submitted never gets a result.
    /// </summary>
    private Task WhenReportedAsync()
    {
        lock (_gate)
        {
            return IsIdle ? Task.CompletedTask
                : (_idle ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    private async Task RunAsync()
    {
        try
        {
            await ReportAllAsync();
        }
        catch (Exception error)
        {
            _session.Client.Fail(error);
            (_hasFailed, _isCatchingUp) = (true, false);
            OnReported(0);
            await DropAllAsync();
        }
    }

    /// <summary>Frees the lists that the failed loop has left, in the window or in the pause buffer.</summary>
    private async Task DropAllAsync()
    {
        await foreach (PublishList list in _pending.Reader.ReadAllAsync())
        {
            if (list.IsSubmitted)
            {
                await ((Task)list.TakeResultAsync().AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            else
            {
                _pause.Count(-PausedPublishes.BytesOf(list.Request));
            }
        }
    }

    private async Task ReportAllAsync()
    {
        while (await _pending.Reader.WaitToReadAsync())
        {
            while (_pending.Reader.TryRead(out PublishList? next))
            {
                string? shortage = null;
                int done = next.IsSubmitted ? Report(next, await next.TakeResultAsync(), isRetry: false, out shortage) : 0;
                bool isPaused = done < next.Request.ListCount;
                if (isPaused || !_pending.Reader.TryPeek(out PublishList? following) || !following.HasResult)
                {
                    _listener.Flush();
                }

                OnReported(done);
                if (isPaused)
                {
                    next.Fence!.Break();
                    using var paused = new PausedPublishes(_pause);
                    paused.Add(next, skip: done);
                    await RetryAsync(paused, shortage);
                }
            }
        }
    }

    /// <summary>Retries the paused messages, one list at a time. Later messages are paused behind them.</summary>
    /// <param name="shortage">The resource that the broker lacks; null if the messages were paused only because of a stale
    /// epoch.</param>
    private async Task RetryAsync(PausedPublishes paused, string? shortage)
    {
        (int maxMessages, int backoffMs, bool isBlocked) = (shortage is null ? PublishList.MaxMessages : 1, 0, false);
        bool mustWait = shortage is not null;
        while (await JoinAsync(paused))
        {
            _isCatchingUp = !mustWait;
            if (shortage is not null && !isBlocked)
            {
                isBlocked = true;
                _pause.Block(shortage);
            }

            if (mustWait && !await _pause.WaitForSpaceAsync(paused.FirstBytes, backoffMs, JoinAfterAsync))
            {
                break;
            }

            var list = new PublishList(_session, Client, _pause.Epoch);
            paused.CopyTo(list, maxMessages);
            OperationResult result = await SubmitRetryAsync(list, paused);
            int done = Report(list, result, isRetry: true, out shortage);
            _listener.Flush();
            paused.Remove(done);
            _isCatchingUp &= paused.Count > 0;
            OnReported(done);

            // A refused message wastes space in the log, so retries start small. The next retry has at most twice as many
            // messages as this attempt has stored. Also wait after a stale epoch: it means that another publisher has just found
            // no space.
            mustWait = done < list.Request.ListCount;
            maxMessages = Math.Clamp(2 * (mustWait ? done : maxMessages), 1, PublishList.MaxMessages);
            if (done > 0 || result.Outcome != RequestOutcome.Replied)
            {
                backoffMs = 0;
            }
            else if (shortage is not null)
            {
                backoffMs = PublishPause.NextBackoffMs(backoffMs);
            }
        }

        _isCatchingUp = false;
        if (paused.Count > 0)
        {
            _listener.OnDropped();
        }

        OnReported(paused.Count);
        if (isBlocked)
        {
            _pause.Unblock();
        }

        async ValueTask<bool> JoinAfterAsync(Task tick)
        {
            await tick;
            return await JoinAsync(paused);
        }
    }

    /// <summary>
    /// Submits a retry. A list keeps its space in the window until this loop takes its result, and a later list may get that
    /// space first. So the loop must keep taking results while the retry waits; otherwise it would wait for itself.
    /// </summary>
    private async ValueTask<OperationResult> SubmitRetryAsync(PublishList retry, PausedPublishes paused)
    {
        Task submitted = retry.SendAsync(CancellationToken.None, CancellationToken.None).AsTask();
        while (!submitted.IsCompleted)
        {
            await JoinAsync(paused);
            await submitted.WaitAsync(PublishPause.Tick, _session.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await submitted;
        return await retry.TakeResultAsync();
    }

    /// <summary>
    /// Adds the lists that followed the paused messages to <paramref name="paused"/>, and frees their space in the window. None
    /// of these lists was stored, because they belong to the same broken <see cref="PublishFence"/>.
    /// </summary>
    /// <returns>Whether there are paused messages, and they should still be retried.</returns>
    private async ValueTask<bool> JoinAsync(PausedPublishes paused)
    {
        // If no message is paused any more, leave a submitted list alone: it may belong to a new fence, and so may be stored.
        while (_pending.Reader.TryPeek(out PublishList? next) && (paused.Count > 0 || !next.IsSubmitted))
        {
            _pending.Reader.TryRead(out _);
            if (next.IsSubmitted)
            {
                await next.TakeResultAsync();
            }

            paused.Add(next, skip: 0);
        }

        return paused.Count > 0 && !_listener.IsClosing && !_pause.HasOverflowed;
    }

    private void OnReported(int messages)
    {
        lock (_gate)
        {
            _reported += messages;
            if (IsIdle)
            {
                _idle?.SetResult();
                _idle = null;
            }
        }
    }

    /// <summary>
    /// Reports the results of a list's messages to the listener. Stops before the first message that must be retried.
    /// </summary>
    /// <returns>How many messages were reported.</returns>
    private int Report(PublishList list, in OperationResult result, bool isRetry, out string? shortage)
    {
        shortage = null;
        if (result.IsComplete && result.Published.Count == 0)
        {
            _listener.OnStored(list.Request.ListCount);
            return list.Request.ListCount;
        }

        // At least one message was not stored, so decode the list again and report each message separately.
        int place = 0;
        foreach (Request request in RequestList.Read(list.Request.Encoded))
        {
            OperationResult own = result.OfPublish(place);
            shortage = isRetry && own.Outcome is RequestOutcome.NoLeader or RequestOutcome.NotReady ? "nodes"
                : PublishPause.ShortageOf(own.Outcome, own.Reply);
            if (shortage is not null || own.Reply.Refusal == Refusal.StaleEpoch)
            {
                _pause.Epoch = own.Outcome == RequestOutcome.Replied ? own.Reply.NextEpoch : _pause.Epoch;
                break;
            }

            Report(((Publish)request.ReadOperation()).Content, own);
            place++;
        }

        return place;
    }

    private void Report(in MessageContent message, in OperationResult result)
    {
        if (result.IsComplete)
        {
            _listener.OnStored(1);
        }
        else if (result.Reply.Refusal == Refusal.NoRoute)
        {
            _listener.OnUnroutable(message);
        }
        else
        {
            _listener.OnRefused(message, Outcomes.ProblemOfPublish(result, new(message.Exchange), null, _session.Node.Status)!);
        }
    }
}

/// <summary>Receives the results of a <see cref="Publisher"/>, in the order of its messages and one call at a time.</summary>
public interface IPublishListener
{
    /// <summary>Whether the client can no longer receive results. The publisher then drops its paused messages.</summary>
    bool IsClosing { get; }

    /// <summary>Called when the next <paramref name="count"/> messages are on the disks of a majority.</summary>
    void OnStored(int count);

    /// <summary>Called when the next message was mandatory, and matched no queue.</summary>
    void OnUnroutable(in MessageContent message);

    /// <summary>
    /// Called when the next message was refused, or its outcome is unknown. After <see cref="Reason.QueueFull"/>, other queues
    /// may have stored the message.
    /// </summary>
    void OnRefused(in MessageContent message, Problem problem);

    /// <summary>Called when paused messages were dropped. These messages get no result.</summary>
    void OnDropped();

    /// <summary>Sends the results that the listener has buffered. Called when no further result is ready.</summary>
    void Flush();
}
