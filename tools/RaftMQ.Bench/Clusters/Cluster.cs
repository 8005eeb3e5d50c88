using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using RaftMQ.Bench.Load;

namespace RaftMQ.Bench.Clusters;

/// <summary>
/// The cluster under load. The benchmark either uses a running cluster, or starts a cluster with `raftmq dev` and deletes its
/// data at the end.
/// </summary>
internal sealed class Cluster : IDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly IStarted? _started;

    /// <param name="started">The processes that the benchmark started, if any. They are stopped with the cluster.</param>
    public Cluster(IReadOnlyList<int> ports, IStarted? started)
    {
        Ports = ports;
        _started = started;
    }

    /// <summary>The client ports of the nodes.</summary>
    public IReadOnlyList<int> Ports { get; }

    /// <summary>
    /// The AMQP ports, in the same order as <see cref="Ports"/>. Empty unless the benchmark has chosen the ports.
    /// </summary>
    public IReadOnlyList<int> AmqpPorts { get; init; } = [];

    /// <summary>Starts <c>raftmq dev</c> and waits until every node responds and a leader is elected.</summary>
    /// <param name="server">The path of raftmq.dll.</param>
    /// <param name="data">The parent of the nodes' data folders.</param>
    public static Cluster Start(string server, int nodes, string data)
    {
        RequireServer(server);
        int first = FreePorts(2 * nodes);
        string[] ports = ["--port", $"{first}", "--amqp-port", $"{first + nodes}"];
        ChildProcess supervisor = Interruption.Undo(() => new ChildProcess(
            "dotnet", [server, "dev", "--nodes", $"{nodes}", .. ports, "--data", Path.Combine(data, "cluster")]));
        var cluster = new Cluster([.. Enumerable.Range(first, nodes)], supervisor)
        {
            AmqpPorts = [.. Enumerable.Range(first + nodes, nodes)],
        };
        try
        {
            cluster.WaitUntil(
                views => views.Count == nodes && views.Any(view => view.Leads),
                StartTimeout,
                "every node responds and one leads");
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    /// <summary>Throws if the server program does not exist.</summary>
    public static void RequireServer(string server)
    {
        if (!File.Exists(server))
        {
            throw new BenchFailedException(
                $"{server} does not exist; build it with `dotnet build -c Release src/RaftMQ.Cli`, or name it with --server");
        }
    }

    /// <summary>Uses a running cluster. Its nodes have consecutive ports, starting with the port of the URL.</summary>
    public static Cluster Attach(Uri url, int nodes)
    {
        if (!url.IsLoopback)
        {
            throw new BenchFailedException($"{url} is not on this machine; the benchmark puts load on loopback addresses only");
        }

        var cluster = new Cluster([.. Enumerable.Range(url.Port, nodes)], started: null);
        cluster.WaitUntil(views => views.Any(view => view.Leads), StartTimeout, "a node of it leads");
        return cluster;
    }

    /// <summary>Requests the status of each node. Nodes that do not respond are left out.</summary>
    public IReadOnlyList<NodeView> Views() => [.. Ports.Select(NodeView.Ask).OfType<NodeView>()];

    /// <summary>Waits for a leader, and returns its status. If two nodes claim to lead, the higher term wins.</summary>
    public NodeView Leader() =>
        WaitUntil(views => views.Any(view => view.Leads), StartTimeout, "a node leads")
            .Where(view => view.Leads)
            .MaxBy(view => view.Term)!;

    /// <summary>Waits until the responding nodes meet a condition.</summary>
    public IReadOnlyList<NodeView> WaitUntil(Func<IReadOnlyList<NodeView>, bool> condition, TimeSpan timeout, string what)
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            IReadOnlyList<NodeView> views = Views();
            if (condition(views))
            {
                return views;
            }

            if (_started is { HasExited: true } || Stopwatch.GetElapsedTime(began) > timeout)
            {
                string why = _started is { HasExited: true }
                    ? "a process of it has ended"
                    : $"{timeout.TotalSeconds} s have passed";
                throw new BenchFailedException($"waited until {what}, but {why}. Its last lines:\n{_started?.LastLines}");
            }

            Thread.Sleep(PollInterval);
        }
    }

    /// <summary>Asks the leader to transfer its leadership to another node.</summary>
    public void Transfer(NodeView leader)
    {
        using var connection = new HttpConnection(leader.Port, StartTimeout);
        int status = connection.Exchange(HttpConnection.Request("PUT", "/v1/cluster/leader")).Status;
        if (status != 200)
        {
            throw new BenchFailedException($"PUT /v1/cluster/leader returned {status}");
        }
    }

    /// <summary>Creates a topic unless it exists.</summary>
    public void CreateTopic(string topic)
    {
        using var connection = new HttpConnection(Leader().Port, StartTimeout);
        int status = connection.Exchange(HttpConnection.Request("PUT", "/topic", $$"""{"topic":"{{topic}}"}""")).Status;
        if (status is not (201 or 409))
        {
            throw new BenchFailedException($"PUT /topic returned {status}");
        }
    }

    public void Dispose() => _started?.Dispose();

    /// <summary>Finds consecutive free ports below the range of ephemeral ports, and returns the first port.</summary>
    public static int FreePorts(int count)
    {
        const int Attempts = 100;
        for (int attempt = 0; attempt < Attempts; attempt++)
        {
            int first = Random.Shared.Next(18_000, 30_000);
            if (Enumerable.Range(first, count).All(IsFree))
            {
                return first;
            }
        }

        throw new BenchFailedException($"no {count} consecutive free ports were found between 18000 and 30000");
    }

    private static bool IsFree(int port)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            socket.Listen(1);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
