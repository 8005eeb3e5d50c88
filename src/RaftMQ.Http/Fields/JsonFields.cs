using System.Text;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Http.Fields;

/// <summary>
/// The fields of a JSON object in a request. If one is unknown, missing or wrong, the request is
/// refused with a text that names the field and shows a correct body.
/// </summary>
internal sealed class JsonFields : IFields
{
    /// <summary>AMQP's limit for the names of headers.</summary>
    private const int MaxKeyBytes = 255;

    private readonly Dictionary<string, JsonElement> _fields = [];
    private readonly string _example;

    private JsonFields(string example) => _example = example;

    /// <summary>Reads a body of a few kilobytes.</summary>
    /// <param name="body">The body. An empty one has no fields.</param>
    /// <param name="example">A correct body.</param>
    /// <param name="known">The names that fields may have.</param>
    /// <exception cref="ProblemException">The body is not a JSON object with these
    /// fields.</exception>
    public static JsonFields Read(ReadOnlySpan<byte> body, string example, params IReadOnlyList<string> known) =>
        body.IsEmpty ? new JsonFields(example)
            : Of(BoundedJson.Parse(body, example), "the body", example, known);

    /// <summary>Reads a parsed object. <paramref name="place"/> names it in errors.</summary>
    /// <exception cref="ProblemException">It is not an object with the known fields.</exception>
    public static JsonFields Of(JsonElement value, string place, string example, IReadOnlyList<string> known)
    {
        if (value.ValueKind != JsonValueKind.Object)
        {
            throw Refused(null, Reason.WrongType, $"{place} is {JsonKind.Describe(value)}", $"it must be an object: {example}");
        }

        var fields = new JsonFields(example);
        foreach (JsonProperty field in value.EnumerateObject())
        {
            string name = NameOf(field, example);
            if (!known.Contains(name))
            {
                throw Refused(
                    name, Reason.UnknownField, $"there is no field \"{name}\"", $"the fields are {string.Join(", ", known)}");
            }

            if (!fields._fields.TryAdd(name, field.Value))
            {
                throw Refused(name, Reason.BadJson, $"the field \"{name}\" is there twice", $"send it once: {example}");
            }
        }

        return fields;
    }

    /// <summary>Whether there is a field with this name.</summary>
    public bool Has(string name) => _fields.ContainsKey(name);

    /// <inheritdoc/>
    public long? Number(string name, long min, long max)
    {
        if (!_fields.TryGetValue(name, out JsonElement value))
        {
            return null;
        }

        Require(name, value, JsonValueKind.Number, "a number");
        return value.TryGetInt64(out long number) && number >= min && number <= max ? number
            : throw Refused(name, Reason.BadValue, $"the field \"{name}\" must be a whole number from {min} to {max}");
    }

    /// <summary>
    /// A whole number, or null for no limit if the range allows it. The field must be there.
    /// </summary>
    /// <exception cref="ProblemException">It is something else, or out of range.</exception>
    public long? Number(string name, ValueRange range) =>
        range.MayBeNull && _fields[name].ValueKind == JsonValueKind.Null ? null : Number(name, range.Min, range.Max);

    /// <inheritdoc/>
    public bool Flag(string name, bool otherwise = false) => !_fields.TryGetValue(name, out JsonElement value) ? otherwise
        : value.ValueKind switch
        {
            JsonValueKind.True => true,
            JsonValueKind.False => false,
            _ => throw WrongType(name, value, "true or false"),
        };

    /// <summary>One of several words; null if the field is missing.</summary>
    /// <exception cref="ProblemException">It is something else.</exception>
    public string? Word(string name, params IReadOnlyList<string> words)
    {
        if (!_fields.TryGetValue(name, out JsonElement value))
        {
            return null;
        }

        Require(name, value, JsonValueKind.String, "a string");
        string text = Encoding.UTF8.GetString(Utf8Of(value));
        return words.Contains(text) ? text
            : throw Refused(name, Reason.BadValue, $"the field \"{name}\" must be one of {string.Join(", ", words)}");
    }

    /// <summary>
    /// A string, or null if the field is null. The field must be there.
    /// </summary>
    /// <exception cref="ProblemException">It is something else.</exception>
    public string? TextOrNull(string name) =>
        _fields[name].ValueKind == JsonValueKind.Null ? null : Encoding.UTF8.GetString(Text(name)!);

    /// <inheritdoc/>
    public byte[]? Text(string name)
    {
        if (!_fields.TryGetValue(name, out JsonElement value))
        {
            return null;
        }

        Require(name, value, JsonValueKind.String, "a string");
        return Utf8Of(value);
    }

    /// <summary>
    /// An object of strings, numbers, true and false; null if the field is missing.
    /// </summary>
    /// <exception cref="ProblemException">It is something else.</exception>
    public FieldTable? Table(string name)
    {
        if (!_fields.TryGetValue(name, out JsonElement value))
        {
            return null;
        }

        Require(name, value, JsonValueKind.Object, "an object");
        var values = new Dictionary<string, object?>();
        foreach (JsonProperty field in value.EnumerateObject())
        {
            string key = NameOf(field, _example);
            if (Encoding.UTF8.GetByteCount(key) > MaxKeyBytes || !values.TryAdd(key, ValueOf(name, key, field.Value)))
            {
                throw Refused(
                    name, Reason.BadValue, $"\"{key}\" in \"{name}\" is there twice or too long",
                    $"use different names of at most {MaxKeyBytes} bytes");
            }
        }

        return FieldTable.Of(values);
    }

    /// <summary>An object; null if the field is missing.</summary>
    /// <param name="name">The name of the field.</param>
    /// <param name="known">The names that its fields may have.</param>
    /// <exception cref="ProblemException">It is something else.</exception>
    public JsonFields? Object(string name, params IReadOnlyList<string> known) =>
        _fields.TryGetValue(name, out JsonElement value) ? Of(value, $"\"{name}\"", _example, known) : null;

    /// <summary>A list of objects; null if the field is missing.</summary>
    /// <param name="name">The name of the field.</param>
    /// <param name="max">The most objects. One is the least.</param>
    /// <param name="known">The names that the fields of an object may have.</param>
    /// <exception cref="ProblemException">It is something else.</exception>
    public IReadOnlyList<JsonFields>? Objects(string name, int max, params IReadOnlyList<string> known) =>
        List(name, max, (element, place) => Of(element, place, _example, known));

    /// <summary>A list of strings in UTF-8; null if the field is missing.</summary>
    /// <param name="name">The name of the field.</param>
    /// <param name="max">The most strings. One is the least.</param>
    /// <exception cref="ProblemException">It is something else.</exception>
    public IReadOnlyList<byte[]>? Texts(string name, int max) => List(name, max, (element, place) =>
        element.ValueKind == JsonValueKind.String ? Utf8Of(element)
        : throw Refused(name, Reason.WrongType, $"{place} is {JsonKind.Describe(element)}", $"it must be a string: {_example}"));

    /// <summary>The refusal of a request without this field.</summary>
    public ProblemException Missing(string name) =>
        Refused(name, Reason.MissingField, $"the field \"{name}\" is missing", $"send {_example}");

    private static string NameOf(JsonProperty field, string example)
    {
        try
        {
            return field.Name;
        }
        catch (InvalidOperationException)
        {
            throw NotUnicode(example);
        }
    }

    private object ValueOf(string name, string key, JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => Encoding.UTF8.GetString(Utf8Of(value)),
        JsonValueKind.Number when value.TryGetInt64(out long number) => number,
        JsonValueKind.Number when double.IsFinite(value.GetDouble()) => value.GetDouble(),
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        _ => throw Refused(
            name, Reason.WrongType, $"\"{key}\" in \"{name}\" is {JsonKind.Describe(value)}",
            "it must be a string, a number, true or false"),
    };

    private List<T>? List<T>(string name, int max, Func<JsonElement, string, T> read)
    {
        if (!_fields.TryGetValue(name, out JsonElement value))
        {
            return null;
        }

        Require(name, value, JsonValueKind.Array, "a list");
        int count = value.GetArrayLength();
        if (count == 0 || count > max)
        {
            throw Refused(name, Reason.BadValue, $"the list \"{name}\" has {count} elements", $"1 to {max} are allowed");
        }

        var elements = new List<T>(count);
        foreach (JsonElement element in value.EnumerateArray())
        {
            elements.Add(read(element, $"{name}[{elements.Count}]"));
        }

        return elements;
    }

    /// <summary>Without a string in between, which would take twice the memory.</summary>
    private byte[] Utf8Of(JsonElement text)
    {
        try
        {
            return BoundedJson.Utf8Of(text);
        }
        catch (InvalidOperationException)
        {
            throw NotUnicode(_example);
        }
    }

    private void Require(string name, JsonElement value, JsonValueKind kind, string due)
    {
        if (value.ValueKind != kind)
        {
            throw WrongType(name, value, due);
        }
    }

    private ProblemException WrongType(string name, JsonElement value, string due) =>
        Refused(name, Reason.WrongType, $"the field \"{name}\" is {JsonKind.Describe(value)}", $"it must be {due}: {_example}");

    /// <summary>
    /// JSON can write half of a surrogate pair, "\ud800", which is not a character.
    /// </summary>
    private static ProblemException NotUnicode(string example) =>
        Refused(null, Reason.BadJson, "a string is not valid Unicode", $"send {example}");

    private static ProblemException Refused(string? field, Reason reason, string what, string? advice = null) =>
        new(Problem.Of(reason, what, advice) with { Field = field });
}
