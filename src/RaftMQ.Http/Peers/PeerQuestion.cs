using System.Text.Json.Serialization;
using RaftMQ.Broker;

namespace RaftMQ.Http.Peers;

/// <summary>What one node asks another. One property is set.</summary>
internal sealed record PeerQuestion
{
    /// <summary>Asks for <see cref="NodeFacts"/>.</summary>
    public bool? Facts { get; init; }

    public ConnectionSearch? Connections { get; init; }

    /// <summary>Asks how many connections or channels a user and a virtual host have.</summary>
    public ClientKey? Count { get; init; }

    public ConnectionClose? Close { get; init; }

    public ForwardedChange? Change { get; init; }
}

/// <summary>
/// The answer to a <see cref="PeerQuestion"/>. All properties are null if the node has not
/// answered, or does not know the question.
/// </summary>
internal sealed record PeerAnswer
{
    public static PeerAnswer None { get; } = new();

    public NodeFacts? Facts { get; init; }

    public ConnectionPage? Connections { get; init; }

    public ClientUse? Count { get; init; }

    /// <summary>Whether the connection or the channel existed.</summary>
    public bool? Closed { get; init; }

    public ChangeVerdict? Change { get; init; }

    /// <summary>Whether the question was not sent, so that it certainly had no effect.</summary>
    [JsonIgnore]
    public bool IsUnasked { get; init; }
}

/// <summary>
/// Generated at build time: no reflection while answering. A field that is added to any of these
/// types needs a default value, because older nodes do not send it.
/// </summary>
[JsonSerializable(typeof(PeerQuestion))]
[JsonSerializable(typeof(PeerAnswer))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
internal sealed partial class PeerJson : JsonSerializerContext;
