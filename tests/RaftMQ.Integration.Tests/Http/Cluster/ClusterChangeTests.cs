using System.Text.Json;
using RaftMQ.Broker.Cluster;
using RaftMQ.Consensus;
using RaftMQ.Node;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Cluster;

/// <summary><c>/v1/cluster</c>: HTTP requests become changes, and their results become HTTP responses.</summary>
public sealed class ClusterChangeTests
{
    private const string Addresses = """{"client": "10.0.0.4:8080", "peer": "10.0.0.4:7001"}""";
    private const string Path = "/v1/cluster/members/4";

    private static readonly Member Newcomer = new(new NodeId(4), 0, "10.0.0.4:7001", "10.0.0.4:8080");

    [Fact]
    public async Task Requests_become_changes()
    {
        await using Service service = await Service.StartAsync();
        service.Node.ChangeEnds = new ChangeResult(ChangeOutcome.Done, null, null);
        (string Method, string Path, string? Body)[] requests =
        [
            ("PUT", Path, Addresses),
            ("PUT", Path, """{"client": "10.0.0.4:8080", "peer": "10.0.0.4:7001", "replaces": 2}"""),
            ("PATCH", Path, Addresses),
            ("DELETE", Path, null),
            ("PUT", "/v1/cluster/leader", """{"node": 2}"""),
            ("PUT", "/v1/cluster/leader", null),
        ];
        foreach ((string method, string path, string? body) in requests)
        {
            Reply reply = await service.Send(
                new HttpMethod(method),
                path,
                body,
                cancellation: TestContext.Current.CancellationToken);
            (reply.Status, reply.Body).ShouldBe((200, "{}"));
        }

        service.Node.Changes.ShouldBe([
            new MemberAddition(Newcomer),
            new MemberReplacement(new NodeId(2), Newcomer),
            new MemberMove(new NodeId(4), "10.0.0.4:7001", "10.0.0.4:8080"),
            new MemberRemoval(new NodeId(4)),
            new LeadershipTransfer(new NodeId(2)),
            new LeadershipTransfer(null),
        ]);
    }

    [Theory]
    [InlineData("PUT", "/v1/cluster/members/0", Addresses, 400, "bad-member", "0 is not a node id")]
    [InlineData("DELETE", "/v1/cluster/members/four", null, 400, "bad-member", "four is not a node id")]
    [InlineData("PUT", Path, "", 400, "missing-field", "is missing. Send")]
    [InlineData("PUT", Path, """{"client": "10.0.0.4:8080"}""", 400, "missing-field", "is missing. Send")]
    [InlineData("PUT", Path, """{"client": "10.0.0.4:8080", "peer": "10.0.0.4"}""", 400, "bad-member", "has no port")]
    [InlineData(
        "PUT",
        Path,
        """{"client": "10.0.0.4:8080", "peer": "10.0.0.4:8080"}""",
        400,
        "bad-member",
        "cannot be both the client address and the peer address")]
    [InlineData(
        "PUT",
        Path,
        """{"client": "0.0.0.0:8080", "peer": "10.0.0.4:7001"}""",
        400,
        "bad-member",
        "nobody can reach a member at 0.0.0.0:8080")]
    [InlineData(
        "PATCH",
        Path,
        """{"client": "10.0.0.4:8080", "peer": "[0:0::0]:7001"}""",
        400,
        "bad-member",
        "nobody can reach a member at [0:0::0]:7001")]
    [InlineData("PUT", Path, """{"client": "10.0.0.4:8080", "pear": "10.0.0.4:7001"}""", 400, "unknown-field", "pear")]
    [InlineData("PUT", Path, """{"client": 5}""", 400, "wrong-type", "client\\\" is a number. It must be a string: {")]
    [InlineData("PUT", Path, """{"client":""", 400, "bad-json", "(line 1, byte 11). Send {")]
    [InlineData("PUT", Path, """{"client": "a:1", "client": "b:1"}""", 400, "bad-json", "is there twice")]
    [InlineData("PUT", Path, """{"client": "\ud800"}""", 400, "bad-json", "not valid Unicode")]
    [InlineData("PUT", Path, """{"\ud800": 5}""", 400, "bad-json", "not valid Unicode")]
    [InlineData(
        "PUT", Path, """{"client": "a:1", "peer": "a:2", "replaces": 0}""", 400, "bad-value",
        "replaces\\\" must be a whole number from 1 to 4294967295")]
    [InlineData(
        "PUT", Path, """{"client": "a:1", "peer": "a:2", "replaces": 4294967296}""", 400, "bad-value", "from 1 to 4294967295")]
    [InlineData("PUT", "/v1/cluster/leader", """{"node": 0}""", 400, "bad-value",
        "node\\\" must be a whole number from 1 to 4294967295")]
    [InlineData("PUT", "/v1/cluster/leader", """{"node": -1}""", 400, "bad-value", "from 1 to 4294967295")]
    [InlineData("PUT", "/v1/cluster/leader", """{"node": "2"}""", 400, "wrong-type", "it must be a number: {\\\"node\\\": 2}")]
    [InlineData("PUT", Path, "null", 400, "wrong-type", "null")]
    [InlineData(
        "PATCH",
        Path,
        """{"client": "10.0.0.4:8080", "peer": "10.0.0.4:7001", "replaces": 2}""",
        400,
        "unknown-field",
        "there is no field \\\"replaces\\\"")]
    [InlineData("PUT", "/v1/cluster/leader", Addresses, 400, "unknown-field", "the fields are node")]
    [InlineData("POST", Path, Addresses, 405, "method-not-allowed", "DELETE, OPTIONS, PATCH, PUT")]
    [InlineData("GET", "/v1/cluster/leader", null, 405, "method-not-allowed", "PUT")]
    [InlineData("DELETE", "/v1/cluster/members/4/5", null, 404, "not-found",
        "/v1/cluster/members/4/5. GET /v1/openapi.json describes all paths.")]
    public async Task An_invalid_change_is_refused_with_the_reason_and_does_not_reach_the_node(
        string method,
        string path,
        string? body,
        int status,
        string reason,
        string detail)
    {
        await using Service service = await Service.StartAsync();
        Reply reply = await service.Send(new HttpMethod(method), path, body, cancellation: TestContext.Current.CancellationToken);
        (reply.Status, reply.Reason).ShouldBe((status, reason));
        reply.Body.ShouldContain(detail);
        service.Node.Changes.ShouldBeEmpty();
    }

    [Fact]
    public async Task Outcomes_become_responses_and_a_follower_names_the_leader()
    {
        await using Service service = await Service.StartAsync();
        service.Node.ReportTwoMembers();
        (ChangeResult End, int Status, string? Reason)[] ends =
        [
            (new ChangeResult(ChangeOutcome.Refused, new LastVoter(new NodeId(4)), null), 409, "change-refused"),
            (new ChangeResult(ChangeOutcome.Busy, null, null), 503, "change-in-progress"),
            (new ChangeResult(ChangeOutcome.TooFewVoters, new MajorityUnreachable(2), null), 503, "too-few-voters"),
            (new ChangeResult(ChangeOutcome.OutcomeUnknown, null, null), 504, "outcome-unknown"),
            (new ChangeResult(ChangeOutcome.NotLeader, null, null), 503, "no-leader"),
            (new ChangeResult(ChangeOutcome.NotLeader, null, new NodeId(1)), 503, "no-leader"),
        ];
        foreach ((ChangeResult end, int status, string? reason) in ends)
        {
            service.Node.ChangeEnds = end;
            Reply reply = await service.Send(HttpMethod.Delete, Path, cancellation: TestContext.Current.CancellationToken);
            (reply.Status, reply.Reason).ShouldBe((status, reason));
            reply.Body.ShouldContain(end.Reason is { } refusal ? ChangeRefusalText.Describe(refusal) : "");
        }
    }

    [Fact]
    public async Task The_report_names_every_member_and_its_progress()
    {
        await using Service service = await Service.StartAsync();
        service.Node.ReportTwoMembers();
        Member learner = Newcomer with { Suffrage = Suffrage.Learner, Replaces = new NodeId(2) };
        service.Node.Status = service.Node.Status with
        {
            Membership = service.Node.Status.Membership!.WithLearner(learner),
            Followers =
            [
                new FollowerProgress(new NodeId(2), new LogIndex(39), null, 45_200, true, HasOlderCopy: true),
                new FollowerProgress(new NodeId(4), new LogIndex(17), 5_000, null, false),
            ],
            CommitIndex = new LogIndex(40),
            IsMembershipCommitted = true,
            ElectionTimeoutMs = 350,
            ClusterVersion = 3,
            Understands = new ClusterVersions(1, 4),
            UnderstoodByLinked = new Dictionary<NodeId, ClusterVersions> { [new NodeId(2)] = new(2, 3) },
        };
        Reply reply = await service.Get("/v1/cluster");
        reply.Status.ShouldBe(200);
        JsonElement report = JsonElement.Parse(reply.Body);
        report.GetProperty("cluster").GetString()!.Length.ShouldBe(32);
        (
            report.GetProperty("leader").GetInt32(),
            report.GetProperty("commitIndex").GetInt32(),
            report.GetProperty("joint").GetBoolean()).ShouldBe((1, 40, false));
        report.GetProperty("committed").GetBoolean().ShouldBeTrue();
        report.GetProperty("electionTimeoutMs").GetInt32().ShouldBe(350);
        report.GetProperty("clusterVersion").GetInt32().ShouldBe(3);
        report.GetProperty("waitingFor").ValueKind.ShouldBe(JsonValueKind.Null);
        report
            .GetProperty("members")
            .EnumerateArray()
            .Select(member => member.ToString())
            .ShouldBe([
                """{"node":1,"client":"127.0.0.1:8081","peer":"127.0.0.1:7001","suffrage":"voter","standby":false"""
                + ""","otherCluster":null,"lagMs":null,"lacksMemory":null,"replaces":null"""
                + ""","matchIndex":null,"newestClusterVersion":4,"snapshotBytes":null,"snapshotTotalBytes":null"""
                + ""","silentMs":null,"acceptsPublishes":true"""
                + ""","olderCopy":null,"otherHistory":null}""",
                """{"node":2,"client":"127.0.0.1:8082","peer":"127.0.0.1:7002","suffrage":"voter","standby":false"""
                + ""","otherCluster":null,"lagMs":null,"lacksMemory":null,"replaces":null"""
                + ""","matchIndex":39,"newestClusterVersion":3,"snapshotBytes":null,"snapshotTotalBytes":null"""
                + ""","silentMs":45200,"acceptsPublishes":true"""
                + ""","olderCopy":true,"otherHistory":null}""",
                """{"node":4,"client":"10.0.0.4:8080","peer":"10.0.0.4:7001","suffrage":"learner","standby":false"""
                + ""","otherCluster":null,"lagMs":null,"lacksMemory":null,"replaces":2,"matchIndex":17"""
                + ""","newestClusterVersion":null,"snapshotBytes":5000,"snapshotTotalBytes":null"""
                + ""","silentMs":null,"acceptsPublishes":false"""
                + ""","olderCopy":false,"otherHistory":null}""",
            ]);
    }
}
