using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;

namespace RaftMQ.Http.OpenApi;

/// <summary>Serves the OpenAPI document. A node generates the document only when a client first requests it.</summary>
internal static class OpenApiEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGroup("").WithTags("Node")
        .MapGet("/v1/openapi.json", GetOpenApiAsync).AndHead().Requires(Requirement.Anyone).Produces<JsonElement>();

    /// <summary>Get this document.</summary>
    /// <response code="200">OpenAPI 3.1.</response>
    internal static async Task GetOpenApiAsync(HttpContext context, HttpService service) =>
        await JsonResponse.SendJsonAsync(
            context, await context.RequestServices.GetRequiredService<Cache>().GetAsync(service.Version));

    /// <summary>
    /// Caches the generated document. The route needs no login, so the expensive generation must not run more than once.
    /// </summary>
    internal sealed class Cache(IServiceProvider application)
    {
        private Task<byte[]>? _document;
        private object? _gate;

        public Task<byte[]> GetAsync(string version) => LazyInitializer.EnsureInitialized(
            ref _document, ref _gate, () => Task.Run(() => DocumentGenerator.GenerateAsync(application, version)));
    }
}
