using RaftMQ.Conformance.Brokers;
using RaftMQ.Conformance.Comparison;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Tests;

/// <summary>RaftMQ shows a client what RabbitMQ 4.2.5 did. tools/RaftMQ.Conformance/README.md says how to record them.</summary>
public sealed class RecordedProgramTests
{
    /// <summary>Three nodes take twice the time, so they run fewer programs. Delays add to the allowed differences.</summary>
    [Theory, Slow]
    [InlineData("recorded.txt.br", 1, 50)]
    [FullData("recorded.txt.br", 1, 300)]
    [FullData("recorded.txt.br", 3, 150)]
    [FullData("streams.txt.br", 1, 60)]
    [FullData("delays.txt.br", 1, 60, 4)]
    [FullData("concurrent.txt.br", 1, 60)]
    [InlineData("concurrent.txt.br", 3, 15)]
    [FullData("concurrent.txt.br", 3, 30)]
    [InlineData("amqp10.txt.br", 1, 30)]
    [FullData("amqp10.txt.br", 1, 60)]
    [FullData("amqp10.txt.br", 3, 150)]
    [InlineData("stream-cases.txt", 3, 9)]
    [InlineData("quorum-counts.txt", 1, 6)]
    [InlineData("rare-differences.txt", 1, 3, 1)]
    public async Task No_program_shows_a_difference_that_is_not_allowed(
        string file, int nodes, int programs, int cutShortOneIn = 6)
    {
        List<Recording> recorded = Recording.Load(Path.Combine(AppContext.BaseDirectory, file));
        await using LocalCluster cluster = await LocalCluster.StartAsync(nodes);
        var referee = new Referee(rabbit: null, [cluster], timeout: TimeSpan.FromSeconds(30));

        // Each difference costs the whole timeout, so a few are enough.
        await Parallel.ForEachAsync(
            recorded.Take(programs).TakeWhile(_ => referee.Differences.Count == 0),
            new ParallelOptions { MaxDegreeOfParallelism = 48 },
            async (program, _) => await referee.CompareAsync(program));

        using var report = new StringWriter();
        await referee.PrintDifferencesAsync(report, examples: 1, shrink: false, withEvents: true);
        referee.Differences.Count.ShouldBe(0, $"{report}{cluster.Log}");
        referee.Compared.ShouldBe(programs);
        referee.CutShort.ShouldBeLessThan(programs / cutShortOneIn, "allowed differences must not hide the others");
    }
}
