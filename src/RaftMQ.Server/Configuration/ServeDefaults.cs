using System.Net;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;

namespace RaftMQ.Server.Configuration;

/// <summary>
/// The defaults that depend on other settings: those of a single node, and those of a container (docs/decisions/0042).
/// </summary>
internal static class ServeDefaults
{
    /// <summary>The usual port for the other nodes.</summary>
    public const int PeerPort = 7001;

    /// <summary>The data folder of a node outside a container, relative to the current folder.</summary>
    private const string DataFolder = "raftmq-data";

    private const string Loopback = "127.0.0.1";
    private const string AllAddresses = "::";

    /// <summary>The ports that a node opens by itself, with RabbitMQ's numbers for TLS.</summary>
    private static readonly (ListenerKind Kind, int TlsPort)[] UsualListeners =
        [(ListenerKind.Amqp, 5671), (ListenerKind.Management, 15671)];

    /// <summary>Fills in what the file and the environment have left open.</summary>
    /// <param name="fileListsMembers">
    /// Whether a file describes the whole node. Such a node opens only the ports that its settings name.
    /// </param>
    /// <param name="containerFolder">The data folder of a container.</param>
    public static ServeConfiguration Complete(ServeConfiguration configuration, bool fileListsMembers, string containerFolder)
    {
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

    private static bool IsWildcard(string host) =>
        IPAddress.TryParse(host, out IPAddress? ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any));

    private static ServeConfiguration InContainer(ServeConfiguration configuration, bool isAlone)
    {
        if (!configuration.Listeners.ContainsKey(ListenerKind.Client))
        {
            configuration = configuration.With(ListenerKind.Client, configuration.Self.Client with { Host = AllAddresses });
        }

        bool hasTls = configuration.TlsFolder is not null;
        return configuration with
        {
            // The peer port has no login without TLS, so it stays on loopback until the node has other members.
            PeerListen = configuration.PeerListen ?? (isAlone ? null : configuration.Self.Peer with { Host = AllAddresses }),
            AllowInsecure = configuration.AllowInsecure ?? !hasTls,
            Guest = configuration.Guest ?? (hasTls ? GuestAccess.Off : GuestAccess.Stored),
        };
    }

    private static ServeConfiguration WithUsualListeners(ServeConfiguration configuration, string host)
    {
        foreach ((ListenerKind kind, int tlsPort) in UsualListeners)
        {
            int port = configuration.TlsFolder is null ? kind.ExamplePort : tlsPort;
            bool isTaken = configuration.Listeners.Values.Append(configuration.ClientListen).Any(other => other.Port == port);
            if (!isTaken && !configuration.Listeners.ContainsKey(kind) && !configuration.ClosedListeners.Contains(kind))
            {
                configuration = configuration.With(kind, new HostPort(host, port));
            }
        }

        return configuration;
    }
}
