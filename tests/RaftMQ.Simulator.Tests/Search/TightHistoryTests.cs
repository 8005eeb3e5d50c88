using RaftMQ.Queues;
using RaftMQ.Simulation;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulator.Search;

namespace RaftMQ.Simulator.Tests.Search;

public sealed class TightHistoryTests
{
    [Fact]
    public void Random_histories_near_the_limit_break_no_promise()
    {
        IEnumerable<int> seeds = Enumerable.Range(1, Effort.Of(quick: 20, gate: 300, full: 3_000));

        string[] broken = [.. seeds.SelectMany(seed => BrokenBy(seed, ClusterFeatures.Newest).Select(each => $"{seed}: {each}"))];

        broken.ShouldBeEmpty();
    }

    /// <summary>Version 4 has no rule for these promises. So this shows that each oracle can find a fault.</summary>
    /// <param name="firstSeed">Where the search begins. This only saves time.</param>
    [Theory, Slow]
    [InlineData(PromiseKind.Memory, 24)]
    [InlineData(PromiseKind.Trash, 152)]
    [InlineData(PromiseKind.Rest, 152)]
    [InlineData(PromiseKind.Erasure, 62)]
    public void The_rules_of_cluster_version_4_break_each_promise(PromiseKind promise, int firstSeed) =>
        Enumerable.Range(firstSeed, 300).Any(seed => BrokenBy(seed, new ClusterFeatures(4)).ContainsKey(promise))
            .ShouldBeTrue();

    private static IReadOnlyDictionary<PromiseKind, string> BrokenBy(int seed, ClusterFeatures features) =>
        Trial.BrokenBy(TightHistory.Draw(new RandomSource((ulong)seed)), features);
}
