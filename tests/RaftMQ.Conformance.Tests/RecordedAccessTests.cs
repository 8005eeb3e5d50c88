using System.Collections.Concurrent;
using RaftMQ.Conformance.Access;

namespace RaftMQ.Conformance.Tests;

/// <summary>RaftMQ admits nobody whom RabbitMQ 4.2.5 refused (tools/RaftMQ.Conformance/README.md#access).</summary>
public sealed class RecordedAccessTests
{
    /// <summary>Missing plugins, an own conf.d, an empty advanced.config, and definitions with and without their key.</summary>
    private static readonly int[] Sample = [5, 34, 44, 58, 80, 99];

    [Fact, Slow]
    public async Task Whoever_RabbitMQ_refuses_is_refused_or_the_node_does_not_start()
    {
        string? whyUnavailable = await Container.WhyUnavailableAsync();
        Assert.SkipWhen(whyUnavailable is not null, whyUnavailable ?? "");
        List<AccessRecording> recorded = AccessRecording.Load(Path.Combine(AppContext.BaseDirectory, "access.jsonl.br"));
        Image image = Image.OfRaftMq();
        ConcurrentBag<Verdict> verdicts = [];

        await Parallel.ForEachAsync(
            Effort.Of(gate: recorded.FindAll(each => Sample.Contains(each.Setup.Seed)), full: recorded),
            new ParallelOptions { MaxDegreeOfParallelism = 2 },
            async (each, _) => verdicts.Add(new Verdict(each.Setup, each.RabbitMq, await Container.RunAsync(image, each.Setup))));

        string summary = Verdict.Summarize(verdicts);
        string.Join("\n\n", verdicts.Where(verdict => verdict.Differences.Length > 0)).ShouldBeEmpty(summary);
        verdicts.Count.ShouldBe(Effort.Of(gate: Sample.Length, full: 200));

        // A node that never starts, or a client that never gets in, would keep the rule, too.
        verdicts.Count(verdict => verdict.Common.Length > 0).ShouldBeGreaterThan(verdicts.Count / 3, summary);
    }
}
