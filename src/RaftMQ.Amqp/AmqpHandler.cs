namespace RaftMQ.Amqp;

/// <summary>Serves AMQP 0-9-1 on the connections of a listener.</summary>
public sealed class AmqpHandler : ProtocolHandler
{
    public AmqpHandler(MessageBroker broker, AmqpOptions options, ILogger logger)
        : base("amqp", broker, options, logger)
    {
        Options = options;
        UnconfirmedWarnings = new RateLimit(10, TimeSpan.FromHours(1), broker.Clock);
        Quotas.SetLimitOfNode(Resource.Channels, options.MaxNodeChannels);
    }

    internal new AmqpOptions Options { get; }

    /// <summary>
    /// The rate limit for the warning about publishes without confirms. Some clients open a connection for each message.
    /// </summary>
    internal RateLimit UnconfirmedWarnings { get; }

    /// <inheritdoc/>
    protected override async Task ServeAsync(ConnectionContext socket, CancellationToken stopping)
    {
        using var client = new AmqpConnection(socket, this);
        await client.RunAsync(stopping);
    }
}
