using static RaftMQ.Client.ApiRequest;

namespace RaftMQ.Client;

// The requests of an application. Settings are JSON objects, because the node checks their names and values.
internal partial class ApiClient
{
    /// <summary>Creates a queue. A queue that exists with the same settings is not an error.</summary>
    public Task<ApiReply<CreateQueueResponse>> CreateQueueAsync(
        string queue, JsonObject settings, CancellationToken cancellation) =>
        SendAsync<CreateQueueResponse>(new(HttpMethod.Put, $"queues/{Segment(queue)}", ApiJson.Utf8(settings)), cancellation);

    /// <summary>Reads the counts and the effective settings of a queue.</summary>
    public Task<ApiReply<QueueResponse>> GetQueueAsync(string queue, CancellationToken cancellation) =>
        SendAsync<QueueResponse>(new(HttpMethod.Get, $"queues/{Segment(queue)}"), cancellation);

    public Task<ApiReply<ExchangeResponse>> GetExchangeAsync(string exchange, CancellationToken cancellation) =>
        SendAsync<ExchangeResponse>(new(HttpMethod.Get, $"exchanges/{Segment(exchange)}"), cancellation);

    /// <summary>Publishes one message. An idempotency key makes retries safe.</summary>
    public Task<ApiReply<PublishResponse>> PublishAsync(
        Destination destination, JsonObject properties, ReadOnlyMemory<byte> body, CancellationToken cancellation) =>
        SendAsync<PublishResponse>(
            new(HttpMethod.Post, destination.Path, MessageEncoder.Encode(properties, body)) { Key = NewKey() }, cancellation);

    /// <summary>
    /// Receives messages. No other consumer gets the messages until the caller settles them or the visibility timeout ends.
    /// </summary>
    public Task<ApiReply<ReceiveResponse>> ReceiveAsync(
        string queue, ReceiveMessagesRequest request, CancellationToken cancellation) =>
        SendAsync<ReceiveResponse>(
            new(HttpMethod.Post, $"queues/{Segment(queue)}/receive", ApiJson.Utf8(request))
            {
                Timeout = RequestTimeout + TimeSpan.FromMilliseconds(request.WaitMs),
            },
            cancellation);

    /// <summary>
    /// Settles received messages. If a receipt is stale, the request fails, and the result of each message is in
    /// <see cref="ApiReply.Error"/>.
    /// </summary>
    public Task<ApiReply<SettleResponse>> SettleAsync(
        string queue, SettleMessagesRequest request, CancellationToken cancellation) =>
        SendAsync<SettleResponse>(
            new(HttpMethod.Post, $"queues/{Segment(queue)}/settle", ApiJson.Utf8(request))
            {
                // An extension must reach another node before the lease ends, even if the current node is silent.
                Timeout = request.VisibilityTimeoutMs is { } leaseMs
                    ? TimeSpan.FromMilliseconds(Math.Min(Math.Max(leaseMs / 3, 1_000), RequestTimeout.TotalMilliseconds))
                    : null,
            },
            cancellation);
}

/// <summary>The queue or the exchange to which messages are published, or in which they wait.</summary>
internal sealed class Destination
{
    private Destination(string path) => Path = path;

    internal string Path { get; }

    public static Destination Queue(string queue) => new($"queues/{Segment(queue)}/messages");

    /// <summary>Publishes to an exchange, which routes by the property <c>routingKey</c> or by the headers.</summary>
    public static Destination Exchange(string exchange) => new($"exchanges/{Segment(exchange)}/messages");
}
