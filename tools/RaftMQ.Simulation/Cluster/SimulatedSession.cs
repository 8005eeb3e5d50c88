using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// A session like an AMQP connection. Its consumers share one queue, which may be a temporary queue of the session. A session
/// whose consumers share a prefetch also reads other queues. The session ends at the latest with the process of its node.
/// </summary>
internal sealed class SimulatedSession
{
    private const int MaxPrefetch = 5;
    private const int MaxAttempts = 5;
    private const int MaxConsumersInPool = 3;

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProcess _process;
    private readonly RandomSource _random;
    private readonly SimulatedOutbox _outbox;
    private readonly uint _id;
    private readonly QueueName _queue;
    private readonly List<SimulatedConsumer> _consumers = [];
    private readonly List<Delivery> _unsettled = [];
    private readonly Queue<ClientRequest> _planned = new();
    private readonly bool _wantsPool;
    private int _attempts;
    private bool _isEnding;

    public SimulatedSession(SimulatedCluster cluster, SimulatedProcess process, RandomSource random)
    {
        (_cluster, _process, _random) = (cluster, process, random);
        _outbox = new SimulatedOutbox(cluster, process);
        _id = NextId();
        _wantsPool = _id % 3 == 0;
        RequestMix requests = cluster.Clients.Requests;
        bool hasOwnQueue = random.Percent(15);
        _queue = hasOwnQueue ? QueueName.Of($"s{_id}") : requests.DrawWorkQueue(random);
        if (hasOwnQueue)
        {
            _planned.Enqueue(ClientRequest.Of(requests.Topology.DrawTemporaryQueue(random, _queue, _id)));
            _planned.Enqueue(ClientRequest.Of(ExchangeMix.DrawBinding(random, _queue) with { Session = _id }));
        }

        PlanSubscribe(_queue);
    }

    /// <summary>The node to which all requests of the session go.</summary>
    public int Node => _process.Node.Id;

    public bool IsOpen => _process.Node.Process == _process && (!_isEnding || _planned.Count > 0);

    private SimulatedConsumer Newest => _consumers[^1];

    /// <summary>The id of the session's prefetch pool; 0 for none.</summary>
    private uint Pool => _wantsPool ? _id : 0;

    /// <summary>Whether the session is like one of AMQP 1.0, whose consumers have credit.</summary>
    private bool UsesCredit => _id % 3 == 1;

    /// <summary>Returns the next request of the session.</summary>
    public ClientRequest Next()
    {
        if (_planned.Count == 0)
        {
            _consumers.ForEach(consumer => consumer.RequireDeliveries());
            _unsettled.AddRange(_outbox.Send(_random.Below(MaxPrefetch)));
            Plan();
        }

        return _planned.Peek();
    }

    /// <summary>
    /// Called when a request of the client has ended. Settle requests and the request that ends the session are retried if they
    /// got no reply.
    /// </summary>
    public void OnEnded(ClientRequest request, Ending ending)
    {
        bool mustRepeat = ending != Ending.Replied && request.Request?.Kind is OperationKind.Settle or OperationKind.EndSession;
        bool isOwn = _planned.TryPeek(out ClientRequest? first) && ReferenceEquals(first, request);
        if (isOwn && (!mustRepeat || ++_attempts == MaxAttempts))
        {
            _planned.Dequeue();
            _attempts = 0;
        }
    }

    private void Plan()
    {
        int kind = _random.Below(100);
        if (!Newest.HasSubscribed || _consumers.Exists(consumer => consumer.End == SubscriptionEnd.Lost))
        {
            // The client sends these settle requests before it learns that its connection is closed.
            PlanSettles(_unsettled, SettleOutcome.Accept);
            PlanEnd(isLost: true);
        }
        else if (kind < 65 && _unsettled.Count > 0)
        {
            int count = _random.Percent(70) ? _unsettled.Count : 1;
            PlanSettles(_unsettled[..count], ClientSettles.DrawOutcome(_random));
            _unsettled.RemoveRange(0, count);
        }
        else if (kind < 72 && Pool != 0 && _consumers.Count < MaxConsumersInPool)
        {
            PlanSubscribe(_cluster.Clients.Requests.DrawWorkQueue(_random));
        }
        else if (kind < 75 && Pool != 0)
        {
            _planned.Enqueue(ClientRequest.Of(new SharePrefetch(Pool, _random.Below(MaxPrefetch)) { Consumer = Newest.Id }));
        }
        else if (kind < 78 && Newest.End is null && UsesCredit)
        {
            PrefetchMode mode = _random.OneOf([PrefetchMode.More, PrefetchMode.More, PrefetchMode.Credit, PrefetchMode.Drain]);
            _planned.Enqueue(ClientRequest.Of(new SetPrefetch(Newest.Id, _random.Below(MaxPrefetch)) { Mode = mode }));
        }
        else if (kind < 78 && Newest.End is null)
        {
            _planned.Enqueue(ClientRequest.Of(new SetPrefetch(Newest.Id, _random.Below(MaxPrefetch))));
        }
        else if (kind is >= 78 and < 82)
        {
            var get = QueueRequest.Of(new Receive(_queue, 1, 0) { Consumer = NextId(), Session = _id });
            _planned.Enqueue(new ClientRequest(get with { EarlySession = _id }));
        }
        else if (kind < 92)
        {
            PlanCancel(returnHeld: _random.Percent(50));
            PlanSubscribe(_queue);
        }
        else
        {
            PlanEnd(isLost: _random.Percent(60));
        }
    }

    private void PlanSubscribe(QueueName queue)
    {
        _consumers.Add(new SimulatedConsumer(_cluster, _process.Node, NextId(), _id, _outbox));
        var subscribe = new Subscribe(queue, Newest.Id, _id, _random.Below(MaxPrefetch))
        {
            Mode = UsesCredit ? PrefetchMode.Credit : PrefetchMode.Held,
            Priority = _random.Below(2),
            Exclusive = _random.Percent(10),
            Pool = Pool,
            PoolLimit = Pool == 0 ? 0 : 1 + _random.Below(2),
        };
        _planned.Enqueue(ClientRequest.Of(subscribe) with { Consumer = Newest });
    }

    private void PlanCancel(bool returnHeld) =>
        _planned.Enqueue(ClientRequest.Of(new Cancel(Newest.Id, returnHeld)) with { Consumer = Newest });

    private void PlanSettles(IEnumerable<Delivery> deliveries, SettleOutcome outcome)
    {
        foreach (IGrouping<uint, Delivery> queue in deliveries.GroupBy(delivery => delivery.Queue))
        {
            Receipt[] receipts = [.. queue.Select(delivery => new Receipt(delivery.Position, delivery.Message.DeliveryCount))];
            _planned.Enqueue(ClientSettles.Settle(_random, outcome, queue.Key, receipts, mayHaveNotes: true));
        }
    }

    private void PlanEnd(bool isLost)
    {
        _isEnding = true;
        if (_outbox.Unsent.Any())
        {
            // Cancel the consumer first. Otherwise the returned messages would be redelivered to the same consumer.
            PlanCancel(returnHeld: false);
            PlanSettles(_outbox.Unsent, SettleOutcome.Unseen);
        }

        _planned.Enqueue(ClientRequest.Of(new EndSession(_id)));
    }

    private uint NextId() => (uint)_cluster.Clients.NextNumber();
}
