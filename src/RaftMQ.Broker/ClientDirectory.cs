using System.Collections.Concurrent;
using System.Net;
using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Broker;

/// <summary>The clients that keep a connection to this node.</summary>
public sealed class ClientDirectory
{
    private readonly ConcurrentDictionary<string, IListedClient> _clients = [];

    /// <summary>All clients, in the order of their names.</summary>
    public IReadOnlyList<IListedClient> All => [.. _clients.Values.OrderBy(client => client.Name, StringComparer.Ordinal)];

    /// <summary>What they use.</summary>
    public ClientCounts Counts { get; } = new();

    /// <summary>The number of clients.</summary>
    public int Count => _clients.Count;

    /// <summary>A client has connected.</summary>
    public void Add(IListedClient client) => _clients[client.Name] = client;

    /// <summary>A client has gone.</summary>
    public void Remove(IListedClient client) => _clients.TryRemove(KeyValuePair.Create(client.Name, client));

    /// <summary>A client, or null if there is none of this name.</summary>
    public IListedClient? Find(string name) => _clients.GetValueOrDefault(name);
}

/// <summary>A client that keeps a connection.</summary>
public interface IListedClient
{
    /// <summary>Its address and ours, for example
    /// <c>127.0.0.1:51738 -> 127.0.0.1:5672</c>.</summary>
    string Name { get; }

    /// <summary>The number of its session. No process uses one twice.</summary>
    uint Session { get; }

    /// <summary>Who it is.</summary>
    Caller Caller { get; }

    /// <summary>The SASL mechanism of its login.</summary>
    string Mechanism { get; }

    /// <summary>Whether its connection has TLS.</summary>
    bool IsEncrypted { get; }

    /// <summary>Its own address.</summary>
    IPEndPoint Remote { get; }

    /// <summary>The address that it has connected to.</summary>
    IPEndPoint Local { get; }

    /// <summary>The virtual host that it uses.</summary>
    VirtualHostInfo VirtualHost { get; }

    /// <summary>When it connected.</summary>
    DateTimeOffset ConnectedAt { get; }

    /// <summary>What it says about itself.</summary>
    FieldTable Properties { get; }

    /// <summary>How often it says that it is alive, in seconds; 0 for never.</summary>
    int HeartbeatSeconds { get; }

    /// <summary>The largest frame in bytes.</summary>
    int MaxFrameBytes { get; }

    /// <summary>The numbers of its channels.</summary>
    IReadOnlyList<int> Channels { get; }

    /// <summary>Whether it has published with neither a confirm nor a transaction.</summary>
    bool PublishesWithoutConfirms { get; }

    /// <summary>Closes the connection.</summary>
    /// <param name="reason">What the client is told.</param>
    void Close(string reason);

    /// <summary>Closes one of its channels.</summary>
    /// <param name="number">The number of the channel.</param>
    /// <param name="reason">What the client is told.</param>
    /// <returns>False if it has no such channel.</returns>
    bool CloseChannel(int number, string reason);
}
