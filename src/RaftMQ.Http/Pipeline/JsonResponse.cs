namespace RaftMQ.Http.Pipeline;

/// <summary>Writes JSON with <c>Content-Length</c>, for the routes that do not return a typed result.</summary>
internal static class JsonResponse
{
    /// <summary>
    /// The number of bytes that are written between two flushes. A whole response may be larger than the buffers of a connection.
    /// </summary>
    private const int PieceBytes = 8 * 1024;

    /// <summary>
    /// The number of bytes that are encoded at a time. It is a multiple of three, so that no padding appears between pieces.
    /// </summary>
    private const int Base64PieceBytes = 6 * 1024;

    /// <summary>Writes a response that fits into the buffers of the connection.</summary>
    public static void Write(HttpResponse response, int status, ReadOnlySpan<byte> body, string mediaType = MediaType.Json)
    {
        Begin(response, status, body.Length, mediaType);
        response.BodyWriter.Write(body);
    }

    /// <summary>
    /// Writes a small record with one write to the socket. A typed result would be chunked, and need more writes.
    /// </summary>
    public static void WriteRecord<T>(HttpResponse response, int status, T value) =>
        Write(response, status, JsonSerializer.SerializeToUtf8Bytes(value, RecordJson.TypeOf<T>()));

    /// <summary>Sets the status and the headers of a response whose body follows.</summary>
    public static void Begin(HttpResponse response, int status, int? length, string mediaType = MediaType.Json)
    {
        response.StatusCode = status;
        response.ContentLength = length;
        response.Headers.ContentType = mediaType;
        response.Headers.CacheControl = "no-store";
    }

    /// <summary>Writes a JSON string without its quotes, as fast as the client reads.</summary>
    public static async ValueTask WriteTextAsync(HttpContext context, ReadOnlyMemory<byte> text)
    {
        PipeWriter body = context.Response.BodyWriter;
        while (text.Length > PieceBytes)
        {
            JsonText.WriteEscaped(body, text.Span[..PieceBytes]);
            text = text[PieceBytes..];
            await body.FlushAsync(context.RequestAborted);
        }

        JsonText.WriteEscaped(body, text.Span);
    }

    /// <summary>Writes bytes in Base64, as fast as the client reads.</summary>
    public static async ValueTask WriteBase64Async(HttpContext context, ReadOnlyMemory<byte> bytes)
    {
        PipeWriter body = context.Response.BodyWriter;
        for (int length; bytes.Length > 0; bytes = bytes[length..])
        {
            length = Math.Min(bytes.Length, Base64PieceBytes);
            Span<byte> text = body.GetSpan(Base64.GetMaxEncodedToUtf8Length(length));
            Base64.EncodeToUtf8(bytes.Span[..length], text, out _, out int written);
            body.Advance(written);
            if (length < bytes.Length)
            {
                await body.FlushAsync(context.RequestAborted);
            }
        }
    }

    /// <summary>Sends a record with a long list, as fast as the client reads. The JSON is never in memory as a whole.</summary>
    public static Task SendRecordAsync<T>(HttpContext context, int status, T value, string mediaType = MediaType.Json)
    {
        Begin(context.Response, status, length: null, mediaType);
        return JsonSerializer.SerializeAsync(context.Response.BodyWriter, value, RecordJson.TypeOf<T>(), context.RequestAborted);
    }

    /// <summary>Sends bytes as fast as the client reads.</summary>
    public static async Task SendAsync(HttpContext context, ReadOnlyMemory<byte> bytes)
    {
        for (; bytes.Length > PieceBytes; bytes = bytes[PieceBytes..])
        {
            await context.Response.BodyWriter.WriteAsync(bytes[..PieceBytes], context.RequestAborted);
        }

        context.Response.BodyWriter.Write(bytes.Span);
        await EndAsync(context);
    }

    /// <summary>
    /// Flushes the last bytes of a response. It throws only before they leave, because a client may close its connection as soon
    /// as it has read them.
    /// </summary>
    /// <exception cref="OperationCanceledException">The client has disconnected, and has not got the whole response.</exception>
    public static async ValueTask EndAsync(HttpContext context)
    {
        context.RequestAborted.ThrowIfCancellationRequested();
        await context.Response.BodyWriter.FlushAsync(CancellationToken.None);
    }
}
