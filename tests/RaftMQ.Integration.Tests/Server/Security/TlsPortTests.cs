using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Security;
using RaftMQ.Consensus;
using RaftMQ.Http.Connections;
using RaftMQ.Node;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Hosting;
using RaftMQ.Server.Ports;
using RaftMQ.Server.Security;
using RaftMQ.Transport;

namespace RaftMQ.Integration.Tests.Server.Security;

/// <summary>What the HTTPS listener tells the layers above it, and what it refuses.</summary>
public sealed class TlsPortTests : IAsyncDisposable
{
    private static readonly IPEndPoint AnyPort = new(IPAddress.Loopback, 0);

    private static readonly NodePlan Plan = new()
    {
        Node = new NodeOptions { Node = new NodeId(1), Members = [] },
        Listeners = [new Listener(ListenerKind.Client, AnyPort)],
        Peers = new PeerNetworkOptions { Peers = new Dictionary<NodeId, string>() },
        DataFolder = "",
    };

    private readonly string _root = Directory.CreateTempSubdirectory("raftmq-test-").FullName;
    private readonly TestAuthority _authority = new();
    private readonly TestAuthority _public = new();
    private readonly RecordedLog _log = new();
    private NodeCertificates? _certificates;
    private ClientListener? _listener;
    private PortSecurity? _security;

    private ClientErrors Errors => field ??= new(_log, _log, TimeProvider.System, node: 1);

    public async ValueTask DisposeAsync()
    {
        await (_listener?.DisposeAsync() ?? default);
        await (_certificates?.DisposeAsync() ?? default);
        Directory.Delete(_root, recursive: true);
    }

    [Theory]
    [InlineData(SslProtocols.Tls12)]
    [InlineData(SslProtocols.Tls13)]
    public async Task A_valid_certificate_is_a_login_and_an_invalid_one_ends_the_connection(SslProtocols version)
    {
        Assert.SkipWhen(OperatingSystem.IsMacOS() && version == SslProtocols.Tls13, ".NET is no server of TLS 1.3 on macOS");
        await StartAsync();

        (await AskAsync(null)).ShouldBe("https nobody");
        (await AskAsync(_authority.Client("shop"))).ShouldBe("https user shop");
        (await AskAsync(_authority.Node())).ShouldBe("https node");
        (await AskAsync(_authority.Client("shop", days: -1))).ShouldBeNull();
        (await AskAsync(_public.Node())).ShouldBeNull();
        (await AskAsync(_authority.Issue("shop", 1, [TestAuthority.ServerUsage]))).ShouldBeNull();
        (await AskAsync(_authority.Client("shop, CN=raftmq-node"))).ShouldBe("https nobody");
        Errors.Recent().ShouldHaveSingleItem().Errors
            .ShouldContain(error => error.Kind == "login-refused" && error.Text.Contains("expired"));

        Task<string?> AskAsync(X509Certificate2? own)
        {
            SslClientAuthenticationOptions options = _authority.ClientOptions(own);
            options.EnabledSslProtocols = version;
            return GetAsync(options);
        }
    }

    /// <summary>The hello is written by hand, because the TLS library of the test would refuse to send an old one.</summary>
    [Theory]
    [InlineData("0301", false)]
    [InlineData("0302", false)]
    [InlineData("0303", true)]
    public async Task Only_a_client_with_TLS_1_2_or_later_gets_a_server_hello(string version, bool isAccepted)
    {
        const byte HandshakeRecord = 0x16;
        const string Ciphers = "0008" + "C02BC02FC009C013";
        const string Curves = "000A0004" + "00020017";
        const string Signatures = "000D0008" + "0006040308040401";
        string hello = $"{version}{new string('1', 64)}00{Ciphers}0100{(Curves + Signatures).Length / 2:X4}{Curves}{Signatures}";
        byte[] record = Convert.FromHexString($"160301{(hello.Length / 2) + 4:X4}01{hello.Length / 2:X6}{hello}");
        await StartAsync();
        using var client = new TcpClient("127.0.0.1", _listener!.Address.Port);

        await client.GetStream().WriteAsync(record, TestContext.Current.CancellationToken);

        (client.GetStream().ReadByte() == HandshakeRecord).ShouldBe(isAccepted);
    }

    [Fact]
    public async Task The_authority_of_the_public_folder_names_users_and_never_a_node()
    {
        X509Certificate2 shown = _public.Issue("mq", 90, [TestAuthority.ServerUsage]);
        await StartAsync(_public.WriteFolder(Path.Combine(_root, "public"), shown));

        (await GetAsync(_public.ClientOptions(_public.Client("shop")))).ShouldBe("https user shop");
        (await GetAsync(_public.ClientOptions(_authority.Node()))).ShouldBe("https node");
        (await GetAsync(_public.ClientOptions(_public.Node()))).ShouldBeNull();
        _certificates!.ForPeers().Authorities.Certificates.ShouldBe([_authority.Certificate]);
    }

    [Theory]
    [InlineData("*.mq.example.com", "localhost", "CN=raftmq-node")]
    [InlineData("*.mq.example.com", "orders.mq.example.com", "CN=mq")]
    [InlineData("*.mq.example.com", "unknown.example.com", "CN=mq")]
    [InlineData("*.mq.example.com", "not!valid", "CN=mq")]
    [InlineData("*.mq.example.com", "", "CN=mq")]
    [InlineData("localhost", "localhost", "CN=mq")]
    public async Task A_client_sees_the_public_certificate_unless_only_the_node_certificate_has_the_requested_name(
        string publicName, string requested, string expected)
    {
        X509Certificate2 shown = _public.Issue("mq", 90, [TestAuthority.ServerUsage], host: publicName);
        await StartAsync(_public.WriteFolder(Path.Combine(_root, "public"), shown));
        using var client = new TcpClient("127.0.0.1", _listener!.Address.Port);
        await using var tls = new SslStream(client.GetStream(), false, (_, seen, _, _) => seen?.Subject == expected);

        await tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions { TargetHost = requested }, TestContext.Current.CancellationToken);

        tls.RemoteCertificate!.Subject.ShouldBe(expected);
    }

    [Fact]
    public async Task A_request_in_clear_text_is_told_to_use_https()
    {
        await StartAsync();
        using var http = new HttpClient();

        using HttpResponseMessage response = await http.GetAsync(
            $"http://127.0.0.1:{_listener!.Address.Port}/", TestContext.Current.CancellationToken);

        response.StatusCode.ShouldBe(HttpStatusCode.BadRequest);
        (await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)).ShouldContain("https://");
        _log.Lines.ShouldHaveSingleItem().ShouldContain("clear text to the TLS port");
    }

    [Fact]
    public async Task A_connection_counts_before_its_handshake_and_one_too_many_is_refused_after_it()
    {
        ClientConnections connections = await StartAsync(maxConnections: 1);
        (await GetAsync(_authority.ClientOptions())).ShouldNotBeNull();
        SpinWait.SpinUntil(() => connections.Count == 0, TimeSpan.FromSeconds(30)).ShouldBeTrue();
        using var silent = new TcpClient("127.0.0.1", _listener!.Address.Port);
        SpinWait.SpinUntil(() => connections.Count == 1, TimeSpan.FromSeconds(30)).ShouldBeTrue();

        (await GetAsync(_authority.ClientOptions())).ShouldNotBeNull().ShouldContain("budgets.maxConnections");
    }

    [Fact]
    public async Task A_connection_over_the_limit_of_its_address_is_not_served()
    {
        var ended = new TaskCompletionSource();
        int served = 0;
        ConnectionDelegate serve = new PortSecurity(Plan with { MaxConnectionsPerAddress = 2 }, Errors)
            .LimitPerAddress(
                _ =>
                {
                    served++;
                    return ended.Task;
                },
                Protocol.Http);

        Task all = Task.WhenAll(ConnectAsync(), ConnectAsync(), ConnectAsync());
        served.ShouldBe(2);
        ended.SetResult();
        await all;
        await ConnectAsync();
        served.ShouldBe(3);
        _log.Lines.ShouldHaveSingleItem().ShouldMatch("connection-closed for the http client 10.0.0.1:5000 .* has 2 other");

        Task ConnectAsync() => serve(new DefaultConnectionContext { RemoteEndPoint = IPEndPoint.Parse("10.0.0.1:5000") });
    }

    [Fact]
    public void By_default_one_address_may_have_as_many_connections_as_a_whole_cluster_of_clients()
    {
        int served = 0;
        ConnectionDelegate serve = new PortSecurity(Plan, Errors).LimitPerAddress(
            _ =>
            {
                served++;
                return new TaskCompletionSource().Task;
            },
            Protocol.Http);

        for (int i = 0; i < 20_000; i++)
        {
            _ = serve(new DefaultConnectionContext { RemoteEndPoint = IPEndPoint.Parse($"[fd00::{i:x}]:5000") });
        }

        served.ShouldBe(20_000);
    }

    [Fact]
    public async Task Hellos_wait_in_a_line_and_a_client_that_leaves_loses_its_place()
    {
        await StartAsync();
        FairSemaphore line = _security!.Tls!.HellosOf(Protocol.Http);
        IDisposable flood = await line.TakeAsync("another network", default);
        Task<string?> patient = GetAsync(_authority.ClientOptions(null));
        using var socket = new TcpClient("127.0.0.1", _listener!.Address.Port);
        await using var impatient = new SslStream(socket.GetStream());
        Task hello = impatient.AuthenticateAsClientAsync("localhost");
        await TestCluster.EventuallyAsync(() => line.WaitingOf("127.0.0.1") == 2);

        socket.Close();

        (await Record.ExceptionAsync(() => hello)).ShouldNotBeNull();
        await TestCluster.EventuallyAsync(() => line.WaitingOf("127.0.0.1") == 1);
        flood.Dispose();
        (await patient).ShouldBe("https nobody");
    }

    [Fact]
    public async Task A_corrupt_record_before_the_last_reply_is_no_error_of_the_node()
    {
        await StartAsync();
        var began = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var ended = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel => kestrel.Listen(AnyPort, listen =>
        {
            listen.Use(next => async connection => ended.SetResult(await Record.ExceptionAsync(() => next(connection))));
            _security!.Tls!.Use(listen, Protocol.Http);
            listen.Run(async connection =>
            {
                began.SetResult();
                await Should.ThrowAsync<IOException>(() => connection.Transport.Input.ReadAsync().AsTask());
                connection.Transport.Output.Write("goodbye"u8);
            });
        }));
        await using WebApplication server = builder.Build();
        await server.StartAsync();
        using var socket = new TcpClient("127.0.0.1", new Uri(server.Urls.Single()).Port);
        await using var tls = new SslStream(socket.GetStream());
        SslClientAuthenticationOptions options = _authority.ClientOptions(null);
        options.TargetHost = "localhost";
        await tls.AuthenticateAsClientAsync(options);
        await began.Task.WaitAsync(TestCluster.Patience);

        // The header of a record with application data, and 32 bytes that cannot be decrypted.
        socket.Client.Send([23, 3, 3, 0, 32, .. new byte[32]]);

        (await ended.Task.WaitAsync(TestCluster.Patience)).ShouldBeNull();
    }

    private async Task<ClientConnections> StartAsync(string? publicFolder = null, int maxConnections = 100)
    {
        string folder = _authority.WriteFolder(Path.Combine(_root, "node"), _authority.Node());
        _certificates = new NodeCertificates(folder, publicFolder, NullLogger.Instance);
        var connections = new ClientConnections(
            new HttpOptions { MaxConnections = maxConnections }, new ByteBudget(int.MaxValue, TimeProvider.System));
        _listener = await ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, AnyPort, UsesTls: true)],
            connections, app => app.Run(RespondAsync), NullLoggerFactory.Instance,
            security: _security = new PortSecurity(Plan.SecuredBy(_certificates), Errors));
        return connections;

        static Task RespondAsync(HttpContext context) => context.Response.WriteAsync(
            context.Request.Scheme + context.Features.Get<CertificateLogin>() switch
            {
                null => " nobody",
                { IsNode: true } => " node",
                var user => $" user {user.Name}",
            });
    }

    /// <returns>The body of the response; null if there is no response.</returns>
    private async Task<string?> GetAsync(SslClientAuthenticationOptions options)
    {
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = options });
        try
        {
            using HttpResponseMessage response = await http.GetAsync($"https://127.0.0.1:{_listener!.Address.Port}/v1/node");
            return await response.Content.ReadAsStringAsync();
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }
}
