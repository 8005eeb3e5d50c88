namespace RaftMQ.Cli.Terminal;

/// <summary>Makes tables from the JSON of responses, so that tables and <c>--json</c> have the same names.</summary>
internal static class Rows
{
    /// <summary>Returns a table with a row for each item of a list in a response.</summary>
    /// <param name="fields">The columns, by their names in the API.</param>
    public static Table Of(ApiReply reply, string list, params string[] fields)
    {
        var table = new Table([.. fields.Select(Field.TitleOf)]);
        foreach (JsonElement item in reply.Items(list))
        {
            table.Add(fields.Select(field => item.TryGetProperty(field, out JsonElement value) ? TextOf(value) : Field.None));
        }

        return table;
    }

    /// <summary>Returns a table with a row for each field of a response, including the fields of nested objects.</summary>
    public static Table Of(ApiReply reply) => Without(reply, []);

    /// <summary>Like <see cref="Of(ApiReply)"/>, but without some fields.</summary>
    public static Table Without(ApiReply reply, string[] hidden)
    {
        var table = new Table();
        AddTo(table, reply.Required(), hidden);
        return table;
    }

    private static void AddTo(Table table, JsonElement item, string[] hidden)
    {
        foreach (JsonProperty property in item.EnumerateObject().Where(each => !hidden.Contains(each.Name)))
        {
            if (property.Value.ValueKind == JsonValueKind.Object)
            {
                AddTo(table, property.Value, hidden);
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
