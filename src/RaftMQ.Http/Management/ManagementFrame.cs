using RaftMQ.Broker;
using RaftMQ.Contracts;

namespace RaftMQ.Http.Management;

/// <summary>Writes the errors of the management API in RabbitMQ's format.</summary>
internal static class ManagementFrame
{
    /// <summary>Handles a request, and turns its refusal into an error response.</summary>
    public static async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context);
        }
        catch (ProblemException refused) when (!context.Response.HasStarted)
        {
            Refuse(context, refused.Problem);
        }
    }

    /// <summary>Responds to a request for an unknown path.</summary>
    public static Task RespondNotFoundAsync(HttpContext context) =>
        throw new ProblemException(Problem.Of(
            Reason.NotFound, $"{context.Request.Method} {context.Request.Path} is not a request that we know"));

    /// <summary>
    /// Writes an error response. Most client errors become 400 or 404, which RabbitMQ's clients expect. Login errors, and the
    /// statuses from 413 up that tell a client when to retry, are kept.
    /// </summary>
    private static void Refuse(HttpContext context, Problem problem)
    {
        int status = problem.Reason.Status;
        (int known, string error) = status switch
        {
            StatusCodes.Status404NotFound => (status, "not_found"),
            StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden => (status, "not_authorised"),
            _ when problem.Reason == Reason.LimitReached => (StatusCodes.Status400BadRequest, "bad_request"),
            < StatusCodes.Status413PayloadTooLarge => (StatusCodes.Status400BadRequest, "bad_request"),
            _ => (status, problem.Reason.Token.Replace('-', '_')),
        };
        ProblemWriter.SetReason(context.Response, problem);
        Refuse(context, known, error, problem.Text);
    }

    private static void Refuse(HttpContext context, int status, string error, string reason)
    {
        var response = new System.Text.Json.Nodes.JsonObject { ["error"] = error, ["reason"] = reason };
        ManagementResponse.Write(context, response, status);
    }
}
