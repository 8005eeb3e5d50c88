using System.Text.Json.Serialization;

namespace RaftMQ.Contracts;

/// <summary>The body of a cluster change: the addresses of a member, or the next leader.</summary>
public sealed record ChangeFields
{
    /// <summary>The member's address for clients, as host:port.</summary>
    public string? Client { get; init; }

    /// <summary>The member's address for the other nodes, as host:port.</summary>
    public string? Peer { get; init; }

    /// <summary>The id of the member that the new member replaces.</summary>
    public uint? Replaces { get; init; }

    /// <summary>The id of the next leader.</summary>
    public uint? Node { get; init; }
}

/// <summary>Source-generated JSON for the requests of <c>raftmq cluster</c>.</summary>
[JsonSerializable(typeof(ChangeFields))]
[JsonSerializable(typeof(Dictionary<string, long>))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
public sealed partial class ChangeFieldsJson : JsonSerializerContext;
