using System.Text.Json;
using RaftMQ.Bench.Load;

namespace RaftMQ.Bench.Clusters;

/// <summary>
/// A cluster in which each node is a child process, so that a node can be killed, restarted and inspected. The limits for queues,
/// messages and bytes are set to their maximum, so that the nodes accept a large backlog.
/// </summary>
internal sealed class NodeSet : IStarted
{
    private const int MaxQueues = 100_000;
    private const long MaxMessages = 1_000_000_000;
    private const long MaxBytes = 1L << 40;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);

    private NodeSet(IReadOnlyList<ServedNode> nodes, IReadOnlyList<int> amqpPorts)
    {
        Nodes = nodes;
        Cluster = new Cluster([.. nodes.Select(node => node.Port)], this) { AmqpPorts = amqpPorts };
    }

    public IReadOnlyList<ServedNode> Nodes { get; }

    public Cluster Cluster { get; }

    public bool HasExited => Nodes.Any(node => node.HasExited);

    public string LastLines => string.Join('\n', Nodes.Select(node => $"node {node.Id}:\n{node.LastLines}"));

    /// <summary>Starts the nodes and waits until all are members and a leader is elected.</summary>
    /// <param name="server">The path of raftmq.dll.</param>
    /// <param name="folder">The folder for the data and the configuration files.</param>
    /// <param name="tlsFolder">The folder with the certificates of all nodes; null for clear text.</param>
    public static NodeSet Start(string server, int count, string folder, string? tlsFolder = null, bool hasAmqp = false)
    {
        Cluster.RequireServer(server);
        NodeSet set = Configure(Path.ChangeExtension(server, null), count, folder, tlsFolder, hasAmqp);
        try
        {
            foreach (ServedNode node in set.Nodes)
            {
                node.Start();
            }

            set.Cluster.WaitUntil(
                views => views.Count == count && views.All(view => view.IsMember) && views.Any(view => view.Leads),
                StartTimeout,
                "all nodes are members and one leads");
            return set;
        }
        catch
        {
            set.Dispose();
            throw;
        }
    }

    /// <summary>Returns the node that has reported the given status.</summary>
    public ServedNode Of(NodeView view) => Nodes.First(node => node.Port == view.Port);

    /// <summary>Waits until all nodes have applied the log up to the leader's current commit index.</summary>
    public IReadOnlyList<NodeView> WaitUntilAllApplied(TimeSpan timeout)
    {
        ulong committed = Cluster.Leader().CommitIndex;
        return Cluster.WaitUntil(
            views => views.Count == Nodes.Count && views.All(view => view.AppliedIndex >= committed),
            timeout,
            $"all nodes have applied entry {committed}");
    }

    public void Dispose()
    {
        foreach (ServedNode node in Nodes)
        {
            node.Stop();
        }
    }

    private static NodeSet Configure(string program, int count, string folder, string? tlsFolder, bool hasAmqp)
    {
        using var ports = new ReservedPorts((hasAmqp ? 3 : 2) * count);
        int[] amqpPorts = [.. ports.Ports.Skip(2 * count)];
        var members = Enumerable
            .Range(1, count)
            .Select(id => new
            {
                node = id,
                client = $"127.0.0.1:{ports.Ports[id - 1]}",
                peer = $"127.0.0.1:{ports.Ports[count + id - 1]}",
            })
            .ToList();
        var limits = new
        {
            maxQueues = MaxQueues,
            maxMessages = MaxMessages,
            maxBytes = MaxBytes,
        };
        var nodes = new ServedNode[count];
        for (int id = 1; id <= count; id++)
        {
            string home = Directory.CreateDirectory(Path.Combine(folder, $"node{id}")).FullName;
            string configuration = Path.Combine(home, "node.json");
            string data = Path.Combine(home, "data");
            var settings = new Dictionary<string, object>
            {
                ["nodeId"] = id,
                ["dataFolder"] = data,
                ["members"] = members,
                ["limits"] = limits,
            };
            if (hasAmqp)
            {
                settings["amqpListen"] = $"127.0.0.1:{amqpPorts[id - 1]}";
            }

            if (tlsFolder is not null)
            {
                settings["tls"] = new { folder = tlsFolder };
                TlsPorts.Add(ports.Ports[id - 1], tlsFolder);
            }

            File.WriteAllText(configuration, JsonSerializer.Serialize(settings));
            nodes[id - 1] = new ServedNode(program, id, ports.Ports[id - 1], configuration, data);
        }

        return new NodeSet(nodes, amqpPorts);
    }
}
