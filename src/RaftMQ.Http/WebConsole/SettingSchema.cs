using System.Text.Json.Nodes;
using RaftMQ.Http.Queues;
using RaftMQ.Queues;

namespace RaftMQ.Http.WebConsole;

/// <summary>Describes the rows of <see cref="SettingTable"/> as JSON Schema, for the forms of the console.</summary>
internal static class SettingSchema
{
    private static readonly QueueSettings _stream =
        QueueDeclaration.Of(SettingValues.ToChanges(new() { ["stream"] = true })).Settings;

    /// <summary>
    /// Returns the schema of each setting by name. The dead-letter target is left out, because it has three fields.
    /// </summary>
    public static IEnumerable<KeyValuePair<string, JsonNode?>> Properties() => SettingTable.Rows
        .Where(row => row.Setting != QueueSetting.DeadLetters)
        .Select(row => KeyValuePair.Create<string, JsonNode?>(row.Name, Of(row)));

    /// <summary>Only the settings that a stream may have get a <c>streamDefault</c>.</summary>
    private static JsonObject Of(SettingRow row)
    {
        JsonObject schema = Of(row, row.Get(QueueSettings.Default));
        if (row.IsOfStreams)
        {
            schema["streamDefault"] = row.Get(_stream);
        }

        return schema;
    }

    private static JsonObject Of(SettingRow row, long? usual) =>
        row.IsFlag ? new() { ["type"] = "boolean", ["description"] = row.Help, ["default"] = usual == 1 }
        : !row.Words.IsEmpty ? new()
        {
            ["type"] = "string",
            ["description"] = row.Help,
            ["enum"] = new JsonArray([.. row.Words.Select(word => (JsonNode)word)]),
            ["default"] = row.Words[(int)usual!],
        }
        : new()
        {
            ["type"] = row.Range.MayBeNull ? new JsonArray("integer", "null") : (JsonNode)"integer",
            ["description"] = row.Help,
            ["minimum"] = row.Range.Min,
            ["maximum"] = row.Range.Max,
            ["default"] = usual,
        };
}
