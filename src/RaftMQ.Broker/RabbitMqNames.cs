namespace RaftMQ.Broker;

/// <summary>How a node presents itself to the clients and tools of RabbitMQ: in AMQP, the management API and metrics.</summary>
public static class RabbitMqNames
{
    /// <summary>The version of RabbitMQ whose API a node imitates. Clients choose their features by the version.</summary>
    public const string Version = "4.0.0";

    public static string OfNode(uint node) => $"raftmq@{node}";
}
