using RaftMQ.Broker.Streams;

namespace RaftMQ.Mqtt.Subscriptions;

/// <summary>
/// This connection's copy of the session's subscriptions. <see cref="FilterChanges"/> changes the copy after each commit, and the
/// outbox matches each delivery against it.
/// </summary>
internal sealed class Filters(MqttConnection connection, Settlements settlements) : IDisposable
{
    /// <summary>So many subscriptions of a resumed session are checked at once.</summary>
    private const int MaxAtOnce = 64;

    /// <summary>The memory of a subscription in a table, without its text.</summary>
    private const int FilterBytes = 160;

    /// <summary>The memory of the consumer of a shared subscription.</summary>
    private const int WorkerBytes = 1_024;

    /// <summary>
    /// One session may use a fifth of <c>limits.maxBindings</c>, so that one client cannot use up all bindings.
    /// </summary>
    private const int SessionsInLimit = 5;

    /// <summary>A shared subscription may create a queue, and a copy of each message. It counts as this many bindings.</summary>
    private const int BindingsOfShared = 100;

    /// <summary>A filter counts once for every 16 levels, as a binding does.</summary>
    private const int LevelsInBinding = 16;

    private readonly Reservation _memory = connection.Memory.Reserve(MemoryUse.Buffered);
    private readonly Utf8Text _clientId = Utf8Text.Of(connection.Session.Caller.Login.ClientId!);

    private readonly FilterTable _own = new();
    private readonly List<SessionFilter> _matches = [];
    private readonly Dictionary<Utf8Text, SharedSubscription> _shared = [];

    /// <summary>The sum of <see cref="BindingsOf"/>, also for the subscriptions that wait for their commit.</summary>
    private int _bindings;

    public bool HasShared => _shared.Count > 0;

    /// <summary>Whether the session has ever had a subscription that may match one of the <see cref="SystemTopics"/>.</summary>
    public bool HasSystemFilter { get; private set; }

    /// <summary>Whether the connection has ever had a subscription with QoS 2.</summary>
    public bool HasQos2 { get; private set; }

    public IEnumerable<Subscription> SharedSubscriptions => _shared.Values.Select(shared => shared.Subscription);

    private MqttSession Session => connection.MqttSession;

    private int MaxBindings => Math.Max(connection.Session.Limits.MaxBindings / SessionsInLimit, BindingsOfShared);

    /// <summary>Takes over the subscriptions of a resumed session. Removes those that its user may no longer make.</summary>
    public async Task ResumeAsync(SessionFilter[] filters)
    {
        // A connection that was taken over stops, so that a flood of CONNECTs does this work only once.
        foreach (SessionFilter[] group in filters.Chunk(MaxAtOnce).TakeWhile(_ => !connection.HasEnded))
        {
            await Task.WhenAll(group.Select(ResumeAsync));
            await TimeSlices.YieldAsync();
        }
    }

    /// <summary>Whether a new subscription would exceed the limit of the session.</summary>
    public bool LacksRoomFor(SessionFilter filter) => !Contains(filter) && _bindings + BindingsOf(filter) > MaxBindings;

    /// <summary>Adds or replaces a subscription. Calls for the same filter must not overlap.</summary>
    /// <inheritdoc cref="MqttSession.SubscribeAsync" path="/returns"/>
    /// <exception cref="MqttException">The session has too many subscriptions.</exception>
    public async Task<Func<Task>?> SubscribeAsync(SessionFilter filter, RetainHandling retained)
    {
        int reserved = Reserve(filter);
        try
        {
            Func<Task>? copyRetained = await Session.SubscribeAsync(filter, retained);
            await AddOrUndoAsync(filter, reserved);
            return copyRetained;
        }
        catch
        {
            _bindings -= reserved;
            throw;
        }
    }

    /// <summary>Calls for the same filter must not overlap.</summary>
    /// <returns>Whether the session had the subscription.</returns>
    public async Task<bool> UnsubscribeAsync(SessionFilter filter)
    {
        if (!Contains(filter))
        {
            return false;
        }

        // The client still gets the shared messages that this node has, and acknowledges them.
        await (_shared.GetValueOrDefault(filter.Text)?.Subscription.CancelAsync() ?? ValueTask.CompletedTask);
        await Session.UnsubscribeAsync(filter);
        _shared.Remove(filter.Text);
        _own.Remove(filter.Text);
        Count(filter, -1);
        return true;
    }

    /// <summary>Combines the subscriptions that match a message of the session's queue [MQTT-3.3.4-2] [MQTT-3.3.4-4].</summary>
    /// <param name="publisher">See <see cref="MessageFlags.Publisher"/>.</param>
    /// <param name="identifiers">Gets the subscription identifiers.</param>
    /// <param name="isOwed">
    /// Whether the client gets the message even after UNSUBSCRIBE [MQTT-3.10.4-3]. An earlier connection may have begun to send
    /// it, and the client would keep its packet id. Or it is the retained message that a SUBSCRIBE has asked for.
    /// </param>
    /// <returns>Null if no subscription wants the message.</returns>
    public Grant? Match(Utf8Text topic, Utf8Text publisher, List<int> identifiers, bool isOwed)
    {
        bool isOwn = publisher == _clientId;
        Grant? grant = null;
        _matches.Clear();
        _own.Match(topic.Bytes.Span, _matches);
        foreach (SessionFilter filter in _matches)
        {
            if (!(filter.NoLocal && isOwn))
            {
                grant = Grant.Add(grant, filter, identifiers);
            }
        }

        identifiers.Sort();

        // Another member of a shared subscription may have passed the message on.
        foreach (SharedSubscription shared in _shared.Values)
        {
            grant ??= shared.Match(topic, identifiers);
        }

        return grant
            ?? (isOwed && !IsRouted(topic) ? new Grant(Qos: 2, RetainAsPublished: false, IsOfSubscription: false) : null);
    }

    public void Dispose() => _memory.Dispose();

    /// <summary>
    /// Whether the binding of a current subscription routes a topic to the session. A binding can match more topics than its
    /// filter does.
    /// </summary>
    private bool IsRouted(Utf8Text topic) => _own.All.Any(filter => MqttTopics.IsRoutedBy(filter.Text, topic));

    private bool Contains(SessionFilter filter) => _shared.ContainsKey(filter.Text) || _own.Contains(filter.Text);

    /// <summary>Counts a new subscription before its commit, so that a burst of them cannot exceed the limit.</summary>
    /// <returns>What was added to <see cref="_bindings"/>.</returns>
    private int Reserve(SessionFilter filter)
    {
        if (LacksRoomFor(filter))
        {
            throw new MqttException(
                ReasonCode.QuotaExceeded,
                $"a session may have {MaxBindings} subscriptions, and a shared one counts as {BindingsOfShared}; "
                + "use wildcards, or raise limits.maxBindings");
        }

        int reserved = Contains(filter) ? 0 : BindingsOf(filter);
        _bindings += reserved;
        return reserved;
    }

    private async Task AddOrUndoAsync(SessionFilter filter, int reserved)
    {
        try
        {
            await AddAsync(filter, reserved);
        }
        catch (ProblemException)
        {
            await Session.UnsubscribeAsync(filter);
            throw;
        }
    }

    private async Task ResumeAsync(SessionFilter filter)
    {
        try
        {
            await Session.RequirePermissionAsync(filter);
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.NotPermitted)
        {
            connection.Record(new MqttException(ReasonCode.NotAuthorized, $"a subscription was removed: {refused.Problem.Text}"));
            await Session.UnsubscribeAsync(filter);
            return;
        }

        await AddAsync(filter, reserved: 0);
    }

    /// <summary>Adds or replaces a filter. A new shared subscription also needs a consumer.</summary>
    /// <param name="reserved">
    /// The result of <see cref="Reserve"/>. It ends in the same turn in which the filter is counted. Otherwise the filter
    /// would count twice for a moment, and another filter could be refused below the limit.
    /// </param>
    private async Task AddAsync(SessionFilter filter, int reserved)
    {
        connection.Memory.IsEssential = true;
        HasQos2 |= filter.Qos == 2;
        if (!filter.IsShared)
        {
            _bindings -= reserved;
            Count(filter, _own.Set(filter) ? 1 : 0);
            HasSystemFilter |= filter.Text.Bytes.Span.StartsWith("$SYS/"u8);
        }
        else if (_shared.TryGetValue(filter.Text, out SharedSubscription? present))
        {
            present.Filter = filter;
        }
        else
        {
            var started = new SharedSubscription(connection, settlements, filter);
            await started.StartAsync();
            _shared.Add(filter.Text, started);
            _bindings -= reserved;
            Count(filter, 1);
        }
    }

    /// <param name="change">1 for a new filter, -1 for a removed one, otherwise 0.</param>
    private void Count(SessionFilter filter, int change)
    {
        _bindings += change * BindingsOf(filter);
        ConnectionInvariant.Require(_bindings >= 0, "only a counted subscription is removed");
        _memory.Add(Math.Max(change, 0) * BytesOf(filter));
        _memory.Release(Math.Max(-change, 0) * BytesOf(filter));
    }

    private static int BindingsOf(SessionFilter filter) =>
        filter.IsShared ? BindingsOfShared : 1 + (filter.Text.Bytes.Span.Count((byte)'/') / LevelsInBinding);

    private static int BytesOf(SessionFilter filter) =>
        FilterBytes + filter.Text.Bytes.Length + (filter.IsShared ? WorkerBytes : 0);
}

/// <summary>What the matching subscriptions together allow for a message.</summary>
/// <param name="IsOfSubscription">False if the message is sent although the client has unsubscribed.</param>
internal readonly record struct Grant(int Qos, bool RetainAsPublished, bool IsOfSubscription = true)
{
    /// <param name="grant">Null for the first matching subscription.</param>
    /// <param name="identifiers">Gets the identifier of the subscription, if it has one.</param>
    public static Grant Add(Grant? grant, in SessionFilter filter, List<int> identifiers)
    {
        if (filter.Identifier != 0)
        {
            identifiers.Add(filter.Identifier);
        }

        return new Grant(Math.Max(grant?.Qos ?? 0, filter.Qos), grant?.RetainAsPublished == true || filter.RetainAsPublished);
    }
}

/// <summary>The consumer with which a connection takes its part of the messages of a shared subscription (§4.8.2).</summary>
internal sealed class SharedSubscription : IConsumer
{
    private readonly MqttConnection _connection;

    public SharedSubscription(MqttConnection connection, Settlements settlements, SessionFilter filter)
    {
        _connection = connection;
        Filter = filter;
        Queue = filter.SharedQueue(connection.Session.VirtualHost.Id);
        Subscription = connection.Session.Consumers.CreateSubscription(this, settlements);
    }

    /// <summary>Only the options change.</summary>
    public SessionFilter Filter { get; set; }

    public QueueName Queue { get; }

    public Subscription Subscription { get; }

    public EarlyDeliveries EarlyDeliveries => EarlyDeliveries.Transient;

    public Task StartAsync() => Subscription.StartAsync(
        Queue, new Prefetch(_connection.Deliveries.SharedPrefetch, IsMetered: false), priority: 0, isExclusive: false,
        autoAck: false, StreamArguments.None);

    /// <inheritdoc cref="Filters.Match"/>
    public Grant? Match(Utf8Text topic, List<int> identifiers) =>
        MqttTopics.Matches(Filter.TopicFilter.Bytes.Span, topic.Bytes.Span) ? Grant.Add(null, Filter, identifiers) : null;

    public void OnSubscribed()
    {
    }

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> payload) =>
        _connection.Deliveries.Add(new OutgoingPublish(_connection, delivery, this), payload);

    /// <summary>The queue ends only with the session or its virtual host, and then the connection is closed anyway.</summary>
    public void OnEnded()
    {
    }

    public void OnRevoked(Problem problem) => _connection.Close(Refusals.Of(problem));
}
