namespace RaftMQ.Http.Management;

/// <summary>Writes the errors of the management API in RabbitMQ's format.</summary>
internal static class ManagementFrame
{
    /// <summary>Handles a request, and turns its refusal into an error response.</summary>
    public static async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            NameDefaultExchange(context.Request);
            await next(context);
            if (context.Response is { StatusCode: StatusCodes.Status405MethodNotAllowed, HasStarted: false })
            {
                Refuse(context, ErrorMiddleware.MethodNotAllowed(context));
            }
        }
        catch (ProblemException refused) when (!context.Response.HasStarted)
        {
            Refuse(context, refused.Problem);
        }
    }

    /// <summary>
    /// Some clients write the empty name of the default exchange into a path, as in <c>/api/exchanges/%2F//publish</c>. The
    /// router matches no empty segment.
    /// </summary>
    private static void NameDefaultExchange(HttpRequest request)
    {
        if (request.Path.Value!.Split('/') is ["", _, "exchanges", _, "", [_, ..], ..] segments)
        {
            segments[4] = QueueJson.DefaultExchange;
            request.Path = new PathString(string.Join('/', segments));
        }
    }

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
            StatusCodes.Status405MethodNotAllowed => (status, "method_not_allowed"),
            StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden => (status, "not_authorised"),
            _ when problem.Reason == Reason.LimitReached => (StatusCodes.Status400BadRequest, "bad_request"),
            < StatusCodes.Status413PayloadTooLarge => (StatusCodes.Status400BadRequest, "bad_request"),
            _ => (status, problem.Reason.Token.Replace('-', '_')),
        };
        ProblemWriter.SetReason(context.Response, problem);
        if (problem.Reason == Reason.NotAuthenticated)
        {
            // Some clients, such as those in Perl, send their password only to RabbitMQ's realm.
            context.Response.Headers.WWWAuthenticate = "Basic realm=\"RabbitMQ Management\"";
        }

        Refuse(context, known, error, problem.Text);
    }

    private static void Refuse(HttpContext context, int status, string error, string reason)
    {
        var response = new System.Text.Json.Nodes.JsonObject { ["error"] = error, ["reason"] = reason };
        ManagementResponse.Write(context, response, status);
    }
}
