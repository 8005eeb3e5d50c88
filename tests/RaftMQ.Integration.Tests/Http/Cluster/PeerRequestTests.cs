using System.Text;
using RaftMQ.Contracts;
using RaftMQ.Monitoring.Clients;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Cluster;

/// <summary>Requests for which a node queries another node.</summary>
public sealed class PeerRequestTests
{
    private const string Addresses = """ "client":"127.0.0.1:8083","peer":"127.0.0.1:7003" """;

    [Fact]
    public async Task A_follower_passes_each_change_on_to_the_leader()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        Service follower = nodes.Follower;
        nodes.Leader.Node.ChangeEnds = new ChangeResult(ChangeOutcome.Done, null, null);

        Reply[] replies =
        [
            await follower.Put("/v1/cluster/leader", "{}"),
            await follower.Put("/v1/cluster/leader", """{"node":2}"""),
            await follower.Put("/v1/cluster/members/3", $"{{{Addresses}}}"),
            await follower.Put("/v1/cluster/members/3", $"{{{Addresses},\"replaces\":2}}"),
            await follower.Patch("/v1/cluster/members/3", $"{{{Addresses}}}"),
            await follower.Delete("/v1/cluster/members/3"),
        ];

        replies.ShouldAllBe(reply => reply.Status == 200);
        nodes.Leader.Node.Changes.ShouldBe(follower.Node.Changes);
        nodes.Leader.Node.ChangeEnds = new ChangeResult(ChangeOutcome.Busy, null, null);
        (await follower.Delete("/v1/cluster/members/3")).Reason.ShouldBe(Reason.ChangeInProgress.Token);
    }

    [Fact]
    public async Task A_node_that_does_not_respond_is_named_and_outcomes_are_unknown()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        (await nodes.Follower.Delete("/v1/connections/1-5-0")).Reason.ShouldBe(Reason.NoSuchConnection.Token);

        nodes.Follower.Broker.Peers.Send = (_, _, _) => Task.FromResult<ReadOnlyMemory<byte>?>(ReadOnlyMemory<byte>.Empty);

        (await nodes.Follower.Get("/v1/connections")).ShouldRespond(200, """{"connections":[],"total":0,"unreachable":[1]}""");
        (await nodes.Follower.Delete("/v1/connections/1-5-0")).ShouldBeProblem(Reason.OutcomeUnknown, "node 1");
        (await nodes.Follower.Delete("/v1/cluster/members/3")).Reason.ShouldBe(Reason.OutcomeUnknown.Token);
    }

    [Fact]
    public async Task A_change_that_was_not_sent_is_refused()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Follower.Broker.Peers.Send = (_, _, _) => Task.FromResult<ReadOnlyMemory<byte>?>(null);

        (await nodes.Follower.Delete("/v1/cluster/members/3")).Reason.ShouldBe(Reason.NoLeader.Token);
    }

    [Fact]
    public async Task A_user_has_sixteen_lists_of_connections_under_way_at_most()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        var response = new TaskCompletionSource<ReadOnlyMemory<byte>?>();
        int asked = 0;
        nodes.Follower.Broker.Peers.Send = (_, _, _) =>
        {
            Interlocked.Increment(ref asked);
            return response.Task;
        };
        ClusterClients clients = nodes.Follower.Monitor.Clients;

        Task<ClientList>[] lists = [.. Enumerable.Range(0, 20).Select(_ => clients.InTurnAsync(
            "anna", all => all.ListAsync(new(ClientDepth.Summaries), new PlainConnection(default)), CancellationToken.None))];

        asked.ShouldBe(16);
        response.SetResult(null);
        (await Task.WhenAll(lists)).ShouldAllBe(list => list.Unreachable.Single() == 1);
    }

    [Theory]
    [InlineData("")]
    [InlineData("change no JSON")]
    [InlineData("change null")]
    [InlineData("ofALaterVersion {}")]
    [InlineData("""clients {"from":null}""")]
    [InlineData("""count {"key":{}}""")]
    [InlineData("""change {"kind":"remove","node":0}""")]
    [InlineData("""change {"kind":"add","node":3,"client":"no port","peer":"a:1"}""")]
    public async Task A_wrong_question_changes_nothing_and_gets_an_empty_response(string question)
    {
        await using Service service = await Service.StartAsync();

        byte[] response = await service.Broker.Peers.RespondAsync(Encoding.UTF8.GetBytes(question));

        response.ShouldBeEmpty();
        service.Node.Changes.ShouldBeEmpty();
    }
}
