using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker;
using RaftMQ.Embedded;

namespace RaftMQ.Cli.Serve;

/// <summary>
/// The steps of <c>raftmq serve</c> that can fail because of a setting. A check runs the same steps as the start, but opens no
/// port for clients, and changes neither the data folder nor the cluster. <c>--check</c> and the
/// <see cref="ConfigurationWatch"/> both use it.
/// </summary>
/// <param name="load">Reads the file, the variables and the options.</param>
internal sealed class NodeStart(Func<LoadedConfiguration> load, bool allowsInsecure)
{
    /// <summary>The hash of the definitions that were last found to be good. Their check costs a copy of the state.</summary>
    private string? _goodDefinitions;

    /// <summary>The plan of the running node; null if this process runs none.</summary>
    public NodePlan? InForce { get; set; }

    public LoadedConfiguration Load() => load();

    /// <summary>Adds the options of the command line and the limits of the process.</summary>
    public ServeConfiguration Complete(ServeConfiguration configuration, ILogger logger)
    {
        int? openFiles = OpenFileLimit.OfProcess();
        int ofMetrics = configuration.Listeners.ContainsKey(ListenerKind.Metrics) ? OpenFileLimit.OfMetricsPort : 0;
        return configuration with
        {
            AllowInsecure = configuration.AllowInsecure == true || allowsInsecure,
            Http = OpenFileLimit.LimitConnections(configuration.Http, openFiles, logger, configuration.ShareOfSockets, ofMetrics),
            MaxClientSockets = OpenFileLimit.RoomOf(openFiles - ofMetrics - OpenFileLimit.OfLargeDataFolder(openFiles)),
        };
    }

    /// <summary>The check of the <see cref="ConfigurationWatch"/>. It does nothing while the node is still starting.</summary>
    public Task CheckRunningAsync(MessageBroker? running, CancellationToken cancellation) =>
        running is null ? Task.CompletedTask : CheckAsync(running, cancellation);

    /// <returns>The plan of the node, and the warnings that the start would log.</returns>
    /// <param name="running">The broker of this process. Without one, a new broker in memory gets the definitions.</param>
    /// <exception cref="CommandFailedException">A start would fail, would wait, or would not find the node's data.</exception>
    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public async Task<(NodePlan Plan, string[] Warnings)> CheckAsync(MessageBroker? running, CancellationToken cancellation)
    {
        LoadedConfiguration loaded = load();
        ServeConfiguration configuration = Complete(loaded.Configuration, NullLogger.Instance);
        if (configuration.TlsFolder is { } folder)
        {
            NodeCertificates.Load(folder, configuration.TlsPublicFolder, NullLogger.Instance);
        }

        NodePlan plan = await ServeCommand.PlanAsync(configuration);
        foreach (Listener listener in plan.Listeners)
        {
            RequireAddress(listener.Address, listener.Kind.Key);
        }

        bool isPeerPortFree = RequireAddress(plan.Peers.Listen!, Settings.PeerListen);
        if (InForce is not null && PeerPortOf(InForce) == InForce.Peers.Listen?.Port && PeerPortOf(plan) is { } port
            && port != plan.Peers.Listen!.Port)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"{Settings.PeerListen} is now {plan.Peers.Listen}, but the other nodes use the port {port}");
        }

        bool hasData = RequireOwnData(plan);
        if (!hasData && !isPeerPortFree && InForce is null)
        {
            throw new CommandFailedException(
                ExitCode.DataRefused,
                $"{plan.DataFolder} has no data of a node, but a program already listens on {plan.Peers.Listen}; if that is this "
                + "node, correct the data folder, or run the check as a user who may read it");
        }

        int? version = running is null && hasData ? ReadClusterVersion(plan) : running?.Features.Version;
        if (version > 0 && plan.Node.Replica.Understands.Validate(version.Value) is { } tooNew)
        {
            throw new CommandFailedException(ExitCode.DataRefused, tooNew);
        }

        if (InForce is { Certificates: not null } && configuration.TlsFolder is null && running?.HasOtherMembers == true)
        {
            throw new CommandFailedException(
                ExitCode.Configuration, "tls.folder is not set any more, but the other nodes use TLS");
        }

        await CheckDefinitionsAsync(plan, running, hasData, cancellation);
        string[] ofFolder = hasData ? [] : [$"{plan.DataFolder} has no data of a node, so this would be a new node"];
        return (plan, [.. loaded.Warnings, .. plan.ListenWarnings, .. ofFolder]);
    }

    /// <summary>The port of the node's own address among the members. Behind a port mapping, it listens on another.</summary>
    private static int? PeerPortOf(NodePlan plan) =>
        plan.Node.Members.Where(member => member.Node == plan.Node.Node)
            .Select(member => int.TryParse(member.PeerAddress.Split(':')[^1], out int port) ? port : (int?)null).FirstOrDefault();

    private static int? ReadClusterVersion(NodePlan plan)
    {
        const int Attempts = 5;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return FolderInspection.ReadClusterVersion(new PhysicalFileSystem(plan.DataFolder), new WalOptions());
            }
            catch (IOException) when (attempt < Attempts)
            {
                // The running node has deleted a file.
            }
        }
    }

    private static string HashOf(StartDefinitions definitions) => string.Join(
        ' ',
        definitions.Files.Select(file => Convert.ToHexString(SHA256.HashData(StartDefinitions.Read(file))))
            .Append($"{definitions.SkipsUnsupported} {definitions.ImportsAll}"));

    private static async Task ImportIntoNewBrokerAsync(NodePlan plan, CancellationToken cancellation)
    {
        var options = new EmbeddedBrokerOptions
        {
            Configure = embedded => embedded with
            {
                Definitions = plan.Definitions with { IsOnlyForNewCluster = false },
                Access = embedded.Access with { DefaultQueueType = plan.Access.DefaultQueueType },
                Node = embedded.Node with { Replica = embedded.Node.Replica with { Limits = plan.Node.Replica.Limits } },
            },
        };
        try
        {
            await (await EmbeddedBroker.StartAsync(options, cancellation)).DisposeAsync();
        }
        catch (InvalidOperationException refused)
        {
            throw new CommandFailedException(ExitCode.Configuration, refused.Message);
        }
    }

    /// <summary>Binds the address without listening, so that no client can connect.</summary>
    /// <returns>False if the port is in use, perhaps by the running node.</returns>
    private bool RequireAddress(IPEndPoint address, string key)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(address);
            return true;
        }
        catch (SocketException error) when (error.SocketErrorCode != SocketError.AddressAlreadyInUse || !MayBeOwn(address))
        {
            throw ListenAddress.CannotListen(address, key, error);
        }
        catch (SocketException)
        {
            // The node releases this port when it stops.
            return false;
        }
    }

    /// <summary><c>--check</c> cannot tell the ports of the running node from those of other programs.</summary>
    private bool MayBeOwn(IPEndPoint address) => InForce?.Ports().Any(own => own.Port == address.Port) ?? true;

    /// <returns>Whether the folder has the data of a node.</returns>
    private bool RequireOwnData(NodePlan plan)
    {
        if (!File.Exists(Path.Combine(plan.DataFolder, IdentityFile.Name)))
        {
            if (InForce is not null && InForce.DataFolder != plan.DataFolder)
            {
                throw new CommandFailedException(
                    ExitCode.DataRefused, $"the data folder is now {plan.DataFolder}, which has no data of a node");
            }

            return false;
        }

        var files = new PhysicalFileSystem(plan.DataFolder);
        ReplicaFolder.RequireOwner(files, IdentityFile.Read(files)!.Value, plan.Node.Node);
        return true;
    }

    private async Task CheckDefinitionsAsync(NodePlan plan, MessageBroker? running, bool hasData, CancellationToken cancellation)
    {
        string hash = HashOf(plan.Definitions);
        if (plan.Definitions.Files.Count == 0 || hash == _goodDefinitions || (plan.Definitions.IsOnlyForNewCluster && hasData))
        {
            return;
        }

        if (running is not null)
        {
            await NodeStartup.CheckDefinitionsAsync(plan, running, cancellation);
            _goodDefinitions = hash;
        }
        else
        {
            await ImportIntoNewBrokerAsync(plan, cancellation);
        }
    }
}
