using System.Net.WebSockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RaftMQ.Connections;
using RaftMQ.Http.Pipeline;

namespace RaftMQ.Server.Ports;

/// <summary>
/// The HTTP part of a port whose protocol runs over a WebSocket (RFC 6455). A connection gets one request. After the upgrade, the
/// handler of the TCP port serves the client.
/// </summary>
internal static class WebSocketPort
{
    /// <summary>Adds the last middleware of the port. HTTP follows.</summary>
    /// <param name="tls">Null for clear text.</param>
    public static void Use(ListenOptions listen, Protocol protocol, ClientTls? tls)
    {
        listen.Protocols = HttpProtocols.Http1;
        if (tls is null)
        {
            listen.Use(Pipes.ReadFairly);
        }
        else
        {
            tls.Use(listen, protocol);
        }

        listen.Use(next => connection =>
        {
            connection.Features.Set(connection);
            connection.Features.Set(protocol);
            return next(connection);
        });
    }

    /// <summary>Adds the request pipeline.</summary>
    /// <param name="serve">Serves a client after the upgrade.</param>
    public static void Use(IApplicationBuilder app, ConnectionDelegate serve, ConnectionOptions options)
    {
        // The protocol has its own keep-alive.
        app.UseWebSockets(new WebSocketOptions { KeepAliveInterval = TimeSpan.Zero });
        app.Run(context => ServeAsync(context, serve, options));
    }

    public static void SetLimits(KestrelServerOptions kestrel, ConnectionOptions options)
    {
        kestrel.AddServerHeader = false;
        kestrel.DisableStringReuse = true;
        KestrelServerLimits limits = kestrel.Limits;
        limits.MaxRequestLineSize = HttpLimits.MaxRequestLineBytes;
        limits.MaxRequestHeadersTotalSize = MemoryShares.Http.MaxHeaderBytes;
        limits.MaxRequestHeaderCount = HttpLimits.MaxHeaderCount;

        // The first timeout ends with the first byte of the request, and the second begins there.
        limits.KeepAliveTimeout = TimeSpan.FromMilliseconds(options.HandshakeMs);
        limits.RequestHeadersTimeout = TimeSpan.FromMilliseconds(options.HandshakeMs);

        // The connection decides when a client is too slow, as on the TCP port.
        limits.MinResponseDataRate = null;
    }

    private static async Task ServeAsync(HttpContext context, ConnectionDelegate serve, ConnectionOptions options)
    {
        Protocol protocol = context.Features.GetRequiredFeature<Protocol>();
        WebSocketRoute route = protocol.WebSocket!;
        if (!route.Paths.Contains(context.Request.Path.Value))
        {
            await RefuseAsync(context, protocol, StatusCodes.Status404NotFound);
            return;
        }

        string? subprotocol = route.Subprotocols.FirstOrDefault(context.WebSockets.WebSocketRequestedProtocols.Contains);
        if (!context.WebSockets.IsWebSocketRequest || subprotocol is null)
        {
            await RefuseAsync(context, protocol, StatusCodes.Status400BadRequest);
            return;
        }

        ConnectionContext socket = context.Features.GetRequiredFeature<ConnectionContext>();
        IHeaderDictionary headers = context.Request.Headers;
        socket.Features.Set(new WebSocketOrigin(OtherSites.IsForeign(headers), OtherSites.MayBeRemote(headers)));
        using WebSocket webSocket = await context.WebSockets.AcceptWebSocketAsync(subprotocol);

        // Otherwise the connection keeps its headers, in memory that nobody counts.
        headers.Clear();
        await using var connection = new WebSocketConnection(webSocket, socket, options);
        await serve(connection);
    }

    private static Task RefuseAsync(HttpContext context, Protocol protocol, int status)
    {
        context.Response.StatusCode = status;
        context.Response.Headers.Connection = "close";
        context.Response.ContentType = "text/plain";
        return context.Response.WriteAsync(
            $"This port is for {protocol.Name.ToUpperInvariant()} over WebSocket. Connect to "
            + $"{string.Join(" or ", protocol.WebSocket!.Paths)} with the subprotocol {protocol.WebSocket.Subprotocols[0]}.\n");
    }
}
