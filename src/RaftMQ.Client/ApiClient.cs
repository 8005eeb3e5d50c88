using System.Collections.Concurrent;

namespace RaftMQ.Client;

/// <summary>
/// The client of <c>/v1</c>. It retries a request while the cluster is not ready, for example during an election. This file sends
/// and retries; the other parts have one method for each request. <see cref="SendAsync"/> is thread-safe. The overview
/// and the requests about the cluster serve one caller at a time.
/// </summary>
/// <param name="nodes">
/// The client addresses of one or more nodes. Requests stay with one node until it fails, and then go to the next node.
/// </param>
/// <param name="report">Receives a line for the user when a request is retried or a node is skipped.</param>
internal sealed partial class ApiClient(IReadOnlyList<Uri> nodes, ClientCredentials credentials, Action<string> report)
    : IDisposable
{
    /// <summary>The maximum time for which a request is retried. An election takes far less.</summary>
    public const int MaxRetrySeconds = 30;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<string, HttpClient> _httpByScheme = [];

    /// <summary>The nodes that have responded at least once.</summary>
    private readonly ConcurrentDictionary<Uri, bool> _responded = [];

    /// <summary>The index of the node that gets the next attempt.</summary>
    private int _currentNode;

    private bool _hasChosen = nodes.Count == 1;
    private bool _isDisposed;

    public IReadOnlyList<Uri> Nodes => nodes;

    /// <summary>How long a request is retried. For an application, the time runs from the first failure.</summary>
    public TimeSpan RetryTimeout { get; init; } = TimeSpan.FromSeconds(MaxRetrySeconds);

    /// <summary>The default timeout of one attempt. A minute is enough for a purge of many messages.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The clock of the retries. The timeout of one attempt is about the network, and so uses the real time.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>The virtual host of all requests; null for the default virtual host.</summary>
    public string? VirtualHost { get; init; }

    /// <summary>The advice that is added to the error message if no node responds.</summary>
    public string Advice { get; init; } = "name another node with --url or --context";

    /// <summary>How long to wait for a silent node if the command can continue without that node.</summary>
    internal TimeSpan SkipTimeout { get; set; } = credentials.ConnectTimeout / 4;

    /// <summary>
    /// Requires that the connection is safe for a new password or token: it uses TLS or loopback, or the user has allowed clear
    /// text.
    /// </summary>
    /// <exception cref="CommandFailedException">Other machines could read the secret.</exception>
    public void RequirePrivate() => Array.ForEach([.. nodes], credentials.RequirePrivate);

    /// <summary>
    /// Returns the first node that is ready. If none is, returns the first node that responds, or else the first node in the
    /// list. The result is cached.
    /// </summary>
    public async Task<Uri> ChooseNodeAsync(CancellationToken cancellation)
    {
        var probe = new ApiRequest(HttpMethod.Get, "/healthz/ready") { Timeout = SkipTimeout };
        for (int i = 0; !_hasChosen && i < nodes.Count; i++)
        {
            ApiReply reply = await SendOnceAsync(nodes[i], probe, cancellation);
            if (reply.Status == HttpStatusCode.OK)
            {
                return Choose(i);
            }

            report(reply.Status is null ? reply.Problem : $"{AuthorityOf(nodes[i])} is not ready");
        }

        return _hasChosen ? nodes[_currentNode] : Choose(Math.Max(0, nodes.ToList().FindIndex(_responded.ContainsKey)));

        Uri Choose(int index)
        {
            (_currentNode, _hasChosen) = (index, true);
            return nodes[index];
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_httpByScheme)
        {
            _isDisposed = true;
            foreach (HttpClient http in _httpByScheme.Values)
            {
                http.Dispose();
            }
        }
    }

    /// <summary>Sends a request to the current node, and retries while that is safe and can help.</summary>
    internal async Task<ApiReply<T>> SendAsync<T>(ApiRequest request, CancellationToken cancellation)
        where T : class
    {
        if (credentials.IsOfCommand)
        {
            await ChooseNodeAsync(cancellation);
        }

        long? began = credentials.IsOfCommand ? Clock.GetTimestamp() : null;
        return new ApiReply<T>(await RetryAsync(
            () => SendToCurrentNodeAsync(request, cancellation), MayRetry, (int)RetryTimeout.TotalSeconds, cancellation,
            attemptsInARow: nodes.Count));

        bool MayRetry(ApiReply reply) => !(credentials.IsOfCommand && _responded.IsEmpty)
            && (reply.Kind == ReplyKind.Unavailable || request.IsIdempotent)
            && Clock.GetElapsedTime(began ??= Clock.GetTimestamp()) + RetryInterval <= RetryTimeout;
    }

    /// <summary>Sends a request once. Every failure, except for the cancellation, becomes a reply.</summary>
    internal async Task<ApiReply> SendOnceAsync(Uri node, ApiRequest request, CancellationToken cancellation)
    {
        TimeSpan timeout = request.Timeout ?? RequestTimeout;
        using var limit = new TimeLimit(timeout, TimeProvider.System, cancellation);
        try
        {
            using HttpRequestMessage message = MessageOf(node, request);
            using HttpResponseMessage response =
                await HttpOf(node).SendAsync(message, HttpCompletionOption.ResponseHeadersRead, limit.Token);
            await response.Content.LoadIntoBufferAsync(request.MaxResponseBytes, limit.Token);
            _responded.TryAdd(node, true);
            JsonElement body = ApiJson.Parse(await response.Content.ReadAsByteArrayAsync(limit.Token));
            return ApiReply.Of(response, body, AuthorityOf(node));
        }
        catch (CommandFailedException refused)
        {
            return new ApiReply(ReplyKind.Refused, default, refused.Message)
            {
                ExitCode = refused.ExitCode,
                Error = refused.Problem,
            };
        }
        catch (HttpRequestException failure)
        {
            bool wasSent = failure.HttpRequestError
                is not (HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                    or HttpRequestError.SecureConnectionError);
            return NoResponse(node, wasSent, ConnectionText.Of(failure, node, credentials));
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return limit.IsCancellationRequested
                ? NoResponse(node, wasSent: true, $"no response within {timeout.TotalSeconds} s")
                    with
                { HasTimedOut = true }
                : NoResponse(node, wasSent: false, ConnectionText.TimeoutOf(credentials));
        }
    }

    /// <summary>The timeout of a request to which a healthy node responds at once.</summary>
    internal TimeSpan TimeoutOf(bool isLastChance) => isLastChance ? credentials.FirstResponseTimeout : SkipTimeout;

    /// <summary>Returns the scheme, host and port of a node, for example <c>http://10.0.0.1:8080</c>.</summary>
    internal static string AuthorityOf(Uri node) => node.GetLeftPart(UriPartial.Authority);

    /// <summary>
    /// Sends a request and retries it; all retries of this client go through this method. A success and a refusal are never
    /// retried.
    /// </summary>
    /// <param name="seconds">The time limit, only for the message to the user. The caller enforces the limit.</param>
    /// <param name="attemptsInARow">The attempts between two pauses. A fail-over tries every node before it pauses.</param>
    private async Task<ApiReply> RetryAsync(
        Func<Task<ApiReply>> attempt, Func<ApiReply, bool> mayRetry, int seconds, CancellationToken cancellation,
        int attemptsInARow = 1)
    {
        bool followsUnknown = false;
        for (int attempts = 1; ; attempts++)
        {
            ApiReply reply = await attempt();
            if (reply.Kind is ReplyKind.Done or ReplyKind.Refused || !mayRetry(reply))
            {
                return reply with { FollowsUnknown = followsUnknown };
            }

            followsUnknown |= reply.Kind == ReplyKind.Unknown;
            if (attempts == 1)
            {
                report($"{reply.Problem} (retrying for up to {seconds} s)");
            }

            if (attempts % attemptsInARow == 0)
            {
                await Task.Delay(RetryInterval, Clock, cancellation);
            }
        }
    }

    /// <summary>Sends a request once. If the node cannot serve the request, all callers go on with the next node.</summary>
    private async Task<ApiReply> SendToCurrentNodeAsync(ApiRequest request, CancellationToken cancellation)
    {
        int index = Volatile.Read(ref _currentNode);
        ApiReply reply = await SendOnceAsync(nodes[index], request, cancellation);
        if (reply is { Status: >= HttpStatusCode.BadGateway and <= HttpStatusCode.GatewayTimeout, Error: null or { Code: null } })
        {
            // A load balancer has responded in place of a node that has failed.
            reply = reply with { Kind = ReplyKind.Unknown };
        }

        if (reply.Kind is ReplyKind.Unavailable or ReplyKind.Unknown)
        {
            // Concurrent requests that fail on the same node advance the index only once.
            Interlocked.CompareExchange(ref _currentNode, (index + 1) % nodes.Count, index);
        }

        return credentials.IsOfCommand ? WithAdvice(reply, nodes[index]) : reply;
    }

    private static ApiReply NoResponse(Uri node, bool wasSent, string why) =>
        wasSent
            ? new(ReplyKind.Unknown, default, $"the request to {AuthorityOf(node)} has failed: {why}")
            : new(ReplyKind.Unavailable, default, $"cannot connect to {AuthorityOf(node)}: {why}");

    /// <summary>Adds advice for the user to the error message of a reply, if the node has not responded.</summary>
    private ApiReply WithAdvice(ApiReply reply, Uri node)
    {
        if (reply.Status is not null || reply.Kind == ReplyKind.Refused)
        {
            return reply;
        }

        // The node has responded before, so its address and scheme are right. Replace the error text, which would tell the user
        // to check the address and the scheme.
        if (reply is { Kind: ReplyKind.Unknown, HasTimedOut: false } && _responded.ContainsKey(node))
        {
            reply = NoResponse(node, wasSent: true, "the connection ended early");
        }

        string start = node.Scheme == Uri.UriSchemeHttp ? "start a cluster with `raftmq dev`, " : "";
        return reply with { Problem = $"{reply.Problem}; {start}or {Advice}" };
    }

    private HttpClient HttpOf(Uri node)
    {
        lock (_httpByScheme)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, typeof(RaftMQClient));
            return _httpByScheme.GetValueOrDefault(node.Scheme) ?? (_httpByScheme[node.Scheme] = credentials.CreateClient(node));
        }
    }

    private HttpRequestMessage MessageOf(Uri node, ApiRequest request)
    {
        string host = VirtualHost is null ? ""
            : $"{(request.Path.Contains('?') ? '&' : '?')}vhost={Uri.EscapeDataString(VirtualHost)}";
        string path = request.Path.StartsWith('/') ? request.Path
            : request.IsManagement ? $"/api/{request.Path}" : $"/v1/{request.Path}{host}";
        var message = new HttpRequestMessage(request.Method, new Uri(node, path));
        if (request.Body is { } body)
        {
            message.Content = new ReadOnlyMemoryContent(body);
            message.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        }

        if (request.IsManagement && credentials is { Authorization: null, Certificate: null })
        {
            // /v1 treats a request without a login as one of the guest. The management API needs the guest's password.
            message.Headers.Authorization = ClientCredentials.Basic("guest", "guest");
        }

        if (request.Key is { } key)
        {
            message.Headers.Add(HeaderNames.IdempotencyKey, key);
        }

        return message;
    }
}
