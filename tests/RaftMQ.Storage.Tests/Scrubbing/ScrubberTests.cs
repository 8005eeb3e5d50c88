using RaftMQ.Simulation;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Scrubbing;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Scrubbing;

/// <summary>The background check reads all files again and finds damage.</summary>
public sealed class ScrubberTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(300)]
    [InlineData(1_000_000)]
    public void An_undamaged_folder_passes_with_steps_of_any_size(int stepBytes)
    {
        using CompactedLog folder = Folder();
        Scrubber scrub = folder.NewScrubber();

        Pass(scrub, stepBytes);
        Pass(scrub, stepBytes);

        scrub.Passes.ShouldBe(2);
        scrub.Bytes.ShouldBeGreaterThan(2 * 10_000);
    }

    [Fact]
    public void Any_flipped_bit_in_a_full_segment_a_body_file_or_a_snapshot_is_found()
    {
        using CompactedLog folder = Folder();
        string[] segments = folder.FileNames(".wal");
        string[] names = [.. segments[..^1], .. folder.FileNames(".bodies"), .. folder.FileNames(".snapshot")];
        names.Count(name => name.EndsWith(".bodies", StringComparison.Ordinal)).ShouldBeGreaterThan(1);
        names.Count(name => name.EndsWith(".wal", StringComparison.Ordinal)).ShouldBeGreaterThan(1);
        foreach (string name in names)
        {
            ReadOnlyMemory<byte> bytes = folder.Disk.Contents(name);
            int last = bytes.Span.LastIndexOfAnyExcept((byte)0);
            bool IsTested(int at) => bytes.Span[at] != 0 && (at % 53 == 0 || at > last - 60);
            foreach (int offset in Enumerable.Range(0, last + 1).Where(IsTested))
            {
                Scrubber scrub = folder.NewScrubber();
                folder.Disk.FlipBit(name, offset, offset % 8);

                Should.Throw<StorageDamagedException>(() => Pass(scrub, 4_000), $"{name} at {offset}")
                    .Message.ShouldContain(name);

                folder.Disk.FlipBit(name, offset, offset % 8);
            }
        }

        Pass(folder.NewScrubber(), 4_000);
    }

    [Fact]
    public void A_missing_last_record_is_found()
    {
        using CompactedLog folder = Folder();
        foreach (string name in (string[])[.. folder.FileNames(".wal")[..^1], .. folder.FileNames(".bodies")])
        {
            using IFile file = folder.Disk.Open(name);
            var reader = new SegmentReader(file, SegmentRules.HeaderOf(file, name, folder.Disk.Description)!.Value, 4_096);
            while (reader.TryNext(out _, out _))
            {
            }

            byte[] last = folder.Disk.Contents(name)[reader.RecordOffset..reader.End].ToArray();
            Flip(folder.Disk, name, reader.RecordOffset, last);

            Should.Throw<StorageDamagedException>(() => Pass(folder.NewScrubber(), 4_000), name).Message.ShouldContain(name);

            Flip(folder.Disk, name, reader.RecordOffset, last);
        }
    }

    [Fact]
    public void Damage_on_the_disk_is_found_although_the_page_cache_has_the_correct_data()
    {
        using CompactedLog folder = Folder();
        foreach (string ending in (string[])[".wal", ".bodies", ".snapshot"])
        {
            string name = folder.FileNames(ending)[0];
            byte[] written = folder.Disk.Contents(name).ToArray();
            int last = written.AsSpan().LastIndexOfAnyExcept((byte)0);
            folder.Disk.FlipBit(name, last, 0, isCached: true);
            folder.Disk.Contents(name).ToArray().ShouldBe(written);

            Should.Throw<StorageDamagedException>(() => Pass(folder.NewScrubber(), 4_000), name).Message.ShouldContain(name);

            folder.Disk.FlipBit(name, last, 0);
        }
    }

    [Fact]
    public void The_current_segment_is_not_checked()
    {
        using CompactedLog folder = Folder();
        folder.Disk.FlipBit(folder.FileNames(".wal")[^1], Page.Bytes + 10, 1);

        Pass(folder.NewScrubber(), 4_000);
    }

    [Fact]
    public void An_unreadable_page_is_damage()
    {
        using CompactedLog folder = Folder();
        string name = folder.FileNames(".bodies")[0];
        folder.Disk.MakeUnreadable(name, 2);

        Should.Throw<StorageDamagedException>(() => Pass(folder.NewScrubber(), 4_000)).Message.ShouldContain(name);
    }

    [Fact]
    public void After_a_large_record_the_next_steps_read_less()
    {
        using CompactedLog folder = Folder();
        Scrubber scrub = folder.NewScrubber();
        for (int steps = 1; !scrub.Step(100); steps++)
        {
            scrub.Bytes.ShouldBeLessThanOrEqualTo((100 * steps) + 1_000 + Page.Bytes);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Files_that_are_deleted_or_replaced_in_the_meantime_are_skipped(ulong seed)
    {
        var random = new RandomSource(seed);
        using CompactedLog folder = Folder();
        Scrubber scrub = folder.NewScrubber();
        for (int round = 0; round < 150; round++)
        {
            folder.Publish((int)random.Between(1, 30), (int)random.Between(10, 2_000));
            folder.ConsumeSome(random, (int)random.Between(0, 40));
            if (random.Percent(50))
            {
                folder.Snapshot();
            }

            for (int step = 0; step < 4; step++)
            {
                scrub.Step((int)random.Between(1, 5_000));
            }
        }

        scrub.Passes.ShouldBeGreaterThan(1);
        folder.RequireComplete();
    }

    /// <summary>Creates a log of several segments, body files of both kinds, and a snapshot.</summary>
    private static CompactedLog Folder()
    {
        var folder = new CompactedLog(new SimulatedDisk(5));
        for (int round = 0; round < 6; round++)
        {
            folder.Publish(25, 900);
            folder.Snapshot();
            if (round == 2)
            {
                folder.ConsumeFourOfFive();
            }
        }

        folder.Snapshot();
        folder.SaveNewest();
        folder.Publish(60, 900);
        return folder;
    }

    private static void Pass(Scrubber scrub, int stepBytes)
    {
        while (!scrub.Step(stepBytes))
        {
        }
    }

    private static void Flip(SimulatedDisk disk, string name, int offset, byte[] bits)
    {
        for (int i = 0; i < bits.Length * 8; i++)
        {
            if ((bits[i / 8] >> (i % 8) & 1) == 1)
            {
                disk.FlipBit(name, offset + (i / 8), i % 8);
            }
        }
    }
}
