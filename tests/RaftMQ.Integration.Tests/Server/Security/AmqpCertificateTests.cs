using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Server.Hosting;
using RaftMQ.Server.Security;

namespace RaftMQ.Integration.Tests.Server.Security;

/// <summary>A client that has a certificate and a password, and whose library prefers the certificate if it is offered.</summary>
public sealed class AmqpCertificateTests
{
    private readonly TestAuthority _authority = new();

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
        DirectoryInfo root = Directory.CreateTempSubdirectory("raftmq-test-");
        await using var certificates = new NodeCertificates(
            _authority.WriteFolder(Path.Combine(root.FullName, "tls"), _authority.Node()), null, NullLogger.Instance);
        root.Delete(recursive: true);
        int port = 0;
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan =>
        {
            port = plan.ListenersOf(Protocol.Amqp)[0].Address.Port;
            return plan.SecuredBy(certificates) with
            {
                Listeners = [.. plan.Listeners.Select(each => each with { UsesTls = true })],
                CertificateLogins = offersExternal ? [Protocol.Amqp] : plan.CertificateLogins,
                VerifiesAllCertificates = verifiesAll,
            };
        });
        await cluster.AddUserAsync("shop", ".*", ".*", ".*");
        await cluster.AddUserAsync("clerk", ".*", ".*", ".*");

        await using IConnection? connection = await ConnectAsync(port, kind switch
        {
            "trusted" => _authority.Client("shop"),
            "nameless" => _authority.Client("shop, CN=other"),
            _ => new TestAuthority().Client("shop"),
        });

        (cluster.Clients.All.SingleOrDefault()?.Caller.Login.User).ShouldBe(user);
    }

    private static async Task<IConnection?> ConnectAsync(int port, X509Certificate2 own)
    {
        var factory = new ConnectionFactory
        {
            HostName = "127.0.0.1",
            Port = port,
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
