using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Contracts;
using RaftMQ.Server.Ports;
using RaftMQ.Server.Security;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>What a client makes a node hold is bounded and counted, and the other clients go on.</summary>
public sealed class MemoryContractTests
{
    private const int Megabyte = 1 << 20;
    private const int Flood = 100;
    private const int Budget = Megabyte;

    public static TheoryData<string> Handshakes => [.. Driver.Names(driver => driver.Handshakes)];

    public static TheoryData<string> Holds => [.. Driver.Names(driver => driver.Holds)];

    public static TheoryData<string> Drivers => [.. Driver.All.Select(driver => driver.Name)];

    [Theory, Slow]
    [MemberData(nameof(Handshakes))]
    public async Task The_bytes_before_a_login_are_bounded_and_honest_clients_of_all_protocols_still_log_in(string name)
    {
        UnfinishedHandshake way = Driver.Find(name, driver => driver.Handshakes);
        await using Scene scene = await Scene.StartAsync(plan => plan with { Node = plan.Node with { ClientBytes = Budget } });

        await RequireBoundedAsync(Enumerable.Range(0, Flood).Select(_ => way.BeginAsync(scene)));

        foreach (Driver driver in Driver.All)
        {
            (await driver.LogInAsync(scene)).ShouldBeTrue(driver.Name);
            (await driver.LogInAsync(scene, isLarge: true)).ShouldBeTrue($"a large handshake of {driver.Name}");
        }

        (await scene.Admin.Get("/healthz/ready")).Status.ShouldBe(200);
    }

    [Fact, Slow]
    public async Task The_bytes_of_unfinished_TLS_handshakes_are_bounded_at_each_port()
    {
        var authority = new TestAuthority();
        DirectoryInfo root = Directory.CreateTempSubdirectory("raftmq-test-");
        await using var certificates = new NodeCertificates(
            authority.WriteFolder(Path.Combine(root.FullName, "tls"), authority.Node()), null, NullLogger.Instance);
        root.Delete(recursive: true);
        Listener[] ports = [];
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan => plan.SecuredBy(certificates) with
        {
            Node = plan.Node with { ClientBytes = Budget },
            Listeners = ports = [.. plan.Listeners.Select(port => port with { UsesTls = true })],
        });

        // A record of 16 KiB with the start of a ClientHello, without its last byte.
        byte[] hello = [0x16, 3, 1, 0x40, 0, 1, 0, 0x3F, 0xFC, 3, 3, .. new byte[(16 * 1024) - 7]];
        ports.Select(port => port.Kind.Protocol).ShouldBe(Protocol.All.Except([Protocol.Metrics]), ignoreOrder: true);
        foreach (Listener port in ports)
        {
            TcpClient[] sockets = [.. Enumerable.Range(0, Flood).Select(_ => new TcpClient("127.0.0.1", port.Address.Port))];

            await RequireBoundedAsync(sockets.Select(async socket =>
            {
                await socket.GetStream().WriteAsync(hello);
                return ((Stream)socket.GetStream(), hello.Length);
            }));

            Array.ForEach(sockets, socket => socket.Dispose());
        }
    }

    [Theory, Slow]
    [MemberData(nameof(Holds))]
    public async Task What_a_client_makes_the_node_hold_is_counted_and_bounded(string name)
    {
        Hold way = Driver.Find(name, driver => driver.Holds);

        // The publishes that are in flight at the first refusal join the paused ones. A small window keeps them below 1 MiB.
        await using Scene scene = await Scene.StartAsync(
            plan => way.Use == MemoryUse.Paused ? plan with { Node = plan.Node with { MaxRequestBytes = 2 * Megabyte } } : plan);
        await way.PrepareAsync(scene);
        ByteBudget memory = scene.Broker.Memory;

        Task flood = way.FloodAsync(scene);

        await Eventually.TrueAsync(
            () => memory.BytesOf(way.Use) >= (way.StopsTheReader ? 3 * Megabyte : Megabyte * 9 / 10),
            () => $"only {memory.BytesOf(way.Use)} bytes are counted", TestCluster.Patience);
        (long PeakBytes, int Clients) before = default;
        for (int calmRounds = 0; calmRounds < 20;)
        {
            await scene.BystanderWorksAsync();
            await Eventually.PauseAsync();
            (long PeakBytes, int Clients) now = (Math.Max(before.PeakBytes, memory.UsedBytes), scene.Cluster.Clients.Count);
            now.PeakBytes.ShouldBeLessThan(way.StopsTheReader ? 6 * Megabyte : Scene.ClientBytes + (4 * Megabyte));
            calmRounds = now == before ? calmRounds + 1 : 0;
            before = now;
        }

        (way.StopsTheReader && flood.IsCompleted).ShouldBeFalse("the node neither reads the whole flood nor closes it");
    }

    [Theory]
    [MemberData(nameof(Drivers))]
    public async Task A_refused_connection_shows_as_a_limit_that_is_used_up(string name)
    {
        const int Limit = 30;
        await using Scene scene = await Scene.StartAsync(plan => plan with { Http = plan.Http with { MaxConnections = Limit } });
        scene.Admin.Monitor.LacksConnections.ShouldBeFalse();

        int connections = 0;
        while (connections <= Limit && await Driver.Named(name).LogInAsync(scene))
        {
            connections++;
        }

        connections.ShouldBeInRange(Limit * 3 / 4, Limit);
        scene.Admin.Monitor.LacksConnections.ShouldBeTrue();
        scene.Admin.Monitor.LimitsOf(scene.Admin.Node.Status).ShouldContain(
            limit => limit.Name == LimitReport.MaxConnections && limit.Used == connections && limit.Limit == connections);
    }

    [Theory]
    [InlineData("AMQP", "/v1/vhosts/%2F/limits", "vhost.maxConnections")]
    [InlineData("AMQP 1.0", "/v1/vhosts/%2F/limits", "vhost.maxConnections")]
    [InlineData("AMQP 1.0", $"/v1/users/{Scene.User}/limits", "user.maxChannels")]
    [InlineData("MQTT 5", $"/v1/users/{Scene.User}/limits", "user.maxConnections")]
    [InlineData("MQTT 5", "/v1/vhosts/%2F/limits", "vhost.maxConsumers")]
    public async Task The_limit_of_a_tenant_shows_when_it_refuses_a_client(string name, string path, string limit)
    {
        await using Scene scene = await Scene.StartAsync();
        await scene.AdminAsync(HttpMethod.Patch, path, new Dictionary<string, int> { [limit.Split('.')[1]] = 1 });

        (await Driver.Named(name).LogInAsync(scene), await Driver.Named(name).LogInAsync(scene)).ShouldBe((true, false));

        await TestCluster.EventuallyAsync(() => scene.Admin.Monitor.LimitsOf(scene.Cluster.QueuesOf(1).Status)
            .Any(each => each is { Used: 1, Limit: 1 } && each.Name == limit));
    }

    /// <summary>The wait ends before the timeout of a handshake, so only their bytes can have closed the connections.</summary>
    private static async Task RequireBoundedAsync(IEnumerable<Task<(Stream Connection, int SentBytes)>> handshakes)
    {
        (Task Closed, int SentBytes)[] flood =
            [.. (await Task.WhenAll(handshakes)).Select(each => (each.Connection.CopyToAsync(Stream.Null), each.SentBytes))];

        long Held() => flood.Where(each => !each.Closed.IsCompleted).Sum(each => (long)each.SentBytes);
        await Eventually.TrueAsync(
            () => Held() <= (Flood * ConnectionGate.SmallHandshakeBytes) + (Budget / ConnectionGate.HandshakeDivisor),
            () => $"the open handshakes have sent {Held()} bytes", TimeSpan.FromSeconds(8));
        Held().ShouldBePositive();
    }
}
