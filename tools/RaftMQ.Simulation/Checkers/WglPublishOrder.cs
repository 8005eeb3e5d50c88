namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// Prunes the search. If the pop of message a ended before the pop of message b began, then a was published before b. Without
/// this rule the search tries wrong orders of publishes, and notices the mistake only hundreds of operations later.
/// </summary>
internal sealed class WglPublishOrder
{
    private readonly TopicOperation[] _operations;
    private readonly long[] _popBegins;
    private readonly int[] _byPopEnd;
    private readonly int[] _placeOf;
    private readonly long[] _popEnds;
    private readonly bool[] _isTaken;
    private int _lowest;

    /// <param name="values">The message id of each operation.</param>
    /// <param name="remaining">The remaining messages, in order.</param>
    /// <param name="end">The time after which the remaining messages count as popped.</param>
    public WglPublishOrder(TopicOperation[] operations, int[] values, int[] remaining, long end)
    {
        _operations = operations;
        var popped = new Dictionary<int, (long Begins, long Ends)>();
        for (int i = 0; i < operations.Length; i++)
        {
            if (operations[i].Effect == TopicEffect.Popped)
            {
                popped.TryAdd(values[i], (operations[i].BeginsAt, operations[i].EndsAt));
            }
        }

        for (int i = 0; i < remaining.Length; i++)
        {
            popped.TryAdd(remaining[i], (end + (2 * i), end + (2 * i) + 1));
        }

        (long Begins, long Ends)[] pops = [.. values.Select(value => popped.GetValueOrDefault(value, (0, long.MaxValue)))];
        _popBegins = [.. pops.Select(pop => pop.Begins)];
        _popEnds = [.. pops.Select(pop => pop.Ends)];
        _byPopEnd =
            [.. Enumerable.Range(0, operations.Length).Where(i => operations[i].Effect == TopicEffect.Published)
            .OrderBy(i => _popEnds[i])];
        _placeOf = new int[operations.Length];
        for (int place = 0; place < _byPopEnd.Length; place++)
        {
            _placeOf[_byPopEnd[place]] = place;
        }

        _isTaken = new bool[operations.Length];
    }

    /// <summary>Whether all publishes that must precede this operation have been applied.</summary>
    public bool Allows(int operation) =>
        _operations[operation].Effect != TopicEffect.Published || _lowest == _byPopEnd.Length
        || _popEnds[_byPopEnd[_lowest]] >= _popBegins[operation];

    public void Take(int operation)
    {
        _isTaken[operation] = true;
        while (_lowest < _byPopEnd.Length && _isTaken[_byPopEnd[_lowest]])
        {
            _lowest++;
        }
    }

    public void GiveBack(int operation)
    {
        _isTaken[operation] = false;
        if (_operations[operation].Effect == TopicEffect.Published)
        {
            _lowest = Math.Min(_lowest, _placeOf[operation]);
        }
    }
}
