namespace RaftMQ.Broker.Publishing;

/// <summary>Passes the results of a connection's messages to the listeners of their channels, in order.</summary>
internal sealed class PublishReporter(ConnectedSession session, PublishPause pause)
{
    private const int KeptCapacity = 256;

    /// <summary>The channel of each message that has no result yet.</summary>
    private readonly Queue<PublishChannel> _expected = new();

    /// <summary>The channels that have got results since the last <see cref="Flush"/>.</summary>
    private readonly List<PublishChannel> _unflushed = [];

    /// <summary>The position of the last message that has its result, or was dropped.</summary>
    public long Reported { get; private set; }

    /// <summary>
    /// The position of the first message that was lost, and has closed the connection; null for none. No settlement behind it may
    /// take effect, on any channel.
    /// </summary>
    public long? LostAt { get; private set; }

    public void Expect(PublishChannel channel) => _expected.Enqueue(channel);

    /// <inheritdoc cref="Report(IEnumerable{Publish}, in OperationResult, bool, out Shortage)"/>
    public int Report(PublishList list, in OperationResult result, out Shortage? shortage)
    {
        if (result.IsComplete && result.Published.Count == 0)
        {
            shortage = null;
            OnStored(list.Request.Count);
            return list.Request.Count;
        }

        // At least one message was not stored, so decode the list again.
        IEnumerable<Publish> publishes = RequestList.Read(list.Request.Encoded).Select(each => (Publish)each.ReadOperation());
        int done = Report(publishes, result, isRetry: false, out shortage);
        if (result.Published.Any(each => each.IsInvalidMessage) || result.Reply.IsInvalidMessage)
        {
            // The engine has broken the fence. The later messages are retried behind a new one.
            list.Fence!.Break();
        }

        return done;
    }

    /// <summary>Reports the next messages. Stops before the first message that must be retried.</summary>
    /// <param name="shortage">What the broker lacks for that message; null if its epoch was only stale.</param>
    /// <returns>How many messages were reported.</returns>
    public int Report(IEnumerable<Publish> publishes, in OperationResult result, bool isRetry, out Shortage? shortage)
    {
        shortage = null;
        int place = 0;
        foreach (Publish publish in publishes)
        {
            OperationResult own = result.OfPublish(place);
            shortage = isRetry && own.Outcome is RequestOutcome.NoLeader or RequestOutcome.NotReady ? Shortage.Nodes
                : PublishPause.ShortageOf(own.Outcome, own.Reply);
            if (shortage is not null || own.Reply.Refusal == Refusal.StaleEpoch)
            {
                bool hasEpoch = own.Outcome == RequestOutcome.Replied && own.Reply.NextEpoch != 0;
                pause.Epoch = hasEpoch ? own.Reply.NextEpoch : pause.Epoch;
                break;
            }

            Report(publish.Content, own);
            place++;
        }

        return place;
    }

    /// <summary>How many of the next messages should still be retried, without a gap.</summary>
    public int CountWanted(int most) => _expected.Take(most).TakeWhile(IsWanted).Count();

    /// <summary>Drops the next paused messages while their channels have ended.</summary>
    /// <returns>How many messages were dropped.</returns>
    public int DropUnwanted(int paused)
    {
        int dropped = 0;
        for (; dropped < paused && !IsWanted(_expected.Peek()); dropped++)
        {
            PublishChannel channel = Next();
            channel.EndedAt ??= Reported;
            LostAt ??= pause.IsEvicted ? Reported : null;
            channel.Listener.OnDropped();
        }

        return dropped;
    }

    /// <summary>After an internal error: no further message gets a result.</summary>
    public void LoseAll() => LostAt ??= Reported + 1;

    /// <summary>Lets the listeners send the results that they have buffered.</summary>
    public void Flush()
    {
        foreach (PublishChannel channel in _unflushed)
        {
            channel.Listener.Flush();
        }

        _unflushed.Clear();
        _unflushed.Capacity = Math.Min(_unflushed.Capacity, KeptCapacity);
        if (_expected is { Count: 0, Capacity: > KeptCapacity * 64 })
        {
            _expected.TrimExcess(KeptCapacity);
        }
    }

    private bool IsWanted(PublishChannel channel) => channel is { EndedAt: null, Listener.IsClosing: false } && !pause.IsEvicted;

    private PublishChannel Next()
    {
        PublishChannel channel = _expected.Dequeue();
        Reported++;
        if (_unflushed.Count == 0 || _unflushed[^1] != channel)
        {
            _unflushed.Add(channel);
        }

        return channel;
    }

    /// <summary>Consecutive messages of one channel need only one call.</summary>
    private void OnStored(int count)
    {
        while (count > 0)
        {
            PublishChannel channel = _expected.Peek();
            int run = 0;
            for (; run < count && _expected.Peek() == channel; run++)
            {
                Next();
            }

            channel.Listener.OnStored(run);
            count -= run;
        }
    }

    private void Report(in MessageContent message, in OperationResult result)
    {
        PublishChannel channel = Next();
        if (result.IsComplete)
        {
            channel.Listener.OnStored(1);
            return;
        }

        if (result.Reply.Refusal == Refusal.NoRoute)
        {
            channel.Listener.OnUnroutable(message);
            return;
        }

        Problem problem = Outcomes.ProblemOfPublish(result, new(message.Exchange), null, session.Node.Status)!;
        if (result.Reply.IsInvalidMessage)
        {
            session.OnInvalidPublish();
            if (!channel.Listener.OnInvalid(message, problem))
            {
                channel.EndedAt ??= Reported;
            }
        }
        else if (!channel.Listener.OnRefused(problem))
        {
            channel.EndedAt ??= Reported;
            LostAt ??= Reported;
        }
    }
}
