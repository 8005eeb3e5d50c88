using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>The simulated operator makes every kind of change and gets every kind of response.</summary>
public sealed class OperatorTests
{
    private static readonly FaultKind[] Kinds = [FaultKind.Membership, FaultKind.Crash, FaultKind.Partition, FaultKind.Delay];

    [Fact, Slow(Tier.Full)]
    public void Every_kind_of_change_and_every_kind_of_result_happens()
    {
        List<string> lines = [];
        for (ulong seed = 1; seed <= 30; seed++)
        {
            HashSet<FaultKind> without = [.. Enum.GetValues<FaultKind>().Except(Kinds)];
            SimulationRunner.Make(new SimulationOptions
            {
                Seed = seed,
                Events = 4_000,
                Without = without,
                Trace = lines.Add,
            }).Failure.ShouldBeNull($"seed {seed}");
        }

        foreach (string change in new[] { "add", "replace", "remove", "move", "transfer" })
        {
            lines.ShouldContain(line => line.Contains($" {change} ") && line.Contains($": {ChangeOutcome.Done}"));
        }

        foreach (ChangeOutcome outcome
            in Enum.GetValues<ChangeOutcome>().Except([ChangeOutcome.Busy, ChangeOutcome.TooFewVoters]))
        {
            lines.ShouldContain(line => line.Contains($": {outcome}"), $"{outcome}");
        }

        lines.ShouldContain(line => line.Contains("new nodes started together") && line.Contains("a=2"));
    }
}
