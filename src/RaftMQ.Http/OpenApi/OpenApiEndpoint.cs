namespace RaftMQ.Http.OpenApi;

/// <summary>Serves the OpenAPI document. The document is generated only when a client first requests it.</summary>
internal static class OpenApiEndpoint
{
    // The route needs no login, so the expensive generation must not run more than once.
    private static Task<byte[]>? _document;
    private static object? _gate;

    public static void Map(IEndpointRouteBuilder routes) => routes.MapGroup("").WithTags("Node")
        .MapGet("/v1/openapi.json", GetOpenApiAsync).AndHead().Requires(Requirement.Anyone).Produces<JsonElement>();

    /// <summary>Get this document.</summary>
    /// <response code="200">OpenAPI 3.1.</response>
    internal static async Task GetOpenApiAsync(HttpContext context, HttpService service)
    {
        ReadOnlyMemory<byte> document = await LazyInitializer.EnsureInitialized(
            ref _document, ref _gate, () => Task.Run(() => DocumentGenerator.GenerateAsync(service.Version)));
        JsonResponse.Begin(context.Response, StatusCodes.Status200OK, document.Length);
        await JsonResponse.SendAsync(context, document);
    }
}
