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
}
