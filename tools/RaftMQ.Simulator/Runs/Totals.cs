using System.Collections.Immutable;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Runs;

/// <summary>
/// The sums over all simulations so far. The sums do not depend on the order in which simulations end, so they are the same for
/// any number of workers. Thread-safe.
/// </summary>
internal sealed class Totals
{
    /// <summary>The maximum number of failures that are stored. Further failures are only counted.</summary>
    public const int MaxKeptFailures = 20;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<int, Failure> _failures = [];
    private readonly SortedDictionary<int, ulong> _digests = [];
    private readonly long[] _times = new long[Enum.GetValues<Situation>().Length];
    private readonly int[] _seedsThatReached = new int[Enum.GetValues<Situation>().Length];
    private Figures _sums = Figures.None;

    /// <param name="place">The position of the simulation in the plan.</param>
    public void Add(int place, SimulationOptions options, SimulationResult result)
    {
        lock (_gate)
        {
            _sums = _sums with
            {
                Runs = _sums.Runs + 1,
                Events = _sums.Events + result.Events,
                Operations = _sums.Operations + result.Operations,
                Messages = _sums.Messages + result.Messages,
                CheckedByWgl = _sums.CheckedByWgl + result.CheckedByWgl,
                SkippedByWgl = _sums.SkippedByWgl + result.SkippedByWgl,
                Checks = _sums.Checks + result.Checks,
                Failed = _sums.Failed + (result.Failure is null ? 0 : 1),
                TraceHash = _sums.TraceHash + Mix(result.TraceHash + (ulong)place),
            };
            _digests.Add(place, result.Digest);
            for (int i = 0; i < result.Reached.Count; i++)
            {
                _times[i] += result.Reached[i];
                _seedsThatReached[i] += result.Reached[i] > 0 ? 1 : 0;
            }

            if (result.Failure is { } finding)
            {
                _failures.Add(place, new Failure(options, finding, result.LastLines));
                if (_failures.Count > MaxKeptFailures)
                {
                    _failures.Remove(_failures.Keys.Last());
                }
            }
        }
    }

    public Figures Figures
    {
        get
        {
            lock (_gate)
            {
                return _sums with
                {
                    Times = [.. _times],
                    SeedsThatReached = [.. _seedsThatReached],
                    Failures = [.. _failures.Values],
                };
            }
        }
    }

    /// <summary>
    /// Returns the digest of the simulation at a position in the plan, or null if that simulation has not ended.
    /// </summary>
    public ulong? DigestAt(int place)
    {
        lock (_gate)
        {
            return _digests.TryGetValue(place, out ulong digest) ? digest : null;
        }
    }

    // Mixes the bits of a hash before it is added to the sum (the finaliser of SplitMix64), so that hashes do not cancel out.
    private static ulong Mix(ulong value)
    {
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }
}

/// <summary>The sums over several simulations.</summary>
/// <param name="Runs">The number of simulations.</param>
/// <param name="Operations">The number of client operations that were started.</param>
/// <param name="Messages">The number of queue messages that the checks have accounted for.</param>
/// <param name="Checks">The number of invariant checks.</param>
/// <param name="TraceHash">A hash of all traces.</param>
/// <param name="Times">How often each <see cref="Situation"/> was reached.</param>
/// <param name="SeedsThatReached">How many simulations reached each situation.</param>
/// <param name="Failures">The first failures, in the order of the plan.</param>
internal sealed record Figures(
    int Runs, int Failed, long Events, long Operations, long Messages, long Checks, ulong TraceHash, ImmutableArray<long> Times,
    ImmutableArray<int> SeedsThatReached,
    ImmutableArray<Failure> Failures)
{
    public static readonly Figures None = new(0, 0, 0, 0, 0, 0, 0, [], [], []);

    /// <summary>
    /// The number of topics whose history was checked for linearizability with the WGL search (Wing, Gong and Lowe).
    /// </summary>
    public long CheckedByWgl { get; init; }

    /// <summary>
    /// The number of topics that the linearizability search skipped, because the engine confused two requests with the same key.
    /// </summary>
    public long SkippedByWgl { get; init; }

    public double OperationsPerThousand => Events == 0 ? 0 : 1_000.0 * Operations / Events;

    /// <summary>The share of the simulations that reached a situation.</summary>
    public double ShareOf(Situation situation) => Runs == 0 ? 0 : (double)SeedsThatReached[(int)situation] / Runs;
}
