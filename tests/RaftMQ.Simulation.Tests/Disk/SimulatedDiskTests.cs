using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Files;

namespace RaftMQ.Simulation.Tests.Disk;

/// <summary>What the simulated disk may do to data.</summary>
public sealed class SimulatedDiskTests
{
    private const int Page = 4096;

    [Fact]
    public void Synced_data_survives_a_power_failure()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            SimulatedDisk disk = WithFile(seed, out IFile file);
            file.Write(0, Filled(3 * Page, 1));
            file.SyncData();

            disk.Crash();

            disk.Contents("a").ToArray().ShouldBe(Filled(3 * Page, 1));
        }
    }

    [Fact]
    public void An_unsynced_page_is_kept_lost_or_damaged()
    {
        var fates = new HashSet<string>();
        for (ulong seed = 1; seed <= 60; seed++)
        {
            SimulatedDisk disk = WithFile(seed, out IFile file);
            file.Write(0, Filled(2 * Page, 1));
            file.SyncData();
            file.Write(Page, Filled(Page, 2));

            disk.Crash();

            byte[] after = disk.Contents("a").ToArray();
            after[..Page].ShouldBe(Filled(Page, 1));
            fates.Add(
                after[Page..].All(single => single == 2) ? "kept" : after[Page..].All(single => single == 1) ? "lost"
                : "garbage");
        }

        fates.ShouldBe(["kept", "lost", "garbage"], ignoreOrder: true);
    }

    [Fact]
    public void Unsynced_data_survives_the_end_of_the_process()
    {
        SimulatedDisk disk = WithFile(1, out IFile file);
        file.Write(0, Filled(Page, 1));

        disk.RestartProcess();

        disk.Contents("a").ToArray().ShouldBe(Filled(Page, 1));
    }

    [Fact]
    public void A_name_is_durable_only_after_the_folder_was_synced()
    {
        var seen = new HashSet<bool>();
        for (ulong seed = 1; seed <= 40; seed++)
        {
            SimulatedDisk disk = WithFile(seed, out _);
            disk.Rename("a", "b");
            disk.Crash();
            seen.Add(disk.List().Contains("b"));
            disk.List().Count.ShouldBe(1);
        }

        seen.Count.ShouldBe(2);
    }

    [Fact]
    public void Unsynced_changes_of_one_name_are_lost_in_order_and_those_of_different_names_independently()
    {
        var seen = new HashSet<string>();
        for (ulong seed = 1; seed <= 100; seed++)
        {
            SimulatedDisk disk = WithFile(seed, out _);
            disk.Rename("a", "c");
            disk.Create("b");
            disk.Rename("b", "d");

            disk.Crash();

            seen.Add(string.Concat(disk.List()));
        }

        seen.ShouldBe(["a", "c", "ab", "bc", "ad", "cd"], ignoreOrder: true);
    }

    [Fact]
    public void A_failed_change_of_a_name_has_no_effect()
    {
        SimulatedDisk disk = WithFile(1, out _);
        disk.FailedNameChangesPerMillion = 1_000_000;

        Should.Throw<IOException>(() => disk.Create("b"));
        Should.Throw<IOException>(() => disk.Rename("a", "b"));
        Should.Throw<IOException>(() => disk.Delete("a"));
        Should.Throw<IOException>(disk.SyncFolder);

        disk.List().ShouldBe(["a"]);
    }

    [Fact]
    public void After_a_failed_sync_pages_are_marked_as_clean_and_lost_at_a_power_failure()
    {
        SimulatedDisk disk = WithFile(3, out IFile file);
        file.Write(0, Filled(Page, 1));
        file.SyncData();
        file.Write(0, Filled(Page, 2));
        disk.FailNextSync();

        Should.Throw<IOException>(file.SyncData);
        disk.RestartProcess();
        file.SyncData();
        disk.Contents("a").ToArray().ShouldBe(Filled(Page, 2));

        disk.Crash();
        disk.Contents("a").ToArray().ShouldBe(Filled(Page, 1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Damage_to_a_cached_page_shows_after_eviction_or_a_power_failure(bool losesPower)
    {
        SimulatedDisk disk = WithFile(1, out IFile file);
        file.Write(0, Filled(2 * Page, 1));
        file.SyncData();
        disk.FlipBit("a", 10, 1, isCached: true);
        disk.MakeUnreadable("a", 1, isCached: true);
        byte[] read = new byte[2 * Page];
        file.Read(0, read);
        read.ShouldBe(Filled(2 * Page, 1));

        if (losesPower)
        {
            disk.Crash();
        }
        else
        {
            file.Evict();
        }

        file.Read(0, read.AsSpan(0, Page));
        read[10].ShouldBe((byte)3);
        Should.Throw<IOException>(() => file.Read(Page, read));
    }

    [Fact]
    public void A_page_that_is_written_and_synced_again_is_whole_on_the_disk()
    {
        SimulatedDisk disk = WithFile(1, out IFile file);
        file.Write(0, Filled(Page, 1));
        file.SyncData();
        disk.FlipBit("a", 10, 1, isCached: true);

        file.Write(20, Filled(1, 2));
        file.SyncData();
        file.Evict();

        disk.Contents("a").Span[10].ShouldBe((byte)1);
    }

    [Fact]
    public void An_unsynced_page_is_not_evicted()
    {
        SimulatedDisk disk = WithFile(1, out IFile file);
        file.Write(0, Filled(Page, 1));
        file.SyncData();
        file.Write(0, Filled(Page, 2));

        file.Evict();

        disk.Contents("a").ToArray().ShouldBe(Filled(Page, 2));
    }

    [Fact]
    public void A_page_that_is_written_again_after_a_failed_sync_can_be_made_durable()
    {
        SimulatedDisk disk = WithFile(4, out IFile file);
        file.Write(0, Filled(Page, 1));
        disk.FailNextSync();
        Should.Throw<IOException>(file.SyncData);

        file.Write(0, Filled(Page, 2));
        file.SyncData();
        disk.Crash();

        disk.Contents("a").ToArray().ShouldBe(Filled(Page, 2));
    }

    [Fact]
    public void A_short_write_stores_a_part_and_fails()
    {
        SimulatedDisk disk = WithFile(5, out IFile file);
        file.Write(0, new byte[Page]);
        disk.ShortenNextWrite();

        Should.Throw<IOException>(() => file.Write(0, Filled(Page, 1)));

        int written = disk.Contents("a").Span.LastIndexOf((byte)1) + 1;
        written.ShouldBeLessThan(Page);
        disk.Contents("a").Span[..written].IndexOfAnyExcept((byte)1).ShouldBe(-1);
    }

    [Fact]
    public void A_full_disk_accepts_only_writes_that_need_no_new_space()
    {
        SimulatedDisk disk = WithFile(6, out IFile file);
        file.Allocate(4 * Page);
        disk.CapacityBytes = 4 * Page;

        Should.Throw<DiskFullException>(() => file.Allocate(5 * Page));
        file.Write(0, Filled(4 * Page, 1));

        disk.CapacityBytes = long.MaxValue;
        file.Allocate(5 * Page);
    }

    [Fact]
    public void After_a_crash_point_every_operation_fails_until_the_process_restarts()
    {
        SimulatedDisk disk = WithFile(7, out IFile file);
        disk.CrashAfter(1);

        file.Write(0, Filled(Page, 1));
        Should.Throw<SimulatedCrashException>(file.SyncData);
        Should.Throw<SimulatedCrashException>(() => disk.Create("b"));

        disk.RestartProcess();
        file.SyncData();
    }

    private static SimulatedDisk WithFile(ulong seed, out IFile file)
    {
        var disk = new SimulatedDisk(seed);
        file = disk.Create("a");
        disk.SyncFolder();
        return disk;
    }

    private static byte[] Filled(int length, byte value)
    {
        byte[] bytes = new byte[length];
        bytes.AsSpan().Fill(value);
        return bytes;
    }
}
