using System.Text.Json;
using RaftMQ.Cli.Queues;

namespace RaftMQ.Cli.Terminal;

/// <summary>Makes tables of answers, with the names of the API.</summary>
internal static class Rows
{
    /// <summary>A line for each item.</summary>
    /// <param name="items">A list of objects.</param>
    /// <param name="fields">The fields to show, in the API's names.</param>
    public static Table Of(JsonElement items, params string[] fields)
    {
        var table = new Table([.. fields.Select(Field.TitleOf)]);
        foreach (JsonElement item in items.EnumerateArray())
        {
            table.Add(fields.Select(field => item.TryGetProperty(field, out JsonElement value) ? TextOf(value) : Field.None));
        }

        return table;
    }

    /// <summary>A line for each field of an object, and of the objects in it.</summary>
    public static Table Of(JsonElement item)
    {
        var table = new Table();
        AddTo(table, item);
        return table;
    }

    private static void AddTo(Table table, JsonElement item)
    {
        foreach (JsonProperty property in item.EnumerateObject())
        {
            if (property.Value.ValueKind == JsonValueKind.Object)
            {
                AddTo(table, property.Value);
            }
            else
            {
                table.Add(Field.TitleOf(property.Name), TextOf(property.Value));
            }
        }
    }

    private static string TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => Field.None,
        JsonValueKind.String => value.GetString()!,
        _ => value.GetRawText(),
    };
}
