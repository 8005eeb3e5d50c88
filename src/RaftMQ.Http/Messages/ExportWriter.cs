namespace RaftMQ.Http.Messages;

/// <summary>
/// Streams an <see cref="ExportResponse"/>, as fast as the client reads. Only the loaded payloads have a reservation, so no
/// message is copied or converted to Base64 as a whole.
/// </summary>
internal static class ExportWriter
{
    private const string ListName = "messages";
    private const int PieceBytes = 8 * 1024;

    public static async Task SendAsync(HttpContext context, ExportedPage page)
    {
        JsonResponse.Begin(context.Response, StatusCodes.Status200OK, length: null);
        await using (var json = new Utf8JsonWriter(context.Response.BodyWriter))
        {
            json.WriteStartObject();
            json.WriteStartArray(ListName);
            foreach ((MessageHandle handle, ExportedMessage message) in page.Messages)
            {
                json.WriteStartObject();
                json.WriteString("handle", $"{handle}");
                json.WritePropertyName("data");
                await WriteBase64Async(context, json, message.EncodeInParts());
                json.WriteEndObject();
            }

            json.WriteEndArray();
            WriteOtherFields(json, page);
            json.WriteEndObject();
        }

        await JsonResponse.EndAsync(context);
    }

    private static async Task WriteBase64Async(HttpContext context, Utf8JsonWriter json, ReadOnlyMemory<byte>[] parts)
    {
        PipeWriter body = context.Response.BodyWriter;
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            for (int at = 0; at < part.Length; at += PieceBytes)
            {
                json.WriteBase64StringSegment(part.Span.Slice(at, Math.Min(PieceBytes, part.Length - at)), isFinalSegment: false);
                await json.FlushAsync(context.RequestAborted);
                if (!body.CanGetUnflushedBytes || body.UnflushedBytes > PieceBytes)
                {
                    await body.FlushAsync(context.RequestAborted);
                }
            }
        }

        json.WriteBase64StringSegment([], isFinalSegment: true);
    }

    private static void WriteOtherFields(Utf8JsonWriter json, ExportedPage page)
    {
        var response = new ExportResponse([], page.DueSoon, page.Next?.ToString(), page.Stream)
        {
            TooLarge = page.TooLarge > 0 ? page.TooLarge : null,
        };
        JsonElement fields = JsonSerializer.SerializeToElement(response, RecordJson.TypeOf<ExportResponse>());
        foreach (JsonProperty field in fields.EnumerateObject().Where(field => !field.NameEquals(ListName)))
        {
            field.WriteTo(json);
        }
    }
}
