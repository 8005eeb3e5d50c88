using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace RaftMQ.Cli.Image;

/// <summary>
/// The subcommands of <c>rabbitmqctl</c> and <c>rabbitmq-diagnostics</c> that health checks use. They ask the node of this
/// container through its <see cref="StatusSocket"/>. Each fails unless the node is ready, because other services wait for it.
/// </summary>
internal static class HealthChecks
{
    public const string SocketVariable = "RAFTMQ_STATUS_SOCKET";

    private const string MustNotStop = "this node should not stop now; `raftmq cluster status` says why";

    private const string FreeSpace = "see docs/troubleshooting.md#the-disk-or-the-memory-is-full";

    /// <summary>RabbitMQ's default for <c>await_startup</c>.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WaitPause = TimeSpan.FromMilliseconds(100);

    private static readonly Dictionary<string, Check> Checks = new()
    {
        ["ping"] = new((_, _) => "Ping succeeded"),
        ["status"] = new((status, _) => $"{Ready(status)}\n{Ports(status)}\n{Alarms(status)}"),
        ["check_running"] = new((status, _) => Ready(status)),
        ["is_running"] = new((status, _) => Ready(status)),

        // A virtual host has no process of its own. All of them are available when the node is ready.
        ["check_virtual_hosts"] = new((status, _) => Ready(status)),
        ["await_startup"] = new((_, _) => "", Waits: true),

        // The argument is the file with the process id. A container has only one node, so the file is not needed.
        ["wait"] = new((status, _) => Ready(status), MaxArguments: 1, Waits: true),
        ["node_health_check"] = new((status, _) => status.IsFull ? throw Failed(Alarms(status)) : "Health check passed"),
        ["alarms"] = new((status, _) => Alarms(status)),
        ["check_local_alarms"] = new((status, _) => status.IsFull ? throw Failed(Alarms(status)) : "no local alarms"),
        ["check_alarms"] =
            new((status, _) => status.IsFull || status.IsClusterFull ? throw Failed(Alarms(status)) : Alarms(status)),
        ["listeners"] = new((status, _) => Ports(status)),
        ["check_port_connectivity"] = new((status, _) => $"connected to all ports\n{Ports(status)}", Connects: true),
        ["check_port_listener"] = new((status, call) => Listener(status, call, HasPort), MaxArguments: 1),
        ["check_protocol_listener"] = new((status, call) => Listener(status, call, HasProtocol), MaxArguments: 1),
        ["check_if_node_is_quorum_critical"] = new((_, _) => "this node may stop", IsAboutStop: true),
        ["await_online_quorum_plus_one"] = new((_, _) => "this node may stop", Waits: true, IsAboutStop: true),
        ["cluster_status"] = new((status, _) => ClusterText.Table(status.Cluster)),
        ["server_version"] = new((status, _) => $"RaftMQ {status.Version}"),
    };

    public static IEnumerable<string> Names => Checks.Keys;

    public static bool Has(string command) => command == "version" || Checks.ContainsKey(command);

    /// <exception cref="CommandFailedException">The check has failed, or the command line is invalid.</exception>
    public static async Task<string> RunAsync(ToolCall call, Func<string, string?> variable)
    {
        call.RequireKnownOptions();
        if (!Checks.TryGetValue(call.Command, out Check? check))
        {
            return $"RaftMQ {ProgramVersion.Number}";
        }

        if (call.Arguments.Length > check.MaxArguments)
        {
            throw ToolCall.Wrong($"`{call.Program} {call.Command}` does not take the argument \"{call.Arguments[^1]}\"");
        }

        string path = variable(SocketVariable)
            ?? throw ToolCall.Wrong($"{SocketVariable} is not set; give it the value of the node's setting statusSocket");
        TimeSpan timeout = call.Timeout ?? (check.Waits ? WaitTimeout : CheckTimeout);
        using var limit = new CancellationTokenSource(timeout, TimeProvider.System);
        try
        {
            await RequireThisContainerAsync(call.Options.GetValueOrDefault("--node"), variable, limit.Token);
            LocalStatus status = await AskUntilReadyAsync(path, check, limit.Token);
            foreach (LocalListener listener in check.Connects ? status.Listeners : [])
            {
                await ConnectAsync(listener, call.Options.GetValueOrDefault("--address"), limit.Token);
            }

            string text = check.Evaluate(status, call);
            return call.Options.GetValueOrDefault("--formatter") == "json"
                ? JsonSerializer.Serialize(status, LocalStatusJson.Default.LocalStatus)
                : text;
        }
        catch (OperationCanceledException)
        {
            throw Failed(check.IsAboutStop ? $"after {timeout.TotalSeconds} s, {MustNotStop}"
                : $"the node was not ready within {timeout.TotalSeconds} s; read its log");
        }
    }

    private static async Task<LocalStatus> AskUntilReadyAsync(string path, Check check, CancellationToken cancellation)
    {
        // The caller of a check that waits is going to stop the node. So it needs the permit, and not only an answer.
        bool takesPermit = check is { IsAboutStop: true, Waits: true };
        while (true)
        {
            LocalStatus? status = await StatusSocket.AskAsync(takesPermit ? StatusSocket.PathForStop(path) : path, cancellation);
            if (status is not null && (check.IsAboutStop ? status.MayStop : status.WhyNotReady is null))
            {
                return status;
            }

            if (status is null && (!check.Waits || check.IsAboutStop))
            {
                throw Failed(takesPermit && await StatusSocket.AskAsync(path, cancellation) is not null
                    ? $"cannot connect to {StatusSocket.PathForStop(path)}; run this command as the node's user, or as root"
                    : $"no node runs in this container: nothing responds at {path}");
            }

            if (!check.Waits)
            {
                throw Failed(check.IsAboutStop ? MustNotStop : $"the node is not ready: {status!.WhyNotReady}");
            }

            await Task.Delay(WaitPause, TimeProvider.System, cancellation);
        }
    }

    /// <summary>Refuses a name such as <c>rabbit@other</c>. The status of this node would be a wrong response for it.</summary>
    private static async Task RequireThisContainerAsync(
        string? node, Func<string, string?> variable, CancellationToken cancellation)
    {
        if (node?.Split('@', 2) is not [_, var host] || node == variable("RABBITMQ_NODENAME")
            || host == Dns.GetHostName() || host == Environment.MachineName)
        {
            return;
        }

        IPAddress[] addresses;
        try
        {
            addresses = await Dns.GetHostAddressesAsync(host, cancellation);
        }
        catch (Exception unknown) when (unknown is SocketException or ArgumentException)
        {
            addresses = [];
        }

        IEnumerable<IPAddress> own = NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(each => each.GetIPProperties().UnicastAddresses).Select(each => each.Address);
        if (!addresses.Any(IPAddress.IsLoopback) && !addresses.Intersect(own).Any())
        {
            throw Failed($"{node} is not this container; to check another node, request its /healthz/ready");
        }
    }

    private static async Task ConnectAsync(LocalListener listener, string? address, CancellationToken cancellation)
    {
        string host = address ?? listener.Address switch
        {
            "0.0.0.0" or "::" => "localhost",
            var one => one,
        };
        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(host, listener.Port, cancellation);
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            throw Failed($"cannot connect to port {listener.Port} of {host}: {failure.Message}");
        }
    }

    private static string Listener(LocalStatus status, ToolCall call, Func<LocalListener, string, bool> matches)
    {
        string wanted = call.Arguments.FirstOrDefault() ?? throw ToolCall.Wrong($"the argument of {call.Command} is missing");
        return status.Listeners.Any(listener => matches(listener, wanted))
            ? $"the node listens for {wanted}"
            : throw Failed($"the node does not listen for {wanted}; {Ports(status)}");
    }

    private static bool HasPort(LocalListener listener, string port) =>
        listener.Port.ToString(CultureInfo.InvariantCulture) == port;

    private static bool HasProtocol(LocalListener listener, string name) => listener.Scheme == name.ToLowerInvariant() switch
    {
        "amqp091" or "amqp0-9-1" or "amqp10" or "amqp1.0" or "amqp1-0" or "amqp1_0" => "amqp",
        "amqp/ssl" or "amqp/tls" => "amqps",
        "mqtt/ssl" or "mqtt/tls" => "mqtts",
        "web-mqtt" or "http/web-mqtt" => "ws",
        "web-mqtt/ssl" or "https/web-mqtt" => "wss",
        "management" or "http_api" => "http",
        "prometheus" or "http/prometheus" => "metrics",
        var scheme => scheme,
    };

    private static string Ready(LocalStatus status) => $"node {status.Cluster.Node} of RaftMQ {status.Version} is ready";

    private static string Ports(LocalStatus status) =>
        "ports: " + string.Join(", ", status.Listeners.Select(listener => $"{listener.Port} ({listener.Scheme})"));

    private static string Alarms(LocalStatus status) =>
        status.IsFull ? $"alarm: this node has no space for publishes; {FreeSpace}"
        : status.IsClusterFull ? $"alarm: the cluster has no space for publishes; {FreeSpace}"
        : "no alarms";

    private static CommandFailedException Failed(string why) => new(ExitCode.ClusterRefused, why);

    /// <param name="Evaluate">Gets the status of a ready node. Returns the output, or throws if the check fails.</param>
    /// <param name="Waits">Whether the check waits for a node that is not ready.</param>
    /// <param name="Connects">Whether the check connects to each port for clients.</param>
    /// <param name="IsAboutStop">Whether the check needs a node that may stop, instead of one that is ready.</param>
    private sealed record Check(
        Func<LocalStatus, ToolCall, string> Evaluate, int MaxArguments = 0, bool Waits = false, bool Connects = false,
        bool IsAboutStop = false);
}
