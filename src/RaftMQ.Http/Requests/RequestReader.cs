using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Connections;
using RaftMQ.Node;

namespace RaftMQ.Http.Requests;

/// <summary>Receives bodies, bounded one by one and all together.</summary>
/// <param name="maxLargeBytes">What bodies over <see cref="HttpLimits.SmallBodyBytes"/> may take
/// together; one that is alone always fits.</param>
internal sealed class RequestReader(long maxLargeBytes)
{
    private readonly BodyBudget _budget = new(maxLargeBytes);

    /// <summary>What large bodies take at the moment.</summary>
    public long LargeBytes => _budget.UsedBytes;

    /// <summary>Receives the body of a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="maxBytes">The largest body.</param>
    /// <exception cref="ProblemException">The body is too large, or too many are received at a
    /// time.</exception>
    /// <exception cref="BadHttpRequestException">The request ended early, came too slowly, or broke
    /// a rule of HTTP.</exception>
    /// <exception cref="IOException">The client has gone.</exception>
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
                return await ReadLargeAsync(reader, read, request.ContentLength, maxBytes);
            }

            reader.AdvanceTo(buffer.Start, buffer.End);
        }
    }

    /// <summary>
    /// Receives a large body into an array of its own. In the connection's buffers it would take as
    /// much memory again, which the web server keeps for later.
    /// </summary>
    private async ValueTask<RequestBody> ReadLargeAsync(PipeReader reader, ReadResult read, long? contentLength, int maxBytes)
    {
        var body = new LargeBody(_budget, contentLength, maxBytes);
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
        $"at most {maxBytes} bytes are taken (as many as a message of limits.maxMessageBytes may need)"));
}
