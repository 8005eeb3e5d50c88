using System.Text.RegularExpressions;

namespace RaftMQ.Conformance.Programs;

/// <summary>
/// An integer or timestamp with an explicit AMQP field type, written for example as <c>5:I</c>. The default type <c>l</c>
/// (signed, 64 bits) is represented by a plain long.
/// </summary>
internal sealed record TypedInteger(char Type, long Value);

/// <summary>
/// Named values, with the text form <c>queue=q0 durable arguments={x-max-length=2}</c>. A value is null, a bool, a long, a
/// <see cref="TypedInteger"/>, a double, a string without quotation marks, a list of values or a table.
/// </summary>
internal sealed partial class Table : OrderedDictionary<string, object?>
{
    public Table()
    {
    }

    public Table(IEnumerable<KeyValuePair<string, object?>> fields)
        : base(fields)
    {
    }

    /// <exception cref="FormatException">A bracket is not closed.</exception>
    public static Table Parse(string text) => ReadTable(new Queue<string>(Token().Matches(text + "}").Select(m => m.Value)));

    public static string Format(object? value) => value switch
    {
        null => "null",
        bool flag => flag ? "true" : "false",
        TypedInteger integer => $"{integer.Value}:{integer.Type}",
        double number => $"{number:0.0###}",
        string text => Word().IsMatch(text) && ReadWord(text) is string ? text : $"\"{text}\"",
        Table table => $"{{{table}}}",
        List<object?> list => $"[{string.Join(' ', list.Select(Format))}]",
        _ => $"{value}",
    };

    /// <summary>Returns a boolean field, or false if the field is missing.</summary>
    public bool Flag(string name) => this.GetValueOrDefault(name) is true;

    /// <summary>Returns an integer field, or 0 if the field is missing or not an integer.</summary>
    public long Integer(string name) =>
        this.GetValueOrDefault(name) switch { long value => value, TypedInteger typed => typed.Value, _ => 0 };

    /// <summary>Returns a string field, or an empty string if the field is missing or not a string.</summary>
    public string Text(string name) => this.GetValueOrDefault(name) as string ?? "";

    /// <summary>Returns a nested table, or an empty table if the field is missing or not a table.</summary>
    public Table Nested(string name) => this.GetValueOrDefault(name) as Table ?? [];

    public Table With(string name, object? value) => new(this) { [name] = value };

    public Table Without(params string[] names) => new(this.Where(field => !names.Contains(field.Key)));

    public override string ToString() =>
        string.Join(' ', this.Select(field => field.Value is true ? field.Key : $"{field.Key}={Format(field.Value)}"));

    private static Table ReadTable(Queue<string> tokens)
    {
        Table table = [];
        for (string name = Next(tokens); name != "}"; name = Next(tokens))
        {
            bool hasValue = tokens.TryPeek(out string? next) && next == "=" && tokens.TryDequeue(out _);
            table[name] = hasValue ? ReadValue(Next(tokens), tokens) : true;
        }

        return table;
    }

    private static object? ReadValue(string token, Queue<string> tokens)
    {
        if (token != "[")
        {
            return token == "{" ? ReadTable(tokens) : token[0] == '"' ? token[1..^1] : ReadWord(token);
        }

        List<object?> list = [];
        for (token = Next(tokens); token != "]"; token = Next(tokens))
        {
            list.Add(ReadValue(token, tokens));
        }

        return list;
    }

    private static object? ReadWord(string word) => word switch
    {
        "null" => null,
        "true" or "false" => word == "true",
        _ when long.TryParse(word, out long integer) => integer,
        [.. var digits, ':', var type] when long.TryParse(digits, out long integer) => new TypedInteger(type, integer),
        _ when char.IsAsciiDigit(word[^1]) && double.TryParse(word, out double number) => number,
        _ => word,
    };

    private static string Next(Queue<string> tokens) =>
        tokens.TryDequeue(out string? token) ? token : throw new FormatException("a bracket is not closed");

    [GeneratedRegex("""
        "[^"]*"|[={}\[\]]|[^\s"={}\[\]]+
        """)]
    private static partial Regex Token();

    [GeneratedRegex("""^[^\s"={}\[\]]+$""")]
    private static partial Regex Word();
}
