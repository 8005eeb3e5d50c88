namespace RaftMQ.Broker.Cluster;

/// <summary>Counts the AMQP connections and channels of this node, by user and by virtual host. Thread-safe.</summary>
public sealed class ClientCounts
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(Resource Resource, string User), long> _ofUsers = [];
    private readonly Dictionary<(Resource Resource, uint VirtualHost), long> _ofHosts = [];
    private readonly Dictionary<Resource, long> _ofNode = [];
    private readonly Dictionary<Resource, long> _opened = [];

    /// <summary>This node's limit for each counted resource. The virtual hosts share each limit.</summary>
    public ConcurrentDictionary<Resource, long> Limits { get; } = [];

    /// <summary>
    /// Asks all other nodes for their counts, and returns the sum. A node that does not respond in time adds 0.
    /// </summary>
    public Func<ClientKey, Task<ClientUse>> AskOtherNodes { get; set; } = _ => Task.FromResult(default(ClientUse));

    /// <summary>Adds an amount to the counts of a key. A negative amount frees the resource.</summary>
    /// <returns>The counts on this node after the addition.</returns>
    public ClientUse Add(ClientKey key, long amount)
    {
        lock (_gate)
        {
            Add(_opened, key.Resource, Math.Max(amount, 0));
            return new ClientUse(
                Add(_ofUsers, (key.Resource, key.User), amount), Add(_ofHosts, (key.Resource, key.VirtualHost), amount),
                Add(_ofNode, key.Resource, amount));
        }
    }

    public ClientUse OnThisNode(ClientKey key) => Add(key, 0);

    /// <summary>The sum of the counts on this node and on all other nodes that respond.</summary>
    public async Task<ClientUse> InClusterAsync(ClientKey key) => OnThisNode(key).Plus(await AskOtherNodes(key));

    /// <summary>How much of a resource each virtual host uses on this node. Virtual hosts that use none are left out.</summary>
    public (uint VirtualHost, long Used)[] OfVirtualHosts(Resource resource)
    {
        lock (_gate)
        {
            return [.. _ofHosts.Where(each => each.Key.Resource == resource).Select(each => (each.Key.VirtualHost, each.Value))];
        }
    }

    /// <summary>The use of the channels, and the shares of the largest virtual host and of the largest user.</summary>
    public LimitReport[] Report()
    {
        const string MaxChannels = "fixed.maxChannels";
        lock (_gate)
        {
            long? maxChannels = Limits.TryGetValue(Resource.Channels, out long limit) ? limit : null;
            return
            [
                .. SharesOf(Resource.Connections, LimitReport.MaxConnections),
                new(MaxChannels, _ofNode.GetValueOrDefault(Resource.Channels), maxChannels),
                .. SharesOf(Resource.Channels, MaxChannels),
            ];
        }
    }

    /// <summary>
    /// For each kind of quota, the virtual host or the user that has the least left. A quota holds for the whole cluster, but
    /// only the clients of this node count here.
    /// </summary>
    public LimitReport[] ReportQuotas(VirtualHostList hosts, Accounts accounts)
    {
        lock (_gate)
        {
            IEnumerable<LimitReport> all =
            [
                .. _ofHosts.Select(each => Of("vhost", each.Key.Resource, each.Value, hosts.Find(each.Key.VirtualHost)?.Limits)),
                .. _ofUsers.Select(each => Of("user", each.Key.Resource, each.Value, accounts.FindUser(each.Key.User)?.Limits)),
            ];
            return [.. all.Where(use => use.Limit is not null).OrderBy(use => use.Limit - use.Used).DistinctBy(use => use.Name)];
        }

        static LimitReport Of(string scope, Resource resource, long used, ResourceLimits? limits) =>
            new($"{scope}.{ResourceRow.Of(resource).LimitName}", used, limits?[resource], scope);
    }

    /// <summary>How many connections or channels were opened and closed on this node since its start.</summary>
    internal (long Opened, long Closed) ChurnOf(Resource resource)
    {
        lock (_gate)
        {
            long opened = _opened.GetValueOrDefault(resource);
            return (opened, opened - _ofNode.GetValueOrDefault(resource));
        }
    }

    private LimitReport[] SharesOf(Resource resource, string name)
    {
        long all = _ofNode.GetValueOrDefault(resource);
        long ofHost = _ofHosts.Where(each => each.Key.Resource == resource).Max(each => (long?)each.Value) ?? 0;

        // Many different clients share the login of the guest, so it has no share.
        long ofUser = _ofUsers.Where(each => each.Key.Resource == resource && each.Key.User != Login.Guest.User)
            .Max(each => (long?)each.Value) ?? 0;
        return !Limits.TryGetValue(resource, out long limit) ? [] :
        [
            new(name, ofHost, SharedLimit.ShareOf(limit, all - ofHost), "vhost"),
            new(name, ofUser, SharedLimit.ShareOf(SharedLimit.ShareOf(limit, all - ofUser), 0), "user"),
        ];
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

/// <summary>Identifies what is counted: a resource, and the virtual host and user of the client.</summary>
/// <param name="Resource">Connections or channels.</param>
public readonly record struct ClientKey(Resource Resource, uint VirtualHost, string User);

/// <param name="OfUser">The count of the user, in all virtual hosts.</param>
/// <param name="OfVirtualHost">The count of the virtual host, for all users.</param>
/// <param name="OfAll">The count of all clients.</param>
public readonly record struct ClientUse(long OfUser, long OfVirtualHost, long OfAll)
{
    public ClientUse Plus(ClientUse other) =>
        new(OfUser + other.OfUser, OfVirtualHost + other.OfVirtualHost, OfAll + other.OfAll);

    /// <summary>Whether the virtual host uses no more than its share of a limit that applies to all clients together.</summary>
    public bool IsWithinShareOf(long limit) => OfVirtualHost <= SharedLimit.ShareOf(limit, OfAll - OfVirtualHost);

    /// <summary>
    /// The same for the user. It gets a share of a share, so that it leaves room for the other users of its virtual host.
    /// </summary>
    public bool IsUserWithinShareOf(long limit) => OfUser <= SharedLimit.ShareOf(SharedLimit.ShareOf(limit, OfAll - OfUser), 0);
}
