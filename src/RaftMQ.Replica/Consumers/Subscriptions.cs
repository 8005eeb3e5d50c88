namespace RaftMQ.Replica.Consumers;

/// <summary>
/// The subscribed consumers of this node's clients. Every node computes the deliveries of all consumers, and passes on only the
/// deliveries for its own consumers.
/// </summary>
internal sealed class Subscriptions(ReplicaContext context)
{
    private readonly Dictionary<ulong, IDeliveryTarget> _targets = new(KeyedHash.ComparerOf<ulong>());
    private readonly Dictionary<uint, IHoldingSession> _sessions = new(KeyedHash.ComparerOf<uint>());

    /// <summary>The consumers by session, so that the end of a session does not visit all consumers.</summary>
    private readonly SortedSet<(uint Session, ulong Id)> _bySession = [];

    public bool Any => _targets.Count > 0 || _sessions.Count > 0;

    /// <summary>
    /// Passes the deliveries of an applied entry to the consumers. The entry may deliver messages to a consumer that the same
    /// entry adds or removes. So consumers are added first, and removed last.
    /// </summary>
    /// <param name="run">The run of this process.</param>
    /// <param name="own">The requests of this node in the entry.</param>
    public void OnApplied(uint run, IReadOnlyList<BatchPart<PendingOperation>> own, EngineResults results)
    {
        int place = 0;
        foreach ((PendingOperation operation, int count) in own)
        {
            if (operation is { Request.Kind: not OperationKind.Cancel, Consumer: { } consumer }
                && results.Requests[place].Refusal == Refusal.None)
            {
                _targets[Holder.Of(run, consumer.Id)] = consumer;
                _bySession.Add((consumer.Session, Holder.Of(run, consumer.Id)));
                OnSubscribed(consumer, results.Requests[place]);
            }
            else if (operation.HoldingSession is { } session && results.Requests[place].Refusal == Refusal.None)
            {
                _sessions[session.Id] = session;
            }

            place += count;
        }

        Deliver(results);
        for (int i = 0; i < own.Count; i++)
        {
            PendingOperation operation = own[i].Request;
            if (operation is { Request.Kind: OperationKind.Cancel, Consumer: { } cancelled })
            {
                Remove(Holder.Of(run, cancelled.Id));
            }
            else if (operation.Request.Kind == OperationKind.EndSession)
            {
                RemoveSession(((EndSession)Request.Decode(operation.Request.Encoded)).Session);
            }
        }
    }

    private void RemoveSession(uint session)
    {
        _sessions.Remove(session);
        foreach ((_, ulong id) in _bySession.GetViewBetween((session, 0), (session, ulong.MaxValue)).ToArray())
        {
            Remove(id);
        }
    }

    /// <returns>Null if this node has no such consumer.</returns>
    private IDeliveryTarget? Remove(ulong id)
    {
        if (_targets.Remove(id, out IDeliveryTarget? target))
        {
            _bySession.Remove((target.Session, id));
        }

        return target;
    }

    private void Deliver(EngineResults results)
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
                context.Ports.Deliver(target, delivery, context.PayloadInMemory(delivery.Message));
            }
        }

        foreach (ConsumerEnd end in results.EndedConsumers)
        {
            if (Remove(end.Consumer) is { } ended)
            {
                OnEnded(ended, end.IsTakenOver ? SubscriptionEnd.TakenOver : SubscriptionEnd.QueueDeleted);
            }
        }
    }

    /// <summary>
    /// Ends all consumers. Called when the run of this process has ended, or when this node has missed deliveries.
    /// </summary>
    public void OnLost()
    {
        foreach (IDeliveryTarget target in _targets.Values)
        {
            OnEnded(target, SubscriptionEnd.Lost);
        }

        foreach (IHoldingSession session in _sessions.Values)
        {
            context.Ports.Notify(session.Id, session.OnLost);
        }

        _targets.Clear();
        _bySession.Clear();
        _sessions.Clear();
    }

    private void OnSubscribed(IDeliveryTarget target, RequestResult result) =>
        context.Ports.Notify(target.Session, () => target.OnSubscribed(result));

    private void OnEnded(IDeliveryTarget target, SubscriptionEnd end) =>
        context.Ports.Notify(target.Session, () => target.OnEnded(end));
}
