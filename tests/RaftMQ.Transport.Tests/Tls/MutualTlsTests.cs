using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Links;
using RaftMQ.Transport.Tests.Support;
using RaftMQ.Transport.Tls;

namespace RaftMQ.Transport.Tests.Tls;

/// <summary>Only a peer with a node certificate may talk to a node.</summary>
[Collection("loopback")]
public sealed class MutualTlsTests
{
    private static readonly ServerIdentity One = new(new ClusterId(42), TestNode.Id(1));
    private static readonly ServerIdentity Two = new(new ClusterId(42), TestNode.Id(2));
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private readonly TestAuthority _authority = new();
    private readonly IReadOnlyDictionary<uint, int> _ports = TestNode.FreePorts(1, 2);

    public MutualTlsTests() => Assert.SkipWhen(OperatingSystem.IsMacOS(), ".NET is no server of TLS 1.3 on macOS");

    [Fact]
    public async Task Nodes_exchange_messages_in_order_and_receive_them_on_the_thread_of_the_connection()
    {
        const int Count = 20_000;
        await using TestNode one = Start(One, _authority.Node());
        await using TestNode two = Start(Two, _authority.Node(isRsa: true));
        await Task.WhenAll(one.Events.UntilUp(two.Server), two.Events.UntilUp(one.Server));

        for (int i = 0; i < Count; i++)
        {
            one.Network.TrySend(new StatusReport(one.Server, two.Server, i)).ShouldBeTrue();
        }

        await two.Events.UntilMessages(Count);
        two.Events.Messages.Cast<StatusReport>().Select(message => (int)message.WallMs).ShouldBe(Enumerable.Range(0, Count));
        two.Events.LastReceivingThread.ShouldBe("raftmq-link");
    }

    [Theory]
    [InlineData("expired", "has expired")]
    [InlineData("foreign", "is not signed by an authority in ca.crt")]
    [InlineData("missing", "its certificate is missing")]
    [InlineData("user", "does not have the common name raftmq-node")]
    [InlineData("server", "does not have the right extended key usage")]
    [InlineData("tls12", "did not complete a handshake of TLS 1.3")]
    public async Task A_caller_without_a_valid_node_certificate_is_not_heard(string kind, string problem)
    {
        await using TestNode node = Start(One, _authority.Node());
        SslClientAuthenticationOptions options = _authority.ClientOptions(CertificateOf(kind));
        options.EnabledSslProtocols = kind == "tls12" ? SslProtocols.Tls12 : SslProtocols.Tls13;

        (await IsWelcomeAsync(options)).ShouldBeFalse();

        await node.Log.UntilLine("closed a connection", problem);
        node.Events.Of<object>().ShouldBeEmpty();
        (await IsWelcomeAsync(_authority.ClientOptions(_authority.Node()))).ShouldBeTrue();
    }

    [Theory]
    [InlineData("expired", "has expired")]
    [InlineData("foreign", "is not signed by an authority in ca.crt")]
    [InlineData("web", "does not have the common name raftmq-node")]
    public async Task A_node_tells_nothing_to_a_target_without_a_valid_node_certificate(string kind, string problem)
    {
        await using TestNode one = Start(One, _authority.Node());
        await using TestNode two = Start(Two, CertificateOf(kind)!);

        await one.Log.UntilLine("closed the connection to node 2", problem, "raftmq secure node");

        two.Events.Of<object>().ShouldBeEmpty();
    }

    [Fact]
    public async Task A_node_with_TLS_and_one_without_both_say_what_to_do()
    {
        await using TestNode one = Start(One, _authority.Node());
        await using TestNode two = TestNode.Start(Two, _ports);

        await one.Log.UntilLine("did not complete a handshake of TLS 1.3", "set tls.folder on all nodes");
        await two.Log.UntilLine("it sent TLS, but this node uses clear text", "set tls.folder on all nodes");
    }

    [Fact]
    public async Task An_unfinished_TLS_handshake_is_closed()
    {
        await using TestNode node = Start(One, _authority.Node(), handshake: TimeSpan.FromMilliseconds(200));
        using RawPeer slow = await RawPeer.ConnectAsync(_ports[1]);

        await slow.SendAsync([22, 3, 1, 1, 0, 1]);

        (await slow.IsClosedAsync()).ShouldBeTrue();
    }

    [Fact]
    public async Task One_address_cannot_take_all_places_for_handshakes()
    {
        await using TestNode one = Start(One, _authority.Node(), handshake: 2 * Limit);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start(100);
        var strangers = new List<RawPeer>();
        for (int i = 0; i < 70; i++)
        {
            strangers.Add(await RawPeer.ConnectAsync(((IPEndPoint)listener.LocalEndpoint).Port));
            var accepted = new NetworkStream(listener.AcceptSocket(), ownsSocket: true);
            _ = one.Network.AcceptAsync(accepted, IPEndPoint.Parse($"[2001:db8::{i}]:5000"), CancellationToken.None);
        }

        await one.Log.UntilLine("8 other connections from there");
        (await IsWelcomeAsync(_authority.ClientOptions(_authority.Node()))).ShouldBeTrue();
        strangers.ForEach(stranger => stranger.Dispose());
    }

    [Fact]
    public async Task A_write_to_a_full_socket_returns_at_once_and_its_bytes_stay_in_order()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using RawPeer reader = await RawPeer.ConnectAsync(((IPEndPoint)listener.LocalEndpoint).Port);
        await using var stream = new NonBlockingSocketStream(listener.AcceptSocket());
        stream.Socket.Blocking = false;
        byte[] sent = new byte[32 * 1024 * 1024];
        new Random(1).NextBytes(sent);

        stream.Write(sent.AsSpan(..^2000));
        stream.Write(sent.AsSpan(^2000..^1000));
        stream.IsIdle.ShouldBeFalse();
        ValueTask last = stream.WriteAsync(sent.AsMemory(^1000..), CancellationToken.None);

        byte[] received = new byte[sent.Length];
        await reader.Stream.ReadExactlyAsync(received, CancellationToken.None).AsTask().WaitAsync(Limit, CancellationToken.None);
        await last;
        received.AsSpan().SequenceEqual(sent).ShouldBeTrue();
    }

    private X509Certificate2? CertificateOf(string kind) => kind switch
    {
        "expired" => _authority.Node(days: -1),
        "foreign" => new TestAuthority().Node(),
        "user" => _authority.Client("shop"),
        "server" => _authority.Issue(TestAuthority.NodeName, 1, [TestAuthority.ServerUsage]),
        "web" => _authority.Issue("web", 1, [TestAuthority.ServerUsage, TestAuthority.ClientUsage]),
        "missing" => null,
        _ => _authority.Node(),
    };

    private TestNode Start(ServerIdentity self, X509Certificate2 own, TimeSpan? handshake = null)
    {
        var certificates = new PeerCertificates(
            SslStreamCertificateContext.Create(own, null, offline: true), new TrustedAuthorities([_authority.Certificate]),
            TestAuthority.NodeName);
        return TestNode.Start(self, _ports, options => options with
        {
            Certificates = () => certificates,
            Timeouts = options.Timeouts with { Handshake = handshake ?? options.Timeouts.Handshake },
        });
    }

    /// <summary>Sends the hello of node 2 to node 1, and returns whether node 1 responds.</summary>
    private async Task<bool> IsWelcomeAsync(SslClientAuthenticationOptions options)
    {
        using RawPeer peer = await RawPeer.ConnectAsync(_ports[1]);
        using var limit = new CancellationTokenSource(Limit);
        await using var tls = new SslStream(peer.Stream);
        try
        {
            await tls.AuthenticateAsClientAsync(options, limit.Token);
            await tls.WriteAsync(Frames.Hello(Two, One.Server), limit.Token);
            return await tls.ReadAsync(new byte[1], limit.Token) == 1;
        }
        catch (Exception refused) when (refused is IOException or AuthenticationException)
        {
            return false;
        }
    }
}
