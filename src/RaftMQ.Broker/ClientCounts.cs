using System.Collections.Concurrent;
using RaftMQ.Queues;

namespace RaftMQ.Broker;

/// <summary>
/// What the AMQP clients of this node use, by user and by virtual host: connections and channels. Any thread may use it.
/// </summary>
public sealed class ClientCounts
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(Resource, string User), long> _ofUsers = [];
    private readonly Dictionary<(Resource Resource, uint VirtualHost), long> _ofHosts = [];
    private readonly Dictionary<Resource, long> _ofNode = [];

    /// <summary>The limit of this node for each resource that it counts. The virtual hosts share it.</summary>
    public ConcurrentDictionary<Resource, long> Limits { get; } = [];

    /// <summary>Asks all other nodes, and sums their counts. A node that does not respond in time counts as empty.</summary>
    public Func<ClientKey, Task<ClientUse>> AskOtherNodes { get; set; } = _ => Task.FromResult(default(ClientUse));

    /// <summary>Counts something. A negative amount frees it.</summary>
    /// <returns>The counts on this node afterwards.</returns>
    public ClientUse Add(ClientKey key, long amount)
    {
        lock (_gate)
        {
            return new ClientUse(
                Add(_ofUsers, (key.Resource, key.User), amount), Add(_ofHosts, (key.Resource, key.VirtualHost), amount),
                Add(_ofNode, key.Resource, amount));
        }
    }

    /// <summary>The counts on this node.</summary>
    public ClientUse OnThisNode(ClientKey key) => Add(key, 0);

    /// <summary>The counts on all nodes that respond.</summary>
    public async Task<ClientUse> InClusterAsync(ClientKey key) => OnThisNode(key).Plus(await AskOtherNodes(key));

    /// <summary>What each virtual host uses of a resource on this node. One that uses nothing is left out.</summary>
    public (uint VirtualHost, long Used)[] OfVirtualHosts(Resource resource)
    {
        lock (_gate)
        {
            return [.. _ofHosts.Where(each => each.Key.Resource == resource).Select(each => (each.Key.VirtualHost, each.Value))];
        }
    }

    private static long Add<TKey>(Dictionary<TKey, long> counts, TKey key, long amount)
        where TKey : notnull
    {
        long count = counts[key] = counts.GetValueOrDefault(key) + amount;
        if (count == 0)
        {
            counts.Remove(key);
        }

        return count;
    }
}

/// <summary>What a client uses, and whose client it is.</summary>
/// <param name="Resource">Connections or channels.</param>
/// <param name="VirtualHost">The number of its virtual host.</param>
/// <param name="User">The name of its user.</param>
public readonly record struct ClientKey(Resource Resource, uint VirtualHost, string User);

/// <summary>The counts for a <see cref="ClientKey"/>.</summary>
/// <param name="OfUser">Of the user, in all virtual hosts.</param>
/// <param name="OfVirtualHost">Of all users in the virtual host.</param>
/// <param name="OfAll">Of all clients.</param>
public readonly record struct ClientUse(long OfUser, long OfVirtualHost, long OfAll)
{
    /// <summary>The sums with the counts of another node.</summary>
    public ClientUse Plus(ClientUse other) =>
        new(OfUser + other.OfUser, OfVirtualHost + other.OfVirtualHost, OfAll + other.OfAll);

    /// <summary>Whether the virtual host is within its share of a limit of all clients.</summary>
    public bool IsWithinShareOf(long limit) => OfVirtualHost <= SharedLimit.ShareOf(limit, OfAll - OfVirtualHost);
}
