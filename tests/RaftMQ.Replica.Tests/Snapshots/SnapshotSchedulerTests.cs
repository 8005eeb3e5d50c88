using RaftMQ.Queues.Consumers;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Requests;
using RaftMQ.Replica.Snapshots;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Snapshots;

/// <summary>When a snapshot is taken.</summary>
public sealed class SnapshotSchedulerTests
{
    private const int SnapshotLogBytes = 40_000;

    private readonly SingleNode _node = new(SingleNode.Options with { SnapshotLogBytes = SnapshotLogBytes });
    private readonly DiskCapacity _capacity;
    private readonly ContentLoader _contents;
    private readonly SnapshotScheduler _snapshots;

    public SnapshotSchedulerTests()
    {
        _capacity = new DiskCapacity(_node.Context);
        _contents = new ContentLoader(_node.Context);
        _snapshots = new SnapshotScheduler(_node.Context, _capacity, _contents);
        _snapshots.OnApplied(_node.FirstEntry);
        Apply(Ask.Create("orders"));
    }

    [Fact]
    public void A_small_queue_is_saved_after_a_quarter_of_the_configured_log()
    {
        for (int logged = 0; logged < (SnapshotLogBytes / 4) - 2_000; logged += 1_300)
        {
            PublishAndPop();
        }

        Saves().ShouldBeEmpty();
        while (Saves().Count == 0)
        {
            PublishAndPop();
            _node.Context.Applied.Index.Value.ShouldBeLessThan(30UL);
        }

        SnapshotSave save = Saves().ShouldHaveSingleItem();
        save.Metadata.Last.ShouldBe(_node.Context.Applied);
        save.Metadata.Configurations.ShouldBe([_node.FirstEntry]);
        save.FreesSpace.ShouldBeFalse();
    }

    [Fact]
    public void A_large_backlog_is_saved_less_often_but_after_four_times_the_configured_log()
    {
        for (int i = 0; i < 500; i++)
        {
            Apply(Ask.Publish("orders", new byte[1_000]));
        }

        Save();
        _snapshots.OnSaved(new SnapshotSavedInput(4_000));
        int published = 0;
        for (; Saves().Count == 1 && published < 500; published++)
        {
            Apply(Ask.Publish("orders", new byte[1_000]));
            _snapshots.Update(isWanted: false);
        }

        (published * 1_000).ShouldBeInRange(3 * SnapshotLogBytes, 4 * SnapshotLogBytes);
    }

    [Fact]
    public void A_gigabyte_of_large_messages_beside_ten_thousand_queues_causes_at_most_fifteen_snapshots()
    {
        var node = new SingleNode(SingleNode.Options with { SnapshotLogBytes = ReplicaOptions.Default.SnapshotLogBytes });
        var snapshots = new SnapshotScheduler(node.Context, new DiskCapacity(node.Context), new ContentLoader(node.Context));
        snapshots.OnApplied(node.FirstEntry);
        for (int queue = 0; queue < 10_000; queue++)
        {
            snapshots.OnApplied(node.Apply(Ask.Create($"q{queue}")));
        }

        // The scheduler sees only the size of an entry, so one entry stands for all.
        var large = node.Apply(Ask.Publish("q0", new byte[64 * 1024]));
        int saved = 0;
        for (int i = 0; i < 16 * 1024; i++)
        {
            node.Apply(Ask.Pop("q1"));
            snapshots.OnApplied(large);
            snapshots.Update(isWanted: false);
            if (node.Work.OfType<SnapshotSave>().Skip(saved).FirstOrDefault() is { } save)
            {
                saved++;
                snapshots.OnSaved(new SnapshotSavedInput(save.State.Encode(1 << 20).Sum(chunk => (long)chunk.Length)));
            }
        }

        saved.ShouldBeInRange(4, 15);
    }

    [Fact]
    public void The_next_snapshot_waits_until_the_one_before_is_saved()
    {
        Save();
        PublishAndPop();
        _snapshots.Update(isWanted: true);
        Saves().Count.ShouldBe(1);

        _snapshots.OnSaved(new SnapshotSavedInput(1_000));
        _snapshots.Update(isWanted: true);

        Saves().Count.ShouldBe(2);
    }

    [Fact]
    public void No_snapshot_is_taken_while_a_client_waits_for_the_body_of_an_older_message()
    {
        var message = new Delivery(0, 0, 0, default);
        var receive = new PendingOperation(Ask.Pop("orders")) { Received = [message] };
        _contents.TryLoad(receive).ShouldBeNull("it must be read from disk");
        Save();
        Saves().ShouldBeEmpty();

        _contents.LoadNext();
        Save();
        Saves().ShouldHaveSingleItem();
    }

    [Fact]
    public void A_snapshot_on_a_full_disk_replaces_no_older_one_while_a_message_must_still_be_read()
    {
        var receive = new PendingOperation(Ask.Pop("orders"))
        {
            Received = [new Delivery(0, 0, 0, default)],
            Applied = (default, _node.Context.Applied.Index),
        };
        _contents.TryLoad(receive).ShouldBeNull();
        _capacity.OnDiskSpace(new DiskSpaceInput(WalSpace.ReserveOnly, 0));

        _snapshots.Update(isWanted: false);

        Saves().ShouldHaveSingleItem().FreesSpace.ShouldBeFalse();
    }

    [Fact]
    public void A_snapshot_on_a_full_disk_replaces_all_older_ones_and_is_not_repeated_at_once()
    {
        _capacity.OnDiskSpace(new DiskSpaceInput(WalSpace.ReserveOnly, 0));
        _snapshots.Update(isWanted: false);
        Saves().ShouldHaveSingleItem().FreesSpace.ShouldBeTrue();

        _snapshots.OnSaved(new SnapshotSavedInput(1_000));
        PublishAndPop();
        Saves().Count.ShouldBe(1);

        _node.Pass(1_000);
        _snapshots.Update(isWanted: false);
        Saves().Count.ShouldBe(2);
    }

    [Fact]
    public void A_full_disk_drops_the_older_snapshot_while_a_truncation_prevents_a_new_one()
    {
        Save();
        _snapshots.OnSaved(new SnapshotSavedInput(1_000));
        PublishAndPop();
        _snapshots.Update(isWanted: true, isTruncating: true);
        _node.Work.OfType<OlderSnapshotDropped>().ShouldBeEmpty();

        _capacity.OnDiskSpace(new DiskSpaceInput(WalSpace.Exhausted, 0));
        _snapshots.Update(isWanted: true, isTruncating: true);

        Saves().ShouldHaveSingleItem();
        _node.Work.OfType<OlderSnapshotDropped>().ShouldHaveSingleItem();
    }

    private void Save() => _snapshots.Update(isWanted: true);

    private void PublishAndPop()
    {
        Apply(Ask.Publish("orders", new byte[1_000]));
        Apply(Ask.Pop("orders"));
        Apply(Ask.Accept(_node.Results.Deliveries));
        _snapshots.Update(isWanted: false);
    }

    private void Apply(QueueRequest request) => _snapshots.OnApplied(_node.Apply(request));

    private List<SnapshotSave> Saves() => [.. _node.Work.OfType<SnapshotSave>()];
}
