using System.IO.Pipelines;
using Microsoft.Extensions.Time.Testing;
using RabbitMQ.Client;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Broker.Session;
using RaftMQ.Connections;
using RaftMQ.Contracts;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Connections;

/// <summary>
/// A test with one node, and an open connection that has no wire format. The test calls the parts itself. The connection has a
/// broker of its own, whose clock stands still until the test advances it.
/// </summary>
[InTurns]
public abstract class ConnectionTest : IAsyncLifetime
{
    protected static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly List<IDisposable> _parts = [];
    private Caller _guest = null!;

    protected TestCluster Cluster { get; private set; } = null!;

    protected FakeTimeProvider Clock { get; } = new();

    protected FaultyNode Node { get; private set; } = null!;

    protected MessageBroker Broker { get; private set; } = null!;

    private protected BareHandler Handler { get; private set; } = null!;

    private protected BareConnection Connection { get; private set; } = null!;

    private protected BareSocket Socket => Connection.Client;

    /// <summary>The bytes that the client sends.</summary>
    protected Pipe Incoming => Socket.Incoming;

    protected IEnumerable<ClientErrorReport> RecordedErrors => Broker.ClientErrors.Recent().SelectMany(tenant => tenant.Errors);

    protected Sweep.Check[] ScheduledChecks => Broker.Sweep.ScheduledChecks;

    public async ValueTask InitializeAsync()
    {
        Cluster = await Task.Run(() => TestCluster.StartAsync());
        MessageBroker ofNode = Cluster.BrokerOf(1);
        Node = new FaultyNode(Cluster.HostOf(1).Node, Clock);
        Node.Status = Node.Status with { Permit = new ServingPermit(Clock) };
        Broker = new MessageBroker(Node, ofNode.Configuration, ofNode.Options, Cluster);
        Handler = new BareHandler(Broker, new ConnectionOptions());
        Handler.Quotas.SetLimitOfNode(Resource.Channels, 1_000);
        Connection = Accept();
        _guest = (await ofNode.LogInAsync(new(null), Connection)).Caller;
        Open(Connection).ShouldBeTrue();
    }

    public async ValueTask DisposeAsync()
    {
        _parts.Reverse();
        _parts.ForEach(part => part.Dispose());
        await Task.Run(() => Cluster.DisposeAsync().AsTask());
        await TestCluster.EventuallyAsync(() => Broker.Memory.IsEmpty);
        GC.SuppressFinalize(this);
    }

    /// <summary>Keeps the thread busy for longer than one of the <see cref="TimeSlices"/>.</summary>
    protected static void UseUpTimeSlice()
    {
        long began = TimeProvider.System.GetTimestamp();
        SpinWait.SpinUntil(() => TimeProvider.System.GetElapsedTime(began) > TimeSpan.FromMilliseconds(3));
    }

    /// <summary>Disposes a part at the end of the test. All memory must be free then.</summary>
    protected T Own<T>(T part)
        where T : IDisposable
    {
        _parts.Add(part);
        return part;
    }

    protected long BytesOf(MemoryUse use) => Connection.Memory.BytesOf(use);

    /// <summary>Advances the clock in steps. After each step, waits for the end of the checks that were due.</summary>
    protected async Task TickAsync(int steps = 1, int stepMs = 1_000)
    {
        for (int i = 0; i < steps; i++)
        {
            Sweep.Check[] checks = ScheduledChecks;
            Clock.Advance(TimeSpan.FromMilliseconds(stepMs));
            bool HaveEnded() => !checks.Any(check => check.IsRunning);
            await Task.Yield();
            await TestCluster.EventuallyAsync(HaveEnded);
        }
    }

    /// <summary>Advances the clock until a condition holds, for code that polls.</summary>
    protected Task AdvanceUntilAsync(Func<bool> condition) => TestCluster.EventuallyAsync(() =>
    {
        Clock.Advance(TimeSpan.FromMilliseconds(250));
        return condition();
    });

    /// <summary>Lets another connection of the tenant use more than half of the memory, until the result is disposed.</summary>
    protected Reservation MakeMemoryScarce(bool isScarce = true)
    {
        Reservation used = Own(OpenNeighbour().Reserve(MemoryUse.Outgoing));
        used.Add(isScarce ? Broker.Memory.Limit * 6 / 10 : 0);
        return used;
    }

    /// <summary>
    /// Lets other connections use all memory and the tenant's permit, until the result is disposed. Only the fixed cost is left.
    /// </summary>
    protected Reservation UseUpMemory()
    {
        Reservation used = MakeMemoryScarce();
        used.Resize(Broker.Memory.Limit);
        Own(OpenNeighbour().Reserve(MemoryUse.Incoming)).TryAdd(1_000).ShouldBeTrue();
        return used;
    }

    /// <returns>The id of the new queue.</returns>
    protected async Task<uint> DeclareQueueAsync(int consumerTimeoutMs = 600_000)
    {
        await using IConnection client = await Cluster.ConnectAsync();
        Dictionary<string, object?> arguments = new() { ["x-consumer-timeout"] = consumerTimeoutMs };
        await (await client.CreateChannelAsync()).QueueDeclareAsync("q", true, false, false, arguments);
        return (await Node.ReadAsync(state => state.FindQueue(QueueName.Of("q"))!.Id, default)).Value;
    }

    protected ByteBudget.Holder OpenNeighbour()
    {
        ByteBudget.Holder neighbour = Own(Broker.Memory.Open(0, new MeteredClient()));
        neighbour.TryJoin(new Tenant(0)).ShouldBeTrue();
        return neighbour;
    }

    /// <summary>Returns a new connection in its handshake.</summary>
    private protected BareConnection Accept(BareSocket? socket = null, BareHandler? handler = null) =>
        Own(new BareConnection(socket ?? new BareSocket(), handler ?? Handler));

    /// <param name="user">A user that does not exist; null for the guest.</param>
    private protected bool Open(BareConnection connection, VirtualHostInfo? host = null, string? user = null)
    {
        Caller caller = user is null ? _guest : new Caller(Broker, new Login(user, LoginMethod.Password), _guest.Address);
        return connection.TryOpen(new ConnectedSession(Broker, caller, connection, host ?? new(0, Utf8Text.Of("/"))));
    }
}
