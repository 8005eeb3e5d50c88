using RaftMQ.Queues.Settings;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Server.Configuration.RabbitMq;

/// <summary>
/// Applies RabbitMQ's variables and keys where RaftMQ's own settings leave a value open
/// (<c>docs/tutorials/moving-from-rabbitmq.md</c>).
/// </summary>
internal sealed partial class RabbitMqSettings(RabbitMqKeys keys, ICollection<string> warnings)
{
    /// <summary>The parts of <c>default_permissions</c>, in the order of the old format.</summary>
    public static readonly string[] PermissionKinds = ["configure", "write", "read"];

    private const string None = "none";

    /// <summary>The names of the variables and keys that describe the first user and the first virtual host.</summary>
    private readonly List<string> _sources = [];

    /// <summary>Applies the keys and variables that only a container reads.</summary>
    /// <param name="root">The root of the file system.</param>
    /// <param name="dataFolder">The folder that the node will use.</param>
    /// <exception cref="ConfigurationException">A file or a value is invalid, or cannot be obeyed.</exception>
    public ServeConfiguration ApplyFiles(ServeConfiguration configuration, string root, string dataFolder)
    {
        string folder = Path.Combine(root, RabbitMqKeys.UsualFolder);
        keys.ReadAll(root);
        RequireOwnLogins();
        RequireMembers(configuration, dataFolder);
        Func<ServeConfiguration, ServeConfiguration>[] steps =
        [
            WithAmqpPort, WithManagementPort, WithMetricsPort, WithMqtt, WithPathPrefix, WithLoopbackUsers, WithMessageSize,
            WithQueueType, WithConsumerTimeout, WithAmqpLimits, WithLogLevel, sofar => WithDefinitions(sofar, folder),
        ];
        configuration = steps.Aggregate(configuration, (sofar, step) => step(sofar));
        if (configuration.TlsFolder is not null)
        {
            OverrideTlsKeys();
        }

        return configuration;
    }

    /// <summary>Applies the default user and the default virtual host. A variable overrides a key, as in RabbitMQ.</summary>
    /// <exception cref="ConfigurationException">A value is invalid.</exception>
    public ServeConfiguration ApplyFirstUser(ServeConfiguration configuration)
    {
        // On a host, variables with Bitnami's names usually hold the login of an application.
        string? InContainer(string variable) => configuration.IsContainer ? variable : null;

        // Bitnami's name alone is ignored. It would create an administrator with a password that everybody knows.
        bool hasPassword = keys.OtherVariables.Any(each => DefaultValue.IsBitnamiPassword(each.Key));
        DefaultValue? givenName = TakeDefault("user", hasPassword ? InContainer(DefaultValue.BitnamiUser) : null);
        DefaultValue? givenPassword = TakeDefault("pass", InContainer(DefaultValue.BitnamiPassword));
        (string name, string password) = DefaultValue.LoginOf(givenName, givenPassword);
        FirstUser? user = null;
        if (givenPassword?.Text is null or User.Guest && configuration.Definitions.MayNameUsers)
        {
            // RabbitMQ creates no default user if it loads definitions, so such a setup does not expect this open account.
            if (_sources.Count > 0)
            {
                warnings.Add(
                    $"{string.Join(", ", _sources)}: no user with the password {password} is created, because the definitions "
                    + "name the users; add the user there, or choose another password");
            }
        }
        else if (givenPassword is null && keys.IsFileMissing)
        {
            warnings.Add($"no user with the password {password} is created, because the missing file may have another password");
        }
        else if ((givenName ?? givenPassword) is not null || configuration.CreatesGuest)
        {
            string source = _sources.FirstOrDefault() ?? "default user";
            user = Checked(WithRights(new FirstUser(name, password, source)));
        }

        if (user is null)
        {
            keys.Override("default_user_tags", "default_permissions");
        }

        string? host = TakeDefault("vhost", InContainer(DefaultValue.BitnamiVirtualHost))?.Text;
        if (host is not null && !QueueName.Of(host).IsValid)
        {
            throw keys.Wrong(
                _sources[^1], $"the name is not allowed; use 1 to {QueueName.MaxBytes} bytes without control characters");
        }

        return configuration with
        {
            Access = configuration.Access with { FirstUser = user, FirstVirtualHost = host },
            FirstAccountSources = _sources,
        };
    }

    private FirstUser Checked(FirstUser user)
    {
        try
        {
            user.Validate();
        }
        catch (ProblemException refused)
        {
            throw new ConfigurationException(string.Join(", ", _sources), refused.Problem.Text);
        }

        return Encoding.UTF8.GetByteCount(user.Tags) <= byte.MaxValue ? user
            : throw new ConfigurationException("default_user_tags", $"the tags have more than {byte.MaxValue} bytes");
    }

    /// <summary>Takes a value of the default user from RabbitMQ's variable, from its key, or from Bitnami's variable.</summary>
    /// <param name="ofBitnami">The name of Bitnami's variable; null if that variable is ignored.</param>
    private DefaultValue? TakeDefault(string part, string? ofBitnami)
    {
        (string key, string variable) = ("default_" + part, "RABBITMQ_DEFAULT_" + part.ToUpperInvariant());
        DefaultValue? value = DefaultValue.OfVariable(variable, keys.TakeVariable);
        if (value is not null)
        {
            keys.Override(key);
        }

        value ??= keys.Take(key) is { } text ? new DefaultValue(key, text) : null;
        value ??= ofBitnami is null ? null : DefaultValue.OfVariable(ofBitnami, keys.TakeVariable);
        if (value is null)
        {
            return null;
        }

        if (value.Text is "" || (value.Source == key && value.Text.StartsWith("encrypted:", StringComparison.Ordinal)))
        {
            throw keys.Wrong(value.Source, $"the value is empty or encrypted; set {variable} instead");
        }

        _sources.Add(value.Source);
        return value;
    }

    private FirstUser WithRights(FirstUser user)
    {
        IEnumerable<string> tags = TakeSwitches("default_user_tags", usual: UserRules.Administrator);
        string[] patterns = Array.ConvertAll(
            PermissionKinds, kind => keys.Take($"default_permissions.{kind}", mayBeEmpty: true) ?? user.Patterns.Configure);
        return user with { Tags = string.Join(',', tags), Patterns = (patterns[0], patterns[1], patterns[2]) };
    }

    /// <summary>Takes a set that is written as <c>key.name = true</c> or <c>key = none</c>.</summary>
    /// <param name="usual">The only member if no key names one.</param>
    private string[] TakeSwitches(string key, string? usual)
    {
        string[] named = keys.Below(key);
        string[] chosen = [.. named.Where(each => keys.TakeFlag(each) == true).Select(each => each[(key.Length + 1)..])];
        return keys.Take(key) switch
        {
            null when named.Length == 0 && usual is not null => [usual],
            null or None => chosen,
            _ => throw keys.Wrong(key, $"write {key}.NAME = true, or {key} = {None}"),
        };
    }

    private ServeConfiguration WithLoopbackUsers(ServeConfiguration configuration)
    {
        const string Key = "loopback_users";
        if (configuration.LoopbackUsers is not null)
        {
            keys.Override(Key);
            return configuration;
        }

        return configuration with { LoopbackUsers = TakeSwitches(Key, usual: null) };
    }

    /// <summary>Refuses a configuration in which RabbitMQ would accept none of the logins that RaftMQ accepts.</summary>
    private void RequireOwnLogins()
    {
        Require("auth_backends", ["internal", "rabbit_auth_backend_internal"], "RaftMQ checks logins with its own users");
        Require("auth_mechanisms", ["PLAIN", "AMQPLAIN"], "RaftMQ cannot turn off logins with a password");

        // These two are off unless RaftMQ's own settings turn them on. That refuses only clients without a password.
        foreach (string key in keys.Below("auth_mechanisms").Where(key => keys.Peek(key) is "EXTERNAL" or "ANONYMOUS"))
        {
            keys.Override(key);
        }

        void Require(string key, string[] ours, string why)
        {
            string[] all = keys.Below(key);
            string[] same = Array.FindAll(all, each => each.Count(c => c == '.') == 1 && ours.Contains(keys.Peek(each)));
            if (all.Length > 0 && same.Length == 0)
            {
                throw keys.Wrong(
                    key, $"{why}, but your RabbitMQ configuration does not allow such logins; remove these keys, "
                        + $"or name {ours[0]}");
            }

            Array.ForEach(same, each => keys.Take(each));
        }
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
        string[] names = ["definitions.local.path", "load_definitions", "management.load_definitions"];
        StartDefinitions definitions =
            configuration.Definitions with { ImportsAll = keys.TakeFlag("definitions.skip_if_unchanged") == false };
        if (definitions.Location is not null)
        {
            keys.Override([.. names, Backend, "definitions.https", "definitions.tls"]);
            return configuration with { Definitions = definitions };
        }

        if (keys.Take(Backend) is { } backend && !backend.EndsWith("local_filesystem", StringComparison.Ordinal))
        {
            throw keys.Wrong(
                Backend,
                $"RaftMQ does not download definitions; mount the file, and set {Setting.VariableOf(StartDefinitions.PathKey)}");
        }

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
