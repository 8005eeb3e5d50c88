using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Runs;

/// <summary>The result of a run. It is the same for the same options.</summary>
public sealed record SimulationResult
{
    /// <summary>The seed.</summary>
    public required ulong Seed { get; init; }

    /// <summary>
    /// The number of handled inputs, messages, finished disk work and client requests, with the
    /// liveness phase and without ticks.
    /// </summary>
    public required long Events { get; init; }

    /// <summary>How many client operations were started.</summary>
    public required long Operations { get; init; }

    /// <summary>How many messages were accounted for at the end.</summary>
    public required long Messages { get; init; }

    /// <summary>
    /// How many topics with at least one publish the linearizability search checked, too (Wing and
    /// Gong, Lowe).
    /// </summary>
    public int CheckedByWgl { get; init; }

    /// <summary>How many topics were not checked, because the engine took two requests with one key for the same.</summary>
    public int SkippedByWgl { get; init; }

    /// <summary>How many checks of invariants there were.</summary>
    public required long Checks { get; init; }

    /// <summary>How often each situation was reached, by <see cref="Situation"/>.</summary>
    public required IReadOnlyList<long> Reached { get; init; }

    /// <summary>A hash of all events. It is the same on every machine.</summary>
    public required ulong TraceHash { get; init; }

    /// <summary>The first problem, or null.</summary>
    public required Finding? Failure { get; init; }

    /// <summary>
    /// A hash of this result. It is the same on every machine for the same options. Of an error
    /// message it contains only the first line, because the rest may be a stack trace that depends
    /// on the compiler.
    /// </summary>
    public ulong Digest
    {
        get
        {
            var digest = new Digest();
            foreach (long number in (long[])[Events, Operations, Messages, CheckedByWgl, SkippedByWgl, Checks, .. Reached])
            {
                digest.Add((ulong)number);
            }

            digest.Add(Seed);
            digest.Add(TraceHash);
            digest.Add(Failure?.Invariant);
            digest.Add(Failure?.Message.Split('\n')[0]);
            return digest.Value;
        }
    }

    /// <summary>The last lines of the trace before the failure; empty if there is none.</summary>
    public required IReadOnlyList<string> LastLines { get; init; }
}
