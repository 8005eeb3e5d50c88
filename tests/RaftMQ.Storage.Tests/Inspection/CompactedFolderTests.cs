using RaftMQ.Consensus;
using RaftMQ.Simulation;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Inspection;
using RaftMQ.Storage.Tests.Bodies;

namespace RaftMQ.Storage.Tests.Inspection;

/// <summary>An inspection and a start agree about folders after random operations and damage.</summary>
public sealed class CompactedFolderTests
{
    [Theory, Slow]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    [InlineData(4, true)]
    public void An_inspection_and_a_start_agree_about_a_folder_with_a_flipped_bit(int first, bool smallSteps)
    {
        (int valid, int damaged) = (0, 0);
        for (ulong seed = (ulong)first * 100; seed < ((ulong)first * 100) + 4; seed++)
        {
            CompactedLog folder = CreateHistory(new SimulatedDisk(seed), seed, smallSteps);
            folder.SaveSnapshots();
            Inspect(folder.Disk).Findings.ShouldBeEmpty();
            var random = new RandomSource(seed);
            for (int flip = 0; flip < 50; flip++)
            {
                SimulatedDisk disk = folder.Disk.Copy(seed);
                string flipped = FlipBit(disk, random);
                bool isSound = Agrees(folder, disk, flipped);
                (valid, damaged) = isSound ? (valid + 1, damaged) : (valid, damaged + 1);
            }
        }

        valid.ShouldBeGreaterThan(10);
        damaged.ShouldBeGreaterThan(80);
    }

    [Theory, Slow]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void After_a_crash_the_inspection_finds_no_damage_and_a_node_starts(int seed, bool smallSteps)
    {
        var whole = new CompactedLog(new SimulatedDisk((ulong)seed), smallSteps);
        int operations = LogCompactionTests.RunRandomOperations(whole, (ulong)seed);
        int nested = 0;
        for (int crashAt = 10; crashAt < operations; crashAt += 2)
        {
            var disk = new SimulatedDisk((ulong)((seed * 100_000) + crashAt));
            var folder = new CompactedLog(disk, smallSteps);
            disk.CrashAfter(crashAt);
            Should.Throw<SimulatedCrashException>(() => LogCompactionTests.RunRandomOperations(folder, (ulong)seed));
            disk.Crash();
            folder.SaveSnapshots();

            FolderInspection found = Inspect(disk);

            found.Findings.ShouldAllBe(finding => finding.Kind == FindingKind.TornTail);
            found.BodyFiles.ShouldAllBe(file => file.IsSound);
            EndOf(found).ShouldBe(folder.StartWith(disk.Copy(1)));
            nested += found.BodyFiles.Count(file => file.Within is not null);
        }

        nested.ShouldBeGreaterThan(0);
    }

    /// <summary>
    /// Whether the inspection finds no damage. In that case a start must succeed, and read the same part of the log. A start may
    /// ignore damaged bodies that are not needed.
    /// </summary>
    private static bool Agrees(CompactedLog folder, SimulatedDisk disk, string flipped)
    {
        FolderInspection found = Inspect(disk);
        try
        {
            LogIndex last = folder.StartWith(disk);
            bool mayBeUnneeded = flipped.Contains(".bodies", StringComparison.Ordinal);
            (found.IsSound || mayBeUnneeded)
                .ShouldBeTrue($"a node starts with a folder in which {flipped} is flipped, {found.Findings.FirstOrDefault()}");
            EndOf(found).ShouldBe(last, flipped);
        }
        catch (StorageDamagedException damage)
        {
            found.IsSound.ShouldBeFalse($"{flipped} is flipped: {damage.Message}");
        }

        return found.IsSound;
    }

    private static CompactedLog CreateHistory(SimulatedDisk disk, ulong seed, bool smallSteps)
    {
        var folder = new CompactedLog(disk, smallSteps);
        LogCompactionTests.RunRandomOperations(folder, seed);
        if (seed % 2 == 0)
        {
            folder.Log.WorkInBackground(idle: true);
        }

        folder.Dispose();
        return folder;
    }

    /// <summary>Flips a bit of a file: in its data, or shortly after it.</summary>
    private static string FlipBit(SimulatedDisk disk, RandomSource random)
    {
        string[] names = [.. disk.List().Where(name => Path.GetExtension(name) is ".wal" or ".bodies" or ".snapshot")];
        string name = names[random.Below(names.Length)];
        int offset = random.OneOf<int>(DamagePositions.In(disk.Contents(name)));
        int bit = random.Below(8);
        disk.FlipBit(name, offset, bit);
        return $"bit {bit} of byte {offset} of {name}";
    }

    private static LogIndex EndOf(FolderInspection found) => LogIndex.Max(found.Log.Last.Index, found.Log.BeginsAfter);

    private static FolderInspection Inspect(SimulatedDisk disk) => FolderInspection.Run(disk, TestLog.SmallSteps);
}
