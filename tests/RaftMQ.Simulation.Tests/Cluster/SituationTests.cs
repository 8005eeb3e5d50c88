using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>A situation is counted only if it really happened. The tier T1 requires that each situation happens.</summary>
public sealed class SituationTests
{
    [Fact, Slow]
    public void The_end_of_a_process_never_separates_a_term_from_its_log_entries_within_a_segment()
    {
        // Written data survives the end of the process, and a term is written together with its log entries. Only a write unit
        // that continues in the next segment takes two writes, so no process fills a segment here.
        HashSet<FaultKind> without = [.. Enum.GetValues<FaultKind>().Where(other => other != FaultKind.Crash)];
        Enumerable.Range(1, Effort.Of(gate: 4, full: 40))
            .Select(seed =>
                new SimulationOptions { Seed = (ulong)seed, Events = 4_000, Without = without, SegmentBytes = 8 << 20 })
            .ShouldAllBe(options => SimulationRunner.Make(options).Reached[(int)Situation.CrashBetweenTermAndLog] == 0);
    }
}
