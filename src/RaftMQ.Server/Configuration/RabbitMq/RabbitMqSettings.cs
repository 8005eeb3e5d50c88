using RaftMQ.Queues.Settings;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Server.Configuration.RabbitMq;

/// <summary>
/// Applies RabbitMQ's variables and keys where RaftMQ's own settings leave a value open
/// (<c>docs/tutorials/moving-from-rabbitmq.md</c>).
/// </summary>
internal sealed partial class RabbitMqSettings(RabbitMqKeys keys, ICollection<string> warnings)
{
    private const string None = "none";

    /// <summary>Applies the keys and variables that only a container reads.</summary>
    /// <param name="root">The root of the file system.</param>
    /// <param name="dataFolder">The folder that the node will use.</param>
    /// <exception cref="ConfigurationException">A file or a value is invalid, or cannot be obeyed.</exception>
    public ServeConfiguration ApplyFiles(ServeConfiguration configuration, string root, string dataFolder)
    {
        string folder = Path.Combine(root, RabbitMqKeys.UsualFolder);
        keys.ReadAll(root);
        RequireOwnBackend();
        RequireMembers(configuration, dataFolder);
        Func<ServeConfiguration, ServeConfiguration>[] steps =
        [
            WithAmqpPort, WithManagementPort, WithMetricsPort, sofar => WithoutPortsOfDisabledPlugins(sofar, own: configuration),
            WithMqtt, WithPathPrefix, WithLoopbackUsers, WithMechanisms, WithCertificateChecks, WithMessageSize, WithQueueType,
            WithConsumerTimeout, WithAmqpLimits, WithLogLevel, sofar => WithDefinitions(sofar, folder),
        ];
        return steps.Aggregate(configuration, (sofar, step) => step(sofar));
    }

    /// <summary>Refuses to make a new broker of its own out of a node that RabbitMQ would join to others.</summary>
    private void RequireMembers(ServeConfiguration configuration, string dataFolder)
    {
        string[] formation = [.. keys.Below("cluster_formation"), .. keys.Below("cluster_nodes")];
        string? ofOthers = formation.FirstOrDefault(NamesOtherNodes)
            ?? formation.Where(key => ListedNode(key) is not null).DistinctBy(ListedNode).ElementAtOrDefault(1);
        if (ofOthers is not null && configuration is { Members: [], Join: null }
            && !File.Exists(Path.Combine(dataFolder, IdentityFile.Name)))
        {
            throw keys.Wrong(
                ofOthers, "this node would become a broker of its own instead of a member of your cluster; set RAFTMQ_MEMBERS "
                    + "and RAFTMQ_NODE_ID (docs/operations/deploy-three-nodes.md), or remove the key for a single node");
        }

        keys.Override("cluster_formation", "cluster_nodes");
    }

    private bool NamesOtherNodes(string key)
    {
        if (key == "cluster_formation.peer_discovery_backend")
        {
            return !keys.Peek(key, mayBeEmpty: true)!.EndsWith("classic_config", StringComparison.Ordinal)
                && keys.Peek("cluster_formation.target_cluster_size_hint") != "1";
        }

        string self = keys.TakeVariable("RABBITMQ_NODENAME") ?? "rabbit";
        self = self.Contains('@') ? self : $"{self}@{Environment.MachineName}";
        return ListedNode(key) is { } node && node != self && !IsShortNameOf(node, self) && !IsShortNameOf(self, node);

        static bool IsShortNameOf(string name, string full) =>
            !name.Split('@')[1].Contains('.') && full.StartsWith(name + ".", StringComparison.Ordinal);
    }

    /// <summary>The name of a node, if a key is an item of a list of nodes.</summary>
    private string? ListedNode(string key)
    {
        string value = keys.Peek(key, mayBeEmpty: true)!;
        return key.Contains("nodes.", StringComparison.Ordinal) && value.Contains('@') ? value : null;
    }

    private ServeConfiguration WithPathPrefix(ServeConfiguration configuration)
    {
        string prefix = (keys.Take("management.path_prefix") ?? "").Trim('"').Trim('/');
        return prefix.Length == 0 ? configuration : configuration with { PathPrefix = "/" + prefix };
    }

    private ServeConfiguration WithLogLevel(ServeConfiguration configuration)
    {
        string key = keys.Peek("log.console.level") is null ? "log.default.level" : "log.console.level";
        try
        {
            return configuration.LogLevel is not null || keys.Take(key) is not { } name ? configuration
                : configuration with { LogLevel = Logs.LevelNamed(name) };
        }
        catch (FormatException wrong)
        {
            throw keys.Wrong(key, wrong.Message);
        }
    }

    private ServeConfiguration WithQueueType(ServeConfiguration configuration)
    {
        const string Key = "default_queue_type";
        if (configuration.DefaultQueueType is not null || keys.Take(Key) is not { } name)
        {
            keys.Override(Key);
            return configuration;
        }

        // The files of Erlang terms name the module of the type, for example rabbit_quorum_queue.
        QueueType type = QueueDeclaration.TypeNamed(name.Split('_') is ["rabbit", var middle, "queue"] ? middle : name)
            ?? throw keys.Wrong(Key, "this is not classic, quorum or stream");
        return configuration with { DefaultQueueType = type };
    }

    /// <summary>Applies only a lower limit, because the default is as high as the memory allows.</summary>
    private ServeConfiguration WithMessageSize(ServeConfiguration configuration)
    {
        const string Key = "max_message_size";
        var setting = (NumberSetting)Settings.Find("limits.maxMessageBytes")!;
        long usual = setting.Get(new ServeConfiguration());
        if (setting.Get(configuration) != usual || keys.TakeNumber(Key, setting.Min, long.MaxValue) is not { } bytes)
        {
            keys.Override(Key);
            return configuration;
        }

        if (bytes > usual)
        {
            warnings.Add($"{Key} is higher than this node allows, so it refuses messages of more than {usual} bytes");
        }

        return setting.Put(configuration, Math.Min(bytes, usual));
    }

    private ServeConfiguration WithConsumerTimeout(ServeConfiguration configuration) => configuration with
    {
        Access = configuration.Access with { ConsumerTimeoutMs = keys.TakeNumber("consumer_timeout", 1, long.MaxValue) },
    };

    private ServeConfiguration WithAmqpLimits(ServeConfiguration configuration)
    {
        int? heartbeat = (int?)keys.TakeNumber("heartbeat", 0, ushort.MaxValue);
        int? channels = (int?)keys.TakeNumber("channel_max", 0, ushort.MaxValue);
        int connections = (int?)keys.TakeNumber("connection_max", 1, int.MaxValue) ?? int.MaxValue;
        return configuration with
        {
            Amqp = usual => usual with
            {
                HeartbeatSeconds = heartbeat ?? usual.HeartbeatSeconds,
                MaxChannels = channels == 0 ? ushort.MaxValue : channels ?? usual.MaxChannels,
                MaxConnections = Math.Min(connections, usual.MaxConnections),
            },
        };
    }

    private ServeConfiguration WithDefinitions(ServeConfiguration configuration, string folder)
    {
        const string Backend = "definitions.import_backend";
        const string LocalPath = "definitions.local.path";
        const string OfPlugin = "management.load_definitions";
        string[] names = [LocalPath, "load_definitions", OfPlugin];
        StartDefinitions definitions =
            configuration.Definitions with { ImportsAll = keys.TakeFlag("definitions.skip_if_unchanged") == false };
        if (definitions.Location is not null)
        {
            keys.Override([.. names, Backend, "definitions.https", "definitions.tls"]);
            return configuration with { Definitions = definitions };
        }

        string? backend = keys.Take(Backend);
        if (backend is null && keys.Peek(LocalPath) is not null)
        {
            throw keys.Wrong(LocalPath, $"RabbitMQ does not start with this key alone; add {Backend} = local_filesystem");
        }

        if (backend is not null && !backend.EndsWith("local_filesystem", StringComparison.Ordinal))
        {
            throw keys.Wrong(
                Backend,
                $"RaftMQ does not download definitions; mount the file, and set {Setting.VariableOf(StartDefinitions.PathKey)}");
        }

        if (keys.Peek(OfPlugin) is not (null or None) && !keys.Plugins.Has(EnabledPlugins.Management))
        {
            throw keys.Wrong(OfPlugin, $"this key needs {EnabledPlugins.Management} in enabled_plugins; or use load_definitions");
        }

        _skipsFirstUser = names.Except([OfPlugin]).Any(name => keys.Peek(name) is not (null or None));
        string[] paths = [.. names.Select(name => keys.Take(name)?.Trim('"')).OfType<string>().Distinct()];
        if (paths.Count(path => path != None) > 1)
        {
            throw keys.Wrong("load_definitions", "several keys name different definitions; name one folder that has all files");
        }

        // RabbitMQ's management image loaded this file by itself until version 3.8.
        string usual = Path.Combine(folder, "definitions.json");
        definitions = paths.Length == 0 && File.Exists(usual)
            ? definitions with { Location = usual, IsOnlyForNewCluster = true }
            : definitions with { Location = paths.FirstOrDefault(path => path != None) };
        return configuration with { Definitions = definitions };
    }
}
