using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>Simulations with only one kind of fault succeed.</summary>
public sealed class SingleFaultTests
{
    public static TheoryData<FaultKind> Kinds => [.. Enum.GetValues<FaultKind>()];

    [Theory, Slow]
    [MemberData(nameof(Kinds))]
    public void A_run_with_one_kind_of_fault_succeeds(FaultKind kind)
    {
        HashSet<FaultKind> without = [.. Enum.GetValues<FaultKind>().Where(other => other != kind)];
        for (ulong seed = 1; seed <= Effort.Of(gate: 1UL, full: 6UL); seed++)
        {
            SimulationResult result =
                SimulationRunner.Make(new SimulationOptions { Seed = seed, Events = 4_000, Without = without });

            result.Failure.ShouldBeNull($"seed {seed}, {kind} alone: {result.Failure}\n{string.Join('\n', result.LastLines)}");
        }
    }

    [Theory, Slow]
    [InlineData(Profile.Any)]
    [InlineData(Profile.Formation)]
    [InlineData(Profile.SingleNode)]
    [InlineData(Profile.Disks)]
    [InlineData(Profile.Network)]
    public void Some_runs_of_each_profile_succeed(Profile profile)
    {
        for (ulong seed = 101; seed <= Effort.Of(gate: 102UL, full: 112UL); seed++)
        {
            SimulationResult result =
                SimulationRunner.Make(new SimulationOptions { Seed = seed, Events = 5_000, Profile = profile });

            result.Failure.ShouldBeNull($"seed {seed}, {profile}: {result.Failure}\n{string.Join('\n', result.LastLines)}");
        }
    }
}
