using RaftMQ.Server.Telemetry;

namespace RaftMQ.Cli.Serve;

internal static partial class ServeCommand
{
    private static readonly (string Name, string Description)[] CommonSettings =
    [
        ("RAFTMQ_DATA_FOLDER", "The folder for the data. [default on a host: raftmq-data]"),
        ("RAFTMQ_AMQP_LISTEN", "The host:port for AMQP, such as 0.0.0.0:5672. [default on a host: 127.0.0.1:5672]"),
        ("RAFTMQ_MQTT_LISTEN", "The host:port for MQTT, such as 127.0.0.1:1883. [default: off]"),
        ("RAFTMQ_CLIENT_LISTEN", "The host:port for HTTP and the console. [default on a host: 127.0.0.1:8080]"),
        ("RAFTMQ_DEFINITIONS_PATH", "A file with users, queues and exchanges, which the node imports when it starts."),
        ("RAFTMQ_MEMBERS", "All nodes of a new cluster, such as 1=10.8.0.1,2=10.8.0.2,3=10.8.0.3. [default: only this node]"),
        ("RAFTMQ_NODE_ID", "Which of these members this node is. [default: 1]"),
    ];

    public static Command Build()
    {
        var config = new Option<string>("--config")
        {
            Description = "The configuration file of the node (JSON). Without it, "
                + "the node uses defaults and the RAFTMQ_ environment variables.",
            HelpName = "FILE",
        };
        var join = new Option<string>("--join")
        {
            Description = "Client address of any node of a running cluster, which this node joins. Same as the key \"join\".",
            HelpName = "URL",
        };
        var tlsFolder = new Option<string>("--tls-folder")
        {
            Description = "The folder with the certificate of this node. All ports then use TLS. Same as the key \"tls.folder\".",
            HelpName = "DIR",
        };
        var check = new Option<bool>("--check")
        {
            Description = "Only check that the node would start, and show who could get in. The node may be running meanwhile.",
        };
        Option<LogFormat> logFormat = SharedOptions.LogFormat();
        Option<LogLevel?> logLevel = SharedOptions.LogLevel();
        Option<bool> allowInsecure = SharedOptions.AllowInsecure();
        var supervised = new Option<bool>(SupervisedProcess.Option) { Hidden = true };
        var reference = new Option<bool>(ReferencePage.Option) { Hidden = true };

        var command = new CommandWithExample(
            "serve", "Run one node, alone or in a cluster.",
            "raftmq serve\nraftmq serve --config node1.json\nraftmq serve --config node4.json --join http://127.0.0.1:8081")
        {
            Options = { config, join, tlsFolder, check, logFormat, logLevel, allowInsecure, supervised, reference },
            Variables = CommonSettings,
        };
        command.SetAction((arguments, cancellation) =>
        {
            string? file = arguments.GetValue(config);
            var start = new NodeStart(
                () => ServeConfigurationLoader.Load(
                    file, EnvironmentOverrides.OfProcess(), arguments.GetValue(join), arguments.GetValue(tlsFolder)),
                arguments.GetValue(allowInsecure));
            return arguments.GetValue(check) ? CheckAsync(start, cancellation) : RunAsync(
                start, isWatched: file is null || CanBeReadAgain(file), arguments.GetValue(logFormat),
                arguments.GetValue(logLevel), arguments.GetValue(supervised), arguments.GetValue(reference) ? UseDevPages : null);
        });
        return command;
    }

    /// <summary>A pipe can be read only once.</summary>
    private static bool CanBeReadAgain(string path) =>
        File.Exists(path) && (File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path)) is FileInfo
        { Exists: true, Length: > 0 };

    private static async Task<int> CheckAsync(NodeStart start, CancellationToken cancellation)
    {
        try
        {
            (NodePlan plan, string[] warnings) = await start.CheckAsync(running: null, cancellation);
            foreach (string warning in warnings)
            {
                await CommandConsole.Error.WriteLineAsync($"warning: {warning}", cancellation);
            }

            await CommandConsole.Out.WriteLineAsync(string.Join(Environment.NewLine, AccessReport.Of(plan)), cancellation);
        }
        catch (Exception refused) when (
            refused is StorageRefusedException or StorageDamagedException or UnauthorizedAccessException or IOException)
        {
            throw new CommandFailedException(ExitCode.DataRefused, refused.Message);
        }

        await CommandConsole.Out.WriteLineAsync($"raftmq {ProgramVersion.Number} would start with these settings", cancellation);
        return ExitCode.Ok.Value;
    }

    private static async Task<int> RunAsync(
        NodeStart start, bool isWatched, LogFormat logFormat, LogLevel? logLevel, bool supervised,
        Action<IApplicationBuilder>? usePages)
    {
        using ILoggerFactory logs = Logs.Create(logFormat);
        ILogger logger = logs.CreateLogger("RaftMQ.Server");
        var stop = StopSignal.OfProcess(supervised, logger);
        LoadedConfiguration loaded = start.Load();
        if (loaded.DataMovesTo is { } volume)
        {
            string from = loaded.Configuration.DataFolder;
            LogWarning(logger, $"{from} is not on the mounted volume, so the data moves to {volume}");
            DataFolderMove.Run(from, volume);
            loaded = loaded with { Configuration = loaded.Configuration with { DataFolder = volume } };
        }

        using ConfigurationWatch? watch = isWatched ? new(start.CheckRunningAsync, TimeProvider.System) : null;
        Logs.Level = logLevel ?? loaded.Configuration.LogLevel ?? Logs.Level;
        string[] auditWarnings = Logs.Level == LogLevel.None ? ["SECURITY: the log level is none, so there is no audit log"] : [];
        foreach (string warning in loaded.Warnings.Concat(auditWarnings))
        {
            LogWarning(logger, warning);
        }

        ServeConfiguration configuration = start.Complete(loaded.Configuration, logger);
        JoiningNode? joining = configuration.Join is { } member ? new(member, logger, stop) : null;
        NodeCertificates? certificates = null;
        try
        {
            await (supervised ? RunNodeAsync() : StartRetry.RunAsync(RunNodeAsync, logger, stop));
            return ExitCode.Ok.Value;
        }
        finally
        {
            await (certificates?.DisposeAsync() ?? ValueTask.CompletedTask);
        }

        async Task RunNodeAsync()
        {
            certificates ??= configuration.TlsFolder is { } folder ? new(folder, configuration.TlsPublicFolder, logger) : null;
            NodePlan plan = (await PlanAsync(configuration)).SecuredBy(certificates) with
            {
                UsePages = usePages,
                Watch = watch,
            };
            foreach (string line in start.InForce is null ? AccessReport.Of(plan) : [])
            {
                LogAccess(logger, line);
            }

            start.InForce = plan;
            await (joining?.RunAsync(plan, logs) ?? NodeProcess.RunAsync(plan, logs, stop));
        }
    }

    /// <summary>Returns the plan for a configuration.</summary>
    /// <exception cref="CommandFailedException">An address cannot be used.</exception>
    public static async Task<NodePlan> PlanAsync(ServeConfiguration configuration)
    {
        MemberAddresses self = configuration.Self;
        ServeAddresses listen = await ServeAddresses.FindAsync(configuration);
        return new NodePlan(configuration)
        {
            Node = configuration.ToNodeOptions(),
            Listeners = listen.Listeners,
            RabbitMqMetrics = configuration.RabbitMqMetrics ?? configuration.IsContainer,
            Otlp = OtlpSettings.Read(EnvironmentOverrides.OfProcess(), configuration.MetricsEnabled),
            AllowsInsecure = configuration.AllowInsecure == true,
            ListenWarnings = [.. new[] { listen.Warning, listen.ClearTextWarning(configuration) }.OfType<string>()],
            Peers = new PeerNetworkOptions
            {
                Address = self.Peer.ToString(),
                Listen = listen.Peers,
                Peers = configuration.Members.Where(member => member != self)
                .ToDictionary(Number, member => member.Peer.ToString()),
            },
            DataFolder = configuration.DataFolder,
        };
    }

    private static void UseDevPages(IApplicationBuilder app)
    {
        ReferencePage.Use(app);
        PlaygroundPage.Use(app);
    }

    private static NodeId Number(MemberAddresses member) => new((uint)member.Id);

    [LoggerMessage(Level = LogLevel.Information, EventName = "Access", Message = "{Text}")]
    private static partial void LogAccess(ILogger logger, string text);

    [LoggerMessage(Level = LogLevel.Warning, EventName = "OddConfiguration", Message = "{Text}")]
    private static partial void LogWarning(ILogger logger, string text);
}
