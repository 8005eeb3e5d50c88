namespace RaftMQ.Contracts;

/// <summary>The session of an MQTT client. Its backlog is the messages of its queue.</summary>
/// <param name="ClientId">The id that the client has sent in CONNECT, or that the node has assigned.</param>
/// <param name="Online">Whether the client is connected.</param>
/// <param name="ExpiryMs">How long the session outlives a connection; 315359999999 if it does not expire.</param>
public sealed record MqttSessionResponse(string ClientId, bool Online, long ExpiryMs)
{
    /// <summary>When the last connection has ended, in milliseconds since 1970. Missing while the client is online.</summary>
    public long? OfflineSinceMs { get; init; }

    /// <summary>The subscriptions, the oldest first. Missing in a list of queues.</summary>
    public IReadOnlyList<MqttFilterResponse>? Filters { get; init; }
}

/// <summary>One subscription of an MQTT session.</summary>
/// <param name="Filter">The topic filter as the client has written it.</param>
/// <param name="Qos">The highest QoS with which the client gets the messages.</param>
/// <param name="NoLocal">Whether the client does not get its own messages.</param>
/// <param name="RetainAsPublished">Whether the messages keep their retain flag.</param>
public sealed record MqttFilterResponse(string Filter, int Qos, bool NoLocal, bool RetainAsPublished);

/// <summary>Sums over MQTT sessions.</summary>
/// <param name="Online">Sessions whose client is connected.</param>
/// <param name="Offline">Sessions that wait for their client.</param>
/// <param name="Warnings">Sessions that have a warning.</param>
/// <param name="Ready">Messages that wait for their client.</param>
/// <param name="Unacked">Messages that are delivered, and not yet settled.</param>
/// <param name="Bytes">The size of all messages.</param>
public sealed record SessionTotals(int Online, int Offline, int Warnings, long Ready, long Unacked, long Bytes);

/// <summary>One page of the retained messages of MQTT, in the order of their topics.</summary>
/// <param name="Next">The value of the parameter "from" for the next page; missing on the last page. A page examines at most
/// 5,000 topics, so even an empty page may have a next one.</param>
public sealed record RetainedListResponse(IReadOnlyList<RetainedMessageResponse> Messages, string? Next = null);

/// <summary>The retained message of one topic.</summary>
/// <param name="Topic">The topic as the publisher has written it, with slashes.</param>
/// <param name="Handle">Names the message in the queue mqtt-retained, where it can be read whole, or deleted.</param>
/// <param name="PublishedMs">When the message was published, in milliseconds since 1970.</param>
/// <param name="BodyBytes">The size of the whole payload.</param>
/// <param name="Body">The beginning of the payload; missing if it is not UTF-8.</param>
public sealed record RetainedMessageResponse(string Topic, string Handle, long PublishedMs, int BodyBytes, string? Body = null);
