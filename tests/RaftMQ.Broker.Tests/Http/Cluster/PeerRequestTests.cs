using System.Text;
using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Http.Tests.Cluster;

/// <summary>Requests for which a node queries another node.</summary>
public sealed class PeerRequestTests
{
    private const string Addresses = """ "client":"127.0.0.1:8083","peer":"127.0.0.1:7003" """;

    [Fact]
    public async Task A_follower_passes_each_change_on_to_the_leader_if_it_is_asked_to()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        Service follower = nodes.Follower;
        nodes.Leader.Node.ChangeEnds = new ChangeResult(ChangeOutcome.Done, null, null);

        Reply[] replies =
        [
            await follower.Put("/v1/cluster/leader?forward=true", "{}"),
            await follower.Put("/v1/cluster/leader?forward=true", """{"node":2}"""),
            await follower.Put("/v1/cluster/members/3?forward=true", $"{{{Addresses}}}"),
            await follower.Put("/v1/cluster/members/3?forward=true", $"{{{Addresses},\"replaces\":2}}"),
            await follower.Patch("/v1/cluster/members/3?forward=true", $"{{{Addresses}}}"),
            await follower.Delete("/v1/cluster/members/3?forward=true"),
        ];

        replies.ShouldAllBe(reply => reply.Status == 200);
        nodes.Leader.Node.Changes.ShouldBe(follower.Node.Changes);
        (await follower.Delete("/v1/cluster/members/3")).Status.ShouldBe(307);
        nodes.Leader.Node.ChangeEnds = new ChangeResult(ChangeOutcome.Busy, null, null);
        (await follower.Delete("/v1/cluster/members/3?forward=true")).Reason.ShouldBe(Reason.ChangeUnderWay.Token);
    }

    [Fact]
    public async Task A_node_that_does_not_respond_is_named_and_outcomes_are_unknown()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        (await nodes.Follower.Delete("/v1/connections/1-5-0")).Reason.ShouldBe(Reason.NoSuchConnection.Token);

        nodes.Follower.Broker.Peers.Connect((_, _, _) => Task.FromResult<ReadOnlyMemory<byte>?>(ReadOnlyMemory<byte>.Empty));

        (await nodes.Follower.Get("/v1/connections")).ShouldRespond(200, """{"connections":[],"total":0,"unreachable":[1]}""");
        (await nodes.Follower.Delete("/v1/connections/1-5-0")).ShouldBeProblem(Reason.OutcomeUnknown, "node 1");
        (await nodes.Follower.Delete("/v1/cluster/members/3?forward=true")).Reason.ShouldBe(Reason.OutcomeUnknown.Token);
    }

    [Fact]
    public async Task A_change_that_was_not_sent_is_refused()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Follower.Broker.Peers.Connect((_, _, _) => Task.FromResult<ReadOnlyMemory<byte>?>(null));

        (await nodes.Follower.Delete("/v1/cluster/members/3?forward=true")).Reason.ShouldBe(Reason.NoLeader.Token);
    }

    [Fact]
    public async Task A_node_makes_two_lists_of_connections_at_a_time()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        var response = new TaskCompletionSource<ReadOnlyMemory<byte>?>();
        nodes.Follower.Broker.Peers.Connect((_, _, _) => response.Task);
        Task<Reply>[] lists = [.. Enumerable.Range(0, 3).Select(_ => nodes.Follower.Get("/v1/connections"))];

        await nodes.Follower.Cluster.Clock.AdvanceUntilAsync(Task.WhenAny(lists), TimeSpan.FromMilliseconds(200));
        response.SetResult(null);

        (await Task.WhenAll(lists)).Select(reply => reply.Status).Order().ShouldBe([200, 200, 429]);
        (await nodes.Follower.Get("/v1/connections")).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("no JSON")]
    [InlineData("""{"ofALaterVersion":1}""")]
    [InlineData("""{"connections":{"limit":1}}""")]
    [InlineData("""{"change":{"kind":"remove","node":0}}""")]
    [InlineData("""{"change":{"kind":"add","node":3,"client":"no port","peer":"a:1"}}""")]
    public async Task A_wrong_question_changes_nothing_and_gets_an_empty_response(string question)
    {
        await using Service service = await Service.StartAsync();

        byte[] response = await service.Broker.Peers.RespondAsync(Encoding.UTF8.GetBytes(question));

        JsonElement.Parse(response).EnumerateObject().Select(field => field.Value.ValueKind).Distinct()
            .ShouldBe([JsonValueKind.Null]);
        service.Node.Changes.ShouldBeEmpty();
    }
}
