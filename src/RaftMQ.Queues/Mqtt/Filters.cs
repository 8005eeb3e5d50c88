namespace RaftMQ.Queues.Mqtt;

/// <summary>The subscriptions of MQTT sessions.</summary>
internal sealed class Filters(EngineState state, RequestScope scope, RetainedCopies retained)
{
    public RequestResult Execute(in ChangeFilter change)
    {
        scope.Work += 2 * Work.Definition;
        if (state.Queues.ClaimedBy(scope.Run, change.Session) is not { } queue || queue.Name != change.Queue)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        Binding? former = queue.Filters.GetValueOrDefault(change.Filter.Text);
        if (!change.Removes)
        {
            return Set(queue, change, former);
        }

        if (former is not null)
        {
            retained.End(queue, change.Filter.Text);
            state.Topology.Remove(former);
        }

        return new RequestResult { FilterChanged = new(Existed: former is not null) };
    }

    /// <summary>Adds a subscription that a session had in another cluster, unless the session has that filter.</summary>
    public RequestResult Import(Queue session, SessionFilter filter) =>
        session.Filters.ContainsKey(filter.Text) ? default
            : Replace(session, filter, filter.ToArguments(), former: null, scanBytes: 0);

    /// <summary>Deletes the queue of a shared subscription when its last member has left.</summary>
    public void OnLastMemberLeft(QueueName name)
    {
        if (state.Queues.Find(name) is { Role: QueueRole.SharedSubscription } shared)
        {
            shared.IsAbandoned = true;
            scope.Change(shared);
        }
    }

    private RequestResult Set(Queue session, in ChangeFilter change, Binding? former)
    {
        SessionFilter filter = change.Filter;
        ulong below = retained.Below(session, filter);
        bool scans = below > 0 && state.Features.ScansRetained
            && (change.Retained == RetainHandling.Always || (change.Retained == RetainHandling.IfNew && former is null));
        int scanBytes = scans && session.Scans.Find(filter.Text) is null ? RetainedScan.MemoryBytesOf(filter.Text) : 0;
        FieldTable arguments = filter.ToArguments();

        // A client that returns to a full broker subscribes again, and must still be able to consume.
        RequestResult refused = former?.Arguments != arguments ? Replace(session, filter, arguments, former, scanBytes)
            : state.CheckMemory(session.Host, scanBytes, Growth.Consuming);
        if (refused.IsRefused)
        {
            return refused;
        }

        if (scans)
        {
            retained.Begin(session, filter.Text);
        }

        return new RequestResult { FilterChanged = new(Existed: former is not null, below) };
    }

    private RequestResult Replace(Queue session, SessionFilter filter, FieldTable arguments, Binding? former, int scanBytes)
    {
        // A virtual host that is being deleted may have lost its exchanges.
        if (session.Host.Info.IsDeleted)
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        Exchange source = state.Topology.Find(session.Host.Id, MqttTopics.Exchange)!;
        var binding = new Binding(state.Topology.FreeBinding, source, filter.RoutingKey, arguments) { Queue = session };
        int amount = binding.Amount - (former?.Amount ?? 0);
        long bytes = binding.MemoryBytes - (former?.MemoryBytes ?? 0) + scanBytes;
        Queue? shared = null;
        RequestResult refused = filter.IsShared ? PlanShared(session, filter, out shared) : default;
        if (shared is not null)
        {
            Binding route = RouteTo(shared, source, filter);
            amount += route.Amount;
            bytes += route.MemoryBytes + QueueTable.MemoryBytesOf(shared.Name, shared.Layers);
        }

        refused = refused.IsRefused ? refused
            : state.CheckDefinition(session.Host, Resource.Bindings, amount, bytes);
        if (refused.IsRefused)
        {
            return refused;
        }

        // The new binding comes first, so that a shared subscription is never without a member.
        state.AddNew(binding);
        if (former is not null)
        {
            state.Topology.Remove(former);
        }

        if (shared is not null)
        {
            state.AddNew(shared);
            state.AddNew(RouteTo(shared, source, filter));
            scope.Change(shared);
        }

        return default;
    }

    private Binding RouteTo(Queue shared, Exchange source, SessionFilter filter) =>
        new(state.Topology.FreeBinding, source, MqttTopics.PatternOf(filter.TopicFilter), default) { Queue = shared };

    /// <param name="shared">The queue to add; null if the shared subscription has its queue already.</param>
    private RequestResult PlanShared(Queue session, SessionFilter filter, out Queue? shared)
    {
        shared = null;
        QueueName name = filter.SharedQueue(session.Host.Id);
        if (state.Queues.Find(name) is { } existing)
        {
            return existing.Role == QueueRole.SharedSubscription ? default : new RequestResult { Refusal = Refusal.QueueExists };
        }

        if (!name.IsValid)
        {
            return new RequestResult { Refusal = Refusal.InvalidName };
        }

        long steps = 0;
        SettingLayers layers = state.Policies.Apply(name, new SettingLayers(session.Layers.Declaration), ref steps);
        scope.Work += steps;
        shared = new Queue(state.Memory, session.Host, state.Queues.FreeId, name, owner: 0, layers)
        {
            Role = QueueRole.SharedSubscription,
            OwningUser = MqttQueues.NoUser,
        };
        return state.Check(session.Host, Resource.Queues, 1);
    }
}
