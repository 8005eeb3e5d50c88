using RaftMQ.Broker.Cluster;
using RaftMQ.Broker.Security;
using RaftMQ.Cli.Dev;
using RaftMQ.Connections.Channels;
using RaftMQ.Queues.Settings;
using RaftMQ.Server;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;
using static RaftMQ.Integration.Tests.Server.Configuration.FakeRoot;

namespace RaftMQ.Integration.Tests.Server.Configuration.RabbitMq;

/// <summary>What a container makes of the files, the variables and the volume of RabbitMQ.</summary>
public sealed class RabbitMqSettingsTests : IDisposable
{
    private const string Conf = "etc/rabbitmq/rabbitmq.conf";
    private const string Arguments = "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=";

    private readonly FakeRoot _root = new FakeRoot().With(ImagePlugins);

    public void Dispose() => _root.Dispose();

    [Theory]
    [InlineData(Conf, "\uFEFF# c\r\nmanagement.load_definitions=ROOT/d.json # c\r\n")]
    [InlineData(Conf, "load_definitions = \"$(RABBITMQ_X)/d.json\"", "RABBITMQ_X=ROOT")]
    [InlineData("etc/rabbitmq/conf.d/9.conf", "definitions.import_backend = local_filesystem\ndefinitions.local.path = ROOT")]
    [InlineData("etc/rabbitmq/rabbitmq.config", "%% [\n[{rabbitmq_management, [{load_definitions, \"ROOT/d.json\"}]}].")]
    [InlineData("etc/rabbitmq/advanced.config", """
        [{rabbit, [{definitions, [{import_backend, rabbit_definitions_import_local_filesystem},
                                  {local_path, <<"ROOT/d.json">>}]}]}].
        """)]
    [InlineData(Conf, "[\n{rabbit, [{load_definitions, \"ROOT/d.json\"} % c\n]}].")]
    [InlineData("my.conf", "load_definitions = ROOT/d.json", "RABBITMQ_CONFIG_FILE=ROOT/my")]
    [InlineData(Conf, "", Arguments + "-rabbitmq_management load_definitions \"ROOT/d.json\"")]
    [InlineData(Conf, "", Arguments + "\"-rabbit load_definitions \\\"ROOT/d.json\\\"\"")]
    [InlineData(Conf, "", Arguments + "-rabbit loopback_users [] load_definitions '\"ROOT/d.json\"'")]
    public void Definitions_are_found_wherever_RabbitMQ_names_them(string file, string text, params string[] variables)
    {
        _root.Write("d.json", """{"users": [{"name": "shop"}]}""");
        _root.Write(file, text);

        LoadedConfiguration loaded = _root.Load([Container, .. variables]);

        loaded.Configuration.Definitions.Files.ShouldBe([_root.PathOf("d.json")]);
        loaded.Warnings.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("log.default.level = error", "Error")]
    [InlineData("log.default.level = error\nlog.console.level = notice", "Information")]
    [InlineData("log.console.level = none", "Debug", "RAFTMQ_LOG_LEVEL=debug")]
    public void The_log_level_is_applied(string text, string level, params string[] variables)
    {
        _root.Write(Conf, text);

        $"{_root.Load([Container, .. variables]).Configuration.LogLevel}".ShouldBe(level);
        Should.Throw<ConfigurationException>(() => _root.Load("RAFTMQ_LOG_LEVEL=loud")).Message.ShouldContain("debug, info");
    }

    [Theory]
    [InlineData("load_definitions = ROOT/d.json", false)]
    [InlineData("definitions.import_backend = local_filesystem\ndefinitions.local.path = ROOT/d.json", false)]
    [InlineData("management.load_definitions = ROOT/d.json", true)]
    [InlineData("load_definitions = ROOT/d.json", true, "RAFTMQ_DEFINITIONS_PATH=ROOT/d.json")]
    public void The_first_user_is_left_out_where_RabbitMQ_leaves_it_out(string text, bool isCreated, params string[] variables)
    {
        _root.Write("d.json", "{}");
        _root.Write(Conf, text);

        LoadedConfiguration loaded = _root.Load([Container, "RABBITMQ_DEFAULT_PASS=secret", .. variables]);

        (loaded.Configuration.Access.FirstUser is not null).ShouldBe(isCreated);
        loaded.Warnings.Any(line => line.Contains("no first user is created")).ShouldBe(!isCreated);
    }

    [Fact]
    public void The_usual_file_of_definitions_is_loaded_without_a_key()
    {
        _root.Write("etc/rabbitmq/definitions.json", "{}");

        _root.Load(Container).Configuration.Definitions.Files.ShouldBe([_root.PathOf("etc/rabbitmq/definitions.json")]);
        _root.Load(Container, "RAFTMQ_DEFINITIONS_PATH=off").Configuration.Definitions.Files.ShouldBeEmpty();
        _root.Load().Configuration.Definitions.Files.ShouldBeEmpty();
        _root.Load(Container).Configuration.Definitions.IsOnlyForNewCluster.ShouldBeTrue();
    }

    [Theory]
    [InlineData("""
        default_user = shop
        default_pass = 'a#b'  # c
        default_vhost = v
        default_user_tags.monitoring = true
        default_user_tags.administrator = false
        default_permissions.configure = ^a
        listeners.tcp.default = 0.0.0.0:5673
        management.tcp.port = 15673
        loopback_users.guest = true
        max_message_size = 1024
        default_queue_type = quorum
        auth_backends.1 = internal
        """)]
    [InlineData("""
        [{rabbit, [{default_user, <<"shop">>}, {default_pass, <<"a#b">>}, {default_vhost, <<"v">>},
          {default_user_tags, [monitoring]}, {default_queue_type, rabbit_quorum_queue},
          {default_permissions, [<<"^a">>, <<".*">>, <<".*">>]},
          {tcp_listeners, [{"0.0.0.0", 5673}]}, {loopback_users, [<<"guest">>]}, {max_message_size, 1024}]},
         {rabbitmq_management, [{listener, [{port, 15673}, {ssl, false}]}]}].
        """)]
    public void Keys_with_a_counterpart_are_applied(string text)
    {
        _root.Write(Conf, text);

        (ServeConfiguration node, IReadOnlyList<string> warnings) = _root.Load(Container);

        warnings.ShouldBeEmpty();
        node.Access.FirstUser.ShouldBe(
            new FirstUser("shop", "a#b", "default_user") { Tags = "monitoring", Patterns = ("^a", ".*", ".*") });
        node.Access.FirstVirtualHost.ShouldBe("v");
        node.Access.Policy.LoopbackUsers.ShouldBe(["guest"]);
        node.Access.DefaultQueueType.ShouldBe(QueueType.Quorum);
        node.Listeners[Protocol.Amqp.Listener].ShouldBe(new HostPort("0.0.0.0", 5673));
        node.Listeners[ListenerKind.Management].ShouldBe(new HostPort("::", 15673));
        node.Node.Replica.Limits.MaxMessageBytes.ShouldBe(1024);
    }

    [Theory]
    [InlineData("prometheus.tcp.port = 9419", "[::]:9419")]
    [InlineData("prometheus.tcp.ip = 127.0.0.1\nprometheus.authentication.enabled = false", "127.0.0.1:15692")]
    [InlineData("[{rabbitmq_prometheus, [{tcp_config, [{port, 9419}, {ip, \"::1\"}]}]}].", "[::1]:9419")]
    [InlineData("[{rabbitmq_prometheus, [{tcp_config, [{ip, {127,0,0,1}}]}]}].", "127.0.0.1:15692")]
    [InlineData("prometheus.authentication.enabled = true", null)]
    [InlineData("prometheus.ssl.port = 15691", null)]
    [InlineData("[{rabbitmq_prometheus, [{authentication, [{enabled, true}]}]}].", null)]
    [InlineData("[{rabbitmq_prometheus, [{ssl_config, [{port, 15691}]}]}].", null)]
    public void The_metrics_port_follows_the_keys_and_stays_closed_if_they_ask_for_a_login_or_TLS(string text, string? address)
    {
        _root.Write(Conf, text);

        (ServeConfiguration node, IReadOnlyList<string> warnings) = _root.Load(Container);

        (node.Listeners.GetValueOrDefault(ListenerKind.Metrics)?.ToString()).ShouldBe(address);
        warnings.Select(line => line.Contains("the metrics port stays closed")).ShouldBe(address is null ? [true] : []);
    }

    [Fact]
    public void The_metrics_port_can_be_turned_off_as_in_RabbitMQ()
    {
        _root.Write(Conf, "prometheus.tcp.listener = none");

        (ServeConfiguration node, _) = _root.Load(Container);

        node.Listeners.Keys.ShouldNotContain(ListenerKind.Metrics);
        _root.Write(Conf, "prometheus.tcp.listener = 15693");
        Should.Throw<ConfigurationException>(() => _root.Load(Container)).Message.ShouldContain("only none is allowed");
    }

    [Fact]
    public void Each_variable_of_Bitnami_is_obeyed_or_named()
    {
        _root.Write(Conf, "default_user = anna");

        (ServeConfiguration node, IReadOnlyList<string> warnings) = _root.Load(
            Container, "RABBITMQ_USERNAME=bob", "RABBITMQ_PASSWORD=hush", "RABBITMQ_VHOST=shop", "RABBITMQ_SECURE_PASSWORD=no",
            "BITNAMI_DEBUG=true", "RABBITMQ_NODE_PORT_NUMBER=5673", "RABBITMQ_PLUGINS=rabbitmq_management, rabbitmq_mqtt");

        (node.Access.FirstUser!.Name, node.Access.FirstUser.Password).ShouldBe(("anna", "hush"));
        node.Access.FirstVirtualHost.ShouldBe("shop");
        node.Listeners[Protocol.Amqp.Listener].Port.ShouldBe(5673);
        node.ServesDevices.ShouldBeTrue();
        warnings.ShouldHaveSingleItem().ShouldEndWith(": BITNAMI_DEBUG, RABBITMQ_SECURE_PASSWORD, RABBITMQ_USERNAME");
    }

    [Fact]
    public void What_is_ignored_is_named_without_its_value()
    {
        _root.Write(Conf, "cluster_name = hush\ndefault_user = hush\nlisteners.tcp.1 = hush");
        _root.Write("etc/rabbitmq/enabled_plugins", "[rabbitmq_management,rabbitmq_shovel].");

        IReadOnlyList<string> warnings = _root.Load(
            Container, "RABBITMQ_ERLANG_COOKIE=hush", "RABBITMQ_DEFAULT_USER=guest", "RAFTMQ_AMQP_LISTEN=off").Warnings;

        warnings.Select(line => line.Split(": ")[1])
            .ShouldBe(["RABBITMQ_ERLANG_COOKIE", "cluster_name, listeners.tcp.1, default_user", "rabbitmq_shovel"]);
    }

    [Theory]
    [InlineData("vm_memory_high_watermark.relative = 0.6\ndisk_free_limit.absolute = 1GB\nlog.file = false\nframe_max = 8192")]
    [InlineData("proxy_protocol = false\nlisteners.ssl = none\nmqtt.exchange = devices\ntcp_listen_options.nodelay = true")]
    [InlineData("listeners.tcp.1 = 0.0.0.0:5672\nlisteners.tcp.2 = :::5672\nmax_message_size = 536870912")]
    [InlineData("auth_mechanisms.1 = PLAIN\nauth_mechanisms.2 = ANONYMOUS")]
    [InlineData("[{kernel, [{net_ticktime, 9}]}, {rabbit, [{ssl_listeners, []}, {log, [{console, [{level, info}]}]}]}].")]
    [InlineData("", "RABBITMQ_ORDER_QUEUE=a", "RABBITMQ_PORT_5672_TCP=b", "RABBITMQ_USE_SSL=true", Arguments + "+S 2:2")]
    [InlineData(
        "listeners.ssl.default = 5671\nssl_options.certfile = a\nssl_options.verify = verify_peer\nmanagement.ssl.keyfile = b\n"
            + "ssl_options.fail_if_no_peer_cert = false\nssl_options.versions.1 = tlsv1.2\nlisteners.tcp = none",
        "RAFTMQ_TLS_FOLDER=tls")]
    public void Settings_that_affect_neither_messages_nor_access_do_not_stop_the_start(string text, params string[] variables)
    {
        _root.Write(Conf, text);

        _root.Load([Container, .. variables]).Configuration.Listeners.Keys.ShouldContain(Protocol.Amqp.Listener);
    }

    [Theory]
    [InlineData("default_pass = #Xk29fjq", "default_pass: the value is empty")]
    [InlineData("default_user =", "default_user: the value is empty")]
    [InlineData("default_pass = $(EMPTY)", "default_pass: the value is empty", "EMPTY=")]
    [InlineData("management.tcp.ip =", "management.tcp.ip: the value is empty")]
    [InlineData("default_password = hush", "default_password: RaftMQ cannot obey this key; correct its spelling")]
    [InlineData("loopback_users.guest = True", "loopback_users.guest: write true or false")]
    [InlineData("loopback_users = guest", "loopback_users: write loopback_users.NAME = true")]
    [InlineData("definitions.skip_if_unchanged = no", "definitions.skip_if_unchanged: write true or false")]
    [InlineData("consumer_timeout = 2h", "consumer_timeout: write a whole number")]
    [InlineData("listeners.ssl.default = 5671", "listeners.ssl.default: RaftMQ cannot obey this key; for TLS")]
    [InlineData("management.ssl.port = 15671", "management.ssl.port: RaftMQ cannot obey this key; for TLS")]
    [InlineData("management.listener.ssl = true", "management.listener.ssl: RaftMQ cannot obey this key; for TLS")]
    [InlineData("ssl_options.fail_if_no_peer_cert = true", "ssl_options.fail_if_no_peer_cert: RaftMQ", "RAFTMQ_TLS_FOLDER=tls")]
    [InlineData("ssl_options.versions.1 = tlsv1.3", "ssl_options.versions.1: RaftMQ", "RAFTMQ_TLS_FOLDER=tls")]
    [InlineData("auth_backends.2 = ldap\nauth_backends.1 = internal", "auth_backends.2: RaftMQ cannot obey")]
    [InlineData("ssl_options.verify = verify_peer", "ssl_options.verify: with this key alone", "RAFTMQ_TLS_FOLDER=tls")]
    [InlineData("management.ssl.verify = verify_peer", "management.ssl.verify: with this key alone", "RAFTMQ_TLS_FOLDER=tls")]
    [InlineData("ssl_options.verify = verify_pear", "ssl_options.verify: write verify_peer", "RAFTMQ_TLS_FOLDER=tls")]
    [InlineData("default_user = shop", "default_user: this user has no password")]
    [InlineData("management.load_definitions = a", "management.load_definitions: this key needs", "RABBITMQ_ENABLED_PLUGINS=")]
    [InlineData("proxy_protocol = true", "proxy_protocol: RaftMQ cannot obey this key; name the addresses")]
    [InlineData("listeners.tcp.2 = 5673\nlisteners.tcp.default = 5672", "listeners.tcp.2: RaftMQ cannot obey")]
    [InlineData("default_policies.operator.a.max_length = 5", "default_policies.operator.a.max_length: RaftMQ cannot obey")]
    [InlineData("prometheus.authentication.enabled = true", "prometheus.auth", "RAFTMQ_METRICS_LISTEN=0.0.0.0:15692")]
    [InlineData("prometheus.ssl.port = 15691", "prometheus.ssl.port: RAFTMQ_METRICS", "RAFTMQ_METRICS_LISTEN=0.0.0.0:15692")]
    [InlineData("ssl_options.crl_check = true", "ssl_options.crl_check: RaftMQ cannot obey this key; for TLS, a node uses only",
        "RAFTMQ_TLS_FOLDER=tls")]
    [InlineData("management.tcp.ip = 127.0.0.1", "management: the ip restricts", "RAFTMQ_CLIENT_LISTEN=0.0.0.0:8080")]
    public void A_slip_or_a_key_that_cannot_be_obeyed_is_refused_with_its_line(
        string text, string message, params string[] variables)
    {
        _root.Write("etc/rabbitmq/conf.d/1.conf", "# c\r" + text);

        string refusal = Should.Throw<ConfigurationException>(() => _root.Load([Container, .. variables])).Message;

        refusal.ShouldStartWith($"line 2 of {_root.PathOf("etc/rabbitmq/conf.d/1.conf")}: {message}");
        refusal.ShouldNotContain("hush");
    }

    [Theory]
    [InlineData("advanced.config", "[{rabbit, [{ssl_options, [{fail_if_no_peer_cert, true}]}]}].", "fail_if_no_peer_cert")]
    [InlineData("advanced.config", "[{rabbit, [{default_pass, <<>>}]}].", "the value is empty")]
    [InlineData("advanced.config", "[{rabbit, [{default_pass, {encrypted, <<\"a\">>}}]}].", "default_pass.1")]
    [InlineData("advanced.config", "[{rabbit, [{auth_backends, [{rabbit_auth_backend_http, internal}]}]}].", "its own users")]
    [InlineData("advanced.config", "% a failed template", "the file has no settings")]
    [InlineData("advanced.config", "[{rabbit, [{default_pass}]}].", "write one list")]
    [InlineData("advanced.config", "[{rabbitmq_shovel, [{shovels, [{a, []}]}]}].", "rabbitmq_shovel.shovels.a")]
    [InlineData("advanced.config", "[{rabbitmq_management, [{listener, [{ip, {0,0,0,0,0,0,0,1}}]}]}].", "listener.ip")]
    [InlineData("enabled_plugins", "[rabbitmq_stomp].", "does not have the plugin rabbitmq_stomp")]
    [InlineData("enabled_plugins", "[rabbitmq_message_deduplication].", "does not have the plugin")]
    [InlineData("rabbitmq-env.conf", "NODENAME=a\nexport RABBITMQ_NODE_IP_ADDRESS=127.0.0.1", "line 2 of")]
    [InlineData("rabbitmq.conf", "include missing.conf", "line 1 includes a file that does not exist")]
    [InlineData("rabbitmq.conf", "", "RABBITMQ_SSL_CERTFILE: RaftMQ cannot obey", "RABBITMQ_SSL_CERTFILE=a")]
    [InlineData("rabbitmq.conf", "", "RABBITMQ_VHOSTS: RaftMQ cannot obey", "RABBITMQ_VHOSTS=a b")]
    [InlineData("rabbitmq.conf", "", "ARGS: ssl_options.verify", Arguments + "-rabbit ssl_options [{verify,verify_peer}]")]
    public void The_other_files_and_the_variables_follow_the_same_rule(
        string file, string text, string message, params string[] variables)
    {
        _root.Write("etc/rabbitmq/" + file, text);

        Should.Throw<ConfigurationException>(() => _root.Load([Container, .. variables])).Message.ShouldContain(message);
    }

    [Theory]
    [InlineData("cluster_formation.peer_discovery_backend = k8s", true)]
    [InlineData("cluster_formation.peer_discovery_backend = k8s\ncluster_formation.target_cluster_size_hint = 1", false)]
    [InlineData("cluster_formation.peer_discovery_backend = classic_config", false)]
    [InlineData("cluster_formation.classic_config.nodes.1 = rabbit@two", true)]
    [InlineData("cluster_formation.classic_config.nodes.1 = rabbit@one", false)]
    [InlineData("[{rabbit, [{cluster_nodes, {['rabbit@one', 'rabbit@two'], disc}}]}].", true)]
    [InlineData("", true, "RABBITMQ_CLUSTER_NODE_NAME=rabbit@two")]
    [InlineData("cluster_formation.peer_discovery_backend = k8s", false, "RAFTMQ_MEMBERS=1=a:8080/a:7001")]
    [InlineData("cluster_formation.peer_discovery_backend = k8s", false, "RAFTMQ_DATA_FOLDER=ROOT/used")]
    public void A_member_of_a_cluster_does_not_become_a_new_broker_of_its_own(
        string text, bool isRefused, params string[] variables)
    {
        _root.Write(Conf, text);
        _root.Write("used/identity", "");

        Exception? refusal = Record.Exception(() => _root.Load([Container, "RABBITMQ_NODENAME=rabbit@one", .. variables]));

        (refusal?.Message.Contains("a broker of its own")).ShouldBe(isRefused ? true : null, refusal?.Message);
    }

    [Theory]
    [InlineData("rabbit@10.0.0.1", "rabbit@10.0.0.1 rabbit@10.0.0.2", true)]
    [InlineData("rabbit@10.0.0.1", "rabbit@10.0.0.2", true)]
    [InlineData("rabbit@mq.dc1", "rabbit@mq.dc2", true)]
    [InlineData("rabbit@mq", "rabbit@mq.dc1 rabbit@mq.dc2", true)]
    [InlineData("my.rabbit@one", "my.rabbit@two", true)]
    [InlineData("rabbit@10.0.0.1", "rabbit@10.0.0.1", false)]
    [InlineData("rabbit@mq", "rabbit@mq.dc1 rabbit@mq.dc1", false)]
    [InlineData("my.rabbit@mq.dc1", "my.rabbit@mq", false)]
    public void A_list_of_nodes_may_name_only_this_node(string self, string nodes, bool isRefused)
    {
        _root.Write(
            Conf, string.Concat(nodes.Split(' ').Select((node, i) => $"cluster_formation.classic_config.nodes.{i} = {node}\n")));

        Exception? refusal = Record.Exception(() => _root.Load(Container, "RABBITMQ_NODENAME=" + self));

        (refusal?.Message.Contains("a broker of its own")).ShouldBe(isRefused ? true : null, refusal?.Message);
    }

    [Theory]
    [InlineData("listeners.tcp.default = 127.0.0.1:5672", "127.0.0.1:5671")]
    [InlineData("", "127.0.0.1:5671", "RABBITMQ_NODE_IP_ADDRESS=127.0.0.1")]
    [InlineData("management.tcp.ip = 127.0.0.1", "127.0.0.1:15671 127.0.0.1:8080")]
    [InlineData("management.listener.ip = 127.0.0.1", "127.0.0.1:15671 127.0.0.1:8080")]
    [InlineData("mqtt.listeners.tcp.1 = 127.0.0.1:1883", "127.0.0.1:8883")]
    [InlineData("web_mqtt.tcp.ip = 127.0.0.1", "127.0.0.1:15676")]
    [InlineData("web_mqtt.tcp.listener = 127.0.0.1:15675", "127.0.0.1:15676")]
    [InlineData("listeners.tcp.default = 127.0.0.1:5672\nlisteners.ssl.default = 5671", "")]
    [InlineData("management.tcp.ip = 127.0.0.1\nmanagement.ssl.port = 15671", "")]
    public void A_port_with_TLS_keeps_the_address_of_the_port_that_it_replaces(
        string text, string restricted, params string[] variables)
    {
        _root.Write(Conf, text);

        ServeConfiguration node =
            _root.Load([Container, "RAFTMQ_TLS_FOLDER=tls", "RABBITMQ_PLUGINS=rabbitmq_web_mqtt", .. variables]).Configuration;

        string.Join(' ', node.Listeners.Values.Where(each => each.Host != "::").Select(each => $"{each}").Order())
            .ShouldBe(restricted);
    }

    [Theory]
    [InlineData("RABBITMQ_CONFIG_FILES=ROOT/missing", false)]
    [InlineData("RABBITMQ_CONFIG_FILES=ROOT/more/*.cnf", false)]
    [InlineData("RABBITMQ_ADVANCED_CONFIG_FILE=ROOT/missing.config", false)]
    [InlineData("RABBITMQ_CONF_ENV_FILE=ROOT/missing", false)]
    [InlineData("RABBITMQ_CONFIG_FILES=ROOT/more", true)]
    [InlineData("RABBITMQ_CONFIG_FILES=ROOT/etc/rabbitmq/conf.d/", true)]
    [InlineData("RABBITMQ_CONFIG_FILE=ROOT/etc/rabbitmq/rabbitmq.conf", true)]
    [InlineData("RABBITMQ_ADVANCED_CONFIG_FILE=ROOT/etc/rabbitmq/advanced.config", true)]
    public void A_mistyped_path_in_any_variable_opens_no_guest(string variable, bool hasGuest)
    {
        _root.Write("more/1.conf", "");

        (_root.Load(Container, variable).Configuration.Access.FirstUser is not null).ShouldBe(hasGuest);
    }

    [Fact]
    public void A_missing_file_opens_no_account_with_the_usual_password()
    {
        _root.Load(Container, "RABBITMQ_CONFIG_FILE=ROOT/etc/rabbitmq/rabbitmq").Configuration.Access.FirstUser.ShouldNotBeNull();
        _root.Load(Container, "RABBITMQ_CONFIG_FILE=ROOT/missing").Configuration.Access.FirstUser.ShouldBeNull();

        Directory.CreateDirectory(_root.PathOf(Conf));

        _root.Load(Container, "RABBITMQ_DEFAULT_USER=guest").Configuration.Access.FirstUser.ShouldBeNull();
        _root.Load(Container, "RABBITMQ_DEFAULT_PASS=a").Configuration.Access.FirstUser!.Password.ShouldBe("a");
    }

    [Fact]
    public void The_limits_and_the_address_of_AMQP_are_applied()
    {
        _root.Write(Conf, "heartbeat = 0\nchannel_max = 0\nconnection_max = 7");

        ServeConfiguration node = _root.Load(Container, "RABBITMQ_NODE_IP_ADDRESS=127.0.0.1").Configuration;

        AmqpOptions options = node.Amqp(new AmqpOptions { Node = 1, MaxConnections = 100 });
        (options.HeartbeatSeconds, options.MaxChannels, options.MaxConnections).ShouldBe((0, 65_535, 7));
        node.Listeners[Protocol.Amqp.Listener].ShouldBe(new HostPort("127.0.0.1", 5672));
    }

    [Fact]
    public void A_host_ignores_the_variables_of_a_RabbitMQ_beside_it_but_not_a_request_for_TLS()
    {
        _root.Load("RABBITMQ_CONFIG_FILE=a", "RABBITMQ_MNESIA_BASE=b", "RABBITMQ_PASSWORD=c").Warnings.ShouldHaveSingleItem()
            .ShouldEndWith("RABBITMQ_CONFIG_FILE, RABBITMQ_MNESIA_BASE, RABBITMQ_PASSWORD");
        Should.Throw<ConfigurationException>(() => _root.Load("RABBITMQ_SSL_CERTFILE=a")).Message.ShouldContain("TLS");
    }

    [Fact]
    public void Dev_obeys_or_refuses_the_variables()
    {
        static Dictionary<string, string> Of(string name, string value) =>
            ChildProcess.FirstUserVariables(new Dictionary<string, string> { [name] = value });

        Of("RABBITMQ_DEFAULT_VHOST", "shop")["RABBITMQ_DEFAULT_VHOST"].ShouldBe("shop");
        Should.Throw<ConfigurationException>(() => Of("RABBITMQ_DEFAULT_USER", "shop"));
        Of("RABBITMQ_DEFAULT_USER", "guest").ShouldBeEmpty();
        Of("RABBITMQ_HOST", "localhost").ShouldBeEmpty();
        Should.Throw<ConfigurationException>(() => Of("RABBITMQ_DEFAULT_PASS", "other"));
        Should.Throw<ConfigurationException>(() => Of("RABBITMQ_SSL_KEYFILE", "a"));
    }

    [Theory]
    [InlineData("auth_backends.1 = ldap", "auth_backends: RaftMQ checks logins with its own users")]
    [InlineData("auth_mechanisms.1 = EXTERNAL", "auth_mechanisms: RaftMQ cannot turn off logins with a password")]
    [InlineData("auth_mechanisms.1 = AMQPLAIN", "or name PLAIN")]
    [InlineData("listeners.tcp = none", "listeners.tcp: RabbitMQ's configuration forbids AMQP in clear text")]
    [InlineData("default_pass = $(UNSET)", "refers to the variable UNSET, which is not set")]
    [InlineData("definitions.local.path = d.json", "add definitions.import_backend = local_filesystem")]
    [InlineData("definitions.import_backend = https", "RaftMQ does not download definitions")]
    [InlineData("a = 1\ndefault_pass", "line 2 is neither a comment nor of the form key = value")]
    [InlineData("[{rabbit, [}].", "these are not Erlang terms")]
    [InlineData("include rabbitmq.conf", "has more than 100 files")]
    public void A_file_that_is_broken_or_forbids_what_the_node_would_allow_is_refused(string text, string message)
    {
        _root.Write(Conf, text);

        Should.Throw<ConfigurationException>(() => _root.Load(Container)).Message.ShouldContain(message);
    }

    [Theory]
    [InlineData("var/lib/rabbitmq/mnesia/rabbit@host/quorum/1.wal")]
    [InlineData("var/lib/rabbitmq/hare@host/schema.DAT")]
    [InlineData("data/rabbit@host/schema.DAT", "RABBITMQ_MNESIA_BASE=ROOT/data")]
    [InlineData("data/schema.DAT", "RABBITMQ_MNESIA_DIR=ROOT/data")]
    public void A_volume_with_data_of_RabbitMQ_is_refused(string file, params string[] variables)
    {
        _root.Write(file, "");

        CommandFailedException refused = Should.Throw<CommandFailedException>(() => _root.Load([Container, .. variables]));

        refused.ExitCode.ShouldBe(ExitCode.DataRefused);
        refused.Message.ShouldContain("raftmq migrate");
    }

    [Fact]
    public void A_cookie_empty_folders_and_own_data_are_not_data_of_RabbitMQ()
    {
        _root.Write("var/lib/rabbitmq/.erlang.cookie", "x");
        _root.Write("data/raftmq/identity", "x");
        Directory.CreateDirectory(_root.PathOf("var/lib/rabbitmq/mnesia/rabbit@host/quorum"));

        _root.Load(Container, "RABBITMQ_MNESIA_DIR=ROOT/data").Configuration.DataFolder.ShouldBe(_root.PathOf("data/raftmq"));
    }
}
