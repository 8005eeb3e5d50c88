using System.Diagnostics;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Client.Login;
using RaftMQ.Contracts;

namespace RaftMQ.Client;

/// <summary>
/// Sends requests to a node. It repeats them for a while if the cluster is not ready, for example
/// during an election.
/// </summary>
/// <param name="url">The client address of the node.</param>
/// <param name="credentials">The login.</param>
/// <param name="print">Gets a line when a request is repeated.</param>
internal sealed class ApiClient(Uri url, ClientCredentials credentials, Action<string> print) : IDisposable
{
    /// <summary>
    /// The maximum time for an answer. A purge of many messages takes the longest.
    /// </summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    private readonly string _node = url.GetLeftPart(UriPartial.Authority);
    private readonly HttpClient _http = credentials.CreateClient(url);

    /// <summary>Whether the node has been reached before. If not, waiting does not help.</summary>
    private bool _hasAnswered;

    /// <summary>How long a request is repeated at most. Elections take far less.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The virtual host of all requests; null for the default one.</summary>
    public string? VirtualHost { get; init; }

    /// <summary>Sends a request.</summary>
    /// <returns>The body of the answer.</returns>
    /// <exception cref="CommandFailedException">It was not carried out, or that is
    /// unknown.</exception>
    public async Task<JsonElement> SendAsync(
        HttpMethod method, string path, JsonObject? body, CancellationToken cancellation)
    {
        var request = new ApiRequest(method, path) { Body = body is null ? null : ApiJson.Utf8(body) };
        return (await AskAsync(request, cancellation)).Required();
    }

    /// <summary>Sends a request, and returns errors, too.</summary>
    public async Task<ApiReply> AskAsync(ApiRequest request, CancellationToken cancellation)
    {
        long began = Stopwatch.GetTimestamp();
        bool followsUnknown = false;
        for (bool isFirst = true; ; isFirst = false)
        {
            ApiReply reply = await TryAsync(request, cancellation);
            bool helps = reply.Kind == ReplyKind.Unavailable
                || (reply.Kind == ReplyKind.Unknown && request.IsRepeatable);
            if (!helps || !_hasAnswered || Stopwatch.GetElapsedTime(began) + RetryInterval > Patience)
            {
                return reply with { FollowsUnknown = followsUnknown };
            }

            followsUnknown |= reply.Kind == ReplyKind.Unknown;
            if (isFirst)
            {
                print($"{reply.Problem} ; repeating it for {Patience.TotalSeconds} s at most");
            }

            await Task.Delay(RetryInterval, cancellation);
        }
    }

    /// <summary>Requires that a new password or token may be sent or received.</summary>
    /// <exception cref="CommandFailedException">Other machines could read it.</exception>
    public void RequirePrivate() => credentials.RequirePrivate(url);

    public void Dispose() => _http.Dispose();

    private async Task<ApiReply> TryAsync(ApiRequest request, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(AnswerTimeout);
        try
        {
            using HttpRequestMessage message = MessageOf(request);
            using HttpResponseMessage answer = await _http.SendAsync(message, limit.Token);
            _hasAnswered = true;
            byte[] body = await answer.Content.ReadAsByteArrayAsync(limit.Token);
            return ApiReply.Of(answer.StatusCode, answer.Headers.RetryAfter is not null, ApiJson.Parse(body), _node);
        }
        catch (CommandFailedException refused)
        {
            return new ApiReply(ReplyKind.Refused, default, refused.Message) { ExitCode = refused.ExitCode };
        }
        catch (HttpRequestException failure)
        {
            bool wasSent = failure.HttpRequestError
                is not (HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
                    or HttpRequestError.SecureConnectionError);
            return NoAnswer(
                wasSent, wasSent && _hasAnswered ? "the connection ended early" : ConnectionText.Of(failure, url, credentials));
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return limit.IsCancellationRequested
                ? NoAnswer(wasSent: true, $"no answer within {AnswerTimeout.TotalSeconds} s")
                : NoAnswer(wasSent: false, ConnectionText.TimeoutOf(url));
        }
    }

    private ApiReply NoAnswer(bool wasSent, string why) => new(
        wasSent ? ReplyKind.Unknown : ReplyKind.Unavailable, default,
        $"{_node} cannot be asked: {why}; {(url.Scheme == Uri.UriSchemeHttp ? "start a cluster with `raftmq dev`, " : "")}"
        + "or name another node with --url");

    private HttpRequestMessage MessageOf(ApiRequest request)
    {
        string host = VirtualHost is null ? ""
            : $"{(request.Path.Contains('?') ? '&' : '?')}vhost={Uri.EscapeDataString(VirtualHost)}";
        var message = new HttpRequestMessage(request.Method, new Uri(url, $"/v1/{request.Path}{host}"));
        if (request.Body is { } body)
        {
            message.Content = new ReadOnlyMemoryContent(body);
            message.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        }

        if (request.Key is { } key)
        {
            message.Headers.Add(HeaderNames.IdempotencyKey, key);
        }

        return message;
    }
}
