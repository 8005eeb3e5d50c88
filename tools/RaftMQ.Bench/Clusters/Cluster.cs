using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Bench.Clusters;

/// <summary>The nodes of a broker on loopback, with their data in a temporary folder. Nodes are numbered from 0.</summary>
internal abstract class Cluster : IDisposable
{
    /// <summary>The unacked deliveries that RaftMQ allows an MQTT client. The other brokers get the same limit.</summary>
    protected const int MqttPrefetch = 256;

    private const int PortCount = 15;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly ChildProcess?[] _nodes;
    private readonly Dictionary<int, Relay> _relays = [];
    private readonly BenchmarkFolder _folder;
    private readonly int _firstPort = FreePorts();

    protected Cluster(SetUp setUp, string parentFolder)
    {
        SetUp = setUp;
        AllNodes = [.. Enumerable.Range(0, setUp.NodeCount)];
        _nodes = new ChildProcess?[setUp.NodeCount];
        _folder = Interruption.Undo(() => new BenchmarkFolder(parentFolder));
        NodeVariables = SlowSync.Variables(setUp.SyncDelay, Folder);
        if (setUp.HasTls)
        {
            Certificates.WriteTo(Folder);
        }
    }

    protected enum PortKind
    {
        Amqp,
        Peer,

        /// <summary>HTTP of RaftMQ, and the port mapper of RabbitMQ.</summary>
        Control,
        Https,
        Mqtt,
    }

    public SetUp SetUp { get; }

    public IReadOnlyList<int> AllNodes { get; }

    /// <summary>The leader of all queues; null if each queue has its own leader.</summary>
    public virtual int? Leader => null;

    /// <summary>The highest Raft term of the nodes; null if each queue has its own terms.</summary>
    public virtual long? Term => null;

    /// <summary>The variables that each node of any broker needs.</summary>
    protected IReadOnlyDictionary<string, string> NodeVariables { get; }

    protected string Folder => _folder.Path;

    /// <summary>Where the nodes listen for each other. They connect to 127.0.0.1, so a relay there can add a delay.</summary>
    protected IPAddress PeerHost => HasRelays ? IPAddress.Parse("127.0.0.2") : IPAddress.Loopback;

    private bool HasRelays => SetUp.RoundTrip > TimeSpan.Zero;

    public Uri AddressOf(int node) => new($"{(SetUp.HasTls ? "amqps" : "amqp")}://127.0.0.1:{Port(PortKind.Amqp, node)}");

    public IPEndPoint MqttAddressOf(int node) => new(IPAddress.Loopback, Port(PortKind.Mqtt, node));

    public string FolderOf(int node) => Path.Combine(Folder, $"node{node + 1}");

    /// <summary>Null while the node is killed.</summary>
    public int? ProcessIdOf(int node) => _nodes[node]?.Id;

    /// <summary>Starts a node with the data in its folder. Does not wait until the node is ready.</summary>
    public void Start(int node) => _nodes[node] = Launch(node);

    /// <summary>Starts the nodes that do not run, and waits until all nodes are ready.</summary>
    public void StartAll()
    {
        foreach (int node in AllNodes.Where(node => _nodes[node] is null))
        {
            Start(node);
        }

        foreach (int node in AllNodes.Where(node => HasRelays && !_relays.ContainsKey(node)))
        {
            // RabbitMQ does not start if another program already has its port on any address.
            var target = new IPEndPoint(PeerHost, Port(PortKind.Peer, node));
            WaitUntil(() => Succeeds(socket => socket.Connect(target)), "a node listens for the other nodes");
            _relays[node] = new Relay(new IPEndPoint(IPAddress.Loopback, target.Port), target, SetUp.RoundTrip);
        }

        WaitUntil(IsReady, "all nodes are ready");
    }

    public void Kill(int node) => Interlocked.Exchange(ref _nodes[node], null)?.Dispose();

    /// <summary>Waits until all nodes have applied the log of the queue's leader, and returns this leader.</summary>
    public int WaitUntilCaughtUp(string queue)
    {
        int? leader = null;
        WaitUntil(() => (leader = LeaderIfCaughtUp(queue)) is not null, "all nodes have caught up with a leader");
        return leader!.Value;
    }

    public void WaitUntil(Func<bool> condition, string what)
    {
        long began = Stopwatch.GetTimestamp();
        while (!condition())
        {
            RequireRunningNodes();
            if (Stopwatch.GetElapsedTime(began) > Timeout)
            {
                throw new BenchFailedException($"waited {Timeout.TotalMinutes} minutes until {what}");
            }

            Thread.Sleep(PollInterval);
        }
    }

    /// <summary>Throws if a node has ended that the benchmark has not killed.</summary>
    public void RequireRunningNodes()
    {
        if (_nodes.FirstOrDefault(node => node is { HasExited: true }) is { } ended)
        {
            throw new BenchFailedException($"a node has ended. Its last lines:\n{ended.LastLines}");
        }
    }

    public virtual void Dispose()
    {
        GC.SuppressFinalize(this);
        foreach (int node in AllNodes)
        {
            Kill(node);
            _relays.GetValueOrDefault(node)?.Dispose();
        }

        _folder.Dispose();
    }

    protected abstract ChildProcess Launch(int node);

    protected abstract int? LeaderIfCaughtUp(string queue);

    protected virtual bool IsReady() => AllListen(PortKind.Amqp) && (!SetUp.HasMqtt || AllListen(PortKind.Mqtt));

    protected bool AllListen(PortKind kind) =>
        AllNodes.All(node => Succeeds(socket => socket.Connect(IPAddress.Loopback, Port(kind, node))));

    protected int Port(PortKind kind, int node) => _firstPort + ((int)kind * AllNodes.Count) + node;

    /// <summary>The ports are below the ephemeral range, so that no client gets the port of a node that restarts.</summary>
    private static int FreePorts()
    {
        const int Attempts = 100;
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            int first = Random.Shared.Next(18_000, 30_000);
            if (Enumerable.Range(first, PortCount)
                .All(port => Succeeds(socket => socket.Bind(new IPEndPoint(IPAddress.Loopback, port)))))
            {
                return first;
            }
        }

        throw new BenchFailedException($"no {PortCount} consecutive free ports were found between 18000 and 30000");
    }

    private static bool Succeeds(Action<Socket> action)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            action(socket);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
