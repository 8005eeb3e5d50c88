using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>The publishes of an AMQP channel wait for a slow cluster.</summary>
public sealed class PublishFenceTests
{
    [Theory]
    [InlineData(true, RequestOutcome.Replied)]
    [InlineData(false, RequestOutcome.OutcomeUnknown)]
    public void Only_a_publish_of_a_chain_outlasts_its_deadline_while_earlier_batches_are_applied(
        bool isChained, RequestOutcome outcome)
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        cluster.StartAndElect();
        TestNode follower = cluster.Follower;
        cluster.Do(follower.Id, Ask.Create("orders"));

        // The leader gets one more batch every two seconds.
        long began = cluster.NowMs;
        cluster.Changes = message => message is BatchMessage(_, _, var entry)
            && (long)Batch.ReadHeader(entry.Span).Number > (cluster.NowMs - began) / 2_000 ? [] : [message];
        PublishFence? chain = isChained ? new PublishFence(0) : null;
        PendingOperation last = null!;
        for (int i = 0; i < 8; i++)
        {
            last = follower.Submit(Ask.Publish("orders", "m"u8) with { Fence = chain });
            follower.EndTurn();
        }

        cluster.Until(() => last.HasEnded);

        last.Result.Outcome.ShouldBe(outcome);
    }

    [Fact]
    public void A_settlement_is_not_sent_after_the_node_has_given_up_the_publish_before_it()
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        cluster.StartAndElect();
        TestNode follower = cluster.Follower;
        cluster.Isolate(follower.Id);
        cluster.Until(() => follower.Replica.Core.Leader is null);
        var fence = new PublishFence(0, id: 1);
        PendingOperation result = follower.Submit(Ask.Publish("orders", "m"u8) with { Fence = fence });
        long began = cluster.NowMs;
        cluster.Until(() => cluster.NowMs >= began + 4_000);
        PendingOperation acknowledgement =
            follower.Submit(QueueRequest.Of(new Settle(1, SettleOutcome.Accept, ReceiptList.Of([new(1, 1)])), behind: fence));

        cluster.Until(() => result.HasEnded);
        cluster.Heal();
        cluster.Until(() => acknowledgement.HasEnded);

        (result.Result.Outcome, acknowledgement.Result.Outcome).ShouldBe((RequestOutcome.NoLeader, RequestOutcome.NotReady));
    }
}
