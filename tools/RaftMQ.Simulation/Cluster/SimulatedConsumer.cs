using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Simulation.Cluster;

/// <summary>A subscribed consumer. The replica delivers messages to this consumer as to an AMQP consumer.</summary>
internal sealed class SimulatedConsumer(uint id, uint session, SimulatedOutbox outbox) : IDeliveryTarget
{
    private readonly List<Delivery> _received = [];
    private int _checked;

    public uint Id => id;

    public uint Session => session;

    public bool HasSubscribed { get; private set; }

    /// <summary>Why the replica ended the subscription; null if the subscription has not ended.</summary>
    public SubscriptionEnd? End { get; private set; }

    public void OnSubscribed(in RequestResult result) => HasSubscribed = true;

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> content)
    {
        _received.Add(delivery);
        outbox.Add(delivery, content);
    }

    public void OnEnded(SubscriptionEnd end) => End = end;

    /// <summary>
    /// Checks that the consumer received the deliveries that the committed log assigns to it, exactly once and in order (I16).
    /// Deliveries may be missing only if the consumer was told that its subscription is lost.
    /// </summary>
    /// <param name="applied">The last entry that the consumer's node has applied.</param>
    public void RequireDeliveries(SimulatedCluster cluster, ulong applied)
    {
        cluster.Findings.Checks++;
        IReadOnlyList<Lease> expected = cluster.Model.Cluster?.Reference.Leases.OfConsumer(id) ?? [];
        while (_checked < Math.Min(_received.Count, expected.Count) && _received[_checked] == expected[_checked].Delivery)
        {
            _checked++;
        }

        bool isMissing = _checked < expected.Count && expected[_checked].Index <= applied;
        if (_checked < _received.Count || (isMissing && HasSubscribed && End != SubscriptionEnd.Lost))
        {
            cluster.Findings.Report("I16", $"delivery {_checked + 1} of consumer {id} is missing, or not that of the log");
        }
    }
}
