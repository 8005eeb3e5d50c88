namespace RaftMQ.Contracts;

/// <summary>The header fields that RaftMQ adds to HTTP.</summary>
public static class HeaderNames
{
    /// <summary>In a refusal: the token of its <see cref="Reason"/>.</summary>
    public const string Reason = "RaftMQ-Reason";

    /// <summary>
    /// The log index of the state that the response reflects, in decimal. A later request never gets a lower index.
    /// </summary>
    public const string Index = "RaftMQ-Index";

    /// <summary>The leader's client address, as host:port. Sent by a follower that does not forward the request.</summary>
    public const string Leader = "RaftMQ-Leader";

    /// <summary>In a refusal without a body: the value of the exceeded limit, then its description.</summary>
    public const string Limit = "RaftMQ-Limit";

    /// <summary>
    /// The prefix of the HTTP headers that carry the headers of a raw message. A raw message is sent as the HTTP body, without
    /// JSON.
    /// </summary>
    public const string MessageHeader = "RaftMQ-Header-";

    /// <summary>The receipt of a raw message.</summary>
    public const string Receipt = "RaftMQ-Receipt";

    /// <summary>The id of a raw message.</summary>
    public const string Id = "RaftMQ-Id";

    /// <summary>How often a raw message has failed.</summary>
    public const string Failures = "RaftMQ-Failures";

    /// <summary>How many headers of a raw message HTTP cannot represent. An unusable content type counts, too.</summary>
    public const string Omitted = "RaftMQ-Omitted";

    /// <summary>In a request: the key that identifies retries (draft-ietf-httpapi-idempotency-key-header).</summary>
    public const string IdempotencyKey = "Idempotency-Key";

    /// <summary>The property of an AMQP client with which an administrator may publish with any <c>user_id</c>.</summary>
    public const string Impersonate = "raftmq_impersonate";
}
