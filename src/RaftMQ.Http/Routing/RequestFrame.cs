using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Connections;
using RaftMQ.Http.Requests;

namespace RaftMQ.Http.Routing;

/// <summary>
/// What all requests have in common: exact paths, answers to requests that nobody carries out, and
/// the end of the connection.
/// </summary>
/// <param name="connections">The connections that requests come on.</param>
/// <param name="logger">Gets internal errors.</param>
internal sealed partial class RequestFrame(ClientConnections connections, ILogger logger)
{
    /// <summary>The routes of the course API, for a path that does not exist.</summary>
    private const string Known = "PUT /topic, GET /topic, PUT /message, GET /message/{topic}, GET /status";

    /// <summary>Answers a request.</summary>
    public async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        if (connections.IsDraining)
        {
            context.Response.Headers.Connection = "close";
        }

        try
        {
            ExactPaths.Set(context);
            await next(context);
            if (context.Response is { StatusCode: StatusCodes.Status405MethodNotAllowed, HasStarted: false })
            {
                AnswerMethodNotAllowed(context);
            }
        }
        catch (ProblemException refused)
        {
            RefuseLate(context, refused.Problem);
        }
        catch (BadHttpRequestException wrong)
        {
            RefuseLate(
                context,
                wrong.StatusCode switch
                {
                    StatusCodes.Status408RequestTimeout => new Problem(
                        Reason.RequestTimeout,
                        $"fewer than {connections.Options.MinDataBytesPerSecond} bytes a second (http.minDataBytesPerSecond)"),
                    _ => new Problem(Reason.BadRequest, wrong.Message.TrimEnd('.')),
                });
        }
        catch (IOException wrong) when (wrong.InnerException is OverflowException)
        {
            // Kestrel reports only this error of a chunked body with another type.
            RefuseLate(context, new Problem(Reason.BadRequest, "a chunk of the body is too large"));
        }
        catch (Exception gone)
            when (gone is OperationCanceledException or IOException && context.RequestAborted.IsCancellationRequested)
        {
            // Nobody is left to read an answer.
        }
        catch (OperationCanceledException closed) when (closed.InnerException is ConnectionAbortedException)
        {
            // The node has closed the connection of a slow client. RequestAborted says so only later.
        }
        catch (Exception defect)
        {
            LogDefect(logger, defect, context.Request.Method);
            RefuseLate(context, new Problem(Reason.Internal));
        }
        finally
        {
            ListPlace.Release(context);
            RequestReader.Release(context);
        }

        LoginCheck.CloseIfStranger(context);
        await UnreadBody.DropAsync(context);
    }

    /// <summary>Answers a request whose path does not exist.</summary>
    public static Task AnswerNotFound(HttpContext context)
    {
        ProblemAnswer.Write(context, context.Request.Path.StartsWithSegments("/v1")
            ? new Problem(Reason.NotFound, TargetOf(context)) { Advice = "GET /v1/openapi.json describes all paths" }
            : new Problem(Reason.NotFound, $"{TargetOf(context)} is none of {Known}")
            {
                Advice = "the web console is at /console, and GET /v1/openapi.json describes all paths",
            });
        return Task.CompletedTask;
    }

    private static void AnswerMethodNotAllowed(HttpContext context) =>
        ProblemAnswer.Write(context, Problem.Of(
            Reason.MethodNotAllowed,
            $"{TargetOf(context)} does not know {Shown(context.Request.Method)}",
            $"it knows {context.Response.Headers.Allow}"));

    private static void RefuseLate(HttpContext context, Problem problem)
    {
        if (context.Response.HasStarted)
        {
            context.Abort();
            return;
        }

        context.Response.Clear();
        ProblemAnswer.Write(context, problem);
    }

    private static string TargetOf(HttpContext context) =>
        Shown(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);

    private static string Shown(string text) => text.Length <= 100 ? text : text[..100] + "…";

    [LoggerMessage(
        Level = LogLevel.Error,
        EventName = "RequestFailed",
        Message = "a {Method} request failed with an internal error, please report it")]
    private static partial void LogDefect(ILogger logger, Exception defect, string method);
}
