using System.Net;
using RaftMQ.Cluster.Tests.Chaos;
using RaftMQ.Server.Tests.Commands;

namespace RaftMQ.Cluster.Tests;

/// <summary>
/// The machine of a node and its addresses. It is the loopback interface of this machine, unless a
/// test creates separate networks.
/// </summary>
/// <param name="Client">The address for clients.</param>
/// <param name="Peer">The address for the other nodes.</param>
internal sealed record Machine(IPEndPoint Client, IPEndPoint Peer)
{
    /// <summary>The listen address for the other nodes, if there is a proxy between them.</summary>
    public IPEndPoint? PeerListen { get; init; }

    /// <summary>The network of the machine, if it has its own.</summary>
    public NetworkNamespace? Network { get; init; }

    /// <summary>The HTTP client for this network, if the machine has its own.</summary>
    public HttpClient? Http { get; init; }

    /// <summary>The scheme of the address for clients.</summary>
    public string Scheme { get; init; } = Uri.UriSchemeHttp;

    /// <summary>The disk with the data, if the machine has its own.</summary>
    public MountedDisk? Disk { get; init; }

    /// <summary>Additional environment variables for its processes.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// The limit on open files for each process, or null for the limit of the test process.
    /// </summary>
    public int? OpenFiles { get; init; }

    /// <summary>The <c>raftmq.dll</c> that is installed on the machine.</summary>
    public string Program { get; init; } = ProgramUnderTest.Assembly;

    /// <summary>Creates machines on the loopback interface, with free ports.</summary>
    public static IReadOnlyList<Machine> OnLoopback(int count)
    {
        int[] ports = FreePorts.Take(2 * count);
        return [.. Enumerable.Range(0, count)
            .Select(i => new Machine(
                new IPEndPoint(IPAddress.Loopback, ports[i]), new IPEndPoint(IPAddress.Loopback, ports[count + i])))];
    }

    /// <summary>Runs the program on this machine.</summary>
    public RaftMqProcess Start(params string[] arguments) =>
        Network is null ? RaftMqProcess.StartProgram(Program, Environment, OpenFiles, arguments)
        : Network.Run(() => RaftMqProcess.StartProgram(Program, Environment, OpenFiles, arguments));
}
