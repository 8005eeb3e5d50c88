using System.CommandLine;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using RaftMQ.Cli.Api;
using RaftMQ.Cli.Contexts;
using RaftMQ.Client;
using RaftMQ.Client.Login;
using RaftMQ.Contracts;
using RaftMQ.Server;
using RaftMQ.Server.Remote;

namespace RaftMQ.Integration.Tests.Client.Login;

/// <summary>Which nodes a command trusts with its login, and what it says about others.</summary>
public sealed class NodeTrustTests : IDisposable
{
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}";

    private static readonly X509Certificate2 Authority = NewAuthority();

    private static readonly CommandCredentials Anna = new()
    {
        Authorities = [Authority],
        Authorization = ClientCredentials.Basic("anna", "secret"),
    };

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-login-").FullName;

    public NodeTrustTests() => _listener.Start();

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_trusted_node_gets_the_password()
    {
        (ApiReply reply, string heard) = await AskAsync(Issue(Authority), Anna);

        reply.Kind.ShouldBe(ReplyKind.Done, reply.Problem);
        heard.ShouldContain("Authorization: Basic YW5uYTpzZWNyZXQ=");
    }

    [Theory]
    [InlineData("system", "not from an authority that this machine trusts; name the ca.crt of the cluster with --ca")]
    [InlineData("foreign", "not from the given authority")]
    [InlineData("expired", "its certificate expired at ")]
    [InlineData("early", "its certificate is not valid before ")]
    [InlineData("host", "its certificate is for 127.0.0.2, not for this host")]
    [InlineData("client", "its certificate is not for servers")]
    public async Task A_node_with_a_wrong_certificate_gets_no_request(string fault, string words)
    {
        X509Certificate2 certificate = Issue(
            fault == "foreign" ? NewAuthority() : Authority, fault == "host" ? "127.0.0.2" : "127.0.0.1",
            fault switch { "expired" => -5, "early" => 5, _ => 0 }, isServer: fault != "client");

        (ApiReply reply, string heard) = await AskAsync(certificate, fault == "system" ? CommandCredentials.None : Anna);

        (reply.Kind, reply.ExitCode, heard).ShouldBe((ReplyKind.Refused, ExitCode.AccessRefused, ""), reply.Problem);
        reply.Problem.ShouldContain(words);
    }

    [Fact]
    public async Task An_application_trusts_the_authorities_of_its_options_and_is_told_about_that_option()
    {
        var options = new RaftMQClientOptions();
        (await AskAsync(Issue(Authority), options.ToCredentials())).Reply.Problem.ShouldEndWith("with CertificateAuthorities");

        options.CertificateAuthorities = [Authority];
        (await AskAsync(Issue(Authority), options.ToCredentials())).Reply.Kind.ShouldBe(ReplyKind.Done);
    }

    [Fact]
    public async Task A_redirect_is_not_followed()
    {
        const string Redirect = "HTTP/1.1 307 Temporary Redirect\r\nLocation: https://127.0.0.1:1/\r\nContent-Length: 0\r\n\r\n";

        (await AskAsync(Issue(Authority), Anna, Redirect)).Reply.Problem.ShouldContain("responded 307");
    }

    [Theory]
    [InlineData("HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n", "refuses the client certificate of \"anna\"")]
    [InlineData("", "a node closes the connection if the client certificate is expired or from another authority")]
    public async Task A_refused_client_certificate_is_named(string response, string words)
    {
        X509Certificate2 own = Issue(Authority, isServer: false);
        WriteFolder(own, own);

        (ApiReply reply, string heard) = await AskAsync(Issue(Authority), LoginWithFolder(), response);

        heard.ShouldStartWith("CN=anna");
        reply.Problem.ShouldContain(words);
    }

    [Fact]
    public void The_key_of_another_certificate_is_refused()
    {
        WriteFolder(Issue(Authority), Issue(Authority));

        Should.Throw<CommandFailedException>(LoginWithFolder).Message.ShouldContain("tls.key is not the key of ");
    }

    public void Dispose()
    {
        _listener.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private CommandCredentials LoginWithFolder()
    {
        var command = new Command("any");
        Connection.AddOptionsTo(command);
        return Connection.Read(command.Parse(["--url", "https://127.0.0.1", "--certificate", _folder])).Credentials;
    }

    private static CertificateRequest RequestOf(string name, ECDsa key) => new($"CN={name}", key, HashAlgorithmName.SHA256);

    private static X509Certificate2 NewAuthority()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = RequestOf($"{Guid.NewGuid()}", key);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-10), DateTimeOffset.UtcNow.AddDays(10));
    }

    private static X509Certificate2 Issue(X509Certificate2 issuer, string host = "127.0.0.1", int days = 0, bool isServer = true)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = RequestOf(isServer ? "node" : "anna", key);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Parse(host));
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([new Oid(isServer ? "1.3.6.1.5.5.7.3.1" : "1.3.6.1.5.5.7.3.2")], false));
        DateTimeOffset middle = DateTimeOffset.UtcNow.AddDays(days);
        return TestAuthority.Imported(request.Create(issuer, middle.AddDays(-1), middle.AddDays(1), [1]).CopyWithPrivateKey(key));
    }

    private void WriteFolder(X509Certificate2 certificate, X509Certificate2 key)
    {
        File.WriteAllText(Path.Combine(_folder, "tls.crt"), certificate.ExportCertificatePem());
        File.WriteAllText(Path.Combine(_folder, "tls.key"), key.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(Path.Combine(_folder, "ca.crt"), Authority.ExportCertificatePem());
    }

    private async Task<(ApiReply Reply, string Heard)> AskAsync(
        X509Certificate2 certificate, ClientCredentials credentials, string response = Ok)
    {
        Task<string> heard = RespondAsync(certificate, response);
        Uri[] nodes = [new Uri($"https://{_listener.LocalEndpoint}")];
        using ApiClient api = credentials is CommandCredentials ofCommand
            ? new CommandClient(nodes, ofCommand, _ => { })
            : new ApiClient(nodes, credentials, _ => { });

        // With content, HttpClient does not open a second connection after the first has ended.
        var request = new ApiRequest(HttpMethod.Post, "node") { Body = ReadOnlyMemory<byte>.Empty };
        return (await api.SendAsync<EmptyResponse>(request, Cancelled), await heard);
    }

    /// <returns>The subject of the client certificate, and the request.</returns>
    private async Task<string> RespondAsync(X509Certificate2 certificate, string response)
    {
        using TcpClient caller = await _listener.AcceptTcpClientAsync(Cancelled);
        await using var tls = new SslStream(caller.GetStream(), false, (_, _, _, _) => true);
        try
        {
            await tls.AuthenticateAsServerAsync(
                new SslServerAuthenticationOptions { ServerCertificate = certificate, ClientCertificateRequired = true },
                Cancelled);
            byte[] request = new byte[4096];
            int count = await tls.ReadAsync(request, Cancelled);
            await tls.WriteAsync(Encoding.ASCII.GetBytes(response), Cancelled);
            return tls.RemoteCertificate?.Subject + Encoding.ASCII.GetString(request, 0, count);
        }
        catch (Exception refused) when (refused is IOException or AuthenticationException)
        {
            return "";
        }
    }
}
