using RaftMQ.Queues.Consumers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>A request that nobody waits for shares the log entry of the next request.</summary>
public sealed class LingerTests
{
    private readonly TestCluster _cluster = new(seed: 1, nodes: 3, options => options with { LingerMilliseconds = 200 });
    private readonly ulong _lastIndex;
    private readonly SettleRequest _return;
    private readonly PendingOperation _lingering;

    public LingerTests()
    {
        _cluster.StartAndElect();
        _cluster.Do(2, Ask.Create("orders"));
        _cluster.Do(2, Ask.Publish("orders", "first"u8));
        OperationResult received = _cluster.Do(2, Ask.Pop("orders", "with a key, so that the test settles it"));
        _return = QueueRequest.Of(received.ToSettle(SettleOutcome.Unseen)) with { MayLinger = true };
        _lastIndex = LastIndex;
        _lingering = _cluster.Submit(2, _return);
        _cluster.Pass(ticks: 10);
    }

    private ulong LastIndex => _cluster.Leader!.Replica.Core.Log.Last.Index.Value;

    [Fact]
    public void The_next_request_takes_it_along_and_does_not_overtake_it()
    {
        OperationResult next = _cluster.Do(2, Ask.Pop("orders", "with a key, so that it is no read"));

        _lingering.Result.IsDone().ShouldBeTrue();
        LastIndex.ShouldBe(_lastIndex + 1);
        next.Text().ShouldBe("first");
    }

    [Fact]
    public void It_leaves_alone_when_its_time_is_over_although_others_keep_arriving()
    {
        LastIndex.ShouldBe(_lastIndex);

        _cluster.Submit(2, _return);
        _cluster.Pass(ticks: 12);

        _lingering.Result.IsDone().ShouldBeTrue();
    }

    [Fact]
    public void A_read_ends_the_wait()
    {
        _cluster[2].AskQueues();
        _cluster.Settle();

        _lingering.Result.IsDone().ShouldBeTrue();
    }
}
