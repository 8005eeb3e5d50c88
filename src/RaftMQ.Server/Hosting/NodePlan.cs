namespace RaftMQ.Server.Hosting;

/// <summary>Everything that is needed to run a node in this process.</summary>
internal sealed record NodePlan : NodeSettings
{
    public NodePlan()
    {
    }

    public NodePlan(NodeSettings settings)
        : base(settings)
    {
    }

    public required NodeOptions Node { get; init; }

    /// <summary>The ports for clients; <see cref="ListenerKind.Client"/> is first.</summary>
    public required IReadOnlyList<Listener> Listeners { get; init; }

    public IPEndPoint Clients => Listeners[0].Address;

    public bool AllowsInsecure { get; init; }

    /// <summary>The certificates; null if all ports use clear text.</summary>
    public NodeCertificates? Certificates { get; private init; }

    /// <summary>The hash of the password of <c>admin</c> in the TLS folder, or null.</summary>
    public string? AdminPasswordHash => Certificates?.AdminPasswordHash;

    /// <summary>The scheme of the client addresses of all members.</summary>
    public string Scheme => Certificates is null ? Uri.UriSchemeHttp : Uri.UriSchemeHttps;

    /// <summary>The address that clients use. If the node listens on all addresses, this is the configured address.</summary>
    public string ClientUrl =>
        Clients.Address.Equals(IPAddress.Any) || Clients.Address.Equals(IPAddress.IPv6Any)
            ? Node.Members.First(member => member.Node == Node.Node).ClientAddress
            : Clients.ToString();

    public IReadOnlyList<string> ListenWarnings { get; init; } = [];

    /// <summary>
    /// The options for the connections to the other nodes. If the options have no listen address, the other nodes connect to the
    /// client port (<see cref="Clients"/>).
    /// </summary>
    public required PeerNetworkOptions Peers { get; init; }

    /// <summary>The data folder. The node creates the folder if it is missing.</summary>
    public required string DataFolder { get; init; }

    /// <summary>The journal's folder is inside the data folder, but the replica neither reads it nor backs it up.</summary>
    public string JournalFolder => Path.Combine(DataFolder, "journal");

    /// <summary>The files of a journal that is not in <see cref="JournalFolder"/>, because the node has no disk.</summary>
    public IFileSystem? JournalFiles { get; init; }

    /// <summary>Whether the node also offers metrics with the names of RabbitMQ.</summary>
    public bool RabbitMqMetrics { get; init; }

    /// <summary>The settings for exporting metrics and spans with OTLP; null if nothing is exported.</summary>
    public OtlpSettings? Otlp { get; init; }

    /// <summary>Finds out whether the next start would fail; null for a node without a configuration.</summary>
    public ConfigurationWatch? Watch { get; init; }

    /// <summary>Adds pages for browsers in front of the HTTP API, such as the playground; null for none.</summary>
    public Action<IApplicationBuilder>? UsePages { get; init; }

    /// <summary>
    /// Whether the node takes the samples for its rates by itself. A test of rates takes them when it needs them.
    /// </summary>
    public bool SamplesRates { get; init; } = true;

    /// <summary>The first middleware of all client ports, with which an embedded node learns when it is idle.</summary>
    public Func<ConnectionDelegate, ConnectionDelegate> WatchConnections { get; init; } = next => next;

    /// <summary>Lets a test drop messages between the nodes.</summary>
    public Func<IPeerNetwork, IPeerNetwork> WrapNetwork { get; init; } = network => network;

    /// <summary>Lets a test delay the syncs of the data folder.</summary>
    public Func<IFileSystem, IFileSystem> WrapFiles { get; init; } = files => files;

    /// <summary>The heap that the node keeps from running out; null if the process belongs to somebody else.</summary>
    public IHeap? WatchedHeap { get; init; }

    /// <summary>Lets a test watch and disturb the requests of the broker.</summary>
    public Func<RaftNode, IQueueService> WrapNode { get; init; } = node => node;

    /// <summary>Whether an orderly stop deletes the data folder. This is a rule of the assignment.</summary>
    public bool RemoveDataAtStop { get; init; }

    /// <summary>
    /// Returns a copy of this plan with TLS for clients and peers. Without certificates, returns the plan unchanged.
    /// </summary>
    public NodePlan SecuredBy(NodeCertificates? certificates) => certificates is null ? this
        : this with { Certificates = certificates, Peers = Peers with { Certificates = certificates.ForPeers } };

    /// <summary>Returns this plan with the listen addresses of a newer plan.</summary>
    public NodePlan ListeningAs(NodePlan newer) => this with
    {
        Listeners = newer.Listeners,
        ListenWarnings = newer.ListenWarnings,
        Peers = Peers with { Listen = newer.Peers.Listen },
    };

    /// <summary>All ports, for the node's status.</summary>
    public OpenPort[] Ports()
    {
        IEnumerable<OpenPort> ofClients = Listeners.Select(each => PortOf(UseOf(each.Kind), each.Address, each.UsesTls));
        return [.. ofClients.OrderBy(port => port.Use), PortOf(PortUse.Peers, Peers.Listen ?? Clients, Certificates is not null)];

        static OpenPort PortOf(PortUse use, IPEndPoint at, bool usesTls) => new(use, $"{at.Address}", at.Port, usesTls);

        static PortUse UseOf(ListenerKind kind) => kind == ListenerKind.Management ? PortUse.Management : kind.Protocol.Use;
    }

    /// <summary>The ports of a protocol, also those on which it runs over a WebSocket.</summary>
    public Listener[] ListenersOf(Protocol protocol) =>
        [.. Listeners.Where(listener => listener.Kind.Protocol.Name == protocol.Name)];
}
