using System.Reflection;
using RabbitMQ.Client;
using RaftMQ.Amqp10.Connections;
using RaftMQ.Amqp10.Sessions;
using RaftMQ.Connections.Channels;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Statistics;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>A test with the empty queue <c>q</c>, and a session of the raw client on the last node.</summary>
public abstract class Amqp10Test(int nodes = 1) : IAsyncLifetime
{
    protected const string Queue = "/queues/q";

    private readonly List<RawAmqp10Client> _clients = [];
    private IConnection _connection = null!;

    private protected TestCluster Cluster { get; private set; } = null!;

    /// <summary>A channel of AMQP 0-9-1, to declare.</summary>
    protected IChannel Channel { get; private set; } = null!;

    protected RawSession Session { get; private set; } = null!;

    protected RawAmqp10Client Client => Session.Client;

    protected static Composite Accepted => new("accepted");

    protected static Composite Released => new("released");

    public async ValueTask InitializeAsync()
    {
        Cluster = await StartClusterAsync();
        _connection = await new ConnectionFactory
        {
            HostName = "127.0.0.1",
            Port = Cluster.PortOf(1),
            AutomaticRecoveryEnabled = false,
            RequestedHeartbeat = TimeSpan.FromHours(1),
        }.CreateConnectionAsync();
        Channel = await _connection.CreateChannelAsync();
        await DeclareAsync("q");
        Session = await BeginAsync();
    }

    /// <summary>The end of the cluster also checks that the clients have left no memory in the books.</summary>
    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        await _connection.DisposeAsync();
        await Cluster.DisposeAsync();
        Cluster.Logs.Lines.ShouldNotContain(line => line.Contains("internal error", StringComparison.Ordinal));
        GC.SuppressFinalize(this);
    }

    private protected virtual Task<TestCluster> StartClusterAsync() => SecuredCluster.StartAsync(nodes);

    /// <summary>The texts of the numbers in a range.</summary>
    protected static string[] Numbers(int first, int last) => [.. Enumerable.Range(first, last - first + 1).Select(i => $"{i}")];

    protected static async Task<string[]> TextsAsync(RawLink link, int count) =>
        [.. (await link.ReceiveAsync(count)).Select(delivery => delivery.Text)];

    /// <summary>Waits for the first frame with an error, and returns the performative and the condition.</summary>
    protected static async Task<string> ErrorAsync(RawAmqp10Client client)
    {
        static string? ConditionIn(object? value) => value is not Composite body ? null : body.Name switch
        {
            "detach" or "end" or "close" or "rejected" => body.Text("error.condition"),
            "disposition" => ConditionIn(body["state"]),
            "transactional-state" => ConditionIn(body["outcome"]),
            _ => null,
        };

        Composite found = (await client.NextAsync(frame => ConditionIn(frame.Body) is not null)).Body!;
        return $"{found.Name} {ConditionIn(found)}";
    }

    /// <summary>A refusal is an <c>attach</c> without the server's terminus, and a <c>detach</c>. Returns its error.</summary>
    protected static async Task<Composite> RefusalAsync(Task<RawLink> attach)
    {
        RawLink link = await attach;
        link.Attached[link.Attached.Is("role") ? "target" : "source"].ShouldBeNull();
        Composite detach = await link.WhenDetachedAsync();
        detach.Is("closed").ShouldBeTrue();
        return detach["error"].ShouldBeOfType<Composite>();
    }

    protected static async Task<string?> ConditionAsync(Task<RawLink> attach) => (await RefusalAsync(attach)).Text("condition");

    /// <summary>Sets the credit with <c>echo</c>, and requires that no further transfer comes before the reply.</summary>
    protected static async Task<Composite> QuietAsync(RawLink link, uint credit = 0)
    {
        await link.FlowAsync(credit, ("echo", true));
        Composite flow = await link.ExpectAsync("flow");
        link.Session.Backlog.ShouldNotContain(frame => frame.Name == "transfer" && link.Owns(frame));
        return flow;
    }

    /// <summary>Drains a link, and returns the texts that come before the server's <c>flow</c>.</summary>
    protected static async Task<string[]> DrainAsync(RawLink link, uint credit)
    {
        uint limit = link.DeliveryCount + credit;
        await link.FlowAsync(credit, ("drain", true));
        Composite flow = await link.ExpectAsync("flow");
        int transfers = link.Session.Backlog.Count(frame => link.Owns(frame) && frame.Name == "transfer");
        string[] texts = await TextsAsync(link, transfers);
        (flow.Number("delivery-count"), flow.Number("link-credit"), flow.Is("drain")).ShouldBe((limit, 0u, true));
        link.DeliveryCount = limit;
        return texts;
    }

    /// <summary>Returns when the server has read the earlier frames of the session.</summary>
    protected static async Task<Composite> SyncAsync(RawSession session, params (string, object?)[] fields)
    {
        await session.FlowAsync([("echo", true), .. fields]);
        return (await session.NextAsync(frame => frame.Name == "flow" && frame["handle"] is null)).Body!;
    }

    /// <summary>The broker's side of the only connection of AMQP 1.0.</summary>
    private protected Amqp10Connection ConnectionAtBroker()
    {
        ListedChannels<Amqp10Session> listed = Cluster.BrokerOf(1).Clients.All.OfType<ListedChannels<Amqp10Session>>().Single();
        FieldInfo connection = listed.GetType().GetField("_connection", BindingFlags.Instance | BindingFlags.NonPublic)!;
        return (Amqp10Connection)connection.GetValue(listed)!;
    }

    /// <summary>
    /// Advances the clock until a task has ended. After the expected time, the steps become tiny. So a node that a busy machine
    /// delays has seconds to finish before the clock passes the upper bound of a test, or the idle timeout.
    /// </summary>
    protected async Task AdvanceUntilAsync(Task end, TimeSpan step, TimeSpan expected)
    {
        await Cluster.Clock.AdvanceUntilAsync(() => end.IsCompleted || Cluster.Clock.Ahead >= expected, step);
        await Cluster.Clock.AdvanceUntilAsync(end, step / 50);
    }

    /// <summary>Lets a session wait for the node in an attach, until the result is completed.</summary>
    protected async Task<TaskCompletionSource> MakeBusyAsync(RawSession session)
    {
        var resume = new TaskCompletionSource();
        Cluster.Node.Submitted.Clear();
        Cluster.Node.Pause = resume.Task;
        await session.SendAsync(new Composite(
            "attach", ("name", "slow"), ("handle", 9u), ("role", true), ("source", new Composite("source", ("dynamic", true)))));
        await TestCluster.EventuallyAsync(() => !Cluster.Node.Submitted.IsEmpty);
        Cluster.Node.Pause = Task.CompletedTask;
        return resume;
    }

    /// <summary>Opens a socket, and sends nothing.</summary>
    protected RawAmqp10Client Connect()
    {
        _clients.Add(RawAmqp10Client.Connect(Cluster.PortOf((uint)nodes)));
        return _clients[^1];
    }

    protected Task<RawAmqp10Client> OpenAsync(params (string, object?)[] open) =>
        Connect().OpenAsync(RawAmqp10Client.Plain("guest", "guest"), open);

    /// <summary>Begins a session on a new connection.</summary>
    protected async Task<RawSession> BeginAsync(params (string, object?)[] open) => await (await OpenAsync(open)).BeginAsync();

    /// <summary>Adds the user <c>shop</c>, and begins a session for that user.</summary>
    protected async Task<RawSession> BeginAsUserAsync(string configure, string write, string read)
    {
        await Cluster.AddUserAsync("shop", configure, write, read);
        return await (await Connect().OpenAsync(RawAmqp10Client.Plain("shop", SecuredCluster.Password))).BeginAsync();
    }

    protected Task DeclareAsync(string queue, params (string Name, object? Value)[] arguments) =>
        Channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, arguments.ToDictionary());

    /// <summary>Publishes the numbers from 1, in a session of its own.</summary>
    protected async Task FillAsync(int messages, string queue = "q")
    {
        RawSession session = await Client.BeginAsync();
        RawLink link = await session.SenderAsync($"/queues/{queue}");
        foreach (string[] texts in Numbers(1, messages).Chunk(250))
        {
            (await link.PublishAllAsync(texts)).ShouldAllBe(outcome => outcome == "accepted");
        }

        await session.EndAsync();
    }

    /// <summary>The counts of a queue; null if there is no such queue.</summary>
    protected async Task<MessageCounts?> CountsAsync(string queue = "q") =>
        (await Cluster.QueuesOf(1).ReadAsync(state => state.CountsOf(QueueName.Of(queue)), default)).Value;

    protected async Task WhenCountsAsync(long ready, long unacked, string queue = "q")
    {
        MessageCounts? counts = null;
        await Eventually.TrueAsync(
            async () => (counts = await CountsAsync(queue)) is { } now && (now.Ready, now.Held) == (ready, unacked),
            () => $"{queue} has {counts?.Ready} ready and {counts?.Held} unacked messages, not {ready} and {unacked}",
            TestCluster.Patience);
    }

    protected Task WhenDeletedAsync(string queue) =>
        Eventually.TrueAsync(async () => await CountsAsync(queue) is null, () => $"{queue} still exists", TestCluster.Patience);

    protected Task LimitAsync(EngineLimit limit, long value) =>
        Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(limit, value)));

    /// <summary>The broker's side of a session. The test must have only one connection of AMQP 1.0.</summary>
    private protected Amqp10Session AtBroker(RawSession session) => ConnectionAtBroker().Channels.Find(session.Channel)!;
}
