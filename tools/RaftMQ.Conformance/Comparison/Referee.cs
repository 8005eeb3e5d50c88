using System.Collections.Concurrent;
using RaftMQ.Conformance.Brokers;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>Compares programs on RabbitMQ and on clusters of RaftMQ, and reports the result. Thread-safe.</summary>
/// <param name="rabbit">
/// The address of RabbitMQ. May be null if all programs have recordings. Without RabbitMQ, the referee cannot repeat a program to
/// confirm a difference, and cannot shrink the program.
/// </param>
/// <param name="timeout">See <see cref="Runner.ReplayAsync"/>.</param>
internal sealed class Referee(BrokerAddress? rabbit, IReadOnlyList<LocalCluster> clusters, TimeSpan timeout)
{
    /// <summary>
    /// The argument <c>patience</c> of <see cref="Runner.RecordAsync"/> for each repetition on RabbitMQ. The values vary, because
    /// short pauses reveal races and long pauses reveal late events.
    /// </summary>
    private static readonly int[] Repeats = [4, 1, 2, 1];

    private readonly Lock _gate = new();
    private readonly Dictionary<AllowedDifference, List<Difference>> _hits =
        AllowedDifference.All.ToDictionary(row => row, _ => new List<Difference>());
    private readonly ConcurrentQueue<(Difference Difference, LocalCluster Cluster)> _differences = [];
    private long _steps;
    private long _comparedSteps;

    /// <summary>Raised after a difference was added to <see cref="Differences"/>. Never raised concurrently.</summary>
    public event Action<Difference>? Differed;

    public Coverage Coverage { get; } = new();

    public int Compared { get; private set; }

    /// <summary>The number of programs for which RabbitMQ was not deterministic.</summary>
    public int Discarded { get; private set; }

    /// <summary>The number of programs whose comparison ended early because of an allowed difference.</summary>
    public int CutShort { get; private set; }

    public IReadOnlyList<Difference> Differences => [.. _differences.Select(each => each.Difference)];

    /// <summary>Records a program on RabbitMQ, and repeats the program to check that the result is always the same.</summary>
    /// <returns>Null if a repetition gives another result.</returns>
    public static async Task<Recording?> RecordRepeatablyAsync(BrokerAddress rabbit, Recording program, int repeats) =>
        await Runner.RecordAsync(rabbit, program, patience: 2) is { } recording
        && await IsRepeatableAsync(rabbit, recording, repeats)
            ? recording
            : null;

    /// <summary>Runs a program on each cluster of RaftMQ, and compares the result with RabbitMQ's result.</summary>
    /// <returns>False if the program is discarded because RabbitMQ was not deterministic.</returns>
    public async Task<bool> CompareAsync(Recording program)
    {
        Recording? recording = program.Observations.Count > 0 ? program : await Runner.RecordAsync(rabbit!, program, patience: 1);
        List<(Verdict Verdict, LocalCluster Cluster)> results = [];
        foreach (LocalCluster cluster in recording is null ? [] : clusters)
        {
            results.Add((await Runner.ReplayAsync(cluster.NextNode(), recording!, timeout), cluster));
            if (results[^1].Verdict.Difference is { } difference)
            {
                bool isReal = rabbit is null || await IsRepeatableAsync(rabbit, difference.Recording, Repeats.Length);
                recording = isReal ? recording : null;
                break;
            }
        }

        lock (_gate)
        {
            if (recording is null)
            {
                Discarded++;
                return false;
            }

            Count(recording, [.. results.Select(result => result.Verdict)]);
            if (results[^1] is ({ Difference: { } found }, var where))
            {
                _differences.Enqueue((found, where));
                Differed?.Invoke(found);
            }

            return true;
        }
    }

    /// <summary>
    /// Groups the differences by <see cref="Difference.Signature"/>, and prints the shortest programs of each group.
    /// </summary>
    /// <param name="examples">The number of programs to print for each group.</param>
    /// <param name="shrink">Whether to shrink the programs first. Shrinking needs RabbitMQ.</param>
    /// <param name="withEvents">See <see cref="Difference.Describe"/>.</param>
    public Task PrintDifferencesAsync(TextWriter output, int examples, bool shrink, bool withEvents) => Parallel.ForEachAsync(
        _differences.GroupBy(each => each.Difference.Signature).OrderByDescending(group => group.Count()),
        new ParallelOptions { MaxDegreeOfParallelism = shrink ? 16 : 1 },
        async (group, _) =>
        {
            string names = string.Join(' ', group.Take(8).Select(each => each.Difference.Recording.Name));
            string text = $"== {group.Key} ({group.Count()} programs: {names})\n";
            var shortest = group.OrderBy(each => each.Difference.Recording.Steps.Count).Take(examples);
            foreach ((Difference found, LocalCluster cluster) in shortest)
            {
                Difference shown = shrink ? await Shrinker.ShrinkAsync(found, steps => CompareOnceAsync(steps, cluster)) : found;
                text += $"program {found.Recording.Name} on {cluster.Name}\n{shown.Describe(withEvents)}\n\n";
            }

            await output.WriteAsync(text, CancellationToken.None);
        });

    /// <summary>Prints the shortest programs of each allowed difference, so that a reader can check its predicates.</summary>
    public void PrintAllowed(TextWriter output, int examples, bool withEvents)
    {
        foreach ((AllowedDifference allowed, List<Difference> hits) in _hits)
        {
            foreach (Difference hit in hits.OrderBy(hit => hit.Recording.Steps.Count).Take(examples))
            {
                output.WriteLine($"allowed in program {hit.Recording.Name}: {allowed.Name}\n{hit.Describe(withEvents)}\n");
            }
        }
    }

    public void PrintSummary(TextWriter output)
    {
        output.WriteLine("Programs with each allowed difference, or - if programs cannot reach it:");
        foreach (AllowedDifference allowed in AllowedDifference.All)
        {
            string hits = allowed is { Predicates: [], Undo: null } ? "-" : $"{_hits[allowed].Count}";
            output.WriteLine($"{hits,7}  {allowed.Name} ({allowed.Reason})");
        }

        double percent = 100.0 * CutShort / Math.Max(Compared, 1);
        output.WriteLine($"An allowed difference cut {CutShort} programs short ({percent:0.0} %). "
            + $"{_comparedSteps} of {_steps} steps were compared.");
        output.WriteLine($"{Discarded} programs were discarded, because RabbitMQ disagreed with itself.");
        string names = string.Join(" and ", clusters.Select(cluster => cluster.Name));
        output.WriteLine($"{Compared} programs were compared on {names}: {_differences.Count} differ.");
    }

    private static async Task<bool> IsRepeatableAsync(BrokerAddress rabbit, Recording recording, int repeats)
    {
        for (int repeat = 0; repeat < repeats; repeat++)
        {
            if ((await Runner.RecordAsync(rabbit, recording, Repeats[repeat % Repeats.Length]))?.AgreesWith(recording) != true)
            {
                return false;
            }
        }

        return true;
    }

    private async Task<Difference?> CompareOnceAsync(IReadOnlyList<Method> steps, LocalCluster cluster) =>
        await Runner.RecordAsync(rabbit!, new Recording("shrunk", steps, []), patience: 2) is { } recording
            ? (await Runner.ReplayAsync(cluster.NextNode(), recording, timeout / 4)).Difference
            : null;

    private void Count(Recording recording, Verdict[] verdicts)
    {
        int compared = verdicts.Min(verdict => verdict.ComparedSteps);
        Compared++;
        (_steps, _comparedSteps) = (_steps + recording.Steps.Count, _comparedSteps + compared);
        CutShort += compared < recording.Steps.Count && verdicts[^1].Difference is null ? 1 : 0;
        Coverage.Add(recording.FirstSteps(compared));
        foreach (var hit in verdicts.SelectMany(verdict => verdict.Hits).DistinctBy(hit => hit.Key))
        {
            _hits[hit.Key].Add(hit.Value);
        }
    }
}
