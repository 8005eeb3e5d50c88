using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>A situation is counted only if it really happened.</summary>
public sealed class Situations
{
    [CiFact]
    public void The_end_of_a_process_never_separates_a_term_from_its_log_entries()
    {
        // Written data survives the end of the process, and a term is written together with its log
        // entries.
        Reaches(FaultKind.Crash, Situation.CrashBetweenTermAndLog, firstSeed: 1, seeds: 40).ShouldBeFalse();
    }

    [CiFact]
    public void A_power_failure_can_separate_a_term_from_its_log_entries()
    {
        // If messages are lost, a node often learns of a term together with its first entries.
        FaultKind[] kinds = [FaultKind.PowerLoss, FaultKind.Partition, FaultKind.Loss];
        HashSet<FaultKind> without = [.. Enum.GetValues<FaultKind>().Except(kinds)];
        Enumerable.Range(1, 2_000)
            .Select(seed => new RunOptions { Seed = (ulong)seed, Events = 4_000, Without = without })
            .Where(options => new Plan(options) is { InitialNodes: >= 3 } plan && kinds.All(plan.IsOn))
            .Any(options => Run.Make(options).Reached[(int)Situation.CrashBetweenTermAndLog] > 0)
            .ShouldBeTrue();
    }

    private static bool Reaches(FaultKind alone, Situation situation, int firstSeed, int seeds)
    {
        HashSet<FaultKind> without = [.. Enum.GetValues<FaultKind>().Where(other => other != alone)];
        return Enumerable.Range(firstSeed, seeds)
            .Any(seed => Run.Make(
                new RunOptions { Seed = (ulong)seed, Events = 4_000, Without = without }).Reached[(int)situation] > 0);
    }
}
