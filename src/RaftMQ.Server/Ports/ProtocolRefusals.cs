using System.Diagnostics;

namespace RaftMQ.Server.Ports;

/// <summary>
/// Adds the reason for a refusal and the exceeded limit to the headers of Kestrel's own error responses. Kestrel refuses invalid
/// HTTP, and an oversized request line or header, with a response that has no body. This class observes the event that Kestrel
/// raises before it sends that response.
/// </summary>
internal sealed class ProtocolRefusals : IObserver<KeyValuePair<string, object?>>
{
    private const string BadRequestEvent = "Microsoft.AspNetCore.Server.Kestrel.BadRequest";

    private readonly HttpOptions _options;

    private ProtocolRefusals(HttpOptions options) => _options = options;

    /// <summary>Subscribes to Kestrel's events. Dispose the result to unsubscribe.</summary>
    public static IDisposable Explain(DiagnosticListener events, HttpOptions options) =>
        events.Subscribe(new ProtocolRefusals(options), name => name == BadRequestEvent);

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Value is not IFeatureCollection features
            || features.Get<IBadRequestExceptionFeature>()?.Error is not BadHttpRequestException refused
            || features.Get<IHttpResponseFeature>() is not { HasStarted: false } response)
        {
            return;
        }

        (Reason reason, string? limit) = Of(refused.StatusCode);
        RefusalCounters.RecordHttp(reason);
        response.Headers[HeaderNames.Reason] = reason.Token;
        response.Headers.CacheControl = "no-store";
        if (limit is not null)
        {
            response.Headers[HeaderNames.Limit] = limit;
        }

        if (reason.RetryAfterSeconds > 0)
        {
            response.Headers.RetryAfter = reason.RetryAfterSeconds.ToString(CultureInfo.InvariantCulture);
        }

        // Send the response now, because Kestrel would remove the added headers before it sends the response itself. The response
        // is so short that sending never waits for the client.
        response.Headers.Connection = "close";
        _ = features.Get<IHttpResponseBodyFeature>()?.StartAsync();
    }

    public void OnCompleted()
    {
        // The web server has stopped.
    }

    public void OnError(Exception error)
    {
        // Kestrel reports no errors here.
    }

    private (Reason Reason, string? Limit) Of(int status) => status switch
    {
        StatusCodes.Status414UriTooLong => (Reason.RequestLineTooLong, $"{HttpLimits.MaxRequestLineBytes} bytes"),
        StatusCodes.Status431RequestHeaderFieldsTooLarge => (
            Reason.HeadersTooLarge, $"{_options.MaxHeaderBytes} bytes (http.maxHeaderBytes), {HttpLimits.MaxHeaderCount} fields"),
        StatusCodes.Status408RequestTimeout => (
            Reason.RequestTimeout,
            $"{_options.HeadersTimeoutMs} ms for the header fields (http.headersTimeoutMs), {_options.MinDataBytesPerSecond} "
            + "bytes a second (http.minDataBytesPerSecond)"),
        _ => (Reason.BadRequest, null),
    };
}
