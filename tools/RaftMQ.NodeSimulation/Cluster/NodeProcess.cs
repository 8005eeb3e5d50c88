using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using RaftMQ.Amqp;
using RaftMQ.Amqp10;
using RaftMQ.Broker;
using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Security;
using RaftMQ.Broker.Session;
using RaftMQ.Connections.Listening;
using RaftMQ.Contracts;
using RaftMQ.Mqtt;
using RaftMQ.Node;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.NodeSimulation.Cluster;

/// <summary>One process of a real node, from the protocol handlers down. In production, this is <c>NodeHost</c>.</summary>
internal sealed class NodeProcess : ILoggerFactory, ILogger
{
    /// <summary>The time after which a stopping node closes the sockets of the clients that have not left.</summary>
    private const int StopTimeoutMs = 1_000;

    private readonly World _world;
    private readonly Machine _machine;
    private readonly ProtocolHandler _amqp;
    private readonly ProtocolHandler _mqtt;
    private readonly List<SimulatedSocket> _sockets = [];
    private readonly Promise _killed = new();
    private bool _isStopping;

    /// <summary>Starts the node. Call this in a turn of the process.</summary>
    public NodeProcess(World world, Machine machine, ScheduledProcess turns)
    {
        _world = world;
        _machine = machine;
        Turns = turns;
        Network = world.Scheduler.CreateContext();
        NodeOptions options = world.Plan.OptionsOf(machine.Id, world.Scheduler.Clock);
        Node = new RaftNode(options, machine, this, _ => { });
        Broker = new MessageBroker(Node, options, new AccessOptions { Policy = AccessPolicy.ForDevelopment }, this);
        _amqp = Amqp10Handler.AddTo(new AmqpHandler(Broker, world.Plan.Amqp with { Node = (uint)machine.Id }, this));
        _mqtt = new MqttHandler(Broker, world.Plan.Mqtt, this);
        Node.Start(machine.Disk);
        Broker.Connect(Node.Rpc);
        world.Spawn(WatchAsync());
    }

    public ScheduledProcess Turns { get; }

    /// <summary>The context in which the events of the peer network arrive.</summary>
    public SynchronizationContext Network { get; }

    public RaftNode Node { get; }

    public MessageBroker Broker { get; }

    /// <summary>The sockets whose handlers have not returned.</summary>
    public IReadOnlyList<SimulatedSocket> Sockets => _sockets;

    /// <summary>A node closes its ports while it stops, and while it is cut off.</summary>
    public bool IsListening => !_isStopping && Broker.Permit is not { Ended.IsCancellationRequested: true };

    public void Accept(SimulatedSocket socket, bool isMqtt)
    {
        ProtocolHandler handler = isMqtt ? _mqtt : _amqp;
        _sockets.Add(socket);
        _world.Scheduler.Post(Turns, () => _world.Spawn(ServeAsync()));

        async Task ServeAsync()
        {
            await handler.LimitHandshakes(handler.OnConnectedAsync)(socket);
            _sockets.Remove(socket);
            socket.OnServed();
        }
    }

    /// <summary>Executes a request as an administrator, as the management API does below Kestrel.</summary>
    public Task<Response> AdministerAsync(Func<BrokerSession, Task> request) =>
        RequestAsync(async () => await request((await Broker.BeginSetupAsync(default)).Session));

    /// <summary>Runs a request in the process, and returns when it has ended or the process has.</summary>
    public async Task<Response> RequestAsync(Func<Task> request)
    {
        var response = new Promise<Response>();
        _world.Scheduler.Post(Turns, () => _world.Spawn(RespondAsync()));
        await Task.WhenAny(response.Task, _killed.Task);
        return response.Task.IsCompleted ? await response.Task : Response.Lost;

        async Task RespondAsync()
        {
            try
            {
                await request();
                response.SetResult(Response.Done);
            }
            catch (ProblemException refused)
            {
                response.SetResult(Response.Of(refused.Problem));
            }
            catch (OperationCanceledException)
            {
                response.SetResult(Response.Lost);
            }
        }
    }

    /// <summary>An orderly stop: the clients are sent away, and then the node stops.</summary>
    public Task StopAsync(bool handOver)
    {
        _isStopping = true;
        return RequestAsync(async () =>
        {
            long deadlineMs = _world.NowMs + StopTimeoutMs;
            TimeSpan half = TimeSpan.FromMilliseconds(StopTimeoutMs / 2);
            await Task.WhenAll(_amqp.StopAsync(half), _mqtt.StopAsync(half));
            while (_sockets.Count > 0 && _world.NowMs < deadlineMs)
            {
                await _world.SleepAsync(10);
            }

            _sockets.ForEach(socket => socket.Abort(new ConnectionAbortedException()));
            await Node.StopAsync(handOver);
        });
    }

    public void Kill()
    {
        Turns.HasEnded = true;
        _sockets.ForEach(socket => socket.OnCrash());
        _killed.SetResult();
    }

    ILogger ILoggerFactory.CreateLogger(string categoryName) => this;

    void ILoggerFactory.AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        string text = formatter(state, exception);
        _world.Log(TraceKind.Report, _machine.Id, $"logs: {text}");
        _world.Require(logLevel < LogLevel.Error, Rule.InternalError, "a node has logged an error", $"{text}\n{exception}");
    }

    void IDisposable.Dispose()
    {
    }

    private async Task WatchAsync()
    {
        NodeEnd end = await Node.Completion;
        _world.Require(_isStopping && end.Reason == NodeEndReason.Stopped, Rule.InternalError, "a node has ended", end);
    }
}

/// <summary>What the client of a request learns.</summary>
/// <param name="IsUnknown">Whether the request may have happened, or may still happen.</param>
internal sealed record Response(bool IsDone, bool IsUnknown, Problem? Problem = null)
{
    public static readonly Response Done = new(IsDone: true, IsUnknown: false);

    public static readonly Response Lost = new(IsDone: false, IsUnknown: true);

    public static Response Of(Problem problem) =>
        new(IsDone: false, IsUnknown: problem.Reason == Reason.OutcomeUnknown, problem);

    public override string ToString() => IsDone ? "done" : Problem?.Text ?? "no response";
}
