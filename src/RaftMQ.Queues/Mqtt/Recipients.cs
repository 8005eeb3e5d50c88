namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// Decides which MQTT clients on the route of a message get it (src/RaftMQ.Mqtt/README.md#sessions). A message that a client
/// would never be sent does not enter its queue. So it pushes out no other message, and shows in no trace and no dead letter of
/// that client.
/// </summary>
internal sealed class Recipients(EngineState state, RequestScope scope, Arrivals arrivals)
{
    /// <summary>The search of <see cref="TryPassOn"/> gives up after so many steps of <see cref="Work"/>.</summary>
    private const long MaxSearchSteps = 2_000_000;

    /// <summary>
    /// Caches whether a session may read the current message. The key is the user, and also the queue if the result depends on
    /// the client id.
    /// </summary>
    private readonly Dictionary<(ulong User, uint Queue), bool> _mayRead = [];

    /// <summary>The ids of the chosen queues that would deliver the current message with QoS 0.</summary>
    private readonly HashSet<uint> _withQos0 = [];
    private long _steps;

    /// <summary>Whether the client of a session may read a topic.</summary>
    public bool MayRead(Queue session, Utf8Text routingKey, ref long steps) => !IsOfDeletedUser(session)
        && (ReaderOf(session)?.MatchesTopic(routingKey.Bytes.Span, MqttQueues.Utf8ClientIdOf(session.Name), ref steps) ?? true);

    /// <summary>Removes the queues from a route whose clients do not want a message, or may not read it.</summary>
    /// <param name="targets">Sorted by id.</param>
    /// <returns>The steps of <see cref="Work"/> that were needed. If they exceed the work limit of a request, the remaining
    /// queues were kept without a check.</returns>
    public long Choose(List<Queue> targets, in Route route, in Offer offer)
    {
        if (!state.Features.ChoosesRecipients)
        {
            return 0;
        }

        Begin();
        ReadOnlySpan<Binding> rest = route.Subscriptions;
        int kept = 0;
        for (int i = 0; i < targets.Count; i++)
        {
            Queue queue = targets[i];
            bool isRecipient = queue.Role switch
            {
                _ when _steps > state.Limits.MaxWorkPerRequest => true,
                QueueRole.Session when route.Subscriptions is null => ChooseSession(queue, HighestQos(queue), offer),
                QueueRole.Session => ChooseSession(queue, TakeQos(queue, ref rest, offer), offer),
                QueueRole.SharedSubscription => ChooseShared(queue, offer),
                _ => true,
            };
            if (isRecipient)
            {
                targets[kept++] = queue;
            }
        }

        targets.RemoveRange(kept, targets.Count - kept);
        return _steps;
    }

    /// <summary>Call this when a queue has stored the message of the last <see cref="Choose"/>.</summary>
    /// <param name="position">0 if the message has expired at once.</param>
    public void OnAdded(Queue queue, ulong position)
    {
        if (queue.Role != QueueRole.Ordinary && position != 0 && _withQos0.Contains(queue.Id)
            && state.Features.KeepsSessionMessages)
        {
            queue.Qos0Run = queue.Qos0Run.With(Position.SequenceOf(position));
        }
    }

    /// <summary>Forgets the last <see cref="Choose"/>, for a message that needs none.</summary>
    public void Forget() => _withQos0.Clear();

    /// <summary>
    /// Copies a detached message of a shared subscription into the session of a member who may read it. Prefers a connected
    /// member, and then the shortest queue. The caller must remove the original, so no limit is checked.
    /// </summary>
    /// <returns>False if no member may read the message. Then nothing has changed.</returns>
    public bool TryPassOn(Queue shared, ulong position, in Message message)
    {
        if (shared.Role != QueueRole.SharedSubscription || shared.Messages.OriginOf(position, message) is not { } origin)
        {
            return false;
        }

        Begin();
        var offer = new Offer(origin.RoutingKey, IsTransient: false);
        Binding? member = state.Topology.MembersOf(shared.Name).TakeWhile(_ => (_steps += Work.Comparison) <= MaxSearchSteps)
            .Where(each => !each.IsDead && Accepts(each.Queue!, each.Filter.Qos, offer))
            .Where(each => MayReadCurrent(each.Queue!, offer.RoutingKey))
            .MinBy(each => (each.Queue!.Owner == 0, each.Queue.Messages.Count));
        scope.Work += _steps;
        if (member is not null)
        {
            state.Events.On(EventKind.Moved, shared, position, message);
            Message copy = message.Renewed(message.PublishedMs, hasOrigin: true).ExpiringWithin(message.TimeToLiveMs);
            NoteQos(member.Queue!, member.Filter.Qos, offer);
            OnAdded(member.Queue!, arrivals.Add(member.Queue!, copy, origin, group: null));
        }

        return member is not null;
    }

    /// <summary>
    /// Whether a session accepts the message. An offline session accepts nothing that it would receive with QoS 0.
    /// </summary>
    /// <param name="qos">The highest QoS of the matching subscriptions; null if there is none.</param>
    private static bool Accepts(Queue session, int? qos, in Offer offer) =>
        qos is not null && (session.Owner != 0 || (qos > 0 && !offer.IsTransient));

    private void Begin()
    {
        _mayRead.Clear();
        _withQos0.Clear();
        _steps = 0;
    }

    private void NoteQos(Queue session, int? qos, in Offer offer)
    {
        if (qos == 0 || offer.IsTransient)
        {
            _withQos0.Add(session.Id);
        }
    }

    private bool ChooseSession(Queue session, int? qos, in Offer offer)
    {
        NoteQos(session, qos, offer);
        return Accepts(session, qos, offer) && MayReadCurrent(session, offer.RoutingKey);
    }

    /// <summary>
    /// For a route that names no subscriptions. The session's own are checked only when its queue is long, because that visits
    /// them all.
    /// </summary>
    private int HighestQos(Queue session)
    {
        if (!state.Features.KeepsSessionMessages || session.Backlog.Messages < MqttQueues.MaxQos0Messages)
        {
            return 2;
        }

        _steps += session.Filters.Count * Work.Comparison;
        return session.Filters.Values.Select(each => (int)each.Filter.Qos).DefaultIfEmpty(2).Max();
    }

    /// <summary>The QoS of the members is checked only when the queue is long, because that visits them all.</summary>
    private bool ChooseShared(Queue shared, in Offer offer)
    {
        if (offer.IsTransient || (state.Features.KeepsSessionMessages && shared.Backlog.Messages >= MqttQueues.MaxQos0Messages
            && state.Topology.MembersOf(shared.Name).All(HasQos0)))
        {
            _withQos0.Add(shared.Id);
        }

        return HasRecipient(shared, offer);

        bool HasQos0(Binding member)
        {
            _steps += Work.Comparison;
            return member.IsDead || member.Filter.Qos == 0;
        }
    }

    /// <summary>Takes the subscriptions of a session from the front of <see cref="Route.Subscriptions"/>.</summary>
    /// <returns>Their highest QoS; null if none wants the message.</returns>
    private int? TakeQos(Queue session, ref ReadOnlySpan<Binding> rest, in Offer offer)
    {
        int? qos = null;
        for (; rest is [var next, ..] && next.TargetId <= session.Id; rest = rest[1..])
        {
            _steps += Work.Comparison;
            if (next.Queue == session && !(next.Filter.NoLocal && session == offer.Publisher))
            {
                qos = Math.Max(qos ?? 0, next.Filter.Qos);
            }
        }

        return qos;
    }

    /// <summary>
    /// Whether the queue of a shared subscription should get the message. It does if all members may read the topic. Otherwise
    /// the message may have to be moved into the session of a member, so at least one member must be allowed to read it and have
    /// a session that accepts it.
    /// </summary>
    private bool HasRecipient(Queue shared, in Offer offer)
    {
        Span<byte> topic = stackalloc byte[offer.RoutingKey.Bytes.Length];
        MqttTopics.SwapSeparators(offer.RoutingKey.Bytes.Span, topic);
        _steps += Work.Visit;
        if (!MqttTopics.Matches(MqttQueues.FilterOf(shared.Name), topic))
        {
            return false;
        }

        bool mayAllRead = true;
        foreach (Binding member in state.Accounts.HasTopicReaders ? state.Topology.MembersOf(shared.Name) : [])
        {
            _steps += Work.Comparison;
            bool mayRead = member.IsDead || MayReadCurrent(member.Queue!, offer.RoutingKey);
            if (_steps > state.Limits.MaxWorkPerRequest
                || (mayRead && !member.IsDead && Accepts(member.Queue!, member.Filter.Qos, offer)))
            {
                return true;
            }

            mayAllRead &= mayRead;
        }

        return mayAllRead;
    }

    private bool MayReadCurrent(Queue session, Utf8Text routingKey)
    {
        if (ReaderOf(session) is not { } reader)
        {
            return !IsOfDeletedUser(session);
        }

        // The result is cached, so that thousands of sessions of one user need only one match of the topic permission.
        _steps += Work.Comparison;
        bool isOwnCase = reader.DependsOnClientId(routingKey.Bytes.Span, MqttQueues.Utf8ClientIdOf(session.Name));
        (ulong, uint) key = (session.OwningUser, isOwnCase ? session.Id : 0);
        if (!_mayRead.TryGetValue(key, out bool mayRead))
        {
            _mayRead.Add(key, mayRead = MayRead(session, routingKey, ref _steps));
        }

        return mayRead;
    }

    /// <summary>
    /// Deleting a user also deletes its topic permission. A session of that user must then read nothing, although a missing
    /// permission usually allows all topics.
    /// </summary>
    private bool IsOfDeletedUser(Queue session) => session.Claim!.IsOfStoredUser && !state.Accounts.HasUser(session.OwningUser);

    private TopicPattern? ReaderOf(Queue session) => state.Accounts.HasTopicReaders
        ? state.Accounts.FindTopicReader(session.OwningUser, session.Host.Id)?.In(state.Features)
        : null;
}

/// <summary>What <see cref="Recipients"/> must know of a message.</summary>
/// <param name="IsTransient">Whether the message is known to have QoS 0.</param>
/// <param name="Publisher">The session of the MQTT client that publishes the message; null for other publishers.</param>
internal readonly record struct Offer(Utf8Text RoutingKey, bool IsTransient, Queue? Publisher = null);
