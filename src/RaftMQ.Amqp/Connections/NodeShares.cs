using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Node.Connections;
using RaftMQ.Queues;

namespace RaftMQ.Amqp.Connections;

/// <summary>What all connections of a node share.</summary>
internal sealed class NodeShares
{
    /// <param name="options">The limits.</param>
    /// <param name="access">Logs in the clients.</param>
    public NodeShares(AmqpOptions options, MessageBroker access)
    {
        ClientCounts counts = options.Clients.Counts;
        counts.Limits[Resource.Connections] = options.MaxConnections;
        counts.Limits[Resource.Channels] = options.MaxNodeChannels;
        Memory = new ClientMemory(options.MaxMemoryBytes, options.ConnectionBytes);
        (Access, Counts, Limits) = (access, counts, new ClientLimits(counts, access.Options));
        Publishes = new PublishWindow(options.MaxPublishes, options.MaxPublishBytes);
        Paused = new PauseBuffer(options.MaxMemoryBytes / 4, options.MaxPublishBytes * 3 / 2);

        // Clients that have not logged in must not fill the places that are kept for other virtual hosts. The oldest one
        // needs a moment to leave, so they get only half of the free places.
        Handshakes = new UnfinishedHandshakes(
            () => Math.Min(options.MaxHandshakes, (options.MaxConnections - options.Clients.Count + 1) / 2));
    }

    public MessageBroker Access { get; }

    public PublishWindow Publishes { get; }

    public PauseBuffer Paused { get; }

    public UnconfirmedPublishers Unconfirmed { get; } = new();

    public UnfinishedHandshakes Handshakes { get; }

    public ClientCounts Counts { get; }

    public ClientLimits Limits { get; }

    public ClientMemory Memory { get; }
}
