namespace RaftMQ.Http.Pipeline.Input;

/// <summary>
/// A handler's parameter for a JSON body. Unlike ASP.NET's own binding, it bounds the memory of all bodies together, and its
/// errors name the field and the allowed values. An empty body is an object without fields.
/// </summary>
/// <typeparam name="T">A record of Contracts with an <see cref="ExampleAttribute"/>.</typeparam>
internal sealed class JsonBody<T>(T value) : IEndpointParameterMetadataProvider
{
    public T Value => value;

    /// <exception cref="ProblemException">The body breaks a <see cref="FieldRule"/> of its type, or is too large.</exception>
    public static async ValueTask<JsonBody<T>?> BindAsync(HttpContext context) => new(await JsonBody.ReadAsync<T>(context));

    public static void PopulateMetadata(ParameterInfo parameter, EndpointBuilder builder) =>
        builder.Metadata.Add(JsonBody.MetadataOf<T>());
}

/// <summary>
/// Endpoint metadata that lowers the maximum size of a <see cref="JsonBody{T}"/>. The default is large enough for messages.
/// </summary>
internal sealed record BodyLimit(int Bytes);

/// <summary>Reads the body of a request as a record.</summary>
internal static class JsonBody
{
    private static readonly JsonElement Empty = JsonElement.Parse("{}");

    /// <summary>
    /// Returns the metadata that tells OpenAPI the type of the body. The metadata lists no media type, because with a listed type
    /// the router would refuse all other types without an error text.
    /// </summary>
    public static IAcceptsMetadata MetadataOf<T>() => new AcceptsMetadata([], typeof(T));

    /// <exception cref="ProblemException">The body breaks a rule, or is too large.</exception>
    public static async ValueTask<T> ReadAsync<T>(HttpContext context)
    {
        HttpService service = ApiRequest.Of(context).Service;
        MediaType.RequireJson(context.Request);
        int maxBytes = context.GetEndpoint()!.Metadata.GetMetadata<BodyLimit>()?.Bytes ?? service.MaxJsonBytes;
        JsonElement json;
        using (RequestBody body = await RequestReader.ReadAsync(context.Request, maxBytes))
        {
            json = body.Bytes.IsEmpty ? Empty
                : await service.Bodies.ParseAsync(context.Request, body, Example<T>.Json, service.Bodies.MaxJsonTokens);
        }

        return RecordBinder.Bind<T>(json, "the body", Example<T>.Json);
    }

    /// <summary>Returns an example of a valid body of this type, for error messages.</summary>
    public static string ExampleOf<T>() => Example<T>.Json;

    private static class Example<T>
    {
        public static readonly string Json = typeof(T).GetCustomAttribute<ExampleAttribute>()!.Json;
    }
}
