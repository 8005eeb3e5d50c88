using RaftMQ.Broker.Streams;

namespace RaftMQ.Mqtt.Subscriptions;

/// <summary>
/// SUBSCRIBE and UNSUBSCRIBE, and this connection's copy of the session's subscriptions. Only the connection's reader changes the
/// copy, after each commit. The outbox matches each delivery against it.
/// </summary>
internal sealed class Filters(MqttConnection connection, Settlements settlements) : IDisposable
{
    /// <summary>The filters of one packet share their commits in groups of this size.</summary>
    private const int MaxAtOnce = 64;

    /// <summary>The memory of a subscription in a table, without its text.</summary>
    private const int FilterBytes = 160;

    /// <summary>The memory of the consumer of a shared subscription, or of an unfinished copy of retained messages.</summary>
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
    private readonly Lock _gate = new();
    private readonly Utf8Text _clientId = Utf8Text.Of(connection.Session.Caller.Login.ClientId!);

    // A topic is looked up among the filters without wildcards, and compared with each of the others.
    private readonly Dictionary<Utf8Text, SessionFilter> _exact = [];
    private readonly Dictionary<Utf8Text, SessionFilter> _withWildcards = [];
    private readonly Dictionary<Utf8Text, SharedSubscription> _shared = [];

    /// <summary>Copies the remaining retained messages of all subscriptions, one subscription after the other.</summary>
    private Task _copying = Task.CompletedTask;

    /// <summary>The sum of <see cref="BindingsOf"/>.</summary>
    private int _bindings;

    public bool HasShared => _shared.Count > 0;

    public IEnumerable<Subscription> SharedSubscriptions => _shared.Values.Select(shared => shared.Subscription);

    private MqttSession Session => connection.MqttSession;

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

    /// <exception cref="MqttException">The packet closes the connection.</exception>
    public async Task SubscribeAsync(SubscribePacket packet)
    {
        RequireValid(packet.Requests.Select(request => request.Filter));
        await connection.ReplyToEarlierAsync();

        // A message for a new filter can arrive before this node has the result, and would match no filter yet.
        connection.Deliveries.Hold(true);
        (ReasonCode[] codes, string? reason) = await ExecuteAsync(
            packet.Requests, request => request.Filter, request => SubscribeAsync(request, packet.SubscriptionIdentifier));
        ArrayBufferWriter<byte> reply = MqttConnection.Scratch;
        PacketWriter.SubAck(reply, connection.Version!.Value, packet.PacketId, codes, reason, connection.MaxBytesToClient);
        connection.SendOne(reply);
        connection.Deliveries.Hold(false);
    }

    /// <exception cref="MqttException">The packet closes the connection.</exception>
    public async Task UnsubscribeAsync(UnsubscribePacket packet)
    {
        RequireValid(packet.Filters);
        await connection.ReplyToEarlierAsync();
        (ReasonCode[] codes, string? reason) = await ExecuteAsync(packet.Filters, filter => filter, UnsubscribeAsync);
        ArrayBufferWriter<byte> reply = MqttConnection.Scratch;
        PacketWriter.UnsubAck(reply, connection.Version!.Value, packet.PacketId, codes, reason, connection.MaxBytesToClient);
        connection.SendOne(reply);
    }

    /// <summary>Combines the subscriptions that match a message of the session's queue [MQTT-3.3.4-2] [MQTT-3.3.4-4].</summary>
    /// <param name="publisher">See <see cref="MessageFlags.Publisher"/>.</param>
    /// <param name="identifiers">Gets the subscription identifiers.</param>
    /// <param name="wasSent">Whether an earlier connection may have sent the message.</param>
    /// <returns>Null if no subscription wants the message.</returns>
    public Grant? Match(Utf8Text topic, Utf8Text publisher, List<int> identifiers, bool wasSent)
    {
        bool isOwn = publisher == _clientId;
        Grant? grant = null;
        lock (_gate)
        {
            if (_exact.TryGetValue(topic, out SessionFilter exact) && !(exact.NoLocal && isOwn))
            {
                grant = Grant.Add(grant, exact, identifiers);
            }

            foreach (SessionFilter filter in _withWildcards.Values)
            {
                if (!(filter.NoLocal && isOwn) && MqttTopics.Matches(filter.Text.Bytes.Span, topic.Bytes.Span))
                {
                    grant = Grant.Add(grant, filter, identifiers);
                }
            }

            // A delivery that has begun is completed even after UNSUBSCRIBE [MQTT-3.10.4-3]. Otherwise the client keeps its id.
            return grant ?? (wasSent && !IsRouted(topic) ? new Grant(Qos: 2, RetainAsPublished: false) : null);
        }
    }

    /// <summary>Completes when no retained messages are being copied. The connection must have ended.</summary>
    public Task WhenIdleAsync() => _copying;

    public void Dispose() => _memory.Dispose();

    /// <summary>
    /// Whether the binding of a current subscription routes a topic to the session. A binding can match more topics than its
    /// filter does.
    /// </summary>
    private bool IsRouted(Utf8Text topic) => _exact.Keys.Concat(_withWildcards.Keys).Any(filter =>
        MqttTopics.IsRoutedBy(filter, topic));

    private static void RequireValid(IEnumerable<string> filters)
    {
        if (filters.Select(TopicFilter.Problem).FirstOrDefault(problem => problem is not null) is { } first)
        {
            throw MqttException.Malformed(first);
        }
    }

    /// <summary>
    /// Executes the items of a packet. Different filters are executed at the same time, and equal ones in order.
    /// </summary>
    /// <returns>The code of each item, and the reason of the first refusal.</returns>
    private async Task<(ReasonCode[] Codes, string? Reason)> ExecuteAsync<T>(
        IReadOnlyList<T> items, Func<T, string> filterOf, Func<T, Task<ReasonCode>> execute)
    {
        var codes = new ReasonCode[items.Count];
        string? reason = null;
        Dictionary<string, Task> running = [];
        Array.Fill(codes, ReasonCode.UnspecifiedError);

        // A client that has left gets no reply, so it must not keep the node busy with thousands of items.
        for (int i = 0; i < items.Count && (i < MaxAtOnce || !connection.IsDisconnected); i++)
        {
            if (running.Count == MaxAtOnce || running.ContainsKey(filterOf(items[i])))
            {
                await Task.WhenAll(running.Values);
                await TimeSlices.YieldAsync();
                running.Clear();
            }

            running.Add(filterOf(items[i]), ExecuteOneAsync(i));
        }

        await Task.WhenAll(running.Values);
        return (codes, connection.ReasonIfWanted(reason));

        async Task ExecuteOneAsync(int index)
        {
            try
            {
                codes[index] = await execute(items[index]);
            }
            catch (Exception error) when (Refusals.Of(error) is { } refusal && !Refusals.EndsConnection(refusal))
            {
                // A client without credentials is not told about permissions; the standard has 0x80 for that (§3.9.3).
                connection.Record(refusal);
                bool isHidden = refusal.Code == ReasonCode.NotAuthorized && !connection.HasCredentials;
                codes[index] = isHidden ? ReasonCode.UnspecifiedError : refusal.Code;
                reason ??= isHidden ? null : refusal.Message;
            }
        }
    }

    private async Task<ReasonCode> SubscribeAsync(SubscriptionRequest request, int identifier)
    {
        var filter = new SessionFilter(Utf8Text.Of(request.Filter), request.Qos)
        {
            NoLocal = request.NoLocal,
            RetainAsPublished = request.RetainAsPublished,
            Identifier = identifier,
        };
        int maxBytes = filter.IsShared ? SessionFilter.MaxSharedBytes : byte.MaxValue;
        if (filter.Text.Bytes.Length > maxBytes)
        {
            throw new MqttException(ReasonCode.TopicFilterInvalid, $"the topic filter has more than {maxBytes} bytes");
        }

        RequireRoom(filter);

        // With QoS 2, a message would have to wait for a member that may never return (§4.8.2).
        filter = filter.IsShared ? filter with { Qos = Math.Min(filter.Qos, 1) } : filter;
        FilterChanged changed = await Session.SubscribeAsync(filter);
        try
        {
            await AddAsync(filter);
        }
        catch (ProblemException)
        {
            await Session.UnsubscribeAsync(filter);
            throw;
        }

        bool wantsRetained = request.RetainHandling == RetainHandling.Always
            || (request.RetainHandling == RetainHandling.IfNew && !changed.Existed);
        if (wantsRetained && changed.RetainedBelow > 0
            && await Session.CopyRetainedAsync(filter, changed.RetainedBelow) is { } rest)
        {
            lock (_gate)
            {
                _copying = CopyMoreAsync(rest, earlier: _copying);
            }
        }

        return (ReasonCode)filter.Qos;
    }

    /// <summary>The filters of one group are checked before any of them is counted, so a group may exceed the limit.</summary>
    private void RequireRoom(SessionFilter filter)
    {
        int max = Math.Max(connection.Session.Limits.MaxBindings / SessionsInLimit, BindingsOfShared);
        lock (_gate)
        {
            if (_bindings + BindingsOf(filter) > max
                && !_shared.ContainsKey(filter.Text) && !TableOf(filter).ContainsKey(filter.Text))
            {
                throw new MqttException(
                    ReasonCode.QuotaExceeded,
                    $"a session may have {max} subscriptions, and a shared one counts as {BindingsOfShared}; "
                    + "use wildcards, or raise limits.maxBindings");
            }
        }
    }

    private async Task CopyMoreAsync(RetainedCursor rest, Task earlier)
    {
        _memory.Add(WorkerBytes);
        try
        {
            await earlier.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            await Session.CopyMoreRetainedAsync(rest);
        }
        catch (Exception error)
        {
            connection.OnError(error);
        }

        _memory.Release(WorkerBytes);
    }

    private async Task<ReasonCode> UnsubscribeAsync(string text)
    {
        var filter = new SessionFilter(Utf8Text.Of(text), Qos: 0);
        if (!TryRemove(filter, out SharedSubscription? shared))
        {
            return ReasonCode.NoSubscriptionExisted;
        }

        // The client still gets the shared messages that this node has, and acknowledges them.
        await (shared?.Subscription.CancelAsync() ?? ValueTask.CompletedTask);
        await Session.UnsubscribeAsync(filter);
        return ReasonCode.Success;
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

        await AddAsync(filter);
    }

    /// <summary>Adds or replaces a filter. A new shared subscription also needs a consumer.</summary>
    private async Task AddAsync(SessionFilter filter)
    {
        connection.Memory.IsEssential = true;
        SharedSubscription? started = null;
        lock (_gate)
        {
            if (!filter.IsShared)
            {
                Count(filter, TableOf(filter).Remove(filter.Text) ? 0 : 1);
                TableOf(filter).Add(filter.Text, filter);
            }
            else if (_shared.TryGetValue(filter.Text, out SharedSubscription? present))
            {
                present.Filter = filter;
            }
            else
            {
                started = new SharedSubscription(connection, settlements, filter);
            }
        }

        if (started is not null)
        {
            await started.StartAsync();
            lock (_gate)
            {
                _shared.Add(filter.Text, started);
                Count(filter, 1);
            }
        }
    }

    private bool TryRemove(SessionFilter filter, out SharedSubscription? shared)
    {
        lock (_gate)
        {
            bool existed = _shared.Remove(filter.Text, out shared) || TableOf(filter).Remove(filter.Text);
            Count(filter, existed ? -1 : 0);
            return existed;
        }
    }

    /// <param name="change">1 for a new filter, -1 for a removed one, otherwise 0.</param>
    private void Count(SessionFilter filter, int change)
    {
        _bindings += change * BindingsOf(filter);
        _memory.Add(Math.Max(change, 0) * BytesOf(filter));
        _memory.Release(Math.Max(-change, 0) * BytesOf(filter));
    }

    private static int BindingsOf(SessionFilter filter) =>
        filter.IsShared ? BindingsOfShared : 1 + (filter.Text.Bytes.Span.Count((byte)'/') / LevelsInBinding);

    private Dictionary<Utf8Text, SessionFilter> TableOf(SessionFilter filter) =>
        TopicFilter.HasWildcard(filter.Text.Bytes.Span) ? _withWildcards : _exact;

    private static int BytesOf(SessionFilter filter) =>
        FilterBytes + filter.Text.Bytes.Length + (filter.IsShared ? WorkerBytes : 0);
}

/// <summary>What the matching subscriptions together allow for a message.</summary>
internal readonly record struct Grant(int Qos, bool RetainAsPublished)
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
}
