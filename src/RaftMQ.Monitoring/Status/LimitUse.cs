namespace RaftMQ.Monitoring.Status;

/// <summary>A virtual host that uses at least 90 % of its own limit, or of its share of a shared limit.</summary>
/// <param name="Limit">The virtual host's own limit, or the limit that all virtual hosts share.</param>
/// <param name="IsOwn">Whether the limit is set for this virtual host alone.</param>
/// <param name="IsReached">Whether further requests for the resource are refused, for the virtual host or for one of its
/// users.</param>
/// <param name="Node">The node that has the limit; null for a limit of the cluster.</param>
/// <param name="Remark">Names the user or the queue with the highest usage, for the text of the problem.</param>
internal sealed record LimitUse(
    Resource Resource, uint VirtualHost, long Used, long Limit, bool IsOwn, bool IsReached, uint? Node = null, string Remark = "")
{
    private const double Nearly = 0.9;

    /// <summary>
    /// The divisor for the minimum free part of a space limit. The limit counts as reached when less than 1/100 of the space is
    /// free, because one publish may need much space.
    /// </summary>
    private const int SmallestFreePart = 100;

    /// <summary>The maximum number of virtual hosts that the list of problems names for one limit.</summary>
    private const int MaxNamed = 5;

    /// <summary>
    /// Whether a shared limit is reached. A limit that an operator has set for one virtual host raises no alarm.
    /// </summary>
    public bool IsAlarm => IsReached && !IsOwn;

    /// <summary>
    /// Finds the virtual hosts that are near a limit that the engine counts. Takes time linear in the number of virtual hosts and
    /// users.
    /// </summary>
    public static LimitUse[] OfCluster(QueueEngine queues)
    {
        var users = new Lazy<ILookup<ulong, string>>(
            () => queues.Accounts.Users.Select(user => user.Name).Union([Login.Guest.User]).ToLookup(User.TagOf));
        return [.. queues.VirtualHosts().SelectMany(_ => ResourceRow.OfEngine, (host, row) => Of(queues, host, row, users))
            .OfType<LimitUse>()];
    }

    /// <summary>Finds the virtual hosts that are near their share of a node's connections or channels.</summary>
    public static LimitUse[] OfNode(ClientCounts counts, uint node) =>
    [
        .. from resource in (Resource[])[Resource.Connections, Resource.Channels]
           let hosts = counts.OfVirtualHosts(resource)
           let all = hosts.Sum(each => each.Used)
           from host in hosts.OrderByDescending(each => each.Used).Take(MaxNamed)
           let limit = counts.Limits.GetValueOrDefault(resource, long.MaxValue)
           let share = SharedLimit.ShareOf(limit, all - host.Used)
           where host.Used >= share * Nearly
           select new LimitUse(resource, host.VirtualHost, host.Used, limit, IsOwn: false, host.Used >= share, node),
    ];

    /// <summary>
    /// Finds the virtual hosts that are near their share of a node's disk. The shared limit is the space that all virtual hosts
    /// use, plus the unused space.
    /// </summary>
    public static IEnumerable<LimitUse> OfDisk(DiskShare disk, uint node, IReadOnlyCollection<HostSurvey> hosts)
    {
        long limit = hosts.Sum(host => host.DiskBytes) + (disk.UnusedBytes ?? 0);
        return from host in hosts
               let most = disk.MostFor(host.DiskBytes, host.SnapshotBytes)
               where host.DiskBytes >= most * Nearly
               let isReached = host.DiskBytes + NeededSpace(host.DiskBytes, host.Counts.Total, most) > most
               select new LimitUse(Resource.Bytes, host.Host.Id, host.DiskBytes, limit, IsOwn: false, isReached, node);
    }

    /// <summary>Keeps, for each limit, only the virtual hosts with the highest usage.</summary>
    public static IEnumerable<LimitUse> Largest(IEnumerable<LimitUse> uses) => uses
        .GroupBy(use => (use.Resource, use.IsOwn, use.Node))
        .SelectMany(same => same.OrderByDescending(use => use.Used).Take(MaxNamed));

    /// <summary>Names the queue that takes most of the memory, the messages or the bytes.</summary>
    public LimitUse WithLargestQueue(HostSurvey host, Func<QueueName, bool> maySee)
    {
        (QueueName Name, long Amount) largest = Resource switch
        {
            Resource.MemoryBytes => host.LargestByMemory,
            Resource.Messages => host.LargestByMessages,
            Resource.Bytes => host.LargestByBytes,
            _ => default,
        };
        bool isNamed = largest.Amount > 0 && largest.Amount >= Used / 10 && maySee(largest.Name);
        return isNamed ? this with { Remark = $", {largest.Amount:N0} of them for the queue {largest.Name}" } : this;
    }

    public OverviewProblem ToProblem(string hostName)
    {
        var row = ResourceRow.Of(Resource);
        (string? setting, AdviceStep remedy) = SettingAndRemedy(row, hostName);
        bool isDisk = Node is not null && Resource == Resource.Bytes;
        string whose = IsOwn ? "its" : Node is { } node ? $"node {node}'s" : "the cluster's";
        string end = !IsReached ? ""
            : IsOwn ? ", and gets no more" : ", and gets no more; the rest is reserved for other virtual hosts or users";
        return new OverviewProblem(
            IsAlarm ? OverviewProblem.Critical : OverviewProblem.Warning, "limit",
            $"the virtual host {hostName} uses {Used:N0} of {whose} {Limit:N0} {row.Unit}{(isDisk ? " of disk" : "")}"
                + (setting is null ? "" : $" ({setting})") + Remark + end,
            $"{remedy}", Node, hostName)
        {
            Commands = remedy.Command is { } command ? [command] : null,
            LimitOf = remedy.Command is null ? null : (IsOwn ? "vhost" : "cluster"),
        };
    }

    private static AdviceStep ReduceOr(string other, string? arguments = null) => new($"reduce the usage, or {other}", arguments);

    private (string? Setting, AdviceStep Remedy) SettingAndRemedy(ResourceRow row, string hostName) => this switch
    {
        { IsOwn: true } =>
            (row.LimitName, ReduceOr("raise the limit", $"vhost limits {ShellWord.Of(hostName)} --set {row.LimitName}=NUMBER")),
        { Node: not null, Resource: Resource.Bytes } =>
            (null, ReduceOr("give the node more disk (docs/troubleshooting.md#the-disk-or-the-memory-is-full)")),
        { Node: not null } =>
            (Resource == Resource.Connections ? LimitReport.MaxConnections : null, ReduceOr("connect to other nodes")),
        { Resource: Resource.MemoryBytes } => (ClusterLimits.SettingOf(row), ReduceOr("give the smallest node more memory")),
        _ when ClusterLimits.SettingOf(row) is { } setting =>
            (setting, ReduceOr("raise the limit", $"cluster limits --set {ClusterLimits.NameOf(row.ClusterLimit)}=NUMBER")),
        _ => (null, new("reduce the usage")),
    };

    private static LimitUse? Of(QueueEngine queues, VirtualHostInfo host, ResourceRow row, Lazy<ILookup<ulong, string>> users)
    {
        long used = queues.Used(host.Id, row.Resource);
        long limit = queues.Limits[row.ClusterLimit];
        long share = SharedLimit.ShareOf(limit, queues.Used(row.Resource) - used);
        long most = Math.Min(share, host.Limits[row.Resource] ?? long.MaxValue);
        bool isOwn = host.Limits[row.Resource] <= share;
        if (used == 0 || used < most * Nearly || host.IsDeleted)
        {
            return null;
        }

        long needed = row.Resource == Resource.Bytes ? NeededSpace(used, queues.Used(host.Id, Resource.Messages), most)
            : row.IsSpace ? Math.Max(1, most / SmallestFreePart)
            : 1;
        bool isReached = queues.Check(host.Id, row.Resource, needed).IsRefused;
        var use = new LimitUse(row.Resource, host.Id, used, isOwn ? most : limit, isOwn, isReached);
        return row.Resource == Resource.Consumers ? use.WithLargestUser(queues, share, users.Value) : use;
    }

    /// <summary>
    /// The space that must be free for the limit to count as not reached: the mean size of a message, but at least 1/100 of the
    /// limit.
    /// </summary>
    private static long NeededSpace(long used, long messages, long most) =>
        Math.Max(used / Math.Max(1, messages), most / SmallestFreePart);

    private LimitUse WithLargestUser(QueueEngine queues, long shareOfHost, ILookup<ulong, string> users)
    {
        (ulong tag, int consumers) = queues.ConsumersByUser(VirtualHost).MaxBy(each => each.Value);
        return users[tag].FirstOrDefault() is not { } user ? this : this with
        {
            Remark = $", {consumers:N0} of them for the user {user}",
            IsReached = IsReached || consumers >= SharedLimit.ShareOf(shareOfHost, Used - consumers),
        };
    }
}
