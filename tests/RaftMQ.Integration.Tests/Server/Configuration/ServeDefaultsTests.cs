using System.Net;
using RaftMQ.Broker.Security;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;
using static RaftMQ.Integration.Tests.Server.Configuration.FakeRoot;

namespace RaftMQ.Integration.Tests.Server.Configuration;

/// <summary>A node without a configuration file, on a host and in a container.</summary>
public sealed class ServeDefaultsTests : IDisposable
{
    private readonly FakeRoot _root = new FakeRoot().With(ImagePlugins);

    public void Dispose() => _root.Dispose();

    [Theory]
    [InlineData("127.0.0.1:8080 127.0.0.1:7001 127.0.0.1:5672 127.0.0.1:15672")]
    [InlineData("127.0.0.1:15672 127.0.0.1:7001 - -", "RAFTMQ_CLIENT_LISTEN=127.0.0.1:15672", "RAFTMQ_AMQP_LISTEN=off")]
    [InlineData("b:81 c:71 b:5672 b:15672", "RAFTMQ_MEMBERS=1=a, 2=b:81/c:71 3=[::2]", "RAFTMQ_NODE_ID=2")]
    [InlineData("a:8080 a:7001 a:5671 a:15671", "RAFTMQ_MEMBERS=4=a", "RAFTMQ_TLS_FOLDER=tls")]
    [InlineData("[::]:8080 127.0.0.1:7001 [::]:5672 [::]:15672", Container)]
    [InlineData("[::]:8080 [::]:7001 [::]:5672 [::]:15672", Container, "RAFTMQ_MEMBERS=1=a")]
    public void The_ports_follow_from_the_variables(string ports, params string[] variables)
    {
        ServeConfiguration node = _root.Load(variables).Configuration;

        string Of(ListenerKind kind) => node.Listeners.GetValueOrDefault(kind)?.ToString() ?? "-";
        $"{node.ClientListen} {node.PeerListen ?? node.Self.Peer} {Of(Protocol.Amqp.Listener)} {Of(ListenerKind.Management)}"
            .ShouldBe(ports);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("[::]:15692", Container)]
    [InlineData(null, Container, "RAFTMQ_TLS_FOLDER=tls")]
    [InlineData(null, Container, "RAFTMQ_METRICS_LISTEN=off")]
    [InlineData(null, Container, "RAFTMQ_METRICS_ENABLED=false")]
    [InlineData("a:9419", "RAFTMQ_TLS_FOLDER=tls", "RAFTMQ_METRICS_LISTEN=a:9419")]
    public void The_metrics_port_is_open_by_default_only_in_a_container_without_TLS(string? address, params string[] variables) =>
        (_root.Load(variables).Configuration.Listeners.GetValueOrDefault(ListenerKind.Metrics)?.ToString()).ShouldBe(address);

    [Theory]
    [InlineData]
    [InlineData(Container)]
    [InlineData(Container, "RAFTMQ_TLS_FOLDER=tls")]
    public void The_ports_of_MQTT_are_closed_by_default(params string[] variables) =>
        _root.Load(variables).Configuration.Listeners.Keys
            .ShouldBeSubsetOf([ListenerKind.Client, Protocol.Amqp.Listener, ListenerKind.Management, ListenerKind.Metrics]);

    [Fact]
    public void A_metrics_port_without_metrics_is_refused() =>
        Should.Throw<ConfigurationException>(() => _root.Load("RAFTMQ_METRICS_LISTEN=a:1", "RAFTMQ_METRICS_ENABLED=false"))
            .Message.ShouldContain("it needs metrics.enabled");

    [Fact]
    public async Task The_metrics_port_uses_clear_text_beside_TLS_without_allowInsecure()
    {
        ServeConfiguration node = _root.Load("RAFTMQ_TLS_FOLDER=tls", "RAFTMQ_METRICS_LISTEN=0.0.0.0:15692").Configuration;

        (await ServeAddresses.FindAsync(node)).Listeners.Where(each => !each.UsesTls)
            .ShouldBe([new Listener(ListenerKind.Metrics, IPEndPoint.Parse("0.0.0.0:15692"))]);
    }

    [Theory]
    [InlineData("", "0 members are listed")]
    [InlineData("a,b", "\"a\" does not begin with ID=, where ID is a node id")]
    [InlineData("1=a:8080", "\"1=a:8080\" has neither a host alone nor two addresses")]
    [InlineData("1=a,2=b:1/b", "node 2: \"b\" has no port")]
    public void A_wrong_list_of_members_is_explained(string members, string message) =>
        Should.Throw<ConfigurationException>(() => _root.Load("RAFTMQ_MEMBERS=" + members)).Message
            .ShouldStartWith("RAFTMQ_MEMBERS: " + message);

    [Fact]
    public void A_container_stores_nothing_that_changes_when_it_is_created_again()
    {
        LoadedConfiguration loaded = _root.Load(Container);

        $"{loaded.Configuration.Self.Client} {loaded.Configuration.Self.Peer}".ShouldBe("127.0.0.1:8080 127.0.0.1:7001");
        loaded.Configuration.DataFolder.ShouldBe(_root.PathOf("var/lib/rabbitmq/mnesia/raftmq"));
        loaded.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void A_container_with_a_file_and_certificates_has_no_guest_no_clear_text_and_no_more_ports()
    {
        _root.Write("node.json", """{"tls": {"folder": "t"}, "members": [{"node": 1, "client": "a:1", "peer": "a:2"}]}""");

        ServeConfiguration node = _root.LoadFile("node.json", Container).Configuration;

        (node.Access.Policy.Guest, node.Access.FirstUser, node.AllowInsecure).ShouldBe((Reach.Nowhere, null, false));
        node.Listeners.Keys.ShouldBe([ListenerKind.Client]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false, "RAFTMQ_MEMBERS=1=a")]
    [InlineData(false, "RAFTMQ_PEER_LISTEN=0.0.0.0:7001")]
    [InlineData(true, "RAFTMQ_MEMBERS=1=a", "RAFTMQ_ALLOW_INSECURE=true")]
    public void A_container_opens_its_peer_port_without_TLS_only_on_request(bool allowsClearText, params string[] variables) =>
        _root.Load([Container, .. variables]).Configuration.AllowInsecure.ShouldBe(allowsClearText);

    [Theory]
    [InlineData("built in")]
    [InlineData("built in", "RABBITMQ_DEFAULT_USER=", "RABBITMQ_DEFAULT_PASS=", "RABBITMQ_DEFAULT_VHOST=")]
    [InlineData("built in", "RABBITMQ_USERNAME=shop", "RABBITMQ_PASSWORD=x")]
    [InlineData("guest/x", "RABBITMQ_DEFAULT_PASS=x")]
    [InlineData("guest/guest", Container)]
    [InlineData("guest/guest", Container, "RABBITMQ_DEFAULT_USER=", "RABBITMQ_DEFAULT_PASS=")]
    [InlineData("guest/guest", Container, "RABBITMQ_DEFAULT_USER=guest", "RABBITMQ_DEFAULT_PASSWORD=guest")]
    [InlineData("guest/guest", Container, "RABBITMQ_DEFAULT_HOST=a", "RABBITMQ_DEFAULT_PORT=1", "RABBITMQ_DEFAULT_QUEUE=b")]
    [InlineData("guest/secret", Container, "RABBITMQ_DEFAULT_PASS_FILE=ROOT/password")]
    [InlineData("guest/secret", Container, "RABBITMQ_DEFAULT_PASS_FILE=ROOT/two-lines")]
    [InlineData("/", Container, "RAFTMQ_DEFINITIONS_PATH=ROOT/users.json")]
    [InlineData("/", Container, "RAFTMQ_DEFINITIONS_PATH=ROOT/users.json", "RABBITMQ_DEFAULT_USER=guest")]
    [InlineData("guest/x", Container, "RAFTMQ_DEFINITIONS_PATH=ROOT/users.json", "RABBITMQ_DEFAULT_PASS=x")]
    [InlineData("guest/guest", Container, "RAFTMQ_DEFINITIONS_PATH=ROOT/queues.json")]
    [InlineData("/", Container, "RAFTMQ_DEFINITIONS_PATH=ROOT/missing.json")]
    [InlineData("shop/x", Container, "RABBITMQ_USERNAME=shop", "RABBITMQ_PASSWORD=x")]
    [InlineData("guest/guest", Container, "RABBITMQ_PASSWORD=guest")]
    [InlineData("user/secret", Container, "RABBITMQ_PASSWORD_FILE=ROOT/password")]
    [InlineData("a/x", Container, "RABBITMQ_DEFAULT_USER=a", "RABBITMQ_USERNAME=b", "RABBITMQ_PASSWORD=x")]
    [InlineData("/", Container, "RAFTMQ_DEFINITIONS_PATH=ROOT/users.json", "RABBITMQ_USERNAME=shop")]
    public void The_first_user_follows_from_the_variables(string expected, params string[] variables)
    {
        _root.Write("password", "secret\n");
        _root.Write("two-lines", "secret\r\n  \r\n");
        _root.Write("users.json", """{"users": [{"name": "a"}]}""");
        _root.Write("queues.json", """{"users": [], "queues": [{"users": [1]}]}""");
        Directory.CreateDirectory(_root.PathOf("missing.json"));

        AccessOptions access = _root.Load(variables).Configuration.Access;

        string first = $"{access.FirstUser?.Name}/{access.FirstUser?.Password}";
        (access.Policy.HasBuiltInGuest ? "built in" : first).ShouldBe(expected);
    }

    [Theory]
    [InlineData("RABBITMQ_DEFAULT_USER: this user has no password", "RABBITMQ_DEFAULT_USER=shop")]
    [InlineData("RABBITMQ_DEFAULT_USER: this user has no", Container, "RABBITMQ_DEFAULT_USER=shop", "RABBITMQ_DEFAULT_PASS=")]
    [InlineData("RABBITMQ_DEFAULT_PASS: the variable is empty", Container, "RABBITMQ_DEFAULT_PASS=")]
    [InlineData("RABBITMQ_DEFAULT_PASS: the variable is", Container, "RABBITMQ_DEFAULT_USER=guest", "RABBITMQ_DEFAULT_PASS=")]
    [InlineData("RABBITMQ_DEFAULT_PASS_FILE: the variable is empty", Container, "RABBITMQ_DEFAULT_PASS_FILE=")]
    [InlineData("RABBITMQ_DEFAULT_PASS_FILE: the first line of", Container, "RABBITMQ_DEFAULT_PASS_FILE=ROOT/empty")]
    [InlineData("RABBITMQ_DEFAULT_PASSWORD: this variable gives no login", Container, "RABBITMQ_DEFAULT_PASSWORD=hush")]
    [InlineData("RABBITMQ_DEFUALT_PASS: this variable gives no login", Container, "RABBITMQ_DEFUALT_PASS=hush")]
    [InlineData("RABBIT_DEFAULT_USER: this variable gives no login", Container, "RABBIT_DEFAULT_USER=shop")]
    [InlineData("RABBITMQ_USERNAME: this variable gives no login", Container, "RABBITMQ_USERNAME=shop")]
    public void A_first_user_never_gets_the_known_password_by_a_slip(string message, params string[] variables)
    {
        _root.Write("empty", "\nhush\n");

        Should.Throw<ConfigurationException>(() => _root.Load(variables)).Message.ShouldStartWith(message);
    }
}
