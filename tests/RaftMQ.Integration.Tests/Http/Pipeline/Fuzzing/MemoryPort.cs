using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using RaftMQ.Broker.Security;
using RaftMQ.Http;
using RaftMQ.Http.Connections;
using RaftMQ.Http.Pipeline;
using RaftMQ.Queues.Limits;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline.Fuzzing;

/// <summary>
/// The real listener and HTTP API of a node. Connections are pipes in memory, because each invalid request ends its
/// connection, and millions of sockets would take too long.
/// </summary>
internal sealed class MemoryPort : IAsyncDisposable, ILoggerFactory, ILogger
{
    private static readonly EngineLimits Limits = new() { MaxQueues = 50, MaxMessageBytes = 2_000, MaxMessages = 100 };
    private static readonly PipeOptions Unlimited = new(pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly TaskCompletionSource<KeyValuePair<Type, object>[]> _kestrelFeatures =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private Service _service = null!;
    private ClientListener _listener = null!;
    private ConnectionDelegate _serve = null!;

    public FaultyNode Node => _service.Node;

    public ClientConnections Connections => _service.Connections;

    /// <summary>The errors in the log of the API and of Kestrel.</summary>
    public ConcurrentQueue<string> Errors { get; } = new();

    /// <summary>The methods and patterns of all routes.</summary>
    public (string Method, string Pattern)[] Routes { get; private set; } = [];

    public static async Task<MemoryPort> StartAsync(AccessOptions access)
    {
        var port = new MemoryPort { _service = await Service.StartAsync(Limits, access: access) };
        port.Node.IgnoresWaits = true;
        var api = new HttpService(port._service.Broker, port._service.Monitor, port.Connections);
        port._listener = await ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))],
            port.Connections, UseApi, port, port.KeepPipeline);
        using var real = new TcpClient("127.0.0.1", port._listener.Address.Port);
        await port._kestrelFeatures.Task;
        return port;

        void UseApi(IApplicationBuilder app)
        {
            app.Use(LeaveEventStream);
            HttpApi.Use(app, api, port);
            port.Routes =
            [
                .. HttpApi.Routes
                    .SelectMany(route =>
                        RouteConventions.MethodsOf(route).Select(method => (method, route.RoutePattern.RawText!)))
                    .Where(route => route.method is not ("HEAD" or "OPTIONS")),
            ];
        }
    }

    public Task SkipTimeAsync(long milliseconds) => _service.SkipTimeAsync(milliseconds);

    /// <summary>Sends bytes on a new connection, and then closes its sending side.</summary>
    /// <returns>All responses, when the server has closed the connection.</returns>
    public async Task<string> ExchangeAsync(byte[] request)
    {
        (Pipe input, Pipe output) = (new Pipe(Unlimited), new Pipe(Unlimited));
        input.Writer.Write(request);
        input.Writer.Complete();
        var address = new IPEndPoint(IPAddress.Loopback, 1);

        // Not disposed, because Abort cancels its token later, on another thread.
        var connection = new DefaultConnectionContext("memory")
        {
            Transport = new Duplex(input.Reader, output.Writer),
            LocalEndPoint = address,
            RemoteEndPoint = address,
        };
        foreach ((Type type, object feature) in _kestrelFeatures.Task.Result)
        {
            connection.Features[type] = feature;
        }

        await _serve(connection);
        input.Reader.Complete();
        output.Writer.Complete();
        output.Reader.TryRead(out ReadResult read);
        string responses = Encoding.Latin1.GetString(read.Buffer);
        output.Reader.Complete();
        return responses;
    }

    public async ValueTask DisposeAsync()
    {
        await _listener.StopAsync(TimeSpan.FromSeconds(1));
        await _listener.DisposeAsync();
        await _service.DisposeAsync();
    }

    ILogger ILoggerFactory.CreateLogger(string categoryName) => this;

    void ILoggerFactory.AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    void IDisposable.Dispose()
    {
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel >= LogLevel.Error || (logLevel == LogLevel.Warning && exception is not null))
        {
            Errors.Enqueue($"{formatter(state, exception)}: {exception}");
        }
    }

    /// <summary>
    /// Keeps all steps that serve a connection. They need Kestrel's memory pool and internal features, which one real connection
    /// provides.
    /// </summary>
    private ConnectionDelegate KeepPipeline(ConnectionDelegate next)
    {
        _serve = next;
        return real =>
        {
            _kestrelFeatures.TrySetResult([.. real.Features.Where(feature => IsOfKestrel(feature.Key))]);
            return Task.CompletedTask;
        };
    }

    /// <summary>An event stream ends only when its client disconnects. Here the client disconnects at once.</summary>
    private static Task LeaveEventStream(HttpContext context, RequestDelegate next)
    {
        context.Response.OnStarting(() =>
        {
            if (context.Response.ContentType == "text/event-stream")
            {
                context.Abort();
            }

            return Task.CompletedTask;
        });
        return next(context);
    }

    private static bool IsOfKestrel(Type feature) => !feature.IsPublic || feature == typeof(IMemoryPoolFeature);

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
