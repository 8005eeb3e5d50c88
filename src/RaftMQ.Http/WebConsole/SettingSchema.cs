namespace RaftMQ.Http.WebConsole;

/// <summary>Describes the rows of <see cref="SettingTable"/> in JSON, for the forms of the console.</summary>
internal static class SettingSchema
{
    /// <summary>
    /// Returns the schema of each setting by name. The dead-letter target is left out, because it has three fields.
    /// </summary>
    public static IEnumerable<KeyValuePair<string, JsonNode?>> Properties() => SettingTable.Rows
        .Where(row => row.Setting != QueueSetting.DeadLetters)
        .Select(row => KeyValuePair.Create<string, JsonNode?>(row.Name, Of(row)));

    /// <summary><c>defaults</c> has the value in a new queue for each type that has the setting.</summary>
    private static JsonObject Of(SettingRow row)
    {
        JsonObject schema = TypeOf(row);
        schema["description"] = row.Help;
        schema["nullable"] = row.Range.MayBeNull;
        schema["defaults"] = new JsonObject(
            from type in Enum.GetValues<QueueType>()
            where row.IsOf(type)
            let values = SettingValues.Of(QueueDeclaration.WithPresets(type).Settings, setting => setting == row.Setting)
            select KeyValuePair.Create(QueueDeclaration.NameOf(type), values[row.Name]));
        return schema;
    }

    private static JsonObject TypeOf(SettingRow row) => row.Words.IsEmpty
        ? new() { ["type"] = row.IsFlag ? "boolean" : "integer" }
        : new() { ["type"] = "string", ["enum"] = new JsonArray([.. row.Words.Select(word => (JsonNode)word)]) };
}
