using RaftMQ.Broker.Input;

namespace RaftMQ.Broker.Definitions;

/// <summary>
/// A JSON object of a request. RabbitMQ's clients send more fields than RaftMQ knows, and some write numbers, true and false as
/// strings.
/// </summary>
/// <param name="json">The object. An undefined element has no fields.</param>
public readonly struct ManagementFields(JsonElement json)
{
    private const string Example = "{}";

    public JsonElement Json => json;

    /// <summary>A string; null if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another type.</exception>
    public string? Text(string name) =>
        FindSmall(name) is not null && Utf8(name) is { } text ? Encoding.UTF8.GetString(text) : null;

    /// <summary>A string as UTF-8 bytes; null if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another type.</exception>
    public byte[]? Utf8(string name) => Find(name) switch
    {
        null or { ValueKind: JsonValueKind.Null } => null,
        { ValueKind: JsonValueKind.String } value => BoundedJson.Utf8Of(value),
        _ => throw Refused(name, "a string"),
    };

    /// <exception cref="ProblemException">The field is missing, or has another type.</exception>
    public string Required(string name) => Text(name) ?? throw Missing(name);

    public static ProblemException Missing(string name) =>
        new(Problem.Of(Reason.MissingField, $"the field \"{name}\" is missing"));

    /// <summary>Whether a field is true. A missing field is false.</summary>
    /// <exception cref="ProblemException">The field has another type.</exception>
    public bool Flag(string name) => OptionalFlag(name) ?? false;

    /// <summary>True or false; null if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another type.</exception>
    public bool? OptionalFlag(string name) => Find(name) switch
    {
        null or { ValueKind: JsonValueKind.Null } => null,
        { ValueKind: JsonValueKind.True or JsonValueKind.False } value => value.GetBoolean(),
        { ValueKind: JsonValueKind.String } when bool.TryParse(Text(name), out bool written) => written,
        _ => throw Refused(name, "true or false"),
    };

    /// <summary>One of the allowed strings; the first of them if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another value.</exception>
    public string Choice(string name, params string[] allowed) => Text(name) is not { } text ? allowed[0]
        : allowed.Contains(text) ? text
        : throw Refused(name, string.Join(" or ", allowed));

    /// <summary>An integer; null if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another type.</exception>
    public long? Number(string name) => Find(name) switch
    {
        null => null,
        { ValueKind: JsonValueKind.Number } value when value.TryGetInt64(out long number) => number,
        { ValueKind: JsonValueKind.String } value when long.TryParse(BoundedJson.Utf8Of(value), out long written) => written,
        _ => throw Refused(name, "a whole number"),
    };

    /// <summary>An object as an AMQP field table; empty if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another type.</exception>
    public FieldTable Table(string name)
    {
        // RabbitMQ treats an empty list as an empty object, and writes empty lists in its own responses.
        bool isEmpty = FindSmall(name) is not { } value || value.ValueKind == JsonValueKind.Null
            || (value.ValueKind == JsonValueKind.Array && value.GetArrayLength() == 0);
        return isEmpty ? default : ToTable(name, Find(name)!.Value);
    }

    /// <summary>An object; empty if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another type.</exception>
    public ManagementFields Object(string name) => Find(name) switch
    {
        null => default,
        { ValueKind: JsonValueKind.Object } value => new ManagementFields(value),
        { ValueKind: JsonValueKind.Array } value when value.GetArrayLength() == 0 => default,
        _ => throw Refused(name, "an object"),
    };

    /// <summary>An object in the format of <c>/v1</c>; null if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another type, or the object has an unknown field.</exception>
    public T? NativeObject<T>(string name)
        where T : class =>
        Find(name) is { } value ? RecordBinder.Bind<T>(value, $"\"{name}\"", Example) : null;

    /// <summary>Whether a field exists, and is neither null, false nor empty.</summary>
    public bool HasContent(string name) => Find(name) is { } value && HasContent(value);

    /// <summary>The names of the fields that are neither null, false nor empty.</summary>
    public IEnumerable<string> NamesWithContent() => json.ValueKind != JsonValueKind.Object ? []
        : json.EnumerateObject().Where(field => HasContent(field.Value)).Select(field => field.Name);

    /// <summary>A list of objects; empty if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another type.</exception>
    public IEnumerable<ManagementFields> List(string name) => Find(name) is not { } value ? []
        : value.ValueKind == JsonValueKind.Array ? value.EnumerateArray().Select(item => new ManagementFields(item))
        : throw Refused(name, "a list");

    /// <summary>A list of strings, or one comma-separated string; null if the field is missing.</summary>
    /// <exception cref="ProblemException">The field has another type.</exception>
    public string[]? Words(string name) => FindSmall(name) is not { ValueKind: JsonValueKind.Array } list
        ? Text(name)?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        : [.. list.EnumerateArray().Select(item =>
            item.ValueKind == JsonValueKind.String ? item.GetString()! : throw Refused(name, "a list of strings"))];

    public IEnumerable<string> Names() =>
        json.ValueKind == JsonValueKind.Object ? json.EnumerateObject().Select(field => field.Name) : [];

    private JsonElement? Find(string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out JsonElement value) ? value : null;

    private JsonElement? FindSmall(string name) => Find(name) is { } value ? BoundedJson.RequireSmall(value, name) : null;

    private static bool HasContent(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Array => value.GetArrayLength() > 0,
        JsonValueKind.Object => value.EnumerateObject().Any(),
        JsonValueKind.String => !value.ValueEquals(""u8),
        _ => value.ValueKind is JsonValueKind.True or JsonValueKind.Number,
    };

    private static FieldTable ToTable(string name, JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.Object)
        {
            throw Refused(name, "an object");
        }

        try
        {
            return FieldTable.Of(
                value.EnumerateObject().Select(field => KeyValuePair.Create(field.Name, ToValue(field.Name, field.Value))));
        }
        catch (ArgumentException)
        {
            throw Refused(name, "an object whose names have at most 255 bytes");
        }
    }

    private static object? ToValue(string name, JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => Encoding.UTF8.GetString(BoundedJson.Utf8Of(value)),
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.Number when value.TryGetInt64(out long number) => number,
        JsonValueKind.Number => value.GetDouble(),
        JsonValueKind.Object => ToTable(name, value),
        JsonValueKind.Array => value.EnumerateArray().Select(item => ToValue(name, item)).ToList(),
        _ => null,
    };

    private static ProblemException Refused(string name, string due) =>
        new(Problem.Of(Reason.WrongType, $"the field \"{name}\" is wrong", $"it must be {due}"));
}
