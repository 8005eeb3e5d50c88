namespace RaftMQ.Server.Configuration;

/// <summary>Rules that concern several keys of the configuration.</summary>
internal static class ConfigurationRules
{
    private const int SectorBytes = 4096;
    private const int HeartbeatsPerElection = 4;

    /// <summary>
    /// The number of log segments that need disk space in addition to the spare segments: the current segment, two segments for
    /// the disk reserve (src/RaftMQ.Storage/README.md#full-disks), and one segment for snapshots and waiting messages.
    /// </summary>
    private const int SegmentsBesideTheSpares = 4;

    /// <exception cref="ConfigurationException">A rule is broken.</exception>
    public static void Check(ServeConfiguration configuration)
    {
        CheckMembers(configuration);
        CheckTls(configuration);
        Require(
            configuration.MetricsEnabled || !configuration.Listeners.ContainsKey(ListenerKind.Metrics), ListenerKind.Metrics.Key,
            "it needs metrics.enabled; set that to true, or remove this key");
        CheckOpenId(configuration.OpenId);
        CheckTimeouts(configuration.Timeouts);
        CheckSizes(configuration);
        CheckBudgets(configuration.Budgets, configuration.Node.Wal);
    }

    /// <param name="used">For each address so far, its place in the file. The address is added.</param>
    public static void RequireUnused(Dictionary<string, string> used, string place, HostPort address)
    {
        string text = address.ToString();
        Require(used.TryAdd(text, place), place,
            $"{text} is also the address at {used.GetValueOrDefault(text)}; every listener needs its own");
    }

    private static void CheckMembers(ServeConfiguration configuration)
    {
        Require(
            configuration.Members.Count > 0, "", "the key \"members\" is missing: "
            + (configuration.Join is null ? "the list of all nodes" : "the id and the addresses of this node") + ", for example "
            + """[{"node": 1, "client": "127.0.0.1:8080", "peer": "127.0.0.1:7001"}], or RAFTMQ_MEMBERS=1=127.0.0.1""");
        Require(
            configuration.NodeId != 0, "",
            "the key \"nodeId\" is missing: the number of this node, as in members; its variable is RAFTMQ_NODE_ID");
        Require(configuration.DataFolder.Length > 0, "", "the key \"dataFolder\" is missing: the folder for this node's log");

        var used = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        for (int i = 0; i < configuration.Members.Count; i++)
        {
            MemberAddresses member = configuration.Members[i];
            string place = $"{Settings.Members}[{i}]";
            int first = configuration.Members.ToList().FindIndex(other => other.Id == member.Id);
            Require(first == i, $"{place}.node", $"{member.Id} is also the number of members[{first}]; "
                + "every node needs its own id");
            RequireUnused(used, $"{place}.client", member.Client);
            RequireUnused(used, $"{place}.peer", member.Peer);
        }

        IEnumerable<long> ids = configuration.Members.Select(member => member.Id);
        Require(
            ids.Contains(configuration.NodeId), "nodeId",
            $"{configuration.NodeId} is not among the members: {string.Join(", ", ids)}");
    }

    private static void CheckTls(ServeConfiguration configuration)
    {
        bool hasTls = configuration.TlsFolder is not null;
        const string Needs = "it needs tls.folder; set that, or remove this key";
        Require(hasTls || configuration.TlsPublicFolder is null, "tls.publicFolder", Needs);
        Require(hasTls || configuration.Logins.AmqpExternal != true, LoginSettings.ExternalKey, Needs);
        foreach (ListenerKind kind in ListenerKind.Optional.Where(kind => kind.IsPlain))
        {
            Require(hasTls || !configuration.Listeners.ContainsKey(kind), kind.Key, Needs);
        }
    }

    private static void CheckOpenId(OpenIdSettings oidc)
    {
        Require(
            oidc.Issuer is null == oidc.Audience is null, "oidc",
            "it needs both issuer and audience; without the audience, tokens for other services would log in here");
        Require(oidc.Issuer is not null || oidc.ClientId is null, "oidc.clientId", "it needs oidc.issuer");
        Require(oidc.Issuer is not null || oidc.Groups.Count == 0, "oidc.groups", "it needs oidc.issuer");
        Require(oidc.Issuer is not null || oidc.UserClaim is null, "oidc.userClaim", "it needs oidc.issuer");
        Require(oidc.Groups.Count > 0 || oidc.GroupClaim is null, "oidc.groupClaim", "it needs oidc.groups");
        Require(oidc.ClientId is not null || oidc.Scopes is null, "oidc.scopes", "it needs oidc.clientId");
    }

    private static void CheckTimeouts(Timeouts timeouts)
    {
        Require(
            timeouts.HeartbeatMs >= timeouts.TickMs,
            "timeouts.heartbeatMs",
            $"{timeouts.HeartbeatMs} is shorter than a tick (timeouts.tickMs is {timeouts.TickMs}), and nothing happens "
            + "between ticks");
        Require(
            timeouts.ElectionMs >= HeartbeatsPerElection * timeouts.HeartbeatMs,
            "timeouts.electionMs",
            $"{timeouts.ElectionMs} is less than {HeartbeatsPerElection} heartbeats (timeouts.heartbeatMs is "
            + $"{timeouts.HeartbeatMs}); " +
            "one lost heartbeat must not cause an election");
        Require(
            timeouts.MaxElectionMs >= timeouts.ElectionMs,
            "timeouts.maxElectionMs",
            $"{timeouts.MaxElectionMs} is less than timeouts.electionMs, {timeouts.ElectionMs}, "
            + "which is the shortest election timeout");
        Require(
            timeouts.RequestMs >= timeouts.LeaderWaitMs,
            "timeouts.requestMs",
            $"{timeouts.RequestMs} is less than timeouts.leaderWaitMs, {timeouts.LeaderWaitMs}; "
            + "the time for a request includes the wait for a leader");
        Require(
            timeouts.CutOffMs >= timeouts.ShortestCutOffMs,
            "timeouts.cutOffMs",
            $"{timeouts.CutOffMs} is less than {timeouts.ShortestCutOffMs}, four times timeouts.electionMs; "
            + "an ordinary election must not close connections");
        Require(
            timeouts.LostNodeMs > timeouts.CutOffMs,
            "timeouts.lostNodeMs",
            $"{timeouts.LostNodeMs} is not more than timeouts.cutOffMs, {timeouts.CutOffMs}; "
            + "a node must close its connections before the cluster requeues the unacked messages of its consumers");
    }

    private static void CheckSizes(ServeConfiguration configuration)
    {
        int segment = configuration.Node.Wal.SegmentBytes;
        Require(segment % SectorBytes == 0, "wal.segmentBytes", $"{segment} is not a multiple of {SectorBytes}");
        string? tooFewBytes = ClusterLimits.CheckMaxBytes(configuration.Node.Replica.Limits);
        Require(tooFewBytes is null, "limits.maxBytes", tooFewBytes!);
    }

    private static void CheckBudgets(Budgets budgets, WalOptions wal)
    {
        const long MinMemoryBytes = 1024 * 1024;
        long maxMemoryBytes = MemoryShares.Heap.MaxBudgetBytes;
        Require(
            budgets.MemoryBytes == 0 || (budgets.MemoryBytes >= MinMemoryBytes && budgets.MemoryBytes <= maxMemoryBytes),
            "budgets.memoryBytes",
            $"{budgets.MemoryBytes} is not between {MinMemoryBytes} and {maxMemoryBytes}, the most that the memory of this "
            + "process allows; change it, or leave it out");
        long minDiskBytes = (wal.SpareSegments + SegmentsBesideTheSpares) * (long)wal.SegmentBytes;
        Require(
            budgets.DiskBytes == 0 || budgets.DiskBytes >= minDiskBytes,
            "budgets.diskBytes",
            $"{budgets.DiskBytes} is less than {minDiskBytes}: the log needs {wal.SpareSegments} spare segments "
            + $"(wal.spareSegments) and {SegmentsBesideTheSpares} more " +
            $"of {wal.SegmentBytes} bytes (wal.segmentBytes)");
    }

    private static void Require(bool holds, string place, string advice)
    {
        if (!holds)
        {
            throw new ConfigurationException(place, advice);
        }
    }
}
