using System.Globalization;
using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Streams;
using RaftMQ.Queues.Trash;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// Chooses the requests of clients. Most requests publish, receive or settle messages. Some requests have a queue that does not
/// exist, an invalid name, or a body that is too large.
/// </summary>
internal sealed class RequestMix(SimulatedCluster cluster, Plan plan)
{
    /// <summary>The queue that only gets plain publishes and pops, like a topic of the course API.</summary>
    public const string Topic = "t";

    private const int PopLeaseMs = 5_000;

    /// <summary>
    /// The names of the queues. The names share a prefix on purpose, to test that the end of a queue name is never confused with
    /// the start of a body.
    /// </summary>
    private static readonly string[] AllQueues = [Topic, "tm", "tü", "t2"];
    private static readonly QueueName TopicQueue = QueueName.Of(Topic);
    private static readonly QueueName Nowhere = QueueName.Of("nowhere");

    private readonly string[] _queues = AllQueues[..plan.Queues];
    private readonly List<ClientRequest> _keyed = [];
    private readonly HostileTopology? _hostile = DrawHostile(plan.Random.Fork(Purpose.Clients).Fork(1));
    private readonly bool _hasOperator = plan.Random.Fork(Purpose.Clients).Fork(5).Percent(10);
    private readonly bool _undoes = plan.Random.Fork(Purpose.Clients).Fork(11).Percent(15);
    private int _declarations;
    private int _lastBody;
    private int _lastKey;

    public TopologyMix Topology { get; } = new(
        AllQueues[1..plan.Queues],
        hasCircle: plan.Random.Fork(Purpose.Clients).Percent(25),
        hasTypes: plan.Random.Fork(Purpose.Clients).Fork(2).Percent(40) || plan.InitialNodes == 1)
    {
        HasGroups = plan.Random.Fork(Purpose.Clients).Fork(3).Percent(25),
        Stream = plan.Random.Fork(Purpose.Clients).Fork(4).Percent(15) ? QueueName.Of(AllQueues[1]) : null,
    };

    /// <summary>Factories for requests of all kinds that a working cluster can execute.</summary>
    public IReadOnlyList<Func<ClientRequest>> Probes =>
    [
        () => ClientRequest.Of(new DeclareQueue(TopicQueue, QueueSettings.Default) { MustBeNew = true }),
        () => ClientRequest.Of(PublishTo(TopicQueue, NewBody())),
        () => ClientRequest.Of(PublishTo(Nowhere, NewBody()), NewKey()),
        () => ClientRequest.Of(new Transaction([], [PublishTo(Nowhere, NewBody())])),
        () => ClientRequest.Names,
        () => new(Pop(TopicQueue)),
        () => ClientRequest.Of(new DeleteQueue(Nowhere)),
    ];

    private QueueEngine? Reference => cluster.Model.Cluster?.Reference.Machine;

    /// <summary>Returns a new request.</summary>
    /// <param name="random">The random numbers of the client.</param>
    /// <param name="keyed">Whether the request has a key.</param>
    public ClientRequest Draw(RandomSource random, bool keyed)
    {
        if (_hostile is not null && random.Percent(25))
        {
            return DrawHostileRequest(random, _hostile);
        }

        QueueName queue = random.Below(_queues.Length) == 0 ? TopicQueue : DrawWorkQueue(random);
        int kind = random.Below(100);
        bool nothingIsThere = (Reference?.QueueCount ?? 0) < 1;
        ReadOnlyMemory<byte> key = keyed && queue != TopicQueue ? NewKey() : default;
        if ((nothingIsThere && random.Percent(50)) || kind >= 90)
        {
            return kind < 94 ? Create(DrawName(random, queue), random)
                : queue == TopicQueue ? ClientRequest.Names : Topology.DrawChange(random, queue, key);
        }

        if (_undoes && kind >= 70 && queue != TopicQueue && Reference is { Features.HasTrash: true })
        {
            return DrawMistakeOrUndo(random, queue);
        }

        if (_hasOperator && kind >= 82 && queue != TopicQueue)
        {
            return DrawIntervention(random, queue, key);
        }

        if (kind < 10 && queue != TopicQueue)
        {
            return ListOf(random, () => AsOfAmqp(random, DrawPublish(random, queue, NewBody())));
        }

        ClientRequest request = kind < 45 ? ClientRequest.Of(DrawPublish(random, DrawName(random, queue), DrawBody(random)), key)
            : kind < 70 && queue == Topology.Stream ? ClientRequest.Of(
                new StoreOffset(queue, Utf8Text.Of($"r{random.Below(3)}"), random.Percent(10) ? null : random.Below(20)), key)
            : kind < 82 ? new ClientRequest(DrawReceive(random, DrawName(random, queue), key))
            : ClientRequest.Names;
        if (request.HasKey)
        {
            _keyed.Add(request);
        }

        return request;
    }

    /// <summary>Returns a new request that reuses the key of an earlier request; null if no request has had a key yet.</summary>
    public ClientRequest? DrawWithUsedKey(RandomSource random)
    {
        if (_keyed.Count == 0)
        {
            return null;
        }

        ReadOnlyMemory<byte> key = _keyed[random.Below(_keyed.Count)].Request!.Key;
        return ClientRequest.Of(DrawPublish(random, DrawWorkQueue(random), DrawBody(random)), key);
    }

    /// <summary>
    /// Returns a random queue other than the topic. Outside the default virtual host, the queue name includes the id of the
    /// virtual host, because the checks identify queues by name alone.
    /// </summary>
    public QueueName DrawWorkQueue(RandomSource random) => random.Below(100) switch
    {
        < 15 when Reference?.FindVirtualHost(TopologyMix.Host) is { } host => QueueName.Of($"v{host.Id}", host.Id),

        // Sometimes choose the newest queue, because it is often the temporary queue of a session.
        >= 90 when Reference?.State.Queues.InOrder is [.., { IsDelayQueue: false, Role: QueueRole.Ordinary } newest]
            && newest.Name != TopicQueue => newest.Name,
        _ => QueueName.Of(_queues[1 + random.Below(_queues.Length - 1)]),
    };

    /// <summary>Returns a request that helps to drain the queues; null if the client can only wait.</summary>
    public ClientRequest? DrawRemaining(RandomSource random)
    {
        cluster.Model.Cluster?.Reference.CatchUp();
        QueueInfo[] full =
        [
            .. (Reference?.Queues() ?? [])
                .Where(queue => queue is { Owner: 0, Role: QueueRole.Ordinary }
                    && (queue.Ready + queue.Isolated + queue.Parked + queue.Held > 0 || HasDeadLetters(queue))),
        ];
        if (full.Length == 0)
        {
            return DeleteOverdue();
        }

        QueueInfo queue = full[random.Below(full.Length)];
        Receipt[] ofConsumers =
        [
            .. Reference!.Messages(queue.Name)
                .Where(message => !Holder.IsQueue(message.Holder) && message.UntilMs == long.MaxValue)
                .Select(message => new Receipt(message.Position, message.Message.DeliveryCount)),
        ];

        // A redrive may not empty such a queue: a message could expire and be parked again before a client receives it.
        bool parksAgain = queue is { Parked: > 0, Settings: { TimeToLiveMs: not null, DeadLetters: not null } };

        // A redrive leaves a message parked if the queue would drop the message.
        bool staysParked = queue is { Parked: > 0, Settings.Overflow: not QueueOverflow.Reject }
            && queue.Settings is { MaxMessages: 0 } or { MaxBytes: not null };

        // Rejected messages have used up what a packed queue has paid in advance. More of them would exceed the memory limit.
        bool needsOperator = Reference.ViewOf(queue.Name)?.AwaitsMemory == true && (queue.Parked > 0 || HasDeadLetters(queue));

        // A consumer with a prefetch of 1 would get a long backlog with one commit for each message. Receives are faster.
        const int LongBacklog = 500;
        return ofConsumers.Length > 0 && queue.Ready < LongBacklog
            ? ClientSettles.Settle(random, SettleOutcome.Accept, queue.Id, ofConsumers)
            : queue.IsPaused ? ClientRequest.Of(new PauseQueue(queue.Name, IsPaused: false))
            : queue.Settings.SingleActiveConsumer ? ClientRequest.Of(
                new ChangeQueue(queue.Name, new SettingChanges().Set(QueueSetting.SingleActiveConsumer, 0)))
            : queue.Settings.DeadLetterStrategy != DeadLetterStrategy.Park && (HasDeadLetters(queue) || queue.Parked > 0)
                ? ClientRequest.Of(new DeleteQueue(queue.Name))
            : queue.Settings.IsStream || needsOperator ? ClientRequest.Of(new PurgeQueue(queue.Name))
            : queue.Ready + queue.Isolated > 0 ? new ClientRequest(Pop(queue.Name))
            : parksAgain || (HasDeadLetters(queue) && queue.Settings.DeadLetters is not null)
                ? ClientRequest.Of(new ChangeQueue(queue.Name, new SettingChanges().SetDeadLetters(null)))
            : queue is { Parked: > 0, Settings.MaxMessages: 0 } ? ClientRequest.Of(
                new ChangeQueue(queue.Name, new SettingChanges().Set(QueueSetting.MaxMessages, null)))
            : staysParked ? ClientRequest.Of(
                new ChangeQueue(queue.Name, new SettingChanges().Set(QueueSetting.Overflow, (long)QueueOverflow.Reject)))
            : queue.Parked > 0 && LacksMemoryToRedrive(queue.Name)
                ? ClientRequest.Of(new PurgeQueue(queue.Name) { IncludesParked = true })
            : queue is { Parked: > 0, Blocked: 0 } ? ClientRequest.Of(new RedriveQueue(queue.Name))
            : null;

        bool LacksMemoryToRedrive(QueueName name) => Reference.State.Queues.Find(name) is { Messages.Packed: > 0 } packed
            && Reference.State.CheckMemory(packed.Host, Footprint.Unpacked, Growth.Publish).IsRefused;
    }

    /// <summary>
    /// Returns a transaction that accepts the received messages and publishes up to two new messages, as a worker does.
    /// </summary>
    public ClientRequest Replace(RandomSource random, bool keyed, uint queue, Receipt[] receipts)
    {
        Publish[] outputs = [.. Enumerable.Range(0, random.Below(3)).Select(_ =>
            DrawPublish(random, DrawWorkQueue(random), NewBody()))];
        var input = new Settle(queue, SettleOutcome.Accept, ReceiptList.Of(receipts));
        ClientRequest request = ClientRequest.Of(new Transaction([input], outputs), keyed ? NewKey() : default);
        _keyed.AddRange(keyed ? [request] : []);
        return request;
    }

    private static HostileTopology? DrawHostile(RandomSource random) => random.Percent(25)
        ? new HostileTopology(
            random, random.OneOf<HostileShape>(Enum.GetValues<HostileShape>()), (int)random.Between(4, 6), host: 0)
        : null;

    /// <summary>Returns a list of publishes that are sent and confirmed together, as on an AMQP channel.</summary>
    private static ClientRequest ListOf(RandomSource random, Func<Publish> next)
    {
        var list = new RequestList();
        for (long count = random.Between(1, 5); count > 0; count--)
        {
            list.Add(next());
        }

        return new ClientRequest(QueueRequest.Of(list));
    }

    /// <summary>
    /// Returns a request for the <see cref="HostileTopology"/>. All declarations are sent first. Later requests are publishes,
    /// purges and repeated declarations. Declarations are repeated because the first attempt may have failed.
    /// </summary>
    private ClientRequest DrawHostileRequest(RandomSource random, HostileTopology hostile) => random.Below(100) switch
    {
        var kind when kind < 30 || _declarations < hostile.Declarations.Count =>
            ClientRequest.Of(hostile.Declarations[_declarations++ % hostile.Declarations.Count]),
        < 50 => ListOf(random, () => hostile.NextPublish(Encoding.UTF8.GetBytes(NewBody()))),
        _ => ClientRequest.Of(new PurgeQueue(random.OneOf<QueueName>([.. hostile.Queues]))),
    };

    /// <summary>
    /// Returns a request that deletes an exchange with overdue messages; null if there is none. The targets of these messages may
    /// never have space.
    /// </summary>
    private ClientRequest? DeleteOverdue() => Reference?.ExchangeViews()
        .Where(each => each.Overdue > 0 && new Utf8Text(each.Name.Utf8) != MqttTopics.Exchange)
        .Select(each => (ClientRequest?)ClientRequest.Of(
            new DeleteExchange(each.Name.VirtualHost, new(each.Name.Utf8)) { DeletesMessages = true }))
        .FirstOrDefault();

    /// <summary>Returns what an operator does in the console: pause or resume a queue, or change one of its messages.</summary>
    private ClientRequest DrawIntervention(RandomSource random, QueueName queue, ReadOnlyMemory<byte> key)
    {
        QueueName delayQueue = QueueName.OfExchange(queue.VirtualHost, ExchangeMix.DrawExchange(random));
        queue = Reference?.Messages(delayQueue).Any() == true ? delayQueue : queue;
        QueueInfo? found = Reference?.FindQueue(queue);
        StoredMessage[] messages = found is null ? [] : [.. Reference!.Messages(queue).Take(20)];
        if (messages.Length == 0 || random.Percent(25))
        {
            return ClientRequest.Of(new PauseQueue(queue, found?.IsPaused != true), key);
        }

        var handle = new MessageHandle(found!.Id, random.OneOf<StoredMessage>(messages).Position);
        MessageAction action = random.OneOf<MessageAction>(Enum.GetValues<MessageAction>());
        return ClientRequest.Of(new ChangeMessage(queue, handle, action, new Utf8Text(DrawWorkQueue(random).Utf8)), key);
    }

    /// <summary>Returns a request that removes messages by mistake, or that restores or erases an entry of the trash.</summary>
    private ClientRequest DrawMistakeOrUndo(RandomSource random, QueueName queue)
    {
        TrashInfo[] entries = [.. Reference!.TrashOf(queue.VirtualHost).Where(each => each.Removal.Queue != TopicQueue).Take(3)];
        TrashInfo? entry = entries.Length == 0 || random.Percent(30) ? null : random.OneOf<TrashInfo>(entries);
        return (entry, random.Below(10)) switch
        {
            (null, < 6) => ClientRequest.Of(new PurgeQueue(queue) { IncludesParked = true, IsPermanent = random.Percent(10) }),
            (null, < 9) => ClientRequest.Of(
                new ChangeQueue(queue, new SettingChanges().Set(QueueSetting.MaxMessages, random.Percent(50) ? 1 : null))),
            (null, _) => ClientRequest.Of(new DeleteQueue(queue)),
            ({ Messages: 0 }, _) or (_, 0) => ClientRequest.Of(new EraseTrash(entry.Id, entry.Removal.Queue)),
            _ => ClientRequest.Of(new RestoreTrash(entry.Id, entry.Removal.Queue, random.Percent(25) ? new(queue.Utf8) : default)
            {
                RenewsExpired = random.Percent(50),
            }),
        };
    }

    /// <summary>
    /// Whether a queue holds dead letters that are not routed yet. Such a queue must be purged: routing needs free memory, and
    /// the dead letters themselves may occupy this memory forever.
    /// </summary>
    private bool HasDeadLetters(QueueInfo queue) =>
        Reference!.State.Queues.Find(queue.Id)!.Messages is { DeadLetters: > 0 } or { Retried: > 0 };

    /// <summary>
    /// Changes a publish to behave like an AMQP publish: it skips full queues, and may have extra routing keys and a high
    /// priority.
    /// </summary>
    private Publish AsOfAmqp(RandomSource random, Publish publish)
    {
        if (!Topology.HasTypes)
        {
            return publish;
        }

        FieldTable copies =
            FieldTable.Of([new("a", 1L), new("BCC", (object?[])[random.OneOf<string>(_queues.AsSpan(1)), "a.b"])]);
        publish = publish with { MayBePartial = true, Priority = (byte)random.Below(8) };
        return random.Percent(70) ? publish : publish with
        {
            Content = publish.Content with { Properties = new MessageProperties { Headers = copies }.Encode() },
            HasMoreKeys = true,
        };
    }

    private ClientRequest Create(QueueName name, RandomSource random) => ClientRequest.Of(
        name == TopicQueue ? new DeclareQueue(name, QueueSettings.Default) { MustBeNew = true }
            : Topology.DrawQueue(random, name));

    private Publish DrawPublish(RandomSource random, QueueName queue, string body)
    {
        Publish publish = PublishTo(queue, body);
        if (Topology.HasGroups && queue != TopicQueue && random.Percent(80))
        {
            var properties = new MessageProperties { Headers = FieldTable.Of([new(MessageGroup.Header, $"{random.Below(3)}")]) };
            publish = publish with { Content = publish.Content with { Properties = properties.Encode() } };
        }

        bool isForExchange = queue != TopicQueue && random.Percent(30);
        return queue == TopicQueue ? publish : publish with
        {
            Content = isForExchange ? ExchangeMix.DrawContent(random, publish.Content.Body) : publish.Content,
            MustRoute = !isForExchange,
            Priority = random.Percent(20) ? (byte)random.Below(3) : null,
            DelayMs = random.Percent(15) ? random.Between(1, 2_000) : 0,
            TimeToLiveMs = random.Percent(10) ? random.Between(0, 3_000) : null,
            Id = random.Percent(15) ? Encoding.UTF8.GetBytes($"id{random.Below(20)}") : default,
        };
    }

    private static QueueRequest DrawReceive(RandomSource random, QueueName queue, ReadOnlyMemory<byte> key) => queue == TopicQueue
        ? Pop(queue)
        : QueueRequest.Of(
            new Receive(queue, (int)random.Between(1, 5), random.Between(20, random.Percent(50) ? 300 : 3_000))
            {
                MaxBytes = random.Percent(20) ? random.Between(1, 1_000) : 0,
                RemoveAtDeadline = random.Percent(10),
            },
            key) with
        { WaitMs = random.Percent(30) ? (int)random.Between(1, 1_000) : 0 };

    private static QueueRequest Pop(QueueName queue) =>
        QueueRequest.Of(new Receive(queue, 1, PopLeaseMs) { RemoveAtDeadline = true });

    private static Publish PublishTo(QueueName queue, string body) =>
        new(MessageContent.For(queue, Encoding.UTF8.GetBytes(body))) { MustRoute = true, VirtualHost = queue.VirtualHost };

    private static QueueName DrawName(RandomSource random, QueueName queue) => random.Below(100) switch
    {
        0 => Nowhere,
        1 => QueueName.Of(string.Empty),
        _ => queue,
    };

    private string DrawBody(RandomSource random)
    {
        string name = NewBody();
        int bytes = random.Percent(2) ? plan.Wal.MaxPayloadBytes - 300 : random.Percent(30)
            ? random.Below(plan.Settings.MaxBodyBytes + 1) : 0;
        char filling = random.OneOf<char>(['.', '\0', 'ü']);
        int length = name.Length + ((bytes - name.Length) / Encoding.UTF8.GetByteCount([filling]));
        return length > name.Length ? name.PadRight(length, filling) : name;
    }

    private string NewBody() => "m" + (++_lastBody).ToString(CultureInfo.InvariantCulture);

    private byte[] NewKey() => Encoding.UTF8.GetBytes("k" + (++_lastKey).ToString(CultureInfo.InvariantCulture));
}
