using RaftMQ.Cli.Serve;
using RaftMQ.Integration.Tests.Server.Configuration;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Security;
using static RaftMQ.Integration.Tests.Server.Configuration.FakeRoot;

namespace RaftMQ.Integration.Tests.Server.Security;

/// <summary>Who can get in, for the files and variables of a host and of a container.</summary>
public sealed class AccessReportTests : IDisposable
{
    private const string Conf = "etc/rabbitmq/rabbitmq.conf";
    private const string Tls = "RAFTMQ_TLS_FOLDER=tls";
    private const string Definitions = "RAFTMQ_DEFINITIONS_PATH=ROOT/";
    private const string External = "auth_mechanisms.1 = PLAIN\nauth_mechanisms.2 = EXTERNAL\n";
    private const string VerifyPeer =
        "ssl_options.verify = verify_peer\nssl_options.fail_if_no_peer_cert = false\nssl_cert_login_from = common_name";
    private const string Nodes = "access to 7001 (nodes) from this machine only: anybody, as a node";

    private readonly FakeRoot _root = new();

    public void Dispose() => _root.Dispose();

    [Fact]
    public async Task A_host_admits_only_this_machine() => (await ReportAsync()).ShouldBe(
        ["access to 8080 (http), 5672 (amqp), 15672 (http) from this machine only: users with their secret; guest:guest", Nodes]);

    [Fact]
    public async Task A_container_without_files_opens_only_AMQP_and_not_to_the_guest() => (await ReportAsync(Container)).ShouldBe(
    [
        "access to 8080 (http) from this machine only: users with their secret; guest:guest",
        "access to 5672 (amqp) from other machines: users with their secret; guest:guest only from this machine",
        Nodes,
    ]);

    [Fact]
    public async Task The_files_of_the_image_open_what_the_management_image_of_RabbitMQ_opens()
    {
        _root.With(ImagePlugins).With(ImageDefaults);

        (await ReportAsync(Container)).ShouldBe(
        [
            "access to 8080 (http), 5672 (amqp), 15672 (http) from other machines: users with their secret; guest:guest "
                + "if that is its first password "
                + $"(opened by line 5 of {_root.PathOf("etc/rabbitmq/" + ImageDefaults)}: raftmq.open_first_guest)",
            "access to 15692 (metrics) from other machines: anybody, without a login",
            Nodes,
        ]);
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(true, "# only a comment")]
    [InlineData(true, null, "RABBITMQ_DEFAULT_PASS=secret")]
    [InlineData(true, null, Definitions + "guest.json")]
    [InlineData(true, "loopback_users.guest = false", Definitions + "both.json")]
    [InlineData(true, "loopback_users = none", Definitions + "both.json")]
    [InlineData(true, null, Definitions + "both.json", "RAFTMQ_SECURITY_GUEST=stored")]
    [InlineData(false, null, Definitions + "both.json")]
    [InlineData(false, null, Definitions + "guest.json", "RABBITMQ_DEFAULT_USER=shop", "RABBITMQ_DEFAULT_PASS=secret")]
    [InlineData(false, "loopback_users.shop = false", "RABBITMQ_DEFAULT_USER=shop", "RABBITMQ_DEFAULT_PASS=secret")]
    [InlineData(false, null, "RAFTMQ_SECURITY_LOOPBACK_USERS=boss", "RABBITMQ_DEFAULT_USER=shop", "RABBITMQ_DEFAULT_PASS=secret")]
    [InlineData(false, " \n")]
    [InlineData(false, null, "RABBITMQ_USER=shop", "RABBITMQ_PASS=secret")]
    [InlineData(false, "loopback_users.guest = true")]
    [InlineData(false, "loopback_users.guest = true", "RAFTMQ_SECURITY_LOOPBACK_USERS=monitor")]
    [InlineData(false, "loopback_users.guest = false", Tls)]
    [InlineData(false, null, Tls)]
    [InlineData(false, null, "RABBITMQ_CONFIG_FILES=ROOT/own")]
    [InlineData(false, null, "RABBITMQ_CONFIG_FILE=ROOT/missing.conf")]
    [InlineData(false, null, "RABBITMQ_MANAGEMENT_ALLOW_WEB_ACCESS=false")]
    public async Task The_image_opens_only_the_guest_that_it_creates(bool isOpen, string? conf, params string[] variables)
    {
        _root.With(ImagePlugins).With(ImageDefaults);
        _root.Write(conf is null ? "unused" : Conf, conf ?? "");
        _root.Write("own/20-ours.conf", "heartbeat = 30");
        _root.Write("guest.json", """{"users": [{"name": "guest"}]}""");
        _root.Write("both.json", """{"users": [{"name": "guest"}, {"name": "shop"}]}""");

        string report = string.Join('\n', await ReportAsync([Container, .. variables]));

        report.Contains("(opened by").ShouldBe(isOpen, report);
        report.ShouldNotContain("without credentials");
    }

    [Theory]
    [InlineData("[].", "", "5672")]
    [InlineData("", "", "5672")]
    [InlineData("[].", "listeners.tcp.default = 127.0.0.1:5672", "")]
    [InlineData("[].", "management.tcp.port = 15673\nprometheus.tcp.port = 15693", "5672")]
    [InlineData("[rabbitmq_prometheus].", "", "15692 5672")]
    [InlineData("[rabbitmq_shovel_management].", "", "15672 5672 8080")]
    [InlineData("[rabbitmq_management].", "", "5672", "RABBITMQ_ENABLED_PLUGINS=")]
    [InlineData("[rabbitmq_management].", "", "5672", "RABBITMQ_ENABLED_PLUGINS_FILE=ROOT/missing")]
    [InlineData("[rabbitmq_management].", "", "1883 5672", "RABBITMQ_PLUGINS=rabbitmq_mqtt", "RABBITMQ_PASSWORD=secret")]
    [InlineData("[].", "", "15672 5672", "RAFTMQ_MANAGEMENT_LISTEN=0.0.0.0:15672")]
    public async Task A_port_opens_only_with_its_plugin_or_its_setting(
        string plugins, string conf, string ports, params string[] variables)
    {
        _root.With(ImageDefaults).Write("etc/rabbitmq/enabled_plugins", plugins);
        _root.Write(Conf, conf);

        IEnumerable<string> open = (await ReportAsync([Container, .. variables]))
            .Where(line => line.Contains("from other machines")).SelectMany(line => line.Split(" from ")[0].Split(' '))
            .Where(word => word.All(char.IsAsciiDigit));

        string.Join(' ', open.Order(StringComparer.Ordinal)).ShouldBe(ports);
    }

    [Theory]
    [InlineData("; anybody without credentials as guest", "RAFTMQ_SECURITY_ANONYMOUS=true")]
    [InlineData("; anybody without credentials as guest", "RAFTMQ_SECURITY_GUEST=anywhere")]
    [InlineData(": users with their secret; guest:guest", "RAFTMQ_SECURITY_GUEST=anywhere", "RAFTMQ_SECURITY_ANONYMOUS=false")]
    [InlineData(" is stored; shop:guest", "RABBITMQ_DEFAULT_USER=shop", "RABBITMQ_DEFAULT_PASS=guest")]
    public async Task A_login_that_everybody_knows_is_named(string end, params string[] variables) =>
        (await ReportAsync(variables))[0].ShouldEndWith(end);

    [Theory]
    [InlineData("http mqtt", "")]
    [InlineData("amqp http mqtt", "", "RAFTMQ_SECURITY_AMQP_EXTERNAL=true")]
    [InlineData("amqp http mqtt", External)]
    [InlineData("amqp http mqtt", External + VerifyPeer)]
    [InlineData("http mqtt", External + VerifyPeer, "RABBITMQ_ENABLED_PLUGINS=")]
    [InlineData("http mqtt", External + "ssl_options.certfile = a")]
    [InlineData("http", External + "ssl_options.verify = verify_none")]
    [InlineData("mqtt", "management.ssl.verify = verify_none")]
    [InlineData("http", "mqtt.ssl_cert_login = false")]
    public void A_certificate_logs_in_over_AMQP_only_on_request(string protocols, string conf, params string[] variables)
    {
        _root.Write("etc/rabbitmq/enabled_plugins", "[rabbitmq_auth_mechanism_ssl].");
        _root.Write(Conf, conf);

        ServeConfiguration node = _root.Load([Container, Tls, "RABBITMQ_PLUGINS=rabbitmq_mqtt", .. variables]).Configuration;

        string.Join(' ', node.CertificateLogins.Select(each => each.Key).Except(["webMqtt"]).Order()).ShouldBe(protocols);
    }

    private async Task<string[]> ReportAsync(params string[] variables) =>
        [.. AccessReport.Of(await ServeCommand.PlanAsync(_root.Load(variables).Configuration))];
}
