using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Streams;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>Readers that wait at the end of a stream, or for the disk.</summary>
public sealed class StreamPollsTests
{
    private readonly TestCluster _cluster =
        new(seed: 92, nodes: 3, options => options with { Raft = options.Raft with { TailBytes = 0 } });

    private readonly uint _stream;

    public StreamPollsTests()
    {
        _cluster.StartAndElect();
        var declare = new DeclareQueue(QueueName.Of("s"), EffectiveSettings.DefaultsOf(QueueType.Stream));
        _stream = _cluster.Do(1, QueueRequest.Of(declare)).Reply.Declared.Id;
        _cluster.Do(1, Ask.Publish("s", "first"u8));
        _cluster.Pass(10);
    }

    [Fact]
    public void A_message_wakes_all_readers_on_all_nodes_without_a_heartbeat()
    {
        PendingStreamPoll[] polls = [Wait(1), Wait(2), Wait(2), Wait(3)];
        _cluster.Do(1, QueueRequest.Of(new StoreOffset(QueueName.Of("s"), Utf8Text.Of("r"), 1)));
        _cluster.Pass(10);
        polls.ShouldAllBe(poll => !poll.HasEnded);

        _cluster.Submit(1, Ask.Publish("s", "second"u8));
        _cluster.Settle();

        polls.ShouldAllBe(poll => poll.HasEnded && poll.Result == RequestOutcome.Replied);
    }

    [Fact]
    public void A_reader_that_has_missed_a_message_does_not_wait() => Wait(2, nextOffset: 0).HasEnded.ShouldBeTrue();

    [Fact]
    public void A_wait_ends_with_its_time_with_its_client_and_when_the_node_is_cut_off()
    {
        TestNode node = _cluster.Follower;
        PendingStreamPoll[] polls = [Wait(node.Id, waitMs: 100), Wait(node.Id), Wait(node.Id)];

        node.Handle(new RequestGoneInput(polls[1]));
        _cluster.Isolate(node.Id);
        _cluster.Until(() => polls[2].HasEnded);

        polls.Select(poll => poll.Result).ShouldBe([RequestOutcome.Replied, RequestOutcome.Cancelled, RequestOutcome.NoLeader]);
    }

    [Fact]
    public void A_delivery_of_a_queue_waits_for_at_most_two_replays()
    {
        TestNode node = _cluster[1];
        PendingMessages[] reads = [.. Enumerable.Range(0, 10).Select(i => new PendingMessages(
            state => [state.FindStream(_stream)!.Value.Read(0, 1, 0)[0] with { QueueType = i < 9 ? QueueType.Stream : default }],
            ReadConsistency.Local))];
        node.DiskIsHeld = true;
        Array.ForEach(reads, read => node.Handle(new RequestInput(read)));
        _cluster.Settle();

        node.DoDiskWork();

        Enumerable.Range(0, 10).Where(i => reads[i].HasEnded).ShouldBe([0, 1, 9]);
        node.DiskIsHeld = false;
        _cluster.Until(() => Array.TrueForAll(reads, read => read.HasEnded && read.Result.Value is [_]));
    }

    private PendingStreamPoll Wait(uint node, long nextOffset = 1, int waitMs = int.MaxValue)
    {
        var poll = new PendingStreamPoll(_stream, nextOffset, waitMs);
        _cluster[node].Handle(new RequestInput(poll));
        return poll;
    }
}
