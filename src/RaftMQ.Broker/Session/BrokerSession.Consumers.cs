namespace RaftMQ.Broker;

// Consuming for clients that stay connected. A client holds a message until it settles the message or the session ends.
public sealed partial class BrokerSession
{
    private const int ReplyNameBytes = 12;

    /// <summary>
    /// The ids that are reserved for this session's consumers. Only the reader of the connection uses this set.
    /// </summary>
    private HashSet<uint>? _consumerIds;
    private LeavingDeadLetters? _deadLetters;

    /// <summary>
    /// Identifies the session's user in requests. The session's consumers count against that user's share of the limits.
    /// </summary>
    internal ulong UserTag => User.TagOf(Caller.Login.User);

    internal LeavingDeadLetters DeadLetters => _deadLetters!;

    /// <summary>Creates a subscription. <see cref="Subscription.StartAsync"/> checks the permission and subscribes.</summary>
    /// <param name="settlements">Gets the settlements of the subscription's messages.</param>
    public Subscription CreateSubscription(IConsumer consumer, Settlements settlements) => new(this, consumer, settlements);

    /// <summary>Creates a collector of settlements. An open session may have many.</summary>
    public Settlements CreateSettlements() => new(this);

    /// <summary>Receives one message without waiting. The client holds the message until the message is settled.</summary>
    /// <param name="autoAck">Whether the protocol settles the message at once.</param>
    /// <param name="send">Called with the message and the number of messages that are still ready. Must copy any data that it
    /// keeps after it returns.</param>
    /// <returns>False if the queue has no ready message.</returns>
    public async Task<bool> GetAsync(QueueName queue, bool autoAck, Action<ReceivedMessage, uint> send)
    {
        OperationResult received = await ReceiveOneAsync(queue, autoAck);
        if (received.Messages.Count == 0)
        {
            return false;
        }

        try
        {
            send(received.Messages[0], received.Reply.Received.ReadyCount);
            MessageSpans.RecordDeliveries(queue, received.Messages, _connection.Protocol);
            return true;
        }
        finally
        {
            Node.Release(received);
        }
    }

    /// <summary>Loads the payloads of deliveries from the disk. Retries until the connection has ended.</summary>
    /// <returns>One element for each delivery: its payload, or null if the consumer no longer holds the message.</returns>
    public async Task<MessageContent?[]> LoadPayloadsAsync(Delivery[] deliveries)
    {
        Delivery[] Find(QueueEngine state) => Array.FindAll(deliveries, delivery => state.IsHeldBy(delivery));

        IReadOnlyList<ReceivedMessage>? read;
        while ((read = await TryReadMessagesAsync(Find, Aborted)) is null && !Client.HasEnded)
        {
            await Task.Delay(_retryInterval, Clock);
        }

        IReadOnlyList<ReceivedMessage> found = read ?? [];
        int next = 0;
        return Array.ConvertAll<Delivery, MessageContent?>(deliveries, delivery =>
        {
            bool isFound = next < found.Count && found[next].Delivery == delivery;
            _broker.StreamGaps.Record(delivery.Queue, delivery.IsOfStream && !isFound && read is not null ? 1 : 0);
            return isFound ? found[next++].Content : null;
        });
    }

    /// <summary>
    /// Waits until the messages that the client has rejected have left their queues, for about ten seconds at most.
    /// </summary>
    /// <remarks>
    /// Call this before ending a subscription or the session. Otherwise an auto-delete queue would lose its dead letters.
    /// </remarks>
    public Task WaitForDeadLettersAsync() => DeadLetters.WaitAsync();

    /// <summary>
    /// Reads the consumer timeouts of queues from this node's state. An element is null for a queue without a timeout. The array
    /// is empty if the read fails.
    /// </summary>
    public async Task<long?[]> ReadConsumerTimeoutsMsAsync(uint[] queues, CancellationToken cancellation)
    {
        long?[] Read(QueueEngine state) => [.. queues.Select(queue => state.SettingsOf(queue)?.ConsumerTimeoutMs)];

        return (await Node.ReadLocalAsync(Read, cancellation)).Value ?? [];
    }

    /// <summary>Receives direct replies, which need no queue, until the address is disposed.</summary>
    /// <param name="receive">Called with each reply, on the replica's thread. Must not block, and must copy any data that it
    /// keeps.</param>
    public ReplyAddress BeginReplies(Action<MessageContent> receive)
    {
        var name = Utf8Text.Of(Convert.ToHexString(RandomNumberGenerator.GetBytes(ReplyNameBytes)));
        string routingKey = Node.BeginReplies(name, receive);
        _broker.Clients.Counts.Add(ReplyCountOf(routingKey), 1);
        return new ReplyAddress(routingKey, () =>
        {
            Node.EndReplies(name);
            _broker.Clients.Counts.Add(ReplyCountOf(routingKey), -1);
        });
    }

    /// <summary>Whether a client of any node has the <see cref="ReplyAddress"/> with this routing key.</summary>
    public async Task<bool> IsReplyAwaitedAsync(string routingKey) =>
        _broker.Clients.Counts.OnThisNode(ReplyCountOf(routingKey)).OfUser > 0
        || (await _broker.Clients.Counts.AskOtherNodes(ReplyCountOf(routingKey))).OfUser > 0;

    /// <summary>Reserves an id for a consumer until <see cref="ReleaseId"/> or <see cref="Close"/>.</summary>
    internal uint ReserveId()
    {
        uint id = _broker.SessionIds.Reserve();
        _consumerIds!.Add(id);
        return id;
    }

    internal void ReleaseId(uint id)
    {
        if (_consumerIds!.Remove(id))
        {
            _broker.SessionIds.Release(id);
        }
    }

    /// <summary>Executes an operation that subscribes, changes or cancels a consumer.</summary>
    internal ValueTask<OperationResult> ExecuteForConsumerAsync<T>(T operation, string queue, IDeliveryTarget? consumer)
        where T : IOperation => ExecuteAsync(operation, Usual(queue), consumer: consumer);

    /// <summary>
    /// The key under which a reply address is recorded in the client counts. The routing key takes the place of the user name, so
    /// that other nodes can ask whether the address exists.
    /// </summary>
    private ClientKey ReplyCountOf(string routingKey) => new(Resource.None, VirtualHost.Id, routingKey);

    /// <summary>An id that no session or consumer of this node has now. The id is not reserved.</summary>
    private uint NextId()
    {
        uint id = _broker.SessionIds.Reserve();
        _broker.SessionIds.Release(id);
        return id;
    }

    private async ValueTask<OperationResult> ReceiveOneAsync(QueueName queue, bool autoAck)
    {
        SessionWatch? watch = autoAck ? null : new SessionWatch(this);
        while (true)
        {
            try
            {
                var receive = new Receive(queue, 1, 0) { Consumer = NextId(), Session = Id, User = UserTag, AutoAck = autoAck };
                return await ExecuteForConsumerAsync(receive, $"{queue}", watch);
            }
            catch (ProblemException refused) when (refused.Problem.Refusal == Refusal.ConsumerExists)
            {
                // The ids have wrapped around. The number of consumers is limited, so a retry soon finds a free id.
            }
        }
    }

    /// <summary>
    /// Closes the connection when the cluster has ended the run of this node. The client must learn that it has lost its
    /// exclusive queues and the messages from <c>basic.get</c>. To be notified, this object registers with the replica as a
    /// consumer that never gets a message.
    /// </summary>
    private sealed class SessionWatch(BrokerSession session) : IDeliveryTarget
    {
        public uint Id => session.Id;

        public uint Session => session.Id;

        public void OnSubscribed(in RequestResult result)
        {
        }

        public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> content) =>
            throw new InvariantViolatedException("no consumer has the id of a session");

        public void OnEnded(SubscriptionEnd end) => session.Client.Close(SessionEnd.Lost);
    }
}

/// <summary>Routes direct replies to one client. Must be disposed exactly once.</summary>
public sealed class ReplyAddress : IDisposable
{
    private readonly Action _end;

    internal ReplyAddress(string routingKey, Action end) => (RoutingKey, _end) = (routingKey, end);

    /// <summary>The routing key of the replies, on the default exchange.</summary>
    public string RoutingKey { get; }

    /// <summary>Stops the replies.</summary>
    public void Dispose() => _end();
}
