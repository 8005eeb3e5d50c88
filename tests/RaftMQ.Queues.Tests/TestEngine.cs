using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests;

/// <summary>
/// An engine with a log of its own. A second engine applies the same entries, and is replaced by a restored snapshot of the first
/// now and then; both must give the same results. All invariants are checked after each entry.
/// </summary>
internal sealed class TestEngine
{
    private readonly Dictionary<ulong, byte[]> _log = [];
    private readonly Dictionary<uint, ulong> _batches = [];
    private readonly EngineInvariants _invariants = new();
    private readonly RequestInvariants _requestInvariants = new();
    private readonly EngineResults _twinResults = new();
    private QueueEngine _twin = new();
    private ulong _index;

    /// <param name="version">The cluster version; null for the newest.</param>
    public TestEngine(int? version = null)
    {
        SetVersion(version ?? ClusterFeatures.Newest.Version);
        Run = OpenRun(node: 1, former: 0);
    }

    public QueueEngine Engine { get; } = new();

    public EngineResults Results { get; } = new();

    /// <summary>The log time of the next entry in milliseconds.</summary>
    public long Now { get; set; } = 1_000_000;

    /// <summary>The run whose batches <see cref="Do"/> sends.</summary>
    public uint Run { get; set; }

    /// <summary>The user whose requests <see cref="Do"/> sends.</summary>
    public string Sender { get; set; } = "";

    /// <summary>Sets the cluster version for the following entries.</summary>
    public void SetVersion(int version)
    {
        Engine.Features = new ClusterFeatures(version);
        _twin.Features = Engine.Features;
    }

    public uint OpenRun(uint node, uint former)
    {
        Apply(BatchWriter.Alone(new OpenRun(node, former, Nonce: 7)));
        return Results.Requests[0].RunOpened.Id;
    }

    public void EndRun(uint run) => Apply(BatchWriter.Alone(new EndRun(run)));

    /// <summary>Sends one operation in a batch of its own.</summary>
    public RequestResult Do<T>(in T operation, string key = "")
        where T : IOperation
    {
        DoTogether(Request.Encode(operation, Encoding.UTF8.GetBytes(key)));
        return Results.Requests[0];
    }

    /// <summary>Sends several requests in one batch.</summary>
    public void DoTogether(params byte[][] requests)
    {
        var writer = new BatchWriter();
        foreach (byte[] request in requests)
        {
            writer.TryAdd(request, Sender).ShouldBeTrue();
        }

        _batches[Run] = _batches.GetValueOrDefault(Run) + 1;
        Apply(writer.Complete(Run, _batches[Run]));
        Results.IsSkipped.ShouldBeFalse();
    }

    /// <summary>Advances time, and executes everything that is due.</summary>
    public void Wait(long milliseconds)
    {
        Now += milliseconds;
        for (int i = 0; Engine.NextAdvanceMs <= Now; i++)
        {
            i.ShouldBeLessThan(1_000, "what is due comes to an end");
            Apply(BatchWriter.Alone(default(AdvanceTime)));
        }
    }

    public void Apply(byte[] payload)
    {
        _log.Add(++_index, payload);
        var entry = new CommittedEntry(_index, Now, payload);
        _invariants.BeforeEntry(Engine);
        Engine.Apply(entry, Results);
        _twin.Apply(entry, _twinResults);
        _twinResults.IsSkipped.ShouldBe(Results.IsSkipped);
        _twinResults.Requests.ShouldBe(Results.Requests);
        _twinResults.Deliveries.ShouldBe(Results.Deliveries);
        _twinResults.Settled.ShouldBe(Results.Settled);
        _twinResults.Published.ShouldBe(Results.Published);
        _twinResults.EndedConsumers.ShouldBe(Results.EndedConsumers);
        QueueEngine restored = _invariants.AfterEntry(Engine, payload, Results, _twin);
        _twin = _index % 3 == 0 ? restored : _twin;
        _requestInvariants.AfterRequest(Engine.State);
    }

    public uint Declare(string queue, QueueSettings? settings = null, uint owner = 0)
    {
        RequestResult result = Do(new DeclareQueue(QueueName.Of(queue), settings ?? QueueSettings.Default, owner));
        result.Refusal.ShouldBe(Refusal.None);
        return result.Declared.Id;
    }

    public RequestResult Publish(string queue, string body, string key = "") => Do(Message(queue, body), key);

    public static Publish Message(string queue, string body) =>
        new(MessageContent.For(QueueName.Of(queue), Encoding.UTF8.GetBytes(body)));

    /// <summary>Receives messages, and returns their deliveries.</summary>
    public Delivery[] Receive(string queue, int max = 1, long leaseMs = 30_000, string key = "")
    {
        RequestResult result = Do(new Receive(QueueName.Of(queue), max, leaseMs), key);
        result.Refusal.ShouldBe(Refusal.None);
        return [.. Results.Deliveries.Take(result.Received.Deliveries)];
    }

    /// <summary>Settles one delivery.</summary>
    public SettleResult Settle(in Delivery delivery, SettleOutcome outcome, long? delayMs = null)
    {
        Do(new Settle(delivery.Queue, outcome, ReceiptList.Of(ReceiptOf(delivery))) { DelayMs = delayMs });
        return Results.Settled.ShouldHaveSingleItem();
    }

    public static Receipt ReceiptOf(in Delivery delivery) => new(delivery.Position, delivery.Message.DeliveryCount);

    /// <summary>Subscribes a consumer of session 1, and returns its id.</summary>
    public ulong Subscribe(string queue, uint consumer, int prefetch, uint session = 1, long priority = 0)
    {
        Do(new Subscribe(QueueName.Of(queue), consumer, session, prefetch) { Priority = priority }).Refusal
            .ShouldBe(Refusal.None);
        return Holder.Of(Run, consumer);
    }

    /// <summary>The bodies that the last entry delivered to any holder.</summary>
    public string[] Delivered() => [.. Results.Deliveries.Select(delivery => BodyOf(delivery.Message))];

    /// <summary>The bodies that the last entry delivered to one holder.</summary>
    public string[] Delivered(ulong holder) =>
        [.. Results.Deliveries.Where(delivery => delivery.Holder == holder).Select(delivery => BodyOf(delivery.Message))];

    public string BodyOf(in Message message) =>
        Encoding.UTF8.GetString(MessageContent.Of(_log[message.Entry], message).Body.Span);

    public QueueInfo Queue(string name) => Engine.FindQueue(QueueName.Of(name)).ShouldNotBeNull();
}
