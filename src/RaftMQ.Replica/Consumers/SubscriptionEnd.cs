namespace RaftMQ.Replica.Consumers;

/// <summary>Why a consumer ended without a request of its client.</summary>
public enum SubscriptionEnd
{
    QueueDeleted,

    /// <summary>Another connection has claimed the MQTT session of the consumer.</summary>
    TakenOver,

    /// <summary>
    /// The cluster has declared this node dead, or the node has missed entries. The messages of the consumer have returned to
    /// their queue, or will return when its session ends. The client must connect again.
    /// </summary>
    Lost,
}
