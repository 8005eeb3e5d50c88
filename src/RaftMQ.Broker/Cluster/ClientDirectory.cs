using System.Collections.Immutable;

namespace RaftMQ.Broker.Cluster;

/// <summary>The clients that keep a connection to this node.</summary>
public sealed class ClientDirectory
{
    private readonly ConcurrentDictionary<string, IListedClient> _clients = [];
    private readonly ConcurrentDictionary<uint, IListedClient> _bySession = [];
    private readonly ConcurrentDictionary<string, int> _countsByProtocol = [];
    private ImmutableSortedSet<string> _names = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>All clients, in the order of their names.</summary>
    public IReadOnlyList<IListedClient> All => [.. From("")];

    /// <summary>The connections and channels of the clients, by user and by virtual host.</summary>
    public ClientCounts Counts { get; } = new();

    public ClientCounters Counters { get; } = new();

    public int Count => _clients.Count;

    /// <summary>The number of clients of each protocol that <see cref="AddProtocol"/> has named.</summary>
    public IReadOnlyDictionary<string, int> CountsByProtocol => _countsByProtocol;

    public void AddProtocol(string protocol) => _countsByProtocol.TryAdd(protocol, 0);

    public void Add(IListedClient client)
    {
        _clients[client.Name] = client;
        _bySession[client.Session] = client;
        ImmutableInterlocked.Update(ref _names, names => names.Add(client.Name));
        _countsByProtocol.AddOrUpdate(client.Protocol, 1, static (_, count) => count + 1);
    }

    /// <summary>Call this once for each <see cref="Add"/>.</summary>
    public void Remove(IListedClient client)
    {
        if (_clients.TryRemove(KeyValuePair.Create(client.Name, client)))
        {
            // A new connection from the same port may have come meanwhile.
            ImmutableInterlocked.Update(ref _names, names => names.Remove(client.Name));
            ImmutableInterlocked.Update(ref _names, names => _clients.ContainsKey(client.Name) ? names.Add(client.Name) : names);
        }

        _bySession.TryRemove(KeyValuePair.Create(client.Session, client));
        _countsByProtocol.AddOrUpdate(client.Protocol, 0, static (_, count) => count - 1);
    }

    /// <summary>The clients in the order of their names, from a name on. The cost follows the clients that are taken.</summary>
    public IEnumerable<IListedClient> From(string name)
    {
        ImmutableSortedSet<string> names = _names;
        int found = names.IndexOf(name);
        int first = found < 0 ? ~found : found;
        return Enumerable.Range(first, names.Count - first).Select(index => Find(names[index])).OfType<IListedClient>();
    }

    public IListedClient? Find(string name) => _clients.GetValueOrDefault(name);

    public IListedClient? FindBySession(uint session) => _bySession.GetValueOrDefault(session);
}

/// <summary>
/// A client that stays connected, as the list of connections shows it. Any thread may use it. A property reads single words of
/// the connection, so it may be a turn late.
/// </summary>
public interface IListedClient
{
    /// <summary>The remote and the local address, for example <c>127.0.0.1:51738 -> 127.0.0.1:5672</c>.</summary>
    string Name { get; }

    /// <inheritdoc cref="IClientConnection.Protocol"/>
    string Protocol { get; }

    /// <summary>The protocol as people write it, for example <c>AMQP 1.0</c>.</summary>
    string ProtocolName { get; }

    /// <summary>The container id of a client of AMQP 1.0; null for other protocols.</summary>
    string? ContainerId { get; }

    /// <summary>The id of the client's session. No other open session of this node has the same id.</summary>
    uint Session { get; }

    Caller Caller { get; }

    /// <inheritdoc cref="IClientConnection.Label"/>
    ClientLabel? Label { get; }

    /// <summary>Whether the node is still executing a request that it has read from the client.</summary>
    bool WaitsForNode { get; }

    /// <summary>
    /// Whether nothing suggests that the connection is about to end. The node has executed all that the client has sent, the
    /// socket is open, and no heartbeat is overdue.
    /// </summary>
    bool SeemsAlive { get; }

    /// <summary>Whether the client's publishes are paused, because the broker has no space for them.</summary>
    bool IsBlocked { get; }

    /// <summary>Whether an operator has closed the connection. Lists leave it out, even before its client replies.</summary>
    bool WasClosed => false;

    /// <summary>The SASL mechanism of the login.</summary>
    string Mechanism { get; }

    bool IsEncrypted { get; }

    IPEndPoint Remote { get; }

    /// <summary>The address of this node that the client has connected to.</summary>
    IPEndPoint Local { get; }

    VirtualHostInfo VirtualHost { get; }

    DateTimeOffset ConnectedAt { get; }

    /// <summary>The client properties from the AMQP handshake.</summary>
    FieldTable Properties { get; }

    /// <summary>The heartbeat interval in seconds; 0 for no heartbeats.</summary>
    int HeartbeatSeconds { get; }

    int MaxFrameBytes { get; }

    /// <summary>The number of open channels, or of sessions in AMQP 1.0.</summary>
    int OpenChannels { get; }

    /// <summary>Whether the client has published with neither a confirm nor a transaction.</summary>
    bool PublishesWithoutConfirms { get; }

    /// <summary>The messages per second, in the last 5 to 10 seconds.</summary>
    (double Published, double Delivered) Rates { get; }

    /// <summary>Runs a function in a turn of the connection. It must not keep the channels, or a lazy query of them.</summary>
    Task<T> UseChannelsAsync<T>(Func<IListedChannels, T> use);

    /// <summary>Closes the connection for an operator.</summary>
    /// <param name="reason">The text that the client receives.</param>
    void Close(string reason);

    /// <summary>Tells the client that this node stops, and closes the connection.</summary>
    void CloseForShutdown();
}

/// <summary>The channels of a client. The defaults are those of a protocol without channels.</summary>
public interface IListedChannels
{
    /// <summary>The numbers of the open channels.</summary>
    IReadOnlyList<int> Numbers => [];

    /// <inheritdoc cref="Settlements.StreamReaders"/>
    IEnumerable<ReaderProgress> StreamReaders => [];

    /// <summary>Describes a channel, with an empty list of consumers; null if the channel does not exist.</summary>
    ChannelDetails? DescribeChannel(int number) => null;

    /// <summary>The consumers of a channel in the order of their ids, from an id on.</summary>
    IEnumerable<ConsumerDetails> ConsumersOf(int channel, uint fromId) => [];

    /// <summary>The links of a session of AMQP 1.0 in the order of their handles, from a handle on.</summary>
    IEnumerable<LinkDetails> LinksOf(int channel, uint fromHandle) => [];

    /// <param name="reason">The text that the client receives.</param>
    /// <returns>False if the channel does not exist.</returns>
    bool CloseChannel(int number, string reason) => false;
}

/// <param name="Prefetch">The prefetch count for each consumer; 0 for none.</param>
/// <param name="SharedPrefetch">The prefetch count for all consumers together; 0 for none.</param>
/// <param name="Unsettled">The messages that were sent to the client and are not settled.</param>
public sealed record ChannelDetails(
    int Number, bool HasConfirms, bool IsTransactional, int Prefetch, int SharedPrefetch, int Unsettled, int ConsumerCount,
    List<ConsumerDetails> Consumers)
{
    public bool HasPublished { get; init; }

    /// <summary>The messages that the open transaction has published. No queue has them before the commit.</summary>
    public int UncommittedPublishes { get; init; }

    /// <summary>The messages that the open transaction has acked or rejected.</summary>
    public int UncommittedSettlements { get; init; }

    /// <summary>The links of a session of AMQP 1.0; null unless a query asks for them.</summary>
    public List<LinkDetails>? Links { get; set; }
}

/// <summary>A link of AMQP 1.0. Its name and its address are shortened.</summary>
/// <param name="IsIncoming">Whether the client sends the messages.</param>
/// <param name="Credit">How many more messages the sender may send.</param>
public sealed record LinkDetails(uint Handle, string Name, string Address, bool IsIncoming, uint DeliveryCount, uint Credit)
{
    /// <summary>The queue that the link consumes from; null for other links.</summary>
    public string? Queue { get; init; }

    /// <summary>Whether the broker sends messages that the client does not settle.</summary>
    public bool SendsSettled { get; init; }
}

/// <param name="Id">The id of the consumer within the run of its node.</param>
/// <param name="Prefetch">The prefetch count that the client has set; 0 for none.</param>
/// <param name="Arguments">An encoded field table.</param>
public sealed record ConsumerDetails(
    uint Id, string Tag, string Queue, bool AutoAck, bool IsExclusive, int Prefetch, ReadOnlyMemory<byte> Arguments)
{
    /// <summary>The link credit of AMQP 1.0, which takes the place of a prefetch; null for other protocols.</summary>
    public uint? Credit { get; init; }

    /// <summary>Whether this is the single active consumer of its queue; null if the queue serves all consumers.</summary>
    public bool? IsSingleActive { get; init; }

    /// <summary>How long the consumer may hold a message, in milliseconds; null for no limit.</summary>
    public long? TimeoutMs { get; init; }
}
