using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;

namespace RaftMQ.Http.OpenApi;

/// <summary>
/// Generates the OpenAPI document from a node's endpoints. Only tests call it, because it needs reflection that the native
/// program does not have. It is in this project, because ASP.NET reads the comments of internal handlers only here.
/// </summary>
internal static class DocumentGenerator
{
    /// <summary>
    /// A placeholder status for all errors. <see cref="OperationTransformer"/> turns it into the default response.
    /// </summary>
    public const int ErrorStatus = StatusCodes.Status500InternalServerError;

    private const string NeedsReflection = "ASP.NET asks for the schemas of types that have no generated serializer.";

    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static async Task<byte[]> GenerateAsync(string version)
    {
        IEnumerable<RouteEndpoint> routes = HttpApi.Routes
            .Where(route => !RouteConventions.PathOf(route).StartsWith(ManagementApi.Prefix, StringComparison.Ordinal));
        IServiceCollection services = new ServiceCollection().AddLogging().AddHttpApi()
            .ConfigureHttpJsonOptions(json => json.SerializerOptions.TypeInfoResolverChain.Add(new DefaultJsonTypeInfoResolver()))
            .AddSingleton<IHostEnvironment>(new HostingEnvironment())
            .AddSingleton<EndpointDataSource>(new DefaultEndpointDataSource([.. routes.Select(ForDocument)]));
        services.AddOpenApi(options =>
        {
            options.CreateSchemaReferenceId = SchemaTransformer.ReferenceIdOf;
            options.AddSchemaTransformer(new SchemaTransformer()).AddOperationTransformer(new OperationTransformer());
        });
        await using ServiceProvider provider = services.BuildServiceProvider();
        OpenApiDocument document =
            await provider.GetRequiredKeyedService<IOpenApiDocumentProvider>("v1").GetOpenApiDocumentAsync();
        Describe(document, version);
        using var json = new MemoryStream();
        await document.SerializeAsJsonAsync(json, OpenApiSpecVersion.OpenApi3_1);
        return json.ToArray();
    }

    /// <summary>Returns a copy of a route for the document: with its error response, and without HEAD and OPTIONS.</summary>
    private static RouteEndpoint ForDocument(RouteEndpoint route)
    {
        ProducesResponseTypeMetadata error = route.Metadata.GetMetadata<TagsAttribute>() is { Tags: [CourseEndpoints.Tag] }
            ? new(ErrorStatus, typeof(CourseErrorResponse), [MediaType.Json])
            : new(ErrorStatus, typeof(ProblemResponse), [ProblemWriter.ProblemJson]);
        var methods = new HttpMethodMetadata(RouteConventions.MethodsOf(route).Except([HttpMethods.Head, HttpMethods.Options]));

        // Remove a request body that the route does not have: ASP.NET's request delegate generator declares an array parameter of
        // the query as a body, too.
        IEnumerable<object> metadata = route.Metadata.Where(each => each is not IAcceptsMetadata { RequestType.IsArray: true });
        return new RouteEndpoint(
            route.RequestDelegate!, route.RoutePattern, route.Order, new([.. metadata, error, methods]), route.DisplayName);
    }

    private static void Describe(OpenApiDocument document, string version)
    {
        document.Info = new OpenApiInfo
        {
            Title = "RaftMQ",
            Version = version,
            Description =
                "A replicated, durable message broker. You can send every request to any node. Times are in milliseconds.",
            License = new OpenApiLicense { Name = "Apache-2.0", Identifier = "Apache-2.0" },
        };
        document.Servers = [new OpenApiServer { Url = "/" }];
        var schemes = new Dictionary<string, IOpenApiSecurityScheme>
        {
            ["password"] = new OpenApiSecurityScheme { Type = SecuritySchemeType.Http, Scheme = "basic" },
            ["token"] = new OpenApiSecurityScheme { Type = SecuritySchemeType.Http, Scheme = "bearer" },
            ["certificate"] = new OpenApiSecurityScheme { Type = SecuritySchemeType.MutualTLS },
        };
        document.Components!.SecuritySchemes = schemes;

        // The empty security requirement stands for the guest, who needs no credentials.
        document.Security =
        [
            .. schemes.Keys.Select(name => new OpenApiSecurityRequirement { [new(name, document)] = [] }),
            [],
        ];
    }
}
