using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>A worker goes on while the disk refuses publishers, and never takes the space that consumers need.</summary>
public sealed class ResultAdmissionTests
{
    private const int InputBytes = 1_000;

    private TestCluster _cluster = null!;
    private TestNode _client = null!;
    private int _inputs;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_worker_with_smaller_results_empties_a_full_disk(int nodes)
    {
        Fill(nodes);

        while (_inputs > 0)
        {
            Settle accept = ReceiveInput();
            _cluster.Until(() => Work(accept, resultBytes: InputBytes / 10) || Rest());
        }

        _cluster.Until(() => Rest() || _cluster.Do(_client.Id, Ask.Publish("out", new byte[1])).IsComplete);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Larger_results_take_half_of_the_headroom_and_leave_the_rest_to_others(int nodes)
    {
        Fill(nodes);
        long headroom = TestNode.WalOptions.HeadroomBytes;

        int larger = 0;
        Settle accept = ReceiveInput();
        while (Work(accept, 2 * InputBytes))
        {
            larger++;
            accept = ReceiveInput();
            _cluster.Pass(20);
        }

        (larger * 2L * InputBytes).ShouldBeInRange(headroom / 16, headroom);
        Work(accept, resultBytes: InputBytes / 2).ShouldBeTrue();
        _cluster.Nodes.ShouldAllBe(node => node.Replica.Space.IsFull && node.Replica.Core.HasSpaceForEntries);
        QueueRequest declare = Ask.Create("replies");
        declare = declare with { User = "ada", Stores = declare.Stores.OfConnectedClient(declare.Encoded.Length) };
        _cluster.Do(_client.Id, declare).IsComplete.ShouldBeTrue();
    }

    private void Fill(int nodes)
    {
        _cluster = new TestCluster(seed: 31, nodes, options => options with { ExemptBytes = 4_000 });
        _cluster.StartAndElect();
        _client = nodes == 1 ? _cluster[1] : _cluster.Follower;
        _cluster.Do(_client.Id, Ask.Create("in"));
        _cluster.Do(_client.Id, Ask.Create("out"));
        Rest();
        foreach (TestNode node in _cluster.Nodes)
        {
            node.Disk.CapacityBytes = node.Disk.UsedBytes + (8 * TestNode.WalOptions.SegmentBytes);
        }

        // Compaction frees some space after the first refusals.
        for (int refusals = 0; refusals < 10;)
        {
            bool isStored = _cluster.Do(_client.Id, Ask.Publish("in", new byte[InputBytes])).IsComplete;
            _inputs += isStored ? 1 : 0;
            refusals = isStored ? 0 : refusals + 1;
            _cluster.Pass(isStored ? 0 : 500);
        }
    }

    private Settle ReceiveInput()
    {
        _inputs--;
        var receive = new Receive(QueueName.Of("in"), 1, LeaseMs: 3_600_000);

        // A test node accepts what it receives without a key.
        return _cluster.Do(_client.Id, QueueRequest.Of(receive, BitConverter.GetBytes(_inputs))).ToSettle(SettleOutcome.Accept);
    }

    private bool Work(Settle accept, int resultBytes)
    {
        var result = new Publish(MessageContent.For(QueueName.Of("out"), new byte[resultBytes]));
        var transaction = new Transaction([accept], [result]) { UsesHeadroom = true, IsPipelined = true };
        return _cluster.Do(_client.Id, QueueRequest.Of(transaction) with { User = "ada" }).IsComplete;
    }

    /// <returns>False, so that a condition can go on.</returns>
    private bool Rest()
    {
        _cluster.Nodes.ToList().ForEach(node => node.RestDisk());
        return false;
    }
}
