using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftMQ.Client;

/// <summary>
/// Publishes and receives messages over HTTP. The client is thread-safe, so an application needs only one instance. If a node
/// fails, the client retries the request on the next node. A request that fails in the end throws <see cref="RaftMQException"/>.
/// </summary>
public sealed partial class RaftMQClient : IDisposable
{
    private readonly ApiClient _api;
    private readonly ILogger _log;

    /// <summary>Creates a client. The client connects with its first request.</summary>
    /// <exception cref="ArgumentException">The options are incomplete or contradict each other.</exception>
    public RaftMQClient(RaftMQClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options.FindProblem() is { } problem)
        {
            throw new ArgumentException($"{problem}.", nameof(options));
        }

        _log = (options.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger<RaftMQClient>();
        _api = new ApiClient([.. options.Nodes], options.ToCredentials(), LogRetry)
        {
            VirtualHost = options.VirtualHost,
            RequestTimeout = options.RequestTimeout,
            RetryTimeout = options.RetryTimeout,
            Clock = options.TimeProvider,
        };
    }

    /// <summary>Creates a queue. A queue that exists with the same settings is not an error.</summary>
    /// <param name="settings">For example <c>new() { ["maxFailures"] = 5 }</c>.</param>
    public Task CreateQueueAsync(
        string queue, QueueSettingValues? settings = null, CancellationToken cancellationToken = default)
    {
        var json = new JsonObject((settings ?? []).Select(each => KeyValuePair.Create(each.Key, each.Value?.DeepClone())));
        return ValueAsync(() => _api.CreateQueueAsync(Name(queue), json, cancellationToken));
    }

    /// <summary>Reads the counts and the effective settings of a queue.</summary>
    public Task<QueueResponse> GetQueueAsync(string queue, CancellationToken cancellationToken = default) =>
        ValueAsync(() => _api.GetQueueAsync(Name(queue), cancellationToken));

    /// <summary>Reads the settings of an exchange, and the number of delayed messages that wait in it.</summary>
    public Task<ExchangeResponse> GetExchangeAsync(string exchange, CancellationToken cancellationToken = default) =>
        ValueAsync(() => _api.GetExchangeAsync(Name(exchange), cancellationToken));

    /// <summary>
    /// Publishes a message to a queue. The task completes when a majority of the nodes has stored the message. The retries of one
    /// call share an idempotency key, and so never store a second copy.
    /// </summary>
    public Task<PublishedMessageResponse> PublishAsync(
        string queue, ReadOnlyMemory<byte> body, PublishOptions? options = null, CancellationToken cancellationToken = default) =>
        PublishToAsync(Destination.Queue(Name(queue)), routingKey: null, body, options, cancellationToken);

    /// <summary>Publishes a text in UTF-8 to a queue. Retries never store a second copy.</summary>
    public Task<PublishedMessageResponse> PublishAsync(
        string queue, string body, PublishOptions? options = null, CancellationToken cancellationToken = default) =>
        PublishAsync(queue, Utf8(body), options, cancellationToken);

    /// <summary>Publishes a message to an exchange. If no queue gets the message, the error is <c>no-route</c>.</summary>
    public Task<PublishedMessageResponse> PublishToExchangeAsync(
        string exchange, string routingKey, ReadOnlyMemory<byte> body, PublishOptions? options = null,
        CancellationToken cancellationToken = default) =>
        PublishToAsync(Destination.Exchange(Name(exchange)), routingKey, body, options, cancellationToken);

    /// <summary>Publishes a text in UTF-8 to an exchange. If no queue gets the message, the error is <c>no-route</c>.</summary>
    public Task<PublishedMessageResponse> PublishToExchangeAsync(
        string exchange, string routingKey, string body, PublishOptions? options = null,
        CancellationToken cancellationToken = default) =>
        PublishToExchangeAsync(exchange, routingKey, Utf8(body), options, cancellationToken);

    /// <summary>Receives messages once; the list may be empty. Settle each message before its lease ends.</summary>
    /// <param name="maxMessages">1 to 100.</param>
    /// <param name="wait">How long to wait if the queue is empty: at most a minute. The default is not to wait.</param>
    /// <param name="visibilityTimeout">The length of the lease. The default is 30 seconds.</param>
    public async Task<IReadOnlyList<ReceivedMessage>> ReceiveAsync(
        string queue, int maxMessages = 1, TimeSpan wait = default, TimeSpan? visibilityTimeout = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(wait, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(wait, TimeSpan.FromMinutes(1));
        long leaseMs = visibilityTimeout?.WholeMs() ?? ReceiveMessagesRequest.DefaultVisibilityTimeoutMs;
        var request = new ReceiveMessagesRequest(maxMessages, leaseMs, (int)wait.WholeMs());
        ReceiveResponse response =
            await ValueAsync(() => _api.ReceiveAsync(Name(queue), request, cancellationToken)).ConfigureAwait(false);
        return [.. response.Messages.Select(message => new ReceivedMessage(queue, message))];
    }

    /// <summary>Acknowledges a message, which removes it from its queue.</summary>
    /// <returns>
    /// False if the receipt is stale: the lease has ended, or an earlier attempt has returned the message. After the end of the
    /// lease, accepting and rejecting still work until the message is delivered again.
    /// </returns>
    public Task<bool> AcceptAsync(ReceivedMessage message, CancellationToken cancellationToken = default) =>
        SettleAsync(message, "accept", delay: null, lease: null, cancellationToken);

    /// <summary>Returns a message to its queue, and counts a failure.</summary>
    /// <param name="delay">The time until the next delivery. The default is the retry delay of the queue.</param>
    /// <inheritdoc cref="AcceptAsync" path="/returns"/>
    public Task<bool> FailAsync(ReceivedMessage message, TimeSpan? delay = null, CancellationToken cancellationToken = default) =>
        SettleAsync(message, "fail", delay, lease: null, cancellationToken);

    /// <summary>Returns a message to its queue without a failure.</summary>
    /// <param name="delay">The time until the next delivery. The default is no delay.</param>
    /// <inheritdoc cref="AcceptAsync" path="/returns"/>
    public Task<bool> ReleaseAsync(
        ReceivedMessage message, TimeSpan? delay = null, CancellationToken cancellationToken = default) =>
        SettleAsync(message, "release", delay, lease: null, cancellationToken);

    /// <summary>Rejects a message for good. The message is parked, or becomes a dead letter.</summary>
    /// <inheritdoc cref="AcceptAsync" path="/returns"/>
    public Task<bool> RejectAsync(ReceivedMessage message, CancellationToken cancellationToken = default) =>
        SettleAsync(message, "reject", delay: null, lease: null, cancellationToken);

    /// <summary>Extends the lease of a message, so that the lease ends after the given time from now.</summary>
    /// <inheritdoc cref="AcceptAsync" path="/returns"/>
    public Task<bool> ExtendAsync(
        ReceivedMessage message, TimeSpan visibilityTimeout, CancellationToken cancellationToken = default) =>
        SettleAsync(message, "extend", delay: null, visibilityTimeout, cancellationToken);

    /// <summary>
    /// Calls a handler for each message of a queue, and extends the lease while the handler runs. If the handler returns, the
    /// message is acknowledged. If the handler throws, the message fails, and the queue retries it. The loop outlasts an outage
    /// of any length.
    /// </summary>
    /// <param name="handler">Its token is cancelled when the lease is lost, and when the loop stops.</param>
    /// <param name="cancellationToken">
    /// Stops the loop. The task completes without an exception when the running handlers have ended. The message of a handler
    /// that was cancelled is released without a failure.
    /// </param>
    /// <exception cref="RaftMQException">The cluster refuses to deliver, for example because the queue is missing.</exception>
    public Task ConsumeAsync(
        string queue, Func<ReceivedMessage, CancellationToken, Task> handler, ConsumeOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(handler);
        return new Consumer(this, _api, Name(queue), handler, options ?? new(), _log).RunAsync(cancellationToken);
    }

    /// <summary>Closes the connections. Stop every <see cref="ConsumeAsync"/> first, so that its messages are settled.</summary>
    public void Dispose() => _api.Dispose();

    private static string Name(string name, [CallerArgumentExpression(nameof(name))] string? parameter = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name, parameter);
        return ApiRequest.IsDotSegment(name)
            ? throw new ArgumentException($"The name \"{name}\" is not allowed.", parameter)
            : name;
    }

    private static byte[] Utf8(string body) => Encoding.UTF8.GetBytes(body ?? throw new ArgumentNullException(nameof(body)));

    /// <summary>Runs a request outside the caller's synchronization context, so that a caller may block on its task.</summary>
    private static ConfiguredTaskAwaitable<T> Detached<T>(Func<Task<T>> request) => Task.Run(request).ConfigureAwait(false);

    private static async Task<T> ValueAsync<T>(Func<Task<ApiReply<T>>> request)
        where T : class
    {
        ApiReply<T> reply = await Detached(request);
        return reply.Kind != ReplyKind.Done ? throw new RaftMQException(reply)
            : reply.Record ?? throw new RaftMQException(
                reply with { Problem = "the response has an unknown format; is the address the HTTP address of a node?" });
    }

    private async Task<PublishedMessageResponse> PublishToAsync(
        Destination destination, string? routingKey, ReadOnlyMemory<byte> body, PublishOptions? options,
        CancellationToken cancellation) =>
        (await ValueAsync(() => _api.PublishAsync(destination, (options ?? new()).ToJson(routingKey), body, cancellation))
            .ConfigureAwait(false)).Messages[0];

    private async Task<bool> SettleAsync(
        ReceivedMessage message, string outcome, TimeSpan? delay, TimeSpan? lease, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(message);
        var request = new SettleMessagesRequest
        {
            Outcome = outcome,
            Receipts = [message.Properties.Receipt],
            DelayMs = delay?.WholeMs(),
            VisibilityTimeoutMs = lease?.WholeMs(),
        };
        ApiReply reply = await Detached(() => _api.SettleAsync(Name(message.Queue), request, cancellation));
        if (reply.Kind != ReplyKind.Done && !reply.Is(Reason.StaleReceipt))
        {
            throw new RaftMQException(reply);
        }

        return reply.Kind == ReplyKind.Done;
    }

    [LoggerMessage(LogLevel.Information, "A request is retried: {Problem}")]
    private partial void LogRetry(string problem);
}
