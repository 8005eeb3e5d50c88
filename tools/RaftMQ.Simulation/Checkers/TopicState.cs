namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// The state of one topic during the search. Effects can be applied and undone. The state has a hash of the message order: the
/// sum of the hashes of all pairs of adjacent messages. These pairs define the order, because messages are unique.
/// </summary>
/// <param name="capacity">The maximum number of publishes.</param>
internal sealed class TopicState(int capacity)
{
    private readonly int[] _values = new int[capacity];
    private int _first;
    private int _end;

    public bool Exists { get; private set; }

    /// <summary>A 128-bit hash of the order of the messages.</summary>
    public UInt128 Order { get; private set; }

    public ReadOnlySpan<int> Values => _values.AsSpan(_first, _end - _first);

    /// <summary>Whether an effect is possible in this state.</summary>
    /// <param name="value">The id of the message.</param>
    /// <param name="remaining">The messages that must remain at the end.</param>
    public bool Allows(TopicEffect effect, int value, ReadOnlySpan<int> remaining) => effect switch
    {
        TopicEffect.Created or TopicEffect.SawNoTopic => !Exists,
        TopicEffect.Published or TopicEffect.SawTopic => Exists,
        TopicEffect.Popped => Values.Length > 0 && Values[0] == value,
        TopicEffect.SawEmpty => Exists && Values.Length == 0,
        TopicEffect.SawRemaining => Values.SequenceEqual(remaining),
        _ => throw new ArgumentOutOfRangeException(nameof(effect)),
    };

    /// <summary>Applies an effect that <see cref="Allows"/> has accepted.</summary>
    public void Apply(TopicEffect effect, int value)
    {
        switch (effect)
        {
            case TopicEffect.Created:
                Exists = true;
                break;
            case TopicEffect.Published:
                _values[_end++] = value;
                Order += Values.Length > 1 ? Pair(Values[^2], value) : 0;
                break;
            case TopicEffect.Popped:
                Order -= Values.Length > 1 ? Pair(value, Values[1]) : 0;
                _first++;
                break;
            default:
                break;
        }
    }

    /// <summary>Undoes the last effect that was applied.</summary>
    public void Undo(TopicEffect effect)
    {
        switch (effect)
        {
            case TopicEffect.Created:
                Exists = false;
                break;
            case TopicEffect.Published:
                Order -= Values.Length > 1 ? Pair(Values[^2], Values[^1]) : 0;
                _end--;
                break;
            case TopicEffect.Popped:
                _first--;
                Order += Values.Length > 1 ? Pair(Values[0], Values[1]) : 0;
                break;
            default:
                break;
        }
    }

    private static UInt128 Pair(int first, int second) => Mark(((ulong)(uint)first << 32) | (uint)second);

    /// <summary>A 128-bit hash of a number. Each half is computed with the finalizer of SplitMix64.</summary>
    public static UInt128 Mark(ulong number) => new(new RandomSource(number).Next(), new RandomSource(~number).Next());
}
