namespace RaftMQ.Queues.Exchanges;

/// <summary>
/// The exchanges of all virtual hosts, and their bindings. A request removes only a bounded number of bindings. If a deleted
/// queue or exchange has more bindings, the object stays in memory, but cannot be found by name. Its bindings are then
/// <em>dead</em>: they route nothing, and later entries remove them.
/// </summary>
internal sealed class Topology(EngineMemory memory, EventEmitter events)
{
    /// <summary>The exchanges that each virtual host has from the beginning.</summary>
    private static readonly (string Name, ExchangeType Type)[] Predefined =
    [
        ("amq.direct", ExchangeType.Direct),
        ("amq.fanout", ExchangeType.Fanout),
        ("amq.topic", ExchangeType.Topic),
        ("amq.headers", ExchangeType.Headers),
        ("amq.match", ExchangeType.Headers),
    ];

    /// <summary>The maximum size of a binding id in a snapshot, in bytes.</summary>
    private const int NumberBytes = 5;

    /// <summary>The same for a <see cref="Binding.Maker"/>.</summary>
    private const int MakerBytes = 10;

    private readonly SortedDictionary<uint, Exchange> _exchanges = [];
    private readonly SortedDictionary<uint, Exchange> _deleted = [];
    private readonly Dictionary<(uint VirtualHost, Utf8Text Name), Exchange> _byName = [];
    private readonly SortedDictionary<uint, Binding> _bindings = [];
    private readonly Dictionary<Utf8Text, Binding> _byIdentity = [];
    private readonly PairSet _exchangesByHost = new(memory.Indexes);
    private readonly PairSet _bindingsByHost = new(memory.Indexes);
    private readonly PairSet _bindingsByMaker = new(memory.Indexes);

    /// <summary>The bindings of the members of each shared subscription, by the name of its queue and by their ids.</summary>
    private readonly Dictionary<QueueName, SortedDictionary<uint, Binding>> _members = [];

    private long _removedBytes;

    /// <summary>
    /// The maximum total <see cref="Footprint"/> of the bindings that one request removes. This is about 5,000 ordinary bindings.
    /// Only tests lower the budget, to at least <see cref="Footprint.Binding"/>.
    /// </summary>
    public int RemovalBudgetBytes { get; set; } = 4 * 1024 * 1024;

    /// <summary>
    /// Called after an exchange was deleted, whatever the reason. The callback may change the exchange, which is not part of the
    /// hash at that moment.
    /// </summary>
    public Action<Exchange>? OnDeleted { get; set; }

    /// <summary>Called with the name of the queue of a shared subscription that has lost its last member.</summary>
    public Action<QueueName>? OnLastMemberLeft { get; set; }

    /// <summary>Whether the current request may remove more bindings.</summary>
    public bool MayRemove => _removedBytes < RemovalBudgetBytes;

    /// <summary>The bindings that make sessions members of a shared subscription, by id. Some may be dead.</summary>
    public IEnumerable<Binding> MembersOf(QueueName shared) => _members.TryGetValue(shared, out var all) ? all.Values : [];

    /// <summary>The first deleted exchange that still has dead bindings, or null.</summary>
    public Exchange? FirstDeleted => _deleted.Count == 0 ? null : _deleted.Values.First();

    /// <summary>The deleted exchanges that still have dead bindings, sorted by id.</summary>
    public IReadOnlyCollection<Exchange> Deleted => _deleted.Values;

    /// <summary>All exchanges, sorted by id.</summary>
    public IReadOnlyCollection<Exchange> Exchanges => _exchanges.Values;

    /// <summary>All bindings, sorted by id.</summary>
    public IReadOnlyCollection<Binding> Bindings => _bindings.Values;

    /// <summary>Where the search for the next exchange id begins.</summary>
    public uint NextExchange { get; set; } = 1;

    /// <summary>Where the search for the next binding id begins.</summary>
    public uint NextBinding { get; set; } = 1;

    /// <summary>A counter that increases with each change. The route cache uses it to detect changes.</summary>
    public ulong Version { get; private set; }

    public ulong Hash { get; private set; }

    /// <summary>
    /// The running total of the <see cref="Limits.Work"/> steps of all changes in this process. The total is not replicated, so
    /// only the difference between two readings is meaningful.
    /// </summary>
    public long Work { get; private set; }

    /// <summary>Whether the name is reserved for predefined exchanges.</summary>
    public static bool IsPredefined(Utf8Text exchange) => exchange.IsEmpty || exchange.Bytes.Span.StartsWith("amq."u8);

    public Exchange? Find(uint virtualHost, Utf8Text name) => _byName.GetValueOrDefault((virtualHost, name));

    public Exchange? Find(uint id) => _exchanges.GetValueOrDefault(id);

    public Binding? Find(Utf8Text identity) => _byIdentity.GetValueOrDefault(identity);

    /// <summary>Takes the smallest index that has all bindings of a query.</summary>
    /// <param name="queue">The queue that the query names as its target, if that exists.</param>
    public IReadOnlyCollection<Binding> CandidatesOf(BindingQuery query, Queue? queue)
    {
        if (query.Id is { } id)
        {
            return _bindings.TryGetValue(id, out Binding? found) ? [found] : [];
        }

        Exchange? source = query.Source is { } from ? Find(query.VirtualHost, from) : null;
        Exchange? exchange = query.Target is (var to, true) ? Find(query.VirtualHost, to) : null;
        uint? target = queue?.Id ?? exchange?.Id;
        if ((query.Source is not null && source is null) || (query.Target is not null && target is null))
        {
            return [];
        }

        if (query.PlainKey is { } key)
        {
            var plain = new BindingRecord(Id: 0, source!.Id, queue is null, target!.Value, key, Arguments: default);
            return Find(plain.Identity()) is { } found ? [found] : [];
        }

        IReadOnlyCollection<Binding>?[] indexes = [source?.Outgoing, queue?.Bindings, exchange?.Incoming, Bindings];
        return indexes.OfType<IReadOnlyCollection<Binding>>().MinBy(index => index.Count)!;
    }

    public Exchange? FirstExchangeOf(VirtualHostState host) =>
        _exchangesByHost.TryGetWithin(host.Id, 0, out Pair pair) ? _exchanges[(uint)pair.Second] : null;

    public IEnumerable<Exchange> ExchangesOf(uint virtualHost) =>
        _exchangesByHost.SecondsOf(virtualHost).Select(id => _exchanges[(uint)id]);

    public Binding? FirstBindingOf(VirtualHostState host) =>
        _bindingsByHost.TryGetWithin(host.Id, 0, out Pair pair) ? _bindings[(uint)pair.Second] : null;

    public IEnumerable<Binding> BindingsOfMaker(ulong user) => _bindingsByMaker.SecondsOf(user).Select(id => _bindings[(uint)id]);

    public uint FreeExchange => Collections.FreeId(NextExchange, _exchanges.ContainsKey);

    public uint FreeBinding => Collections.FreeId(NextBinding, _bindings.ContainsKey);

    public void AddPredefined(VirtualHostState host)
    {
        foreach ((string name, ExchangeType type) in Predefined)
        {
            var exchange = new Exchange(FreeExchange, host, Utf8Text.Of(name), new ExchangeSettings(type) { Durable = true });
            NextExchange = exchange.Id + 1;
            Add(exchange);
        }
    }

    public void Add(Exchange exchange)
    {
        _exchanges.Add(exchange.Id, exchange);
        if (exchange.IsDeleted)
        {
            _deleted.Add(exchange.Id, exchange);
        }
        else
        {
            _byName.Add((exchange.VirtualHost, exchange.Name), exchange);
        }

        _exchangesByHost.Add(exchange.VirtualHost, exchange.Id);
        Count(exchange, 1);
    }

    public void Add(Binding binding)
    {
        _bindings.Add(binding.Id, binding);
        _byIdentity.Add(binding.Identity, binding);
        binding.Source.Outgoing.Add(binding);
        binding.Source.Index.Add(binding);
        IncomingOf(binding).Add(binding);
        _bindingsByHost.Add(binding.Source.VirtualHost, binding.Id);
        if (binding.Maker != 0)
        {
            _bindingsByMaker.Add(binding.Maker, binding.Id);
        }

        IndexFilter(binding, 1);
        Count(binding, 1);
    }

    /// <summary>Removes a binding. Also deletes an auto-delete source exchange that has lost its last binding.</summary>
    public void Remove(Binding binding)
    {
        Unlink(binding);
        if (IsUnused(binding.Source))
        {
            Remove(binding.Source, EventCause.LastBindingRemoved);
        }
    }

    /// <summary>
    /// Invalidates the route cache. Call after a policy has changed: the policy may apply to the default exchange.
    /// </summary>
    public void ForgetRoutes() => Version++;

    public void SetPolicy(Exchange exchange, Policy? policy) => Change(exchange, policy, exchange.Muted);

    public void Change(Exchange exchange, Policy? policy, uint muted)
    {
        Count(exchange, -1);
        (exchange.Policy, exchange.Muted) = (policy, muted);
        Count(exchange, 1);
    }

    /// <summary>Gives the next request its budget for removing bindings.</summary>
    public void BeginRequest() => _removedBytes = 0;

    /// <summary>Removes the bindings of a deleted queue, unless they exceed the budget.</summary>
    public void RemoveBindings(Queue queue)
    {
        foreach (Binding binding in AllOrNone(queue.Bindings) ?? [])
        {
            RemoveIfThere(binding);
        }
    }

    /// <summary>Removes dead bindings, the oldest first, until the budget is spent.</summary>
    public void RemoveDead(IEnumerable<Binding> bindings)
    {
        Binding[] oldest = [.. bindings.OrderBy(binding => binding.Id).Take(RemovalBudgetBytes / Footprint.Binding)];
        foreach (Binding binding in oldest.TakeWhile(_ => MayRemove))
        {
            RemoveIfThere(binding);
        }
    }

    /// <summary>Deletes an exchange with its bindings, and the auto-delete exchanges that lose their last binding.</summary>
    public void Remove(Exchange exchange, EventCause cause = EventCause.None)
    {
        var waiting = new Queue<Exchange>([exchange]);
        while (waiting.TryDequeue(out Exchange? next))
        {
            if (!_exchanges.Remove(next.Id))
            {
                continue;
            }

            if (!_deleted.Remove(next.Id))
            {
                _byName.RemoveAndShrink((next.VirtualHost, next.Name));
                events.OnDeleted(next, next == exchange ? cause : EventCause.LastBindingRemoved);
            }

            _exchangesByHost.Remove(next.VirtualHost, next.Id);
            Count(next, -1);
            next.IsDeleted = true;
            OnDeleted?.Invoke(next);
            Binding[]? bindings = AllOrNone(next.Bindings);
            if (bindings is null)
            {
                Add(next);
            }

            foreach (Binding binding in bindings ?? [])
            {
                Unlink(binding);
                if (IsUnused(binding.Source))
                {
                    waiting.Enqueue(binding.Source);
                }
            }
        }
    }

    public ulong ComputeHash()
    {
        ulong hash = 0;
        foreach (Exchange exchange in _exchanges.Values)
        {
            hash += HashOf(exchange, out _);
        }

        foreach (Binding binding in _bindings.Values)
        {
            hash += HashOf(binding);
        }

        return hash;
    }

    /// <summary>Adds an exchange to the hash and to the usage of its virtual host (1), or subtracts it (−1).</summary>
    public void Count(Exchange exchange, int sign)
    {
        exchange.Host.Count(Resource.Exchanges, IsPredefined(exchange.Name) ? 0 : sign);
        Count(exchange.Host, HashOf(exchange, out int bytes), exchange.MemoryBytes, bytes, sign);
    }

    public static ulong HashOfBinding(uint id, Utf8Text identity, ulong maker) =>
        RecordHash.OfBytes(HashSeeds.Of(HashSeeds.Binding, id) ^ (long)maker, identity.Bytes.Span);

    private static bool IsUnused(Exchange exchange) => exchange.Settings.AutoDelete && exchange.Outgoing.Count == 0;

    /// <summary>
    /// Returns the bindings to remove, sorted by id. Returns null if they are too many for one request. The bindings then stay
    /// without routing anything, until later entries remove them.
    /// </summary>
    private Binding[]? AllOrNone(IEnumerable<Binding> bindings)
    {
        long bytes = _removedBytes;
        if (bindings.Any(binding => (bytes += binding.MemoryBytes) > RemovalBudgetBytes))
        {
            // The bindings stay in memory but must no longer route messages, so invalidate the route cache.
            Version++;
            return null;
        }

        return [.. bindings.OrderBy(binding => binding.Id)];
    }

    /// <summary>
    /// Removes a binding if it still exists. Removing an earlier binding can delete an auto-delete exchange, and this binding
    /// with it.
    /// </summary>
    private void RemoveIfThere(Binding binding)
    {
        if (_bindings.ContainsKey(binding.Id))
        {
            Remove(binding);
        }
    }

    private static HashSet<Binding> IncomingOf(Binding binding) => binding.Queue?.Bindings ?? binding.Exchange!.Incoming;

    /// <summary>Removes a binding, without deleting an auto-delete exchange that becomes unused.</summary>
    public void Unlink(Binding binding)
    {
        events.OnUnbound(binding);
        _removedBytes += binding.MemoryBytes;
        _bindings.Remove(binding.Id);
        _byIdentity.RemoveAndShrink(binding.Identity);
        binding.Source.Outgoing.RemoveAndShrink(binding);
        binding.Source.Index.Remove(binding);
        IncomingOf(binding).RemoveAndShrink(binding);
        _bindingsByHost.Remove(binding.Source.VirtualHost, binding.Id);
        if (binding.Maker != 0)
        {
            _bindingsByMaker.Remove(binding.Maker, binding.Id);
        }

        IndexFilter(binding, -1);
        Count(binding, -1);
    }

    /// <summary>Adds the subscription of an MQTT session to the derived tables (1), or removes it (−1).</summary>
    private void IndexFilter(Binding binding, int sign)
    {
        if (binding.Queue is not { Role: QueueRole.Session } session)
        {
            return;
        }

        // A subscription that is being replaced has its successor in the table already. The key of the table must not keep the
        // arguments of the former binding in memory.
        SessionFilter filter = binding.Filter = SessionFilter.Of(binding.Arguments);
        if (sign > 0 || session.Filters[filter.Text] == binding)
        {
            session.Filters.RemoveAndShrink(filter.Text);
        }

        if (sign > 0)
        {
            session.Filters.Add(filter.Text, binding);
        }

        if (filter.IsShared)
        {
            IndexMember(filter.SharedQueue(session.Host.Id), binding, sign);
        }
    }

    private void IndexMember(QueueName shared, Binding binding, int sign)
    {
        if (!_members.TryGetValue(shared, out SortedDictionary<uint, Binding>? members))
        {
            _members.Add(shared, members = []);
        }

        if (sign > 0)
        {
            members.Add(binding.Id, binding);
        }
        else if (members.Remove(binding.Id) && members.Count == 0)
        {
            _members.RemoveAndShrink(shared);
            OnLastMemberLeft?.Invoke(shared);
        }
    }

    private void Count(Binding binding, int sign)
    {
        binding.Source.Host.Count(Resource.Bindings, sign * binding.Amount);
        Work += binding.Words * Limits.Work.Comparison;
        int snapshotBytes = NumberBytes + binding.Identity.Bytes.Length + (binding.Maker == 0 ? 0 : MakerBytes);
        Count(binding.Source.Host, HashOf(binding), binding.MemoryBytes, snapshotBytes, sign);
    }

    private void Count(VirtualHostState host, ulong hash, int memoryBytes, int snapshotBytes, int sign)
    {
        Version++;
        Work += Limits.Work.Definition + (snapshotBytes / Limits.Work.BytesPerStep);
        Hash += (ulong)sign * hash;
        host.CountSize(sign * memoryBytes, sign * snapshotBytes);
    }

    private static ulong HashOf(Exchange exchange, out int bytes)
    {
        var writer = new PayloadWriter();
        exchange.Write(writer, exchange.IsDeleted, exchange.Policy, exchange.Muted);
        bytes = writer.Count;
        return RecordHash.OfBytes(HashSeeds.Of(HashSeeds.Exchange, 0), writer.Written.Span);
    }

    private static ulong HashOf(Binding binding) => HashOfBinding(binding.Id, binding.Identity, binding.Maker);
}
