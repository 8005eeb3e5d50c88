namespace RaftMQ.Http.Pipeline;

/// <summary>Writes error responses: as RFC 9457 says, or in the form of the course API.</summary>
internal static class ProblemWriter
{
    /// <summary>The media type of RFC 9457.</summary>
    public const string ProblemJson = "application/problem+json";

    /// <summary>The assignment defines these errors, and allows only <c>{"success":false}</c> for them.</summary>
    private static readonly Reason[] OfTheAssignment = [Reason.Empty, Reason.QueueExists, Reason.NoSuchQueue, Reason.NotLeader];

    /// <summary>
    /// Writes a complete error response. Handlers usually throw <see cref="ProblemException"/> instead of calling this.
    /// </summary>
    public static void Write(HttpContext context, Problem problem)
    {
        SetReason(context.Response, problem);
        (byte[] body, string mediaType) = Encode(InVirtualHost(context, problem), IsOfTheCourse(context.Request.Path));
        JsonResponse.Write(context.Response, problem.Reason.Status, body, mediaType);
    }

    /// <summary>Sends an error response that also lists a result for each part of the request, such as each message.</summary>
    public static Task SendWithPartsAsync(HttpContext context, Problem problem, Func<ProblemResponse, ProblemResponse> addResults)
    {
        SetReason(context.Response, problem);
        return JsonResponse.SendRecordAsync(context, problem.Reason.Status, addResults(BodyOf(context, problem)), ProblemJson);
    }

    public static ProblemResponse BodyOf(HttpContext context, Problem problem) => BodyOf(InVirtualHost(context, problem));

    public static (byte[] Body, string MediaType) Encode(Problem problem, bool isOfTheCourse) =>
        !isOfTheCourse ? (Encode(BodyOf(problem)), ProblemJson)
        : OfTheAssignment.Contains(problem.Reason) ? ("""{"success":false}"""u8.ToArray(), MediaType.Json)
        : (Encode(new CourseErrorResponse(false, new CourseError(problem.Reason.Token, problem.Text))), MediaType.Json);

    /// <summary>Sets the headers that give the reason, and that tell the client where or when to retry.</summary>
    public static void SetReason(HttpResponse response, Problem problem)
    {
        RefusalCounters.RecordHttp(problem.Reason);
        response.HttpContext.Features.Get<ApiRequest>()?.RecordIfDenied(problem);
        response.Headers[HeaderNames.Reason] = problem.Reason.Token;
        response.Headers[HeaderNames.Leader] = problem.LeaderAddress;
        if (problem.Reason == Reason.NotAuthenticated)
        {
            response.Headers.WWWAuthenticate = "Basic realm=\"RaftMQ\", charset=\"UTF-8\"";
        }

        if (problem.RetryAfterSeconds > 0)
        {
            response.Headers.RetryAfter = problem.RetryAfterSeconds.ToString(CultureInfo.InvariantCulture);
        }
    }

    private static byte[] Encode<T>(T body) => JsonSerializer.SerializeToUtf8Bytes(body, HttpJson.TypeOf<T>());

    private static ProblemResponse BodyOf(Problem problem) => ProblemResponse.Of(problem.Reason, problem.Detail) with
    {
        Queue = problem.Queue,
        Limit = problem.Limit,
        Setting = problem.Setting,
        Field = problem.Field,
    };

    /// <summary>Adds the virtual host of the request, because the paths in the advice need its name.</summary>
    private static Problem InVirtualHost(HttpContext context, Problem problem) =>
        ApiRequest.Of(context).Session?.VirtualHost is { Id: > 0 } host
            ? problem with { VirtualHost = $"{host.Name}" } : problem;

    private static bool IsOfTheCourse(PathString path) =>
        !path.StartsWithSegments("/v1") && !path.StartsWithSegments("/healthz") && !path.StartsWithSegments("/metrics");
}
