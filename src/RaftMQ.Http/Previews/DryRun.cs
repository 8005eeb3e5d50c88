namespace RaftMQ.Http.Previews;

/// <summary>Runs the handler of a change for a <see cref="Preview"/>, and responds with that preview instead.</summary>
internal static class DryRun
{
    private const string Name = "dryRun";

    private static readonly ExtraParameters Parameter = new(
        new([new FieldRule(Name, FieldKind.Flag)
        {
            Description = $"Change nothing, and respond with what the request would do, as {PreviewResponse.MediaType}.",
            Default = false,
        }]),
        _ => true);

    /// <summary>
    /// Gives a route of <c>/v1</c> the parameter <c>dryRun</c>. The handler must change the cluster only through the queue
    /// engine, and its first parameter must be the session.
    /// </summary>
    public static RouteHandlerBuilder AllowsDryRun(this RouteHandlerBuilder route) => route
        .WithMetadata(Parameter, new QueryCheck())
        .AddEndpointFilter(
            (call, next) => call.HttpContext.Request.Query[Name] == "true" ? PreviewAsync(call, next) : next(call));

    /// <summary>
    /// Lets routes that ignore unknown parameters refuse <c>dryRun</c>, however it is spelled. Its sender expects no change.
    /// </summary>
    public static RouteGroupBuilder RefusesDryRun(this RouteGroupBuilder routes) => routes.AddEndpointFilter((call, next) =>
    {
        HttpRequest request = call.HttpContext.Request;
        bool isHarmless = HttpMethods.IsGet(request.Method) || request.Path.StartsWithSegments("/api/previews");
        if (!isHarmless && request.Query.Keys.FirstOrDefault(IsSpellingOfName) is { } name)
        {
            throw FieldRule.Refused(
                name, Reason.UnknownField, $"this request has no parameter \"{name}\", and nothing was changed",
                $"for a preview, send the change to /v1 with {Name}=true");
        }

        return next(call);
    });

    public static bool IsAllowedBy(IEnumerable<object> metadata) => metadata.Contains(Parameter);

    /// <summary>
    /// Maps the preview of a change of the management API to the same path below <c>/api/previews</c>. A query parameter would
    /// be dangerous there: older nodes and RabbitMQ ignore it, and would make the change.
    /// </summary>
    public static IEndpointConventionBuilder MapPreview(
        this IEndpointRouteBuilder routes, string method, string path, RequestDelegate handler) =>
        routes.MapMethods($"/previews{path}", [method], async context =>
        {
            PreviewResponse preview = await RunAsync(context, _ => handler(context));
            await ResultOf(preview).ExecuteAsync(context);
        });

    private static bool IsSpellingOfName(string key) =>
        key.Replace("-", "").Replace("_", "").Equals(Name, StringComparison.OrdinalIgnoreCase);

    private static async ValueTask<object?> PreviewAsync(EndpointFilterInvocationContext call, EndpointFilterDelegate next) =>
        ResultOf(await RunAsync(call.HttpContext, async session =>
        {
            call.Arguments[0] = session;
            await next(call);
        }));

    private static async Task<PreviewResponse> RunAsync(HttpContext context, Func<BrokerSession, Task> handle)
    {
        (ApiRequest request, BrokerSession real) = (ApiRequest.Of(context), context.Session());
        try
        {
            return PreviewReport.Of(await Preview.OfAsync(real, session => handle(request.Session = session)), real);
        }
        finally
        {
            request.Session = real;
            context.Response.Headers.CacheControl = "no-store";
        }
    }

    private static JsonHttpResult<PreviewResponse> ResultOf(PreviewResponse preview) =>
        TypedResults.Json(preview, RecordJson.TypeOf<PreviewResponse>(), PreviewResponse.MediaType, StatusCodes.Status200OK);
}
