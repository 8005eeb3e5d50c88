using System.Runtime.CompilerServices;

namespace RaftMQ.Http.Pipeline;

/// <summary>Receives request bodies, with a limit for each body and a limit for all bodies together.</summary>
/// <param name="maxLargeBytes">
/// The maximum total size of all bodies over <see cref="HttpLimits.SmallBodyBytes"/>. A body that is alone may exceed it.
/// </param>
/// <param name="timeout">How long a slow request keeps memory that another user needs.</param>
internal sealed class RequestReader(long maxLargeBytes, TimeSpan timeout, TimeProvider clock)
{
    /// <summary>
    /// The estimated memory for one JSON token. A token needs 12 bytes in the parsed document, and more as an object.
    /// </summary>
    private const int TokenBytes = 32;

    /// <summary>
    /// The size up to which parsed JSON does not count towards the memory limit. The limit on connections bounds the total memory
    /// of these small bodies.
    /// </summary>
    private const int SmallJsonBytes = 16 * 1024;

    /// <summary>
    /// The size from which a node with little memory parses a body on a separate thread, so that the parser's buffers do not stay
    /// in the shared pool.
    /// </summary>
    private const int UnpooledJsonBytes = 512 * 1024;

    private const long AmpleBytes = 64 * 1024 * 1024;

    private readonly BodyMemory _budget = new(maxLargeBytes, timeout, clock);

    /// <summary>The maximum number of JSON tokens in a body: as many as fit into the memory for large bodies.</summary>
    public int MaxJsonTokens { get; } = (int)Math.Min(HttpLimits.MaxJsonTokens, maxLargeBytes / TokenBytes);

    /// <summary>The memory that large bodies use now.</summary>
    public long LargeBytes => _budget.UsedBytes;

    /// <exception cref="ProblemException">The body is too large, or too many large bodies are in memory.</exception>
    /// <exception cref="BadHttpRequestException">The request ended early, was too slow, or broke a rule of HTTP.</exception>
    /// <exception cref="IOException">The client has disconnected.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<RequestBody> ReadAsync(HttpRequest request, int maxBytes)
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

            if ((request.ContentLength ?? buffer.Length) > HttpLimits.SmallBodyBytes)
            {
                return await ReadLargeAsync(request, read, maxBytes);
            }

            reader.AdvanceTo(buffer.Start, buffer.End);
        }
    }

    /// <summary>
    /// Parses a body. The parsed JSON counts towards the memory for large bodies until <see cref="Release"/> is called.
    /// </summary>
    /// <param name="part">Where the JSON is in the body; null for the whole body.</param>
    /// <exception cref="ProblemException">The body is not JSON, has too many tokens, or exceeds the free memory.</exception>
    public ValueTask<JsonElement> ParseAsync(
        HttpRequest request, RequestBody body, string example, int maxTokens, Range? part = null)
    {
        Range json = part ?? Range.All;

        // Estimate the memory for parsing. A body has at most as many tokens as bytes, so a very small body needs no counting.
        long bytes = body.Bytes.Length;
        bytes += bytes * (1 + TokenBytes) <= SmallJsonBytes ? 0
            : (long)TokenBytes * BoundedJson.CountTokens(body.Bytes[json], example, maxTokens);
        if (bytes > SmallJsonBytes)
        {
            BodyMemory.Share share = body.KeepShare() ?? new BodyMemory.Share(_budget, request.HttpContext);
            request.HttpContext.Features.Set(share);
            if (!share.TryRaise(bytes))
            {
                throw TooMany();
            }
        }

        return bytes < UnpooledJsonBytes || maxLargeBytes >= AmpleBytes ? new(BoundedJson.Parse(body.Bytes[json], example))
            : new(ParseOnOwnThreadAsync(body, json, example));
    }

    /// <summary>Frees the memory share of a parsed body, at the end of its request.</summary>
    public static void Release(HttpContext context) => context.Features.Get<BodyMemory.Share>()?.Dispose();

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
    private async ValueTask<RequestBody> ReadLargeAsync(HttpRequest request, ReadResult read, int maxBytes)
    {
        PipeReader reader = request.BodyReader;
        var body = new LargeBody(new BodyMemory.Share(_budget, request.HttpContext), request.ContentLength, maxBytes);
        bool isWhole = false;
        try
        {
            while (true)
            {
                bool isTooLarge = body.Length + read.Buffer.Length > maxBytes;
                ProblemException? refused = isTooLarge ? TooLarge(maxBytes) : body.TryAdd(read.Buffer) ? null : TooMany();
                reader.AdvanceTo(read.Buffer.End);
                if (refused is not null)
                {
                    throw refused;
                }

                if (read.IsCompleted)
                {
                    isWhole = true;
                    return new RequestBody(body);
                }

                read = await ReadNextAsync(reader);
            }
        }
        finally
        {
            if (!isWhole)
            {
                body.Dispose();
            }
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

    private ProblemException TooMany() => new(new Problem(
        Reason.Overloaded,
        $"{maxLargeBytes} bytes of bodies over {HttpLimits.SmallBodyBytes} bytes are received at a time "
            + "(http.maxLargeBodyBytes)"));

    private static ProblemException TooLarge(int maxBytes) => new(new Problem(
        Reason.BodyTooLarge,
        $"at most {maxBytes} bytes are accepted (as many as a message of limits.maxMessageBytes may need)"));
}
