namespace RaftMQ.Queues.Patterns;

/// <summary>
/// The regular expression of a permission, a policy or a list, as a finite automaton (Thompson 1968). As in RabbitMQ, the
/// expression matches bytes, anywhere in the name. A match visits each state at most once for each byte, keeps no cache, and
/// counts its visits. So the cost is bounded, and the same on every node (src/RaftMQ.Queues/README.md#patterns).
/// </summary>
public sealed class NameRegex
{
    /// <summary>
    /// The maximum number of states of the automaton. Each byte or class in the pattern is one state; <c>{n}</c> repeats states.
    /// </summary>
    public const int MaxStates = 2_048;

    /// <summary>The memory that one state of the automaton uses, in bytes.</summary>
    public const int StateBytes = 48;

    /// <summary>The maximum number of states that read a variable.</summary>
    public const int MaxVariables = 128;

    private const int VisitsPerStep = 6;

    private readonly RegexState[] _states;

    /// <summary>The indexes of the states that read a variable, in ascending order.</summary>
    private readonly int[] _variables;

    /// <summary>
    /// The entry state and direction of each program. A program is a part of the automaton that runs separately. There is one
    /// program for each lookaround, innermost first. The last program is the whole pattern.
    /// </summary>
    private readonly (int Entry, bool IsForward)[] _programs;

    /// <summary>Whether a match can only begin at the start of the name.</summary>
    private readonly bool _isAnchored;

    internal NameRegex(RegexState[] states, (int Entry, bool IsForward)[] programs)
    {
        (_states, _programs) = (states, programs);
        _isAnchored = IsAnchored(programs[^1].Entry);
        _variables = [.. Enumerable.Range(0, states.Length).Where(index => states[index].Kind == StateKind.Variable)];
    }

    public int States => _states.Length;

    /// <summary>The maximum number of <see cref="Work"/> steps that a match takes.</summary>
    public int MaxWork => 1 + ((States + _programs.Length) * (QueueName.MaxBytes + 2) / VisitsPerStep);

    /// <summary>Whether the pattern matches a part of a name. False for more than 255 bytes, which no valid name has.</summary>
    public bool Matches(ReadOnlySpan<byte> name, ref long steps, scoped RegexValues values = default)
    {
        if (name.Length > QueueName.MaxBytes)
        {
            return false;
        }

        Span<Bits> ends = stackalloc Bits[_programs.Length];
        Span<int> scratch = stackalloc int[(4 * States) + 2];
        var match = new Match(this, name, values, ends, scratch, stackalloc Bits[_variables.Length]);
        for (int i = 0; i < _programs.Length; i++)
        {
            ends[i] = match.Run(i);
        }

        steps += 1 + (match.Visits / VisitsPerStep);
        return !ends[^1].IsEmpty;
    }

    /// <summary>Whether the pattern may match a name that begins with a prefix. In doubt, as with a lookaround, it may.</summary>
    public bool MayMatchNameWith(ReadOnlySpan<byte> prefix, scoped RegexValues values = default)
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
            if (state.Kind == StateKind.Accept || at.Position >= prefix.Length)
            {
                return true;
            }

            if (seen.Add(at) && BytesRead(state, prefix[at.Position..], values) is { } length)
            {
                waiting.Push((state.Next, at.Position + length));
                if (state.Kind == StateKind.Split)
                {
                    waiting.Push((state.Other, at.Position));
                }
            }
        }

        return false;
    }

    /// <summary>
    /// Whether the pattern provably matches every name of one line that begins with a prefix. It does if a match ends within the
    /// prefix, or gets to a final <c>.*$</c> there, and passes no state that looks at other bytes.
    /// </summary>
    public bool MatchesAllNamesWith(ReadOnlySpan<byte> prefix, scoped RegexValues values = default)
    {
        HashSet<(int State, int Position)> seen = [];
        var waiting = new Stack<(int State, int Position)>(
            Enumerable.Range(0, prefix.Length + 1).Select(position => (_programs[^1].Entry, position)));
        while (waiting.TryPop(out (int State, int Position) at))
        {
            RegexState state = _states[at.State];
            if (state.Kind == StateKind.Accept || IsRestOfLine(at.State))
            {
                return true;
            }

            if (seen.Add(at) && BytesSurelyRead(state, prefix, at.Position, values) is { } length)
            {
                waiting.Push((state.Next, at.Position + length));
                if (state.Kind == StateKind.Split)
                {
                    waiting.Push((state.Other, at.Position));
                }
            }
        }

        return false;
    }

    /// <returns>Null unless the state can be passed, however the name goes on after <paramref name="prefix"/>.</returns>
    private static int? BytesSurelyRead(in RegexState state, ReadOnlySpan<byte> prefix, int position, scoped RegexValues values)
    {
        ReadOnlySpan<byte> value = state.Kind == StateKind.Variable ? values[state.Other] : default;
        return state.Kind switch
        {
            StateKind.Split => 0,
            StateKind.Start when position == 0 => 0,
            StateKind.Byte when position < prefix.Length && state.Bytes.Has(prefix[position]) => 1,
            StateKind.Variable when !value.IsEmpty && prefix[position..].StartsWith(value) => value.Length,
            _ => null,
        };
    }

    /// <summary>Whether a state begins the <c>.*$</c> with which the pattern ends.</summary>
    private bool IsRestOfLine(int index) => _states[index] is { Kind: StateKind.Split } loop
        && _states[loop.Other] is { Kind: StateKind.Byte } any && any.Next == index
        && default(Bits).Union(any.Bytes.Union(Bits.Of("\n\n")), inverts: true).IsEmpty
        && _states[loop.Next] is { Kind: StateKind.End or StateKind.EndOfLastLine } end
        && _states[end.Next].Kind == StateKind.Accept;

    /// <returns>Null if the state cannot be passed, however the name goes on after <paramref name="rest"/>.</returns>
    private static int? BytesRead(in RegexState state, ReadOnlySpan<byte> rest, scoped RegexValues values)
    {
        ReadOnlySpan<byte> value = state.Kind == StateKind.Variable ? values[state.Other] : default;
        return state.Kind switch
        {
            StateKind.End => null,
            StateKind.EndOfLastLine => rest is [(byte)'\n'] ? 0 : null,
            StateKind.Byte => state.Bytes.Has(rest[0]) ? 1 : null,
            StateKind.Variable => !value.IsEmpty && (rest.StartsWith(value) || value.StartsWith(rest)) ? value.Length : null,
            _ => 0,
        };
    }

    /// <summary>Whether every path from the entry passes a <c>^</c> before it reads a byte or ends.</summary>
    private bool IsAnchored(int entry)
    {
        HashSet<int> seen = [];
        var waiting = new Stack<int>([entry]);
        while (waiting.TryPop(out int index))
        {
            RegexState state = _states[index];
            if (state.Kind is StateKind.Byte or StateKind.Variable or StateKind.Accept)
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

    private static bool Holds(in RegexState state, ReadOnlySpan<byte> name, int position, ReadOnlySpan<Bits> ends) =>
        state.Kind switch
        {
            StateKind.Start => position == 0,
            StateKind.End => position == name.Length,
            StateKind.EndOfLastLine => name[position..] is [] or [(byte)'\n'],
            StateKind.Boundary => IsWord(state, name, position - 1) != IsWord(state, name, position),
            StateKind.NoBoundary => IsWord(state, name, position - 1) == IsWord(state, name, position),
            StateKind.Lookaround => ends[state.Other].Has(position),
            StateKind.NoLookaround => !ends[state.Other].Has(position),
            _ => false,
        };

    private static bool IsWord(in RegexState boundary, ReadOnlySpan<byte> name, int index) =>
        index >= 0 && index < name.Length && boundary.Bytes.Has(name[index]);

    /// <summary>The memory of one match, which is on the stack.</summary>
    private ref struct Match
    {
        private readonly NameRegex _regex;
        private readonly ReadOnlySpan<byte> _name;
        private readonly RegexValues _values;
        private readonly Span<Bits> _ends;

        /// <summary>For each state, the last step in which it was visited.</summary>
        private readonly Span<int> _seenAt;

        /// <summary>The states that the next step begins with.</summary>
        private readonly Span<int> _advanced;
        private readonly Span<int> _stack;

        /// <summary>For each state that reads a variable, the steps at which its value has been read to the end.</summary>
        private readonly Span<Bits> _resumes;
        private int _lastResume;

        public Match(
            NameRegex regex, ReadOnlySpan<byte> name, RegexValues values, Span<Bits> ends, Span<int> scratch, Span<Bits> resumes)
        {
            _regex = regex;
            _name = name;
            _values = values;
            _ends = ends;
            _resumes = resumes;
            _seenAt = scratch[..regex.States];
            _advanced = scratch.Slice(regex.States, regex.States);
            _stack = scratch[(2 * regex.States)..];
            _seenAt.Fill(-1);
            Visits = regex.States;
        }

        public int Visits { get; private set; }

        /// <summary>
        /// Starts a program at every position, and returns the positions at which the program accepts. A lookahead is compiled
        /// and run backwards, so it accepts at the positions where the lookahead is true. The program for the whole pattern stops
        /// as soon as its result is known.
        /// </summary>
        public Bits Run(int program)
        {
            (int entry, bool isForward) = _regex._programs[program];
            Bits found = default;
            int count = 0;
            _resumes.Clear();
            _lastResume = -1;
            for (int step = 0; step <= _name.Length; step++)
            {
                _advanced[..count].CopyTo(_stack);
                _stack[count++] = entry;
                for (int i = 0; step <= _lastResume && i < _resumes.Length; i++)
                {
                    Visits++;
                    if (_resumes[i].Has(step))
                    {
                        _stack[count++] = _regex._states[_regex._variables[i]].Next;
                    }
                }

                count = Visit(step, isForward, depth: count, ref found);
                bool isHopeless = _regex._isAnchored && count == 0 && _lastResume <= step;
                if (program == _regex._programs.Length - 1 && (!found.IsEmpty || isHopeless))
                {
                    break;
                }
            }

            return found;
        }

        /// <summary>Visits the states on the stack, and all that follow them without a byte.</summary>
        /// <returns>How many states have read the next byte.</returns>
        private int Visit(int step, bool isForward, int depth, ref Bits found)
        {
            int position = isForward ? step : _name.Length - step;
            int next = step == _name.Length ? -1 : _name[isForward ? position : position - 1];
            int count = 0;
            while (depth > 0)
            {
                int index = _stack[--depth];
                if (_seenAt[index] == step)
                {
                    continue;
                }

                _seenAt[index] = step;
                Visits++;
                ref readonly RegexState state = ref _regex._states[index];
                if (state.Kind == StateKind.Byte && next >= 0 && state.Bytes.Has(next))
                {
                    _advanced[count++] = state.Next;
                }
                else if (state.Kind == StateKind.Split)
                {
                    _stack[depth++] = state.Next;
                    _stack[depth++] = state.Other;
                }
                else if (state.Kind == StateKind.Accept)
                {
                    found.Add(position);
                }
                else if (state.Kind == StateKind.Variable)
                {
                    ReadVariable(index, step, isForward);
                }
                else if (Holds(state, _name, position, _ends))
                {
                    _stack[depth++] = state.Next;
                }
            }

            return count;
        }

        private void ReadVariable(int index, int step, bool isForward)
        {
            ReadOnlySpan<byte> value = _values[_regex._states[index].Other];
            if (!value.IsEmpty && (isForward ? _name[step..].StartsWith(value) : _name[..^step].EndsWith(value)))
            {
                _resumes[_regex._variables.AsSpan().BinarySearch(index)].Add(step + value.Length);
                _lastResume = Math.Max(_lastResume, step + value.Length);
            }
        }
    }
}

/// <summary>
/// The texts for which the variables of a pattern stand. One automaton can so serve thousands of clients. An empty value matches
/// nothing.
/// </summary>
public readonly ref struct RegexValues(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<byte> third)
{
    private readonly ReadOnlySpan<byte> _first = first;
    private readonly ReadOnlySpan<byte> _second = second;
    private readonly ReadOnlySpan<byte> _third = third;

    public ReadOnlySpan<byte> this[int variable] => variable switch { 0 => _first, 1 => _second, _ => _third };
}

internal enum StateKind
{
    Byte,
    Split,
    Accept,
    Start,
    End,

    /// <summary>The end of the name, or the place before a line break with which the name ends.</summary>
    EndOfLastLine,
    Boundary,
    NoBoundary,
    Lookaround,
    NoLookaround,
    Variable,
}

/// <param name="Other">The second state that follows a split, the program of a lookaround, or the number of a variable.</param>
/// <param name="Bytes">The bytes that the state reads. For a boundary, the bytes of words.</param>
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
