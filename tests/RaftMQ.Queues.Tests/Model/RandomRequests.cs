using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Streams;
using RaftMQ.Queues.Tests.Mqtt;
using RaftMQ.Queues.Trash;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>Makes requests. Most concern queues, messages and consumers that exist.</summary>
internal sealed class RandomRequests(RandomChoices random, RandomTopology topology, ModelEngine model)
{
    private readonly List<(uint Queue, Receipt Receipt)> _receipts = [];
    private readonly List<byte[]> _withKeys = [];
    private readonly RandomMqtt _mqtt = new(random, topology, model);
    private readonly RandomMoves _moves = new(random, topology, model);
    private uint _run;
    private uint _lastConsumer;
    private int _lastBody;

    /// <summary>Whether limits are reached soon.</summary>
    public bool HasSmallLimits { get; init; }

    /// <summary>Few histories have queues of several pages, because the model is slow with them.</summary>
    public bool HasLongQueues { get; init; }

    /// <summary>Whether most consumers share a prefetch.</summary>
    public bool HasPools { get; init; }

    /// <summary>Whether many publishes have a key, as soon as the cluster version allows that.</summary>
    public bool HasKeys { get; init; }

    /// <summary>Whether half of the requests come from MQTT connections, as soon as the cluster version allows that.</summary>
    public bool HasMqtt { get; init; }

    /// <summary>Whether messages come from another cluster, and leave for it.</summary>
    public bool HasImports { get; init; }

    /// <summary>Whether an operator makes mistakes and undoes them, as soon as the cluster version allows that.</summary>
    public bool HasUndo { get; init; }

    /// <summary>Keeps the receipts of the last entry, to settle them late.</summary>
    public void RememberReceipts()
    {
        _receipts.AddRange(
            model.Results.Deliveries.Select(delivery =>
                (delivery.Queue, new Receipt(delivery.Message.Position, delivery.Message.DeliveryCount))));
        model.Results.Deliveries.Clear();
    }

    /// <summary>The next request of a run, encoded.</summary>
    public byte[] Next(uint run)
    {
        _run = run;
        if (_withKeys.Count > 0 && random.OneIn(12))
        {
            return _withKeys[random.Next(Math.Max(0, _withKeys.Count - 4), _withKeys.Count)];
        }

        IOperation operation = NextOperation();
        bool isRare = operation is DeleteVirtualHost or PauseQueue or MuteWarnings or RemoveSession;
        bool hasKey = OperationTraits.Of(operation.Kind).MayHaveKey && (isRare || random.OneIn(5));
        uint? epoch = operation is Publish or Settle && !hasKey && random.OneIn(10) ? (uint)random.Next(3) : null;
        uint fence = epoch is null ? 0 : (uint)random.Next(operation is Settle ? 1 : 0, 4);
        byte[] request =
            Request.Encode(operation, hasKey ? Encoding.UTF8.GetBytes($"k{random.Next(5)}") : default, epoch, fence);
        _withKeys.AddRange(hasKey ? [request] : []);
        return request;
    }

    public EngineLimits SmallLimits() => new()
    {
        MaxQueues = random.Next(1, 5),
        MaxConsumers = random.OneIn(4) ? 12 : random.Next(1, 6),
        MaxMessageBytes = random.OneIn(3) ? random.Next(6, 30) : 1_000,
        MaxKeys = random.Next(1, 6),
        IdempotencyKeyWindowMs = random.Next(100),
        WorkPerRequest = random.Next(0, 11),
        WorkPerMessage = random.Next(3),
        WorkPerAdvance = random.Next(2, 11),
        WorkPerTurn = random.Next(1, 5),
        MaxMessagesPerPurge = random.Next(1, 5),
        MaxMessages = random.OneIn(3) ? random.Next(1, 8) : random.OneIn(3) ? 10 : 1_000,
        MaxBytes = random.OneIn(3) ? random.Next(10, 100) : 1_000_000,
        MaxExchanges = random.Next(1, 4),
        MaxBindings = random.Next(2, 9),
        MaxOffsets = 1,
        MaxPolicies = random.Next(1, 4),
        MaxMemoryBytes = random.OneIn(3) ? random.Next(14_000, 26_000) : EngineLimits.Highest,
        MaxWorkPerRequest = random.OneIn(6) ? random.Next(50, topology.HasCircle ? 60 : 150) : 1_000_000,
        MaxWorkPerEntry = random.OneIn(3) ? random.Next(1, 400) : 1_000_000,
    };

    /// <summary>Headers for the dead letters that wait for headers, and for some others; null if no dead letter waits.</summary>
    public DeadLetterHeaders[]? NextHeaders() => !model.Queues.Exists(queue => queue.NextDeadLetterMs == long.MaxValue) ? null :
    [
        .. model.Queues.SelectMany(
            queue => queue.HeldBy(Holder.DeadLetter).Take(20).Where(_ => !random.OneIn(10)),
            (queue, letter) => new DeadLetterHeaders(queue.Id, letter.Position, topology.NextProperties())),
    ];

    private IOperation NextOperation()
    {
        QueueName queue = HasMqtt && random.OneIn(8) ? _mqtt.NextQueue() : topology.NextQueue();
        if (HasUndo && model.Features.HasTrash && model.Queues.Count > 0 && random.OneIn(4))
        {
            return NextMistakeOrUndo(random.OneIn(2) ? queue : model.Queues.MaxBy(each => each.Messages.Count)!.Name);
        }

        if (HasImports && model.Features.MigratesEverything && random.OneIn(4))
        {
            return _moves.Next(queue, HasMqtt, name => NextExported(name, isReady: !random.OneIn(5)));
        }

        if (HasMqtt && random.OneIn(2))
        {
            return _mqtt.Next(_run, NewConsumer(), NextPublish(queue));
        }

        if (HasImports && random.OneIn(5))
        {
            return NextImportOrRemoval(model.Queues.Count == 0 || random.OneIn(6) ? queue : random.Pick(model.Queues).Name);
        }

        if (model.Queues.Find(each => each.Settings.AutoDelete && each.Consumers is [{ IsActive: true }]) is { } used
            && random.OneIn(10))
        {
            return NextOfReconnect(used);
        }

        uint session = (uint)random.Next(3);
        if (model.Queues.TrueForAll(each => each.Name.IsOfExchange) || random.OneIn(25))
        {
            var declare = new DeclareQueue(queue, topology.NextSettings(queue), random.OneIn(6) ? session : 0);
            return topology.WithArguments(declare with { MustBeNew = random.OneIn(9) });
        }

        if ((topology.HasExchanges || topology.HasPolicies) && random.OneIn(model.Exchanges.Bindings.Count < 3 ? 4 : 12))
        {
            return topology.NextChange(session);
        }

        if (model.Exchanges.VirtualHosts.Find(host => host.IsDeleted) is { IsDeleted: true } deleted && random.OneIn(2))
        {
            return new CreateVirtualHost(deleted.Name);
        }

        if (topology.HasDelays && random.OneIn(25) && model.Queues.Find(each => each.Name.IsOfExchange) is { } delayQueue)
        {
            return NextIntervention(delayQueue.Name);
        }

        // Equal messages are due together, so they have the same id, and can spend the budget of an entry.
        if (topology.HasDelays && random.OneIn(8))
        {
            Publish publish = NextPublish(queue) with { MayBePartial = false, DelayMs = random.Next(1, 20) };
            return new Transaction([], [publish, publish, publish]);
        }

        if (topology.HasStream && random.OneIn(6))
        {
            return NextStreamOperation(random.OneIn(5) ? queue : QueueName.Of("b", queue.VirtualHost));
        }

        if (topology.HasCircle && random.OneIn(3))
        {
            return random.OneIn(2) ? NextReceive(queue, session) : NextSettle();
        }

        if (HasPools && random.OneIn(8))
        {
            return random.OneIn(2) ? NextSubscribe(queue, session)
                : new SharePrefetch(NextPool(), random.Next(4)) { Consumer = random.OneIn(2) ? PickConsumer() : 0 };
        }

        return random.Next(HasLongQueues ? 90 : 48) switch
        {
            < 14 => NextPublish(queue),
            < 19 => NextReceive(queue, session),
            < 31 => NextSettle(),
            < 34 => NextTransaction(),
            < 37 => NextSubscribe(queue, session),
            37 => new SetPrefetch(PickConsumer(), random.Next(4)) { Mode = WithCredit((PrefetchMode)random.Next(3)) },
            38 => new Cancel(PickConsumer(), random.OneIn(2)),
            39 => new EndSession((uint)random.Next(1, 3)) { HasBroken = model.NowMs % 3 != 0 },
            40 when model.NowMs % 8 == 0 => new ReportLostResults(IdOf(queue), 1),
            40 => new PurgeQueue(queue, session)
            {
                QueueId = IdOf(queue),
                Below = (ulong)random.Next(10),
                IncludesParked = random.OneIn(2),
            },
            41 => NextIntervention(queue),
            < 44 => NextRedrive(queue, session),
            44 or 45 => new ChangeQueue(queue, topology.NextChanges(oneIn: 2), session)
            {
                Removed = [.. topology.NextChanges(oneIn: 6).Values.Select(each => each.Row.Setting)],
            },
            46 when random.OneIn(2) => new DeleteQueue(queue, session)
            {
                IfUnused = random.OneIn(3),
                IfEmpty = random.OneIn(3),
                IgnoresDelivered = random.OneIn(2),
            },
            47 when random.OneIn(8) => new ChangeLimits(NextLimitChanges()),
            47 when topology.HasVirtualHosts => NextHostLimits(),
            46 when topology.HasVirtualHosts => topology.NextHostChange(),
            _ => NextPublish(queue),
        };
    }

    /// <summary>The only consumer of a queue has reconnected. Its declaration comes before the end of its old session.</summary>
    private static IOperation NextOfReconnect(ModelQueue queue) => queue.KeptUntilMs == 0
        ? new DeclareQueue(queue.Name, queue.Layers.Declaration)
        : new EndSession(Math.Max(1, (uint)queue.Consumers[0].Session)) { HasBroken = true };

    private IOperation NextMistakeOrUndo(QueueName queue)
    {
        if (model.Trash.Entries.Count == 0 || random.OneIn(2))
        {
            return NextMistake(queue);
        }

        ModelTrashEntry entry = model.Trash.Entries.FindLast(each => each.Messages.Count > 0 && !random.OneIn(3))
            ?? random.Pick(model.Trash.Entries);
        QueueName source = random.OneIn(30) ? queue : entry.Name;
        if (entry.DeletedHost is not null && random.OneIn(2))
        {
            return new CreateVirtualHost(new Utf8Text(source.Utf8));
        }

        return random.Next(12) switch
        {
            0 => random.OneIn(5) ? EraseTrash.AllOf(queue.VirtualHost) : new EraseTrash(entry.Id, source) { IfEmpty = true },
            1 when random.OneIn(2) => new EraseTrash(entry.Id, source),
            < 8 when model.Find(source) is null && !source.IsOfExchange && entry.Source.Role == QueueRole.Ordinary =>
                new DeclareQueue(source, entry.Source.Layers.Declaration),
            2 => new ChangeQueue(source with { IsOfExchange = false }, new SettingChanges().Set(QueueSetting.MaxMessages, null)),
            _ => new RestoreTrash(entry.Id, source, random.OneIn(4) ? new Utf8Text(queue.Utf8) : default)
            {
                RenewsExpired = random.OneIn(3),
            },
        };
    }

    private IOperation NextMistake(QueueName queue) => random.Next(14) switch
    {
        0 => new ChangeLimits(new LimitChanges().Set(EngineLimit.TrashMs, random.Pick(0, 20, 100_000, 100_000))),
        1 => new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxTrashBytes, random.Pick(0, 2_000, 4_000, 100_000))),
        _ when queue.IsOfExchange => NextIntervention(queue),
        < 4 => new DeleteQueue(queue) { IsPermanent = random.OneIn(6) },
        < 7 => new ChangeQueue(queue, new SettingChanges().Set(QueueSetting.MaxMessages, random.Next(3))
            .Set(QueueSetting.Overflow, (long)QueueOverflow.DropOldest)),
        7 => new ChangeQueue(queue, new SettingChanges().Set(random.Pick(QueueSetting.TimeToLiveMs, QueueSetting.MaxParked), 1)),
        8 => NextIntervention(queue),
        _ => new PurgeQueue(queue)
        {
            Below = random.OneIn(2) ? model.Trash.Entries.FindLast(entry => entry.IsOpen)?.Below ?? 0 : 0,
            IncludesParked = !random.OneIn(4),
            IsPermanent = random.OneIn(10),
        },
    };

    private IOperation NextImportOrRemoval(QueueName queue)
    {
        queue = random.OneIn(2) ? model.Queues.Find(each => each.Settings.IsStream)?.Name ?? queue : queue;
        queue = random.OneIn(8) ? MqttQueues.RetainedOf(queue.VirtualHost) : queue;
        ModelQueue? found = model.Find(queue);
        if (random.OneIn(3))
        {
            IEnumerable<ModelMessage> some = found?.Messages.Where(_ => random.OneIn(2)).Take(5) ?? [];
            return new RemoveExported(queue, [.. some.Select(each => new MessageHandle(IdOf(queue), each.Position))]);
        }

        var bookmark = Utf8Text.Of(random.Pick("b", "b", "b", "c"));
        long next = found?.Offsets.GetValueOrDefault(bookmark) ?? 0;
        long first = Math.Max(0, next + random.Next(-1, 3));
        if (random.OneIn(10) && first > 0)
        {
            return new ImportMessages(queue, []) { Bookmark = bookmark, NextOffset = first };
        }

        bool isReady = found?.Settings.IsStream == true || queue == MqttQueues.RetainedOf(queue.VirtualHost);
        int step = random.Next(1, 3);
        ExportedMessage[] messages = [.. Enumerable.Range(0, random.Next(1, isReady ? 9 : 4))
            .Select(i => NextExported(queue, isReady) with { Offset = first + (i * step) })];
        return new ImportMessages(queue, messages) { Bookmark = random.OneIn(20) ? default : bookmark };
    }

    private ExportedMessage NextExported(QueueName queue, bool isReady)
    {
        MessageState state = isReady != random.OneIn(20) ? MessageState.Ready
            : random.Pick(MessageState.Delayed, MessageState.Delayed, MessageState.Parked);
        Publish publish = NextPublishWithoutKey(queue);
        MessageContent content = !isReady ? publish.Content
            : MqttRequests.Message(random.Pick("a", "a/b"), random.Pick("m", "m", "")).Content;
        var origin = Origin.Of(new(content.Exchange), new(content.RoutingKey), lastValue: new(_mqtt.NextKey()));
        return new ExportedMessage(content, state)
        {
            DelayMs = state == MessageState.Delayed ? random.Next(30) : 0,
            PublishedDateMs = random.OneIn(3) ? null : model.Calendar.DateOf(model.NowMs + random.Next(-30, 5)),
            TimeToLiveMs = publish.TimeToLiveMs + 1,
            Priority = publish.Priority,
            Failures = queue.IsOfExchange && !random.OneIn(10) ? 0 : random.Next(3),
            IsRedelivered = random.OneIn(queue.IsOfExchange ? 10 : 2),
            Reason = state == MessageState.Parked ? random.Pick(Enum.GetValues<DeathReason>()) : null,
            Group = random.OneIn(2) ? GroupMember.Of(MessageGroup.IdOf("g"u8.ToArray()), random.OneIn(2)) : null,
            Origin = queue.IsOfExchange && !random.OneIn(20) ? origin.Delayed() : random.OneIn(2) ? origin : null,
        };
    }

    private IOperation NextStreamOperation(QueueName queue) => random.Next(12) switch
    {
        < 6 when model.Find(queue) is null => new DeclareQueue(queue, topology.NextSettings(queue)),
        6 => new ChangeVirtualHostLimits(queue.VirtualHost, ResourceLimits.None.With(Resource.Offsets, random.Next(5))),
        _ => new StoreOffset(queue, Utf8Text.Of(random.Pick("r", "s", "t")), random.OneIn(5) ? null : random.Next(4))
        {
            QueueId = IdOf(queue),
        },
    };

    private Publish NextPublish(QueueName queue) => HasKeys && !random.OneIn(3)
        ? NextPublishWithoutKey(queue) with { Key = _mqtt.NextKey(), Cancels = random.OneIn(6) }
        : NextPublishWithoutKey(queue);

    private Publish NextPublishWithoutKey(QueueName queue)
    {
        bool isForQueue = !topology.HasExchanges || random.OneIn(3);
        byte[] body = Encoding.UTF8.GetBytes($"m{++_lastBody}" + new string('.', random.Next(4)));
        FieldTable headers = random.OneIn(3) ? topology.NextHeaders() : default;
        MessageContent content = isForQueue ? MessageContent.For(queue, body)
            : new MessageContent(topology.NextExchange().Bytes, topology.NextRoutingKey().Bytes, body)
            {
                Properties = random.OneIn(50) ? new byte[] { 0x20, 0, 0, 0, 0, 9, 1 }
                    : new MessageProperties { Headers = headers.IsEmpty ? null : headers }.Encode(),
            };
        if (topology.HasHashes && random.OneIn(2))
        {
            content = content with { Properties = topology.NextHashedProperties() };
        }

        if (topology.HasGroups && !random.OneIn(5))
        {
            object group = random.OneIn(30) ? random.Pick<object>(7L, "") : random.Pick("g", "g", "a");
            headers = FieldTable.Join([.. headers, .. FieldTable.Of([new(MessageGroup.Header, group)])]);
            content = content with { Properties = new MessageProperties { ContentType = "t", Headers = headers }.Encode() };
        }

        if (topology.HasDelays && random.OneIn(2))
        {
            headers = FieldTable.Join([.. headers, .. topology.NextDelay()]);
            content = content with { Properties = new MessageProperties { Headers = headers }.Encode() };
        }

        bool hasMoreKeys = random.OneIn(6);
        return new Publish(hasMoreKeys ? content with { Properties = topology.NextProperties() } : content)
        {
            HasMoreKeys = hasMoreKeys,
            MayBePartial = !random.OneIn(3),
            VirtualHost = isForQueue ? queue.VirtualHost : topology.NextVirtualHost(),
            Priority = random.OneIn(3) ? (byte)random.Pick(0, 1, 2, 3, 4, 5, 31, 200, 255) : null,
            IsStrict = random.OneIn(3),
            TimeToLiveMs = random.OneIn(5) ? random.Next(20) : null,
            DelayMs = random.OneIn(5) ? random.Next(30) : 0,
            DeliveryTimeMs = model.Index % 9 == 0
                ? model.Calendar.DateOf(model.NowMs) + (long)(model.Index % 40) - 10 : 0,
            Id = random.OneIn(3) ? Encoding.UTF8.GetBytes($"i{random.Next(4)}") : default,
            MustRoute = random.OneIn(4),
        };
    }

    private Receive NextReceive(QueueName queue, uint session)
    {
        if (topology.HasGroups && random.OneIn(8))
        {
            return new Receive(queue, random.Next(1, 5), 0) { RemoveAtDeadline = true };
        }

        uint consumer = random.OneIn(3) ? NewConsumer() : 0;
        bool hasDeadline = consumer == 0 || random.OneIn(2);
        return new Receive(queue, random.Next(1, 5), hasDeadline ? random.Next(1, 40) : 0)
        {
            MaxBytes = random.OneIn(3) ? random.Next(30) : 0,
            RemoveAtDeadline = hasDeadline && random.OneIn(5),
            Consumer = consumer,
            User = consumer == 0 ? 0 : (ulong)random.Next(3),
            Session = session,
        };
    }

    private PrefetchMode MeteredOrCredit =>
        model.Index % 2 == 0 ? PrefetchMode.Credit : PrefetchMode.Metered;

    private PrefetchMode WithCredit(PrefetchMode mode) => mode switch
    {
        not PrefetchMode.More when model.Index % 3 == 0 => PrefetchMode.Drain,
        PrefetchMode.Metered => MeteredOrCredit,
        _ => mode,
    };

    /// <summary>Three names with sizes up to half of the limit, so that notes replace and evict each other.</summary>
    private FieldTable NextNotes(SettleOutcome outcome) =>
        !MessageNotes.AreAllowedWith(outcome) || model.Index % 2 == 0 ? default
            : FieldTable.Of([new($"x-{model.Index % 3}", new string('n', (int)(model.Index % 5) * 130)), new("x-same", 1L)]);

    private uint NextPool() => random.OneIn(5) ? 2U : 1U;

    private Subscribe NextSubscribe(QueueName queue, uint session) => new(queue, NewConsumer(), session, random.Next(5))
    {
        Pool = HasPools && !random.OneIn(4) ? NextPool() : 0,
        PoolLimit = HasPools ? random.Next(1, 3) : 0,
        AutoAck = HasPools && random.OneIn(6),
        Priority = random.Next(2) * (random.OneIn(4) ? long.MinValue : 1),
        Mode = random.OneIn(4) ? MeteredOrCredit : PrefetchMode.Held,
        User = (ulong)random.Next(3),
        Exclusive = random.OneIn(15),
    };

    private Settle NextSettle()
    {
        // Mostly messages that somebody holds, but also old receipts.
        (uint Queue, Receipt Receipt)[] held = [.. model.Queues.SelectMany(
            queue => queue.Messages.Where(message => !Holder.IsQueue(message.Holder)),
            (queue, message) => (queue.Id, new Receipt(message.Position, Math.Max(1, message.DeliveryCount))))];
        IReadOnlyList<(uint Queue, Receipt Receipt)> receipts = held.Length > 0 && !random.OneIn(4) ? held : _receipts;
        if (receipts.Count == 0)
        {
            return new Settle(1, SettleOutcome.Accept, ReceiptList.Of(new Receipt(5, 1)));
        }

        (uint queue, Receipt receipt) = receipts[random.Next(Math.Max(0, receipts.Count - 12), receipts.Count)];
        Receipt[] others = [.. receipts.TakeLast(6)
            .Where(other => other.Queue == queue && random.OneIn(4)).Select(other => other.Receipt)];
        receipt = random.OneIn(30) ? receipt with { DeliveryCount = receipt.DeliveryCount + 1 } : receipt;
        SettleOutcome outcome = topology.HasCircle && random.OneIn(2) ? random.Pick(SettleOutcome.Reject, SettleOutcome.Fail)
            : random.Pick([.. Enum.GetValues<SettleOutcome>().Where(each => each < SettleOutcome.Continue)]);
        long? delay = outcome switch
        {
            SettleOutcome.Extend => random.Next(1, 40),
            SettleOutcome.Release or SettleOutcome.Fail when random.OneIn(2) => random.Next(20),
            _ => null,
        };
        others = outcome == SettleOutcome.PassOn ? [] : others;
        if (outcome is SettleOutcome.Extend or SettleOutcome.Skip && model.Features.ContinuesGroups && topology.HasGroups)
        {
            outcome = model.NowMs % 3 == 0 ? SettleOutcome.Recall : SettleOutcome.Continue;
            delay = null;
        }

        return new Settle(random.OneIn(50) ? 99 : queue, outcome, ReceiptList.Of([receipt, .. others]))
        {
            DelayMs = delay,
            Notes = NextNotes(outcome),
            IsOfReceive = receipt.Position % 7 == 0,
        };
    }

    private Transaction NextTransaction()
    {
        Settle[] settles = [.. Enumerable.Range(0, random.Next(3)).Select(_ => NextSettle())];
        Publish[] publishes = [.. Enumerable.Range(0, random.Next(4)).Select(_ => NextPublish(topology.NextQueue()))];
        bool usesHeadroom = model.Features.HasHeadroom && model.NowMs % 2 == 1;
        bool isPipelined = usesHeadroom && model.NowMs % 4 == 1;
        return new(settles, isPipelined ? publishes : [.. publishes.Select(publish => publish with { MayBePartial = false })])
        {
            SkipsDeletedQueues = random.OneIn(2),
            UsesHeadroom = usesHeadroom,
            IsPipelined = isPipelined,
        };
    }

    /// <summary>Most pauses end soon, so that the other rules are still reached.</summary>
    private IOperation NextIntervention(QueueName queue)
    {
        ModelQueue? found = model.Find(queue);
        if (random.OneIn(found?.IsPaused == true ? 2 : 10))
        {
            return new PauseQueue(queue, found?.IsPaused != true);
        }

        if (!queue.IsOfExchange && random.OneIn(8))
        {
            return new MuteWarnings(queue, (uint)random.Next(8), IsMuted: random.OneIn(2));
        }

        ulong position = found?.Messages.Count > 0 ? random.Pick(found.Messages).Position : 0;
        QueueName target = found is null ? queue : random.Pick(model.Queues).Name;
        var handle = new MessageHandle(random.OneIn(10) ? 1 : found?.Id ?? 0, position);
        return new ChangeMessage(queue, handle, (MessageAction)random.Next(3), new Utf8Text(target.Utf8));
    }

    /// <summary>Parked messages return to their places, or dead letters to the queues they came from.</summary>
    private RedriveQueue NextRedrive(QueueName queue, uint session)
    {
        bool toSource = random.OneIn(2);
        IReadOnlyList<ModelMessage> messages = model.Find(queue)?.Messages ?? [];
        return new RedriveQueue(queue, session)
        {
            QueueId = IdOf(queue),
            Below = (ulong)random.Next(10),
            ToSource = toSource,
            From = toSource && messages.Count > 0 && random.OneIn(3) ? random.Pick(messages).Position : 0,
        };
    }

    private LimitChanges NextLimitChanges()
    {
        EngineLimits limits = HasSmallLimits ? SmallLimits() : EngineLimits.Default;
        var changes = new LimitChanges();
        foreach (EngineLimit limit in Enum.GetValues<EngineLimit>()[1..(int)EngineLimit.RetryJitterPercent]
            .Where(_ => random.OneIn(2)))
        {
            changes.Set(limit, limits[limit]);
        }

        return changes;
    }

    private ChangeVirtualHostLimits NextHostLimits() => new(
        topology.NextVirtualHost(),
        ResourceRow.All.Where(_ => random.OneIn(2)).Aggregate(ResourceLimits.None, (changes, row) => changes.With(
            row.Resource, random.OneIn(3) ? random.Next(row.Resource == Resource.Bytes ? 60 : 4) : null)));

    private uint IdOf(QueueName queue) => random.OneIn(3) ? model.Find(queue)?.Id ?? 1 : 0;

    private uint NewConsumer() => random.OneIn(15) ? PickConsumer() : ++_lastConsumer;

    private uint PickConsumer()
    {
        uint[] numbers = [.. model.Queues.SelectMany(queue => queue.Consumers)
            .Where(consumer => Holder.RunOf(consumer.Id) == _run).Select(consumer => (uint)consumer.Id)];
        return numbers.Length == 0 ? ++_lastConsumer : random.Pick(numbers);
    }
}
