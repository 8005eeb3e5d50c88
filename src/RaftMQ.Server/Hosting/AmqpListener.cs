using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using RaftMQ.Amqp;
using RaftMQ.Contracts;
using RaftMQ.Http.Connections;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Server.Hosting;

/// <summary>The port for AMQP clients, if the node has one.</summary>
internal sealed class AmqpListener : IAsyncDisposable
{
    private readonly WebApplication? _app;
    private readonly AmqpHandler? _handler;

    private AmqpListener(WebApplication? app, AmqpHandler? handler) => (_app, _handler) = (app, handler);

    /// <summary>Starts to listen.</summary>
    /// <param name="plan">Has the addresses, if there are any.</param>
    /// <param name="handler">Serves the connections.</param>
    /// <param name="security">TLS and the limit for each remote address.</param>
    /// <param name="logs">The logs. They stay open when the listener ends.</param>
    /// <exception cref="CommandFailedException">The address cannot be used.</exception>
    public static async Task<AmqpListener> StartAsync(
        NodePlan plan, AmqpHandler handler, PortSecurity security, ILoggerFactory logs)
    {
        IPEndPoint[] addresses = [.. new[] { plan.Amqp, plan.PlainAmqp }.OfType<IPEndPoint>()];
        if (addresses.Length == 0)
        {
            return new AmqpListener(null, null);
        }

        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(logs);
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();

        // As in ClientListener.
        builder.Services.Configure<SocketTransportOptions>(transport =>
        {
            transport.UnsafePreferInlineScheduling = true;
            transport.MaxReadBufferSize = MemoryShares.BufferBytes;
            transport.MaxWriteBufferSize = MemoryShares.BufferBytes;
        });
        builder.Services.AddSingleton<IConnectionListenerFactory>(services => new BoundedTransport(
            handler.ListenWhileServing(ActivatorUtilities.CreateInstance<SocketTransportFactory>(services)),
            plan.Http.MaxConnections + HttpLimits.MaxClosingConnections));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => Array.ForEach(
            addresses, address => ListenAddress.Listen(kestrel, address, listen =>
            {
                listen.Use(security.LimitPerAddress);
                listen.Use(handler.LimitHandshakes);
                if (security.Tls is { } tls && ReferenceEquals(address, plan.Amqp))
                {
                    AmqpsOutput.Use(listen, tls);
                }

                listen.Run(handler.OnConnectedAsync);
            })));
        WebApplication app = builder.Build();
        try
        {
            await app.StartAsync();
            return new AmqpListener(app, handler);
        }
        catch (Exception failure) when (failure is IOException or SocketException)
        {
            await app.DisposeAsync();
            throw ListenAddress.CannotListen(addresses, failure);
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
