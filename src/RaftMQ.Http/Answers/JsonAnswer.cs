using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using RaftMQ.Contracts;
using RaftMQ.Http.Requests;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Answers;

/// <summary>Writes answers in JSON, with the headers that every answer has.</summary>
internal static class JsonAnswer
{
    // An answer may be larger than the memory that a connection may take: it is written as the
    // client reads it.
    private const int PieceBytes = 8 * 1024;

    /// <summary>Base64 has no padding in the middle only if a piece is a multiple of
    /// three.</summary>
    private const int Base64PieceBytes = 6 * 1024;

    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Writes an answer that fits into the buffers of the connection.</summary>
    public static void Write(HttpResponse response, int status, ReadOnlySpan<byte> body, string mediaType = MediaType.Json)
    {
        Begin(response, status, body.Length, mediaType);
        response.BodyWriter.Write(body);
    }

    /// <summary>Writes an object whose fields a caller writes.</summary>
    /// <param name="response">The response.</param>
    /// <param name="status">Its status.</param>
    /// <param name="index">The log index at which it was decided; 0 for none.</param>
    /// <param name="writeFields">Writes the fields.</param>
    /// <param name="mediaType">The media type.</param>
    public static void Write(
        HttpResponse response, int status, ulong index, Action<Utf8JsonWriter> writeFields, string mediaType = MediaType.Json)
    {
        SetIndex(response, index);
        Write(response, status, Encode(writeFields).Span, mediaType);
    }

    /// <summary>Answers a declaration with 201 if it created something, otherwise 200.</summary>
    public static void WriteDeclared(HttpResponse response, in OperationResult result, Action<Utf8JsonWriter> writeName)
    {
        bool isNew = result.Reply.Count > 0;
        Write(response, isNew ? StatusCodes.Status201Created : StatusCodes.Status200OK, result.Index, writer =>
        {
            writeName(writer);
            writer.WriteBoolean("created", isNew);
        });
    }

    /// <summary>An object whose fields a caller writes.</summary>
    public static ReadOnlyMemory<byte> Encode(Action<Utf8JsonWriter> writeFields)
    {
        var body = new ArrayBufferWriter<byte>(256);
        using var writer = new Utf8JsonWriter(body, Readable);
        writer.WriteStartObject();
        writeFields(writer);
        writer.WriteEndObject();
        writer.Flush();
        return body.WrittenMemory;
    }

    /// <summary>Writes a value with generated code.</summary>
    public static Task Write<T>(HttpContext context, T value, JsonTypeInfo<T> type)
    {
        Write(context.Response, StatusCodes.Status200OK, JsonSerializer.SerializeToUtf8Bytes(value, type));
        return Task.CompletedTask;
    }

    /// <summary>Writes the status and the headers of an answer whose body follows.</summary>
    public static void Begin(HttpResponse response, int status, int length, string mediaType = MediaType.Json)
    {
        response.StatusCode = status;
        response.ContentLength = length;
        response.Headers.ContentType = mediaType;
        response.Headers.CacheControl = "no-store";
    }

    /// <summary>Names the log index at which an answer was decided; 0 for none.</summary>
    public static void SetIndex(HttpResponse response, ulong index)
    {
        if (index != 0)
        {
            response.Headers[HeaderNames.Index] = index.ToString(CultureInfo.InvariantCulture);
        }
    }

    /// <summary>Writes what stands between the quotes, in pieces, as fast as the client reads
    /// it.</summary>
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

    /// <summary>Writes bytes in Base64, in pieces, as fast as the client reads them.</summary>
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

    /// <summary>Sends an object that may be large, as fast as the client reads it.</summary>
    public static async Task SendAsync(HttpContext context, ulong index, Action<Utf8JsonWriter> writeFields)
    {
        await SendAsync(context, index, Encode(writeFields));
    }

    /// <summary>Sends an object with a list of objects. Each is encoded when the client has read the earlier ones.</summary>
    /// <param name="context">The request.</param>
    /// <param name="index">The log index at which the list was read; 0 for none.</param>
    /// <param name="name">The name of the list.</param>
    /// <param name="items">Its items.</param>
    /// <param name="writeItem">Writes the fields of an item.</param>
    /// <param name="writeRest">Writes the fields after the list.</param>
    public static async Task SendListAsync<T>(
        HttpContext context, ulong index, string name, IEnumerable<T> items, Action<Utf8JsonWriter, T> writeItem,
        Action<Utf8JsonWriter>? writeRest = null)
    {
        SetIndex(context.Response, index);
        context.Response.Headers.ContentType = MediaType.Json;
        context.Response.Headers.CacheControl = "no-store";
        var piece = new ArrayBufferWriter<byte>(256);
        await using var writer = new Utf8JsonWriter(piece, Readable);
        writer.WriteStartObject();
        writer.WriteStartArray(name);
        foreach (T item in items)
        {
            writer.WriteStartObject();
            writeItem(writer, item);
            writer.WriteEndObject();
            writer.Flush();
            if (piece.WrittenCount > PieceBytes)
            {
                await SendAsync(context, piece.WrittenMemory);
                piece.ResetWrittenCount();
            }
        }

        writer.WriteEndArray();
        writeRest?.Invoke(writer);
        writer.WriteEndObject();
        writer.Flush();
        if (!context.Response.HasStarted)
        {
            context.Response.ContentLength = piece.WrittenCount;
        }

        await SendAsync(context, piece.WrittenMemory);
    }

    /// <summary>Sends JSON that may be large, as fast as the client reads it.</summary>
    public static async Task SendAsync(HttpContext context, ulong index, ReadOnlyMemory<byte> body)
    {
        SetIndex(context.Response, index);
        Begin(context.Response, StatusCodes.Status200OK, body.Length);
        await SendAsync(context, body);
    }

    /// <summary>Sends bytes in pieces, as fast as the client reads them.</summary>
    public static async Task SendAsync(HttpContext context, ReadOnlyMemory<byte> bytes)
    {
        for (; bytes.Length > PieceBytes; bytes = bytes[PieceBytes..])
        {
            await context.Response.BodyWriter.WriteAsync(bytes[..PieceBytes], context.RequestAborted);
        }

        await context.Response.BodyWriter.WriteAsync(bytes, context.RequestAborted);
    }
}
