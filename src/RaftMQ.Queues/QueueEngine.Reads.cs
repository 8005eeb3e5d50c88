namespace RaftMQ.Queues;

// The questions that a node asks between two entries. None of them changes the replicated state.
public sealed partial class QueueEngine
{
    public NodeRunInfo? LastRunOf(uint node) => _state.Runs.FindNode(node);

    /// <summary>
    /// Whether the queue with this id has dead letters that will be sent soon. These dead letters wait only for their headers or
    /// for the work budget of a later entry, not for free space.
    /// </summary>
    public bool IsSendingDeadLetters(uint queue) =>
        _state.Queues.Find(queue)?.NextDeadLetterMs is { } dueMs && (dueMs == long.MaxValue || dueMs <= _state.NowMs + 1);

    /// <summary>
    /// Returns the id of the next virtual host in which dead letters wait for their headers (see
    /// <see cref="DeadLettersWithoutHeaders"/>). The search begins after the id <paramref name="after"/> and wraps around.
    /// </summary>
    public uint? NextHostWithoutHeaders(uint after) => _state.Queues.NextHostWithoutHeaders(after);

    /// <summary>
    /// The dead letters that wait until the leader has read their headers, grouped by queue. Apply no
    /// entry while you enumerate.
    /// </summary>
    /// <param name="afterQueue">The list begins after the queue with this id, so that queues take turns.</param>
    public IEnumerable<Delivery> DeadLettersWithoutHeaders(uint virtualHost, uint afterQueue)
    {
        Queue? first = _state.Queues.NextWithoutHeaders(virtualHost, afterQueue);
        for (Queue? queue = first; queue is not null;)
        {
            foreach (StoredMessage letter in queue.Messages.HeldBy(Holder.DeadLetter))
            {
                yield return new Delivery(letter.Holder, queue.Id, letter.Position, letter.Message);
            }

            queue = _state.Queues.NextWithoutHeaders(virtualHost, queue.Id) is var next && next != first ? next : null;
        }
    }

    /// <summary>
    /// The payload of the entry with which the leader sends some of the <see cref="DeadLettersWithoutHeaders"/>. Changes nothing.
    /// </summary>
    public byte[] EntryToSend(IReadOnlyList<DeadLetterHeaders> letters) =>
        BatchWriter.Alone(new ForwardDeadLetters(_rules.Moves.FindRoutes(letters)));

    /// <summary>The runs that have not ended, one for each node at most.</summary>
    public IEnumerable<NodeRunInfo> LiveRuns => _state.Runs.InOrder.Where(run => !run.HasEnded);

    public NodeRunInfo? FindRun(uint id) => _state.Runs.FindRun(id);

    public QueueInfo? FindQueue(QueueName name) => _state.Queues.Find(name)?.ToInfo();

    /// <summary>The stream with this name; null if the queue is missing or is no stream.</summary>
    public StreamView? FindStream(QueueName name) => FindStream(_state.Queues.Find(name)?.Id ?? 0);

    /// <summary>The stream with this id; null if the queue is missing or is no stream.</summary>
    public StreamView? FindStream(uint id) =>
        _state.Queues.Find(id) is { IsStream: true } queue ? new StreamView(queue, _state.NowMs) : null;

    public bool HasGroups(uint id) => _state.Queues.Find(id)?.Messages.Groups is { Count: > 0 };

    /// <summary>The group of the message at a position; null if the message has no group.</summary>
    public GroupMember? GroupOf(QueueName name, ulong position) => _state.Queues.Find(name)?.Messages.Groups?.Find(position);

    public QueueName? NameOf(uint id) => _state.Queues.Find(id)?.Name;

    public QueueSettings? SettingsOf(uint id) => _state.Queues.Find(id)?.Settings;

    /// <summary>
    /// Whether a request with this idempotency key would get the remembered result instead of being executed. The one exception:
    /// a receive request is executed again if all its messages are settled.
    /// </summary>
    public bool HasRequestKey(ReadOnlySpan<byte> key) => _state.RequestKeys.TryGet(KeyHash.Of(key), _state.NowMs, out _);

    /// <summary>
    /// Whether the queue has messages for a receive request. The request may still get nothing if all these messages have
    /// expired. After each entry, a node checks this for its long polls.
    /// </summary>
    public bool CanReceiveFrom(QueueName name) => HasMessagesToReceive(_state.Queues.Find(name));

    /// <summary>
    /// The result of a request that declares a queue, an exchange or a binding that exists as declared. Such a request changes
    /// nothing, so a linearizable read can serve it (src/RaftMQ.Replica/README.md#repeated-declarations).
    /// </summary>
    /// <param name="request">An encoded request without a key.</param>
    /// <returns>Null for any other request. Also null for a large one, because only the work of a log entry is limited.</returns>
    public RequestResult? ResultOfRepetition(ReadOnlyMemory<byte> request) =>
        request.Length > MaxRepetitionBytes ? null : Request.Decode(request) switch
        {
            DeclareQueue declare => _rules.Queues.ResultOfRepetition(declare),
            DeclareExchange declare => _rules.Topology.ResultOfRepetition(declare),
            Bind bind => _rules.Topology.ResultOfRepetition(bind),
            _ => null,
        };

    /// <summary>
    /// Whether a request would only replace a record that exists, so that it needs none of the space that it declares. Consumers
    /// send such requests when they return: they resume a session, subscribe again, or store their offset.
    /// </summary>
    /// <param name="request">An encoded request without a key.</param>
    public bool ReplacesRecord(ReadOnlyMemory<byte> request) => Request.Decode(request) switch
    {
        ClaimQueue { Will: null } claim => _state.Queues.Find(claim.Queue) is not null,
        ChangeFilter change => _state.Queues.Find(change.Queue) is { } session && session.Filters.ContainsKey(change.Filter.Text)
            && (change.Retained != RetainHandling.Always || _rules.RetainedCopies.Below(session, change.Filter) == 0),
        StoreOffset store => _state.Queues.Find(store.Queue)?.Offsets.Find(store.Reader) is not null,
        _ => false,
    };

    /// <summary>Whether the queue with this id has messages for a receive request. These messages may have expired.</summary>
    public bool CanReceiveFrom(uint id) => HasMessagesToReceive(_state.Queues.Find(id));

    /// <summary>
    /// The queues that exist now, in the order of their ids. Entries may be applied while you enumerate, so a caller can spread
    /// its work. A queue that is deleted before its turn is left out.
    /// </summary>
    public IEnumerable<QueueInfo> Queues() => VisibleQueues().Select(queue => queue.ToInfo());

    /// <summary>The counts of each of the <see cref="Queues"/>.</summary>
    public IEnumerable<(QueueName Name, MessageCounts Counts)> Counts() =>
        VisibleQueues().Select(queue => (queue.Name, queue.Counts));

    public MessageCounts? CountsOf(QueueName name) => _state.Queues.Find(name)?.Counts;

    public MessageCounts CountsOfDeleted => new()
    {
        Counters = _state.Deleted,
        Delivered = _state.DeliveredByDeleted.Total,
        Redelivered = _state.DeliveredByDeleted.Redelivered,
    };

    /// <summary>
    /// How many publishes reached no queue and were dropped without a refusal. Like <see cref="MessageCounts.Delivered"/>, this
    /// counter is not replicated.
    /// </summary>
    public long Unroutable => _state.Unroutable;

    /// <summary>The sums over all queues. The counters include deleted queues, so they never decrease.</summary>
    public MessageCounts Totals()
    {
        MessageCounts totals = CountsOfDeleted;
        for (int i = 0; i < _state.Queues.Count; i++)
        {
            totals = totals.Plus(_state.Queues.InOrder[i].Counts);
        }

        return totals;
    }

    /// <summary>
    /// The consumers of a queue, the highest priority first, and then the oldest first. Apply no entry while you enumerate.
    /// </summary>
    public IEnumerable<ConsumerInfo> ConsumersOf(QueueName name) =>
        (_state.Queues.Find(name)?.Consumers.Ids() ?? []).Select(id => _state.Consumers.Find(id)!.ToInfo());

    /// <summary>The consumers of a session. Apply no entry while you enumerate.</summary>
    public IEnumerable<ConsumerInfo> ConsumersOfSession(ulong session) =>
        _state.Consumers.OfSessions(session, session).Select(consumer => consumer.ToInfo());

    /// <summary>The names of the queues that exist now, the oldest first. Entries may be applied while you enumerate.</summary>
    public IEnumerable<QueueName> QueueNames() =>
        _state.Queues.InOrder.ToArray().Where(queue => queue.Traits.IsListed).Select(queue => queue.Name);

    /// <summary>
    /// The messages of a queue in all states, lazily and in the order of their positions. Apply no entry while you enumerate.
    /// </summary>
    /// <param name="name">If no queue has this name, the result is empty.</param>
    public IEnumerable<StoredMessage> Messages(QueueName name) => _state.Queues.Find(name)?.Messages.InOrder() ?? [];

    /// <summary>
    /// Browses the messages of a queue in one state. Held messages are grouped by consumer; all other messages come in delivery
    /// order. A delay queue lists all its messages by their due time. Apply no entry while you enumerate.
    /// </summary>
    /// <param name="name">If no queue has this name, the result is empty.</param>
    /// <param name="after">Where the list continues. The list of blocking messages has no cursor.</param>
    public IEnumerable<StoredMessage> Messages(QueueName name, MessageState state, MessageCursor? after = null)
    {
        QueueMessages? messages = _state.Queues.Find(name)?.Messages;
        return (name.IsOfExchange ? messages?.ByDeadline(after) : messages?.In(state, after)) ?? [];
    }

    /// <summary>
    /// Whether a delivery is still current: the same holder has the message, and the message was not delivered again.
    /// </summary>
    public bool IsHeldBy(in Delivery delivery) =>
        _state.Queues.Find(delivery.Queue)?.Messages.TryGet(delivery.Position, out StoredMessage stored) == true
            && stored.Holder == delivery.Holder
            && stored.Message.DeliveryCount == delivery.Message.DeliveryCount;

    /// <summary>
    /// Whether a delivery from a queue may leave although the entries after <paramref name="committed"/> may still be lost
    /// (src/RaftMQ.Replica/README.md#early-delivery). The queue must be classic and have no groups. Also, those entries must have
    /// added its messages only by plain publishes: a transaction or a dead letter would happen again after a crash, and create a
    /// second copy. And they must not have changed its settings.
    /// </summary>
    public bool MayDeliverEarly(uint queue, ulong committed) =>
        _state.Queues.Find(queue) is { AllowsEarlyDeliveries: true } found && found.LastRepeatableEntry <= committed;

    /// <summary>A message as its current holder has got it. The queue must have the message.</summary>
    public Delivery DeliveryOf(QueueName name, in StoredMessage stored) =>
        _state.Queues.Find(name)!.DeliveryTo(stored.Holder, stored.Position, stored.Message, _state.Runs.Watermark);

    /// <summary>The message with a handle, in any state; null if the queue does not have it.</summary>
    public StoredMessage? FindMessage(QueueName name, MessageHandle handle) => _state.Queues.Find(name) is { } queue
        && queue.Id == handle.QueueId && queue.Messages.TryGet(handle.Position, out StoredMessage stored) ? stored : null;

    /// <summary>All virtual hosts, the default one first. The list is immutable, so any thread may read it.</summary>
    public VirtualHostList VirtualHosts() => _state.VirtualHosts.All;

    public VirtualHostInfo? FindVirtualHost(Utf8Text name) => _state.VirtualHosts.Find(name)?.Info;

    public bool HasVirtualHost(uint id) => _state.VirtualHosts.Exists(id);

    /// <summary>
    /// How much of a resource the cluster uses; 0 for connections and channels, which the nodes count themselves.
    /// </summary>
    public long Used(Resource resource) => _state.VirtualHosts.Used(resource);

    /// <summary>How much of a resource a virtual host uses; 0 if there is no such virtual host.</summary>
    public long Used(uint virtualHost, Resource resource) => _state.VirtualHosts.Find(virtualHost)?.Used(resource) ?? 0;

    /// <summary>
    /// The number of consumers that each user has in a virtual host. The key is <see cref="User.TagOf"/>. Apply no entry while
    /// you read the counts.
    /// </summary>
    public IReadOnlyDictionary<ulong, int> ConsumersByUser(uint virtualHost) =>
        _state.VirtualHosts.FindOrDeleted(virtualHost).ConsumersByUser;

    /// <summary>
    /// Checks whether a virtual host may use more of a resource now. Returns the refusal that a request would get, or the default
    /// value if the amount is available.
    /// </summary>
    /// <param name="resource">One of <see cref="ResourceRow.OfEngine"/>.</param>
    /// <param name="usesHeadroom">See <see cref="Transaction.UsesHeadroom"/>.</param>
    public RequestResult Check(uint virtualHost, Resource resource, long amount, bool usesHeadroom = false)
    {
        VirtualHostState host = _state.VirtualHosts.FindOrDeleted(virtualHost);
        return resource == Resource.MemoryBytes
            ? _state.CheckMemory(host, amount, usesHeadroom ? Growth.Move : Growth.Publish)
            : _state.Check(host, resource, amount, usesHeadroom: usesHeadroom);
    }

    /// <summary>The bytes that accepting a message would free in its virtual host; null if the receipt is stale.</summary>
    public long? BytesFreedBy(uint queue, Receipt receipt)
    {
        var accept = new Settle(queue, SettleOutcome.Accept, Receipts: default);
        if (_state.Queues.Find(queue) is not { } found
            || Settling.Check(found, accept, receipt, out StoredMessage stored) != SettleResult.Done)
        {
            return null;
        }

        return stored.Message.IsShared ? 0 : stored.Message.Length;
    }

    /// <summary>The bytes of a virtual host's messages and snapshot, without what workers have changed.</summary>
    /// <remarks>Only the difference of two values has a meaning.</remarks>
    public (long Messages, long Snapshot) StoredBytesBesideResults(uint virtualHost) =>
        _state.VirtualHosts.Find(virtualHost) is not { StoredBytes: var all, BytesOfResults: var ofResults } ? default
            : (all.Messages - ofResults.Messages, all.Snapshot - ofResults.Snapshot);

    /// <summary>
    /// All exchanges except the default exchanges, in the order of their creation. Enumerates like <see cref="Queues"/>.
    /// </summary>
    public IEnumerable<ExchangeInfo> Exchanges() =>
        _state.Topology.Exchanges.ToArray().Where(exchange => !exchange.IsDeleted).Select(InfoOf);

    public ExchangeInfo? FindExchange(uint virtualHost, Utf8Text name) =>
        _state.Topology.Find(virtualHost, name) is { } exchange ? InfoOf(exchange) : null;

    /// <summary>The queues that a publish would reach after any delay, by id. Changes nothing.</summary>
    /// <param name="properties">The properties of the message, in AMQP's encoding.</param>
    /// <returns>The refusal if the exchange is missing or the search exceeds the work of a request.</returns>
    public (QueueName[] Queues, Refusal Refusal) FindRoute(
        uint virtualHost, Utf8Text exchange, Utf8Text routingKey, ReadOnlyMemory<byte> properties)
    {
        List<Queue> queues = [];
        Route route = new Router(_state).Find(new(virtualHost, exchange, routingKey, properties, HasMoreKeys: false), queues);
        return ([.. queues.Select(queue => queue.Name)], !route.HasExchange ? Refusal.NoSuchExchange
            : route.Steps > _state.Limits.MaxWorkPerRequest ? Refusal.TooMuchWork : Refusal.None);
    }

    /// <summary>All bindings, in the order of their creation. Enumerates like <see cref="Queues"/>.</summary>
    public IEnumerable<BindingInfo> Bindings() =>
        _state.Topology.Bindings.ToArray().Where(binding => !binding.IsDead).Select(binding => binding.ToInfo());

    /// <summary>
    /// The bindings that a query may match, in the order of their creation. Their number follows the result of the query, and not
    /// the size of the topology. Enumerates like <see cref="Queues"/>.
    /// </summary>
    public IEnumerable<BindingInfo> Bindings(BindingQuery query)
    {
        Queue? queue =
            query.Target is (var name, false) ? _state.Queues.Find(new QueueName(name.Bytes, query.VirtualHost)) : null;
        Binding[] candidates = [.. _state.Topology.CandidatesOf(query, queue)];
        return candidates.OrderBy(binding => binding.Id).Where(binding => !binding.IsDead).Select(binding => binding.ToInfo());
    }

    /// <summary>The bindings whose <see cref="Binding.Maker"/> is a user. Enumerates like <see cref="Queues"/>.</summary>
    public IEnumerable<BindingInfo> BindingsMadeBy(string user) =>
        _state.Topology.BindingsOfMaker(User.TagOf(user)).ToArray().Where(each => !each.IsDead).Select(each => each.ToInfo());

    public bool HasBindingsMadeBy(string user) => _state.Topology.BindingsOfMaker(User.TagOf(user)).Any();

    public Policy? FindPolicy(uint virtualHost, Utf8Text name, bool isOperator = false) =>
        _state.Policies.Find(virtualHost, name, isOperator);

    /// <summary>All policies and operator policies, in the order in which they are tried.</summary>
    public IReadOnlyCollection<Policy> Policies() => _state.Policies.InOrder;

    /// <summary>Copies only the references, which takes far less time than to read the queues.</summary>
    private IEnumerable<Queue> VisibleQueues() =>
        _state.Queues.InOrder.ToArray().Where(queue => queue.Traits.IsListed && !queue.IsDeleted);

    private ExchangeInfo InfoOf(Exchange exchange) => exchange.ToInfo(_state.Queues.Find(exchange.DelayQueue));

    private static bool HasMessagesToReceive(Queue? queue)
    {
        if (queue is not { IsPaused: false })
        {
            return false;
        }

        bool lacksMemory = queue is { AwaitsMemory: true } or { YieldsMemory: true, HasBusyReceivers: true };
        return (lacksMemory ? 0 : queue.Messages.Ready) + queue.Messages.Isolated > 0;
    }
}
