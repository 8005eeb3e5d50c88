using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Text.Json.Nodes;

namespace RaftMQ.Broker.Input;

public enum FieldKind
{
    Number,
    Flag,
    Text,
    NumberOrText,

    /// <summary>A message payload: a string that may have many megabytes, and is therefore decoded only once.</summary>
    Payload,

    /// <summary>Like <see cref="Payload"/>, or any other JSON value except null.</summary>
    Body,

    /// <summary>An object with any fields. The route checks them.</summary>
    Headers,

    Object,
    List,
}

/// <summary>
/// The validation rule for a field of a body or for a parameter of a query. The rule comes from the C# type and its data
/// annotations, or from a row of a table of settings or limits.
/// </summary>
public sealed record FieldRule(string Name, FieldKind Kind)
{
    private static readonly ConcurrentDictionary<Type, FieldRule[]> FieldsOfTypes = [];

    /// <summary>The minimum value of a number, or the minimum number of elements in a list.</summary>
    public long Min { get; init; }

    /// <summary>
    /// The maximum value of a number, the maximum size of a text in bytes, or the maximum number of elements in a list.
    /// </summary>
    public long Max { get; init; } = long.MaxValue;

    /// <summary>The allowed texts; empty for any text.</summary>
    public IReadOnlyList<string> Words { get; init; } = [];

    public bool IsRequired { get; init; }

    public bool AcceptsNull { get; init; }

    public IReadOnlyList<FieldRule> Fields { get; init; } = [];

    public FieldRule? Element { get; init; }

    /// <summary>The description in the OpenAPI document, for a field that has no XML comment.</summary>
    public string? Description { get; init; }

    /// <summary>The default value in the OpenAPI document: a number, a flag or a text; null for none.</summary>
    public object? Default { get; init; }

    public static FieldRule Number(string name, ValueRange range) =>
        new(name, FieldKind.Number) { Min = range.Min, Max = range.Max, AcceptsNull = range.MayBeNull };

    /// <summary>
    /// Returns the rules for a body type whose fields come from a table of settings or limits; null for an ordinary record.
    /// </summary>
    public static FieldRule[]? FieldsOfTable(Type type) => type.Name switch
    {
        nameof(QueueSettingValues) => SettingValues.Rules(),
        nameof(VirtualHostLimitChanges) => LimitRules(ResourceRow.OfVirtualHost),
        nameof(UserLimitChanges) => LimitRules(ResourceRow.OfUser),
        nameof(ClusterLimitValues) =>
            [.. ClusterLimits.All.Select(limit => Number(ClusterLimits.NameOf(limit), ClusterLimits.RangeOf(limit)))],
        _ => null,
    };

    public static FieldRule[] FieldsOf(Type type) => FieldsOfTypes.GetOrAdd(type, static type => FieldsOfTable(type) ??
    [
        .. RecordJson.Options.GetTypeInfo(type).Properties.Select(property =>
            Of(property.Name, property.PropertyType, property.AttributeProvider) with
            {
                IsRequired = RecordJson.IsRequired(property),
            }),
    ]);

    public static FieldRule Of(string name, Type type, ICustomAttributeProvider? member)
    {
        FieldRule rule = OfType(name, Nullable.GetUnderlyingType(type) ?? type);
        foreach (object attribute in member?.GetCustomAttributes(inherit: true) ?? [])
        {
            rule = attribute switch
            {
                RangeAttribute range => rule with { Min = Whole(range.Minimum), Max = Whole(range.Maximum) },
                LengthAttribute length => rule with { Min = length.MinimumLength, Max = length.MaximumLength },
                MaxLengthAttribute length => rule with { Max = length.Length },
                AllowedValuesAttribute words => rule with { Words = [.. words.Values.Cast<string>()] },
                AcceptsNullAttribute => rule with { AcceptsNull = true },
                DefaultValueAttribute usual => rule with { Default = usual.Value },
                _ => rule,
            };
        }

        return rule;

        static long Whole(object bound) => Convert.ToInt64(bound, CultureInfo.InvariantCulture);
    }

    /// <summary>The refusal of a request because of one field or parameter.</summary>
    public static ProblemException Refused(string? field, Reason reason, string what, string? advice = null) =>
        new(Problem.Of(reason, what, advice) with { Field = field });

    /// <param name="noun">"field" or "parameter".</param>
    /// <param name="number">Null if the value is no whole number.</param>
    public void RequireNumber(string noun, long? number)
    {
        if (!(number >= Min && number <= Max))
        {
            throw Refused(Name, Reason.BadValue, $"the {noun} \"{Name}\" must be a whole number from {Min} to {Max}");
        }
    }

    /// <param name="noun">"field" or "parameter".</param>
    public void RequireText(string noun, Utf8String text)
    {
        if (Words.Count > 0 && !Words.Contains(text.ToString()))
        {
            throw Refused(Name, Reason.BadValue, $"the {noun} \"{Name}\" must be one of {string.Join(", ", Words)}");
        }

        if (text.Bytes.Length > Max)
        {
            throw Refused(Name, Reason.BadValue, $"the {Name} has {text.Bytes.Length} bytes", $"{Max} are allowed");
        }
    }

    private static FieldRule[] LimitRules(IEnumerable<ResourceRow> rows) =>
        [.. rows.Select(row => Number(row.LimitName, ResourceLimits.Range))];

    private static FieldRule OfType(string name, Type type) => type.Name switch
    {
        nameof(Boolean) => new(name, FieldKind.Flag),
        nameof(String) => new(name, FieldKind.Text),
        nameof(JsonValue) => new(name, FieldKind.NumberOrText) { Max = FieldBounds.MaxTextBytes },
        nameof(Utf8String) => new(name, FieldKind.Payload),
        nameof(MessageBody) => new(name, FieldKind.Body),
        nameof(JsonElement) => new(name, FieldKind.Headers),
        nameof(Int32) => new(name, FieldKind.Number) { Max = int.MaxValue },
        nameof(UInt32) => new(name, FieldKind.Number) { Max = uint.MaxValue },
        nameof(Int64) => new(name, FieldKind.Number),
        _ when type.IsGenericType => new(name, FieldKind.List) { Element = OfType(name, type.GenericTypeArguments[0]) },
        _ => new(name, FieldKind.Object) { Fields = FieldsOf(type) },
    };
}
