using RaftMQ.Consensus;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Bodies;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Inspection;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Inspection;

/// <summary>The inspection of body files: both kinds, replaced files, and damage.</summary>
public sealed class BodyFileTests
{
    private const string Copy = "00000000000000000010-00000000000000000020.bodies";
    private const string Segment = "00000000000000000021-00000000000000000023.bodies";

    /// <summary>The header, three parts of entries and a mark, each on its own page.</summary>
    private const int CopyBytes = (4 * Page.Bytes) + RecordHeader.Size;

    [Fact]
    public void Both_kinds_are_listed_with_their_range_and_content()
    {
        FolderInspection found = WithBoth().Inspect();

        found.Findings.ShouldBeEmpty();
        found.OtherFiles.ShouldNotContain(file => file.Name.EndsWith(".bodies", StringComparison.Ordinal));
        found.BodyFiles.ShouldBe(
        [
            new InspectedBodyFile
            {
                Name = Copy,
                First = new(10),
                Last = new(20),
                Kind = BodyFileKind.Copy,
                FileBytes = CopyBytes,
                Entries = 2,
                IsSound = true,
            },
            new InspectedBodyFile
            {
                Name = Segment,
                First = new(21),
                Last = new(23),
                Kind = BodyFileKind.Segment,
                FileBytes = TestLog.SegmentBytes,
                Entries = 3,
                IsSound = true,
            },
        ]);
    }

    [Fact]
    public void An_incomplete_file_is_listed_as_temporary()
    {
        Folder folder = WithBoth();
        folder.Disk.Create("bodies.tmp").Dispose();

        folder.Inspect().OtherFiles.ShouldContain(new InspectedFile("bodies.tmp", 0, FileUse.Temporary));
    }

    [Theory, Slow]
    [InlineData(Copy)]
    [InlineData(Segment)]
    public void A_file_with_a_flipped_bit_is_valid_only_if_its_bodies_can_be_read(string name)
    {
        Folder folder = WithBoth();
        int damaged = 0;
        int[] offsets = DamagePositions.In(folder.Disk.Contents(name));
        foreach ((int offset, int bit) in offsets.SelectMany(DamagePositions.SomeBits, (offset, bit) => (offset, bit)))
        {
            SimulatedDisk disk = folder.Disk.Copy(1);
            disk.FlipBit(name, offset, bit);

            FolderInspection found = FolderInspection.Run(disk, folder.Log.Options);

            bool isSound = found.BodyFiles.Single(file => file.Name == name).IsSound;
            found.Findings.ShouldAllBe(finding => finding.Kind == FindingKind.Damage && finding.File == name);
            (found.IsSound, found.Findings.Count == 0, found.Starts).ShouldBe((isSound, isSound, true));
            (isSound && !ReadsBack(disk, folder.Log.Options)).ShouldBeFalse($"bit {bit} of byte {offset}");
            damaged += isSound ? 0 : 1;
        }

        damaged.ShouldBeGreaterThan(400);
    }

    [Fact]
    public void Damage_is_reported_with_its_offset_and_later_records_are_read()
    {
        Folder folder = WithBoth();
        folder.Disk.FlipBit(Segment, (2 * Page.Bytes) + 30, 1);
        folder.Disk.FlipBit(Copy, (2 * Page.Bytes) + 30, 1);

        FolderInspection found = folder.Inspect();

        found.Findings.ShouldBe([
            new Finding(
                FindingKind.Damage, Copy, Page.Bytes + 80, "a record is damaged; records can be read again from offset 12288 on"),
            new Finding(
                FindingKind.Damage, Segment, Page.Bytes + 56,
                "a record is damaged; records can be read again from offset 12288 on")]);
        found.BodyFiles.Select(file => file.Entries).ShouldBe([2L, 2L]);
    }

    [Fact]
    public void A_truncated_copy_is_damaged()
    {
        Folder folder = WithBoth();
        for (int length = 100; length < CopyBytes; length += 61)
        {
            SimulatedDisk disk = folder.Disk.Copy(1);
            disk.SetLength(Copy, length);

            FolderInspection.Run(disk, folder.Log.Options).Findings.ShouldHaveSingleItem().File.ShouldBe(
                Copy, $"{length} bytes are left");
        }

        folder.Disk.SetLength(Copy, 4 * Page.Bytes);
        folder.Inspect().Findings.ShouldHaveSingleItem().What.ShouldBe("the file is incomplete: the mark at its end is missing");
        folder.Disk.SetLength(Copy, CopyBytes);
        folder.Inspect().IsSound.ShouldBeFalse();
    }

    [Fact]
    public void A_copy_with_data_after_its_end_is_damaged()
    {
        Folder folder = WithBoth();
        folder.Disk.SetLength(Copy, CopyBytes + 100);

        folder.Inspect().Findings.ShouldHaveSingleItem().ShouldBe(
            new Finding(FindingKind.Damage, Copy, CopyBytes, $"the file has {CopyBytes + 100} bytes, and its records end here"));
    }

    [Fact]
    public void A_former_segment_has_all_entries_of_its_range_and_zeros_up_to_the_end_of_the_page()
    {
        Folder folder = WithBoth();
        folder.Disk.FlipBit(Segment, 6 * Page.Bytes, 0);
        folder.Inspect().Findings.ShouldBeEmpty("a reused file has old data there");
        folder.Disk.FlipBit(Segment, (5 * Page.Bytes) - 1, 0);
        folder.Inspect().Findings.ShouldHaveSingleItem()
            .ShouldBe(new Finding(FindingKind.Damage, Segment, (4 * Page.Bytes) + 80, "invalid data follows"));

        folder = WithBoth();
        folder.Disk.SetLength(Segment, 14_000);
        folder.Inspect().Findings.Select(finding => finding.What)
            .ShouldContain($"the file has 14000 bytes and should have {TestLog.SegmentBytes}");

        folder = WithBoth();
        folder.Disk.SetLength(Segment, 4 * Page.Bytes);
        folder.Disk.SetLength(Segment, TestLog.SegmentBytes);
        folder.Inspect().Findings.ShouldHaveSingleItem().What.ShouldBe(
            "the file ends with entry 22, but by its name it should end with entry 23");
    }

    [Fact]
    public void Entries_outside_the_range_or_in_the_wrong_order_are_damage()
    {
        Folder folder = Folder.Long();
        WriteCopy(folder, Part(9), Part(12, 19), Part(12, 39), Part(12, 58), Part(11), Part(21), RecordFiles.Mark());
        WriteSegment(folder, RecordFiles.Hard(1), Entry(21), Entry(23), RecordFiles.Cut(23), Entry(23));

        folder.Inspect().Findings.Select(finding => finding.What).ShouldBe([
            "entry 9 is outside the range in the file's name",
            "two parts of entry 12 overlap or are in the wrong order",
            "entry 11 does not follow entry 12",
            "entry 21 is outside the range in the file's name",
            "entry 23 does not follow entry 21",
            "entry 23 does not follow entry 23"]);
    }

    [Fact]
    public void A_copy_contains_only_parts_of_entries_and_nothing_follows_its_mark()
    {
        Folder folder = Folder.Long();
        WriteCopy(folder, RecordFiles.Hard(1), Part(10), Entry(11), RecordFiles.Mark(), Part(12));

        folder.Inspect().Findings.Select(finding => finding.What).ShouldBe([
            "this file is a copy of entry parts, but has another kind of record",
            "this file is a copy of entry parts, but has another kind of record",
            "a record follows the mark at the end of the file"]);
    }

    [Fact]
    public void A_part_of_an_entry_is_damage_in_a_former_segment_and_in_the_log()
    {
        Folder folder = Folder.Long();
        WriteSegment(folder, RecordFiles.Hard(1), Entry(21), Entry(22), Part(23), Entry(23));
        folder.Inspect().Findings.ShouldHaveSingleItem().What
            .ShouldBe("this file is a former log segment, but has only a part of an entry");

        var disk = new SimulatedDisk(1);
        RecordFiles.Write(
            disk, "0000000001.wal", new SegmentHeader(TestLog.SegmentBytes, 77, 1, default), RecordFiles.Hard(1), Part(1));
        Should.Throw<StorageDamagedException>(() => new TestLog(disk)).Message.ShouldContain("only a part of entry 1");
    }

    [Fact]
    public void Damage_in_a_replaced_file_is_ignored_and_a_start_deletes_the_file()
    {
        Folder folder = WithBoth();
        const string Larger = "00000000000000000010-00000000000000000023.bodies";
        RecordFiles.Write(
            folder.Disk, Larger, new SegmentHeader(TestLog.SegmentBytes, 79, 0, default), Part(10), Part(23),
            RecordFiles.Mark());
        folder.Disk.FlipBit(Segment, (2 * Page.Bytes) + 30, 1);

        FolderInspection found = folder.Inspect();

        found.BodyFiles.Select(file => file.Within).ShouldBe([null, Larger, Larger]);
        found.BodyFiles.Select(file => file.IsSound).ShouldBe([true, true, false]);
        (found.Findings.ShouldHaveSingleItem().Kind, found.IsSound).ShouldBe((FindingKind.IgnoredDamage, true));
        BodyStore.Open(folder.Disk, folder.Log.Options).FileCount.ShouldBe(1);
        folder.Inspect().BodyFiles.ShouldHaveSingleItem().Name.ShouldBe(Larger);
    }

    [Fact]
    public void Files_with_partly_overlapping_ranges_are_damage()
    {
        Folder folder = WithBoth();
        const string Other = "00000000000000000015-00000000000000000022.bodies";
        RecordFiles.Write(
            folder.Disk, Other, new SegmentHeader(TestLog.SegmentBytes, 79, 0, default), Part(15), RecordFiles.Mark());

        folder.Damaged().ShouldBe([$"{Other}@0", $"{Segment}@0"]);
    }

    [Fact]
    public void A_damaged_header_is_one_finding_and_a_newer_format_is_refused_at_once()
    {
        Folder folder = WithBoth();
        folder.Disk.FlipBit(Copy, 20, 1);
        folder.Inspect().Findings.ShouldHaveSingleItem()
            .ShouldBe(new Finding(FindingKind.Damage, Copy, 0, "the header of the file is damaged"));
        folder.Inspect().BodyFiles[0].Kind.ShouldBe(BodyFileKind.Unreadable);

        RecordFiles.MakeNewer(folder.Disk, Segment);
        var notes = new RecordedVisits(0, 100);
        Should.Throw<StorageRefusedException>(() => folder.Inspect(notes))
            .Message.ShouldContain($"{Segment} in the simulated disk has format 2");
        notes.Lines.ShouldBeEmpty();
    }

    [Fact]
    public void Progress_includes_body_files()
    {
        Folder folder = WithBoth();
        var reports = new List<RecoveryProgress>();

        FolderInspection found = FolderInspection.Run(folder.Disk, folder.Log.Options, null, reports.Add);

        long all = found.Segments.Sum(segment => segment.FileBytes) + found.BodyFiles.Sum(file => file.FileBytes);
        reports[^1].ShouldBe(new RecoveryProgress(all, all));
    }

    [Fact]
    public void Body_files_without_an_identity_are_refused()
    {
        var disk = new SimulatedDisk(1);
        RecordFiles.Write(disk, Copy, new SegmentHeader(TestLog.SegmentBytes, 78, 0, default), Part(10), RecordFiles.Mark());

        Should.Throw<StorageDamagedException>(() => Identity.IdentityFile.Read(disk));
    }

    private static RecordHeader Entry(ulong index) => RecordFiles.Entry(index);

    private static RecordHeader Part(ulong entry, int offset = 0) => RecordFiles.Part(entry, offset);

    /// <summary>A log, a copy with parts of the entries 10 and 20, and a former segment with the entries 21 to 23.</summary>
    private static Folder WithBoth()
    {
        Folder folder = Folder.Long();
        WriteCopy(folder, Part(10), Part(10, 1_024), Part(20), RecordFiles.Mark());
        WriteSegment(folder, RecordFiles.Hard(1), Entry(21), Entry(22), Entry(23));
        return folder;
    }

    private static void WriteCopy(Folder folder, params RecordHeader[] records) =>
        RecordFiles.Write(folder.Disk, Copy, new SegmentHeader(TestLog.SegmentBytes, 77, 0, default), records);

    private static void WriteSegment(Folder folder, params RecordHeader[] records) =>
        RecordFiles.Write(
            folder.Disk, Segment, new SegmentHeader(TestLog.SegmentBytes, 78, 4, new SegmentEnd(1, 2_000, 3)), records);

    private static bool ReadsBack(IFileSystem disk, WalOptions options)
    {
        EntryPart[] wanted =
        [
            .. new[] { (10UL, 0), (10UL, 1_024), (20UL, 0), (21UL, 0), (22UL, 0), (23UL, 0) }
                .Select(part => new EntryPart(new LogIndex(part.Item1), part.Item2, 20)),
        ];
        var read = new List<ReadOnlyMemory<byte>>();
        try
        {
            BodyStore.Open(disk, options).ReadParts(wanted, read, int.MaxValue);
        }
        catch (StorageDamagedException)
        {
            return false;
        }

        return read.Count == wanted.Length
            && read.All(bytes => bytes.Length == 20 && bytes.Span.IndexOfAnyExcept((byte)0) < 0);
    }
}
