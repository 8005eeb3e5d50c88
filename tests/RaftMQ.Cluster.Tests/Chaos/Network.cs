using System.Collections.Concurrent;
using System.Net;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// A network for each node, and a hub that connects them. Node i has the address 10.77.0.i. The other nodes know it as 10.77.1.i.
/// This address belongs to the hub, where the proxy accepts its connections. So all traffic between i and j has an address of the
/// hub at both ends. A blackhole route at i for the address of j drops everything that i sends to j, including acknowledgements.
/// </summary>
internal sealed class Network : IDisposable
{
    public const int ClientPort = 8080;
    public const int PeerPort = 7000;
    public const int AmqpsPort = 5671;
    public const int MqttsPort = 8883;
    public const int MetricsPort = 15692;

    public static readonly TimeSpan UsualPatience = TimeSpan.FromSeconds(2);

    private readonly NetworkNamespace[] _nodes;
    private readonly HttpClient[] _clients;
    private readonly ConcurrentDictionary<(int From, int To), int> _cuts = [];
    private readonly Lock _routes = new();

    public Network(int nodes, int seed, Certificates? certificates = null)
    {
        Hub = NetworkNamespace.Create("hub");
        Hub.Configure("link add name bridge0 type bridge");
        Hub.Configure("link set bridge0 up");

        // The first address is the source of the hub's own connections. No cut affects it.
        Hub.Configure("address add 10.77.2.1/16 dev bridge0");
        _nodes = [.. Enumerable.Range(1, nodes).Select(id => NetworkNamespace.Create($"{id}"))];
        _clients =
            [.. _nodes.Select(node => new HttpClient(new Deadline(this, node.CreateHandler(certificates?.ClientOptions()))))];
        for (int id = 1; id <= nodes; id++)
        {
            NetworkNamespace node = _nodes[id - 1];
            NetworkNamespace.Connect(node, "eth0", Hub, $"n{id}");
            Hub.Configure($"link set n{id} master bridge0 up");
            Hub.Configure($"address add {ProxyAddress(id)}/16 dev bridge0");
            node.Configure($"address add {OwnAddress(id)}/16 dev eth0");
            node.Configure("link set eth0 up");
        }

        Proxy = new PeerProxy(Hub, nodes, seed);
    }

    public NetworkNamespace Hub { get; }

    public PeerProxy Proxy { get; }

    /// <summary>How long a client waits before it uses another node. A change affects only later requests.</summary>
    public TimeSpan ClientPatience { get; set; } = UsualPatience;

    /// <summary>The address of a node itself.</summary>
    public static IPAddress OwnAddress(int id) => new([10, 77, 0, (byte)id]);

    /// <summary>The address at which the other nodes see the node, and at which the node sees them.</summary>
    public static IPAddress ProxyAddress(int id) => new([10, 77, 1, (byte)id]);

    /// <summary>A machine in this network.</summary>
    public Machine Machine(int id) => new(new IPEndPoint(OwnAddress(id), ClientPort), new IPEndPoint(ProxyAddress(id), PeerPort))
    {
        PeerListen = new IPEndPoint(OwnAddress(id), PeerPort),
        Network = _nodes[id - 1],
        Http = _clients[id - 1],
    };

    /// <summary>Limits what each node sends, and what it receives (tc-tbf(8)).</summary>
    /// <param name="rate">A rate such as <c>100mbit</c>; null to end the limit.</param>
    public void LimitBandwidth(string? rate)
    {
        foreach ((int index, NetworkNamespace node) in _nodes.Index())
        {
            node.ControlTraffic(CommandFor("eth0"));
            Hub.ControlTraffic(CommandFor($"n{index + 1}"));
        }

        string CommandFor(string device) => rate is null
            ? $"qdisc del dev {device} root"
            : $"qdisc add dev {device} root tbf rate {rate} burst 128kb latency 20ms";
    }

    /// <summary>Blocks all traffic from one node to another. Each call must be undone by a call of <see cref="Heal"/>.</summary>
    public void Cut(int from, int to)
    {
        lock (_routes)
        {
            if (_cuts.AddOrUpdate((from, to), 1, (_, cuts) => cuts + 1) == 1)
            {
                _nodes[from - 1].Configure($"route add blackhole {ProxyAddress(to)}/32");
            }
        }
    }

    public void Heal(int from, int to)
    {
        lock (_routes)
        {
            if (_cuts.AddOrUpdate((from, to), 0, (_, cuts) => cuts - 1) == 0)
            {
                _nodes[from - 1].Configure($"route del blackhole {ProxyAddress(to)}/32");
            }
        }
    }

    public void Dispose()
    {
        Proxy.Dispose();
        Array.ForEach(_clients, client => client.Dispose());
        Array.ForEach(_nodes, node => node.Dispose());
        Hub.Dispose();
    }

    /// <summary>Like <see cref="HttpClient.Timeout"/>, which cannot change after the first request.</summary>
    private sealed class Deadline(Network network, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            deadline.CancelAfter(network.ClientPatience);
            HttpResponseMessage response = await base.SendAsync(request, deadline.Token);
            await response.Content.LoadIntoBufferAsync(deadline.Token);
            return response;
        }
    }
}
