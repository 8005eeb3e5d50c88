using System.Net;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging;

namespace RaftMQ.Http.Pipeline;

/// <summary>Turns exceptions into error responses.</summary>
internal sealed partial class ErrorMiddleware(HttpService service, ILogger logger)
{
    public async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        ApiRequest.Begin(context, service);
        try
        {
            RoutePaths.UseEncodedPath(context);
            context.Request.Path = ApiRequest.Of(context).Dialect.Normalize(context.Request.Path);
            if (context.Request.QueryString.Value.AsSpan().Count('&') >= HttpLimits.MaxQueryParameters)
            {
                throw new ProblemException(
                    new Problem(Reason.BadRequest, $"the query has more than {HttpLimits.MaxQueryParameters} parameters"));
            }

            await next(context);
            if (context.Response is { StatusCode: StatusCodes.Status405MethodNotAllowed, HasStarted: false, ContentType: null })
            {
                ProblemWriter.Write(context, MethodNotAllowed(context));
            }
        }
        catch (ProblemException refused)
        {
            Refuse(context, refused.Problem);
        }
        catch (BadHttpRequestException wrong)
        {
            int rate = service.Connections.Options.MinDataBytesPerSecond;
            Refuse(context, wrong.StatusCode == StatusCodes.Status408RequestTimeout
                ? new Problem(Reason.RequestTimeout,
                    $"the client sent fewer than {rate} bytes a second (http.minDataBytesPerSecond)")
                : new Problem(Reason.BadRequest, wrong.Message.TrimEnd('.')));
        }
        catch (IOException wrong) when (wrong.InnerException is OverflowException)
        {
            // Kestrel reports an oversized chunk with this exception type, unlike the other errors of a chunked body.
            Refuse(context, new Problem(Reason.BadRequest, "a chunk of the body is too large"));
        }
        catch (OperationCanceledException cancelled) when (cancelled.CancellationToken == context.RequestAborted)
        {
            // The request was cancelled and has no result. Abort, or Kestrel would send an empty response with the status 200.
            context.Abort();
        }
        catch (Exception end)
            when (end is OperationCanceledException or IOException && context.RequestAborted.IsCancellationRequested)
        {
            // The client has disconnected.
        }
        catch (Exception end) when (end is ConnectionResetException or ConnectionAbortedException
            or OperationCanceledException { InnerException: ConnectionAbortedException })
        {
            // The client has reset the connection, or the node has closed it. RequestAborted is not cancelled yet at this point.
            context.Abort();
        }
        catch (Exception error)
        {
            LogInternalError(logger, error, context.Request.Method);
            Refuse(context, new Problem(Reason.Internal));
        }
        finally
        {
            MeteredConnection.Of(context).FreeRequest(context);
        }

        CloseIfAnonymous(context);
        await UnreadBody.DropAsync(context);
    }

    public static Problem NotFound(HttpContext context) => ApiRequest.Of(context).Dialect.NotFound(TargetOf(context));

    /// <summary>Returns the error for a request whose path exists only for other methods.</summary>
    public static Problem MethodNotAllowed(HttpContext context) => Problem.Of(
        Reason.MethodNotAllowed, $"{TargetOf(context)} does not support {Shown(context.Request.Method)}",
        $"it supports {context.Response.Headers.Allow}");

    /// <summary>Closes a remote connection after a request without a login, so that strangers cannot occupy a node.</summary>
    private static void CloseIfAnonymous(HttpContext context)
    {
        if (ApiRequest.Of(context).Session is null && context.Connection.RemoteIpAddress is { } address
            && !IPAddress.IsLoopback(address))
        {
            context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        }
    }

    private static void Refuse(HttpContext context, Problem problem)
    {
        if (context.Response.HasStarted)
        {
            context.Abort();
            return;
        }

        context.Response.Clear();
        ProblemWriter.Write(context, problem);
    }

    private static string TargetOf(HttpContext context) =>
        Shown(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);

    private static string Shown(string text) => text.Length <= 100 ? text : text[..100] + "…";

    [LoggerMessage(
        Level = LogLevel.Error,
        EventName = "RequestFailed",
        Message = "a {Method} request failed with an internal error, please report it")]
    private static partial void LogInternalError(ILogger logger, Exception error, string method);
}
