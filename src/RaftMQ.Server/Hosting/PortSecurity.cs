namespace RaftMQ.Server.Hosting;

/// <summary>What all client ports share: TLS, the PROXY protocol, and the connection limit for each remote address.</summary>
internal sealed partial class PortSecurity(NodePlan plan, ILogger logger)
{
    private readonly ConnectionGate _gate = new() { MaxPerAddress = plan.MaxConnectionsPerAddress };
    private readonly RateLimit _limiter = new();

    /// <summary>The TLS setup of the client ports; null if all ports use clear text.</summary>
    public ClientTls? Tls { get; } = plan.Certificates is null ? null : new ClientTls(plan.Certificates, logger);

    /// <summary>Aborts all connections of an embedded node. A node that owns its process has the default.</summary>
    public CancellationToken Killed { get; init; }

    /// <summary>Adds the middleware that finds the address of a client, and applies the limit for that address.</summary>
    public void Use(IConnectionBuilder port, Protocol protocol)
    {
        if (Killed.CanBeCanceled)
        {
            port.Use(async (connection, next) =>
            {
                await using CancellationTokenRegistration abort = Killed.Register(connection.Abort);
                await next(connection);
            });
        }

        IReadOnlyList<IPNetwork> balancers = plan.Balancers.GetValueOrDefault(protocol) ?? [];
        port.Use(new ProxyProtocol(balancers, Settings.BalancersKey(protocol), logger).Use);
        port.Use(LimitPerAddress);
    }

    /// <summary>Closes a connection at once if its remote address has too many connections.</summary>
    public ConnectionDelegate LimitPerAddress(ConnectionDelegate next) => async connection =>
    {
        using ConnectionGate.Ticket? ticket = _gate.TryEnter(connection.RemoteEndPoint);
        if (ticket is not null)
        {
            await next(connection);
        }
        else if (_limiter.TryTake(out int suppressed))
        {
            LogTooMany(logger, connection.RemoteEndPoint, _gate.MaxPerAddress, suppressed);
        }
    };

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "TooManyConnectionsFromAddress",
        Message = "closed a connection from {Remote}: that address has {Max} others; if it is a proxy, use the PROXY "
            + "protocol or raise security.maxConnectionsPerAddress ({Suppressed} similar lines were left out before this one)")]
    private static partial void LogTooMany(ILogger logger, EndPoint? remote, int max, int suppressed);
}
