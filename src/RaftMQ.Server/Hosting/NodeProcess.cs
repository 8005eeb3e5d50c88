using System.Net.Sockets;
using RaftMQ.Amqp;
using RaftMQ.Amqp.Connections;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http;
using RaftMQ.Http.Connections;
using RaftMQ.Node;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Logging;
using RaftMQ.Server.Security;
using RaftMQ.Server.Telemetry;
using RaftMQ.Storage.Files;
using RaftMQ.Transport;

namespace RaftMQ.Server.Hosting;

/// <summary>
/// Runs a node in this process. The ports are opened first, so that a port in use is reported before the folder changes. An
/// orderly stop drains the clients: first each response closes its connection, then no new connection is accepted, and the node
/// continues until all clients have left. So a client that moves to another node loses no request.
/// </summary>
internal static partial class NodeProcess
{
    // The time limit for an orderly stop. The node itself stops within about three seconds. The fourth second is for sending the
    // last responses, and the fifth is for the remaining work.
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ListenerStopTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The duration of the first phase of draining. The node still accepts connections, but each response closes its connection.
    /// Active clients send a request in this time and then leave.
    /// </summary>
    private static readonly TimeSpan DrainDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long the node waits for the remaining clients after it has stopped accepting connections. Their requests take
    /// milliseconds if there is a leader.
    /// </summary>
    private static readonly TimeSpan LastRequests = TimeSpan.FromMilliseconds(400);

    /// <summary>
    /// The timeout for draining, after which the remaining connections are closed. The node has sent all responses long before
    /// this timeout.
    /// </summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(4);

    /// <summary>Runs the node until it ends or is asked to stop.</summary>
    /// <exception cref="CommandFailedException">The node could not start or has failed.</exception>
    public static async Task RunAsync(NodePlan plan, ILoggerFactory logs, StopSignal stop)
    {
        ILogger logger = logs.CreateLogger("RaftMQ.Server");
        await using var network = new PeerNetwork(
            plan.Peers with { MaxQueuedBytes = MemoryShares.QueuedBytes }, logs.CreateLogger("RaftMQ.Transport"));
        Bind(network, plan);

        // The listeners start before the node, so that clients find the ports open while the log is being read.
        ILogger nodeLogger = logs.CreateLogger("RaftMQ.Node");
        await using var node = new RaftNode(
            plan.Node, plan.Embedding?.Wrap(network) ?? network, nodeLogger,
            happened => ReplicaLog.Write(nodeLogger, happened, plan.Scheme));
        var connections = new ClientConnections(plan.Http);
        using var startup = new NodeStartup(plan, logger);
        var broker = new MessageBroker(node, AccessOptionsOf(plan, logger), logs.CreateLogger(AuditLog.Category))
        {
            Configuration = plan.Node,
            Setup = startup.Setup,
            Version = ProgramVersion.Number,
        };
        broker.Monitor.CertificateDaysLeft = () => plan.Certificates?.DaysLeft;
        broker.Monitor.Ports = plan.Ports();
        broker.Monitor.Threads = node.Threads;
        broker.Monitor.MaxOpenFiles = OpenFileLimit.OfProcess();
        var service = new HttpService(broker, connections) { Scheme = plan.Scheme };
        using IDisposable? export = plan.Otlp is { } otlp ? OtlpExport.Start(otlp, plan.Node.Node, logger) : null;
        using IDisposable? metrics = plan.MetricsEnabled ? broker.StartMetrics(plan.RabbitMqMetrics) : null;
        using IDisposable history = broker.StartHistory(error => LogSampleFailed(logger, error));
        using var killed = new CancellationTokenSource();
        var ports = new PortSecurity(plan, logger) { Killed = plan.Embedding is null ? default : killed.Token };
        SharedPort? shared = plan.Peers.Listen is null ? new SharedPort(connections, network.AcceptAsync, logger) : null;
        await using ClientListener listener = await ClientListener.StartAsync(
            plan.ListenersOf(Protocol.Http), connections, UseApi, logs, shared is null ? null : shared.Route, ports);

        var amqp = new AmqpHandler(
            broker,
            new AmqpOptions
            {
                NodeName = $"{plan.Node.Node}",
                MaxConnections = connections.Options.MaxConnections,
                MaxNodeChannels = MemoryShares.Channels,
                MaxPublishBytes = plan.Node.MaxRequestBytes / 2,
                MaxMemoryBytes = MemoryShares.AmqpBytes,
                ConnectionBytes = MemoryShares.BufferBytes,
            },
            logs.CreateLogger("RaftMQ.Amqp"));
        await using AmqpListener amqpListener = await AmqpListener.StartAsync(plan, amqp, ports, logs);

        // Log the ports only now: while one of them is in use, the start is repeated every second.
        foreach (Listener open in plan.Listeners)
        {
            ListenLog.Write(logger, plan, open);
        }

        using StatusSocket? status = plan.StatusSocket is null ? null
            : StatusSocket.Open(plan.StatusSocket, () => LocalStatus.Of(broker.Monitor, plan.Listeners), logger);
        IFileSystem files = plan.Embedding?.Disk ?? OpenFolder(plan, logger);
        if (plan.Embedding is null)
        {
            await FolderWait.UntilFreeAsync(files, logger, stop);
        }

        node.Start(files);
        broker.Peers.Connect(node.Inquiries.AskAsync);
        node.Inquiries.Responder = broker.Peers.RespondAsync;
        plan.Embedding?.OnStarted(node, broker);

        Task starting = startup.RunAsync(broker, stop);
        await Task.WhenAny(node.Completion, stop.Requested);
        startup.Cancel();
        if (node.Completion.IsCompleted)
        {
            await listener.StopAsync(ListenerStopTimeout);
            NodeEnd failure = await node.Completion;

            // The report of a failed entry writes to the console, which an embedded node does not own.
            throw plan.Embedding is not null && failure.FailedEntry is { } entry ? entry : Failed(failure);
        }

        StopRequest request = await stop.Requested;
        LogStopping(logger, request.Reason);
        if (plan.Embedding is not null)
        {
            // The node refuses requests first, so that it does not report the aborted clients to the cluster.
            await Task.WhenAll(node.KillAsync(), killed.CancelAsync());
            await network.DisposeAsync();
            await Task.WhenAll(amqpListener.StopAsync(ListenerStopTimeout), listener.StopAsync(ListenerStopTimeout), starting);
            return;
        }

        await amqpListener.StopAsync(ListenerStopTimeout);
        Task draining = request.HandsOver
            ? await DrainClientsAsync(connections, listener, isShared: shared is not null)
            : Task.CompletedTask;
        await StopInOrderAsync(node, network, listener, request.HandsOver, draining);
        NodeEnd end = await node.Completion;
        if (end.Reason != NodeEndReason.Stopped)
        {
            throw Failed(end);
        }

        await starting;
        if (plan.RemoveDataAtStop)
        {
            RemoveData(plan.DataFolder, logger);
        }

        void UseApi(IApplicationBuilder app)
        {
            plan.UsePages?.Invoke(app);
            HttpApi.Use(app, service, logger);
        }
    }

    private static AccessOptions AccessOptionsOf(NodePlan plan, ILogger logger) => plan.Access with
    {
        AdminPasswordHash = plan.AdminPasswordHash,
        VerifyOpenId = plan.OpenId.Issuer is null ? null : OpenIdProvider.VerifierOf(plan.OpenId, logger),
    };

    /// <summary>Asks the clients to leave while the node still serves them.</summary>
    /// <returns>A task that ends with the last client connection, or at a timeout.</returns>
    private static async Task<Task> DrainClientsAsync(ClientConnections connections, ClientListener listener, bool isShared)
    {
        connections.BeginDraining();
        await Task.Delay(DrainDelay);
        if (isShared)
        {
            // Keep the listener open. The other nodes use it too, and this node needs their connections to transfer leadership.
            return Task.CompletedTask;
        }

        Task left = listener.StopAsync(DrainTimeout);
        await Task.WhenAny(left, Task.Delay(LastRequests));
        return left;
    }

    private static async Task StopInOrderAsync(
        RaftNode node, PeerNetwork network, ClientListener listener, bool handOver, Task draining)
    {
        Task stopping = StopAllAsync();
        await Task.WhenAny(stopping, Task.Delay(StopLimit));
        if (!stopping.IsCompleted)
        {
            // Exit instead of throwing. An exception would dispose the node, and the disposal would hang, too.
            await Console.Error.WriteLineAsync(
                $"raftmq: the node did not stop within {StopLimit.TotalSeconds} s and was killed; all acknowledged data is on "
                + "disk");
            Environment.Exit(ExitCode.InternalError.Value);
        }

        await stopping;

        // Stop the node first, so that it responds to waiting requests. Then close the connections to other nodes, which may
        // belong to the listener. Stop the listener last, so that all responses are sent.
        async Task StopAllAsync()
        {
            await node.StopAsync(handOver);
            await network.DisposeAsync();
            await draining;
            await listener.StopAsync(ListenerStopTimeout);
        }
    }

    private static void Bind(PeerNetwork network, NodePlan plan)
    {
        if (plan.Peers.Listen is null)
        {
            return;
        }

        try
        {
            network.Bind();
        }
        catch (SocketException failure)
        {
            throw ListenAddress.CannotListen(plan.Peers.Listen, Settings.PeerListen, failure);
        }
    }

    private static IFileSystem OpenFolder(NodePlan plan, ILogger logger)
    {
        try
        {
            var files = new PhysicalFileSystem(plan.DataFolder);
            OwnerOnly.WarnIfShared(plan.DataFolder, logger);
            return files;
        }
        catch (UnauthorizedAccessException denied)
        {
            throw Failed(NodeEnd.AccessDenied(plan.DataFolder, denied));
        }
        catch (IOException failure)
        {
            // A full or unmounted disk may work at the next start, so it counts as a disk failure. A file at the path of the
            // folder does not go away by itself, so it needs the operator.
            ExitCode code = File.Exists(plan.DataFolder) ? ExitCode.DataRefused : ExitCode.DiskFailed;
            throw new CommandFailedException(code, $"the data folder {plan.DataFolder} cannot be used: {failure.Message}");
        }
    }

    private static void RemoveData(string folder, ILogger logger)
    {
        try
        {
            Directory.Delete(folder, recursive: true);
            LogRemoved(logger, folder);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            LogNotRemoved(logger, folder, failure.Message);
        }
    }

    private static CommandFailedException Failed(NodeEnd end) => end.FailedEntry is { } failure
        ? FailedEntries.Report(failure, $"if the node ends at this entry again after a restart, follow {FailedEntries.Guide}")
        : new(ExitCodeOf(end.Reason), end.Message) { Data = { [nameof(NodeEnd.LacksMembers)] = end.LacksMembers } };

    private static ExitCode ExitCodeOf(NodeEndReason reason) => reason switch
    {
        NodeEndReason.Stopped => ExitCode.Ok,
        NodeEndReason.DataRefused => ExitCode.DataRefused,
        NodeEndReason.DiskFailed => ExitCode.DiskFailed,
        _ => ExitCode.InternalError,
    };

    [LoggerMessage(Level = LogLevel.Error, EventName = "SampleFailed", Message = "internal error in a sample of the rates")]
    private static partial void LogSampleFailed(ILogger logger, Exception error);

    [LoggerMessage(Level = LogLevel.Information, EventName = "Stopping", Message = "stopping: {Why}")]
    private static partial void LogStopping(ILogger logger, string why);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "DataRemoved",
        Message = "{Folder} is removed, as the assignment asks of a node that is stopped")]
    private static partial void LogRemoved(ILogger logger, string folder);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "DataNotRemoved", Message = "{Folder} cannot be removed: {Why}; remove it by hand")]
    private static partial void LogNotRemoved(ILogger logger, string folder, string why);
}
