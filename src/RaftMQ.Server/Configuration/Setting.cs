namespace RaftMQ.Server.Configuration;

/// <summary>A key of the configuration.</summary>
/// <param name="Key">The path in the file, for example <c>limits.maxQueues</c>.</param>
internal abstract record Setting(string Key)
{
    public const string VariablePrefix = "RAFTMQ_";

    /// <summary>The environment variable for this key: <c>RAFTMQ_LIMITS_MAX_QUEUES</c> for <c>limits.maxQueues</c>.</summary>
    public string Variable { get; } = VariableOf(Key);

    /// <summary>Sets the value from the file.</summary>
    /// <exception cref="FormatException">The value has the wrong type or is out of range.</exception>
    public abstract ServeConfiguration Set(ServeConfiguration configuration, JsonElement value);

    /// <summary>Sets the value from an environment variable.</summary>
    /// <exception cref="FormatException">The value has the wrong type or is out of range.</exception>
    public abstract ServeConfiguration Set(ServeConfiguration configuration, string text);

    public static string VariableOf(string key) =>
        VariablePrefix + string.Join('_', key.Split('.').Select(JsonNamingPolicy.SnakeCaseUpper.ConvertName));
}

internal sealed record NumberSetting(
    string Key, long Min, long Max, Func<ServeConfiguration, long> Get, Func<ServeConfiguration, long, ServeConfiguration> Put)
    : Setting(Key)
{
    public override ServeConfiguration Set(ServeConfiguration configuration, JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.Number)
        {
            throw new FormatException($"{JsonKind.Describe(value)} instead of a number; {Bounds}");
        }

        return value.TryGetInt64(out long number)
            ? Put(configuration, Checked(number))
            : throw new FormatException($"{value.GetRawText()} is not {Bounds}");
    }

    public override ServeConfiguration Set(ServeConfiguration configuration, string text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? Put(configuration, Checked(number))
            : throw new FormatException($"\"{text}\" is not {Bounds}");

    private string Bounds => $"a whole number from {Min} to {Max}";

    private long Checked(long number) =>
        number >= Min && number <= Max ? number : throw new FormatException($"{number} is not {Bounds}");
}

/// <summary>A setting whose value is a string.</summary>
/// <param name="Put">Parses and stores the text, or throws <see cref="FormatException"/>.</param>
internal sealed record TextSetting(string Key, Func<ServeConfiguration, string, ServeConfiguration> Put) : Setting(Key)
{
    public override ServeConfiguration Set(ServeConfiguration configuration, JsonElement value) =>
        value.ValueKind == JsonValueKind.String
            ? Put(configuration, value.GetString()!)
            : throw new FormatException($"{JsonKind.Describe(value)} instead of a string");

    public override ServeConfiguration Set(ServeConfiguration configuration, string text) => Put(configuration, text);
}

internal sealed record SwitchSetting(string Key, Func<ServeConfiguration, bool, ServeConfiguration> Put) : Setting(Key)
{
    public override ServeConfiguration Set(ServeConfiguration configuration, JsonElement value) =>
        value.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? Put(configuration, value.GetBoolean())
            : throw new FormatException($"{JsonKind.Describe(value)} instead of true or false");

    public override ServeConfiguration Set(ServeConfiguration configuration, string text) => text switch
    {
        "true" => Put(configuration, true),
        "false" => Put(configuration, false),
        _ => throw new FormatException($"\"{text}\" is neither true nor false"),
    };
}
