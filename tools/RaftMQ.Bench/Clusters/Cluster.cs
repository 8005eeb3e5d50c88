using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Bench.Clusters;

/// <summary>Three nodes of a broker on loopback, with their data in a temporary folder. Nodes are numbered from 0.</summary>
internal abstract class Cluster : IDisposable
{
    public static readonly IReadOnlyList<int> AllNodes = [0, 1, 2];

    private const int PortCount = 9;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly ChildProcess?[] _nodes = new ChildProcess?[AllNodes.Count];
    private readonly BenchmarkFolder _folder;
    private readonly int _firstPort = FreePorts();

    protected Cluster(string parentFolder) => _folder = Interruption.Undo(() => new BenchmarkFolder(parentFolder));

    /// <summary>The leader of all queues; null if each queue has its own leader.</summary>
    public virtual int? Leader => null;

    protected string Folder => _folder.Path;

    public Uri AddressOf(int node) => new($"amqp://127.0.0.1:{Port(0, node)}");

    public string FolderOf(int node) => Path.Combine(Folder, $"node{node + 1}");

    /// <summary>Null while the node is killed.</summary>
    public int? ProcessIdOf(int node) => _nodes[node]?.Id;

    /// <summary>Starts a node with the data in its folder. Does not wait until the node is ready.</summary>
    public void Start(int node) => _nodes[node] = Launch(node);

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
        }

        _folder.Dispose();
    }

    protected abstract ChildProcess Launch(int node);

    protected abstract int? LeaderIfCaughtUp(string queue);

    /// <param name="kind">0 for AMQP. The broker may use 1 and 2 as it likes.</param>
    protected int Port(int kind, int node) => _firstPort + (kind * AllNodes.Count) + node;

    protected bool AllListen() => AllNodes.All(node => Succeeds(Port(0, node), (socket, end) => socket.Connect(end)));

    /// <summary>The ports are below the ephemeral range, so that no client gets the port of a node that restarts.</summary>
    private static int FreePorts()
    {
        const int Attempts = 100;
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            int first = Random.Shared.Next(18_000, 30_000);
            if (Enumerable.Range(first, PortCount).All(port => Succeeds(port, (socket, end) => socket.Bind(end))))
            {
                return first;
            }
        }

        throw new BenchFailedException($"no {PortCount} consecutive free ports were found between 18000 and 30000");
    }

    private static bool Succeeds(int port, Action<Socket, IPEndPoint> action)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            action(socket, new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
