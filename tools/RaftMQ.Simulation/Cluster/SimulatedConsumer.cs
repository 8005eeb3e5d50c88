using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Simulation.Cluster;

/// <summary>A subscribed consumer. The replica delivers messages to this consumer as to an AMQP consumer.</summary>
internal sealed class SimulatedConsumer(
    SimulatedCluster cluster, SimulatedNode node, uint id, uint session, SimulatedOutbox outbox) : IDeliveryTarget
{
    private readonly List<Delivery> _received = [];
    private int _checked;

    public uint Id => id;

    public uint Session => session;

    public EarlyDeliveries EarlyDeliveries { get; init; } = EarlyDeliveries.All;

    public bool HasSubscribed { get; private set; }

    /// <summary>Why the replica ended the subscription; null if the subscription has not ended.</summary>
    public SubscriptionEnd? End { get; private set; }

    /// <summary>The deliveries that the committed log assigns to this consumer, as far as the reference has applied it.</summary>
    private IReadOnlyList<Lease> Committed => cluster.Model.Cluster?.Reference.Leases.OfConsumer(id) ?? [];

    public void OnSubscribed(in RequestResult result) => HasSubscribed = true;

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> content)
    {
        if (!HasSubscribed)
        {
            cluster.Findings.Report("I16", $"consumer {id} gets a message before it knows that it has subscribed");
        }

        int place = _received.Count;
        cluster.Model.Outputs.OnDelivered(node, delivery, isCommitted: () => place < Committed.Count, EarlyDeliveries);
        _received.Add(delivery);
        outbox.Add(delivery, content);
    }

    public void OnEnded(SubscriptionEnd end) => End = end;

    /// <summary>
    /// Checks that the consumer received the deliveries that the committed log assigns to it, exactly once and in order (I16).
    /// Deliveries may be missing only if the consumer was told that its subscription is lost. Early deliveries are compared when
    /// they are committed.
    /// </summary>
    public void RequireDeliveries()
    {
        cluster.Findings.Checks++;
        (ulong applied, ulong commit) = (node.Replica!.AppliedIndex.Value, node.Replica.Core.CommitIndex.Value);
        IReadOnlyList<Lease> expected = Committed;
        while (_checked < Math.Min(_received.Count, expected.Count) && _received[_checked] == expected[_checked].Delivery)
        {
            _checked++;
        }

        bool isWrong = _checked < _received.Count && (_checked < expected.Count || applied <= commit);
        bool isMissing = _checked < expected.Count && expected[_checked].Index <= Math.Min(applied, commit);
        if (isWrong || (isMissing && HasSubscribed && End != SubscriptionEnd.Lost))
        {
            cluster.Findings.Report("I16", $"delivery {_checked + 1} of consumer {id} is missing, or not that of the log");
        }
    }
}
