namespace RaftMQ.Queues.Publishes;

// Finds the queues that get a message, and checks what depends only on its route.
internal sealed partial class Publishing
{
    /// <summary>
    /// Whether a publish with QoS 0 would change nothing but the counters, because no queue would get it. Changes nothing.
    /// </summary>
    /// <param name="budget">The steps of <see cref="Work"/> for the search. If they are spent, the result is false.</param>
    public bool IsUnroutable(in Publish publish, ref long budget)
    {
        if (publish is not { Retains: false, Key.IsEmpty: true, PacketId: 0, HasMoreKeys: false, MustRoute: false }
            || new Utf8Text(publish.Content.Exchange) != MqttTopics.Exchange || !state.VirtualHosts.Exists(publish.VirtualHost))
        {
            return false;
        }

        var envelope = new Envelope(
            publish.VirtualHost, MqttTopics.Exchange, new(publish.Content.RoutingKey), publish.Content.Properties, false);
        ForgetTargets();
        Route route = router.Find(envelope with { MayWait = true, DelayMs = publish.DelayMs }, _targets, budget);
        budget -= route.Steps + Work.Request + _targets.Count;
        bool isUnroutable = budget >= 0 && _targets.TrueForAll(SkipsTransient);
        ForgetTargets();
        return isUnroutable;
    }

    public void ForgetTargets()
    {
        _targets.Clear();
        replacements.Forget();
        _options.Forget();
        _session = null;
        _subscriptions = null;
    }

    /// <summary>Finds the queues that get the message, without checking their space.</summary>
    /// <param name="isAccepted">Whether the transaction of the message was checked. An earlier message of the transaction may
    /// have switched groups on since then, which must not make this message invalid.</param>
    public RequestResult Plan(in Publish publish, bool isAccepted = false)
    {
        ForgetTargets();
        (_first, _reply, _full, _delayed) = (null, null, default, null);
        (RoutedQueues, Steps, MemoryBytes) = (0, 0, 0);
        if (!TryFindSession(publish))
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        if (_isResent)
        {
            return default;
        }

        if (publish.Content.Body.Length > state.Limits.MaxMessageBytes)
        {
            return new RequestResult { Refusal = Refusal.MessageTooLarge, Limit = state.Limits.MaxMessageBytes };
        }

        if (!state.VirtualHosts.Exists(publish.VirtualHost))
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        if (publish.GoesToTrash)
        {
            _exchange = state.Topology.Find(publish.VirtualHost, MqttTopics.Exchange);
            return default;
        }

        return Route(publish, out bool hasRoute) is { IsRefused: true } refused ? refused
            : CheckRoute(publish, hasRoute, isAccepted);
    }

    private static bool SkipsTransient(Queue queue) => queue is { Traits.KeepsTransientWithoutOwner: false, Owner: 0 };

    /// <returns>False if the publish comes from an MQTT connection that owns no session in the virtual host.</returns>
    private bool TryFindSession(in Publish publish)
    {
        _session = publish.Session == 0 ? null : state.Queues.ClaimedBy(scope.Run, publish.Session);
        _isResent = publish.PacketId != 0 && _session is not null
            && _session.PacketIds.Values.Contains(OpenPacketIds.Incoming(publish.PacketId));
        MemoryBytes += publish.PacketId == 0 || _isResent ? 0 : Footprint.PacketId;
        return publish.Session == 0 || publish.IsUnfenced || _session?.Host.Id == publish.VirtualHost;
    }

    private long DelayMsOf(in Publish publish) => publish.DeliveryTimeMs == 0 ? publish.DelayMs
        : Math.Clamp(state.Calendar.LogTimeOf(publish.DeliveryTimeMs) - state.NowMs, publish.DelayMs, EngineLimits.MaxDelayMs);

    /// <summary>Fills the plan with the queues on the route of the message.</summary>
    /// <param name="hasRoute">Whether the route has a queue, even if the plan has none.</param>
    private RequestResult Route(in Publish publish, out bool hasRoute)
    {
        var exchange = new Utf8Text(publish.Content.Exchange);
        var routingKey = new Utf8Text(publish.Content.RoutingKey);
        var envelope = new Envelope(publish.VirtualHost, exchange, routingKey, publish.Content.Properties, publish.HasMoreKeys);
        Route route = router.Find(
            envelope with { MayWait = true, DelayMs = publish.DelayMs, MinDelayMs = DelayMsOf(publish) }, _targets);
        scope.Work += route.Steps + (_targets.Count * Work.Comparison);
        hasRoute = _targets.Count > 0;
        if (!route.HasExchange)
        {
            return new RequestResult { Refusal = Refusal.NoSuchExchange };
        }

        Steps = route.Steps + replacements.Plan(publish, envelope with { MayWait = route.DelayMs == 0 }, _targets);
        hasRoute |= publish.Cancels && replacements.OtherQueues.Count > 0;

        ChooseRecipients(publish, route);
        if (publish.Retains && !replacements.TryPlanRetained(publish, _targets))
        {
            return new RequestResult { Refusal = Refusal.QueueExists, FullQueue = MqttQueues.Retained };
        }

        RoutedQueues = _targets.Count;
        Steps += _targets.Count * Work.Copy;
        _delayMs = route.DelayMs;
        _exchange = exchange.IsEmpty ? null : state.Topology.Find(publish.VirtualHost, exchange)!;
        return default;
    }

    /// <summary>Removes the queues of the MQTT clients that would never get the message.</summary>
    private void ChooseRecipients(in Publish publish, in Route route)
    {
        if (!_targets.Exists(static queue => queue.Role != QueueRole.Ordinary))
        {
            return;
        }

        ReadOnlyMemory<byte> properties = publish.Content.Properties;
        bool keeps = state.Features.KeepsSessionMessages;
        bool isTransient = keeps ? MessageProperties.HasQos0(properties) : !MessageProperties.IsPersistent(properties);
        if (isTransient)
        {
            _targets.RemoveAll(SkipsTransient);
        }

        long steps = recipients.Choose(_targets, route, new Offer(new(publish.Content.RoutingKey), isTransient, _session));
        steps += keeps ? properties.Length / Work.HeaderBytesPerStep : 0;
        scope.Work += steps;
        Steps += steps;
        _subscriptions = route.Subscriptions;
    }

    private RequestResult CheckRoute(in Publish publish, bool hasRoute, bool isAccepted)
    {
        RequestResult idle = PlanOptions(publish);
        bool isGroupValid = TryReadGroup(publish.Content) || isAccepted;
        if (state.CheckWork(Steps + (_targets.Count * Work.Queue)) is { IsRefused: true } tooMuch)
        {
            return tooMuch;
        }

        _delayed = _delayMs > 0 ? DelayedOriginOf(publish) : null;
        if (_exchange is { Settings.IsInternal: true })
        {
            return new RequestResult { Refusal = Refusal.InternalExchange };
        }

        if (!hasRoute && _exchange is null && !publish.Cancels && DirectReply.TryRead(publish.Content, out DirectReply reply)
            && state.Runs.FindNode(reply.Node) is { HasEnded: false })
        {
            _reply = reply;
            return CheckReply(publish);
        }

        if (!hasRoute && publish.MustRoute)
        {
            return new RequestResult { Refusal = Refusal.NoRoute };
        }

        if (!isGroupValid)
        {
            return new RequestResult { Refusal = Refusal.InvalidGroup };
        }

        if (idle.IsRefused || publish.Id.IsEmpty)
        {
            return idle;
        }

        return publish.IsStrict && state.Features.RefusesIdleIds && IsIdIdle(publish)
            ? StrictOptions.Idle(QueueSetting.DeduplicationWindowMs)
            : CheckId(publish);
    }

    private bool HasStrictOptions(in Publish publish) => publish.IsStrict && state.Features.ObeysStrictOptions;

    private RequestResult PlanOptions(in Publish publish)
    {
        if (!HasStrictOptions(publish))
        {
            return default;
        }

        scope.Work += publish.Content.Properties.Length / Work.HeaderBytesPerStep;
        bool hasGroup = MessageGroup.HeaderOf(publish.Content) is not null;
        if (!hasGroup && publish is { Priority: null or 0, TimeToLiveMs: null })
        {
            return default;
        }

        RequestResult idle = _options.Plan(publish, hasGroup, FinalQueuesOf(publish));
        Steps += _options.Steps;
        MemoryBytes += _options.MemoryBytes;
        return idle;
    }

    /// <summary>A direct reply is sent at once, and no queue remembers its id.</summary>
    private RequestResult CheckReply(in Publish publish)
    {
        if (!HasStrictOptions(publish))
        {
            return default;
        }

        if (DelayMsOf(publish) > 0)
        {
            return StrictOptions.Idle(QueueSetting.None);
        }

        return publish.Id.IsEmpty ? default : StrictOptions.Idle(QueueSetting.DeduplicationWindowMs);
    }

    /// <summary>
    /// Whether the message reaches queues, now or after the delay of an exchange, and none of them would remember its id. One
    /// such queue is enough, so that a new binding of another team cannot stop the publisher.
    /// </summary>
    private bool IsIdIdle(in Publish publish) => FinalQueuesOf(publish) is { Count: > 0 } queues
        && queues.TrueForAll(static queue => queue.Settings.DeduplicationWindowMs == 0);

    /// <summary>The queues that the planned message reaches, now or after the delay of an exchange.</summary>
    private List<Queue> FinalQueuesOf(in Publish publish)
    {
        List<Queue> queues = _targets;
        if (_targets.Exists(static queue => queue.IsDelayQueue))
        {
            queues = [];
            MessageContent content = publish.Content;
            var envelope = new Envelope(
                publish.VirtualHost, new(content.Exchange), new(content.RoutingKey), content.Properties, publish.HasMoreKeys);
            scope.Work += router.Find(envelope, queues).Steps;
        }

        return queues;
    }

    /// <summary>
    /// Reads the group of the message if a target stores groups. Returns false if its header is invalid. A delay queue ignores an
    /// invalid header, because most final queues have no groups.
    /// </summary>
    private bool TryReadGroup(in MessageContent content)
    {
        NoteIgnoredGroup(content);
        (int queues, bool mustBeValid) = (0, _options.NeedsGroup);
        foreach (Queue queue in _targets)
        {
            queues += queue.StoresGroups ? 1 : 0;
            mustBeValid |= queue.Settings.MaxPerGroup > 0;
        }

        if (queues == 0 && !_options.NeedsGroup)
        {
            return true;
        }

        int search = content.Properties.Length / Work.HeaderBytesPerStep;
        scope.Work += search;
        Steps += search + ((long)queues * Work.Group);
        Field? header = MessageGroup.HeaderOf(content);
        bool isValid = header is not { } found || MessageGroup.IsValid(found);
        _group = (isValid ? MessageGroup.IdOf(header?.Value ?? content.RoutingKey) : 0, isValid && header is not null);
        return isValid || !mustBeValid;
    }

    /// <summary>Lets the diagnosis name the queues that get messages with a group, but keep no order within groups.</summary>
    private void NoteIgnoredGroup(in MessageContent content)
    {
        if (MessageGroup.IsNamedIn(content))
        {
            foreach (Queue queue in _targets)
            {
                queue.HasIgnoredGroups |= !queue.StoresGroups;
            }
        }
    }

    private Origin DelayedOriginOf(in Publish publish)
    {
        Origin origin = OriginOf(publish)!;
        if (!ReferenceEquals(origin, _lastDelayed.Plain))
        {
            _lastDelayed = (origin, origin.Delayed());
        }

        return _lastDelayed.Delayed.Delayed(new(publish.Id));
    }

    /// <summary>Deduplicates: removes from the plan the queues that already know the id of the message.</summary>
    private RequestResult CheckId(in Publish publish)
    {
        _id = KeyHash.Of(publish.Id.Span);
        RequestResult refused = deduplication.Check(_targets, _id, HasStrictOptions(publish), out _first, out long memoryBytes);
        MemoryBytes += memoryBytes;
        return refused;
    }
}
