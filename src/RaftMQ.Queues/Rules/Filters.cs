namespace RaftMQ.Queues.Rules;

/// <summary>The subscriptions of MQTT sessions, and the retained messages that a new subscription gets.</summary>
internal sealed class Filters(EngineState state, RequestScope scope, Arrivals arrivals, MessageMoves moves)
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
            return Set(queue, change.Filter, former);
        }

        if (former is not null)
        {
            state.Topology.Remove(former);
        }

        return new RequestResult { FilterChanged = new(Existed: former is not null) };
    }

    public RequestResult Execute(in CopyRetained copy)
    {
        if (state.Queues.ClaimedBy(scope.Run, copy.Session) is not { } session)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        if (!session.Filters.ContainsKey(copy.Filter) || RetainedOf(session.Host) is not { } retained)
        {
            return default;
        }

        int visits = 0;
        int copies = 0;
        bool skips = state.Features.SkipsRetainedBranches;
        foreach ((MessageKey key, ulong position) in skips
            ? retained.Messages.Keys?.CandidatesOf(copy.Filter, copy.From) ?? [] : InRange(retained, copy.Filter, copy.From))
        {
            scope.Work += skips ? Work.Seek : Work.Message;
            retained.Messages.TryGet(position, out StoredMessage stored);
            bool isWanted = Position.SequenceOf(position) < copy.Below && !moves.IsExpired(retained, stored.Message)
                && MqttTopics.Matches(copy.Filter.Bytes.Span, key.Name.Bytes.Span);

            // An empty session always gets a copy. Otherwise a very low limit would stop the copies for ever.
            bool isFull = copies == CopyRetained.MaxCopies
                || (session.Messages.Ready > 0 && !Space.HasSpaceFor(session, stored.Message));
            if (visits++ == CopyRetained.MaxVisits || (isWanted && isFull))
            {
                return new RequestResult { NextTopic = $"{key.Name}" };
            }

            if (isWanted && Copy(retained, stored, session) is { IsRefused: true } refused)
            {
                return copies == 0 ? refused : new RequestResult { NextTopic = $"{key.Name}" };
            }

            copies += isWanted ? 1 : 0;
        }

        return default;
    }

    /// <summary>Deletes the queue of a shared subscription when its last member has left.</summary>
    public void OnLastMemberLeft(QueueName name)
    {
        if (state.Queues.Find(name) is { Role: QueueRole.SharedSubscription } shared)
        {
            shared.IsAbandoned = true;
            scope.Change(shared);
        }
    }

    private static IEnumerable<KeyIndex.Entry> InRange(Queue retained, Utf8Text filter, Utf8Text from)
    {
        (Utf8Text first, Utf8Text last) = MqttTopics.RangeOf(filter);
        return retained.Messages.Keys?.InRange(new(from.IsEmpty ? first : from, User: 0), new(last, User: 0)) ?? [];
    }

    private Queue? RetainedOf(VirtualHostState host) =>
        state.Queues.Find(MqttQueues.RetainedOf(host.Id)) is { Role: QueueRole.Retained } queue ? queue : null;

    private RequestResult Set(Queue session, SessionFilter filter, Binding? former)
    {
        FieldTable arguments = filter.ToArguments();
        if (former?.Arguments != arguments && Replace(session, filter, arguments, former) is { Refusal: > 0 } refused)
        {
            return refused;
        }

        // A shared subscription gets no retained messages (MQTT 5.0, section 4.8.2).
        Queue? retained = filter.IsShared ? null : RetainedOf(session.Host);
        bool mayMatch = retained is not null && InRange(retained, filter.Text, from: default).Any();
        return new RequestResult { FilterChanged = new(Existed: former is not null, mayMatch ? retained!.NextSequence : 0) };
    }

    private RequestResult Replace(Queue session, SessionFilter filter, FieldTable arguments, Binding? former)
    {
        // A virtual host that is being deleted may have lost its exchanges.
        if (session.Host.Info.IsDeleted)
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        Exchange source = state.Topology.Find(session.Host.Id, MqttTopics.Exchange)!;
        var binding = new Binding(state.Topology.FreeBinding, source, filter.RoutingKey, arguments) { Queue = session };
        int amount = binding.Amount - (former?.Amount ?? 0);
        long bytes = binding.MemoryBytes - (former?.MemoryBytes ?? 0);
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
            return new RequestResult { Refusal = existing.Role == QueueRole.SharedSubscription ? Refusal.None : Refusal.Locked };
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

    /// <summary>The copy keeps the time of its publish, so it expires when the original does.</summary>
    private RequestResult Copy(Queue retained, in StoredMessage stored, Queue session)
    {
        Origin original = retained.Messages.OriginOf(stored.Position, stored.Message)!;
        var origin = Origin.Of(original.Exchange, original.RoutingKey, lastValue: new(Retention: Retention.Copy));
        RequestResult result = state.Check(session.Host, Resource.Messages, 1);
        if (!result.IsRefused)
        {
            result = state.CheckMemory(session.Host, Space.MemoryBytesOf([session], origin), Growth.Move);
        }

        if (!result.IsRefused)
        {
            arrivals.Add(session, stored.Message, origin, group: null);
        }

        return result;
    }
}
