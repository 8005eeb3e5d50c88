using System.Text.Json;

namespace RaftMQ.Testing.Requests;

/// <summary>Reads JSON as a record of <c>RaftMQ.Contracts</c>, so that a renamed field is a compile error in the test.</summary>
public static class TypedJson
{
    public static T As<T>(this string json) => JsonElement.Parse(json).As<T>();

    public static T As<T>(this JsonElement json) => json.Deserialize<T>(JsonSerializerOptions.Web)!;
}
