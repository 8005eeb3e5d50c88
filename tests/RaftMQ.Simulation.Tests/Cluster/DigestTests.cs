using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>Different simulations have different hashes.</summary>
public sealed class DigestTests
{
    [Fact]
    public void Different_texts_give_different_traces()
    {
        HashOf(trace => trace.Record(1, 2, TraceKind.Report, text: "leads"))
            .ShouldNotBe(HashOf(trace => trace.Record(1, 2, TraceKind.Report, text: "waits")));
        HashOf(trace => trace.Add("body1")).ShouldNotBe(HashOf(trace => trace.Add("body2")));
        HashOf(trace => trace.Add((string?)null)).ShouldNotBe(HashOf(trace => trace.Add(string.Empty)));
    }

    [Fact]
    public void The_digest_covers_every_part_of_a_result()
    {
        SimulationResult result = SimulationRunner.Make(new SimulationOptions { Seed = 3, Events = 300 });
        var failure = new Finding("I13", "a read missed a message");
        SimulationResult[] others =
        [
            result with { Checks = result.Checks + 1 },
            result with { Messages = result.Messages + 1 },
            result with { SkippedByWgl = result.SkippedByWgl + 1 },
            result with { TraceHash = result.TraceHash + 1 },
            result with { Reached = [.. result.Reached.SkipLast(1), result.Reached[^1] + 1] },
            result with { Failure = failure },
            result with { Failure = failure with { Message = "a read missed a massage" } },
        ];

        others.Append(result).Select(other => other.Digest).Distinct().Count().ShouldBe(others.Length + 1);
        (result with
        {
            Failure = failure with { Message = failure.Message + "\n at Core.Step" },
        }).Digest.ShouldBe(others[^2].Digest, "the stack of an exception is no part of it");
    }

    private static ulong HashOf(Action<Trace> what)
    {
        var trace = new Trace(null);
        what(trace);
        return trace.Hash;
    }
}
