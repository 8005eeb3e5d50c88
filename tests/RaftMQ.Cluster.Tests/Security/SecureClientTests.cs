using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using MQTTnet;
using MQTTnet.Exceptions;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Security;

/// <summary>Clients of AMQP and MQTT over TLS, against real nodes with users.</summary>
public sealed class SecureClientTests
{
    private const string Password = "correct horse";

    [Fact, Slow(Tier.Full)]
    public async Task Users_log_in_with_a_password_a_token_or_a_certificate_also_after_all_nodes_were_killed()
    {
        using ServeCluster cluster = await ServeCluster.StartWithTlsAsync();
        await SendAsync(HttpMethod.Put, "/v1/users/shop", $$"""{"password": "{{Password}}"}""");
        await SendAsync(HttpMethod.Put, "/v1/users/shop/permissions/%2F", """{"configure": ".*", "write": ".*", "read": ".*"}""");
        string token = (await SendAsync(HttpMethod.Post, "/v1/tokens", """{"user": "shop"}""")).ToJsonString()
            .As<TokenResponse>().Token!;
        var authority = cluster.Certificates.LoadAuthority();
        (await EchoAsync(3, certificate: authority.Client("shop"))).ShouldBeNull();
        cluster.Nodes.ToList().ForEach(node => cluster.Kill(node.Id));
        cluster.SetEnvironment("RAFTMQ_SECURITY_AMQP_EXTERNAL", "true");
        cluster.Nodes.ToList().ForEach(node => cluster.Start(node.Id));
        await cluster.LeaderAsync(allMembers: true);

        (await EchoAsync(1, "shop", Password)).ShouldBe("echo");
        (await EchoAsync(2, "", token)).ShouldBe("echo");
        (await EchoAsync(3, "admin", cluster.Certificates.AdminPassword)).ShouldBe("echo");
        (await EchoAsync(3, certificate: authority.Client("shop"))).ShouldBe("echo");
        (await EchoAsync(1, "shop", "wrong")).ShouldBeNull();
        (await EchoAsync(1, "guest", "guest")).ShouldBeNull();
        (await EchoAsync(1, certificate: authority.Client("nobody"))).ShouldBeNull();
        (await EchoAsync(1, certificate: authority.Client("shop", days: -1))).ShouldBeNull();
        (await EchoAsync(1, certificate: new TestAuthority().Client("shop"))).ShouldBeNull();
        (await EchoAsync(1)).ShouldBeNull();
        new[] { Password, token, cluster.Certificates.AdminPassword, "pbkdf2" }
            .ShouldAllBe(secret => !cluster.Outputs().Contains(secret));

        async Task<JsonNode> SendAsync(HttpMethod method, string path, string body)
        {
            using var content = new StringContent(body, System.Text.Encoding.UTF8, "application/json");
            NodeResponse response = await cluster[1].SendAsync(method, path, content, null);
            response.IsDone.ShouldBeTrue(response.Body);
            return JsonNode.Parse(response.Body)!;
        }

        // Publishes a message and receives it. Without a user, the client logs in with EXTERNAL.
        async Task<string?> EchoAsync(int node, string? user = null, string password = "", X509Certificate2? certificate = null)
        {
            var factory = new ConnectionFactory
            {
                HostName = "127.0.0.1",
                Port = cluster.MachineOf(node).Amqp!.Port,
                UserName = user ?? "",
                Password = password,
                AuthMechanisms = [user is null ? new ExternalMechanismFactory() : new PlainMechanismFactory()],
                AutomaticRecoveryEnabled = false,
                Ssl = new SslOption("localhost", enabled: true)
                {
                    CertificateSelectionCallback = (_, _, _, _, _) => certificate!,
                    CertificateValidationCallback = (_, shown, _, errors) => shown!.Issuer == authority.Certificate.Subject
                        && !errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch),
                },
            };
            try
            {
                await using IConnection connection = await factory.CreateConnectionAsync();
                await using IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
                string queue = await channel.QueueDeclareAsync();
                await channel.BasicPublishAsync("", queue, "echo"u8.ToArray());
                return System.Text.Encoding.UTF8.GetString((await channel.BasicGetAsync(queue, autoAck: true))!.Body.Span);
            }
            catch (BrokerUnreachableException)
            {
                return null;
            }
        }
    }

    [Fact, Slow]
    public async Task A_device_needs_TLS_and_a_password_or_a_certificate_and_cannot_keep_guessing()
    {
        int port = FreePorts.TakeAddress().Port;
        using ServeCluster cluster = await ServeCluster.StartWithTlsAsync(1, null, ("RAFTMQ_MQTT_LISTEN", $"127.0.0.1:{port}"));
        TestAuthority authority = cluster.Certificates.LoadAuthority();
        string password = cluster.Certificates.AdminPassword;

        (await ConnectAsync("admin", password)).ShouldBe(MqttClientConnectResultCode.Success);
        (await ConnectAsync(certificate: authority.Client("admin"))).ShouldBe(MqttClientConnectResultCode.Success);
        (await ConnectAsync()).ShouldBe(MqttClientConnectResultCode.NotAuthorized);
        (await ConnectAsync("guest", "guest")).ShouldBe(MqttClientConnectResultCode.BadUserNameOrPassword);
        (await ConnectAsync(certificate: new TestAuthority().Client("admin"))).ShouldNotBe(MqttClientConnectResultCode.Success);
        (await ConnectAsync("admin", password, usesTls: false)).ShouldNotBe(MqttClientConnectResultCode.Success);
        await Eventually.TrueAsync(
            async () => await ConnectAsync("admin", $"{Guid.NewGuid()}") == MqttClientConnectResultCode.NotAuthorized
                && await ConnectAsync("admin", password) == MqttClientConnectResultCode.NotAuthorized,
            () => "wrong passwords do not lock the user out");

        // Returns null if the node sends no CONNACK.
        async Task<MqttClientConnectResultCode?> ConnectAsync(
            string? user = null, string? secret = null, X509Certificate2? certificate = null, bool usesTls = true)
        {
            using IMqttClient client = new MqttClientFactory().CreateMqttClient();
            MqttClientOptionsBuilder options = new MqttClientOptionsBuilder().WithTcpServer("127.0.0.1", port)
                .WithTlsOptions(tls => tls.UseTls(usesTls)
                    .WithClientCertificates(certificate is null ? [] : new[] { certificate })
                    .WithCertificateValidationHandler(shown => shown.Certificate.Issuer == authority.Certificate.Subject));
            try
            {
                return (await client.ConnectAsync((user is null ? options : options.WithCredentials(user, secret)).Build()))
                    .ResultCode;
            }
            catch (MqttCommunicationException)
            {
                return null;
            }
        }
    }
}
