using System.Net;

namespace RaftMQ.Testing.Processes;

/// <summary>
/// The machine of a node and its addresses. The default is the loopback interface; the chaos tests create separate networks.
/// </summary>
/// <param name="Client">The address for clients.</param>
/// <param name="Peer">The address for the other nodes.</param>
public sealed record Machine(IPEndPoint Client, IPEndPoint Peer)
{
    /// <summary>A name of <see cref="Peer"/> that the other nodes use; null if they use the address.</summary>
    public string? PeerName { get; init; }

    /// <summary>The peer address as the configuration has it.</summary>
    public string PeerText => PeerName is null ? Peer.ToString() : $"{PeerName}:{Peer.Port}";

    /// <summary>The listen address for the other nodes, if a proxy stands in front of the peer port.</summary>
    public IPEndPoint? PeerListen { get; init; }

    /// <summary>The AMQP address, or null for none. The port uses TLS if the node has certificates.</summary>
    public IPEndPoint? Amqp { get; init; }

    /// <summary>The MQTT address, or null for none.</summary>
    public IPEndPoint? Mqtt { get; init; }

    /// <summary>An additional HTTP address without TLS, for a node with certificates.</summary>
    public IPEndPoint? PlainClient { get; init; }

    /// <summary>An additional AMQP address without TLS, for a node with certificates.</summary>
    public IPEndPoint? PlainAmqp { get; init; }

    /// <summary>A separate network, or null for the network of the test.</summary>
    public NetworkNamespace? Network { get; init; }

    /// <summary>The HTTP client for this network, if the machine has its own.</summary>
    public HttpClient? Http { get; init; }

    /// <summary>The scheme of the address for clients.</summary>
    public string Scheme { get; init; } = Uri.UriSchemeHttp;

    /// <summary>The disk with the data, if the machine has its own.</summary>
    public MountedDisk? Disk { get; init; }

    /// <summary>Additional environment variables for the processes on this machine.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } = new Dictionary<string, string>();

    /// <summary>The limit on open files for each process, or null for the limit of the test process.</summary>
    public int? OpenFiles { get; init; }

    /// <summary>The executable that is installed on the machine.</summary>
    public string Program { get; init; } = ProgramUnderTest.Executable;

    /// <summary>Creates machines on the loopback interface, with free ports.</summary>
    public static IReadOnlyList<Machine> OnLoopback(int count) =>
        [.. Enumerable.Range(0, count).Select(_ => new Machine(FreePorts.TakeAddress(), FreePorts.TakeAddress()))];

    /// <summary>Runs the program on this machine.</summary>
    public RaftMqProcess Start(params string[] arguments) =>
        Network is null ? RaftMqProcess.StartProgram(Program, Environment, OpenFiles, arguments)
        : Network.Run(() => RaftMqProcess.StartProgram(Program, Environment, OpenFiles, arguments));
}
