using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace RaftMQ.Server.Ports;

/// <summary>
/// The connection middleware that runs before HTTP on a TLS port. A connection is counted before its handshake. A connection over
/// the limit is refused after the handshake, because only then can the client read the refusal.
/// <see cref="HalfClosedConnection"/> is not used: behind TLS, a write does not show whether the client has disconnected.
/// </summary>
internal sealed class HttpsPort(ClientConnections connections, ClientTls tls)
{
    private const string Advice = "This port uses TLS. Write https:// instead of http://.\n";

    private static readonly byte[] UseHttps = Encoding.ASCII.GetBytes(
        $"HTTP/1.1 400 Bad Request\r\n{HeaderNames.Reason}: {Reason.BadRequest.Token}\r\nConnection: close\r\n"
        + $"Content-Type: text/plain\r\nContent-Length: {Advice.Length}\r\n\r\n{Advice}");

    private readonly ConnectionGate _overLimit = new() { MaxHandshakes = () => HttpLimits.MaxRefusedConnections };

    public void Use(ListenOptions listen)
    {
        listen.Use(next => connections.Bound(next, connection => MarkAsync(connection, next)));
        tls.Use(listen, Protocol.Http, UseHttps);
        listen.Use(next => connection =>
            connection.Features.Get<OverLimit>() is null ? next(connection) : connections.RefuseAsync(connection));
    }

    private async Task MarkAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        using var timeout = new CancellationTokenSource(2 * HttpLimits.RefusalTimeout, TimeProvider.System);
        using CancellationTokenRegistration end = timeout.Token.Register(() => connection.Abort());
        connection.Features.Set(new OverLimit());
        using ConnectionGate.Handshake counted = _overLimit.BeginHandshake(connection.RemoteEndPoint, connection.Abort);
        await next(connection);
    }

    private sealed class OverLimit;
}
