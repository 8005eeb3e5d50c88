namespace RaftMQ.Http.OpenApi;

/// <summary>Serves <c>docs/reference/openapi.json</c>, which <c>scripts/regenerate</c> writes from the routes.</summary>
internal static class OpenApiEndpoint
{
    /// <summary>All responses share these bytes, because the route needs no login.</summary>
    private static readonly Lazy<byte[]> Document = new(ReadDocument);

    public static void Map(IEndpointRouteBuilder routes) => routes.MapGroup("").WithTags("Node")
        .MapGet("/v1/openapi.json", GetOpenApiAsync).AndHead().Requires(Requirement.Anyone).Produces<JsonElement>();

    /// <summary>Get this document.</summary>
    /// <response code="200">OpenAPI 3.1.</response>
    internal static async Task GetOpenApiAsync(HttpResponse response)
    {
        ReadOnlyMemory<byte> document = Document.Value;
        JsonResponse.Begin(response, StatusCodes.Status200OK, document.Length);
        await JsonResponse.SendAsync(response.HttpContext, document);
    }

    private static byte[] ReadDocument()
    {
        using Stream resource = typeof(OpenApiEndpoint).Assembly.GetManifestResourceStream("openapi.json")!;
        byte[] document = new byte[resource.Length];
        resource.ReadExactly(document);
        return document;
    }
}
