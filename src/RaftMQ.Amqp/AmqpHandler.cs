namespace RaftMQ.Amqp;

/// <summary>Serves AMQP 0-9-1 on the connections of a listener.</summary>
public sealed class AmqpHandler(MessageBroker broker, AmqpOptions options, ILogger logger) : ConnectionHandler
{
    /// <summary>
    /// With at least this many clients, <see cref="StopAsync"/> uses its full time. With fewer clients, the shutdown is shorter
    /// in proportion.
    /// </summary>
    private const int ManyClients = 100;

    private readonly CancellationTokenSource _stopping = new();

    internal MessageBroker Broker => broker;

    internal AmqpOptions Options => options;

    internal ConnectionQuotas Quotas { get; } = new(broker, options);

    /// <summary>
    /// The rate limit for the warning about publishes without confirms. Some clients open a connection for each message.
    /// </summary>
    internal RateLimit UnconfirmedWarnings { get; } = new(10, TimeSpan.FromHours(1), broker.Clock);

    /// <summary>
    /// The connections that have not logged in yet. They must not fill the connection slots that are kept for other virtual
    /// hosts, so they get only half of the free slots.
    /// </summary>
    private ConnectionGate Gate { get; } = new()
    {
        MaxHandshakes = () => Math.Min(options.MaxHandshakes, (options.MaxConnections - broker.Clients.Count + 1) / 2),
    };

    /// <summary>Drains a stopping node. The clients are closed one by one, so that they do not all reconnect at once.</summary>
    /// <param name="time">The time over which the closing of the clients is spread.</param>
    public async Task StopAsync(TimeSpan time)
    {
        IReadOnlyList<IListedClient> clients = broker.Clients.All;
        long began = broker.Clock.GetTimestamp();
        for (int i = 0; i < clients.Count; i++)
        {
            clients[i].Close(Refusals.Stopping);
            TimeSpan early = (time * (i + 1) / Math.Max(clients.Count, ManyClients)) - broker.Clock.GetElapsedTime(began);
            if (early > TimeSpan.Zero)
            {
                await Task.Delay(early, broker.Clock);
            }
        }

        // Closes the clients that have connected while the earlier clients were being closed.
        await _stopping.CancelAsync();
    }

    /// <summary>Returns a transport whose ports are closed while the node is cut off.</summary>
    public IConnectionListenerFactory ListenWhileServing(IConnectionListenerFactory transport) =>
        new ServingTransport(transport, broker, logger);

    /// <summary>Middleware that applies <see cref="AmqpOptions.MaxHandshakes"/>. Put it before TLS.</summary>
    public ConnectionDelegate LimitHandshakes(ConnectionDelegate next) => async connection =>
    {
        using ConnectionGate.Handshake counted = Gate.BeginHandshake(connection.RemoteEndPoint, () =>
        {
            const string Why = "too many clients have not logged in yet";
            RecordRefusal(connection, Why);
            connection.Abort(new ConnectionAbortedException(Why));
        });
        connection.Features.Set(counted);
        await next(connection);
    };

    /// <summary>Serves one client until it disconnects. If the node is full, the connection is closed at once.</summary>
    public override async Task OnConnectedAsync(ConnectionContext connection)
    {
        // Only clients that have logged in count here. An evicted connection may still be closing, and must not keep out the
        // client that has evicted it. ConnectionQuotas enforces the exact limit at the login.
        if (broker.Clients.Count < options.MaxConnections)
        {
            using var client = new AmqpConnection(connection, this, logger);
            await client.RunAsync(_stopping.Token);
        }
        else
        {
            RecordRefusal(connection, "the node is full (http.maxConnections)");
        }
    }

    private void RecordRefusal(ConnectionContext connection, string why)
    {
        broker.ClientErrors.RecordClosed("amqp", connection.RemoteEndPoint, why);
        broker.Backpressure.OnRefused(Reason.Overloaded);
    }
}
