using RaftMQ.Queues.Settings;

namespace RaftMQ.Server.Configuration;

/// <summary>
/// All keys of the configuration. The file, the environment variables and the test of <c>docs/reference/configuration.md</c> use
/// this list.
/// </summary>
internal static class Settings
{
    private const long Kilobyte = 1024;
    private const long Megabyte = 1024 * Kilobyte;
    private const long Terabyte = 1024 * 1024 * Megabyte;

    private const long Day = 24 * 3_600_000;
    private const long Week = 7 * Day;

    private const int ExampleClientPort = 8080;

    public const string Members = "members";

    public const string DataFolder = "dataFolder";

    public const string PeerListen = "peerListen";

    /// <summary>The value that turns a default off, for example the port for AMQP.</summary>
    public const string Off = "off";

    /// <summary>All settings in the order of the documentation.</summary>
    public static IReadOnlyList<Setting> All { get; } =
    [
        new NumberSetting("nodeId", 1, uint.MaxValue, c => c.NodeId, (c, v) => c with { NodeId = v }),
        new MembersSetting(),
        new SwitchSetting("container", (c, v) => c with { IsContainer = v }),
        new TextSetting(DataFolder, (c, v) => c with { DataFolder = NotEmpty(v) }),
        new TextSetting("join", (c, v) => c with { Join = Url(v) }),
        Listener(ListenerKind.Client),
        new TextSetting(PeerListen, (c, v) => c with { PeerListen = HostPort.Parse(v, ServeDefaults.PeerPort) }),
        .. ListenerKind.Optional.Where(kind => !kind.IsPlain).Select(Listener),
        new SwitchSetting("allowInsecure", (c, v) => c with { AllowInsecure = v }),
        .. TlsSettings(),
        .. Protocol.All.Where(protocol => protocol != Protocol.Metrics).Select(Balancers),
        .. LoginSettings.All,
        new TextSetting(
            StartDefinitions.PathKey, (c, v) => c with { Definitions = c.Definitions with { Location = NotEmpty(v) } }),
        new SwitchSetting(
            StartDefinitions.SkipKey, (c, v) => c with { Definitions = c.Definitions with { SkipsUnsupported = v } }),
        new TextSetting("defaultQueueType", (c, v) => c with { DefaultQueueType = QueueTypeOf(v) }),
        .. LimitSettings(),
        .. BudgetSettings(),
        .. HttpSettings(),
        .. Protocol.All.SelectMany(protocol => protocol.Settings),
        .. TimeoutSettings(),
        .. WalSettings(),
        OfReplica(
            "maxClusterVersion", ClusterVersions.OfThisProgram.OldestServed, ClusterVersions.OfThisProgram.Newest,
            r => r.Understands.Newest, (r, v) => r with { Understands = ClusterVersions.OfThisProgram.UpTo((int)v) }),
        new SwitchSetting("repair.automatic", (c, v) => c with { Node = c.Node with { AutomaticRepair = v } }),
        OfNode("repair.scrubPauseMs", 0, Week, n => n.ScrubPauseMs, (n, v) => n with { ScrubPauseMs = (int)v }),
        new SwitchSetting("metrics.enabled", (c, v) => c with { MetricsEnabled = v }),
        new SwitchSetting("metrics.rabbitmq", (c, v) => c with { RabbitMqMetrics = v }),
        new TextSetting(Logs.LevelKey, (c, v) => c with { LogLevel = Logs.LevelNamed(v) }),
        new TextSetting("statusSocket", (c, v) => c with { StatusSocket = NotEmpty(v) }),
    ];

    /// <summary>The prefix of the keys for the limits of the cluster.</summary>
    public const string LimitPrefix = "limits.";

    public static Setting? Find(string key) => All.FirstOrDefault(setting => setting.Key == key);

    /// <summary>The key of the addresses that send a PROXY header to the ports of a protocol.</summary>
    public static string BalancersKey(Protocol protocol) => $"proxyProtocol.{protocol.Key}From";

    public static HostPort ClientAddress(string text) => HostPort.ParseReachable(text, ExampleClientPort);

    public static HostPort PeerAddress(string text) => HostPort.ParseReachable(text, ServeDefaults.PeerPort);

    public static Uri Url(string text)
    {
        if (text.Contains('@'))
        {
            throw new FormatException(
                "an address must not contain a user or a password, because others can see it; commands take --user NAME and "
                + "RAFTMQ_PASSWORD");
        }

        return Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https" ? url
            : throw new FormatException(
                $"\"{text}\" is not the address of a node; write it as http://host:port, for example "
                + $"http://10.0.0.1:{ExampleClientPort}");
    }

    private static QueueType QueueTypeOf(string text) =>
        QueueDeclaration.TypeNamed(text) ?? throw new FormatException($"\"{text}\" is not classic, quorum or stream");

    private static IEnumerable<Setting> LimitSettings() => ClusterLimits.All.Select(limit => OfReplica(
        LimitPrefix + ClusterLimits.NameOf(limit), ClusterLimits.RangeOf(limit).Min, ClusterLimits.RangeOf(limit).Max,
        r => r.Limits[limit], (r, v) => r with { Limits = r.Limits.With(limit, v) }));

    private static IEnumerable<Setting> TlsSettings() =>
    [
        new TextSetting("tls.folder", (c, v) => c with { TlsFolder = NotEmpty(v) }),
        new TextSetting("tls.publicFolder", (c, v) => c with { TlsPublicFolder = NotEmpty(v) }),
        .. ListenerKind.Optional.Where(kind => kind.IsPlain).Select(Listener),
        new NumberSetting(
            "security.maxConnectionsPerAddress", 1, 1_000_000, c => c.MaxConnectionsPerAddress,
            (c, v) => c with { MaxConnectionsPerAddress = (int)v }),
    ];

    private static IEnumerable<Setting> BudgetSettings() =>
    [
        OfNode(
            "budgets.clientBytes", Megabyte, Terabyte, n => n.ClientBytes,
            (n, v) => n with { ClientBytes = v, LendsFreeHeap = false }),
        new NumberSetting(
            LimitReport.MaxConnections, 1, 1_000_000, c => c.Http.MaxConnections,
            (c, v) => c with { Http = c.Http with { MaxConnections = (int)v }, SetsMaxConnections = true }),
        OfNode("budgets.maxRequests", 1, 1_000_000, n => n.MaxRequests, (n, v) => n with { MaxRequests = (int)v }),
        OfNode(
            "budgets.maxRequestBytes", MemoryShares.MinShareBytes, Terabyte, n => n.MaxRequestBytes,
            (n, v) => n with { MaxRequestBytes = v }),
        OfRaft(
            "budgets.maxUncommittedEntries", 1, 1_000_000, r => r.MaxUncommittedEntries,
            (r, v) => r with { MaxUncommittedEntries = (int)v }),
        OfRaft(
            "budgets.maxUncommittedBytes", MemoryShares.MinShareBytes, Terabyte, r => r.MaxUncommittedBytes,
            (r, v) => r with { MaxUncommittedBytes = v }),
        Budget("memoryBytes", 0, 1024 * Terabyte, b => b.MemoryBytes, (b, v) => b with { MemoryBytes = v }),
        Budget("diskBytes", 0, 1024 * Terabyte, b => b.DiskBytes, (b, v) => b with { DiskBytes = v }),
        OfNode("budgets.journalBytes", 0, 4_096 * Megabyte, n => n.JournalBytes, (n, v) => n with { JournalBytes = v }),
    ];

    private static IEnumerable<Setting> HttpSettings() =>
    [
        Http("maxHeaderBytes", 1_024, 64 * 1024, h => h.MaxHeaderBytes, (h, v) => h with { MaxHeaderBytes = (int)v }),
        Http("headersTimeoutMs", 1_000, 600_000, h => h.HeadersTimeoutMs, (h, v) => h with { HeadersTimeoutMs = (int)v }),
        Http("keepAliveMs", 1_000, Day, h => h.KeepAliveMs, (h, v) => h with { KeepAliveMs = (int)v }),
        Http("minDataBytesPerSecond", 1, Megabyte, h => h.MinDataBytesPerSecond,
        (h, v) => h with { MinDataBytesPerSecond = (int)v }),
    ];

    private static IEnumerable<Setting> TimeoutSettings() =>
    [
        Timeout("tickMs", 1, 1_000, t => t.TickMs, (t, v) => t with { TickMs = v }),
        Timeout("electionMs", 20, 60_000, t => t.ElectionMs, (t, v) => t with { ElectionMs = v }),
        Timeout("maxElectionMs", 20, 60_000, t => t.MaxElectionMs, (t, v) => t with { MaxElectionMs = v }),
        Timeout("heartbeatMs", 1, 15_000, t => t.HeartbeatMs, (t, v) => t with { HeartbeatMs = v }),
        Timeout("leaderWaitMs", 1, 600_000, t => t.LeaderWaitMs, (t, v) => t with { LeaderWaitMs = v }),
        Timeout("requestMs", 1, 600_000, t => t.RequestMs, (t, v) => t with { RequestMs = v }),
        Timeout("cutOffMs", 1_000, 600_000, t => t.CutOffMs, (t, v) => t with { CutOffMs = v }),
        Timeout("lostNodeMs", 1_000, 3_600_000, t => t.LostNodeMs, (t, v) => t with { LostNodeMs = v }),
    ];

    private static IEnumerable<Setting> WalSettings() =>
    [
        Wal("segmentBytes", new WalOptions().SegmentBytes, 1024 * Megabyte, w => w.SegmentBytes,
        (w, v) => w with { SegmentBytes = (int)v }),
        Wal("spareSegments", 1, 16, w => w.SpareSegments, (w, v) => w with { SpareSegments = (int)v }),
        OfNode("wal.tailBytes", 64 * Kilobyte, 1024 * Megabyte, n => n.Wal.TailBytes, (n, v) => n with
        {
            Wal = n.Wal with { TailBytes = v },
            Replica = n.Replica with { Raft = n.Replica.Raft with { IdleTailBytes = v } },
        }),
        OfReplica(
            "wal.snapshotAfterBytes", Megabyte, Terabyte, r => r.SnapshotLogBytes, (r, v) => r with { SnapshotLogBytes = v }),
    ];

    private static TextSetting Listener(ListenerKind kind) =>
        new(kind.Key, (c, v) =>
            v == Off && kind != ListenerKind.Client ? c.Without(kind) : c.With(kind, HostPort.Parse(v, kind.ExamplePort)));

    private static TextSetting Balancers(Protocol protocol) => new(
        BalancersKey(protocol), (c, v) => c with { Balancers = c.Balancers.SetItem(protocol, IPAddresses.ParseNetworks(v)) });

    private static NumberSetting OfNode(
        string key, long min, long max, Func<NodeOptions, long> get, Func<NodeOptions, long, NodeOptions> put) =>
        new(key, min, max, c => get(c.Node), (c, v) => c with { Node = put(c.Node, v) });

    private static NumberSetting OfReplica(
        string key, long min, long max, Func<ReplicaOptions, long> get, Func<ReplicaOptions, long, ReplicaOptions> put) =>
        OfNode(key, min, max, n => get(n.Replica), (n, v) => n with { Replica = put(n.Replica, v) });

    private static NumberSetting OfRaft(
        string key, long min, long max, Func<RaftOptions, long> get, Func<RaftOptions, long, RaftOptions> put) =>
        OfReplica(key, min, max, r => get(r.Raft), (r, v) => r with { Raft = put(r.Raft, v) });

    private static NumberSetting Budget(
        string name, long min, long max, Func<Budgets, long> get, Func<Budgets, long, Budgets> put) =>
        new("budgets." + name, min, max, c => get(c.Budgets), (c, v) => c with { Budgets = put(c.Budgets, v) });

    private static NumberSetting Http(
        string name, long min, long max, Func<HttpOptions, long> get, Func<HttpOptions, long, HttpOptions> put) =>
        new("http." + name, min, max, c => get(c.Http), (c, v) => c with { Http = put(c.Http, v) });

    private static NumberSetting Timeout(
        string name, long min, long max, Func<Timeouts, long> get, Func<Timeouts, int, Timeouts> put) =>
        new("timeouts." + name, min, max, c => get(c.Timeouts), (c, v) => c with { Timeouts = put(c.Timeouts, (int)v) });

    private static NumberSetting Wal(
        string name, long min, long max, Func<WalOptions, long> get, Func<WalOptions, long, WalOptions> put) =>
        OfNode("wal." + name, min, max, n => get(n.Wal), (n, v) => n with { Wal = put(n.Wal, v) });

    private static string NotEmpty(string value) =>
        value.Length > 0 ? value : throw new FormatException("the path is empty; name a folder");
}
