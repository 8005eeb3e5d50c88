using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker.Security;
using RaftMQ.Connections.Reading;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Server.Ports;
using RaftMQ.Server.Security;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>The handshake, the idle times, the quotas, and the end of a connection.</summary>
public sealed class ConnectionTests : Amqp10Test
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void The_server_announces_its_limits_and_what_clients_choose_their_features_by()
    {
        Composite open = Client.Opened;

        (open.Number("max-frame-size"), open.Number("idle-time-out")).ShouldBe((131_072u, 30_000u));
        open.Text("offered-capabilities")!.Trim('[', ']').Split(' ').ShouldBeSubsetOf(
            ["LINK_PAIR_V1_0", "ANONYMOUS-RELAY", "DELAYED_DELIVERY"]);
        open.Text("offered-capabilities")!.ShouldStartWith("[LINK_PAIR_V1_0 ANONYMOUS-RELAY");
        open.Text("properties.node").ShouldNotBeNullOrEmpty();
        open.Text("properties.version").ShouldBe("4.2.0");
        (Session.Begun.Number("remote-channel"), Session.Begun.Number("handle-max")).ShouldBe((0u, 255u));
        Cluster.Clients.All.Select(client => client.Protocol).ShouldBe(["amqp", "amqp10"], ignoreOrder: true);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(int.MaxValue)]
    public async Task A_client_need_not_wait_for_any_reply_and_its_bytes_may_come_in_any_pieces(int pieceBytes)
    {
        RawAmqp10Client client = Connect();
        byte[] conversation =
        [
            .. RawFrames.Opening(), .. RawFrames.Of(RawFrames.Sender(Queue), RawFrames.Receiver(Queue), RawFrames.Flow(1, 1)),
            .. RawAmqp10Client.Frame(0, RawFrames.Transfer(0, 0), ((RawMessage)"hello").Bytes),
        ];

        foreach (byte[] piece in conversation.Chunk(Math.Min(pieceBytes, conversation.Length)))
        {
            await client.SendAsync(piece);
        }

        (await client.ReadAsync(8)).ShouldBe(RawAmqp10Client.SaslHeader);
        (await client.ExpectAsync("sasl-mechanisms")).Text("sasl-server-mechanisms")!.ShouldMatch(@"^\[PLAIN( ANONYMOUS)?]$");
        (await client.ExpectAsync("sasl-outcome")).Number("code").ShouldBe(0u);
        (await client.ReadAsync(8)).ShouldBe(RawAmqp10Client.AmqpHeader);
        new RawMessage((await client.NextAsync(frame => frame.Body?.Name == "transfer")).Payload).Text.ShouldBe("hello");
        client.Backlog.Take(3).Select(frame => frame.Body!.Name).ShouldBe(["open", "begin", "attach"]);
    }

    [Fact]
    public async Task A_client_without_SASL_gets_the_header_of_SASL_and_nothing_else()
    {
        RawAmqp10Client client = Connect();

        await client.SendAsync(RawAmqp10Client.AmqpHeader);

        (await client.ReadAsync(8)).ShouldBe(RawAmqp10Client.SaslHeader);
        await Cluster.Clock.AdvanceUntilAsync(client.WhenClosedAsync(), Second);
        client.Backlog.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("PLAIN", "\0guest\0wrong")]
    [InlineData("PLAIN", "\0nobody\0guest")]
    [InlineData("PLAIN", "no zeros")]
    [InlineData("AMQPLAIN", "\u0005LOGINS\0\0\0\u0005guest\bPASSWORDS\0\0\0\u0005guest")]
    [InlineData("EXTERNAL", "")]
    [InlineData("GSSAPI", "")]
    public async Task A_wrong_login_gets_the_outcome_auth_and_the_socket_is_closed(string mechanism, string response)
    {
        await Cluster.AddUserAsync("guest", ".*", ".*", ".*");
        RawAmqp10Client client = Connect();
        byte[] bytes = System.Text.Encoding.UTF8.GetBytes(response);

        Task<uint> login = client.LogInAsync(new Composite("sasl-init", ("mechanism", mechanism), ("initial-response", bytes)));

        (await login).ShouldBe(1u);
        await Cluster.Clock.AdvanceUntilAsync(client.WhenClosedAsync(), Second);
        client.Backlog.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("vhost:other", false)]
    [InlineData("vhost:/", true)]
    [InlineData("other", true)]
    [InlineData(null, true)]
    public async Task Only_a_host_name_with_the_prefix_chooses_the_virtual_host(string? hostname, bool findsQueue)
    {
        await Cluster.CreateHostAsync("other");

        RawLink link = await (await BeginAsync(("hostname", hostname))).AttachSenderAsync(Queue);

        (link.Attached["target"] is not null).ShouldBe(findsQueue);
    }

    [Theory]
    [InlineData("missing")]
    [InlineData("forbidden")]
    public async Task A_refused_virtual_host_gets_open_and_then_close(string virtualHost)
    {
        await Cluster.CreateHostAsync("forbidden");
        await Cluster.AddUserAsync("shop", ".*", ".*", ".*");

        RawAmqp10Client client = await Connect().OpenAsync(
            RawAmqp10Client.Plain("shop", SecuredCluster.Password), ("hostname", $"vhost:{virtualHost}"));

        (await client.ExpectAsync("close")).Text("error.description")!.ShouldContain(virtualHost);
    }

    [Fact]
    public async Task A_certificate_logs_in_with_EXTERNAL_and_a_password_works_over_TLS()
    {
        var authority = new TestAuthority();
        DirectoryInfo root = Directory.CreateTempSubdirectory("raftmq-test-");
        await using var certificates = new NodeCertificates(
            authority.WriteFolder(Path.Combine(root.FullName, "tls"), authority.Node()), null, NullLogger.Instance);
        root.Delete(recursive: true);
        int port = 0;
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan =>
        {
            port = plan.Listeners.First(listener => listener.Kind.Protocol == Protocol.Amqp).Address.Port;
            Listener[] secured = [.. plan.Listeners.Select(each => each with { UsesTls = true })];
            return plan.SecuredBy(certificates) with { Listeners = secured, CertificateLogins = [Protocol.Amqp] };
        });
        await cluster.AddUserAsync("shop", ".*", ".*", ".*");
        await cluster.AddUserAsync("clerk", ".*", ".*", ".*");
        var external = new Composite("sasl-init", ("mechanism", "EXTERNAL"), ("initial-response", Array.Empty<byte>()));

        using RawAmqp10Client named = await ConnectAsync(authority.Client("shop"));
        using RawAmqp10Client plain = await ConnectAsync(null);
        using RawAmqp10Client nameless = await ConnectAsync(null);
        await (await named.OpenAsync(external)).BeginAsync();
        await (await plain.OpenAsync(RawAmqp10Client.Plain("clerk", SecuredCluster.Password))).BeginAsync();

        (await nameless.LogInAsync(external)).ShouldBe(1u);
        cluster.Clients.All.Select(client => client.Caller.Login.User).ShouldBe(["shop", "clerk"], ignoreOrder: true);

        async Task<RawAmqp10Client> ConnectAsync(X509Certificate2? own)
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync("127.0.0.1", port);
            var tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await tls.AuthenticateAsClientAsync(authority.ClientOptions(own));
            return new RawAmqp10Client(tls);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(8)]
    public async Task An_unfinished_handshake_ends_after_ten_seconds(int headerBytes)
    {
        Cluster.Clock.Freeze();
        long started = TimeProvider.System.GetTimestamp();
        RawAmqp10Client client = Connect();
        await client.SendAsync(RawAmqp10Client.SaslHeader[..headerBytes]);
        Task closed = client.Stream.CopyToAsync(Stream.Null);

        await AdvanceUntilAsync(Task.WhenAny(closed), Second / 4, expected: 20 * Second);

        // The timers of the frozen clock also see the real time, which a busy machine adds.
        (Cluster.Clock.Ahead + TimeProvider.System.GetElapsedTime(started)).TotalSeconds.ShouldBeGreaterThan(9);
        Cluster.Clock.Ahead.TotalSeconds.ShouldBeLessThan(40);
    }

    [Fact]
    public async Task A_silent_client_is_closed_after_a_minute_and_its_messages_return()
    {
        await FillAsync(1);
        await (await Session.ReceiverAsync(Queue, 1)).ReceiveAsync();

        await AdvanceUntilAsync(Client.WhenClosedAsync(), Second, expected: 100 * Second);

        Cluster.Clock.Ahead.TotalSeconds.ShouldBeInRange(50, 120);
        await WhenCountsAsync(ready: 1, unacked: 0);
    }

    [Fact]
    public async Task Empty_frames_keep_a_connection_open_and_the_server_sends_none_unless_it_is_asked_to()
    {
        MeteredReader input = ConnectionAtBroker().Input;

        while (Cluster.Clock.Ahead < TimeSpan.FromMinutes(3))
        {
            int reads = input.Reads;
            await Client.SendAsync(RawAmqp10Client.Frame(0, null));
            await Eventually.PauseAsync();
            await TestCluster.EventuallyAsync(() => input.Reads != reads);
            Cluster.Clock.Advance(2 * Second);
        }

        await SyncAsync(Session);
        Client.Backlog.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(1_000)]
    [InlineData(20_000)]
    public async Task The_server_sends_empty_frames_within_the_idle_time_of_the_client(int idleMs)
    {
        const int Heartbeats = 4;
        RawAmqp10Client client = await OpenAsync(("idle-time-out", idleMs));
        TimeSpan idle = TimeSpan.FromMilliseconds(idleMs);
        long started = Cluster.Clock.GetTimestamp();

        for (int i = 0; i < Heartbeats; i++)
        {
            await client.SendAsync(RawAmqp10Client.Frame(0, null));
            Task<RawFrame> frame = client.ReadFrameAsync();
            await AdvanceUntilAsync(frame, idle / 20, expected: Cluster.Clock.Ahead + (idle * 0.6));
            (await frame).Body.ShouldBeNull();
        }

        // A busy machine adds real time, so only the advances have an upper bound.
        Cluster.Clock.GetElapsedTime(started).ShouldBeGreaterThan(idle * Heartbeats / 8);
        Cluster.Clock.Ahead.ShouldBeLessThan(idle * Heartbeats);
    }

    [Fact]
    public async Task A_close_gets_its_reply_after_the_earlier_frames_have_had_their_effect()
    {
        await FillAsync(2);
        RawDelivery[] deliveries = await (await Session.ReceiverAsync(Queue, 2)).ReceiveAsync(2);
        RawLink sender = await Session.SenderAsync(Queue);

        await Session.AcceptAsync(deliveries[0]);
        await sender.SendAsync("3", ("settled", true));
        Composite close = await Client.CloseAsync();

        close["error"].ShouldBeNull();
        await WhenCountsAsync(ready: 2, unacked: 0);
        (await TextsAsync(await (await BeginAsync()).ReceiverAsync(Queue, 2), 2)).ShouldBe(["2", "3"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_stopping_node_sends_its_clients_away_with_a_reason()
    {
        Task stopped = Cluster.StopListeningAsync(1, TimeSpan.Zero);

        (await ErrorAsync(Client)).ShouldBe("close amqp:connection:forced");
        await Cluster.Clock.AdvanceUntilAsync(stopped, Second);
    }

    [Fact]
    public async Task The_connection_of_a_deleted_user_is_closed()
    {
        RawSession session = await BeginAsUserAsync(".*", ".*", ".*");

        await Cluster.DoAsync(new DeleteUser("shop"));

        Task<Composite> close = session.Client.ExpectAsync("close");
        await AdvanceUntilAsync(close, RightsWatch.Interval, expected: 5 * RightsWatch.Interval);
        (await close).Text("error.description")!.ShouldContain("the login of user 'shop' has ended");
    }

    [Fact]
    public async Task A_narrower_permission_detaches_only_the_forbidden_consumer()
    {
        await DeclareAsync("kept");
        await DeclareAsync("lost");
        RawSession session = await BeginAsUserAsync("", "", ".*");
        RawLink kept = await session.ReceiverAsync("/queues/kept", credit: 1);
        RawLink lost = await session.ReceiverAsync("/queues/lost", credit: 1);

        await Cluster.DoAsync(new SetPermission(new("shop", 0, "", "", "^kept$")));

        Task<Composite> detach = lost.WhenDetachedAsync();
        await AdvanceUntilAsync(detach, RightsWatch.Interval, expected: 5 * RightsWatch.Interval);
        (await detach).Text("error.condition").ShouldBe("amqp:unauthorized-access");
        await FillAsync(1, "kept");
        await kept.ReceiveAsync();
    }

    [Fact]
    public async Task A_session_counts_as_a_channel_of_its_user_until_it_ends()
    {
        RawSession first = await BeginAsUserAsync("", "", "");
        await Cluster.DoAsync(new SetUser("shop") { Limits = ResourceLimits.None.With(Resource.Channels, 1) });
        await TestCluster.EventuallyAsync(() => Cluster.Node.Status.Accounts.FindUser("shop")?.Limits.Resources.Any() == true);

        await first.EndAsync();
        await first.Client.BeginAsync();
        await first.Client.SendAsync(1, RawFrames.Begin());

        (await ErrorAsync(first.Client)).ShouldEndWith(" amqp:resource-limit-exceeded");
    }

    [Theory]
    [InlineData(Resource.Consumers)]
    [InlineData(Resource.Queues)]
    public async Task A_limit_of_the_virtual_host_refuses_only_the_link(Resource resource)
    {
        (string, object?) dynamic = ("source", new Composite("source", ("dynamic", true)));
        long limit = resource == Resource.Queues ? 2 : 1;
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(resource, limit)));
        RawLink first = await Session.AttachReceiverAsync(null, dynamic);

        (await ConditionAsync(Session.AttachReceiverAsync(null, dynamic))).ShouldBe("amqp:resource-limit-exceeded");

        (await Cluster.QueuesOf(1).ReadAsync(state => state.Used(0, Resource.Queues), default)).Value.ShouldBe(2);
        await first.DetachAsync();
        (await Session.AttachReceiverAsync(null, dynamic)).Attached["source"].ShouldNotBeNull();
    }
}
