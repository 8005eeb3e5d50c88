namespace RaftMQ.Http.Pipeline;

/// <summary>
/// What differs between the HTTP APIs outside their routes: how an API reads credentials, and how it writes errors. The path of a
/// request chooses the dialect once (<see cref="ApiRequest.Dialect"/>).
/// </summary>
internal abstract class ApiDialect
{
    private static readonly ApiDialect Native = new NativeDialect();
    private static readonly ApiDialect Management = new ManagementDialect();
    private static readonly ApiDialect Course = new CourseDialect();

    /// <summary>The header <c>WWW-Authenticate</c> of a refused login.</summary>
    public virtual string Challenge => "Basic realm=\"RaftMQ\", charset=\"UTF-8\"";

    /// <summary>Whether a response has the header <see cref="HeaderNames.Index"/>.</summary>
    public virtual bool SendsIndex => true;

    /// <summary>Whether only users with a role or a tag may use the API.</summary>
    public virtual bool NeedsTag => false;

    public static ApiDialect Of(PathString path)
    {
        if (path.StartsWithSegments("/v1") || path.StartsWithSegments("/healthz") || path.StartsWithSegments("/metrics"))
        {
            return Native;
        }

        return path.StartsWithSegments(ManagementApi.Prefix) ? Management : Course;
    }

    /// <summary>Returns the path by which a request is routed.</summary>
    public virtual PathString Normalize(PathString path) => path;

    /// <exception cref="ProblemException">The credentials are malformed, or this API needs credentials.</exception>
    public virtual Credentials ReadCredentials(HttpContext context) => AuthorizationHeader.Read(context);

    /// <summary>Returns the error for a path that has no route.</summary>
    public abstract Problem NotFound(string target);

    public abstract EncodedError Encode(Problem problem);
}

/// <summary>An error response without its headers.</summary>
internal readonly record struct EncodedError(int Status, ReadOnlyMemory<byte> Body, string MediaType);

/// <summary><c>/v1</c>, the health checks and the metrics. Errors follow RFC 9457.</summary>
internal sealed class NativeDialect : ApiDialect
{
    public override Problem NotFound(string target) =>
        new(Reason.NotFound, target) { Advice = "GET /v1/openapi.json describes all paths" };

    public override EncodedError Encode(Problem problem) => new(
        problem.Reason.Status, JsonSerializer.SerializeToUtf8Bytes(problem.ToResponse(), RecordJson.TypeOf<ProblemResponse>()),
        ProblemWriter.ProblemJson);
}
