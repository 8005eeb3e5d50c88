using System.Text.Json;
using RaftMQ.Cli.Api;
using RaftMQ.Cli.Cluster;
using RaftMQ.Queues.Limits;
using RaftMQ.Server.Remote;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.VirtualHosts;

/// <summary><c>/v1/cluster/limits</c> and <c>raftmq cluster limits</c>: the limits of a running cluster.</summary>
public sealed class ClusterLimitTests
{
    private const string Path = "/v1/cluster/limits";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_limit_is_raised_and_holds_at_once()
    {
        await using Service service = await Service.StartAsync(new EngineLimits { MaxQueues = 1, MaxMessages = 5 });
        (await service.Send(HttpMethod.Put, "/topic", """{"topic":"one"}""", cancellation: Cancelled)).Status.ShouldBe(201);
        Reply refused = await service.Send(HttpMethod.Put, "/topic", """{"topic":"two"}""", cancellation: Cancelled);
        refused.Body.ShouldContain("raftmq cluster limits");

        Reply changed = await service.Send(HttpMethod.Patch, Path, """{"maxQueues":2}""", cancellation: Cancelled);

        changed.Status.ShouldBe(200);
        JsonElement limits = JsonElement.Parse(changed.Body);
        (limits.GetProperty("maxQueues").GetInt64(), limits.GetProperty("maxMessages").GetInt64()).ShouldBe((2, 5));
        (await service.Get(Path)).Body.ShouldBe(changed.Body);
        (await service.Send(HttpMethod.Put, "/topic", """{"topic":"two"}""", cancellation: Cancelled)).Status.ShouldBe(201);
    }

    [Theory]
    [InlineData("""{"maxQueues":0}""", "bad-value", "a whole number from 1 to 1000000")]
    [InlineData("""{"maxQueues":"5"}""", "wrong-type", "is a string. It must be a number")]
    [InlineData("""{"maxQueue":5}""", "unknown-field", "there is no field \\\"maxQueue\\\". The fields are maxQueues, ")]
    [InlineData("""{"maxBytes":5}""", "bad-limit", "limits.maxBytes: 5 is too small for one message of limits.maxMessageBytes, ")]
    [InlineData("""{"maxQueues":5,"maxQueues":6}""", "bad-json", "twice")]
    [InlineData("""{"maxQueues":""", "bad-json", "send {")]
    [InlineData("[]", "wrong-type", "the body is a list")]
    [InlineData("{}", "missing-field", "names no limit")]
    public async Task A_wrong_change_is_refused_and_changes_nothing(string body, string reason, string detail)
    {
        await using Service service = await Service.StartAsync();

        Reply reply = await service.Send(HttpMethod.Patch, Path, body, cancellation: Cancelled);

        (reply.Status, reply.Reason).ShouldBe((400, reason));
        reply.Body.ShouldContain(detail);
        service.Node.Submitted.Count.ShouldBe(0);
    }

    [Fact]
    public async Task An_uninitialised_node_has_no_cluster_limits()
    {
        await using Service service = await Service.StartAsync();
        service.Node.Status = new RaftMQ.Node.NodeStatus { Phase = RaftMQ.Node.NodePhase.Uninitialised };

        (await service.Get(Path)).Reason.ShouldBe("no-leader");
    }

    [Fact]
    public async Task The_command_changes_some_limits_and_shows_all()
    {
        await using Service service = await Service.StartAsync(new EngineLimits { MaxQueues = 1 });
        using var api = new CommandClient([new Uri($"http://{service.Address}")], CommandCredentials.None, _ => { });

        Dictionary<string, long> limits = (await api.ClusterLimitsAsync(new() { ["maxQueues"] = 2 }, Cancelled)).Value;

        limits["maxQueues"].ShouldBe(2);
        (await api.ClusterLimitsAsync([], Cancelled)).Value.ShouldBe(limits);
        ClusterText
            .Limits(limits)
            .ShouldStartWith(
                $"maxQueues               2{Environment.NewLine}maxMessageBytes         1MiB{Environment.NewLine}");
    }
}
