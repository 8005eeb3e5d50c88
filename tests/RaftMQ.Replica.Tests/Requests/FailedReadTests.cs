using System.Buffers;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>An exception in a read fails its request, and the node goes on.</summary>
public sealed class FailedReadTests
{
    private readonly TestCluster _cluster = new(seed: 93, nodes: 3);
    private readonly InvalidOperationException _bug = new("a bug in a read");
    private readonly TestNode _node;

    public FailedReadTests()
    {
        _cluster.StartAndElect();
        _node = _cluster.Follower;
        _cluster.Do(_node.Id, Ask.Create("orders"));
    }

    [Theory]
    [InlineData(ReadConsistency.Local)]
    [InlineData(ReadConsistency.Linearizable)]
    public void A_read_that_throws_fails_alone(ReadConsistency consistency)
    {
        var read = new PendingRead<int>(_ => throw _bug) { Consistency = consistency };
        var messages = new PendingMessages(_ => throw _bug, consistency);

        _node.Handle(new RequestInput(read));
        _node.Handle(new RequestInput(messages));
        _cluster.Until(() => read.HasEnded && messages.HasEnded);

        (read.Result.Outcome, messages.Result.Outcome).ShouldBe((RequestOutcome.ReadFailed, RequestOutcome.ReadFailed));
        ShouldReportOnceAndGoOn();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_long_poll_whose_look_at_the_queue_throws_fails_alone(bool throwsAtArrival)
    {
        using var name = new BreakableName();
        QueueRequest request = QueueRequest.Of(new Receive(new QueueName(name.Memory), 1, 1_000)) with { WaitMs = 10_000 };

        name.Error = throwsAtArrival ? _bug : null;
        PendingOperation poll = _node.Submit(request);
        name.Error = _bug;
        _cluster.Until(() => poll.HasEnded);

        poll.Result.Outcome.ShouldBe(RequestOutcome.ReadFailed);
        ShouldReportOnceAndGoOn();
    }

    private void ShouldReportOnceAndGoOn()
    {
        // No deadline of the failed request is left.
        _cluster.Pass(1_500);
        _node.Reports.OfType<ReadFailed>().ShouldHaveSingleItem().Error.ShouldBe(_bug);
        _cluster.Do(_node.Id, Ask.Publish("orders", "m"u8)).IsDone().ShouldBeTrue();
    }

    private sealed class BreakableName : MemoryManager<byte>
    {
        private readonly byte[] _bytes = Ask.Bytes("orders");

        public Exception? Error { get; set; }

        public override Span<byte> GetSpan() => Error is null ? _bytes : throw Error;

        public override MemoryHandle Pin(int elementIndex = 0) => throw new NotSupportedException();

        public override void Unpin()
        {
        }

        protected override void Dispose(bool disposing)
        {
        }
    }
}
