namespace RaftMQ.Http.Pipeline;

/// <summary>Writes error responses in the <see cref="ApiDialect"/> of their request.</summary>
internal static class ProblemWriter
{
    /// <summary>The media type of RFC 9457.</summary>
    public const string ProblemJson = "application/problem+json";

    /// <summary>
    /// Writes a complete error response. Handlers usually throw <see cref="ProblemException"/> instead of calling this.
    /// </summary>
    public static void Write(HttpContext context, Problem problem)
    {
        SetReason(context.Response, problem);
        EncodedError error = ApiRequest.Of(context).Dialect.Encode(InVirtualHost(context, problem));
        JsonResponse.Write(context.Response, error.Status, error.Body.Span, error.MediaType);
    }

    /// <summary>Sends an error response that also lists a result for each part of the request, such as each message.</summary>
    public static Task SendWithPartsAsync(HttpContext context, Problem problem, Func<ProblemResponse, ProblemResponse> addResults)
    {
        SetReason(context.Response, problem);
        return JsonResponse.SendRecordAsync(context, problem.Reason.Status, addResults(BodyOf(context, problem)), ProblemJson);
    }

    public static ProblemResponse BodyOf(HttpContext context, Problem problem) => InVirtualHost(context, problem).ToResponse();

    /// <summary>Sets the headers that give the reason, and that tell the client where or when to retry.</summary>
    public static void SetReason(HttpResponse response, Problem problem)
    {
        RefusalCounters.RecordHttp(problem.Reason);
        ApiRequest request = ApiRequest.Of(response.HttpContext);
        request.RecordIfDenied(problem);
        response.HttpContext.Service().Access.Backpressure.OnRefused(problem.Reason);
        response.Headers[HeaderNames.Reason] = problem.Reason.Token;
        response.Headers[HeaderNames.Leader] = problem.LeaderAddress;
        if (problem.Reason == Reason.NotAuthenticated)
        {
            response.Headers.WWWAuthenticate = request.Dialect.Challenge;
        }

        if (problem.RetryAfterSeconds > 0)
        {
            response.Headers.RetryAfter = problem.RetryAfterSeconds.ToString(CultureInfo.InvariantCulture);
        }
    }

    /// <summary>Adds the virtual host of the request, because the paths in the advice need its name.</summary>
    private static Problem InVirtualHost(HttpContext context, Problem problem) =>
        problem.VirtualHost is null && ApiRequest.Of(context).Session?.VirtualHost is { Id: > 0 } host
            ? problem with { VirtualHost = $"{host.Name}" } : problem;
}
