using System.Text.Encodings.Web;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftMQ.Broker.Input;

/// <summary>The JSON options of all requests and responses. Only source-generated types work; there is no reflection.</summary>
public static partial class RecordJson
{
    /// <summary>
    /// The options that ASP.NET uses for typed results. Code that calls the serializer directly uses them, too.
    /// </summary>
    public static JsonSerializerOptions Options { get; } = Configure(new JsonSerializerOptions());

    public static JsonTypeInfo<T> TypeOf<T>() => Options.GetTypeInfo<T>();

    public static JsonSerializerOptions Configure(JsonSerializerOptions options)
    {
        options.PropertyNamingPolicy = JsonNamingPolicy.CamelCase;
        options.PropertyNameCaseInsensitive = false;
        options.NumberHandling = JsonNumberHandling.Strict;
        options.Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping;
        options.TypeInfoResolver = JsonTypeInfoResolver.Combine(
            ContractJson.Default.WithAddedModifier(OmitOptionalNulls),
            ClusterReportJson.Default,
            OverviewJson.Default,
            NodeReportJson.Default,
            FrameworkJson.Default);
        return options;
    }

    public static bool IsRequired(JsonPropertyInfo property) =>
        property.IsRequired || property.AssociatedParameter is { HasDefaultValue: false, IsMemberInitializer: false };

    /// <summary>
    /// Omits optional properties whose value is null. A generated context has an option for this, but its options do not apply
    /// when the context is combined with other contexts.
    /// </summary>
    private static void OmitOptionalNulls(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties.Where(property => !IsRequired(property)))
        {
            property.ShouldSerialize = static (_, value) => value is not null;
        }
    }

    /// <summary>The JSON metadata for <c>object</c>, which ASP.NET's generated request delegates need.</summary>
    [JsonSerializable(typeof(object))]
    private sealed partial class FrameworkJson : JsonSerializerContext;
}
