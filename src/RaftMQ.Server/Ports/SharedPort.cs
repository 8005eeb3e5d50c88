namespace RaftMQ.Server.Ports;

/// <summary>
/// One port for clients and other nodes, as the assignment allows. The first bytes of a connection show whether a client or a
/// node has connected. A silent connection counts as a client, delays no other connection, and is closed after a timeout.
/// </summary>
/// <param name="clients">Counts the connections of clients.</param>
/// <param name="accept">Serves a connection of another node, from its first byte to its end.</param>
internal sealed partial class SharedPort(
    ClientConnections clients, Func<Stream, EndPoint?, CancellationToken, Task> accept, ILogger logger)
{
    /// <summary>
    /// The maximum number of peer connections: 64 in their handshake, and one for each of 18 members.
    /// <see cref="OpenFileLimit.ReservedForNode"/> includes these connections.
    /// </summary>
    public const int MaxPeers = 82;

    private readonly ConnectionGate _silent = new()
    {
        MaxHandshakes = () => Math.Max(HttpLimits.MaxRefusedConnections, clients.Free),
    };

    private enum Kind
    {
        Undecided,
        Http,
        Peer,
        Gone,
    }

    /// <summary>The connection middleware. It must come before HTTP.</summary>
    public ConnectionDelegate Route(ConnectionDelegate http) => async connection =>
    {
        Kind kind = await WaitForFirstBytesAsync(connection);
        switch (kind)
        {
            case Kind.Http:
                await http(connection);
                break;
            case Kind.Peer:
                await using (var stream = new ConnectionStream(connection.Transport))
                {
                    await accept(stream, connection.RemoteEndPoint, connection.ConnectionClosed);
                }

                break;
            default:
                connection.Abort();
                break;
        }
    };

    private async Task<Kind> WaitForFirstBytesAsync(ConnectionContext connection)
    {
        PipeReader input = connection.Transport.Input;

        // Do not link this timeout to ConnectionClosed: that token is also cancelled when a client has only closed its sending
        // side.
        using var limit = new CancellationTokenSource(HttpLimits.SniffTimeout, TimeProvider.System);
        try
        {
            while (true)
            {
                ReadResult read = await ClientConnections.ReadFirstBytesAsync(_silent, connection, limit.Token);
                Kind kind = KindOf(read.Buffer);
                if (kind != Kind.Undecided)
                {
                    // Nothing is consumed, so that the next step reads from the first byte.
                    input.AdvanceTo(read.Buffer.Start);
                    return kind;
                }

                input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                if (read.IsCompleted)
                {
                    return Kind.Gone;
                }
            }
        }
        catch (OperationCanceledException)
        {
            LogSilent(logger, connection.RemoteEndPoint);
            return Kind.Gone;
        }
        catch (IOException)
        {
            return Kind.Gone;
        }
    }

    private static Kind KindOf(in ReadOnlySequence<byte> buffer)
    {
        ReadOnlySpan<byte> magic = PeerNetwork.Magic;
        Span<byte> first = stackalloc byte[magic.Length];
        int length = (int)Math.Min(buffer.Length, first.Length);
        buffer.Slice(0, length).CopyTo(first);
        bool matches = magic.StartsWith(first[..length]);
        return !matches ? Kind.Http : length == magic.Length ? Kind.Peer : Kind.Undecided;
    }

    [LoggerMessage(
        Level = LogLevel.Debug, EventName = "SilentConnection",
        Message = "a connection from {Remote} ended before its first request")]
    private static partial void LogSilent(ILogger logger, EndPoint? remote);
}
