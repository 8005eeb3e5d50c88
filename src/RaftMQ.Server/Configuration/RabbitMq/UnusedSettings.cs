using System.IO.Enumeration;

namespace RaftMQ.Server.Configuration.RabbitMq;

/// <summary>
/// Decides on the keys, plugins and variables that no setting has read. What can affect neither messages nor access is ignored.
/// Everything else stops the start. A pattern has the wildcard <c>*</c>, and also matches the keys below it. With <c>=</c>, it
/// matches only that value.
/// </summary>
internal static class UnusedSettings
{
    public const string UseTls =
        "for TLS, a node uses only RAFTMQ_TLS_FOLDER (docs/operations/secure-a-cluster.md); with that, remove this setting";

    private const string UseUsers = "use stored users or OpenID Connect (docs/operations/users.md)";
    private const string UseDefinitions = "put it into a definitions file, and name that file with load_definitions";

    /// <summary>The only keys that may be ignored.</summary>
    private static readonly string[] HarmlessKeys =
    [
        // Logs, statistics and labels.
        "log", "log_levels", "lager", "sasl", "cluster_name", "cluster_tags", "node_tags", "product", "motd_file",
        "collect_statistics*", "reverse_dns_lookups", "sysmon_handler", "os_mon", "management_agent", "rabbitmq_management_agent",
        "management.rates_mode", "management.sample_retention_policies", "management.disable_stats", "management.http_log_dir",
        "management.disable_management_stats", "management.enable_queue_totals", "management.db_cache_multiplier",
        "prometheus.return_per_object_metrics", "prometheus.path", "prometheus.filter_aggregated_queue_metrics_pattern",

        // Memory and disk. The budgets of a node follow from its container, and pause publishers in the same way.
        "vm_memory_*", "total_memory_available_override_value", "memory_monitor_interval", "disk_free_limit",

        // The Erlang machine, and how RabbitMQ stores and replicates.
        "erlang", "kernel", "hipe_compile", "background_gc_*", "*delegate_count", "default_worker_pool_size", "socket_writer",
        "credit_flow_default_credit", "mnesia*", "metadata_store", "msg_store_*", "message_store_*", "queue_index_*",
        "lazy_queue_*", "classic_queue", "mirroring_*", "raft", "ra", "aten", "vhost_restart_strategy", "queue_master_locator",
        "queue_leader_locator", "quorum_queue.initial_cluster_size", "quorum_cluster_size", "quorum_queue.compute_checksums",
        "quorum_queue.commands_soft_limit", "quorum_commands_soft_limit", "quorum_queue.continuous_membership_reconciliation",
        "cluster_partition_handling", "cluster_keepalive_interval", "net_ticktime", "distribution", "deprecated_features",
        "permit_deprecated_features", "password_hashing_module=rabbit_password_hashing_sha256", "definitions.hashing*",
        "mqtt.durable_queue_type", "mqtt.mailbox_soft_limit", "mqtt.retained_message_store=rabbit_mqtt_retained_msg_store_*ets",
        "mqtt.retained_message_store_dets_sync_interval",

        // Sockets and frames.
        "*tcp_listen_options", "*num_acceptors", "num_*_acceptors", "*handshake_timeout", "frame_max", "initial_frame_max",
        "mqtt.prefetch", "mqtt.login_timeout", "mqtt.topic_alias_maximum", "web_mqtt.tcp.backlog", "web_mqtt.cowboy_opts",
        "web_mqtt.ws_opts", "web_mqtt.use_file_handle_cache", "management.listener.server", "management.http.max_body_size",
        "*.tcp.compress", "*.tcp.*_timeout", "*.tcp.max_keepalive",

        // Headers for browsers. The console sends its own, which allow no other site.
        "management.cors*", "management.csp", "management.hsts", "management.headers",

        // A node with certificates obeys these two, so they are left over only without TLS.
        "*.verify=verify_none", "mqtt.ssl_cert_login=false",

        // Values that ask for what RaftMQ does anyway.
        "*listeners.ssl=none", "ssl_options=none", "*proxy_protocol=false",
        "*.fail_if_no_peer_cert=false", "management.disable_basic_auth=false", "management.oauth_enabled=false",
        "management.restrictions.*=false", "queue_types.*=true", "mqtt.exchange=amq.topic",
        "mqtt.sparkplug=false", "mqtt.disconnect_on_unauthorized=true", "web_mqtt.ws_path=/ws", "web_mqtt.ws_path=/mqtt",
        "web_mqtt.ws_path=/", "*max_connections=infinity", "rabbitmq_shovel.shovels=none",
    ];

    /// <summary>
    /// The only plugins that may be ignored. They act only through a key, a parameter or a type of exchange, and RaftMQ refuses
    /// those.
    /// </summary>
    private static readonly string[] HarmlessPlugins =
    [
        "rabbitmq_shovel*", "rabbitmq_*federation*", "rabbitmq_sharding", "rabbitmq_*_exchange", "rabbitmq_auth_backend_*",
        "rabbitmq_peer_discovery_*", "rabbitmq_aws", "rabbitmq_top", "rabbitmq_tracing", "rabbitmq_management_*",
        "rabbitmq_web_mqtt_examples", "amqp_client", "amqp10_*", "cowboy", "cowlib", "mochiweb", "webmachine",
    ];

    /// <summary>What to use instead of a refused key. The first match counts.</summary>
    private static readonly (string Pattern, string Advice)[] KeyAdvice =
    [
        ("*.fail_if_no_peer_cert", "a node cannot demand a certificate of each client; remove the key, and give the users no "
            + "passwords, so that only a certificate logs them in"),
        ("*.versions", "a node always allows TLS 1.2 and 1.3; allow both, or remove the key"),
        ("*.ciphers", "a node uses the ciphers of its system; remove the key"),
        ("*ssl*", UseTls),
        ("*listeners.tcp", "a node has one listener for each protocol; keep only one"),
        ("auth_*", UseUsers),
        ("rabbitmq_auth_*", UseUsers),
        ("management.oauth*", UseUsers),
        ("credential_validator", "a node has its own rules for passwords; remove the key"),
        ("password_hashing_module", "remove the key, and name the hashing_algorithm of each user in the definitions"),
        ("default_users", UseDefinitions),
        ("default_policies", UseDefinitions),
        ("default_limits", UseDefinitions),
        ("proxy_protocol", "name the addresses of the balancers in RAFTMQ_PROXY_PROTOCOL_AMQP_FROM"),
        ("mqtt.proxy_protocol", "name the addresses of the balancers in RAFTMQ_PROXY_PROTOCOL_MQTT_FROM"),
        ("web_mqtt.proxy_protocol", "name the addresses of the balancers in RAFTMQ_PROXY_PROTOCOL_WEB_MQTT_FROM"),
        ("mqtt.exchange", "MQTT always uses amq.topic; remove the key, and bind your exchange to amq.topic with the key #"),
        ("web_mqtt.ws_path", "use the path /ws, /mqtt or /"),
        ("*stomp*", "there is no STOMP; use AMQP, MQTT or HTTP"),
        ("*stream*", "there is no stream protocol; read streams with AMQP or HTTP"),
        ("*max*", "use the limits of RaftMQ (docs/reference/configuration.md)"),
        ("*", "correct its spelling, or remove it (docs/tutorials/moving-from-rabbitmq.md)"),
    ];

    /// <summary>
    /// The variables with which RabbitMQ or its images change messages or access. For variables, the list must name these instead
    /// of the harmless ones: a container often gets all variables of an application, such as <c>RABBITMQ_ORDER_QUEUE</c>.
    /// </summary>
    private static readonly (string[] Patterns, string Advice)[] VariableAdvice =
    [
        (["SSL_*FILE", "SSL_VERIFY=verify_peer", "SSL_FAIL_IF_NO_PEER_CERT", "MANAGEMENT_SSL_*", "NODE_SSL_PORT_NUMBER"], UseTls),
        (["ENABLE_LDAP", "ENABLE_LDAP_FILE"], UseUsers),
        (["VHOSTS", "VHOSTS_FILE"], UseDefinitions),
        (["MANAGE*_BIND_IP_FILE", "CONF_FILE_FILE", "CONFIG_FILE_FILE"], "set the variable without the last _FILE"),
    ];

    /// <summary>
    /// The variables that a container obeys in its environment, but not in <c>rabbitmq-env.conf</c>. On a host, the first user is
    /// obeyed, and the others belong to a RabbitMQ that runs beside the node, as during a migration.
    /// </summary>
    private static readonly string[] ContainerVariables =
    [
        "CONFIG_FILE", "CONFIG_FILES", "ADVANCED_CONFIG_FILE", "ENABLED_PLUGINS", "ENABLED_PLUGINS_FILE", "NODE_PORT",
        "NODE_IP_ADDRESS", "MNESIA_BASE", "MNESIA_DIR", "SERVER_*_ARGS=*-rabbit*", "SERVER_*_ARGS=*-conf*", "DEFAULT_USER",
        "DEFAULT_PASS", "DEFAULT_VHOST",
    ];

    /// <summary>Refuses what is left over, or names it in a warning.</summary>
    /// <exception cref="ConfigurationException">A setting can affect messages or access.</exception>
    public static void Check(RabbitMqKeys keys, ICollection<string> warnings)
    {
        string[] refused =
        [
            .. keys.OtherKeys.Where(key => !HarmlessKeys.Any(pattern => Matches(pattern, key.Key, key.Value)))
                .Select(key => key.Key),
        ];
        if (refused is [var first, .. var others])
        {
            string advice = KeyAdvice.First(each => Matches(each.Pattern, first, "")).Advice;
            string rest = others.Length == 0 ? "" : $"; also refused: {string.Join(", ", others)}";
            throw keys.Wrong(first, $"RaftMQ cannot obey this key; {advice}{rest}");
        }

        foreach ((string name, string value) in keys.OtherVariables)
        {
            CheckVariable(name, value, place: name);
        }

        Warn("variables of RabbitMQ", keys.OtherVariables.Select(variable => variable.Key));
        Warn("keys of RabbitMQ's configuration", keys.OtherKeys.Select(key => key.Key).Concat(keys.OverriddenKeys));
        Warn("plugins", keys.Plugins.NotBuiltIn);

        void Warn(string what, IEnumerable<string> names)
        {
            if (names.Any())
            {
                warnings.Add($"these {what} have no effect: {string.Join(", ", names)}");
            }
        }
    }

    /// <summary>Checks a variable that <c>rabbitmq-env.conf</c> sets.</summary>
    /// <exception cref="ConfigurationException">The variable can affect messages or access.</exception>
    public static void CheckAssignment(string name, string value, string place)
    {
        CheckVariable(name, value, place);
        if (IsAny(ContainerVariables, name, value) && (name, value) is not ("RABBITMQ_NODE_PORT", "5672"))
        {
            throw new ConfigurationException(place, "RaftMQ does not run this file; set the variable for the container instead");
        }
    }

    /// <exception cref="ConfigurationException">The plugin can affect messages or access.</exception>
    public static void CheckPlugin(string name, string place)
    {
        if (!HarmlessPlugins.Any(pattern => Matches(pattern, name, "")))
        {
            throw new ConfigurationException(
                place, $"RaftMQ does not have the plugin {name}; remove it if no client needs it (docs/known-limitations.md)");
        }
    }

    private static void CheckVariable(string name, string value, string place)
    {
        foreach ((string[] patterns, string advice) in VariableAdvice)
        {
            if (IsAny(patterns, name, value))
            {
                throw new ConfigurationException(place, $"RaftMQ cannot obey this variable; {advice}");
            }
        }
    }

    private static bool IsAny(string[] variables, string name, string value) => value is not ("" or "false" or "no")
        && variables.Any(pattern => Matches(RabbitMqKeys.VariablePrefix + pattern, name, value));

    private static bool Matches(string pattern, string key, string value) => pattern.Split('=') is [var name, var wanted]
        ? Like(name, key) && Like(wanted, value)
        : Like(pattern, key) || Like(pattern + ".*", key);

    private static bool Like(string pattern, string text) =>
        FileSystemName.MatchesSimpleExpression(pattern, text, ignoreCase: false);
}
