using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;

namespace RaftMQ.Replica.Consumers;

/// <summary>
/// The subscribed consumers of this node's clients. Each node computes all deliveries, and passes
/// on those of its own consumers.
/// </summary>
/// <param name="context">What all parts of the replica share.</param>
internal sealed class Subscriptions(ReplicaContext context)
{
    private readonly Dictionary<ulong, IDeliveryTarget> _targets = [];

    /// <summary>Whether any client of this node consumes.</summary>
    public bool Any => _targets.Count > 0;

    /// <summary>A consumer has subscribed. The same entry may have messages for it.</summary>
    /// <param name="run">The run of this process.</param>
    /// <param name="target">The consumer.</param>
    public void Add(uint run, IDeliveryTarget target)
    {
        _targets[Holder.Of(run, target.Number)] = target;
        target.OnSubscribed();
    }

    /// <summary>
    /// Forgets a cancelled consumer. The same entry may have had messages for it before that, so
    /// these must be passed on first.
    /// </summary>
    /// <param name="run">The run of this process.</param>
    /// <param name="cancelled">The consumer.</param>
    public void Remove(uint run, IDeliveryTarget cancelled) => _targets.Remove(Holder.Of(run, cancelled.Number));

    /// <summary>Like <see cref="Remove"/>, for all consumers of a session that has ended.</summary>
    public void RemoveSession(uint session)
    {
        foreach ((ulong id, IDeliveryTarget target) in _targets)
        {
            if (target.Session == session)
            {
                _targets.Remove(id);
            }
        }
    }

    /// <summary>An entry was applied. Passes its deliveries on.</summary>
    public void OnApplied(EngineResults results)
    {
        foreach (DirectReply reply in results.Replies)
        {
            if (reply.Node == context.Identity.Server.Node.Value)
            {
                context.Ports.Reply(reply);
            }
        }

        if (_targets.Count == 0)
        {
            return;
        }

        foreach (Delivery delivery in results.Deliveries)
        {
            if (_targets.TryGetValue(delivery.Holder, out IDeliveryTarget? target))
            {
                target.Deliver(delivery, ContentOf(delivery.Message));
            }
        }

        foreach (ConsumerEnd end in results.EndedConsumers)
        {
            if (_targets.Remove(end.Consumer, out IDeliveryTarget? target))
            {
                target.OnEnded(SubscriptionEnd.QueueDeleted);
            }
        }
    }

    /// <summary>The run of this process has ended, or this node has missed deliveries.</summary>
    public void OnLost()
    {
        foreach (IDeliveryTarget target in _targets.Values)
        {
            target.OnEnded(SubscriptionEnd.Lost);
        }

        _targets.Clear();
    }

    private ReadOnlyMemory<byte> ContentOf(in Message message) =>
        context.Core.Log.TryGet(new LogIndex(message.Entry), out LogEntry entry)
            ? entry.Payload.Slice((int)message.Offset, (int)message.Length) : default;
}
