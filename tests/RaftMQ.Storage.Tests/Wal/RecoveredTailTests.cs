using RaftMQ.Consensus;
using RaftMQ.Simulation.Disk;

namespace RaftMQ.Storage.Tests.Wal;

public sealed class RecoveredTailTests
{
    [Fact]
    public void Recovery_keeps_only_the_newest_entries_in_memory()
    {
        var log = new TestLog(new SimulatedDisk(1), TestLog.SmallSteps with { TailBytes = 1_000 });
        LogEntry[] entries = [.. Enumerable.Range(1, 50).Select(index => TestLog.Entry((ulong)index, term: 1, bytes: 100))];
        log.WriteAndSync(new HardState(new Term(1), null), entries: entries);

        log.Reopen();

        LogIndex[] kept = [.. log.Recovered.Tail.Select(entry => entry.Index)];
        kept.Length.ShouldBeInRange(10, 20);
        kept.ShouldBe([.. entries.TakeLast(kept.Length).Select(entry => entry.Index)]);
    }
}
