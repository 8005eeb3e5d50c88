using System.Net;
using RaftMQ.Broker.Cluster;
using RaftMQ.Server;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Server.Ports;

/// <summary>The listen addresses of a node, and the warnings if other members cannot reach them.</summary>
public sealed class ListenAddressTests
{
    private static readonly Dictionary<string, string[]> Names = new()
    {
        ["debian1"] = ["127.0.1.1"],
        ["both1"] = ["127.0.1.1", "10.0.0.1"],
        ["test1"] = ["127.0.0.1"],
        ["test2"] = ["127.0.0.1"],
        ["far2"] = ["10.0.0.2"],
    };

    [Theory]
    [InlineData("debian1")]
    [InlineData("test1")]
    public async Task A_host_name_that_resolves_to_loopback_listens_on_all_addresses(string self)
    {
        ServeAddresses listen = await FindAsync(self, "far2", allowInsecure: true);

        listen.Peers.Address.ShouldBeOneOf(IPAddress.IPv6Any, IPAddress.Any);
        listen.Listeners[0].Address.Address.ShouldBe(listen.Peers.Address);
        listen.Warning.ShouldNotBeNull().ShouldContain(self);
        listen.Warning.ShouldContain("peerListen");
    }

    [Fact]
    public async Task A_host_name_with_several_addresses_uses_the_public_one()
    {
        ServeAddresses listen = await FindAsync("both1", "far2", allowInsecure: true);

        listen.Listeners.ShouldBe([new Listener(ListenerKind.Client, IPEndPoint.Parse("10.0.0.1:8080"))]);
        (listen.Peers, listen.Warning).ShouldBe((IPEndPoint.Parse("10.0.0.1:7000"), null));
    }

    [Theory]
    [InlineData("far2")]
    [InlineData("10.0.0.2")]
    [InlineData("unknown2")]
    public async Task A_node_with_remote_members_refuses_to_listen_on_loopback_only(string other)
    {
        CommandFailedException refused = await Should.ThrowAsync<CommandFailedException>(
            () => FindAsync("debian1", other, allowInsecure: false));

        refused.ExitCode.ShouldBe(ExitCode.Configuration);
        refused.Message.ShouldContain("debian1:7000");
        refused.Message.ShouldContain("--allow-insecure");
    }

    [Theory]
    [InlineData("test1", "test2")]
    [InlineData("127.0.0.1", "localhost")]
    public async Task Members_on_one_machine_may_listen_on_loopback(string self, string other)
    {
        ServeAddresses listen = await FindAsync(self, other, allowInsecure: false);

        listen.Listeners.ShouldBe([new Listener(ListenerKind.Client, IPEndPoint.Parse("127.0.0.1:8080"))]);
        (listen.Peers, listen.Warning).ShouldBe((IPEndPoint.Parse("127.0.0.1:7000"), null));
    }

    [Fact]
    public async Task A_configured_loopback_address_is_kept_with_a_warning()
    {
        ServeAddresses listen = await FindAsync("127.0.0.1", "far2", allowInsecure: true);

        listen.Peers.ShouldBe(IPEndPoint.Parse("127.0.0.1:7000"));
        listen.Warning.ShouldNotBeNull().ShouldContain("peerListen");
    }

    [Fact]
    public async Task With_TLS_only_clear_text_is_limited_to_loopback()
    {
        ServeConfiguration secure = new ServeConfiguration
        {
            NodeId = 1,
            Members = [new MemberAddresses(1, new HostPort("10.0.0.1", 8080), new HostPort("10.0.0.1", 7000))],
            TlsFolder = "tls",
        }.With(ListenerKind.PlainClient, new HostPort("localhost", 8081));
        ServeConfiguration open = secure.With(Protocol.Amqp.PlainListener, new HostPort("10.0.0.1", 5672));

        (await ServeAddresses.FindAsync(secure)).Listeners.ShouldBe(
        [
            new Listener(ListenerKind.Client, IPEndPoint.Parse("10.0.0.1:8080"), UsesTls: true),
            new Listener(ListenerKind.PlainClient, IPEndPoint.Parse("127.0.0.1:8081")),
        ]);
        (await Should.ThrowAsync<CommandFailedException>(() => ServeAddresses.FindAsync(open))).Message
            .ShouldStartWith("plainAmqpListen: other machines can reach 10.0.0.1:5672");
        (await ServeAddresses.FindAsync(open with { AllowInsecure = true })).Listeners[^1].Kind
            .ShouldBe(Protocol.Amqp.PlainListener);
    }

    private static Task<ServeAddresses> FindAsync(string self, string other, bool allowInsecure) => ServeAddresses.FindAsync(
        new ServeConfiguration
        {
            NodeId = 1,
            Members =
            [
                new MemberAddresses(1, new HostPort(self, 8080), new HostPort(self, 7000)),
                new MemberAddresses(2, new HostPort(other, 8080), new HostPort(other, 7000)),
            ],
            AllowInsecure = allowInsecure,
        },
        (name, _) => Task.FromResult<IPAddress[]>([.. Names.GetValueOrDefault(name, []).Select(IPAddress.Parse)]));
}
