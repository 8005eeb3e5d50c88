using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using RaftMQ.Broker.Cluster;
using RaftMQ.Broker.Problems;
using RaftMQ.Consensus;
using RaftMQ.Http.Connections;
using RaftMQ.Node;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Status;

/// <summary>Load balancers and Kubernetes use only the status code.</summary>
public sealed class HealthCheckTests
{
    private static readonly NodeStatus Serving = new() { Phase = NodePhase.Member, Leader = new NodeId(2), IsCaughtUp = true };

    [Theory]
    [InlineData("GET")]
    [InlineData("HEAD")]
    [InlineData("OPTIONS")]
    public async Task A_node_is_ready_only_while_it_can_serve_requests(string method)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Status = Serving;
        (await Ask(service, new HttpMethod(method), "/healthz/ready")).Status.ShouldBe(200);

        service.Node.Status = Serving with { Leader = null, IsCaughtUp = false };

        Reply refused = await Ask(service, new HttpMethod(method), "/healthz/ready");
        (refused.Status, refused.Reason).ShouldBe((503, "no-leader"));
        (await Ask(service, new HttpMethod(method), "/healthz/live")).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData(NodePhase.Recovering, false, "not-ready")]
    [InlineData(NodePhase.Uninitialised, false, "no-leader")]
    [InlineData(NodePhase.AwaitingPromotion, true, "not-ready")]
    [InlineData(NodePhase.Removed, true, "not-a-member")]
    [InlineData(NodePhase.OlderCopy, true, "not-ready")]
    [InlineData(NodePhase.Stopping, true, "stopping")]
    [InlineData(NodePhase.Stopped, false, "stopping")]
    public void A_node_that_is_no_serving_member_says_why_it_is_not_ready(NodePhase phase, bool knowsLeader, string reason)
    {
        NodeStatus status = new() { Phase = phase, Leader = knowsLeader ? new NodeId(2) : null };

        Readiness.WhyNotReady(status, forwards: true, isStopping: false)!.Reason.Token.ShouldBe(reason);
    }

    [Theory]
    [InlineData(Role.Leader, null)]
    [InlineData(Role.Follower, "not-leader")]
    public void Where_followers_refuse_requests_only_the_leader_is_ready(Role role, string? reason)
    {
        Problem? refusal = Readiness.WhyNotReady(Serving with { Role = role }, forwards: false, isStopping: false);

        refusal?.Reason.Token.ShouldBe(reason);
        (refusal is null).ShouldBe(reason is null);
    }

    [Fact]
    public void A_node_that_hears_its_leader_is_not_ready_if_no_leader_hears_it()
    {
        NodeStatus status = Serving with { Permit = new ServingPermit(TimeProvider.System) };
        Readiness.WhyNotReady(status, forwards: true, isStopping: false).ShouldBeNull();

        status.Permit.End();

        Readiness.WhyNotReady(status, forwards: true, isStopping: false)!.Text.ShouldContain("cut off");
    }

    [Fact]
    public async Task A_node_that_is_about_to_stop_is_not_ready()
    {
        await using Service service = await Service.StartAsync();
        service.Node.Status = Serving;
        service.Connections.BeginDraining();

        (await service.Get("/healthz/ready")).Reason.ShouldBe("stopping");
    }

    [Fact]
    public async Task A_node_is_alive_also_when_clients_have_all_connections()
    {
        await using Service service = await Service.StartAsync(http: new HttpOptions { MaxConnections = 1 });
        using var idle = new TcpClient();
        await idle.ConnectAsync(service.Address, TestContext.Current.CancellationToken);
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        using var look = new PeriodicTimer(TimeSpan.FromMilliseconds(1));
        while (service.Connections.Count == 0)
        {
            await look.WaitForNextTickAsync(limit.Token);
        }

        (await RawRequest.SendAsync(service.Address, RawRequest.Bytes("GET /healthz/ready", []))).Status.ShouldBe(429);
        (await RawRequest.SendAsync(service.Address, RawRequest.Bytes("GET /healthz/live", []))).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_node_is_alive_while_silent_clients_keep_connecting()
    {
        await using Service service = await Service.StartAsync(http: new HttpOptions { MaxConnections = 1 });
        var silent = new List<TcpClient>();
        try
        {
            for (int round = 0; round < 5; round++)
            {
                for (int i = 0; i <= HttpLimits.MaxRefusedConnections; i++)
                {
                    silent.Add(new TcpClient());
                    await silent[^1].ConnectAsync(service.Address, TestContext.Current.CancellationToken);
                }

                (await RawRequest.SendAsync(service.Address, RawRequest.Bytes("GET /healthz/live", []))).Status.ShouldBe(200);
            }
        }
        finally
        {
            silent.ForEach(client => client.Dispose());
        }
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData((long)Readiness.MaxLagMs, true)]
    [InlineData(Readiness.MaxLagMs + 1L, false)]
    public void A_node_may_be_behind_for_a_moment_once_it_has_caught_up(long? behindMs, bool isReady)
    {
        var clock = new FakeTimeProvider();
        NodeStatus status = Serving with { IsCaughtUp = false, Clock = clock, CaughtUpAtMs = clock.NowMs() - behindMs };

        (Readiness.WhyNotReady(status, forwards: true, isStopping: false) is null).ShouldBe(isReady);
    }

    [Theory]
    [InlineData("/", "DELETE, GET, HEAD, OPTIONS, PATCH, POST, PUT")]
    [InlineData("/topic", "GET, HEAD, OPTIONS, PUT")]
    [InlineData("/v1/queues/orders", "DELETE, GET, HEAD, OPTIONS, PATCH, PUT")]
    [InlineData("/v1/queues/orders/receive", "OPTIONS, POST")]
    [InlineData("/message/orders", "GET, OPTIONS")]
    [InlineData("/status", "GET, HEAD, OPTIONS")]
    public async Task Options_names_the_methods_of_a_path(string path, string allowed)
    {
        await using Service service = await Service.StartAsync();

        Reply reply = await Ask(service, HttpMethod.Options, path);

        (reply.Status, reply.Header("Allow"), reply.Body).ShouldBe((204, allowed, ""));
        service.Node.Submitted.Count.ShouldBe(0);
    }

    [Fact]
    public async Task Options_of_an_unknown_path_is_404()
    {
        await using Service service = await Service.StartAsync();

        (await Ask(service, HttpMethod.Options, "/nothing-of-the-kind")).Status.ShouldBe(404);
    }

    private static Task<Reply> Ask(Service service, HttpMethod method, string path) =>
        service.Send(method, path, cancellation: TestContext.Current.CancellationToken);
}
