namespace RaftMQ.Cli.Messages;

/// <summary>
/// <c>--header NAME=VALUE</c>. Numbers, true and false keep their type, because bindings compare types. A number in quotes is a
/// string.
/// </summary>
internal static class HeaderOption
{
    private const string Name = "--header";

    public static Option<JsonObject> Build(string description) => new(Name)
    {
        Description = description,
        HelpName = "NAME=VALUE",
        Arity = ArgumentArity.OneOrMore,
        CustomParser = Parse,
    };

    private static JsonObject? Parse(ArgumentResult result)
    {
        var headers = new JsonObject();
        foreach (Token token in result.Tokens)
        {
            int equals = token.Value.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
            {
                result.AddError($"{Name}: \"{token.Value}\" is not a header; write it as format=pdf");
                return null;
            }

            if (!headers.TryAdd(token.Value[..equals], ValueOf(token.Value[(equals + 1)..])))
            {
                result.AddError($"{Name} names {token.Value[..equals]} twice");
                return null;
            }
        }

        return headers;
    }

    private static JsonValue? ValueOf(string text)
    {
        JsonElement value = ApiJson.Parse(text);
        return value.ValueKind is JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False or JsonValueKind.String
            ? JsonValue.Create(value) : JsonValue.Create(text);
    }
}
