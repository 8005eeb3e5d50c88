using RaftMQ.Broker.Cluster;
using RaftMQ.Server.Configuration;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Configuration;

/// <summary>
/// The configuration file of <c>raftmq serve</c>. An error message contains the location, the reason and the correction.
/// </summary>
public sealed class ServeConfigurationLoaderTests
{
    private const string Members = """
        "members": [
          {"node": 1, "client": "127.0.0.1:8081", "peer": "127.0.0.1:7001"},
          {"node": 2, "client": "127.0.0.1:8082", "peer": "127.0.0.1:7002"},
          {"node": 3, "client": "127.0.0.1:8083", "peer": "127.0.0.1:7003"}]
        """;

    private const string Good = $$"""{"nodeId": 1, "dataFolder": "data", {{Members}}}""";

    [Fact]
    public void Node_members_and_folder_are_the_only_required_keys()
    {
        using var file = new ConfigurationFile(Good);

        ServeConfiguration configuration = file.Load().Configuration;

        configuration.NodeId.ShouldBe(1);
        configuration.Members[1]
            .ShouldBe(new MemberAddresses(2, new HostPort("127.0.0.1", 8082), new HostPort("127.0.0.1", 7002)));
        configuration.DataFolder.ShouldBe(Path.Combine(file.Folder, "data"));
        configuration.Node.Replica.Limits.ShouldBe(
            new RaftMQ.Queues.Limits.EngineLimits
            {
                MaxMessageBytes = MemoryShares.MessageBytes,
                MaxKeys = MemoryShares.KeysOf(MemoryShares.AvailableBytes),
            });
        configuration.Node.Wal.ShouldBe(
            new Storage.Wal.WalOptions { TailBytes = MemoryShares.TailBytesOf(MemoryShares.AvailableBytes) });
    }

    [Fact]
    public void A_configured_tail_does_not_shrink_on_an_idle_node()
    {
        using var file = new ConfigurationFile(Good[..^1] + """, "wal": {"tailBytes": 50000000}}""");

        file.Load().Configuration.Node.Replica.Raft.IdleTailBytes.ShouldBe(50_000_000);
    }

    [Fact]
    public void Comments_trailing_commas_and_a_byte_order_mark_are_accepted()
    {
        using var file = new ConfigurationFile("\ufeff/* node */ " + Good[..^1] + ", // end\n}");

        file.Load().Configuration.NodeId.ShouldBe(1);
    }

    [Fact]
    public void A_long_election_timeout_requires_no_other_setting()
    {
        using var file = new ConfigurationFile(Good[..^1] + ", \"timeouts\": {\"electionMs\": 7000}}");

        file.Load().Configuration.Timeouts.MaxElectionMs.ShouldBe(7_000);
        file.Load().Configuration.Timeouts.CutOffMs.ShouldBe(28_000);
        file.Load().Configuration.Timeouts.LostNodeMs.ShouldBe(31_000);
    }

    [Fact]
    public void The_defaults_equal_the_defaults_of_the_node()
    {
        new Timeouts().ApplyTo(Replica.ReplicaOptions.Default).ShouldBe(Replica.ReplicaOptions.Default);
    }

    [Fact]
    public void Timeouts_are_converted_to_ticks_of_the_configured_length()
    {
        using var file = new ConfigurationFile(Good[..^1] + ", \"timeouts\": {\"electionMs\": 400, \"tickMs\": 25}}");

        Consensus.RaftOptions raft = file.Load().Configuration.ToNodeOptions().Replica.Raft;

        (raft.ElectionTimeoutTicks, raft.MaxElectionTimeoutTicks, raft.HeartbeatTicks).ShouldBe((16, 200, 2));
    }

    [Fact]
    public void The_default_memory_budget_is_a_share_of_the_memory()
    {
        using var small = new ConfigurationFile($$"""
            { "nodeId": 1, "dataFolder": "d", {{Members}},
              "budgets": {"memoryBytes": 50331648, "maxRequestBytes": 16777216, "maxUncommittedBytes": 16777216} }
            """);
        using var without = new ConfigurationFile(Good);
        long share = (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2) - (48 * 1024 * 1024);

        small.Load().Configuration.Budgets.MemoryBytesHere.ShouldBe(50_331_648);
        without.Load().Configuration.Budgets.MemoryBytesHere.ShouldBe(share);
    }

    [Fact]
    public void Every_numeric_setting_reaches_the_node()
    {
        foreach (NumberSetting setting in Settings.All.OfType<NumberSetting>())
        {
            long value = setting.Min + 1;
            setting.Get(setting.Put(new ServeConfiguration(), value)).ShouldBe(value, setting.Key);
            long standard = setting.Get(new ServeConfiguration());
            bool withinBounds = setting.Key == "nodeId" || (standard >= setting.Min && standard <= setting.Max);
            withinBounds.ShouldBeTrue($"{setting.Key}: the default {standard} is out of bounds");
        }
    }

    [Theory]
    [InlineData("", "config.json: line 1, byte 1: this is not JSON")]
    [InlineData("{", "config.json: line 1")]
    [InlineData("{\n  nodeId: 1}", "config.json: line 2, byte 3: this is not JSON")]
    [InlineData("[]", "config.json: a list instead of an object")]
    [InlineData($$"""{"dataFolder": "d", {{Members}}}""", "config.json: the key \"nodeId\" is missing")]
    [InlineData($$"""{"nodeId": 1, {{Members}}}""", "config.json: the key \"dataFolder\" is missing")]
    [InlineData("""{"nodeID": 1}""", "config.json: the key \"nodeID\" is not known; did you mean \"nodeId\"?")]
    [InlineData("""{"nodeId": 1, "nodeId": 2}""", "config.json: the key \"nodeId\" occurs twice")]
    [InlineData("""{"nodeId": "1"}""", "config.json: nodeId: a string instead of a number")]
    [InlineData("""{"nodeId": 0}""", "config.json: nodeId: 0 is not a whole number from 1 to")]
    [InlineData("""{"nodeId": 1.5}""", "config.json: nodeId: 1.5 is not a whole number")]
    [InlineData("""{"nodeId": 99999999999999999999}""", "config.json: nodeId: 99999999999999999999 is not a whole number")]
    [InlineData("""{"nodeId": 1}""", "config.json: the key \"members\" is missing")]
    [InlineData("""{"nodeId": 1, "members": 3}""", "config.json: members: a number instead of a list of members")]
    [InlineData("""{"nodeId": 1, "members": []}""", "config.json: members: 0 members are listed; a cluster has 1 to 9")]
    [InlineData("""{"nodeId": 1, "members": ["a"]}""", "config.json: members[0]: a string instead of a member")]
    [InlineData("""{"members": [{"node": 1, "client": "h:1"}]}""", "config.json: members[0]: the key \"peer\" is missing")]
    [InlineData("""{"members": [{"node": 1, "adress": "h:1"}]}""",
        "config.json: members[0]: the key \"adress\" is not known; the keys are node, client, peer")]
    [InlineData("""{"members": [{"node": 0, "client": "h:1", "peer": "h:2"}]}""",
        "config.json: members[0].node: 0 is not a whole number from 1")]
    [InlineData("""{"members": [{"node": 1, "client": 1, "peer": "h:2"}]}""",
        "config.json: members[0].client: a number instead of an address in quotes")]
    [InlineData(
        """{"members": [{"node": 1, "client": "h:1", "peer": "h:2"}, {"node": 2, "client": "h:3", "peer": "10.0.0.2"}]}""",
        "config.json: members[1].peer: \"10.0.0.2\" has no port; write it as host:port, for example 10.0.0.2:7001")]
    [InlineData("""{"members": [{"node": 1, "client": "", "peer": "h:2"}]}""", "members[0].client: the address is empty")]
    [InlineData("""{"members": [{"node": 1, "client": "h:0", "peer": "h:2"}]}""", "members[0].client: \"0\" is not a port")]
    [InlineData("""{"members": [{"node": 1, "client": "h:65536", "peer": "h:2"}]}""",
        "members[0].client: \"65536\" is not a port")]
    [InlineData("""{"members": [{"node": 1, "client": "h:x", "peer": "h:2"}]}""", "members[0].client: \"x\" is not a port")]
    [InlineData("""{"members": [{"node": 1, "client": "http://h:80", "peer": "h:2"}]}""",
        "\"http://h:80\" is a URL; write it as host:port, without http://, for example")]
    [InlineData("""{"members": [{"node": 1, "client": "::1:80", "peer": "h:2"}]}""",
        "looks like an IPv6 address; write it as [address]:port")]
    [InlineData("""{"members": [{"node": 1, "client": "[::1]", "peer": "h:2"}]}""", "\"[::1]\" has no port")]
    [InlineData("""{"members": [{"node": 1, "client": "[x]:80", "peer": "h:2"}]}""", "is not an IPv6 address in brackets")]
    [InlineData("""{"members": [{"node": 1, "client": "http//a:80", "peer": "h:2"}]}""", "is not a host name or IP address")]
    [InlineData("""{"members": [{"node": 1, "client": "0.0.0.0:80", "peer": "h:2"}]}""",
        "members[0].client: nobody can reach a member at 0.0.0.0:80")]
    [InlineData("""{"members": [{"node": 1, "client": "h:80", "peer": "[::]:2"}]}""",
        "members[0].peer: nobody can reach a member at [::]:2")]
    [InlineData("""{"dataFolder": ""}""", "config.json: dataFolder: the path is empty")]
    [InlineData("""{"allowInsecure": "yes"}""", "config.json: allowInsecure: a string instead of true or false")]
    [InlineData("""{"clientListen": "0.0.0.0"}""", "config.json: clientListen: \"0.0.0.0\" has no port")]
    [InlineData("""{"limits": 5}""", "config.json: limits: a number instead of an object")]
    [InlineData("""{"limits": {"maxQueue": 5}}""",
        "config.json: limits: the key \"maxQueue\" is not known; did you mean \"maxQueues\"?")]
    [InlineData("""{"limits": {"maxQueues": 0}}""", "config.json: limits.maxQueues: 0 is not a whole number from 1 to 1000000")]
    [InlineData("""{"limits": {"maxMessageBytes": 16777217}}""",
        "config.json: limits.maxMessageBytes: 16777217 is not a whole number from 1 to 16777216")]
    [InlineData("""{"budgets": {"maxRequestBytes": 1000}}""",
        "config.json: budgets.maxRequestBytes: 1000 is not a whole number from 8388608")]
    [InlineData("""{"limits": {"maxQueues": null}}""", "config.json: limits.maxQueues: null instead of a number")]
    [InlineData("""{"timeouts": {"tickMs": true}}""", "config.json: timeouts.tickMs: a true or false instead of a number")]
    [InlineData("""{"wal": {"segmentBytes": 1}}""", "config.json: wal.segmentBytes: 1 is not a whole number from 17825792")]
    public void An_error_is_reported_with_its_location(string content, string message)
    {
        using var file = new ConfigurationFile(content);

        ConfigurationException wrong = Should.Throw<ConfigurationException>(() => file.Load());

        wrong.Message.ShouldContain(message);
        wrong.Message.ShouldStartWith("config.json: ");
        wrong.Message.ShouldNotContain("\n");
    }

    [Theory]
    [InlineData("\"nodeId\": 4", "nodeId: 4 is not among the members: 1, 2, 3")]
    [InlineData("\"nodeId\": 1, \"timeouts\": {\"electionMs\": 100}", "timeouts.electionMs: 100 is less than 4 heartbeats")]
    [InlineData(
        "\"nodeId\": 1, \"timeouts\": {\"maxElectionMs\": 199}",
        "timeouts.maxElectionMs: 199 is less than timeouts.electionMs, 200")]
    [InlineData(
        "\"nodeId\": 1, \"timeouts\": {\"lostNodeMs\": 7000}",
        "timeouts.lostNodeMs: 7000 is not more than timeouts.cutOffMs, 7000")]
    [InlineData(
        "\"nodeId\": 1, \"timeouts\": {\"electionMs\": 500, \"cutOffMs\": 1999}",
        "timeouts.cutOffMs: 1999 is less than 2000")]
    [InlineData("\"nodeId\": 1, \"timeouts\": {\"heartbeatMs\": 5}", "timeouts.heartbeatMs: 5 is shorter than a tick")]
    [InlineData(
        "\"nodeId\": 1, \"timeouts\": {\"requestMs\": 100}", "timeouts.requestMs: 100 is less than timeouts.leaderWaitMs")]
    [InlineData("\"nodeId\": 1, \"wal\": {\"segmentBytes\": 18000000}", "wal.segmentBytes: 18000000 is not a multiple of 4096")]
    [InlineData(
        "\"nodeId\": 1, \"limits\": {\"maxBytes\": 10}", "limits.maxBytes: 10 is too small for one message")]
    [InlineData(
        "\"nodeId\": 1, \"budgets\": {\"memoryBytes\": 50000}",
        "budgets.memoryBytes: 50000 is not between 1048576 and")]
    [InlineData(
        "\"nodeId\": 1, \"budgets\": {\"memoryBytes\": 1000000000000000}",
        "budgets.memoryBytes: 1000000000000000 is not between")]
    [InlineData(
        "\"nodeId\": 1, \"budgets\": {\"diskBytes\": 106954751}",
        "budgets.diskBytes: 106954751 is less than 106954752: the log needs 2 spare segments")]
    [InlineData(
        "\"nodeId\": 1, \"budgets\": {\"diskBytes\": 90000000}, \"wal\": {\"spareSegments\": 3}",
        "budgets.diskBytes: 90000000 is less than 124780544")]
    public void Contradictory_settings_are_reported(string keys, string message)
    {
        using var file = new ConfigurationFile($$"""{ {{keys}}, "dataFolder": "d", {{Members}} }""");

        Should.Throw<ConfigurationException>(() => file.Load()).Message.ShouldStartWith("config.json: " + message);
    }

    [Theory]
    [InlineData("127.0.0.1:8082", "127.0.0.1:7002", 1, "members[1].node: 1 is also the number of members[0]")]
    [InlineData(
        "127.0.0.1:8081", "127.0.0.1:7002", 2, "members[1].client: 127.0.0.1:8081 is also the address at members[0].client")]
    [InlineData(
        "127.0.0.1:8082", "127.0.0.1:8081", 2, "members[1].peer: 127.0.0.1:8081 is also the address at members[0].client")]
    public void Members_with_a_common_name_or_address_are_refused(string client, string peer, int id, string message)
    {
        using var file = new ConfigurationFile($$"""
            {"nodeId": 1, "dataFolder": "d", "members": [
              {"node": 1, "client": "127.0.0.1:8081", "peer": "127.0.0.1:7001"},
              {"node": {{id}}, "client": "{{client}}", "peer": "{{peer}}"}]}
            """);

        Should.Throw<ConfigurationException>(() => file.Load()).Message.ShouldContain(message);
    }

    [Fact]
    public void A_missing_file_is_reported_with_its_full_path()
    {
        using var file = new ConfigurationFile("");
        string missing = Path.Combine(file.Folder, "other.json");

        var environment = new Dictionary<string, string>();
        Should.Throw<ConfigurationException>(() => ServeConfigurationLoader.Load(missing, environment)).Message
            .ShouldBe($"there is no file {missing}");
    }

    [Fact]
    public void A_file_above_one_mebibyte_is_refused()
    {
        using var file = new ConfigurationFile(new string(' ', (1024 * 1024) + 1));

        Should.Throw<ConfigurationException>(() => file.Load()).Message
            .ShouldContain("config.json has more than 1048576 characters");
    }

    [Fact]
    public void The_environment_overrides_the_file()
    {
        using var file = new ConfigurationFile(Good);

        ServeConfiguration configuration = file.Load(
            ("RAFTMQ_NODE_ID", "2"),
            ("RAFTMQ_DATA_FOLDER", "/elsewhere"),
            ("RAFTMQ_LIMITS_MAX_QUEUES", "12"),
            ("RAFTMQ_TIMEOUTS_ELECTION_MS", "900"),
            ("RAFTMQ_ALLOW_INSECURE", "true"),
            ("RAFTMQ_CLIENT_LISTEN", "0.0.0.0:80"),
            ("PATH", "ignored")).Configuration;

        configuration.NodeId.ShouldBe(2);
        configuration.DataFolder.ShouldBe("/elsewhere");
        configuration.Node.Replica.Limits.MaxQueues.ShouldBe(12);
        configuration.Timeouts.ElectionMs.ShouldBe(900);
        configuration.AllowInsecure.ShouldBe(true);
        configuration.ClientListen.ShouldBe(new HostPort("0.0.0.0", 80));
    }

    [Theory]
    [InlineData("RAFTMQ_NODE_ID", "one", "RAFTMQ_NODE_ID: \"one\" is not a whole number from 1")]
    [InlineData("RAFTMQ_NODE_ID", "", "RAFTMQ_NODE_ID: \"\" is not a whole number")]
    [InlineData("RAFTMQ_LIMITS_MAX_QUEUES", "0", "RAFTMQ_LIMITS_MAX_QUEUES: 0 is not a whole number from 1 to 1000000")]
    [InlineData("RAFTMQ_ALLOW_INSECURE", "1", "RAFTMQ_ALLOW_INSECURE: \"1\" is neither true nor false")]
    [InlineData("RAFTMQ_PEER_LISTEN", "host", "RAFTMQ_PEER_LISTEN: \"host\" has no port")]
    [InlineData("RAFTMQ_DATA_FOLDER", "", "RAFTMQ_DATA_FOLDER: the path is empty")]
    public void An_invalid_environment_variable_is_named(string name, string value, string message)
    {
        using var file = new ConfigurationFile(Good);

        Should.Throw<ConfigurationException>(() => file.Load((name, value))).Message.ShouldStartWith(message);
    }

    [Theory]
    [InlineData("RAFTMQ_LIMITS_MAXQUEUES", "did you mean RAFTMQ_LIMITS_MAX_QUEUES?")]
    [InlineData("RAFTMQ_SECURITY_GUESTS", "did you mean RAFTMQ_SECURITY_GUEST?")]
    [InlineData("RAFTMQ_TLS_DIR", "did you mean RAFTMQ_TLS_FOLDER or RAFTMQ_TLS_PUBLIC_FOLDER?")]
    [InlineData("RAFTMQ_DATADIR", "did you mean RAFTMQ_DATA_FOLDER?")]
    [InlineData("RAFMQ_TLS_FOLDER", "did you mean RAFTMQ_TLS_FOLDER?")]
    [InlineData("RAFT_MQ_TLS_FOLDER", "did you mean RAFTMQ_TLS_FOLDER?")]
    [InlineData("raftmq_tls_folder", "did you mean RAFTMQ_TLS_FOLDER?")]
    [InlineData("RAFTMQ_AMQP_PORT", "did you mean RAFTMQ_AMQP_LISTEN?")]
    [InlineData("RAFTMQ_SSL_DIR", "correct or remove it")]
    public void A_variable_that_resembles_a_setting_stops_the_start(string name, string advice)
    {
        using var file = new ConfigurationFile(Good);

        Should.Throw<ConfigurationException>(() => file.Load((name, "5"))).Message
            .ShouldStartWith($"{name}: this is not a variable of RaftMQ; {advice}");
    }

    [Fact]
    public void The_variables_of_Kubernetes_and_of_other_programs_do_not_stop_the_start()
    {
        using var file = new ConfigurationFile(Good);
        string[] names =
        [
            "RAFTMQ_PORT", "RAFTMQ_METRICS_PORT", "RAFTMQ_METRICS_SERVICE_HOST", "RAFTMQ_AMQP_SERVICE_PORT_AMQPS",
            "RAFTMQ_MQTT_PORT_1883_TCP_ADDR", "RAFT_NODE_ID", "RAF", "RAFTMQ_HOST",
        ];

        LoadedConfiguration loaded = file.Load([.. names.Select(name => (name, "tcp://10.0.0.1:80"))]);

        loaded.Warnings.ShouldBe(["the environment variable RAFTMQ_HOST is not a variable of RaftMQ"]);
    }
}
