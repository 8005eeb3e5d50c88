using System.Collections.Concurrent;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Runs;

namespace RaftMQ.Simulator.Tests.Runs;

/// <summary>No other test may run meanwhile, because the heap is that of the whole process.</summary>
[Collection(nameof(HeapTests))]
[CollectionDefinition(nameof(HeapTests), DisableParallelization = true)]
public sealed class HeapTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(100_000)]
    public void A_memory_leak_shows_as_growth_of_the_heap(int leftByARun)
    {
        const int Runs = 200;
        var left = new ConcurrentQueue<byte[]>();
        SimulationOptions[] plan =
            [.. Enumerable.Range(1, Runs).Select(seed => new SimulationOptions { Seed = (ulong)seed, Events = 1_000 })];
        var runner = new Runner(Leak, plan) { Workers = 2 };

        runner.Run(_ => { }, TestContext.Current.CancellationToken);

        (runner.FirstHeap!.Runs, runner.LastHeap!.Runs).ShouldBe((Runs / 10, Runs));
        long grownBy = runner.LastHeap.Bytes - runner.FirstHeap.Bytes;
        long expected = (Runs - (Runs / 10)) * (long)leftByARun;
        grownBy.ShouldBeInRange(expected - 2_000_000, expected + 2_000_000, $"{left.Count} runs");
        runner.Totals.Figures.Runs.ShouldBe(Runs);

        // Otherwise a thread may still refer to the arrays when the next case begins, and its heap would shrink.
        left.Clear();

        SimulationResult Leak(SimulationOptions options)
        {
            left.Enqueue(new byte[leftByARun]);
            return StubSimulations.Passing(options);
        }
    }
}
