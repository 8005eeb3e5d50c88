using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node.Tests;

/// <summary>What a node can find out without a leader.</summary>
public sealed class PeerRpcChannelTests
{
    [Fact]
    public async Task A_node_gets_the_response_of_another_one_and_none_of_a_stopped_one()
    {
        await using var cluster = new NodeCluster(3);
        await cluster.StartAllAsync();
        cluster[2].Rpc.Responder = question => Task.FromResult<byte[]>([.. question.Span, 2]);

        (await AskAsync(cluster[1], 2, NodeCluster.Patience)).ShouldBe([7, 2]);
        (await AskAsync(cluster[1], 3, TimeSpan.FromMilliseconds(10))).ShouldBeEmpty();
        await cluster.StopAsync(2, handOver: false);
        (await AskAsync(cluster[1], 2, Timeout.InfiniteTimeSpan)).ShouldBeNull();
    }

    [Fact]
    public async Task A_question_ends_when_its_link_breaks()
    {
        await using var cluster = new NodeCluster(3);
        await cluster.StartAllAsync();
        Task<byte[]?> withoutResponse = AskAsync(cluster[1], 2, Timeout.InfiniteTimeSpan);

        await cluster.StopAsync(2, handOver: false);

        (await withoutResponse.WaitAsync(NodeCluster.Patience, TestContext.Current.CancellationToken)).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_question_from_outside_the_cluster_gets_no_response()
    {
        await using var cluster = new NodeCluster(3);
        await cluster.StartAllAsync();
        Task<byte[]> never = new TaskCompletionSource<byte[]>().Task;
        cluster[2].Rpc.Responder = question => question.IsEmpty ? never : Task.FromResult(question.ToArray());
        var foreign = new PeerRpcMessage(cluster[1].Status.Server, cluster[2].Status.Server, 1, IsResponse: false, default);

        // If the node handled these calls, it would have no room for the last call.
        for (int i = 0; i < 1_000; i++)
        {
            ((IPeerEvents)cluster[2]).OnMessage(ClusterId.None, foreign);
            ((IPeerEvents)cluster[2]).OnMessage(new ClusterId(UInt128.One), foreign);
        }

        (await AskAsync(cluster[1], 2, NodeCluster.Patience)).ShouldBe([7]);
    }

    [Fact]
    public async Task A_local_read_works_without_a_majority()
    {
        await using var cluster = new NodeCluster(3);
        await cluster.StartAllAsync();
        await cluster[1].SubmitAsync(Ask.Declare("orders"), CancellationToken.None);
        await cluster.StopAsync(2, handOver: false);
        await cluster.StopAsync(3, handOver: false);

        ReadResult<int> read = await cluster[1].ReadLocalAsync(queues => queues.QueueCount, CancellationToken.None);

        (read.Outcome, read.Value).ShouldBe((RequestOutcome.Replied, 1));
    }

    private static async Task<byte[]?> AskAsync(RaftNode from, uint node, TimeSpan timeout) =>
        (await from.Rpc.AskAsync(new NodeId(node), new byte[] { 7 }, timeout))?.ToArray();
}
