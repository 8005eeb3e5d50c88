using RaftMQ.Broker.Security;
using RaftMQ.Node;
using RaftMQ.Node.Connections;

namespace RaftMQ.Amqp.Connections;

/// <summary>What all connections of a node share.</summary>
/// <param name="options">The limits.</param>
/// <param name="access">Logs in the clients.</param>
internal sealed class NodeShares(AmqpOptions options, AccessControl access)
{
    public AccessControl Access => access;

    public PublishWindow Publishes { get; } = new(options.MaxPublishes, options.MaxPublishBytes);

    public UnconfirmedPublishers Unconfirmed { get; } = new();

    public BodyBudget Unfinished { get; } = new(options.MaxUnfinishedBytes);

    public UnfinishedHandshakes Handshakes { get; } = new(() => options.MaxHandshakes);

    public CountPerUser Connections { get; } =
        new("connections", "security.maxConnectionsPerUser", access.Options.MaxConnectionsPerUser);

    public CountPerUser Channels { get; } = new("channels", "security.maxChannelsPerUser", access.Options.MaxChannelsPerUser);
}
