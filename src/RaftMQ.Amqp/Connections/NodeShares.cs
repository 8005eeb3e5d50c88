namespace RaftMQ.Amqp.Connections;

/// <summary>The limits and budgets that all connections of a node share.</summary>
internal sealed class NodeShares(MessageBroker broker, AmqpOptions options)
{
    public MessageBroker Broker => broker;

    public AmqpOptions Options => options;

    public ClientLimits Limits { get; } = new(broker, options);

    /// <summary>
    /// The rate limit for the warning about publishes without confirms. Some clients open a connection for each message.
    /// </summary>
    public RateLimit UnconfirmedWarnings { get; } = new(10, TimeSpan.FromHours(1), broker.Clock);

    /// <summary>Limits the warnings about a PROXY header from an address that may not send one.</summary>
    public RateLimit ProxyWarnings { get; } = new();

    /// <summary>
    /// The connections that have not logged in yet. They must not fill the connection slots that are kept for other virtual
    /// hosts, so they get only half of the free slots.
    /// </summary>
    public ConnectionGate Gate { get; } = new()
    {
        MaxHandshakes = () => Math.Min(options.MaxHandshakes, (options.MaxConnections - broker.Clients.Count + 1) / 2),
    };
}
