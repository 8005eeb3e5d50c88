namespace RaftMQ.Queues.Routing;

/// <summary>The result of routing a message.</summary>
/// <param name="HasExchange">False if the exchange does not exist.</param>
/// <param name="Steps">The work of the search, even if the result was cached. A value above the budget means that the search was
/// aborted and found no queue.</param>
/// <param name="NeedsHeaders">Whether the route depends on headers that are not known. Then no queue is returned.</param>
/// <param name="DelayMs">How long the delay queues on the route hold the message; 0 if the route has none.</param>
internal readonly record struct Route(bool HasExchange, long Steps, bool NeedsHeaders = false, long DelayMs = 0)
{
    /// <summary>
    /// The bindings of MQTT sessions whose filters match the topic of the message, by the ids of their queues and then by their
    /// own. A session on the route has none if only its binding matches. Null if there was no search.
    /// </summary>
    public Binding[]? Subscriptions { get; init; }
}

/// <summary>The parts of a published message or a dead letter that decide its route.</summary>
/// <param name="Properties">The properties in AMQP's encoding; null if they are not known.</param>
/// <param name="HasMoreKeys">Whether the headers CC and BCC are routing keys, too.</param>
/// <param name="DeadLetter">The origin of a dead letter or a due message; otherwise null. Headers exchanges also match the death
/// headers of this origin.</param>
internal readonly record struct Envelope(
    uint VirtualHost, Utf8Text Exchange, Utf8Text RoutingKey, ReadOnlyMemory<byte>? Properties, bool HasMoreKeys,
    Origin? DeadLetter = null)
{
    /// <summary>Whether the route ends at a delayed exchange if the message has a delay.</summary>
    public bool MayWait { get; init; }

    /// <inheritdoc cref="Publish.DelayMs"/>
    public long DelayMs { get; init; }

    /// <summary>The time until <see cref="Publish.DeliveryTimeMs"/>. It does not replace a longer delay.</summary>
    public long MinDelayMs { get; init; }
}

/// <summary>
/// Finds the queues that get a message. Most messages have a routing key that was used before, so the results are cached until an
/// exchange or binding changes. Results that depend on headers or on the delay are not cached.
/// </summary>
internal sealed class Router(EngineState state)
{
    /// <summary>The size at which the cache is emptied: about 10,000 short routes.</summary>
    private const int MaxCacheBytes = 2 * 1024 * 1024;

    /// <summary>The memory of a cached route, without its routing key and its queues.</summary>
    private const int RouteBytes = 180;

    private static readonly Comparison<Queue> ById = (a, b) => a.Id.CompareTo(b.Id);

    private readonly Dictionary<(uint Exchange, Utf8Text RoutingKey, bool MayWait), Found> _cache = [];

    /// <summary>The bindings of sessions that the current search has followed.</summary>
    private readonly List<Binding> _ofSessions = [];
    private long _cacheBytes;
    private ulong _version;

    /// <summary>Adds the queues that get a message to a list, sorted by id.</summary>
    /// <param name="budget">Aborts the search sooner than the limit of a request does.</param>
    public Route Find(in Envelope envelope, List<Queue> queues, long budget = long.MaxValue)
    {
        if (envelope is { Exchange.IsEmpty: true, HasMoreKeys: false })
        {
            if (state.Queues.Find(new QueueName(envelope.RoutingKey.Bytes, envelope.VirtualHost)) is
                { Traits.IsAddressable: true } queue)
            {
                queues.Add(queue);
            }

            return new Route(HasExchange: true, Steps: 0);
        }

        Exchange? first = state.Topology.Find(envelope.VirtualHost, envelope.Exchange);
        if (first is null && !envelope.Exchange.IsEmpty)
        {
            return default;
        }

        DropStaleRoutes();
        (long maxSteps, bool needsHeaders, long delayMs) = (Math.Min(budget, state.Limits.MaxWorkPerRequest), false, 0);
        if (envelope.HasMoreKeys || !_cache.TryGetValue((first!.Id, envelope.RoutingKey, envelope.MayWait), out Found found))
        {
            var search = new RouteSearch(envelope, maxSteps, state.Features);
            Queue[] all = first is null ? FindByName(envelope.VirtualHost, search) : Search(first, search);
            found = new Found(all, TakeSubscriptions(envelope.RoutingKey), search.Steps);
            needsHeaders = search.HasReadHeaders && envelope.Properties is null && found.Steps <= maxSteps;
            delayMs = search.DelayMs ?? 0;
            if (!search.HasReadHeaders && found.Steps <= maxSteps)
            {
                _cache.Add((first!.Id, envelope.RoutingKey.Copy(), envelope.MayWait), found);
                int references = found.Queues.Length + found.Subscriptions.Length;
                _cacheBytes += RouteBytes + envelope.RoutingKey.Bytes.Length + (references * sizeof(long));
            }
        }

        // For an aborted search, report the budget plus one. The exact count depends on the order of the bindings, which may
        // differ between nodes.
        queues.AddRange(found.Steps <= maxSteps && !needsHeaders ? found.Queues : []);
        return new Route(HasExchange: true, Math.Min(found.Steps, maxSteps + 1), needsHeaders, delayMs)
        {
            Subscriptions = found.Subscriptions,
        };
    }

    public void DropStaleRoutes()
    {
        if (_version != state.Topology.Version || _cacheBytes > MaxCacheBytes)
        {
            _cache.Clear();
            (_cacheBytes, _version) = (0, state.Topology.Version);
        }
    }

    private static Queue[] InOrder(HashSet<Queue> queues)
    {
        Queue[] sorted = [.. queues];
        Array.Sort(sorted, ById);
        return sorted;
    }

    /// <summary>A binding matches more than its filter, and also the further routing keys of a message.</summary>
    private Binding[] TakeSubscriptions(Utf8Text routingKey)
    {
        if (_ofSessions.Count == 0)
        {
            return [];
        }

        Utf8Text topic = MqttTopics.SwapSeparators(routingKey);
        _ofSessions.RemoveAll(each => each.Filter.IsShared || !MqttTopics.Matches(each.Filter.Text.Bytes.Span, topic.Bytes.Span));
        _ofSessions.Sort(static (one, other) => (one.TargetId, one.Id).CompareTo((other.TargetId, other.Id)));
        Binding[] subscriptions = [.. _ofSessions];
        _ofSessions.Clear();
        return subscriptions;
    }

    /// <summary>Routes through the default exchange with several routing keys.</summary>
    private Queue[] FindByName(uint virtualHost, RouteSearch search)
    {
        search.TrySpend(search.RoutingKeys.Count * Work.Visit);
        IEnumerable<Queue?> named = search.RoutingKeys.Select(key => state.Queues.Find(new QueueName(key.Bytes, virtualHost)));
        return InOrder([.. named.OfType<Queue>().Where(queue => queue.Traits.IsAddressable)]);
    }

    private Queue[] Search(Exchange first, RouteSearch search)
    {
        var queues = new HashSet<Queue>();
        var seen = new HashSet<Exchange> { first };
        var waiting = new Queue<Exchange>([first]);
        while (waiting.TryDequeue(out Exchange? exchange))
        {
            // Only a virtual host that is being deleted has a delayed exchange without its delay queue.
            if (exchange.Settings.IsDelayed && search.MustWait() && state.Queues.Find(exchange.DelayQueue) is { } delayQueue)
            {
                queues.Add(delayQueue);
                continue;
            }

            if (!search.TryFindBindings(exchange))
            {
                return [];
            }

            search.Found.RemoveAll(static binding => binding.IsDead);
            foreach (Binding binding in search.Found)
            {
                if (binding.Queue is { } queue)
                {
                    queues.Add(queue);
                    if (queue.Claim is not null)
                    {
                        _ofSessions.Add(binding);
                    }
                }
                else if (seen.Add(binding.Exchange!))
                {
                    waiting.Enqueue(binding.Exchange!);
                }
            }

            if (search.Found.Count == 0 && AlternateOf(exchange, search) is { } alternate && seen.Add(alternate))
            {
                waiting.Enqueue(alternate);
            }
        }

        return InOrder(queues);
    }

    /// <summary>
    /// Finds the alternate exchange of an exchange, or null. If the alternate is the default exchange, which has no bindings, the
    /// result is the alternate that a policy gives to the default exchange.
    /// </summary>
    private Exchange? AlternateOf(Exchange exchange, RouteSearch search)
    {
        long steps = 0;
        Utf8Text? name = exchange.Alternate is { IsEmpty: true }
            ? state.Policies.OfDefaultExchange(exchange.VirtualHost, ref steps)?.Alternate
            : exchange.Alternate;
        search.TrySpend(steps);
        return name is { } found ? state.Topology.Find(exchange.VirtualHost, found) : null;
    }

    private readonly record struct Found(Queue[] Queues, Binding[] Subscriptions, long Steps);
}
