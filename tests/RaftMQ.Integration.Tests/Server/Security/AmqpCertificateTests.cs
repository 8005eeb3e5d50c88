using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Server.Ports;
using RaftMQ.Server.Security;

namespace RaftMQ.Integration.Tests.Server.Security;

/// <summary>A client that has a certificate and a password, and whose library prefers the certificate if it is offered.</summary>
public sealed class AmqpCertificateTests
{
    private readonly TestAuthority _authority = new();
    private int _port;

    [Theory]
    [InlineData("trusted", false, false, "clerk")]
    [InlineData("trusted", true, false, "shop")]
    [InlineData("nameless", true, false, "clerk")]
    [InlineData("foreign", false, false, "clerk")]
    [InlineData("foreign", false, true, null)]
    [InlineData("foreign", true, false, null)]
    public async Task The_password_counts_unless_a_setting_asks_for_certificates(
        string kind, bool offersExternal, bool verifiesAll, string? user)
    {
        await using NodeCertificates certificates = CreateCertificates();
        await using TestCluster cluster = await StartAsync(certificates, offersExternal, verifiesAll);

        await using IConnection? connection = await ConnectAsync(kind switch
        {
            "trusted" => _authority.Client("shop"),
            "nameless" => _authority.Client("shop, CN=other"),
            _ => new TestAuthority().Client("shop"),
        });

        (cluster.Clients.All.SingleOrDefault()?.Caller.Login.User).ShouldBe(user);
    }

    [Fact]
    public async Task The_errors_name_the_setting_when_a_client_leaves_because_it_finds_no_EXTERNAL()
    {
        await using NodeCertificates certificates = CreateCertificates();
        await using TestCluster cluster = await StartAsync(certificates, offersExternal: false, verifiesAll: false);

        using (var client = new TcpClient("127.0.0.1", _port))
        {
            await using var tls = new SslStream(client.GetStream());
            await tls.AuthenticateAsClientAsync(_authority.ClientOptions(_authority.Client("shop")));
            await tls.WriteAsync("AMQP\0\0\t\u0001"u8.ToArray());
            (await tls.ReadAsync(new byte[4_096])).ShouldBePositive();
        }

        await TestCluster.EventuallyAsync(() => cluster.BrokerOf(1).ClientErrors.Recent().SelectMany(each => each.Errors)
            .Any(error => error.Text.Contains("security.amqpExternal")));
    }

    private NodeCertificates CreateCertificates()
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("raftmq-test-");
        var certificates = new NodeCertificates(
            _authority.WriteFolder(Path.Combine(root.FullName, "tls"), _authority.Node()), null, NullLogger.Instance);
        root.Delete(recursive: true);
        return certificates;
    }

    private async Task<TestCluster> StartAsync(NodeCertificates certificates, bool offersExternal, bool verifiesAll)
    {
        TestCluster cluster = await TestCluster.StartWithAsync(1, plan =>
        {
            _port = plan.ListenersOf(Protocol.Amqp)[0].Address.Port;
            return plan.SecuredBy(certificates) with
            {
                Listeners = [.. plan.Listeners.Select(each => each with { UsesTls = true })],
                CertificateLogins = offersExternal ? [Protocol.Amqp] : plan.CertificateLogins,
                VerifiesAllCertificates = verifiesAll,
            };
        });
        await cluster.AddUserAsync("shop", ".*", ".*", ".*");
        await cluster.AddUserAsync("clerk", ".*", ".*", ".*");
        return cluster;
    }

    private async Task<IConnection?> ConnectAsync(X509Certificate2 own)
    {
        var factory = new ConnectionFactory
        {
            HostName = "127.0.0.1",
            Port = _port,
            UserName = "clerk",
            Password = SecuredCluster.Password,
            AuthMechanisms = [new ExternalMechanismFactory(), new PlainMechanismFactory()],
            Ssl = new SslOption("localhost", enabled: true)
            {
                CertificateSelectionCallback = (_, _, _, _, _) => own,
                CertificateValidationCallback = (_, shown, _, _) => shown is not null,
            },
        };
        try
        {
            return await factory.CreateConnectionAsync(TestContext.Current.CancellationToken);
        }
        catch (BrokerUnreachableException)
        {
            return null;
        }
    }
}
