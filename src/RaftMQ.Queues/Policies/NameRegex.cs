namespace RaftMQ.Queues.Policies;

/// <summary>
/// The regular expression of a policy, as a finite automaton (Thompson 1968). As in RabbitMQ, the expression matches bytes,
/// anywhere in the name. A match visits each state at most once for each byte, keeps no cache, and counts its visits. So the cost
/// is bounded, and the same on every node (docs/decisions/0035).
/// </summary>
internal sealed class NameRegex
{
    /// <summary>
    /// The maximum number of states of the automaton. Each byte or class in the pattern is one state; <c>{n}</c> repeats states.
    /// </summary>
    public const int MaxStates = 2_048;

    /// <summary>The memory that one state of the automaton uses, in bytes.</summary>
    public const int StateBytes = 48;

    private const int VisitsPerStep = 6;

    private readonly RegexState[] _states;

    /// <summary>
    /// The entry state and direction of each program. A program is a part of the automaton that runs separately. There is one
    /// program for each lookaround, innermost first. The last program is the whole pattern.
    /// </summary>
    private readonly (int Entry, bool IsForward)[] _programs;

    /// <summary>Whether a match can only begin at the start of the name.</summary>
    private readonly bool _isAnchored;

    public NameRegex(RegexState[] states, (int Entry, bool IsForward)[] programs)
    {
        (_states, _programs) = (states, programs);
        _isAnchored = IsAnchored(programs[^1].Entry);
    }

    public int States => _states.Length;

    /// <summary>The maximum number of <see cref="Work"/> steps that a match takes.</summary>
    public int MaxWork => 1 + ((States + _programs.Length) * (QueueName.MaxBytes + 2) / VisitsPerStep);

    /// <summary>Whether the pattern matches a part of a name of at most 255 bytes.</summary>
    public bool Matches(ReadOnlySpan<byte> name, ref long steps)
    {
        Span<Bits> ends = stackalloc Bits[_programs.Length];
        Span<int> scratch = stackalloc int[(4 * States) + 2];
        scratch[..States].Fill(-1);
        int visits = States;
        for (int i = 0; i < _programs.Length; i++)
        {
            ends[i] = Run(i, name, ends, scratch, ref visits);
        }

        steps += 1 + (visits / VisitsPerStep);
        return !ends[^1].IsEmpty;
    }

    /// <summary>Whether the pattern may match a name that begins with a prefix. In doubt, as with a lookaround, it may.</summary>
    public bool MayMatchNameWith(ReadOnlySpan<byte> prefix)
    {
        if (!_isAnchored)
        {
            return true;
        }

        HashSet<(int State, int Position)> seen = [];
        var waiting = new Stack<(int State, int Position)>([(_programs[^1].Entry, 0)]);
        while (waiting.TryPop(out (int State, int Position) at))
        {
            RegexState state = _states[at.State];
            if (state.Kind == StateKind.Accept || at.Position == prefix.Length)
            {
                return true;
            }

            bool readsByte = state.Kind == StateKind.Byte;
            if (seen.Add(at) && state.Kind != StateKind.End && (!readsByte || state.Bytes.Has(prefix[at.Position])))
            {
                waiting.Push((state.Next, at.Position + (readsByte ? 1 : 0)));
                if (state.Kind == StateKind.Split)
                {
                    waiting.Push((state.Other, at.Position));
                }
            }
        }

        return false;
    }

    /// <summary>
    /// Starts a program at every position, and returns the positions at which the program accepts. A lookahead is compiled and
    /// run backwards, so it accepts at the positions where the lookahead is true. The program for the whole pattern stops as soon
    /// as its result is known.
    /// </summary>
    private Bits Run(int program, ReadOnlySpan<byte> name, Span<Bits> ends, Span<int> scratch, ref int visits)
    {
        (int entry, bool isForward) = _programs[program];
        Span<int> seenAt = scratch[..States];
        Span<int> advanced = scratch.Slice(States, States);
        Span<int> stack = scratch[(2 * States)..];
        Bits found = default;
        int count = 0;
        for (int i = 0; i <= name.Length; i++)
        {
            int position = isForward ? i : name.Length - i;
            int next = i == name.Length ? -1 : name[isForward ? position : position - 1];
            advanced[..count].CopyTo(stack);
            stack[count] = entry;
            (int depth, count) = (count + 1, 0);
            while (depth > 0)
            {
                int index = stack[--depth];
                if (seenAt[index] == i)
                {
                    continue;
                }

                seenAt[index] = i;
                visits++;
                ref readonly RegexState state = ref _states[index];
                if (state.Kind == StateKind.Byte && next >= 0 && state.Bytes.Has(next))
                {
                    advanced[count++] = state.Next;
                }
                else if (state.Kind == StateKind.Split)
                {
                    stack[depth++] = state.Next;
                    stack[depth++] = state.Other;
                }
                else if (state.Kind == StateKind.Accept)
                {
                    found.Add(position);
                }
                else if (Holds(state, name, position, ends))
                {
                    stack[depth++] = state.Next;
                }
            }

            if (program == _programs.Length - 1 && (!found.IsEmpty || (_isAnchored && count == 0)))
            {
                break;
            }
        }

        return found;
    }

    /// <summary>Whether every path from the entry passes a <c>^</c> before it reads a byte or ends.</summary>
    private bool IsAnchored(int entry)
    {
        HashSet<int> seen = [];
        var waiting = new Stack<int>([entry]);
        while (waiting.TryPop(out int index))
        {
            RegexState state = _states[index];
            if (state.Kind is StateKind.Byte or StateKind.Accept)
            {
                return false;
            }

            if (state.Kind != StateKind.Start && seen.Add(index))
            {
                waiting.Push(state.Next);
                waiting.Push(state.Kind == StateKind.Split ? state.Other : state.Next);
            }
        }

        return true;
    }

    private static bool Holds(in RegexState state, ReadOnlySpan<byte> name, int position, Span<Bits> ends) => state.Kind switch
    {
        StateKind.Start => position == 0,
        StateKind.End => position == name.Length,
        StateKind.Boundary => IsWord(name, position - 1) != IsWord(name, position),
        StateKind.NoBoundary => IsWord(name, position - 1) == IsWord(name, position),
        StateKind.Lookaround => ends[state.Other].Has(position),
        StateKind.NoLookaround => !ends[state.Other].Has(position),
        _ => false,
    };

    private static bool IsWord(ReadOnlySpan<byte> name, int index) =>
        index >= 0 && index < name.Length && (char.IsAsciiLetterOrDigit((char)name[index]) || name[index] == '_');
}

internal enum StateKind
{
    Byte,
    Split,
    Accept,
    Start,
    End,
    Boundary,
    NoBoundary,
    Lookaround,
    NoLookaround,
}

/// <param name="Other">The second state that follows a split, or the program of a lookaround.</param>
/// <param name="Bytes">The bytes that the state reads.</param>
internal readonly record struct RegexState(StateKind Kind, int Next, int Other = 0, Bits Bytes = default);

/// <summary>A set of the numbers 0 to 255: bytes, or positions in a name.</summary>
[InlineArray(4)]
internal struct Bits
{
    private ulong _first;

    public readonly bool IsEmpty => (this[0] | this[1] | this[2] | this[3]) == 0;

    /// <param name="ranges">Pairs of characters: the first and the last character of each range, as in "azAZ".</param>
    public static Bits Of(string ranges)
    {
        Bits bits = default;
        for (int i = 0; i < ranges.Length; i += 2)
        {
            bits.Add(ranges[i], ranges[i + 1]);
        }

        return bits;
    }

    public readonly bool Has(int number) => ((this[number >> 6] >> number) & 1) != 0;

    public void Add(int number) => this[number >> 6] |= 1UL << number;

    public void Add(int first, int last)
    {
        for (int number = first; number <= last; number++)
        {
            Add(number);
        }
    }

    /// <summary>The union with <paramref name="other"/>, or with its complement if <paramref name="inverts"/> is set.</summary>
    public readonly Bits Union(Bits other, bool inverts = false)
    {
        for (int i = 0; i < 4; i++)
        {
            other[i] = this[i] | (inverts ? ~other[i] : other[i]);
        }

        return other;
    }
}
