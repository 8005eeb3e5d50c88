using System.Text.Json.Nodes;
using RaftMQ.Http.Management;
using RaftMQ.Http.OpenApi;

namespace RaftMQ.Http.Endpoints;

/// <summary>
/// Sends the description of all requests, <c>OpenApi/openapi.json</c>, with the settings of a queue from their table. Tests
/// compare it with the routes and the fields.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class OpenApiEndpoint(HttpService service)
{
    private readonly Lazy<byte[]> _document = new(() => Read(service.Version));

    public void Map(IEndpointRouteBuilder routes) =>
        routes.MapRead("/v1/openapi.json", context => JsonAnswer.SendAsync(context, 0, _document.Value))
            .Requires(Requirement.Anyone);

    private static byte[] Read(string version)
    {
        using Stream file = typeof(OpenApiEndpoint).Assembly.GetManifestResourceStream("openapi.json")!;
        JsonNode document = JsonNode.Parse(file)!;
        document["info"]!["version"] = version;
        JsonObject settings = document["components"]!["schemas"]!["QueueSettings"]!["properties"]!.AsObject();
        foreach ((int index, (string name, JsonNode? schema)) in SettingSchema.Properties().Index())
        {
            settings.Insert(index, name, schema);
        }

        return ManagementAnswer.Encode(document).ToArray();
    }
}
