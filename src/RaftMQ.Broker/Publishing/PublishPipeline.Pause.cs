namespace RaftMQ.Broker.Publishing;

// The states Retrying and Waiting: the paused messages are retried, one request at a time.
internal sealed partial class PublishPipeline
{
    /// <summary>
    /// How many messages may use the headroom between two settlements, for each delivery of the connection. Otherwise a producer
    /// that merely holds a delivery could take the headroom of all workers.
    /// </summary>
    private const int ResultsPerInput = 4;

    /// <summary>The messages that have used the headroom since the last settlement.</summary>
    private int _unpaid;

    /// <summary>How many more messages may use the headroom without a settlement.</summary>
    public int MaxUnpaid => Math.Max(0, (ResultsPerInput * Inputs) - _unpaid);

    private int Inputs => _session.Client.HeldDeliveries + Held.Count;

    /// <summary>Call this when a delivery is settled or returned.</summary>
    public void OnSettled() => _unpaid = 0;

    /// <summary>Call this when messages were stored that were allowed to use the headroom.</summary>
    public void OnUsedHeadroom(int messages) => _unpaid += messages;

    /// <summary>Pauses a list from its first refused message on, and ends when no message is paused any more.</summary>
    /// <param name="shortage">What the broker lacks; null if the messages were refused only because of a stale epoch.</param>
    private async Task PauseAsync(PublishList list, int done, Shortage? shortage)
    {
        list.Fence!.Break();
        Enter(State.Retrying);
        using var paused = new PausedPublishes(_pausedMemory);
        using var pace = new RetryPace(_pause, _session.Clock, shortage);
        paused.Add(list, skip: done);
        while (await JoinAsync(paused))
        {
            Task arrived = _arrived.NextAsync();
            Task nodeChanged = _session.Node.Status.Changed.NextAsync();
            Retry retry = pace.HasFoundNoSpace ? await ChooseRetryAsync(paused, pace) : new Retry(pace.MaxMessages);
            if (retry.Shortage is null && pace.IsBackoffOver)
            {
                Enter(State.Retrying);
                await RetryAsync(paused, retry, pace);
                continue;
            }

            pace.Block(retry.Shortage);
            Enter(State.Waiting);
            await Task.WhenAny(arrived, _pause.Evicted, pace.WhenDueAsync(retry.Shortage is null ? null : nodeChanged));
        }

        Enter(State.Flowing);
    }

    /// <summary>
    /// Adds the lists that followed the paused messages to them, and frees their space in the window. None of these lists was
    /// stored, because they share the broken <see cref="PublishFence"/>. Then drops the oldest messages if nobody wants them.
    /// </summary>
    /// <returns>Whether a message is paused.</returns>
    private async ValueTask<bool> JoinAsync(PausedPublishes paused)
    {
        while (_sent.Count + _unsent.Count > 0)
        {
            if (!_sent.TryDequeue(out PublishList? next))
            {
                await _arrived.NextAsync();
                continue;
            }

            ConnectionInvariant.Require(next.Fence!.IsBroken, "no message overtakes a paused message");
            if (next.IsSubmitted)
            {
                await next.TakeResultAsync();
            }

            paused.Add(next, skip: 0);
        }

        int dropped = _reporter.DropUnwanted(paused.Count);
        if (dropped > 0)
        {
            paused.Remove(dropped);
            _changed.Pulse();
        }

        return paused.Count > 0 && _state != State.Failed;
    }

    private ValueTask<Retry> ChooseRetryAsync(PausedPublishes paused, RetryPace pace)
    {
        bool isWorker = Inputs > 0;
        int wanted = _reporter.CountWanted(Math.Min(paused.Count, isWorker ? RetryPace.MaxOfWorker : 1));
        HeldAccept[] accepts = Held.AcceptsAfter(_reporter.Reported, HasEndedWithin);
        var check = new SpaceCheck(_session, paused.Sizes(wanted), accepts, isWorker) { MaxUnpaid = MaxUnpaid };
        return _pause.ReadAsync(check, pace.MaxMessages);
    }

    private async Task RetryAsync(PausedPublishes paused, Retry retry, RetryPace pace)
    {
        int wanted = _reporter.CountWanted(Math.Min(paused.Count, retry.Messages));
        if (wanted == 0 || (retry.Accepts is not null && wanted < retry.Messages))
        {
            // A channel has closed during the check for space.
            return;
        }

        PublishFence fence = NewFence();
        Publish[] publishes = paused.Peek(wanted);
        OperationResult result;
        if (retry.Accepts is { } accepts)
        {
            var transaction = new Transaction(accepts, publishes) { UsesHeadroom = true, IsPipelined = true };
            result = await _session.AttemptAsync(transaction, fence);
        }
        else
        {
            var list = new PublishList(_session, Client) { Fence = fence };
            publishes = [.. publishes.TakeWhile(publish => list.TryAdd(publish))];
            await list.SendAsync(CancellationToken.None, CancellationToken.None);
            result = await list.TakeResultAsync();
        }

        // A transaction is refused as a whole for one invalid message. That message is reported when it is sent alone.
        Shortage? shortage = null;
        bool isOfLaterMessage =
            retry.Accepts is not null && publishes.Length > 1 && result.Reply is { IsRefused: true, LacksSpace: false };
        int done = isOfLaterMessage ? 0 : _reporter.Report(publishes, result, isRetry: true, out shortage);
        _reporter.Flush();
        paused.Remove(done);
        OnUsedHeadroom(retry.Accepts is null ? 0 : done);
        pace.OnAttempt(publishes.Length, done, shortage, result);
        _changed.Pulse();
    }
}
