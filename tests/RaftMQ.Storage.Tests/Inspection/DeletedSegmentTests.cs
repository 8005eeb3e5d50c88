using RaftMQ.Consensus;
using RaftMQ.Storage.Inspection;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Inspection;

/// <summary>A log whose first segments were deleted is valid if a snapshot contains their entries.</summary>
public sealed class DeletedSegmentTests
{
    private const string Lost = "durable entries are lost";

    [Fact]
    public void A_log_after_a_snapshot_is_valid_and_the_snapshot_shows_cluster_and_members()
    {
        Folder folder = Later(snapshotUpTo: 40);

        FolderInspection found = folder.Inspect();

        found.Findings.ShouldBeEmpty();
        (found.Log.First.Index, found.Log.Last.Index).ShouldBe((found.Log.BeginsAfter.Next, new LogIndex(61)));
        found.Log.BeginsAfter.Value.ShouldBeInRange(10UL, 40UL);
        (found.Log.Cluster, found.Log.MembershipIndex).ShouldBe((Folder.Cluster, new LogIndex(1)));
        found.Log.Membership!.Members.ShouldHaveSingleItem().Node.ShouldBe(Folder.Server.Node);
        found.Log.Written.Bootstraps.ShouldBe(0);
    }

    [Fact]
    public void Without_a_complete_snapshot_only_the_missing_entries_are_reported()
    {
        Folder folder = Later(snapshotUpTo: 40);
        ulong first = folder.Inspect().Log.First.Index.Value;
        folder.Disk.FlipBit("00000000000000000040.snapshot", 200, 1);

        FolderInspection found = folder.Inspect();

        Finding damage = found.Findings.Single(finding => finding.Kind == FindingKind.Damage);
        damage.ShouldBe(
            new Finding(
                FindingKind.Damage, "0000000003.wal", 0,
                $"the log begins with entry {first}, and there is no complete snapshot: {Lost}"));
        found.Findings.Count.ShouldBe(2);
        (found.Starts, found.Log.Cluster).ShouldBe((false, ClusterId.None));
    }

    [Fact]
    public void Entries_between_the_snapshot_and_the_log_are_missing()
    {
        Folder folder = Later(snapshotUpTo: 5);

        Finding damage = folder.Inspect().Findings.ShouldHaveSingleItem();

        (damage.File, damage.What.EndsWith(Lost, StringComparison.Ordinal)).ShouldBe(("0000000003.wal", true));
        damage.What.ShouldContain("the oldest complete snapshot ends with entry 5@1");
        (folder.Inspect().Starts, folder.Inspect().IsSound).ShouldBe((false, false));
    }

    [Fact]
    public void The_snapshot_must_contain_the_entry_before_the_first_one_of_the_log()
    {
        ulong first = Later(snapshotUpTo: 40).Inspect().Log.First.Index.Value;

        (Later(first - 1).Inspect().IsSound, Starts(Later(first - 1), first - 1)).ShouldBe((true, true));
        (Later(first - 2).Inspect().IsSound, Starts(Later(first - 2), first - 2)).ShouldBe((false, false));
    }

    [Fact]
    public void The_log_must_continue_the_oldest_snapshot()
    {
        Folder folder = Later(snapshotUpTo: 5);
        folder.Save(50);

        folder.Damaged().ShouldBe(["0000000003.wal@0"]);
        folder.Disk.FlipBit("00000000000000000005.snapshot", 20, 1);
        folder.Inspect().IsSound.ShouldBeTrue();
    }

    [Fact]
    public void An_older_snapshot_with_a_damaged_state_still_counts()
    {
        Folder folder = Later(snapshotUpTo: 5);
        folder.Save(50);
        folder.Disk.FlipBit("00000000000000000005.snapshot", 300, 1);

        folder.Damaged().ShouldBe(["0000000003.wal@0"]);
    }

    [Fact]
    public void A_log_without_entries_continues_after_the_snapshot()
    {
        Folder folder = WithoutEntries();
        folder.Save(60, term: 3);

        FolderInspection found = folder.Inspect();

        found.Findings.ShouldBeEmpty();
        (found.Log.First, found.Log.Last, found.Log.BeginsAfter).ShouldBe((LogPosition.Zero, LogPosition.Zero, new LogIndex(60)));
        (found.Log.Cluster, found.Log.LastTime).ShouldBe((Folder.Cluster, new LogTime(10)));
    }

    [Fact]
    public void A_log_without_entries_and_without_a_snapshot_is_damage()
    {
        Finding damage = WithoutEntries().Inspect().Findings.ShouldHaveSingleItem();

        (damage.File, damage.What.EndsWith(Lost, StringComparison.Ordinal)).ShouldBe(("0000000007.wal", true));
    }

    [Fact]
    public void A_snapshot_that_ends_after_the_log_is_damage()
    {
        Folder folder = Later(snapshotUpTo: 62);

        Finding damage = folder.Inspect().Findings.ShouldHaveSingleItem();

        damage.ShouldBe(
            new Finding(
                FindingKind.Damage, "00000000000000000062.snapshot", 0,
                $"it ends with entry 62@1, but the log ends with entry 61: {Lost}"));
    }

    [Fact]
    public void A_snapshot_with_another_last_term_or_another_cluster_is_damage()
    {
        Folder folder = Folder.Long();
        folder.Save(40, term: 2);
        folder.Inspect().Findings.ShouldHaveSingleItem().What.ShouldStartWith(
            "it ends with entry 40@2, but the log has an entry of term 1 there");

        folder = Folder.Long();
        folder.Save(40);
        folder.Save(50, configurations: OfOtherCluster);
        folder.Inspect().Findings.ShouldHaveSingleItem().What.ShouldEndWith("the files come from different folders");

        folder = Folder.Long();
        folder.Save(50, configurations: OfOtherCluster);
        folder.Damaged().ShouldBe(["identity@0"]);
    }

    [Fact]
    public void A_snapshot_without_a_valid_configuration_is_damage()
    {
        Folder folder = Later(snapshotUpTo: 40, TestLog.Entry(1, 1));

        folder.Inspect().Findings.Select(finding => (finding.Kind, finding.File, finding.What.Split(':')[0])).ShouldContain(
            (FindingKind.Damage, "00000000000000000040.snapshot", "entry 1 contains no valid configuration"));
    }

    [Fact]
    public void A_missing_segment_in_the_middle_is_the_only_finding()
    {
        Folder folder = Later(snapshotUpTo: 40);
        folder.Disk.Delete("0000000004.wal");

        folder.Inspect().Findings.ShouldHaveSingleItem().What.ShouldBe("segment 4 of the log is missing");
    }

    [Fact]
    public void Only_truncated_entries_that_were_in_this_log_are_counted()
    {
        var folder = new Folder();
        folder.Disk.Delete("0000000001.wal");
        var header = new SegmentHeader(TestLog.SegmentBytes, 77, 7, default);
        RecordFiles.Write(
            folder.Disk, "0000000007.wal", header, RecordFiles.Hard(2), RecordFiles.Entry(50), RecordFiles.Entry(51),
            RecordFiles.Cut(40), RecordFiles.Entry(40, 2));
        folder.Save(39);

        InspectedLog log = folder.Inspect().Log;

        folder.Inspect().Findings.ShouldBeEmpty();
        (log.Truncations, log.TruncatedEntries, log.Written.Total).ShouldBe((1L, 2UL, 3L));
        (log.First, log.Last, log.BeginsAfter.Value).ShouldBe((log.Last, new LogPosition(new LogIndex(40), new Term(2)), 39UL));
    }

    private static LogEntry OfOtherCluster { get; } = Folder.FirstEntry with
    {
        Payload = new BootstrapEntry(new ClusterId(9), Folder.Server, Folder.Alone, default).Encode(),
    };

    private static bool Starts(Folder folder, ulong snapshotUpTo)
    {
        folder.Log.Reopen();
        try
        {
            var last = new LogPosition(new LogIndex(snapshotUpTo), new Term(1));
            var snapshot = new SnapshotMetadata(last, new LogTime(10), 5, [Folder.FirstEntry]);
            folder.Log.Log.StartAfter(snapshot, folder.Log.Recovered);
            return true;
        }
        catch (StorageDamagedException)
        {
            return false;
        }
    }

    /// <summary>Creates a log that begins with its third segment.</summary>
    private static Folder Later(ulong snapshotUpTo, params LogEntry[] configurations)
    {
        Folder folder = Folder.Long();
        folder.Save(snapshotUpTo, configurations: configurations);
        folder.Disk.Delete("0000000001.wal");
        folder.Disk.Delete("0000000002.wal");
        return folder;
    }

    /// <summary>Creates a log whose only segment contains no entry.</summary>
    private static Folder WithoutEntries()
    {
        var folder = new Folder();
        folder.Disk.Delete("0000000001.wal");
        RecordFiles.Write(
            folder.Disk, "0000000007.wal", new SegmentHeader(TestLog.SegmentBytes, 77, 7, default), RecordFiles.Hard(3));
        return folder;
    }
}
