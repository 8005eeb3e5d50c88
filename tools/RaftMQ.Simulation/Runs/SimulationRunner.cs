using RaftMQ.Simulation.Checkers;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Runs;

/// <summary>
/// Runs the phases of a simulation: (1) create the cluster; (2) inject faults; (3) stop the faults on a majority of the voters,
/// which must then respond to all requests; (4) check the history; (5) recover and check every disk.
/// </summary>
public static class SimulationRunner
{
    private const long Second = 1_000_000;
    private const long FormationUs = 30 * Second;
    private const long LongestFaultPhaseUs = 600 * Second;

    /// <summary>Simulates one seed. The same options give the same result on every machine.</summary>
    public static SimulationResult Make(SimulationOptions options) => Finish(new SteppedSimulation(options), options.Seed);

    /// <summary>Finishes a simulation and checks the outcome.</summary>
    internal static SimulationResult Finish(SteppedSimulation run, ulong seed)
    {
        SimulatedCluster cluster = run.StepToEnd();
        HistoryResult? result = CheckAtEnd(cluster);
        Finding? failure = cluster.Findings.First;
        return new SimulationResult
        {
            Seed = seed,
            Events = cluster.Events,
            Operations = cluster.Clients.Operations.Count,
            Messages = result?.Messages ?? 0,
            CheckedByWgl = result?.CheckedByWgl ?? 0,
            SkippedByWgl = result?.SkippedByWgl ?? 0,
            Checks = cluster.Findings.Checks,
            Reached = cluster.Situations.Counts,
            TraceHash = cluster.Trace.Hash,
            Failure = failure,
            LastLines = failure is null ? [] : cluster.Trace.LastLines,
        };
    }

    /// <summary>Runs a cluster until all clients have their responses, or until a check fails.</summary>
    internal static SimulatedCluster RunCluster(SimulationOptions options) => new SteppedSimulation(options).StepToEnd();

    /// <summary>
    /// Yields the conditions that a simulation waits for, in order. The code between two waits starts the next phase.
    /// </summary>
    internal static IEnumerable<Wait> Phases(SimulatedCluster cluster, SimulationOptions options)
    {
        foreach (Wait wait in WithFaults(cluster, cluster.Plan, options.Events, options.Horizon ?? options.Events))
        {
            yield return wait;
        }

        foreach (Wait wait in cluster.Findings.First is null ? new LivenessPhase(cluster, cluster.Plan).Run() : [])
        {
            yield return wait;
        }
    }

    /// <summary>
    /// Checks the history and then every disk. The check of the history is skipped if the simulation has already failed.
    /// </summary>
    internal static HistoryResult? CheckAtEnd(SimulatedCluster cluster)
    {
        HistoryResult? result = cluster.Findings.First is null ? Check(cluster) : null;
        Record(cluster, "final recovery");
        FinalRecovery.Check(cluster);
        return result;
    }

    /// <summary>What clients saw in a finished simulation, and what was committed.</summary>
    internal static History HistoryOf(SimulatedCluster cluster)
    {
        Invariants.ReferenceMachine? reference = cluster.Model.Cluster?.Reference;
        reference?.CatchUp();
        return new History(cluster.Clients.Operations, [.. reference?.Entries ?? []])
        {
            Versions = [.. reference?.Versions ?? []],
        };
    }

    private static IEnumerable<Wait> WithFaults(SimulatedCluster cluster, Plan plan, int events, int horizon)
    {
        Record(cluster, $"{plan.InitialNodes} of {plan.Nodes} nodes, {plan.Clients} clients");
        RandomSource starts = plan.Random.Fork(Purpose.Shape).Fork(1);
        foreach (SimulatedNode node in cluster.Nodes)
        {
            cluster.Schedule.Add(starts.Between(0, plan.HasFaultsAtStart ? 3 * Second : Second / 2), EventKind.Start, node.Id);
        }

        if (!plan.HasFaultsAtStart)
        {
            Record(cluster, "bootstrap");
            var creation = new Wait(cluster, () => IsWhole(cluster), FormationUs);
            yield return creation;
            if (!creation.IsMet && cluster.Findings.First is null)
            {
                cluster.Findings.Report("I19", "no cluster with all members after 30 seconds without faults");
            }
        }

        Record(cluster, "faults");
        cluster.Clients.BeginAll();
        cluster.Faults.Begin(horizon);
        yield return new Wait(cluster, () => cluster.Events >= events, LongestFaultPhaseUs);
        cluster.Faults.End();
    }

    private static bool IsWhole(SimulatedCluster cluster)
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            bool isInitial = node.Id <= cluster.Plan.InitialNodes;
            if (isInitial && node.Replica is not { IsMember: true, Core.Leader: not null })
            {
                return false;
            }
        }

        return true;
    }

    private static HistoryResult Check(SimulatedCluster cluster)
    {
        HistoryResult result = HistoryChecks.Check(HistoryOf(cluster), [Cluster.RequestMix.Topic]);
        if (result.Finding is { } finding)
        {
            cluster.Findings.Report(finding.Invariant, finding.Message);
        }

        return result;
    }

    private static void Record(SimulatedCluster cluster, string phase) =>
        cluster.Trace.Record(cluster.Now, 0, TraceKind.Phase, cluster.Events, text: phase);
}
