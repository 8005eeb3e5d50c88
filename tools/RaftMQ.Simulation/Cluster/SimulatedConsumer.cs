using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Simulation.Cluster;

/// <summary>A subscribed consumer. The replica gives it messages as it does for AMQP.</summary>
internal sealed class SimulatedConsumer(uint id, uint session, SimulatedOutbox outbox) : IDeliveryTarget
{
    private readonly List<Delivery> _received = [];
    private int _checked;

    public uint Id => id;

    public uint Session => session;

    public bool HasSubscribed { get; private set; }

    /// <summary>Why the replica has ended it, if it has.</summary>
    public SubscriptionEnd? End { get; private set; }

    public void OnSubscribed() => HasSubscribed = true;

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> content)
    {
        _received.Add(delivery);
        outbox.Add(delivery, content);
    }

    public void OnEnded(SubscriptionEnd end) => End = end;

    /// <summary>
    /// It got what the committed log gives it, once and in order (I16). It may miss messages only
    /// if it was told that it is lost.
    /// </summary>
    /// <param name="cluster">The simulated cluster.</param>
    /// <param name="applied">The last entry that its node has applied.</param>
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
