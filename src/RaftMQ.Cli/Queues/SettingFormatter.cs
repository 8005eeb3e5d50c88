namespace RaftMQ.Cli.Queues;

/// <summary>Writes the settings of a queue for people. The option of a setting accepts each of these texts.</summary>
internal static class SettingFormatter
{
    public const string Unlimited = "unlimited";

    /// <summary>The row of a field of the API; null if the field is no setting.</summary>
    public static SettingRow? RowOf(string field) => SettingTable.Rows.FirstOrDefault(row => row.Name == field);

    /// <summary>Writes a value of a response.</summary>
    public static string Of(string field, JsonNode? value) =>
        RowOf(field) is { } row && value?.GetValueKind() is null or JsonValueKind.Number
            ? Of(row, (long?)value)
            : value?.ToString() ?? Field.None;

    public static string Of(SettingRow row, long? value) => value switch
    {
        _ when row.IsLimit && row.IsNoLimit(value) => Unlimited,
        null => Field.None,
        _ when row.IsFlag => value == 1 ? "true" : "false",
        long word when !row.Words.IsEmpty => row.Words[(int)word],
        long number => Quantity.Of(row.Name).TextOf(number),
    };

    /// <summary>The value in a queue that <c>queue create</c> makes, for example <c>unlimited; quorum, stream: 30m</c>.</summary>
    public static string DefaultOf(SettingRow row) => string.Join(
        "; ",
        Enum.GetValues<QueueType>().Where(row.IsOf)
            .GroupBy(type => Of(row, row.Get(QueueDeclaration.WithPresets(type).Settings)), QueueDeclaration.NameOf)
            .Select((types, index) => index == 0 ? types.Key : $"{string.Join(", ", types)}: {types.Key}"));
}
