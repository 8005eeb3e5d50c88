using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Simulation.Cluster;

/// <summary>The ways in which a few small requests can cause much work or need much memory.</summary>
internal enum HostileShape
{
    /// <summary>One exchange routes to many queues.</summary>
    FanOut,

    /// <summary>Many exchanges are bound in a cycle, and each exchange also routes to a queue.</summary>
    Chain,

    /// <summary>Layers of queues. Each queue dead-letters its messages at once, to all queues of the next layer.</summary>
    DeadLetterLayers,

    /// <summary>Like <see cref="DeadLetterLayers"/>, but the last layer dead-letters to the first layer.</summary>
    DeadLetterCycle,

    /// <summary>Many bindings with many arguments, all of which must be compared.</summary>
    Headers,

    /// <summary>Many topic patterns full of wildcards, and routing keys with many words.</summary>
    Wildcards,

    /// <summary>
    /// Many bindings of a consistent-hash exchange that hashes a long header, so no route is cached. A deleted queue has left its
    /// bindings among them.
    /// </summary>
    ConsistentHash,

    /// <summary>Like <see cref="ConsistentHash"/>, with a modulus-hash exchange, which hashes the routing key.</summary>
    ModulusHash,

    /// <summary>Many delayed exchanges hold each message, and all route it to the same queues, of which some are full.</summary>
    DelayedExchanges,
}

/// <summary>
/// A random topology in one virtual host that is built to be expensive (see <see cref="HostileShape"/>), and messages to publish
/// into the topology. The engine tests use large topologies; the simulator uses small topologies. Messages may be delayed, and
/// may have ids and long routing keys that never repeat.
/// </summary>
internal sealed class HostileTopology
{
    private const string Entrance = "hostile";

    private readonly RandomSource _random;
    private readonly uint _host;
    private readonly bool _hasDelays;
    private readonly bool _hasUniqueKeys;
    private readonly bool _hasIds;
    private readonly List<IOperation> _declarations = [];
    private readonly ReadOnlyMemory<byte> _properties;
    private int _published;

    /// <param name="size">The approximate number of queues or bindings, at least 4.</param>
    /// <param name="host">The id of the virtual host.</param>
    public HostileTopology(RandomSource random, HostileShape shape, int size, uint host)
    {
        (_random, _host, Shape) = (random, host, shape);
        (_hasDelays, _hasUniqueKeys, _hasIds) = (random.Percent(30), random.Percent(50), random.Percent(25));
        switch (shape)
        {
            case HostileShape.FanOut:
                AddLayers(layers: 1, width: size, isCycle: false);
                break;
            case HostileShape.Chain:
                AddChain(size);
                break;
            case HostileShape.DeadLetterLayers or HostileShape.DeadLetterCycle:
                int width = Math.Clamp(size / 3, 2, 16);
                AddLayers(Math.Clamp(size / width, 2, 7), width, isCycle: shape == HostileShape.DeadLetterCycle);
                break;
            case HostileShape.Headers:
                _properties = AddHeaders(bindings: Math.Max(4, size / 50), arguments: Math.Min(size, 1_500));
                break;
            case HostileShape.Wildcards:
                AddWildcards(size);
                break;
            case HostileShape.ConsistentHash or HostileShape.ModulusHash:
                _properties = AddHashes(size);
                break;
            case HostileShape.DelayedExchanges:
                _properties = AddDelayedExchanges(exchanges: Math.Max(2, size / 30), queues: Math.Clamp(size / 2, 2, 30));
                break;
        }
    }

    public HostileShape Shape { get; }

    /// <summary>The operations that build the topology, in order. Each operation is idempotent.</summary>
    public IReadOnlyList<IOperation> Declarations => _declarations;

    public IEnumerable<QueueName> Queues => _declarations.OfType<DeclareQueue>().Select(declare => declare.Queue)
        .Except(_declarations.OfType<DeleteQueue>().Select(delete => delete.Queue));

    public Publish NextPublish(ReadOnlyMemory<byte> body)
    {
        _published++;
        string key = Shape == HostileShape.Wildcards ? Words("a", "b") : "key";
        key = _hasUniqueKeys ? $"{key}.{_published}".PadRight(200, '-') : key;
        return new Publish(
            new MessageContent(Utf8Text.Of(Entrance).Bytes, Utf8Text.Of(key).Bytes, body) { Properties = _properties })
        {
            VirtualHost = _host,
            DelayMs = _hasDelays ? _random.Between(1, 500) : 0,
            Id = _hasIds ? Encoding.UTF8.GetBytes($"h{_published}") : default,
        };
    }

    private static string ExchangeOf(int number) => number == 0 ? Entrance : $"{Entrance}{number}";

    private void AddLayers(int layers, int width, bool isCycle)
    {
        bool expires = _random.Percent(50);
        for (int layer = 0; layer < layers; layer++)
        {
            AddExchange(layer, ExchangeType.Fanout);
            var target = new DeadLetterTarget(Utf8Text.Of(ExchangeOf((layer + 1) % layers)), null);
            QueueSettings settings = layer == layers - 1 && !isCycle ? QueueSettings.Default
                : expires ? QueueSettings.Default with { DeadLetters = target, TimeToLiveMs = 0 }
                : QueueSettings.Default with { DeadLetters = target, MaxMessages = 0, Overflow = QueueOverflow.DropOldest };
            for (int i = 0; i < width; i++)
            {
                AddBinding(layer, AddQueue($"h{layer}-{i}", settings));
            }
        }
    }

    private void AddChain(int length)
    {
        for (int i = 0; i < length; i++)
        {
            AddExchange(i, ExchangeType.Fanout);
        }

        for (int i = 0; i < length; i++)
        {
            AddBinding(i, AddQueue($"h{i}", QueueSettings.Default));
            _declarations.Add(new Bind(_host, Utf8Text.Of(ExchangeOf(i)), Utf8Text.Of(ExchangeOf((i + 1) % length)), default)
            {
                ToExchange = true,
            });
        }
    }

    /// <returns>The properties of a message that has all headers of the bindings.</returns>
    private byte[] AddHeaders(int bindings, int arguments)
    {
        AddExchange(0, ExchangeType.Headers);
        string queue = AddQueue("h", QueueSettings.Default);
        FieldTable headers =
            FieldTable.Of(Enumerable.Range(0, arguments).Select(i => KeyValuePair.Create($"{i:x}", (object?)true)));
        for (int i = 0; i < bindings; i++)
        {
            AddBinding(0, queue, $"{i}", headers);
        }

        return new MessageProperties { Headers = headers }.Encode();
    }

    private void AddWildcards(int bindings)
    {
        AddExchange(0, ExchangeType.Topic);
        string queue = AddQueue("h", QueueSettings.Default);
        for (int i = 0; i < bindings; i++)
        {
            AddBinding(0, queue, $"#.{Words("#", "*", "a", "b")}.#");
        }
    }

    /// <returns>The properties of a message with the hashed header.</returns>
    private byte[] AddHashes(int size)
    {
        ExchangeType type = Shape == HostileShape.ConsistentHash ? ExchangeType.ConsistentHash : ExchangeType.ModulusHash;
        var settings = new ExchangeSettings(type) { Arguments = FieldTable.Of([new(HashKey.HeaderArgument, "h")]) };
        _declarations.Add(new DeclareExchange(_host, Utf8Text.Of(Entrance), settings));

        // In a large topology, these bindings are too large for one request to remove, and have most of the weight.
        FieldTable large = FieldTable.Of([new("h", new string('x', Math.Min(5 * size, 15_000)))]);
        string deleted = AddQueue("h-deleted", QueueSettings.Default);
        for (int i = 0; i <= size / 30; i++)
        {
            AddBinding(0, deleted, $"{10_000 - i}", large);
        }

        for (int i = 0; i <= size / 3; i++)
        {
            string queue = AddQueue($"h{i}", QueueSettings.Default);
            AddBinding(0, queue, "1");
            AddBinding(0, queue, "2");
        }

        _declarations.Add(new DeleteQueue(QueueName.Of(deleted, _host)));
        return new MessageProperties { Headers = large }.Encode();
    }

    /// <returns>The properties of a message with a delay.</returns>
    private byte[] AddDelayedExchanges(int exchanges, int queues)
    {
        AddExchange(0, ExchangeType.Fanout);
        for (int i = 0; i < queues; i++)
        {
            AddQueue($"h{i}", QueueSettings.Default with { MaxMessages = i % 2 == 0 ? null : 3 });
        }

        for (int number = 1; number <= exchanges; number++)
        {
            var name = Utf8Text.Of(ExchangeOf(number));
            _declarations.Add(new DeclareExchange(_host, name, new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = true }));
            _declarations.Add(new Bind(_host, Utf8Text.Of(Entrance), name, default) { ToExchange = true });
            for (int i = 0; i < queues; i++)
            {
                AddBinding(number, $"h{i}");
            }
        }

        return new MessageProperties { Headers = FieldTable.Of([new("x-delay", 100L)]) }.Encode();
    }

    /// <summary>Returns a routing key or pattern of random words. A larger topology gets more words, up to 14.</summary>
    private string Words(params string[] words) =>
        string.Join(
            '.', Enumerable.Range(0, Math.Clamp(_declarations.Count / 3, 2, 14)).Select(_ => _random.OneOf<string>(words)));

    private void AddExchange(int number, ExchangeType type) =>
        _declarations.Add(new DeclareExchange(_host, Utf8Text.Of(ExchangeOf(number)), new ExchangeSettings(type)));

    private string AddQueue(string name, QueueSettings settings)
    {
        _declarations.Add(
            new DeclareQueue(QueueName.Of(name, _host), settings with { DeduplicationWindowMs = _hasIds ? 2_000 : 0 }));
        return name;
    }

    private void AddBinding(int exchange, string queue, string key = "", FieldTable arguments = default) => _declarations.Add(
        new Bind(_host, Utf8Text.Of(ExchangeOf(exchange)), Utf8Text.Of(queue), Utf8Text.Of(key)) { Arguments = arguments });
}
