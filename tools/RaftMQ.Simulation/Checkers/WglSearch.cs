namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// A depth-first search for a linearization. In each state, the search tries the operations that have started and that the topic
/// can execute. The search backtracks when an operation has ended without being applied. A state consists of the set of applied
/// operations and the content of the topic. Each state is visited only once (Lowe's memoization). States are stored as 128-bit
/// hashes: among a million states, the probability of a collision is 2^-88.
/// </summary>
/// <remarks>
/// The search branches only on publishes and creations, which are called choices here. Any other operation is applied as soon as
/// it has started and the topic can execute it. This shortcut misses no valid order, because such an operation either changes
/// nothing or pops the oldest message, which is unique.
/// </remarks>
internal sealed class WglSearch
{
    private const int MaxNamed = 6;
    private const int None = -1;

    private readonly TopicOperation[] _operations;
    private readonly int[] _values;
    private readonly UInt128[] _marks;
    private readonly int[] _remaining;
    private readonly string[] _names;
    private readonly TopicState _topic;
    private readonly WglTimeline _timeline;
    private readonly WglPublishOrder _publishOrder;
    private readonly HashSet<UInt128> _tried = [];
    private readonly Stack<int> _taken = new();
    private readonly long _budget;
    private UInt128 _takenMark;
    private int[] _furthest = [];
    private int[] _furthestValues = [];

    /// <param name="remaining">The remaining messages, in order.</param>
    /// <param name="last">The time of the last event.</param>
    /// <param name="budget">The maximum number of steps.</param>
    public WglSearch(IReadOnlyList<TopicOperation> operations, IReadOnlyList<string> remaining, long last, long budget)
    {
        _operations = [.. operations.OrderBy(operation => operation.Hint), new TopicOperation
        {
            Effect = TopicEffect.SawRemaining,
            BeginsAt = last + 2,
            EndsAt = last + 3,
        }];
        _names = [.. _operations.Select(operation => operation.Value).Concat(remaining).Distinct()];
        var numbers = new Dictionary<string, int>();
        for (int i = 0; i < _names.Length; i++)
        {
            numbers.Add(_names[i], i);
        }

        _values = [.. _operations.Select(operation => numbers[operation.Value])];
        _remaining = [.. remaining.Select(value => numbers[value])];
        _marks = [.. Enumerable.Range(0, _operations.Length).Select(i => TopicState.Mark(((ulong)i << 32) | uint.MaxValue))];
        _topic = new TopicState(_operations.Length);
        _timeline = new WglTimeline(_operations, last + 1);
        _publishOrder = new WglPublishOrder(_operations, _values, _remaining, last + 2);
        _budget = budget;
    }

    public long Steps { get; private set; }

    public string Explanation { get; private set; } = string.Empty;

    public WglOutcome Run()
    {
        int failed = None;
        while (_timeline.Required > 0)
        {
            if (++Steps > _budget)
            {
                return WglOutcome.Unknown;
            }

            int next = failed == None || IsChoice(failed) ? NextAfter(failed) : None;
            if (next != None)
            {
                failed = TryTake(next) ? None : next;
            }
            else if (_taken.Count > 0)
            {
                failed = GiveBackLast();
            }
            else
            {
                Explanation = Explain();
                return WglOutcome.NotLinearizable;
            }
        }

        return WglOutcome.Linearizable;
    }

    private bool IsChoice(int operation) => _operations[operation].Effect is TopicEffect.Published or TopicEffect.Created;

    /// <summary>
    /// Returns the next operation to try in this state. Publishes and creations are tried in the order of their hints.
    /// </summary>
    private int NextAfter(int failed)
    {
        int next = None;
        for (int at = _timeline.First; _timeline.IsBegin(at); at = _timeline.Next(at))
        {
            Steps++;
            int operation = _timeline.OperationAt(at);
            if (!_topic.Allows(_operations[operation].Effect, _values[operation], _remaining))
            {
                continue;
            }

            if (!IsChoice(operation))
            {
                return operation;
            }

            if (operation > failed && (next == None || operation < next) && _publishOrder.Allows(operation))
            {
                next = operation;
            }
        }

        return next;
    }

    private bool TryTake(int operation)
    {
        TopicEffect effect = _operations[operation].Effect;
        _topic.Apply(effect, _values[operation]);
        UInt128 mark = _takenMark ^ _marks[operation];
        if (!_tried.Add(mark + _topic.Order))
        {
            _topic.Undo(effect);
            return false;
        }

        _takenMark = mark;
        _taken.Push(operation);
        _timeline.Lift(operation);
        _publishOrder.Take(operation);
        return true;
    }

    private int GiveBackLast()
    {
        if (_taken.Count > _furthest.Length)
        {
            _furthest = [.. _taken.Reverse()];
            _furthestValues = _topic.Values.ToArray();
        }

        int operation = _taken.Pop();
        _takenMark ^= _marks[operation];
        _topic.Undo(_operations[operation].Effect);
        _timeline.Restore(operation);
        _publishOrder.GiveBack(operation);
        return operation;
    }

    private string Explain()
    {
        var taken = new HashSet<int>(_furthest);
        int[] left = [.. Enumerable.Range(0, _operations.Length).Where(i => !taken.Contains(i) && !_operations[i].IsOptional)];
        long stuckAt = left.Min(i => _operations[i].EndsAt);
        string last = Named(_furthest.TakeLast(MaxNamed));
        string stuck = Named(left.Where(i => _operations[i].BeginsAt <= stuckAt).Take(MaxNamed));
        return $"no order of {_operations.Length} operations explains what was seen; the longest that explains a beginning "
            + $"takes {_furthest.Length}, "
            + $"lastly {last}; the topic then {Content()}; none of the operations that had started can follow: {stuck}";
    }

    private string Named(IEnumerable<int> operations) => string.Join(" | ", operations.Select(i => _operations[i]));

    private string Content() =>
        _furthestValues.Length == 0 ? "holds nothing"
        : $"holds {_furthestValues.Length}: {string.Join(", ", _furthestValues.Take(MaxNamed).Select(value => _names[value]))}";
}
