using System.CommandLine;
using System.Diagnostics;
using System.Text.Json;
using RaftMQ.Queues;
using RaftMQ.Simulation;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulator.Commands;
using static System.FormattableString;

namespace RaftMQ.Simulator.Search;

/// <summary>
/// <c>search</c>: looks for requests that cost much more than the engine counts, or that break a promise
/// (tools/RaftMQ.Simulator/README.md#search).
/// </summary>
/// <param name="errors">The output for progress.</param>
internal sealed class SearchCommand(TextWriter output, TextWriter errors, CancellationToken stop)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(10);

    private readonly Option<int?> _seed =
        SharedOptions.Bounded("--seed", "N", "The seed of the search. Default: a new one, which is printed.", 0, int.MaxValue);

    private readonly Option<int?> _minutes =
        SharedOptions.Bounded("--minutes", "N", "Stop after this time. Default 1, or no limit with --sequences.", 1, 10_080);

    private readonly Option<int?> _sequences =
        SharedOptions.Bounded("--sequences", "N", "Stop after this many sequences.", 1, int.MaxValue);

    private readonly Option<Ratio[]> _ratios = new("--ratios")
    {
        Description = "The ratios to raise. Default: all. Without Time, a seed gives the same sequences again.",
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<FileInfo> _replay = new Option<FileInfo>("--replay")
    {
        HelpName = "FILE",
        Description = "Do not search, but measure the sequences in the output of an earlier search.",
    }.AcceptExistingOnly();

    public Command Build()
    {
        var command = new Command(
            "search",
            "Mutates sequences of requests, and prints those that cost the most heap, disk and time for what the queues count. "
            + "Between them, it runs random histories near the memory limit. The exit code is 1 if a ratio of bytes is above 2, "
            + "or if a sequence breaks a promise.")
        {
            _seed, _minutes, _sequences, _ratios, _replay,
        };
        command.SetAction(parsed => parsed.GetValue(_replay) is { } file ? Replay(file) : Search(parsed));
        return command;
    }

    private int Search(ParseResult parsed)
    {
        int seed = parsed.GetValue(_seed) ?? Random.Shared.Next();
        int? sequences = parsed.GetValue(_sequences);
        int minutes = parsed.GetValue(_minutes) ?? (sequences is null ? 1 : int.MaxValue);
        Ratio[] ratios = parsed.GetValue(_ratios) is { Length: > 0 } chosen ? [.. chosen.Distinct()] : Enum.GetValues<Ratio>();
        var evolution = new Evolution((ulong)seed, ratios);
        RandomSource histories = new RandomSource((ulong)seed).Fork(1);
        output.WriteLine(Invariant($"seed {seed}"));
        var clock = Stopwatch.StartNew();
        TimeSpan nextProgress = ProgressInterval;
        while (evolution.Trials < (sequences ?? int.MaxValue) && clock.Elapsed.TotalMinutes < minutes
            && !stop.IsCancellationRequested)
        {
            // Compiling, a collection or another program may have taken the time. So a new record must repeat itself.
            Trial trial = Measure(evolution.NextSequence());
            IReadOnlyList<Step> history = TightHistory.Draw(histories);
            if (!KeepsPromises(trial.Steps, trial.Broken) || !KeepsPromises(history, Run(history, BrokenBy)))
            {
                return ExitCode.Failed;
            }

            bool mustRepeat = ratios.Contains(Ratio.Time) && evolution.IsRecord(trial, Ratio.Time);
            evolution.Add(mustRepeat ? new[] { trial, Measure(trial.Steps) }.MinBy(each => each.Ratios[Ratio.Time])! : trial);
            if (clock.Elapsed >= nextProgress)
            {
                nextProgress = clock.Elapsed + ProgressInterval;
                errors.WriteLine(Summary(evolution, clock.Elapsed));
            }
        }

        output.WriteLine(Summary(evolution, clock.Elapsed));
        foreach ((Ratio ratio, Trial trial) in evolution.Worst)
        {
            Write($"the highest ratio {ratio}{(trial.Exceeds(ratio) ? " is TOO HIGH" : "")}: {RatiosOf(trial)}", trial.Steps);
        }

        if (evolution.Worst.Any(worst => worst.Value.Exceeds(worst.Key)))
        {
            return ExitCode.Failed;
        }

        return stop.IsCancellationRequested ? ExitCode.Interrupted : ExitCode.Success;
    }

    private int Replay(FileInfo file)
    {
        List<List<Step>> sequences = [[]];
        foreach (string line in File.ReadLines(file.FullName))
        {
            try
            {
                if (line.StartsWith('{'))
                {
                    sequences[^1].Add(Step.Parse(line));
                }
                else
                {
                    sequences.Add([]);
                }
            }
            catch (JsonException wrong)
            {
                throw new InvalidArgumentsException($"{file.Name}: {line} is no step: {wrong.Message}");
            }
        }

        Trial[] trials = [.. sequences.Where(steps => steps.Count > 0).Select(Measure)];
        if (trials.Length == 0)
        {
            throw new InvalidArgumentsException($"{file.Name} has no steps; give the output of an earlier search");
        }

        Array.ForEach(trials, trial => Write(RatiosOf(trial), trial.Steps));
        bool keepsPromises = trials.All(trial => KeepsPromises(trial.Steps, trial.Broken));
        return keepsPromises && !trials.Any(trial => trial.Ratios.Keys.Any(trial.Exceeds)) ? ExitCode.Success : ExitCode.Failed;
    }

    private static IReadOnlyDictionary<PromiseKind, string> BrokenBy(IReadOnlyList<Step> steps) =>
        Trial.BrokenBy(steps, ClusterFeatures.Newest);

    /// <summary>Prints a sequence that breaks a promise, without the steps that are not needed for that.</summary>
    private bool KeepsPromises(IReadOnlyList<Step> steps, IReadOnlyDictionary<PromiseKind, string> broken)
    {
        if (broken.Count == 0)
        {
            return true;
        }

        for (int place = steps.Count - 1; place >= 0 && steps.Count > 1; place--)
        {
            Step[] shorter = [.. steps.Take(place), .. steps.Skip(place + 1)];
            if (Run(shorter, BrokenBy) is { Count: > 0 } stillBroken)
            {
                (steps, broken) = (shorter, stillBroken);
            }
        }

        Write($"this sequence BREAKS A PROMISE: {string.Join("; ", broken.Select(each => $"{each.Key}, {each.Value}"))}", steps);
        return false;
    }

    private Trial Measure(IReadOnlyList<Step> steps) => Run(steps, Trial.Of);

    private T Run<T>(IReadOnlyList<Step> steps, Func<IReadOnlyList<Step>, T> execute)
    {
        try
        {
            return execute(steps);
        }
        catch
        {
            Write("this sequence has thrown an exception:", steps);
            throw;
        }
    }

    private void Write(string title, IReadOnlyList<Step> steps) =>
        output.WriteLine(string.Join(output.NewLine, ["", title, .. steps.Select(step => $"{step}")]));

    private static string Summary(Evolution evolution, TimeSpan elapsed) =>
        Invariant($"{evolution.Trials} sequences and as many histories in {elapsed.TotalSeconds:0} s ")
        + Invariant($"({Environment.CpuUsage.TotalTime.TotalSeconds:0} s of processor time): ")
        + string.Join(", ", evolution.Worst.Select(worst => Invariant($"{worst.Key} {worst.Value.Ratios[worst.Key]:0.00}")));

    private static string RatiosOf(Trial trial) =>
        string.Join(", ", trial.Ratios.Select(each => Invariant($"{each.Key} {each.Value:0.00}")));
}
