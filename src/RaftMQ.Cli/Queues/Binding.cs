using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Client;

namespace RaftMQ.Cli.Queues;

/// <summary>A binding of an exchange, as the API describes it.</summary>
internal static class Binding
{
    private static readonly string[] Fields = ["queue", "toExchange", "match", "headers"];

    /// <summary>Where the messages go, for example <c>queue jobs</c>.</summary>
    public static string TargetOf(JsonElement binding) =>
        binding.TryGetProperty("queue", out JsonElement queue) ? $"queue {queue}"
            : $"exchange {binding.GetProperty("toExchange")}";

    /// <summary>Which messages go there.</summary>
    public static string ConditionOf(JsonElement binding) =>
        binding.TryGetProperty("headers", out JsonElement headers)
            ? $"{binding.GetProperty("match")} of {headers.GetRawText()}"
            : KeyOf(binding);

    /// <summary>Whether a binding is the one that a request describes.</summary>
    public static bool Matches(JsonElement binding, JsonObject request)
    {
        JsonElement wanted = ApiJson.ElementOf(request);
        return KeyOf(binding) == KeyOf(wanted) && Fields.All(field => AreEqual(binding, wanted, field));
    }

    private static string KeyOf(JsonElement binding) =>
        binding.TryGetProperty("routingKey", out JsonElement key) ? key.ToString() : "";

    private static bool AreEqual(JsonElement one, JsonElement other, string field) =>
        (one.TryGetProperty(field, out JsonElement first), other.TryGetProperty(field, out JsonElement second)) switch
        {
            (true, true) => JsonElement.DeepEquals(first, second),
            (false, false) => true,
            _ => false,
        };
}
