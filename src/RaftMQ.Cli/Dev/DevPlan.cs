using System.Net.Sockets;

namespace RaftMQ.Cli.Dev;

/// <summary>
/// The nodes of a <c>dev</c> cluster and their ports. The ports of a node never change, because the cluster stores them as the
/// addresses of the member.
/// </summary>
/// <param name="FirstClientPort">The client port of node 1. Node n uses this port plus n - 1.</param>
/// <param name="Nodes">The nodes, in ascending order.</param>
internal sealed record DevPlan([property: JsonPropertyName("clientPort")] int FirstClientPort, IReadOnlyList<DevNode> Nodes)
{
    public const int LargestPort = 65_535;

    /// <summary>The distance from a node's client port to its preferred peer port.</summary>
    private const int ToPeerPort = 1_000;

    /// <summary>The highest id that a new node can get. It is far above the maximum number of members.</summary>
    private const int LargestId = 100;

    /// <summary>Creates the plan for a new cluster of the nodes 1 to <paramref name="nodes"/>.</summary>
    /// <exception cref="CommandFailedException">A client port is in use.</exception>
    public static DevPlan Create(int firstClientPort, int nodes)
    {
        var plan = new DevPlan(
            firstClientPort, [.. Enumerable.Range(1, nodes).Select(id => new DevNode(id, 0, Joins: false))]);
        plan.RequireFreePorts($"choose other ports with --port (the cluster needs {nodes} in a row), or stop that process");
        foreach (DevNode node in plan.Nodes)
        {
            plan = plan.With(node with { PeerPort = plan.ChoosePeerPort(node.Id) });
        }

        return plan;
    }

    /// <summary>Requires that the ports of all nodes are free.</summary>
    /// <param name="advice">What the user can do if a port is in use.</param>
    /// <exception cref="CommandFailedException">A port is in use.</exception>
    public void RequireFreePorts(string advice)
    {
        foreach (DevNode node in Nodes)
        {
            foreach (int port in new[] { ClientPort(node.Id), node.PeerPort }.Where(port => port != 0 && !IsFree(port)))
            {
                throw new CommandFailedException(
                    ExitCode.AddressUnavailable, $"port {port} is in use by another process; {advice}");
            }
        }
    }

    /// <summary>The lowest free id for a new node, or null if there is none.</summary>
    public int? FreeId(Func<int, bool> isTaken)
    {
        for (int id = 1; id <= LargestId && ClientPort(id) <= LargestPort; id++)
        {
            bool isFree = Find(id) is null && !isTaken(id) && !IsPeerPort(ClientPort(id))
                && IsFree(ClientPort(id));
            if (isFree)
            {
                return id;
            }
        }

        return null;
    }

    public int ChoosePeerPort(int id) => ChoosePort(id, FirstClientPort + ToPeerPort);

    /// <summary>
    /// Returns the plan with each <see cref="DevPort"/> of each node. Node n gets the first port plus n - 1, or any free port if
    /// that port is in use.
    /// </summary>
    /// <param name="first">Returns the port of node 1.</param>
    public DevPlan WithRabbitPorts(Func<DevPort, int> first)
    {
        DevPlan plan = this with { Nodes = [.. Nodes.Select(node => new DevNode(node.Id, node.PeerPort, node.Joins))] };
        foreach (DevNode node in Nodes)
        {
            plan = plan.With(plan.WithRabbitPorts(plan.Find(node.Id)!, first));
        }

        return plan;
    }

    /// <summary>Returns a copy of the node with a free port for each <see cref="DevPort"/>.</summary>
    /// <param name="first">Returns the port of node 1; null for the usual ports.</param>
    public DevNode WithRabbitPorts(DevNode node, Func<DevPort, int>? first = null)
    {
        foreach (DevPort port in DevPort.All)
        {
            node = port.Put(node, With(node).ChoosePort(node.Id, first?.Invoke(port) ?? port.Usual));
        }

        return node;
    }

    private int ChoosePort(int id, int first)
    {
        int port = first + id - 1;
        while (port > LargestPort || !IsFree(port) || IsInPlan(port))
        {
            port = ChosenBySystem();
        }

        return port;
    }

    public DevNode? Find(int id) => Nodes.FirstOrDefault(node => node.Id == id);

    /// <summary>Returns a copy of the plan that includes the node. An existing node with the same id is replaced.</summary>
    public DevPlan With(DevNode node) => this with
    {
        Nodes = [.. Without(node.Id).Nodes.Append(node).OrderBy(other => other.Id)],
    };

    public DevPlan Without(int id) => this with { Nodes = [.. Nodes.Where(node => node.Id != id)] };

    public string ClientAddress(int id) => $"127.0.0.1:{ClientPort(id)}";

    public Uri ClientUrl(int id) => new($"http://{ClientAddress(id)}");

    /// <summary>Creates a client for the running cluster. The client works as long as at least one node runs.</summary>
    public ClusterCall Connect() =>
        new([.. Nodes.Select(node => ClientUrl(node.Id))], "see what `raftmq dev` says, and try again");

    private int ClientPort(int id) => FirstClientPort + id - 1;

    private bool IsInPlan(int port) =>
        Nodes.Any(node => node.PeerPort == port || ClientPort(node.Id) == port || DevPort.All.Any(each => each.Of(node) == port));

    private bool IsPeerPort(int port) => Nodes.Any(node => node.PeerPort == port);

    private static int ChosenBySystem()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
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

/// <summary>A node of a <c>dev</c> cluster.</summary>
/// <param name="Id">The id of the node, 1 or more.</param>
/// <param name="PeerPort">The port for the other nodes; 0 if the port is not chosen yet.</param>
/// <param name="Joins">Whether the node joined an existing cluster.</param>
internal sealed record DevNode(
    [property: JsonPropertyName("node")] int Id, int PeerPort, [property: JsonPropertyOrder(1)] bool Joins)
{
    /// <summary>The port for AMQP clients; 0 if the port is not chosen yet.</summary>
    public int AmqpPort { get; init; }

    /// <summary>The port of the management API; 0 if the port is not chosen yet.</summary>
    public int ManagementPort { get; init; }

    /// <summary>The port for MQTT clients; 0 if the port is not chosen yet.</summary>
    public int MqttPort { get; init; }

    /// <summary>The port for MQTT over WebSocket; 0 if the port is not chosen yet.</summary>
    public int WebMqttPort { get; init; }

    [JsonIgnore]
    public string PeerAddress => $"127.0.0.1:{PeerPort}";

    [JsonIgnore]
    public string AmqpAddress => $"127.0.0.1:{AmqpPort}";

    [JsonIgnore]
    public string ManagementAddress => $"127.0.0.1:{ManagementPort}";

    [JsonIgnore]
    public string MqttAddress => $"127.0.0.1:{MqttPort}";

    [JsonIgnore]
    public string WebMqttAddress => $"127.0.0.1:{WebMqttPort}";
}

/// <summary>A port that clients expect at a usual number. Each start of the cluster chooses these ports again.</summary>
/// <param name="Option">The option that names the port of node 1.</param>
/// <param name="Purpose">The use of the port, as the output names it.</param>
internal sealed record DevPort(string Option, string Purpose, int Usual, Func<DevNode, int> Of, Func<DevNode, int, DevNode> Put)
{
    public static IReadOnlyList<DevPort> All { get; } =
    [
        new("--amqp-port", "AMQP clients", 5_672, node => node.AmqpPort, (node, port) => node with { AmqpPort = port }),
        new(
            "--management-port", "the management API", 15_672, node => node.ManagementPort,
            (node, port) => node with { ManagementPort = port }),
        new("--mqtt-port", "MQTT clients", 1_883, node => node.MqttPort, (node, port) => node with { MqttPort = port }),
        new(
            "--web-mqtt-port", "MQTT over WebSocket", 15_675, node => node.WebMqttPort,
            (node, port) => node with { WebMqttPort = port }),
    ];
}
