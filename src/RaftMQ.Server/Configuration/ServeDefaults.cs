using RaftMQ.Queues.Settings;

namespace RaftMQ.Server.Configuration;

/// <summary>
/// The defaults that depend on other settings: those of a single node, and those of a container
/// (src/RaftMQ.Server/README.md#first-start).
/// </summary>
internal static class ServeDefaults
{
    public const int PeerPort = 7001;

    /// <summary>All IPv4 and IPv6 addresses. A machine without IPv6 listens on its IPv4 addresses.</summary>
    public const string AllAddresses = "::";

    public const string Loopback = "127.0.0.1";

    /// <summary>The data folder of a node outside a container, relative to the current folder.</summary>
    private const string DataFolder = "raftmq-data";

    private const int ManagementTlsPort = 15671;

    /// <summary>RabbitMQ's port for a protocol.</summary>
    public static int UsualPort(ListenerKind kind, bool hasTls) =>
        !hasTls ? kind.ExamplePort : kind == ListenerKind.Management ? ManagementTlsPort : kind.Protocol.UsualPorts.Tls;

    /// <summary>Whether a host stands for all addresses of a machine.</summary>
    public static bool IsWildcard(string host) =>
        IPAddress.TryParse(host, out IPAddress? ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any));

    /// <summary>Fills in what the file and the environment have left open.</summary>
    /// <param name="fileListsMembers">
    /// Whether a file describes the whole node. Such a node opens only the ports that its settings name.
    /// </param>
    /// <param name="containerFolder">The data folder of a container.</param>
    public static ServeConfiguration Complete(ServeConfiguration configuration, bool fileListsMembers, string containerFolder)
    {
        configuration = WithConnectionsForDevices(WithLogins(configuration));
        if (configuration.DataFolder.Length == 0 && (configuration.IsContainer || !fileListsMembers))
        {
            configuration = configuration with
            {
                DataFolder = configuration.IsContainer ? containerFolder : Path.GetFullPath(DataFolder),
            };
        }

        bool isAlone = configuration is { Members: [], NodeId: 0, Join: null };
        configuration = isAlone ? configuration with { Members = [OnlyMember(configuration)] } : configuration;
        if (configuration is { NodeId: 0, Members: [var only] })
        {
            configuration = configuration with { NodeId = only.Id };
        }

        // Without its own member, the configuration is invalid. ConfigurationRules reports that.
        if (configuration.Members.All(member => member.Id != configuration.NodeId))
        {
            return configuration;
        }

        configuration = configuration.IsContainer ? InContainer(configuration, isAlone) : configuration;
        string host = configuration.IsContainer ? AllAddresses : isAlone ? Loopback : configuration.Self.Client.Host;
        return fileListsMembers ? configuration : WithUsualListeners(configuration, host);
    }

    /// <summary>
    /// The member of a node that names no members. Its addresses are stored in the log, so they contain neither the name nor the
    /// IP address of the machine: both change when a container is created again.
    /// </summary>
    private static MemberAddresses OnlyMember(ServeConfiguration configuration) => new(
        1,
        Reachable(configuration.Listeners.GetValueOrDefault(ListenerKind.Client), ListenerKind.Client.ExamplePort),
        Reachable(configuration.PeerListen, PeerPort));

    private static HostPort Reachable(HostPort? listen, int usualPort) =>
        listen is null || IsWildcard(listen.Host) ? new HostPort(Loopback, listen?.Port ?? usualPort) : listen;

    private static ServeConfiguration WithConnectionsForDevices(ServeConfiguration configuration) =>
        configuration.SetsMaxConnections || !configuration.ServesDevices ? configuration
        : configuration with { Http = configuration.Http with { MaxConnections = MemoryShares.ConnectionsWithDevices } };

    private static ServeConfiguration WithLogins(ServeConfiguration configuration) => configuration with
    {
        Access = configuration.Access with
        {
            Policy = configuration.Logins.ToPolicy(configuration),
            ClientsShareAddress = configuration is { IsContainer: true, TlsFolder: null },
            DefaultQueueType = configuration.DefaultQueueType ?? QueueType.Classic,
        },
        CertificateLogins = configuration.Logins.AmqpExternal == true ? configuration.CertificateLogins.Add(Protocol.Amqp)
            : configuration.CertificateLogins,
    };

    private static ServeConfiguration InContainer(ServeConfiguration configuration, bool isAlone)
    {
        if (!configuration.Listeners.ContainsKey(ListenerKind.Client))
        {
            configuration = configuration.With(ListenerKind.Client, configuration.Self.Client with { Host = AllAddresses });
        }

        // Without TLS, the peer port has no login. So it stays on loopback until the node has other members, and only the user
        // can allow clear text on another address.
        HostPort? peerListen =
            configuration.PeerListen ?? (isAlone ? null : configuration.Self.Peer with { Host = AllAddresses });
        bool hasOpenPeers = (peerListen ?? configuration.Self.Peer).Host != Loopback;
        return configuration with
        {
            PeerListen = peerListen,
            AllowInsecure = configuration.AllowInsecure ?? (configuration.TlsFolder is null && !hasOpenPeers),
        };
    }

    private static ServeConfiguration WithUsualListeners(ServeConfiguration configuration, string host)
    {
        ListenerKind[] kinds = configuration is { IsContainer: true, TlsFolder: null, MetricsEnabled: true }
            ? [Protocol.Amqp.Listener, ListenerKind.Management, ListenerKind.Metrics]
            : [Protocol.Amqp.Listener, ListenerKind.Management];
        foreach (ListenerKind kind in kinds)
        {
            int port = UsualPort(kind, hasTls: configuration.TlsFolder is not null);
            bool isTaken = configuration.Listeners.Values.Append(configuration.ClientListen).Any(other => other.Port == port);
            if (!isTaken && !configuration.Listeners.ContainsKey(kind) && !configuration.ClosedListeners.Contains(kind))
            {
                configuration = configuration.With(kind, new HostPort(host, port));
            }
        }

        return configuration;
    }
}
