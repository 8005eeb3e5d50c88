using RaftMQ.Simulation;

namespace RaftMQ.Simulator.Search;

/// <summary>
/// Mutates the sequences with the highest ratios, as PerfFuzz does (Lemieux and others, 2018). Each ratio has a population with
/// the best sequence for each kind of main step, so that one idea does not crowd out the others.
/// Without <see cref="Ratio.Time"/>, a seed gives the same sequences again.
/// </summary>
internal sealed class Evolution(ulong seed, IReadOnlyList<Ratio> ratios)
{
    private const int MaxSteps = 12;
    private const int MinPopulation = 4;

    /// <summary>The populations converge. So they are emptied after this many trials.</summary>
    private const int TrialsPerEpoch = 3_000;

    /// <summary>Of two sequences with nearly the same ratio, the shorter one is easier to understand.</summary>
    private const double PenaltyPerStep = 0.01;

    private readonly RandomSource _random = new(seed);
    private readonly Dictionary<Ratio, Trial[]> _populations = [];
    private readonly SortedDictionary<Ratio, Trial> _worst = [];

    /// <summary>The last trial, if it was new and only a larger state can show whether its heap is too large.</summary>
    private Trial? _suspect;
    private bool _isNew;

    public int Trials { get; private set; }

    public IReadOnlyDictionary<Ratio, Trial> Worst => _worst;

    public IReadOnlyList<Step> NextSequence()
    {
        Trial[] population = _populations.GetValueOrDefault(ratios[Trials % ratios.Count], []);
        _isNew = _suspect is null && (population.Length < MinPopulation || _random.Percent(75));
        if (_suspect is { } small)
        {
            return [.. small.Steps.Select(step => step == small.MainStep ? step.Times(16) : step)];
        }

        if (_isNew)
        {
            // Most costs need messages, so a new sequence has a publish between its other steps.
            Step publish = Step.Draw(_random) with { Kind = StepKind.Publish, Family = 0, Count = 1 << (8 + _random.Below(4)) };
            return [.. DrawSteps(_random.Below(4)), publish, .. DrawSteps(_random.Below(4))];
        }

        List<Step> steps = [.. _random.OneOf<Trial>(population).Steps];
        for (int changes = 1 + _random.Below(3); changes > 0; changes--)
        {
            Mutate(steps, _random.OneOf<Trial>(population).Steps);
        }

        return [.. steps.Take(MaxSteps)];
    }

    public void Add(Trial trial)
    {
        _suspect = _isNew && trial.IsSuspect ? trial : null;
        if (++Trials % TrialsPerEpoch == 0)
        {
            _populations.Clear();
        }

        foreach (Ratio ratio in ratios)
        {
            Trial[] population = [trial, .. _populations.GetValueOrDefault(ratio, [])];
            _populations[ratio] =
                [.. population.OrderByDescending(each => Fitness(each, ratio)).DistinctBy(each => each.MainStep.Kind)];
            if (IsRecord(trial, ratio))
            {
                _worst[ratio] = trial;
            }
        }
    }

    public bool IsRecord(Trial trial, Ratio ratio) =>
        !_worst.TryGetValue(ratio, out Trial? worst)
        || (trial.Exceeds(ratio), Fitness(trial, ratio)).CompareTo((worst.Exceeds(ratio), Fitness(worst, ratio))) > 0;

    private IEnumerable<Step> DrawSteps(int count) => Enumerable.Range(0, count).Select(_ => Step.Draw(_random));

    private static double Fitness(Trial trial, Ratio ratio) => trial.Ratios[ratio] * (1 - (PenaltyPerStep * trial.Steps.Count));

    private void Mutate(List<Step> steps, IReadOnlyList<Step> other)
    {
        int place = _random.Below(steps.Count);
        switch (_random.Below(8))
        {
            case 0 when steps.Count > 1:
                steps.RemoveAt(place);
                break;
            case 1 or 2:
                steps.Insert(_random.Below(steps.Count + 1), Step.Draw(_random));
                break;
            case 3:
                steps.InsertRange(place + 1, other.Skip(_random.Below(other.Count)));
                break;
            default:
                steps[place] = steps[place].Mutate(_random);
                break;
        }
    }
}
