namespace RaftMQ.Http.Management;

internal static class ManagementResponse
{
    private const int PieceBytes = 8 * 1024;
    private const string WarningHeader = "RaftMQ-Warning";
    private const int MaxWarnings = 20;
    private const int MaxWarningLength = 400;

    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes one object. A list that grows with the state must be streamed instead.</summary>
    public static void Write(HttpContext context, JsonNode response, int status = StatusCodes.Status200OK) =>
        JsonResponse.Write(context.Response, status, Encode(response));

    public static ReadOnlySpan<byte> Encode(JsonNode response)
    {
        var body = new ArrayBufferWriter<byte>(256);
        using (var writer = new Utf8JsonWriter(body, Readable))
        {
            response.WriteTo(writer);
        }

        return body.WrittenSpan;
    }

    /// <summary>
    /// Sets the status of a success without a body, as RabbitMQ does: 201 if something was created, otherwise 204.
    /// </summary>
    public static void Done(HttpContext context, bool isNew = false) =>
        context.Response.StatusCode = isNew ? StatusCodes.Status201Created : StatusCodes.Status204NoContent;

    /// <summary>
    /// Adds a warning to a successful response, for example about a setting that has no effect. RabbitMQ's responses have no
    /// body, so the text goes into the header <c>RaftMQ-Warning</c>. A response has at most <see cref="MaxWarnings"/> warnings.
    /// Safe for concurrent calls.
    /// </summary>
    public static void Warn(HttpContext context, string text)
    {
        lock (context)
        {
            int count = context.Response.Headers[WarningHeader].Count;
            if (count < MaxWarnings)
            {
                string ascii = string.Concat(text.Take(MaxWarningLength).Select(each => each is >= ' ' and <= '~' ? each : '?'));
                context.Response.Headers.Append(WarningHeader, count < MaxWarnings - 1 ? ascii : "further warnings are left out");
            }
        }
    }

    /// <summary>Sends the items that the client asks for, as fast as the client reads them.</summary>
    /// <param name="context">The request, with the parameters of <see cref="ListQuery"/>.</param>
    public static async Task SendAsync<T>(
        HttpContext context, IEnumerable<T> items, Func<T, string> nameOf, Func<T, JsonObject> toJson)
    {
        var query = ListQuery.Read(context.Request);
        Func<string, bool> matches = await query.ReadFilterAsync(context);
        T[] all = [.. items];
        T[] found = await query.SortAsync(context, [.. all.Where(item => matches(nameOf(item)))], toJson);
        T[] page = query.PageOf(found);
        await using Utf8JsonWriter writer = Begin(context);
        if (query.IsPaged)
        {
            writer.WriteStartObject();
            writer.WriteNumber("filtered_count", found.Length);
            writer.WriteNumber("item_count", page.Length);
            writer.WriteNumber("page", query.Page);
            writer.WriteNumber("page_count", query.PagesOf(found.Length));
            writer.WriteNumber("page_size", query.PageSize);
            writer.WriteNumber("total_count", all.Length);
            writer.WritePropertyName("items");
        }

        await WriteListAsync(context, writer, page.Select(item => query.Select(toJson(item))));
        if (query.IsPaged)
        {
            writer.WriteEndObject();
        }
    }

    /// <summary>
    /// Sends the fields of one object that the client asks for. If the object has the field <paramref name="listName"/>, the
    /// items are streamed in its place.
    /// </summary>
    public static async Task SendAsync(HttpContext context, JsonObject json, string listName, IEnumerable<JsonObject> items)
    {
        JsonObject selected = ListQuery.Read(context.Request).Select(json);
        await using Utf8JsonWriter writer = Begin(context);
        writer.WriteStartObject();
        foreach ((string name, JsonNode? value) in selected)
        {
            writer.WritePropertyName(name);
            if (name == listName)
            {
                await WriteListAsync(context, writer, items);
            }
            else if (value is null)
            {
                writer.WriteNullValue();
            }
            else
            {
                value.WriteTo(writer);
            }
        }

        writer.WriteEndObject();
    }

    /// <summary>Sends a list that has no pages and no filter, as fast as the client reads it.</summary>
    public static async Task SendListAsync(HttpContext context, IEnumerable<JsonObject> items)
    {
        await using Utf8JsonWriter writer = Begin(context);
        await WriteListAsync(context, writer, items);
    }

    /// <summary>Begins a response that may be large. Dispose the writer at the end.</summary>
    public static Utf8JsonWriter Begin(HttpContext context)
    {
        context.Response.ContentType = MediaType.Json;
        return new Utf8JsonWriter(context.Response.BodyWriter, Readable);
    }

    /// <summary>Writes objects as fast as the client reads them. Each object is built only when it is needed.</summary>
    public static async Task WriteListAsync(HttpContext context, Utf8JsonWriter writer, IEnumerable<JsonObject> items)
    {
        writer.WriteStartArray();
        long sent = 0;
        foreach (JsonObject item in items)
        {
            // With the parameter "columns", thousands of large items may pass between two flushes.
            context.RequestAborted.ThrowIfCancellationRequested();
            await TimeSlices.YieldAsync();
            item.WriteTo(writer);
            if (writer.BytesCommitted + writer.BytesPending - sent > PieceBytes)
            {
                writer.Flush();
                sent = writer.BytesCommitted;
                await context.Response.BodyWriter.FlushAsync(context.RequestAborted);
            }
        }

        writer.WriteEndArray();
    }
}
