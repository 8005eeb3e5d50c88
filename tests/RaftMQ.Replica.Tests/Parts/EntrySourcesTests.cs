using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Batches;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Parts;

/// <summary>What a leader puts into the log first.</summary>
public sealed class EntrySourcesTests
{
    [Fact]
    public void Time_is_advanced_before_requests_can_fill_the_log()
    {
        var node = new SingleNode();
        var delayed = new Publish(MessageContent.For(QueueName.Of("orders"), default)) { DelayMs = 1 };
        node.Apply(Ask.Create("orders"), QueueRequest.Of(delayed));
        var sources = new EntrySources(
            node.Context, new DiskCapacity(node.Context), new PeerDirectory(node.Context), new ContentLoader(node.Context));
        sources.Update();
        LogIndex last = node.Context.Core.Log.Last.Index;

        node.Pass(node.Context.ElectionTimeoutMs);
        sources.Own.Add(new PendingOperation(Ask.Publish("orders", "next"u8)));
        sources.OnTick();
        sources.Update();

        node.Context.Core.Log.TryGet(last.Next, out LogEntry first).ShouldBeTrue();
        first.Payload.ToArray().ShouldBe(BatchWriter.Alone(default(AdvanceTime)));
        node.Context.Core.Log.Last.Index.ShouldBeGreaterThan(last.Next);
    }
}
