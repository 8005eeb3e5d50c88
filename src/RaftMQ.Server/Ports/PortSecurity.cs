namespace RaftMQ.Server.Ports;

/// <summary>What all client ports share: TLS, the PROXY protocol, and the connection limit for each remote address.</summary>
internal sealed class PortSecurity(NodePlan plan, ClientErrors errors)
{
    private readonly ConnectionGate _gate = new() { MaxPerAddress = plan.MaxConnectionsPerAddress };

    /// <summary>The TLS setup of the client ports; null if all ports use clear text.</summary>
    public ClientTls? Tls { get; } = plan.Certificates is null ? null : new ClientTls(plan.Certificates, plan, errors);

    public Backpressure? Backpressure { get; init; }

    /// <summary>Aborts all connections of an embedded node. A node that owns its process has the default.</summary>
    public CancellationToken Killed { get; init; }

    public IEnumerable<LimitReport> ReportLimits() =>
        [new("security.maxConnectionsPerAddress", _gate.OfLargestAddress, _gate.MaxPerAddress)];

    /// <summary>Adds the middleware that finds the address of a client, and applies the limit for that address.</summary>
    public void Use(IConnectionBuilder port, Protocol protocol)
    {
        port.Use(plan.WatchConnections);
        if (Killed.CanBeCanceled)
        {
            port.Use(async (connection, next) =>
            {
                await using CancellationTokenRegistration abort = Killed.Register(connection.Abort);
                await next(connection);
            });
        }

        IReadOnlyList<IPNetwork> balancers = plan.Balancers.GetValueOrDefault(protocol) ?? [];
        port.Use(new ProxyProtocol(balancers, protocol, errors).Use);
        port.Use(next => LimitPerAddress(next, protocol));
    }

    /// <summary>Closes a connection at once if its remote address has too many connections.</summary>
    public ConnectionDelegate LimitPerAddress(ConnectionDelegate next, Protocol protocol) => async connection =>
    {
        using ConnectionGate.Ticket? ticket = _gate.TryEnter(connection.RemoteEndPoint);
        if (ticket is not null)
        {
            await next(connection);
        }
        else
        {
            Backpressure?.OnRefused(Reason.Overloaded);
            errors.RecordClosed(
                protocol.Name, connection.RemoteEndPoint,
                $"its address has {_gate.MaxPerAddress} other connections; if it is a proxy, use the PROXY protocol or raise "
                + "security.maxConnectionsPerAddress");
        }
    };
}
