using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Connections;

namespace RaftMQ.Http.Pipeline;

/// <summary>Receives request bodies, with a limit for each body and a limit for all bodies together.</summary>
/// <param name="maxLargeBytes">For all bodies over <see cref="HttpLimits.SmallBodyBytes"/>. A single body may exceed it.</param>
/// <param name="patience">How long a slow request keeps memory that another user needs.</param>
internal sealed class RequestReader(long maxLargeBytes, TimeSpan patience)
{
    /// <summary>A token needs 12 bytes in the parsed document, and more as an object.</summary>
    private const int TokenBytes = 32;

    /// <summary>Parsed JSON up to this size is not counted. The number of connections limits it.</summary>
    private const int SmallJsonBytes = 16 * 1024;

    /// <summary>From this size on, a node with little memory keeps the parser's buffers out of the shared pool.</summary>
    private const int UnpooledJsonBytes = 512 * 1024;

    private const long AmpleBytes = 64 * 1024 * 1024;

    private readonly BodyMemory _budget = new(maxLargeBytes, patience);

    /// <summary>The most tokens of a body: as many as fit into the memory for large bodies.</summary>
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

            // A client that waited for "100 Continue" has been told to send.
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

    /// <summary>Parses a body. The result counts as a large body until <see cref="Release"/>.</summary>
    /// <exception cref="ProblemException">The body is not JSON, has too many tokens, or exceeds the free memory.</exception>
    public ValueTask<JsonElement> ParseAsync(HttpRequest request, RequestBody body, string example, int maxTokens)
    {
        // A token has at least one byte.
        long bytes = body.Bytes.Length;
        bytes += bytes * (1 + TokenBytes) <= SmallJsonBytes ? 0
            : (long)TokenBytes * BoundedJson.CountTokens(body.Bytes, example, maxTokens);
        if (bytes > SmallJsonBytes)
        {
            BodyMemory.Share share = body.KeepShare() ?? new BodyMemory.Share(_budget, request.HttpContext);
            request.HttpContext.Features.Set(share);
            if (!share.TryRaise(bytes))
            {
                throw TooMany();
            }
        }

        return bytes < UnpooledJsonBytes || maxLargeBytes >= AmpleBytes ? new(BoundedJson.Parse(body.Bytes, example))
            : new(ParseOnOwnThreadAsync(body, example));
    }

    /// <summary>Frees the memory share of a parsed body, at the end of its request.</summary>
    public static void Release(HttpContext context) => context.Features.Get<BodyMemory.Share>()?.Dispose();

    /// <summary>
    /// The parser rents buffers as large as the body, and the shared pool keeps one buffer of each size for each thread. The end
    /// of the thread frees these buffers.
    /// </summary>
    private static Task<JsonElement> ParseOnOwnThreadAsync(RequestBody body, string example) => Task.Factory.StartNew(
        () => BoundedJson.Parse(body.Bytes, example), CancellationToken.None, TaskCreationOptions.LongRunning,
        TaskScheduler.Default);

    /// <summary>
    /// Receives a large body into its own array. In the buffers of the connection the body would need as much memory again, and
    /// Kestrel would keep that memory.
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

    /// <summary>Kestrel reports a trailer that is not UTF-8 as an invalid operation.</summary>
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
