using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Streams;
using RaftMQ.Queues.Trash;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Simulator.Search;

/// <summary>Turns steps into the requests of one virtual host. Any sequence is valid; the engine may refuse requests.</summary>
internal sealed class Tenant
{
    public const uint VirtualHost = 1;

    private const int MaxHops = 32;
    private const long HourMs = 3_600_000;

    private readonly MeasuredEngine _engine;
    private readonly Family[] _families;

    /// <summary>For each kind of step, the operations that remove what it has added.</summary>
    private readonly SortedDictionary<StepKind, List<IOperation>> _removals = [];
    private int _nextId = 1;

    public Tenant(MeasuredEngine engine)
    {
        _engine = engine;
        _families = [.. Enumerable.Range(0, Step.Families).Select(number => new Family(Utf8Text.Of($"family{number}")))];
        engine.Send([Request.Encode(new CreateVirtualHost(Utf8Text.Of("tenant")))]);
        engine.Send(_families.Select(family => Request.Encode(Fanout(family.Fanout))));
    }

    public void Execute(Step step)
    {
        Family family = _families[step.Family];
        if (family.Queues.Count == 0 && step.Kind != StepKind.DeclareQueues)
        {
            Features withoutLimits = step.Features & ~(Features.LengthLimit | Features.Refusals);
            Execute(step with { Kind = StepKind.DeclareQueues, Count = 1, Features = withoutLimits });
        }

        if (step.Kind == StepKind.Wait)
        {
            _engine.Wait(step.Count * 1_000L);
        }
        else if (step.Kind == StepKind.Capture)
        {
            _engine.Capture();
        }
        else if (step.Kind == StepKind.Restore)
        {
            Restore(step, family);
        }
        else
        {
            bool hasKeys = step is { Kind: StepKind.Publish or StepKind.Receive } && step.Has(Features.RequestKeys);
            _engine.Send(OperationsOf(step, family).Select(operation =>
                Request.Encode(operation, hasKeys ? BitConverter.GetBytes(_nextId++) : default)));
        }
    }

    /// <summary>Sends the requests one by one, as a node does. A deleted queue is declared first, and bound last.</summary>
    private void Restore(Step step, Family family)
    {
        TrashInfo[] entries = [.. _engine.Engine.TrashOf(VirtualHost).Where(entry => entry.State == TrashState.Kept)];
        if (entries.Length == 0)
        {
            return;
        }

        TrashInfo entry = entries[step.Variant % entries.Length];
        QueueName source = entry.Removal.Queue;
        Utf8Text target = step.Variant % 5 == 0 ? new Utf8Text(family.QueueOf(step.Variant).Utf8) : default;
        var restore = new RestoreTrash(entry.Id, source, target) { RenewsExpired = step.Has(Features.TimeToLive) };
        IEnumerable<IOperation> declaration = source.IsOfExchange ? []
            : [new DeclareQueue(source, entry.Layers!.Declaration) { Overrides = entry.Layers.Overrides }];
        IEnumerable<IOperation> bindings =
            entry.Bindings.Select(IOperation (each) => new Bind(VirtualHost, each.Exchange, each.Target, each.RoutingKey));
        foreach (IOperation operation in declaration.Concat(Enumerable.Repeat<IOperation>(restore, step.Count)).Concat(bindings))
        {
            byte[] request = Request.Encode(operation);
            _engine.Send([_engine.Engine.Features.SparesRoom ? Request.AsPartOfRestore(request) : request]);
        }
    }

    private IEnumerable<IOperation> OperationsOf(Step step, Family family)
    {
        // Each step has ids of its own, so that a second step adds objects.
        IEnumerable<int> keys = step.Keys(step.Count);
        int first = _nextId;
        _nextId += step.Count;
        return step.Kind switch
        {
            StepKind.DeclareQueues => keys.SelectMany(key => DeclareQueue(step, family, Name(step, first + key))),
            StepKind.DeclareExchanges => keys.Select(key => DeclareExchange(step, Name(step, first + key))),
            StepKind.PrependExchange => PrependExchange(step, family, Name(step, first)),
            StepKind.PrependDeadLetterChain => keys.Take(1 + ((step.Count - 1) % MaxHops))
                .SelectMany(key => PrependHop(family, Name(step, first + key))),
            StepKind.Bind => keys.Select(key => Bind(step, family, first + key)),
            StepKind.SetPolicies => keys.Select(key => SetPolicy(step, family, first + key)).OfType<IOperation>(),
            StepKind.Subscribe => keys.Select(key => Subscribe(step, family, first + key)),
            StepKind.StoreOffsets => keys.Select(key => StoreOffset(step, family, first + key)),
            StepKind.Publish => Publish(step, family, first),
            StepKind.Receive => keys.Select(IOperation (key) =>
                new Receive(family.QueueOf(key), Math.Min(step.Width, Receive.HighestMaxMessages), HourMs + (key * 1_000L))),
            StepKind.Settle =>
                TakeSome(step, _engine.Deliveries).Select((delivery, place) => Settle(step, family, delivery, place)),
            StepKind.Remove => TakeSome(step, _removals.Values.ElementAt(step.Variant % _removals.Count)),
            StepKind.Purge => keys.Select(IOperation (key) =>
                step.Variant % 2 == 0 ? new PurgeQueue(family.QueueOf(key)) : new RedriveQueue(family.QueueOf(key))),
            StepKind.Limit => [Limit(step)],
            StepKind.ShrinkBlocks => [ShrinkBlocks(step)],
            _ => throw new InvalidOperationException($"{step.Kind} has no operations"),
        };
    }

    /// <summary>With 75 %, the trash is at the end of its room, except for a few bytes.</summary>
    private ChangeLimits Limit(Step step)
    {
        long bytes = (_engine.Engine.MemoryBytesWithTrash + 16 + (step.Variant % 4 * step.Variant * 8)) * 100;
        long limit = Math.Min(bytes / Math.Max(1, step.Percent), MeasuredEngine.MaxMemoryBytes);
        return new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, limit));
    }

    /// <summary>With fewer than 8 positions, one message with its history could exceed the prepayment of its queue.</summary>
    private static ChangeLimits ShrinkBlocks(Step step)
    {
        int positions = Math.Clamp(step.Width, 8, EngineLimits.Default.BlockPositions);
        return new ChangeLimits(
            new LimitChanges().Set(EngineLimit.BlockPositions, positions).Set(EngineLimit.MaxMessagesPerPurge, 15 * positions));
    }

    private IOperation[] DeclareQueue(Step step, Family family, Utf8Text name)
    {
        var queue = new QueueName(name.Bytes, VirtualHost);
        QueueType type = Pick<QueueType>(step.Variant);
        var overrides = SettingChanges.To(QueueDeclaration.WithPresets(type).Settings with
        {
            MaxPriority = step.Has(Features.Priority) ? byte.MaxValue : 0,
            TimeToLiveMs = step.Has(Features.TimeToLive) ? HourMs : null,
            MaxPerGroup = step.Has(Features.Groups) ? step.Width : 0,
            DeduplicationWindowMs = step.Has(Features.Deduplication) ? HourMs : 0,
            MaxMessages = step.Has(Features.Refusals) ? 0 : step.Has(Features.LengthLimit) ? step.Width : null,
            Overflow = Pick<QueueOverflow>(step.Variant / 3),
            DeadLetterStrategy = Pick<DeadLetterStrategy>(step.Variant / 9),
            DeadLetters = step.Has(Features.DeadLetters) ? new(_families[(step.Family + 1) % Step.Families].Entry, null) : null,
        });
        QueueDeclaration declaration = step.Has(Features.Fields)
            ? new QueueDeclaration(type, FieldsOf(step), durable: true, autoDelete: false)
            : QueueDeclaration.WithPresets(type);
        family.Queues.Add(queue);
        return
        [
            Removable(step, new DeclareQueue(queue, declaration) { Overrides = overrides }, new DeleteQueue(queue)),
            new Bind(VirtualHost, family.Fanout, name, default),
        ];
    }

    private IOperation DeclareExchange(Step step, Utf8Text name)
    {
        var settings = new ExchangeSettings(Pick<ExchangeType>(step.Variant))
        {
            IsDelayed = step.Has(Features.Delay),
            Arguments = FieldsOf(step),
        };
        return Removable(step, new DeclareExchange(VirtualHost, name, settings), new DeleteExchange(VirtualHost, name));
    }

    private IOperation[] PrependExchange(Step step, Family family, Utf8Text name)
    {
        // The key matches all messages in a topic exchange, and is a weight in a consistent-hash exchange.
        var routingKey = Utf8Text.Of(Pick<ExchangeType>(step.Variant) == ExchangeType.Topic ? "#" : "1");
        var bind = new Bind(VirtualHost, name, family.Entry, routingKey)
        {
            ToExchange = true,
            Arguments = step.Has(Features.LargeHeaders) ? FieldTable.Of([new("large", null)]) : default,
        };
        family.Entry = name;
        return [DeclareExchange(step, name), bind];
    }

    private static IOperation[] PrependHop(Family family, Utf8Text name)
    {
        QueueSettings settings = QueueSettings.Default with { TimeToLiveMs = 0, DeadLetters = new(family.Entry, null) };
        family.Entry = name;
        return
        [
            Fanout(name), new DeclareQueue(new QueueName(name.Bytes, VirtualHost), settings),
            new Bind(VirtualHost, name, name, default),
        ];
    }

    private IOperation Bind(Step step, Family family, int id)
    {
        var bind = new Bind(VirtualHost, family.Entry, new Utf8Text(family.QueueOf(id).Utf8), RoutingKey(step, id))
        {
            Arguments = FieldsOf(step),
        };
        return Removable(step, bind, bind with { Removes = true });
    }

    /// <returns>Null if the pattern is too large.</returns>
    private IOperation? SetPolicy(Step step, Family family, int id)
    {
        string pattern = step.Has(Features.Patterns) ? $"^[0-9]*(x|.){{{step.Variant % 100}}}" : $"^{family.QueueOf(id)}$";
        Policy? policy = new Policy(VirtualHost, Name(step, id), Utf8Text.Of(pattern), id, PolicyScope.All)
            .Define(FieldTable.Of([new("max-length", (long)step.Width)]), out _);
        return policy is null ? null : Removable(step, new SetPolicy(policy), new DeletePolicy(VirtualHost, policy.Name));
    }

    private IOperation Subscribe(Step step, Family family, int id)
    {
        var subscribe = new Subscribe(family.QueueOf(id), (uint)id, Session: (uint)id, Prefetch: step.Width - 1)
        {
            Priority = step.Has(Features.Priority) ? id : 0,
        };
        return Removable(step, subscribe, new Cancel((uint)id, ReturnHeld: step.Variant % 2 == 0));
    }

    private IOperation StoreOffset(Step step, Family family, int id)
    {
        var store = new StoreOffset(family.QueueOf(id), Name(step, id), 0);
        return Removable(step, store, store with { Offset = null });
    }

    private static IEnumerable<IOperation> Publish(Step step, Family family, int first)
    {
        FieldTable fields = step.Has(Features.LargeHeaders)
            ? FieldTable.Join([.. FieldsOf(step), .. FieldTable.Of([new("large", new string('x', 16 * step.Width))])])
            : FieldsOf(step);
        byte[] properties = fields.IsEmpty ? [] : new MessageProperties { Headers = fields }.Encode();
        IEnumerable<Publish> publishes = step.Keys(step.Count).Select(key => new Publish(
            new MessageContent(family.Entry.Bytes, KeyOfMessage(key).Bytes, default)
            {
                Properties = step.Has(Features.Groups) ? GroupOf(key / step.Width) : properties,
            })
        {
            VirtualHost = VirtualHost,
            MayBePartial = step.Has(Features.Refusals) && !step.Has(Features.Transactions),
            DelayMs = step.Has(Features.Delay) ? HourMs + (key * 1_000L) : 0,
            Priority = step.Has(Features.Priority) ? (byte)key : null,
            TimeToLiveMs = step.Has(Features.TimeToLive) ? HourMs + (key * 1_000L) : null,
            Id = step.Has(Features.Deduplication) ? Name(step, first + key).Bytes : default,
            Key = step.Has(Features.ReplaceKeys) ? new MessageKey(Name(step, first + key), User: 1) : default,
        });
        return step.Has(Features.Transactions)
            ? publishes.Chunk(step.Width).Select(IOperation (all) => new Transaction([], all))
            : publishes.Cast<IOperation>();

        Utf8Text KeyOfMessage(int key) => step.Has(Features.Marks) ? Utf8Text.Of(Marks.Of(first + key))
            : RoutingKey(step, step.Has(Features.DistinctRoutingKeys) ? key : 1);

        static byte[] GroupOf(int id) =>
            new MessageProperties { Headers = FieldTable.Of([new(MessageGroup.Header, $"{id}")]) }.Encode();
    }

    private IOperation Settle(Step step, Family family, Delivery delivery, int place)
    {
        SettleOutcome outcome = step.Variant % 2 == 0 ? SettleOutcome.Accept : Pick<SettleOutcome>(step.Variant / 2);
        bool hasDelay = outcome == SettleOutcome.Extend
            || (step.Has(Features.Delay) && outcome is SettleOutcome.Release or SettleOutcome.Fail);
        bool hasNotes = step.Has(Features.Marks) && outcome is SettleOutcome.Fail or SettleOutcome.Reject;
        var receipt = new Receipt(delivery.Position, delivery.Message.DeliveryCount);
        var settle = new Settle(delivery.Queue, outcome, ReceiptList.Of(receipt))
        {
            DelayMs = hasDelay ? HourMs + (place * 1_000L) : null,
            Notes = hasNotes ? FieldTable.Of([new("x-why", Marks.Of(_nextId++))]) : default,
        };
        if (!step.Has(Features.Transactions) || outcome != SettleOutcome.Accept)
        {
            return settle;
        }

        // A worker stores its result together with the acknowledgement.
        var result = new Publish(MessageContent.For(family.QueueOf(step.Variant), default)) { VirtualHost = VirtualHost };
        return new Transaction([settle], [result]);
    }

    private IOperation Removable(Step step, IOperation operation, IOperation removal)
    {
        _removals.TryAdd(step.Kind, []);
        _removals[step.Kind].Add(removal);
        return operation;
    }

    /// <summary>Takes <see cref="Step.Percent"/> of the items out of the list, in the order of the step.</summary>
    private static T[] TakeSome<T>(Step step, List<T> items)
    {
        int[] places = [.. step.Keys(items.Count)];
        int count = (int)((long)places.Length * step.Percent / 100);
        T[] taken = [.. places[..count].Select(place => items[place])];
        T[] left = [.. places[count..].Order().Select(place => items[place])];
        items.Clear();
        items.AddRange(left);
        return taken;
    }

    private static T Pick<T>(int variant)
        where T : struct, Enum => Enum.GetValues<T>()[variant % Enum.GetValues<T>().Length];

    private static DeclareExchange Fanout(Utf8Text name) => new(VirtualHost, name, new ExchangeSettings(ExchangeType.Fanout));

    private static Utf8Text Name(Step step, int id) => Utf8Text.Of($"{id}".PadRight(step.NameBytes, 'x'));

    private static Utf8Text RoutingKey(Step step, int id) =>
        step.Has(Features.Patterns) ? Utf8Text.Of($"{id}".PadRight(step.NameBytes, '.')) : Name(step, id);

    /// <summary>Fields without values, which cost the most for their size.</summary>
    private static FieldTable FieldsOf(Step step) => !step.Has(Features.Fields) ? default
        : FieldTable.Of(Enumerable.Range(0, step.Width).Select(i => KeyValuePair.Create($"{i}", (object?)null)));

    /// <summary>Queues that are bound to one fanout exchange.</summary>
    private sealed class Family(Utf8Text fanout)
    {
        public Utf8Text Fanout { get; } = fanout;

        /// <summary>The exchange that gets the publishes. Its messages reach <see cref="Fanout"/>.</summary>
        public Utf8Text Entry { get; set; } = fanout;

        /// <summary>Also the queues that were refused or deleted.</summary>
        public List<QueueName> Queues { get; } = [];

        public QueueName QueueOf(int key) => Queues[key % Queues.Count];
    }
}
