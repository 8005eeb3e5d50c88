namespace RaftMQ.Server.Ports;

/// <summary>
/// The sockets that clients may hold. They have two kinds of users: HTTP, and the protocols with lasting connections.
/// Where open files are too few for the limits of both, each kind can have what the other leaves.
/// </summary>
/// <param name="maxOfEach">The limit of connections for each kind.</param>
/// <param name="maxTogether">The connections that the <see cref="OpenFileLimit"/> allows.</param>
internal sealed class ClientSockets(int maxOfEach, int maxTogether)
{
    private readonly SemaphoreSlim _freeForProtocols = new(maxOfEach + HttpLimits.MaxClosingConnections);

    private readonly SemaphoreSlim _free = new(
        Math.Min(2 * maxOfEach, maxTogether) + HttpLimits.ConnectionsAboveMax + HttpLimits.MaxClosingConnections
        + SharedPort.MaxPeers);

    /// <summary>How many connections HTTP may have at this moment.</summary>
    public int RoomForHttp() => RoomBeside(maxOfEach + HttpLimits.MaxClosingConnections - _freeForProtocols.CurrentCount);

    /// <summary>How many connections one kind may have while the other has <paramref name="ofOtherKind"/>.</summary>
    public int RoomBeside(int ofOtherKind) => Math.Min(maxOfEach, maxTogether - Math.Min(ofOtherKind, maxOfEach));

    public BoundedTransport BoundHttp(IConnectionListenerFactory transport) => new(transport, _free);

    public BoundedTransport BoundProtocol(IConnectionListenerFactory transport) =>
        new(new BoundedTransport(transport, _free), _freeForProtocols);
}
