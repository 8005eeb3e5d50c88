using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Streams;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Disk;

/// <summary>A restored cluster repeats no name that a client may have kept (src/RaftMQ.Broker/README.md#restored-ids).</summary>
public sealed class BackupRestoreTests
{
    private const long DateMs = 1_800_000_000_000;

    private readonly TestCluster _cluster = new(seed: 97, nodes: 1);

    private TestNode Node => _cluster[1];

    [Theory]
    [InlineData(0L)]
    [InlineData(DateMs)]
    [InlineData(Message.MaxTimeMs)]
    public void A_restore_repeats_no_name_of_the_old_cluster_whatever_the_clock_shows(long dateMs)
    {
        ReadOnlyMemory<byte>[] backup = BackUp();
        string[] lost = UseCluster();

        Restore(backup, dateMs);

        UseCluster().Intersect(lost).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Two_restores_of_one_backup_have_different_names_and_the_later_one_has_higher_offsets(bool wasRestored)
    {
        ReadOnlyMemory<byte>[] backup = BackUp();
        if (wasRestored)
        {
            Restore(backup, DateMs - 1_000);
            backup = ReadFolder();
        }

        Restore(backup, DateMs);
        (string[] first, long end) = (UseCluster(), Events.NextOffset);

        Restore(backup, DateMs + 1_000);

        UseCluster().Intersect(first).ShouldBeEmpty();
        Events.Read(end, maxMessages: 100, maxBytes: 1_000).Length.ShouldBe(3);
        Events.Read(0, maxMessages: 100, maxBytes: 1_000).Length.ShouldBe(4);
    }

    private StreamView Events => Node.Replica.Machine.FindStream(QueueName.Of("events"))!.Value;

    private ReadOnlyMemory<byte>[] BackUp()
    {
        _cluster.StartAndElect();
        _cluster.Do(1, Ask.Create("jobs"));
        _cluster.Do(1, QueueRequest.Of(new DeclareQueue(QueueName.Of("events"), EffectiveSettings.DefaultsOf(QueueType.Stream))));
        _cluster.Do(1, Ask.Publish("events", "saved"u8));
        return ReadFolder();
    }

    private ReadOnlyMemory<byte>[] ReadFolder()
    {
        Node.Kill();
        using ReplicaFolder folder = ReplicaFolder.Open(Node.Disk, new NodeId(1), TestNode.WalOptions, _cluster.DrawId, null);
        return [.. MinorityRecovery.Read(folder, null)!.Pieces];
    }

    private void Restore(ReadOnlyMemory<byte>[] backup, long dateMs)
    {
        Node.Kill();
        Node.Wipe();
        BackupRestore.Fill(Node.Disk, backup, TestCluster.MemberOf(1), TestNode.WalOptions, _cluster.DrawId, dateMs);
    }

    /// <summary>Starts the node, creates objects, and returns the names that they get.</summary>
    private string[] UseCluster()
    {
        _cluster.StartAndElect();
        List<string> names = [$"queue {_cluster.Do(1, Ask.Create("new")).Reply.Declared.Id}"];
        var bind = new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of("new"), default);
        names.Add($"binding {_cluster.Do(1, QueueRequest.Of(bind)).Reply.Changed.Id}");
        names.Add($"secret {Node.Replica.Secret!.Value.Value}");
        for (int i = 0; i < 3; i++)
        {
            names.Add($"offset {Events.NextOffset}");
            _cluster.Do(1, Ask.Publish("events", "new"u8));
            _cluster.Do(1, Ask.Publish("jobs", "new"u8));
        }

        return [.. names, .. Node.Replica.Machine.Messages(QueueName.Of("jobs"))
            .SelectMany(stored => (string[])[$"id {stored.Message.Entry}", $"handle {stored.Position}"])];
    }
}
