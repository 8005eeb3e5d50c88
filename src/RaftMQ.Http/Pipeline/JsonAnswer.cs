using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using RaftMQ.Contracts;

namespace RaftMQ.Http.Pipeline;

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

    /// <summary>Writes a small record with <c>Content-Length</c>. Unlike a chunked result, it takes one write to the socket.</summary>
    public static void WriteRecord<T>(HttpResponse response, int status, T value) =>
        Write(response, status, JsonSerializer.SerializeToUtf8Bytes(value, HttpJson.TypeOf<T>()));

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
