using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Runs;

/// <summary>The result of a simulation. The same options give the same result.</summary>
public sealed record SimulationResult
{
    public required ulong Seed { get; init; }

    /// <summary>
    /// The number of handled inputs: messages, finished disk work and client requests. Includes the liveness phase; excludes
    /// ticks.
    /// </summary>
    public required long Events { get; init; }

    /// <summary>How many client operations were started.</summary>
    public required long Operations { get; init; }

    /// <summary>The number of confirmed publishes that the checks of the history verified.</summary>
    public required long Messages { get; init; }

    /// <summary>
    /// The number of topics that the linearizability search (Wing and Gong, Lowe) checked. Topics without a publish are not
    /// counted.
    /// </summary>
    public int CheckedByWgl { get; init; }

    /// <summary>The number of topics that were not checked, because the engine confused two requests with the same key.</summary>
    public int SkippedByWgl { get; init; }

    /// <summary>The number of invariant checks.</summary>
    public required long Checks { get; init; }

    /// <summary>How often each situation was reached, by <see cref="Situation"/>.</summary>
    public required IReadOnlyList<long> Reached { get; init; }

    /// <summary>A hash of all events, the same on every machine.</summary>
    public required ulong TraceHash { get; init; }

    /// <summary>The first problem, or null.</summary>
    public required Finding? Failure { get; init; }

    /// <summary>
    /// A hash of this result, the same on every machine for the same options. Only the first line of an error message is hashed,
    /// because the rest may be a stack trace that depends on the compiler.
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

    /// <summary>The last lines of the trace before the failure; empty if nothing failed.</summary>
    public required IReadOnlyList<string> LastLines { get; init; }
}
