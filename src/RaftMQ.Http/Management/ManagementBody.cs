namespace RaftMQ.Http.Management;

internal static class ManagementBody
{
    private const string Example = "{}";

    /// <summary>Reads the object in the body of a request. An empty body has no fields.</summary>
    public static async Task<ManagementFields> ReadAsync(HttpContext context)
    {
        HttpService service = context.Service();
        using RequestBody body = await RequestReader.ReadAsync(context.Request, service.MaxJsonBytes);
        if (body.Bytes.IsEmpty)
        {
            return default;
        }

        JsonElement parsed = await service.Bodies.ParseAsync(context.Request, body, Example, service.Bodies.MaxJsonTokens);
        BoundedJson.RequireUnicode(body.Bytes, Example);

        // Erlang and PHP write an empty object as an empty list.
        return parsed.ValueKind is JsonValueKind.Object or JsonValueKind.Null
            || (parsed.ValueKind == JsonValueKind.Array && parsed.GetArrayLength() == 0)
            ? new ManagementFields(parsed)
            : throw new ProblemException(Problem.Of(Reason.WrongType, "the body is not a JSON object", "send at least {}"));
    }
}
