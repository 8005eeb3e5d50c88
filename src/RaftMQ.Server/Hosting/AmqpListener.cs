using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using RaftMQ.Amqp;
using RaftMQ.Server.Commands;

namespace RaftMQ.Server.Hosting;

/// <summary>The port for AMQP clients, if the node has one.</summary>
internal sealed class AmqpListener : IAsyncDisposable
{
    private readonly WebApplication? _app;
    private readonly AmqpHandler? _handler;

    private AmqpListener(WebApplication? app, AmqpHandler? handler) => (_app, _handler) = (app, handler);

    /// <summary>Starts to listen.</summary>
    /// <param name="endPoint">The address; null for none.</param>
    /// <param name="handler">Serves the connections.</param>
    /// <param name="logs">The logs. They stay open when the listener ends.</param>
    /// <exception cref="CommandFailedException">The address cannot be used.</exception>
    public static async Task<AmqpListener> StartAsync(IPEndPoint? endPoint, AmqpHandler handler, ILoggerFactory logs)
    {
        if (endPoint is null)
        {
            return new AmqpListener(null, null);
        }

        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(logs);
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();

        // As in ClientListener.
        builder.Services.Configure<SocketTransportOptions>(transport => transport.UnsafePreferInlineScheduling = true);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(endPoint, listen => listen.Run(handler.OnConnectedAsync));
            if (ListenAddress.OtherLoopback(endPoint) is { } other)
            {
                kestrel.Listen(other, listen => listen.Run(handler.OnConnectedAsync));
            }
        });
        WebApplication app = builder.Build();
        try
        {
            await app.StartAsync();
            return new AmqpListener(app, handler);
        }
        catch (Exception failure) when (failure is IOException or SocketException)
        {
            await app.DisposeAsync();
            throw ListenAddress.CannotListen(endPoint, failure);
        }
    }

    /// <summary>
    /// Accepts no more clients, and tells the others to connect to another node. Closes the
    /// remaining connections after <paramref name="timeout"/>.
    /// </summary>
    public async Task StopAsync(TimeSpan timeout)
    {
        if (_app is not null)
        {
            using var limit = new CancellationTokenSource(timeout);
            Task stopping = _app.StopAsync(limit.Token);
            await _handler!.StopAsync(timeout / 2);
            await stopping;
        }
    }

    public ValueTask DisposeAsync() => _app?.DisposeAsync() ?? ValueTask.CompletedTask;
}
