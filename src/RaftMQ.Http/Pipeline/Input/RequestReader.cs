using System.Runtime.CompilerServices;

namespace RaftMQ.Http.Pipeline.Input;

/// <summary>Receives and parses request bodies. <see cref="MeteredConnection"/> counts their bytes.</summary>
/// <param name="clientBytes">The <see cref="ByteBudget.GuaranteedBytes"/>.</param>
internal sealed class RequestReader(long clientBytes)
{
    /// <summary>
    /// The estimated memory for one JSON token. A token needs 12 bytes in the parsed document, and more as an object.
    /// </summary>
    private const int TokenBytes = 32;

    /// <summary>
    /// The size from which a node with little memory parses a body on a separate thread, so that the parser's buffers do not stay
    /// in the shared pool.
    /// </summary>
    private const int UnpooledJsonBytes = 512 * 1024;

    private const long AmpleBytes = 128 * 1024 * 1024;

    /// <summary>The maximum number of JSON tokens in a body: as many as fit into half of the budget.</summary>
    public int MaxJsonTokens { get; } = (int)Math.Min(HttpLimits.MaxJsonTokens, clientBytes / 2 / TokenBytes);

    /// <exception cref="ProblemException">The body is too large.</exception>
    /// <exception cref="BadHttpRequestException">The request ended early, was too slow, or broke a rule of HTTP.</exception>
    /// <exception cref="IOException">The client has disconnected.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public static async ValueTask<RequestBody> ReadAsync(HttpRequest request, int maxBytes)
    {
        if (request.ContentLength > maxBytes)
        {
            throw TooLarge(maxBytes);
        }

        PipeReader reader = request.BodyReader;
        while (true)
        {
            ReadResult read = await ReadNextAsync(reader);

            // Clear the header Expect: the first read has sent "100 Continue", so the client is sending the body now.
            request.Headers.Expect = default;
            ReadOnlySequence<byte> buffer = read.Buffer;
            if (buffer.Length > maxBytes)
            {
                reader.AdvanceTo(buffer.End);
                throw TooLarge(maxBytes);
            }

            if (read.IsCompleted)
            {
                return new RequestBody(reader, buffer);
            }

            if ((request.ContentLength ?? buffer.Length) > ByteBudget.SmallBytes)
            {
                return await ReadLargeAsync(request, read, maxBytes);
            }

            reader.AdvanceTo(buffer.Start, buffer.End);
        }
    }

    /// <summary>Parses a body. Its tokens count in the budget until the request ends.</summary>
    /// <param name="part">Where the JSON is in the body; null for the whole body.</param>
    /// <exception cref="ProblemException">The body is not JSON, or has too many tokens.</exception>
    public async ValueTask<JsonElement> ParseAsync(
        HttpRequest request, RequestBody body, string example, int maxTokens, Range? part = null)
    {
        Range json = part ?? Range.All;

        // A body has at most as many tokens as bytes, so a very small body needs no counting.
        long tokenBytes = body.Bytes.Length * (1L + TokenBytes) <= MeteredConnection.FixedBytes ? 0
            : (long)TokenBytes * BoundedJson.CountTokens(body.Bytes[json], example, maxTokens);
        await MeteredConnection.Of(request.HttpContext).ReserveAsync(tokenBytes, request.HttpContext.RequestAborted);
        return body.Bytes.Length + tokenBytes < UnpooledJsonBytes || clientBytes >= AmpleBytes
            ? BoundedJson.Parse(body.Bytes[json], example)
            : await ParseOnOwnThreadAsync(body, json, example);
    }

    /// <summary>
    /// Parses a body on a new thread. The parser rents buffers as large as the body, and the shared pool keeps one buffer of each
    /// size for each thread. These buffers are freed when the thread ends.
    /// </summary>
    private static Task<JsonElement> ParseOnOwnThreadAsync(RequestBody body, Range json, string example) => Task.Factory.StartNew(
        () => BoundedJson.Parse(body.Bytes[json], example), CancellationToken.None, TaskCreationOptions.LongRunning,
        TaskScheduler.Default);

    /// <summary>
    /// Receives a large body into a separate array. If the body first collected in the buffers of the connection, it would need
    /// twice the memory, and Kestrel would keep those buffers.
    /// </summary>
    private static async ValueTask<RequestBody> ReadLargeAsync(HttpRequest request, ReadResult read, int maxBytes)
    {
        PipeReader reader = request.BodyReader;
        (byte[] bytes, int length) = ([], 0);
        try
        {
            while (true)
            {
                int received = length + (int)read.Buffer.Length;
                if (received > maxBytes)
                {
                    reader.AdvanceTo(read.Buffer.End);
                    throw TooLarge(maxBytes);
                }

                if (received > bytes.Length)
                {
                    // The buffer grows with the received bytes, not with the announced length.
                    byte[] larger = ByteBuffers.Rent((int)Math.Min(request.ContentLength ?? maxBytes, 2L * received));
                    bytes.AsSpan(0, length).CopyTo(larger);
                    ByteBuffers.Return(bytes);
                    bytes = larger;
                }

                read.Buffer.CopyTo(bytes.AsSpan(length));
                length = received;
                reader.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted)
                {
                    return new RequestBody(bytes, length);
                }

                read = await ReadNextAsync(reader);
            }
        }
        catch
        {
            ByteBuffers.Return(bytes);
            throw;
        }
    }

    /// <summary>
    /// Reads the next bytes of a body. Kestrel throws <see cref="InvalidOperationException"/> for a trailer that is not UTF-8;
    /// this method turns that exception into a bad request.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private static async ValueTask<ReadResult> ReadNextAsync(PipeReader reader)
    {
        try
        {
            return await reader.ReadAsync();
        }
        catch (InvalidOperationException wrong) when (wrong is not ObjectDisposedException)
        {
            throw new BadHttpRequestException("a trailer of the body is not UTF-8", wrong);
        }
    }

    private static ProblemException TooLarge(int maxBytes) => new(new Problem(
        Reason.BodyTooLarge,
        $"at most {maxBytes} bytes are accepted (enough for the largest message that limits.maxMessageBytes allows)"));
}
