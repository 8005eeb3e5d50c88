namespace RaftMQ.Queues.Patterns;

/// <summary>The options of a <see cref="RegexParser"/>.</summary>
public readonly record struct RegexSyntax(Dialect Dialect)
{
    public bool IgnoresCase { get; init; }

    /// <summary>Texts such as <c>{username}</c>. Each stands for one of the <see cref="RegexValues"/>.</summary>
    public string[]? Variables { get; init; }
}

/// <summary>
/// Compiles the pattern of a permission, a policy or a list to a <see cref="NameRegex"/>. The syntax is that of PCRE, which
/// RabbitMQ uses. The parser refuses whatever it would not execute exactly as RabbitMQ does: unknown syntax, and features that no
/// finite automaton can match, such as backreferences (src/RaftMQ.Queues/README.md#patterns).
/// </summary>
public sealed class RegexParser
{
    private const int MaxDepth = 32;
    private const int MaxGroupNameBytes = 32;
    private const int NoEnd = -1;
    private const string TooLarge = "it is too large";

    private static readonly SearchValues<char> CountCharacters = SearchValues.Create("0123456789,");
    private static readonly SearchValues<char> NameCharacters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_");

    private readonly string _pattern;
    private readonly string[] _variables;
    private readonly ByteClasses _classes;
    private readonly bool _isVersion4;
    private readonly List<RegexState> _states = [];
    private readonly List<(int Entry, bool IsForward)> _programs = [];
    private readonly HashSet<string> _groupNames = [];
    private int _place;
    private int _emitted;
    private Flags _flags;
    private bool _isForward;
    private string? _error;

    private RegexParser(Utf8Text pattern, RegexSyntax syntax)
    {
        _variables = syntax.Variables ?? [];
        _classes = ByteClasses.Of(syntax.Dialect);
        _isVersion4 = syntax.Dialect == Dialect.Version4;
        _flags = new Flags(syntax.IgnoresCase, DotMatchesAll: false);
        string text = Encoding.Latin1.GetString(pattern.Bytes.Span);
        _pattern = _isVersion4 ? text : Unquote(text);

        // Erlang would ignore the rest of the pattern.
        RequireToday(!text.Contains('\0', StringComparison.Ordinal), @"the byte NUL is not supported; write \x00");
    }

    /// <summary>
    /// Adds the states of a part of the pattern before the state <paramref name="next"/>, and returns the first added state.
    /// </summary>
    private delegate int Part(int next);

    private bool IsAtEnd => _place >= _pattern.Length || _error is not null;

    private ReadOnlySpan<char> Rest => _pattern.AsSpan(_place);

    /// <returns>Null if the pattern is refused; then <paramref name="error"/> says why.</returns>
    public static NameRegex? Compile(Utf8Text pattern, out string? error, RegexSyntax syntax = default)
    {
        var parser = new RegexParser(pattern, syntax);
        Part whole = parser.Alternatives(0);
        parser.Require(parser.IsAtEnd, "a ) has no (");
        parser.AddProgram(whole, isForward: true);
        parser.Require(parser._states.Count(state => state.Kind == StateKind.Variable) <= NameRegex.MaxVariables, TooLarge);
        error = parser._error;
        return error is null ? new NameRegex([.. parser._states], [.. parser._programs]) : null;
    }

    /// <summary>Replaces each <c>\Q…\E</c> by an escape for each of its bytes.</summary>
    private string Unquote(string text)
    {
        var plain = new StringBuilder();
        bool isQuoted = false;
        for (ReadOnlySpan<char> rest = text; !rest.IsEmpty;)
        {
            int length = 2;
            if (rest.StartsWith(isQuoted ? @"\E" : @"\Q", StringComparison.Ordinal))
            {
                Require(isQuoted || rest[2..] is not ([] or ['\\', 'E', ..]), @"an empty \Q\E is not supported");
                isQuoted = !isQuoted;
            }
            else if (isQuoted)
            {
                // RabbitMQ escapes the value, and the backslashes would then have to be in the name.
                Require(VariableAt(rest) is null, @$"{VariableAt(rest)} must not stand in \Q…\E, and needs no quotes");
                length = 1;
                plain.Append(CultureInfo.InvariantCulture, $@"\x{(int)rest[0]:x2}");
            }
            else
            {
                length = rest is ['\\', _, ..] ? 2 : 1;
                plain.Append(rest[..length]);
            }

            rest = rest[length..];
        }

        return plain.ToString();
    }

    private Part Alternatives(int depth)
    {
        List<Part> branches = [Sequence(depth)];
        while (Take("|"))
        {
            branches.Add(Sequence(depth));
        }

        return next => branches.Skip(1).Aggregate(Emit(branches[0], next), (others, branch) =>
            Add(new RegexState(StateKind.Split, Emit(branch, next), others)));
    }

    private Part Sequence(int depth)
    {
        List<Part> parts = [];
        while (!IsAtEnd && Rest[0] is not ('|' or ')'))
        {
            if (TakeFlags("(?", ')'))
            {
                continue;
            }

            Require(Quantifier() is null, "a quantifier has nothing to repeat, or follows another quantifier");
            bool isAnchor = Rest is ['^' or '$', ..] || (!_isVersion4 && Rest is ['\\', 'A' or 'z' or 'Z' or 'b' or 'B', ..]);
            string? variable = VariableAt(Rest);
            Part atom = IsAtEnd ? next => next : Atom(depth);
            if (!isAnchor && Quantifier() is var (min, max))
            {
                // RabbitMQ would repeat only the last byte of the value.
                RequireToday(variable is null, $"a quantifier must not follow {variable}; put the variable in parentheses");
                atom = Repeat(atom, min, max);
            }

            parts.Add(atom);
        }

        return next => (_isForward ? Enumerable.Reverse(parts) : parts).Aggregate(next, (after, part) => Emit(part, after));
    }

    private (int Min, int Max)? Quantifier()
    {
        (int Min, int Max)? counts = TakeAny("*", "+", "?") switch
        {
            "*" => (0, NoEnd),
            "+" => (1, NoEnd),
            "?" => (0, 1),
            _ => Counts(),
        };

        // A lazy quantifier matches the same names as a greedy quantifier.
        Require(counts is null || Take("?") || !Take("+"), "possessive quantifiers such as *+ are not supported");
        return counts;
    }

    /// <summary>Reads <c>{n}</c>, <c>{n,}</c> or <c>{n,m}</c>. Any other brace is a literal.</summary>
    private (int Min, int Max)? Counts()
    {
        int length = Rest is ['{', >= '0' and <= '9', ..] ? Rest[1..].IndexOfAnyExcept(CountCharacters) : -1;
        string[] numbers = length > 0 && Rest[length + 1] == '}' ? Rest.Slice(1, length).ToString().Split(',') : [];
        if (numbers.Length is not (1 or 2))
        {
            return null;
        }

        _place += length + 2;
        (int min, int max) = (Number(numbers[0]), numbers[^1].Length == 0 ? NoEnd : Number(numbers[^1]));
        Require(max == NoEnd || min <= max, "the numbers of a quantifier are out of order");
        return (min, max);

        static int Number(string digits) =>
            int.TryParse(digits, CultureInfo.InvariantCulture, out int number) ? number : int.MaxValue;
    }

    private Part Repeat(Part atom, int min, int max) => next =>
    {
        int first = next;
        if (max == NoEnd)
        {
            first = Add(new RegexState(StateKind.Split, next, next));
            int body = Emit(atom, first);
            _states[first] = _states[first] with { Other = body };
        }

        for (int i = min; i < max && _error is null; i++)
        {
            first = Add(new RegexState(StateKind.Split, Emit(atom, first), next));
        }

        for (int i = 0; i < min && _error is null; i++)
        {
            first = Emit(atom, first);
        }

        return first;
    };

    private Part Atom(int depth)
    {
        RequireToday(PosixName() is null, "a class such as [:digit:] needs another pair of brackets");
        return TakeAny("(", "^", @"\A", "$", @"\z", @"\Z", @"\b", @"\B", ".", "[^", "[") switch
        {
            "(" => Group(depth + 1),
            "^" or @"\A" => Check(StateKind.Start),
            "$" or @"\Z" when !_isVersion4 => Check(StateKind.EndOfLastLine),
            "$" or @"\z" or @"\Z" => Check(StateKind.End),
            @"\b" => Boundary(StateKind.Boundary),
            @"\B" => Boundary(StateKind.NoBoundary),
            "." => Read(Bits.Of(_flags.DotMatchesAll ? "" : "\n\n"), inverts: true),
            "[^" => Read(Class(), inverts: true),
            "[" => Read(Class()),
            _ when TakeAny(_variables) is { } name => Variable(name),
            _ => Read(InBothCases(Item(out _))),
        };
    }

    private Part Variable(string name)
    {
        RequireToday(!_flags.IgnoresCase, $"{name} cannot ignore case; write (?-i:{name})");
        return Check(StateKind.Variable, Array.IndexOf(_variables, name));
    }

    private Part Group(int depth)
    {
        Require(depth <= MaxDepth, $"groups may have {MaxDepth} levels");
        Flags outer = _flags;
        (StateKind Kind, bool IsBehind)? look = TakeAny("?=", "?!", "?<=", "?<!") switch
        {
            "?=" => (StateKind.Lookaround, false),
            "?!" => (StateKind.NoLookaround, false),
            "?<=" => (StateKind.Lookaround, true),
            "?<!" => (StateKind.NoLookaround, true),
            _ => null,
        };
        if (look is null && (Take("?<") || Take("?P<")))
        {
            GroupName();
        }
        else if (look is null && !Take("?:") && !TakeFlags("?", ':') && Rest is ['?' or '*', ..])
        {
            Require(false, $"a group that begins with ({Shown(Rest[..Math.Min(2, Rest.Length)])} is not supported");
        }

        Part inner = _error is null ? Alternatives(depth) : next => next;
        Require(Take(")"), "a ( has no )");
        _flags = outer;
        return look is var (kind, isBehind) ? Check(kind, AddProgram(inner, isForward: isBehind)) : inner;
    }

    private void GroupName()
    {
        string name = Rest[..Math.Max(0, Rest.IndexOfAnyExcept(NameCharacters))].ToString();
        _place += name.Length;
        Require(Take(">"), "the name of a group has no >");
        RequireToday(
            name is [not (>= '0' and <= '9'), ..] and { Length: <= MaxGroupNameBytes } && _groupNames.Add(name),
            $"the name of a group must be unique, begin with a letter, and have at most {MaxGroupNameBytes} bytes");
    }

    /// <summary>Reads the flags of <c>(?i)</c> or <c>(?s-i:</c>, if such flags come next.</summary>
    private bool TakeFlags(string start, char end)
    {
        ReadOnlySpan<char> rest = Rest.StartsWith(start, StringComparison.Ordinal) ? Rest[start.Length..] : [];
        int length = rest.IndexOfAnyExcept('i', 's', '-');
        if (length <= 0 || rest[length] != end || (_isVersion4 && rest[..length] is not "i"))
        {
            return false;
        }

        bool isOn = true;
        foreach (char letter in rest[..length])
        {
            isOn &= letter != '-';
            _flags = new Flags(letter == 'i' ? isOn : _flags.IgnoresCase, letter == 's' ? isOn : _flags.DotMatchesAll);
        }

        _place += start.Length + length + 1;
        return true;
    }

    private Bits Class()
    {
        Bits bytes = default;
        do
        {
            bool isNamed = _isVersion4 ? Rest is ['[', ':', ..] : PosixName() is not null;
            bytes = bytes.Union(isNamed ? NamedClass() : InBothCases(Range()));
        }
        while (!IsAtEnd && Rest[0] != ']');
        Require(Take("]"), "a [ has no ]");
        return bytes;
    }

    private Bits Range()
    {
        Bits bytes = Item(out int first);
        if (first >= 0 && Rest is ['-', not ']', ..] && Take("-"))
        {
            RequireToday(PosixName() is null, "a range must not end with a class");
            Item(out int last);
            Require(first <= last, "a range is out of order");
            bytes.Add(first, last);
        }

        return bytes;
    }

    /// <summary>The text <c>[:name:]</c>, <c>[.name.]</c> or <c>[=name=]</c> that comes next; otherwise null.</summary>
    private string? PosixName()
    {
        ReadOnlySpan<char> rest = Rest;
        for (int i = 2; rest is ['[', ':' or '.' or '=', ..] && i + 1 < rest.Length; i++)
        {
            if (rest[i] == ']' || (rest[i] == '[' && rest[i + 1] == rest[1]))
            {
                break;
            }

            if (rest[i] == rest[1] && rest[i + 1] == ']')
            {
                return rest[..(i + 2)].ToString();
            }

            i += rest[i..] is ['\\', ']' or '\\', ..] ? 1 : 0;
        }

        return null;
    }

    private Bits NamedClass()
    {
        string text = PosixName() ?? "[::]";
        bool inverts = text[2] == '^' && !_isVersion4;
        string name = text[(inverts ? 3 : 2)..^2];
        string? ranges = text[1] != ':' ? null
            : _classes.Named.GetValueOrDefault(_flags.IgnoresCase && (name is "lower" or "upper") ? "alpha" : name);
        Require(ranges is not null, $"the class {Shown(text)} is not supported");
        Take(text);
        return default(Bits).Union(Bits.Of(ranges ?? ""), inverts);
    }

    /// <summary>Reads a byte or an escape.</summary>
    /// <param name="single">The byte; −1 if the escape stands for several bytes.</param>
    private Bits Item(out int single)
    {
        bool isEscape = Take(@"\");
        Require(!IsAtEnd, "the pattern ends too early");

        // RabbitMQ would insert the value as text, whose meaning then depends on its bytes.
        if (VariableAt(Rest) is { } variable)
        {
            RequireToday(false, $@"{variable} must not stand in brackets or after \");
        }

        char letter = IsAtEnd ? ' ' : _pattern[_place++];
        single = !isEscape || !char.IsAsciiLetterOrDigit(letter) ? letter
            : letter switch { 't' => '\t', 'n' => '\n', 'r' => '\r', _ => -1 };
        if (single < 0 && letter == 'x' && Rest.Length >= 2
            && byte.TryParse(Rest[..2], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out byte value))
        {
            (single, _place) = (value, _place + 2);
        }

        string? ranges = single >= 0 ? new string((char)single, 2) : char.ToLowerInvariant(letter) switch
        {
            'd' => _classes.Named["digit"],
            'w' => _classes.Named["word"],
            's' => _classes.Named["space"],
            _ => null,
        };
        Require(ranges is not null, letter == 'x' ? @"\x needs two hexadecimal digits" : $@"\{letter} is not supported");
        return default(Bits).Union(Bits.Of(ranges ?? ""), inverts: single < 0 && char.IsAsciiLetterUpper(letter));
    }

    private Bits InBothCases(Bits bytes) => _flags.IgnoresCase ? _classes.WithBothCases(bytes) : bytes;

    private Part Read(Bits bytes, bool inverts = false)
    {
        Bits read = default(Bits).Union(bytes, inverts);
        return next => Add(new RegexState(StateKind.Byte, next, Bytes: read));
    }

    private Part Boundary(StateKind kind)
    {
        var word = Bits.Of(_classes.Named["word"]);
        return next => Add(new RegexState(kind, next, Bytes: word));
    }

    private Part Check(StateKind kind, int other = 0) => next => Add(new RegexState(kind, next, other));

    private int AddProgram(Part part, bool isForward)
    {
        _isForward = isForward;
        _programs.Add((Emit(part, Add(new RegexState(StateKind.Accept, 0))), isForward));
        return _programs.Count - 1;
    }

    /// <summary>
    /// Adds the states of a part, and limits the number of calls. The limit on states is not enough, because repeating an empty
    /// group takes time without adding states.
    /// </summary>
    private int Emit(Part part, int next)
    {
        Require(++_emitted <= 4 * NameRegex.MaxStates, TooLarge);
        return _error is null ? part(next) : next;
    }

    private int Add(RegexState state)
    {
        _states.Add(state);
        Require(_states.Count <= NameRegex.MaxStates, TooLarge);
        return _states.Count - 1;
    }

    /// <summary>Takes the first of the texts that comes next; null if none does.</summary>
    private string? TakeAny(params string[] texts) => Array.Find(texts, Take);

    private bool Take(string text)
    {
        bool isNext = _error is null && Rest.StartsWith(text, StringComparison.Ordinal);
        _place += isNext ? text.Length : 0;
        return isNext;
    }

    private string? VariableAt(ReadOnlySpan<char> text)
    {
        foreach (string variable in _variables)
        {
            if (text.StartsWith(variable, StringComparison.Ordinal))
            {
                return variable;
            }
        }

        return null;
    }

    private void Require(bool condition, string error) => _error ??= condition ? null : error;

    /// <summary>A rule that <see cref="Dialect.Version4"/> does not have.</summary>
    private void RequireToday(bool condition, string error) => Require(condition || _isVersion4, error);

    /// <summary>A part of the pattern, for an error text. The parser has one character for each byte.</summary>
    private static string Shown(ReadOnlySpan<char> part) =>
        string.Concat(part.ToString().Select(each => each is >= ' ' and <= '~' ? each : '?'));

    private readonly record struct Flags(bool IgnoresCase, bool DotMatchesAll);
}
