using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues.State;

/// <summary>The exchanges of all virtual hosts, and their bindings.</summary>
internal sealed class Topology(EngineMemory memory)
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

    /// <summary>What an exchange and a binding take at most, with their places in lists.</summary>
    private const long ExchangeMemoryBytes = 1_200;
    private const long BindingMemoryBytes = 600;

    /// <summary>What a word or an argument of a binding takes at most in an index.</summary>
    private const long PartMemoryBytes = 130;

    private readonly SortedDictionary<uint, Exchange> _exchanges = [];
    private readonly Dictionary<(uint VirtualHost, Utf8Text Name), Exchange> _byName = [];
    private readonly SortedDictionary<uint, Binding> _bindings = [];
    private readonly Dictionary<Utf8Text, Binding> _byIdentity = [];
    private readonly PairSet _exchangesByHost = new(memory.Indexes);
    private readonly PairSet _bindingsByHost = new(memory.Indexes);
    private long _bindingParts;

    /// <summary>In the order of their numbers.</summary>
    public IReadOnlyCollection<Exchange> Exchanges => _exchanges.Values;

    /// <summary>In the order of their numbers.</summary>
    public IReadOnlyCollection<Binding> Bindings => _bindings.Values;

    /// <summary>The number of the next exchange. Numbers are never used again.</summary>
    public uint NextExchange { get; set; } = 1;

    /// <summary>The number of the next binding.</summary>
    public uint NextBinding { get; set; } = 1;

    /// <summary>Rises with each change.</summary>
    public ulong Version { get; private set; }

    /// <summary>The sum of the hashes of all exchanges and bindings.</summary>
    public ulong Hash { get; private set; }

    /// <summary>The bytes of all of them in a snapshot.</summary>
    public long EncodedBytes { get; private set; }

    /// <summary>About how many bytes of memory they take, rather more than less.</summary>
    public long MemoryBytes =>
        (_exchanges.Count * ExchangeMemoryBytes) + (_bindings.Count * BindingMemoryBytes) + (_bindingParts * PartMemoryBytes)
        + (4 * EncodedBytes);

    /// <summary>Whether an exchange of this name exists from the beginning.</summary>
    public static bool IsPredefined(Utf8Text exchange) => exchange.IsEmpty || exchange.Bytes.Span.StartsWith("amq."u8);

    public Exchange? Find(uint virtualHost, Utf8Text name) => _byName.GetValueOrDefault((virtualHost, name));

    public Exchange? Find(uint number) => _exchanges.GetValueOrDefault(number);

    /// <summary>An equal binding, or null.</summary>
    public Binding? Find(Utf8Text identity) => _byIdentity.GetValueOrDefault(identity);

    /// <summary>The oldest exchange of a virtual host, or null.</summary>
    public Exchange? FirstExchangeOf(VirtualHostState host) =>
        _exchangesByHost.TryGetWithin(host.Number, 0, out Pair pair) ? _exchanges[(uint)pair.Second] : null;

    /// <summary>The oldest binding of a virtual host, or null.</summary>
    public Binding? FirstBindingOf(VirtualHostState host) =>
        _bindingsByHost.TryGetWithin(host.Number, 0, out Pair pair) ? _bindings[(uint)pair.Second] : null;

    /// <summary>Adds the predefined exchanges of a new virtual host.</summary>
    public void AddPredefined(VirtualHostState host)
    {
        foreach ((string name, ExchangeType type) in Predefined)
        {
            Add(new Exchange(NextExchange++, host, Utf8Text.Of(name), new ExchangeSettings(type)));
        }
    }

    public void Add(Exchange exchange)
    {
        _exchanges.Add(exchange.Number, exchange);
        _byName.Add((exchange.VirtualHost, exchange.Name), exchange);
        _exchangesByHost.Add(exchange.VirtualHost, exchange.Number);
        Count(exchange, 1);
    }

    public void Add(Binding binding)
    {
        _bindings.Add(binding.Number, binding);
        _byIdentity.Add(binding.Identity, binding);
        binding.Source.Outgoing.Add(binding);
        binding.Source.Index.Add(binding);
        IncomingOf(binding).Add(binding);
        _bindingsByHost.Add(binding.Source.VirtualHost, binding.Number);
        Count(binding, 1);
    }

    /// <summary>
    /// Removes a binding, and then its exchange if that is deleted with its last one.
    /// </summary>
    public void Remove(Binding binding)
    {
        Unlink(binding);
        if (IsUnused(binding.Source))
        {
            Remove(binding.Source);
        }
    }

    /// <summary>Removes an exchange with its bindings, and others that lose their last
    /// one.</summary>
    public void Remove(Exchange exchange)
    {
        var waiting = new Queue<Exchange>([exchange]);
        while (waiting.TryDequeue(out Exchange? next))
        {
            if (!_exchanges.Remove(next.Number))
            {
                continue;
            }

            _byName.Remove((next.VirtualHost, next.Name));
            _exchangesByHost.Remove(next.VirtualHost, next.Number);
            Count(next, -1);
            foreach (Binding binding in next.Outgoing.Union(next.Incoming).ToArray())
            {
                Unlink(binding);
                if (IsUnused(binding.Source))
                {
                    waiting.Enqueue(binding.Source);
                }
            }
        }
    }

    /// <summary>Recalculates the hash.</summary>
    public ulong ComputeHash()
    {
        ulong hash = 0;
        foreach (Exchange exchange in _exchanges.Values)
        {
            hash += HashOf(exchange, out _);
        }

        foreach (Binding binding in _bindings.Values)
        {
            hash += HashOf(binding, out _);
        }

        return hash;
    }

    private static bool IsUnused(Exchange exchange) => exchange.Settings.AutoDelete && exchange.Outgoing.Count == 0;

    private static HashSet<Binding> IncomingOf(Binding binding) => binding.Queue?.Bindings ?? binding.Exchange!.Incoming;

    /// <summary>Removes a binding and nothing else.</summary>
    public void Unlink(Binding binding)
    {
        _bindings.Remove(binding.Number);
        _byIdentity.Remove(binding.Identity);
        binding.Source.Outgoing.Remove(binding);
        binding.Source.Index.Remove(binding);
        IncomingOf(binding).Remove(binding);
        _bindingsByHost.Remove(binding.Source.VirtualHost, binding.Number);
        Count(binding, -1);
    }

    private void Count(Exchange exchange, int sign)
    {
        exchange.Host.Count(Resource.Exchanges, IsPredefined(exchange.Name) ? 0 : sign);
        Count(HashOf(exchange, out int bytes), bytes, sign);
    }

    private void Count(Binding binding, int sign)
    {
        binding.Source.Host.Count(Resource.Bindings, sign);
        _bindingParts += sign * Bind.PartsOf(binding.RoutingKey, binding.Arguments);
        Count(HashOf(binding, out int bytes), bytes, sign);
    }

    private void Count(ulong hash, int bytes, int sign)
    {
        Version++;
        Hash += (ulong)sign * hash;
        EncodedBytes += sign * bytes;
    }

    private static ulong HashOf(Exchange exchange, out int bytes)
    {
        var writer = new PayloadWriter();
        exchange.Write(writer);
        bytes = writer.Count;
        return RecordHash.OfBytes(Identity.Of(Identity.Exchange, 0), writer.Written.Span);
    }

    private static ulong HashOf(Binding binding, out int bytes)
    {
        var writer = new PayloadWriter();
        binding.Write(writer);
        bytes = writer.Count;
        return RecordHash.OfBytes(Identity.Of(Identity.Binding, 0), writer.Written.Span);
    }
}
