using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;
using static RaftMQ.Integration.Tests.Server.Configuration.FakeRoot;

namespace RaftMQ.Integration.Tests.Server.Configuration.RabbitMq;

/// <summary>What a container makes of RabbitMQ's plugins and keys for MQTT.</summary>
public sealed class RabbitMqMqttSettingsTests : IDisposable
{
    private const string Mqtt = "[rabbitmq_management,rabbitmq_mqtt].";
    private const string Web = "[rabbitmq_web_mqtt].";
    private const string Tls = "RAFTMQ_TLS_FOLDER=tls";

    private readonly FakeRoot _root = new();

    public void Dispose() => _root.Dispose();

    [Theory]
    [InlineData("[rabbitmq_management]. % rabbitmq_mqtt", "", null, null)]
    [InlineData(Mqtt, "", "[::]:1883", null)]
    [InlineData(Web, "", "[::]:1883", "[::]:15675")]
    [InlineData(Web, "", "[::]:8883", "[::]:15676", Tls)]
    [InlineData(Web, "mqtt.listeners.tcp.1 = 127.0.0.1:1884\nweb_mqtt.tcp.port = 9001", "127.0.0.1:1884", "[::]:9001")]
    [InlineData(Web, "mqtt.listeners.ssl.default = 9883\nweb_mqtt.ssl.listener = 9443", "[::]:9883", "[::]:9443", Tls)]
    [InlineData(Web, "mqtt.listeners.tcp = none\nweb_mqtt.tcp.listener = none", null, null)]
    [InlineData(
        Web, "[{rabbitmq_mqtt, [{tcp_listeners, [1884]}]}, {rabbitmq_web_mqtt, [{tcp_config, [{port, 9001}]}]}].", "[::]:1884",
        "[::]:9001")]
    [InlineData(Web, "", null, "127.0.0.1:9001", "RAFTMQ_MQTT_LISTEN=off", "RAFTMQ_WEB_MQTT_LISTEN=127.0.0.1:9001")]
    public void The_plugins_open_the_ports_that_RabbitMQ_would_open(
        string plugins, string keys, string? mqtt, string? webMqtt, params string[] variables)
    {
        LoadedConfiguration loaded = Load(plugins, keys, variables);

        (loaded.Configuration.Listeners.GetValueOrDefault(Protocol.Mqtt.Listener)?.ToString()).ShouldBe(mqtt);
        (loaded.Configuration.Listeners.GetValueOrDefault(Protocol.WebMqtt.Listener)?.ToString()).ShouldBe(webMqtt);
        loaded.Warnings.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("60", 60_000)]
    [InlineData("infinity", 315_360_000_000)]
    public void The_keys_for_sessions_are_applied(string seconds, long expiryMs)
    {
        LoadedConfiguration loaded = Load(
            Mqtt,
            $"mqtt.vhost = devices\nmqtt.max_session_expiry_interval_seconds = {seconds}\nmqtt.allow_anonymous = false");

        loaded.Configuration.Mqtt.VirtualHost.ShouldBe("devices");
        loaded.Configuration.Mqtt.MaxSessionExpiryMs.ShouldBe(expiryMs);
        loaded.Warnings.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("mqtt.exchange", "devices")]
    [InlineData("web_mqtt.ws_path", "/other")]
    [InlineData("mqtt.listeners.ssl.default", "8883")]
    [InlineData("web_mqtt.ssl.port", "15676")]
    [InlineData("mqtt.ssl_cert_login", "true")]
    [InlineData("mqtt.proxy_protocol", "true")]
    [InlineData("mqtt.allow_anonymous", "False")]
    [InlineData("mqtt.allow_anonymous", "false", "RAFTMQ_SECURITY_GUEST=anywhere")]
    public void A_key_that_cannot_be_obeyed_is_refused(string key, string value, params string[] variables) =>
        Should.Throw<ConfigurationException>(() => Load(Web, $"{key} = {value}", variables)).Message.ShouldContain(key);

    [Theory]
    [InlineData("mqtt.prefetch = 10\nmqtt.exchange = amq.topic", null)]
    [InlineData("mqtt.allow_anonymous = true", "guest")]
    [InlineData("mqtt.allow_anonymous = true\nanonymous_login_user = none", null)]
    [InlineData("mqtt.allow_anonymous = false\nmqtt.default_user = device", null)]
    [InlineData("mqtt.default_user = device\nmqtt.default_pass = a", "device")]
    public void A_device_needs_a_user_name_unless_a_key_says_otherwise(string keys, string? user) =>
        (Load(Mqtt, keys).Configuration.Access.Policy.AnonymousDevice?.UserName).ShouldBe(user);

    [Fact]
    public void A_port_for_MQTT_raises_only_the_default_limit_of_connections()
    {
        Load(Mqtt, "").Configuration.Http.MaxConnections.ShouldBe(MemoryShares.ConnectionsWithDevices);
        Load(Mqtt, "", "RAFTMQ_BUDGETS_MAX_CONNECTIONS=100").Configuration.Http.MaxConnections.ShouldBe(100);
        Load("[].", "").Configuration.Http.MaxConnections.ShouldBe(MemoryShares.Http.MaxConnections);
    }

    private LoadedConfiguration Load(string plugins, string keys, params string[] variables)
    {
        _root.Write("etc/rabbitmq/enabled_plugins", plugins);
        _root.Write("etc/rabbitmq/rabbitmq.conf", keys);
        return _root.Load([Container, .. variables]);
    }
}
