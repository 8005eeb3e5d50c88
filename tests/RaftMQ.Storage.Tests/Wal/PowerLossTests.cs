using RaftMQ.Consensus;
using RaftMQ.Simulation;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Identity;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests.Wal;

/// <summary>
/// The power fails between any two disk operations. Data that was synced is still there, whatever happens to unsynced pages.
/// </summary>
public sealed class PowerLossTests
{
    [Theory, Slow]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    public void Synced_data_survives_if_the_power_fails_at_any_operation(int seed) => FailAtEveryOperation(seed, null);

    [Theory, Slow]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Synced_data_survives_also_with_very_small_steps(int seed) => FailAtEveryOperation(seed, TestLog.SmallSteps);

    [Fact]
    public void A_unit_that_was_completely_written_in_advance_is_still_synced()
    {
        for (ulong seed = 1; seed <= 30; seed++)
        {
            var log = new TestLog(new SimulatedDisk(seed), TestLog.SmallSteps);
            log.WriteAndSync(new HardState(new Term(1), null), null, TestLog.Entry(1, 1));
            log.WriteAndSync(null, null, TestLog.Entry(2, 1, 900));

            log.Disk.Crash();
            log.Reopen();

            log.Describe().ShouldBe("1@1 2@1", $"seed {seed}");
        }
    }

    [Fact]
    public void An_incomplete_unit_is_removed_and_earlier_units_are_kept()
    {
        for (ulong seed = 1; seed <= 100; seed++)
        {
            var log = new TestLog(new SimulatedDisk(seed), TestLog.SmallSteps);
            log.WriteAndSync(new HardState(new Term(1), null), null, TestLog.Entry(1, 1, 1_100), TestLog.Entry(2, 1, 90));
            log.Write(null, null, [.. Enumerable.Range(3, 8).Select(i => TestLog.Entry((ulong)i, 1, 333))]);

            log.Disk.Crash();
            log.Reopen();

            log.Describe().ShouldStartWith("1@1 2@1");
            ulong next = log.Log.LastIndex.Value + 1;
            log.WriteAndSync(null, null, TestLog.Entry(next, 1, 800), TestLog.Entry(next + 1, 1, 800));
            log.Disk.Crash();
            log.Reopen();
            log.Log.LastIndex.Value.ShouldBe(next + 1, $"seed {seed}");
            log.Describe();
        }
    }

    private static void FailAtEveryOperation(int seed, WalOptions? options)
    {
        int operations = Script.Run(new SimulatedDisk((ulong)seed), new Script.Acknowledged(), options);
        for (int crashAt = 0; crashAt < operations; crashAt++)
        {
            var disk = new SimulatedDisk(((ulong)seed * 10_000) + (ulong)crashAt);
            var acknowledged = new Script.Acknowledged();
            disk.CrashAfter(crashAt);
            Should.Throw<SimulatedCrashException>(() => Script.Run(disk, acknowledged, options));
            disk.Crash();

            // The power also fails during recovery, each time a little later, until recovery succeeds.
            for (int within = crashAt % 7; within < (options is null ? 12 : 24); within += 5)
            {
                disk.CrashAfter(within);
                try
                {
                    _ = new TestLog(disk, options);
                }
                catch (SimulatedCrashException)
                {
                    // The next attempt must handle this state.
                }

                disk.Crash();
            }

            var log = new TestLog(disk, options);
            acknowledged.ShouldBeIn(log, $"seed {seed}, power lost at operation {crashAt}");
        }
    }

    [Fact]
    public void Recovered_entries_are_durable_even_if_the_page_cache_drops_pages()
    {
        int failed = 0;
        for (ulong seed = 1; seed <= 200; seed++)
        {
            var log = new TestLog(new SimulatedDisk(seed), TestLog.SmallSteps);
            log.WriteAndSync(new HardState(new Term(1), null), null, TestLog.Entry(1, 1));
            log.Write(null, null, TestLog.Entry(2, 1, 3_000), TestLog.Entry(3, 1, 3_000));
            log.Disk.FailNextSync();
            Should.Throw<StorageFailedException>(log.Log.Sync);
            log.Disk.RestartProcess();
            log.Disk.EvictionsPerMillion = 50_000;
            try
            {
                log.Reopen();
            }
            catch (StorageFailedException e)
            {
                e.Message.ShouldContain("changed while it was read");
                failed++;
                log.Reopen();
            }

            log.Log.LastIndex.ShouldBe(log.Recovered.LastIndex);
            string found = log.Describe();
            log.Disk.Crash();
            log.Reopen();
            log.Describe().ShouldBe(found, $"seed {seed}");
        }

        failed.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void After_a_failed_sync_only_entries_that_recovery_made_durable_are_reported()
    {
        var log = new TestLog(new SimulatedDisk(7));
        log.WriteAndSync(new HardState(new Term(1), null), null, TestLog.Entry(1, 1));
        log.Write(null, null, TestLog.Entry(2, 1));
        log.Disk.FailNextSync();
        Should.Throw<StorageFailedException>(log.Log.Sync);
        Should.Throw<StorageFailedException>(log.Log.Sync).Message.ShouldContain("earlier failure");
        Should.Throw<StorageFailedException>(() => log.WriteAndSync(null, null, TestLog.Entry(3, 1)));

        // The restarted process still reads entry 2 from the page cache. Recovery makes it durable.
        log.Disk.RestartProcess();
        log.Reopen();
        string reported = log.Describe();
        log.Disk.Crash();
        log.Reopen();

        log.Describe().ShouldBe(reported);
    }

    [Fact]
    public void A_crash_leaves_the_old_or_the_new_identity()
    {
        var first = new ServerIdentity(ClusterId.None, new ServerId(new NodeId(3), 99));
        ServerIdentity initialised = first with { Cluster = new ClusterId(12345) };
        for (int crashAt = 0; crashAt < 10; crashAt++)
        {
            var disk = new SimulatedDisk((ulong)crashAt);
            IdentityFile.Write(disk, first);
            disk.CrashAfter(crashAt);
            bool crashed = false;
            try
            {
                IdentityFile.Write(disk, initialised);
            }
            catch (SimulatedCrashException)
            {
                crashed = true;
            }

            disk.Crash();
            ServerIdentity? read = IdentityFile.Read(disk);
            read.ShouldBe(read == initialised ? initialised : first);
            (crashed || read == initialised).ShouldBeTrue();
        }
    }

    [Fact]
    public void After_a_crash_a_discarded_folder_is_complete_or_empty()
    {
        var identity = new ServerIdentity(ClusterId.None, new ServerId(new NodeId(3), 99));
        for (int round = 0; round < 400; round++)
        {
            var disk = new SimulatedDisk((ulong)round);
            IdentityFile.Write(disk, identity);
            var log = new TestLog(disk);
            log.WriteAndSync(
                new HardState(new Term(1), null), null,
                [.. Enumerable.Range(1, 10).Select(i => TestLog.Entry((ulong)i, 1, 2_000))]);
            disk.CrashAfter(round % 10);
            try
            {
                DataFolder.Discard(disk);
            }
            catch (SimulatedCrashException)
            {
                // The remaining files are checked below.
            }

            disk.Crash();
            DataFolder.FinishInterrupted(disk);

            bool isEmpty = IdentityFile.Read(disk) is null;
            new TestLog(disk).Log.LastIndex.Value.ShouldBe(isEmpty ? 0UL : 10UL, $"round {round}");
        }
    }

    [Fact]
    public void A_missing_or_damaged_identity_is_refused()
    {
        var disk = new SimulatedDisk(1);
        IdentityFile.Read(disk).ShouldBeNull();
        _ = new TestLog(disk);
        Should.Throw<StorageDamagedException>(() => IdentityFile.Read(disk)).Message.ShouldContain("no identity file");

        IdentityFile.Write(disk, new ServerIdentity(ClusterId.None, new ServerId(new NodeId(1), 1)));
        disk.FlipBit("identity", 20, 1);
        Should.Throw<StorageDamagedException>(() => IdentityFile.Read(disk)).Message.ShouldContain("identity file is damaged");
    }

    /// <summary>Appends writes with elections, truncations and several segments.</summary>
    private static class Script
    {
        public static int Run(SimulatedDisk disk, Acknowledged acknowledged, WalOptions? options)
        {
            var log = new TestLog(disk, options);
            var random = new RandomSource(42);
            var entries = new List<LogEntry>();
            var state = default(HardState);
            for (int step = 0; step < 40; step++)
            {
                HardState? newState = step % 9 == 0
                    ? new HardState(new Term(state.CurrentTerm.Value + 1), new ServerId(new NodeId(1), 5))
                    : null;
                state = newState ?? state;
                ulong? truncateFrom = step % 9 == 0 && entries.Count > 2 ? (ulong)entries.Count - 1 : null;
                if (truncateFrom is { } from)
                {
                    entries.RemoveRange((int)from - 1, entries.Count - (int)from + 1);
                }

                LogEntry[] added = [.. Enumerable.Range(1, random.Below(4)).Select(i =>
                    TestLog.Entry((ulong)(entries.Count + i), state.CurrentTerm.Value, random.Below(900)))];
                entries.AddRange(added);
                log.Write(newState, truncateFrom, added);
                if (step % 3 != 0)
                {
                    log.Log.Sync();
                    acknowledged.Take(entries, state);
                }

                log.Log.WorkInBackground(idle: step % 5 == 0);
            }

            return disk.Operations;
        }

        public sealed class Acknowledged
        {
            private List<LogPosition> _entries = [];
            private HardState _state;

            public void Take(List<LogEntry> entries, HardState state)
            {
                _entries = [.. entries.Select(entry => entry.Position)];
                _state = state;
            }

            /// <summary>Requires that all acknowledged entries exist, or were truncated in a later term.</summary>
            public void ShouldBeIn(TestLog log, string when)
            {
                log.Describe();
                List<LogPosition> found = [.. log.ReadAll().Select(entry => entry.Position)];
                bool laterTerm = log.Recovered.HardState.CurrentTerm > _state.CurrentTerm;
                if (!laterTerm)
                {
                    found.Take(_entries.Count).ShouldBe(_entries, when);
                    log.Recovered.HardState.ShouldBe(_state, when);
                }
                else
                {
                    found.Take(_entries.Count - 2).ShouldBe(_entries.Take(_entries.Count - 2), when);
                }
            }
        }
    }
}
