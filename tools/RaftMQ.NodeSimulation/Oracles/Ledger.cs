namespace RaftMQ.NodeSimulation.Oracles;

/// <summary>
/// Records what the clients of all protocols send and see, and checks what is wrong at once. <see cref="HistoryRules"/> judges
/// the whole record at the end.
/// </summary>
internal sealed class Ledger(World world)
{
    /// <summary>A node measures the age of a delivery from a little before it sends it.</summary>
    private const int TimeoutSlackMs = 700;

    /// <summary>How often a node checks the consumer timeouts.</summary>
    private const int TimeoutCheckMs = 1_000;

    public List<SentMessage> Messages { get; } = [];

    public List<ClientTransaction> Transactions { get; } = [];

    public List<ClientConsumer> Consumers { get; } = [];

    public SentMessage OnPublish(
        Route route, object publisher, int bytes, bool hasProperties, ClientTransaction? transaction = null,
        ClientConsumer? replyTo = null)
    {
        Content content = Content.Of(Messages.Count, bytes, hasProperties) with { ReplyTo = replyTo?.ReplyAddress };
        var message = new SentMessage(Messages.Count, route, publisher, content)
        {
            SentAt = world.Stamp(),
            State = transaction is null ? PublishState.Unknown : PublishState.Uncommitted,
            ReplyQueue = replyTo?.Queue,
        };
        Messages.Add(message);
        transaction?.Publishes.Add(message);
        return message;
    }

    public void OnConfirmed(SentMessage message)
    {
        Route route = message.Route;
        world.Require(message.State != PublishState.Refused, Rule.Phantom, "a message behind an error is confirmed", message);
        world.Require(message.SentAt < route.MissingSince, Rule.Routing, "a publish to a missing exchange is confirmed", message);
        bool mayBeRouted = route.Topic is not null || route.Queues.Any(queue => message.SentAt < queue.AbsentSince);
        world.Require(mayBeRouted || !message.IsMandatory, Rule.Routing, "a publisher is not told that no queue exists", message);
        message.State = PublishState.Confirmed;
        message.WasRouted = route.Queues.Any(queue => queue.ExistsSince < message.SentAt);
        message.DecidedAt = world.Stamp();
    }

    /// <summary>Called when a message is certainly not stored.</summary>
    public void OnRefused(SentMessage message)
    {
        world.Require(message.Deliveries.Count == 0, Rule.Phantom, "a delivered message is refused", message);
        message.State = PublishState.Refused;
        message.DecidedAt = world.Stamp();
    }

    /// <summary>Called for a <c>basic.nack</c>, or for the outcome <c>rejected</c>.</summary>
    public void OnRejected(SentMessage message, Connection connection)
    {
        bool isFull = message.Route.Queues.Any(queue => queue.MayRefuse);
        world.Situations.CountIf(isFull, Situation.PublishRefused);
        world.Require(isFull || connection.MayBeSentAway, Rule.Routing, "a publish is refused without a reason", message);
        OnRefused(message);
    }

    public void OnUnroutable(SentMessage message)
    {
        world.Situations.Count(Situation.PublishReturned);
        bool hasQueue = message.Route.Queues.Any(queue => queue.ExistsSince < message.SentAt);
        world.Require(!hasQueue, Rule.Routing, "a message is returned although its queue exists", message);
        OnRefused(message);
    }

    public ClientConsumer OnConsume(KnownQueue queue, object channel, Connection? connection, ConsumerOptions options)
    {
        var consumer = new ClientConsumer(queue, channel, connection, options) { StartedAt = world.Stamp() };
        Consumers.Add(consumer);
        queue.Consumers.Add(consumer);
        return consumer;
    }

    /// <summary>Finds a message by its body, and checks that it is intact and may be stored.</summary>
    /// <param name="hasProperties">False if the protocol has no properties.</param>
    public SentMessage Identify(Content content, bool hasProperties = true)
    {
        SentMessage message = Messages[content.Id];
        Content sent = message.Content;
        world.Require(content.Body.AsSpan().SequenceEqual(sent.Body), Rule.Content, "a body has changed", message);
        if (hasProperties && content with { Body = sent.Body, ReplyTo = sent.ReplyTo } != sent)
        {
            world.Fail(Rule.Content, "properties have changed", $"{sent} became {content}; {message}");
        }

        world.Require(message.State != PublishState.Refused, Rule.Phantom, "a refused message is delivered", message);
        world.Require(
            message.State != PublishState.Uncommitted, Rule.Transaction, "an uncommitted message is delivered", message);
        return message;
    }

    /// <param name="offset">The offset that came with the delivery, if any.</param>
    public SeenDelivery OnDelivery(ClientConsumer consumer, Content content, ulong tag, bool? isRedelivered, long? offset = null)
    {
        SentMessage message = Identify(content);
        KnownQueue queue = consumer.Queue;
        bool isDeadLetter = message.Deliveries.Exists(
            earlier => earlier.Outcome == Outcome.Reject && earlier.Consumer.Queue.DeadLetters == queue);
        var delivery = new SeenDelivery(consumer, message, tag)
        {
            At = world.Stamp(),
            AtMs = world.NowMs,
            IsRedelivered = isRedelivered,
            ReplyTo = content.ReplyTo,
            Offset = offset,
        };
        message.Deliveries.Add(delivery);
        consumer.Deliveries.Add(delivery);
        consumer.Unsettled.Add(delivery);
        consumer.Inbox.Enqueue(delivery);
        world.Require(
            isDeadLetter || message.Route.Queues.Contains(queue), Rule.Routing, "a message is in a wrong queue", message);
        world.Require(content.ReplyTo is null == message.Content.ReplyTo is null, Rule.Content, "reply-to has changed", message);
        world.Situations.CountIf(isDeadLetter, Situation.RejectedToDeadLetters);
        world.Situations.CountIf(isRedelivered == true, Situation.Redelivered);
        world.Situations.CountIf(queue.IsDirect, Situation.DirectReply);
        if (consumer.Options.IsAutoAck)
        {
            OnSettle(delivery, Outcome.Ack, null);
        }

        if (queue.IsStream)
        {
            OnStreamDelivery(consumer, message, offset);
        }

        return delivery;
    }

    public void OnSettle(SeenDelivery delivery, Outcome outcome, ClientTransaction? transaction)
    {
        if (transaction is not null)
        {
            // The node may roll such a transaction back at any time, and then gives the message to another consumer.
            delivery.SettledAt = transaction.Forgets ? world.Stamp() : World.Never;
            transaction.Settlements.Add((delivery, outcome));
            return;
        }

        delivery.Outcome = outcome;
        delivery.SettledAt = Math.Min(delivery.SettledAt, world.Stamp());
        delivery.SettledAtMs = world.NowMs;
        delivery.Consumer.Unsettled.Remove(delivery);
    }

    public void OnCommitSent(ClientTransaction transaction)
    {
        Transactions.Add(transaction);
        transaction.State = PublishState.Unknown;
        foreach (SentMessage message in transaction.Publishes.Where(message => message.State == PublishState.Uncommitted))
        {
            message.State = PublishState.Unknown;
            bool isDeleted = message.Route.Queues.Any(queue => queue.AbsentSince < message.SentAt);
            world.Situations.CountIf(isDeleted, Situation.CommitToDeletedQueue);
        }

        transaction.Settlements.ForEach(each => OnSettle(each.Delivery, each.Outcome, null));
    }

    /// <param name="returned">The messages that the node has returned as unroutable.</param>
    public void OnCommitted(ClientTransaction transaction, IReadOnlyCollection<SentMessage> returned)
    {
        world.Situations.Count(Situation.TransactionCommitted);
        transaction.State = PublishState.Confirmed;
        foreach (SentMessage message in transaction.Publishes.Except(returned))
        {
            OnConfirmed(message);
        }

        foreach ((SeenDelivery delivery, _) in transaction.Settlements)
        {
            delivery.IsCommitted = true;
            delivery.Consumer.AliveAt = Math.Max(delivery.Consumer.AliveAt, delivery.SettledAt);
        }
    }

    /// <summary>Called when a transaction certainly has no effect.</summary>
    /// <param name="staysWithClient">Whether the deliveries are unsettled again. Otherwise they return to their queues.</param>
    public void OnRolledBack(ClientTransaction transaction, bool staysWithClient)
    {
        world.Situations.Count(Situation.TransactionRolledBack);
        transaction.State = PublishState.Refused;
        transaction.Publishes.ForEach(OnRefused);
        foreach ((SeenDelivery delivery, _) in transaction.Settlements)
        {
            delivery.Result = null;
            if (!staysWithClient)
            {
                OnSettle(delivery, Outcome.Requeue, null);
                continue;
            }

            if (delivery.Outcome != Outcome.None)
            {
                delivery.Consumer.Unsettled.Add(delivery);
            }

            delivery.Outcome = Outcome.None;
            delivery.SettledAt = World.Never;
            delivery.SettledAtMs = World.Never;
            delivery.Consumer.Inbox.Enqueue(delivery);
        }
    }

    /// <summary>Called when the node has confirmed a close that the client sent at <paramref name="sentAt"/>.</summary>
    /// <param name="hasSettled">Whether the confirmation also covers the earlier settlements.</param>
    public void OnClosed(ClientConsumer consumer, long sentAt, bool hasSettled)
    {
        consumer.AliveAt = sentAt;
        consumer.SettledUpTo = hasSettled ? sentAt : 0;
        consumer.ClosedAt = world.Stamp();
    }

    /// <summary>Called when the node ends these consumers for their consumer timeout.</summary>
    public void OnTimeout(IEnumerable<ClientConsumer> consumers, Connection connection, bool isTransacted)
    {
        world.Situations.Count(isTransacted ? Situation.TransactionTimedOut : Situation.ConsumerTimedOut);
        long? overdueMs = consumers.Max(consumer => LongestAsOldestMs(consumer) - consumer.Queue.ConsumerTimeoutMs);
        bool isLate = overdueMs > -TimeoutSlackMs;

        // One check notices that a message has become the oldest, and another that its time is over.
        bool isPrompt = overdueMs < (2 * TimeoutCheckMs) + TimeoutSlackMs || connection.MayBeDelayed;
        world.Require(isPrompt, Rule.ConsumerTimeout, "a hung consumer times out too late", connection);
        bool mayBeLate = connection.HasStalled || connection.IsSilent || connection.MayBeSentAway;
        world.Require(isLate || mayBeLate, Rule.ConsumerTimeout, "a consumer that settles in time has timed out", connection);
    }

    /// <summary>The longest time for which one message was the oldest unsettled one of a consumer.</summary>
    private long LongestAsOldestMs(ClientConsumer consumer)
    {
        (long longestMs, long earlierSettledMs) = (0, 0);
        foreach (SeenDelivery delivery in consumer.Deliveries)
        {
            long untilMs = Math.Min(delivery.SettledAtMs, world.NowMs);
            longestMs = Math.Max(longestMs, untilMs - Math.Max(delivery.AtMs, earlierSettledMs));
            earlierSettledMs = Math.Max(earlierSettledMs, untilMs);
        }

        return longestMs;
    }

    private void OnStreamDelivery(ClientConsumer reader, SentMessage message, long? offset)
    {
        world.Situations.Count(Situation.StreamRead);
        world.Require(
            offset == (reader.NextOffset ?? offset ?? -1), Rule.Stream, "a reader gets a wrong offset", $"{offset}; {message}");
        reader.NextOffset = offset + 1;
        if (offset is { } at && !reader.Queue.Offsets.TryAdd(at, message))
        {
            world.Require(reader.Queue.Offsets[at] == message, Rule.Stream, "two messages have the same offset", message);
        }
    }
}
