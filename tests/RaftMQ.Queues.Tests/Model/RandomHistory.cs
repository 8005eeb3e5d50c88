using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Tests.Migration;
using RaftMQ.Queues.Tests.Mqtt;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>
/// Makes a history from a seed, one entry after the other. It looks at the model to find receipts and consumers that exist.
/// </summary>
internal sealed class RandomHistory
{
    /// <summary>The histories from this seed on have message keys, MQTT sessions, or both.</summary>
    public const int FirstSeedWithMqtt = 1_000_000;

    /// <summary>The histories from this seed on also restore messages from the trash. Half of them have no MQTT.</summary>
    public const int FirstSeedWithUndo = 2_000_000;

    private const int Nodes = 2;

    private readonly int _seed;
    private readonly ModelEngine _model;
    private readonly RandomChoices _random;
    private readonly RandomRequests _requests;
    private readonly Queue<HistoryStep> _planned = new();
    private bool _hasPlanned;

    public RandomHistory(int seed, ModelEngine model)
    {
        (_seed, _model, _random) = (seed, model, new RandomChoices(seed));
        _requests = new RandomRequests(_random, new RandomTopology(seed, _random, model), model)
        {
            HasSmallLimits = seed % 2 == 0,
            HasLongQueues = seed % 50 == 7,
            HasPools = seed % 9 is 2 or 6,
            HasKeys = seed >= FirstSeedWithMqtt && seed % 19 < 9,
            HasImports = seed >= FirstSeedWithMqtt && seed % 7 < 2,
            HasMqtt = seed >= FirstSeedWithMqtt && seed % 19 >= (seed < FirstSeedWithUndo ? 4 : 10),
            HasUndo = seed >= FirstSeedWithUndo,
        };
    }

    /// <summary>About half of the histories have tiny blocks, so that each rule meets packed messages.</summary>
    private int? BlockPositions => (_seed % 11) switch
    {
        < 3 => 1,
        3 => 2,
        4 => 4,
        _ => null,
    };

    /// <summary>The next entry. A batch may be lost, repeated, or overtaken by the next one.</summary>
    public HistoryStep Next(bool isTimeDue)
    {
        _requests.RememberReceipts();
        if (_model.Runs.Count < Nodes)
        {
            return HistoryStep.Alone(new OpenRun((uint)_model.Runs.Count + 1, 0, 1) { LostAfterMs = 10_000 });
        }

        if (BlockPositions is { } positions && _model.Features.PacksMessages && _model.Limits.BlockPositions != positions
            && _hasPlanned && _planned.Count == 0 && _model.Queues.Count > 0)
        {
            return HistoryStep.Alone(new ChangeLimits(new LimitChanges().Set(EngineLimit.BlockPositions, positions)));
        }

        if (_planned.Count == 0)
        {
            Plan(isTimeDue);
            _hasPlanned = true;
        }

        return _planned.Dequeue();
    }

    private void Plan(bool isTimeDue)
    {
        if (_seed % 200 == 6 && _model.Limits == new EngineLimits())
        {
            PlanDeadLettersWithoutSpace();
        }
        else if (_seed % 200 == 109 && !_hasPlanned)
        {
            PlanDeletionOfUsedVirtualHost();
        }
        else if (_seed % 200 == 19 && !_hasPlanned)
        {
            PlanDueMessagesWithObstacles();
        }
        else if (_seed >= FirstSeedWithMqtt && _seed % 42 is 0 or 8 && _model.Features.MigratesEverything && !_hasPlanned)
        {
            PlanImports();
        }
        else if (_seed % 200 is 12 or 17 && !_hasPlanned)
        {
            PlanDormantSessions();
        }
        else if (_seed % 200 == 13 && !_hasPlanned)
        {
            PlanIdsWithoutSpace();
        }
        else if (_seed % 20 == 3 && !_hasPlanned)
        {
            PlanMessagesThatWaitForSpace();
        }
        else if (_seed % 200 == 59 && !_hasPlanned)
        {
            PlanDeadLettersForDelayedExchange();
        }
        else if (_seed % 200 == 59 && _model.Queues.Find(queue => queue.NextDeadLetterMs == long.MaxValue) is { } waiting)
        {
            PlanHeadersWithDelay(waiting);
        }
        else if (_model.Queues.Count == 0 && _seed % 2 == 0 && _model.Limits == new EngineLimits())
        {
            _planned.Enqueue(HistoryStep.Alone(new ChangeLimits(LimitChanges.To(_requests.SmallLimits()))));
        }
        else if (_requests.NextHeaders() is { } headers && _random.OneIn(2))
        {
            _planned.Enqueue(HistoryStep.Forward(headers));
        }
        else if (isTimeDue && _random.OneIn(2))
        {
            _planned.Enqueue(HistoryStep.Alone(NextAdvance(), WaitMs()));
        }
        else if (_random.Pick(_model.Runs) is var run && _random.OneIn(run.HasEnded ? 3 : 50))
        {
            _planned.Enqueue(_random.OneIn(3) ? HistoryStep.Alone(new EndRun(run.Id))
                : HistoryStep.Alone(new OpenRun(run.Node, _random.OneIn(5) ? 1 : run.Id, 1)));
        }
        else if (_random.OneIn(20))
        {
            _planned.Enqueue(HistoryStep.Alone(NextAdvance(), WaitMs()));
        }
        else
        {
            PlanBatch(_random.Next(1, _requests.HasLongQueues ? 60 : 4));
        }
    }

    /// <summary>A start that random requests rarely reach: the cluster is full, and each dead letter needs two copies.</summary>
    private void PlanDeadLettersWithoutSpace()
    {
        var fanout = Utf8Text.Of("amq.fanout");
        QueueSettings expiring =
            QueueSettings.Default with { TimeToLiveMs = 5, DeadLetters = new DeadLetterTarget(fanout, null) };
        _planned.Enqueue(HistoryStep.Alone(new ChangeLimits(LimitChanges.To(new EngineLimits { MaxMessages = 1 }))));
        _planned.Enqueue(new HistoryStep(0, _model.Runs[0].Id, 0, [
            Request.Encode(new DeclareQueue(QueueName.Of("a"), expiring), []),
            .. ((string[])["b", "c"]).SelectMany(queue => (byte[][])[
                Request.Encode(new DeclareQueue(QueueName.Of(queue), QueueSettings.Default), []),
                Request.Encode(new Bind(0, fanout, Utf8Text.Of(queue), default), [])]),
            Request.Encode(TestEngine.Message("a", "expires"), [])]));
        _planned.Enqueue(HistoryStep.Alone(default(AdvanceTime), 10));
    }

    /// <summary>Another rare start: a virtual host is deleted while it has a queue.</summary>
    private void PlanDeletionOfUsedVirtualHost() => _planned.Enqueue(new HistoryStep(0, _model.Runs[0].Id, 0, [
        Request.Encode(new CreateVirtualHost(Utf8Text.Of("h")), []),
        Request.Encode(new DeclareQueue(QueueName.Of("a") with { VirtualHost = 1 }, QueueSettings.Default), []),
        Request.Encode(new DeleteVirtualHost(Utf8Text.Of("h")), [])]));

    /// <summary>Another rare start: dead letters go to a delayed exchange, which needs their headers.</summary>
    private void PlanDeadLettersForDelayedExchange()
    {
        var x = Utf8Text.Of("x");
        QueueSettings expiring = QueueSettings.Default with { TimeToLiveMs = 5, DeadLetters = new DeadLetterTarget(x, null) };
        _planned.Enqueue(new HistoryStep(0, _model.Runs[0].Id, 0, [
            Request.Encode(new DeclareExchange(0, x, new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = true }), []),
            Request.Encode(new DeclareQueue(QueueName.Of("a"), expiring), []),
            Request.Encode(TestEngine.Message("a", "first"), []),
            Request.Encode(TestEngine.Message("a", "second"), [])]));
        _planned.Enqueue(HistoryStep.Alone(default(AdvanceTime), 10));
    }

    private void PlanHeadersWithDelay(ModelQueue queue)
    {
        byte[] properties = new MessageProperties { Headers = FieldTable.Of([new("x-delay", 20L)]) }.Encode();
        foreach (ModelMessage letter in queue.HeldBy(Holder.DeadLetter))
        {
            _planned.Enqueue(HistoryStep.Forward([new(queue.Id, letter.Position, properties)]));
            _planned.Enqueue(HistoryStep.Alone(default(AdvanceTime), 1));
        }
    }

    /// <summary>
    /// Another rare start: due messages and dead letters meet a known id, a full queue, its deletion, and tight limits.
    /// </summary>
    private void PlanDueMessagesWithObstacles()
    {
        (Utf8Text x, Utf8Text y) = (Utf8Text.Of("x"), Utf8Text.Of("y"));
        var delayed = new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = true };
        QueueSettings presets = QueueSettings.Default;
        var z = Utf8Text.Of("amq.fanout");
        QueueSettings expiring = presets with
        {
            TimeToLiveMs = 1_500,
            DeadLetters = new(z, null),
            DeadLetterStrategy = DeadLetterStrategy.AtLeastOnce,
        };
        Publish repeated = Later(y, 5) with { Id = "i"u8.ToArray() };
        Batch(
            new DeclareExchange(0, x, delayed), new DeclareExchange(0, y, delayed),
            new DeclareQueue(QueueName.Of("a"), presets with { MaxMessages = 1 }),
            new DeclareQueue(QueueName.Of("b"), expiring),
            new DeclareQueue(QueueName.Of("c"), presets with { DeduplicationWindowMs = 9_000 }),
            BindTo(x, "a"), BindTo(x, "b"), BindTo(x, "c"), BindTo(y, "c"), BindTo(z, "a"), BindTo(z, "c"),
            repeated, repeated, Later(x, 5_000));
        Batch([.. Enumerable.Repeat<IOperation>(Later(x, 5), 8)]);
        Batch([.. Enumerable.Repeat<IOperation>(Later(x, 1_500), 8)]);
        Advance(10);
        Advance(1_000);
        Limit(new EngineLimits { MaxWorkPerEntry = 300 });
        Advance(1_000);
        Batch(new DeleteQueue(QueueName.Of("a")));
        Advance(1_000);
        Limit(new EngineLimits { MaxMessages = 1 });
        Advance(5_000);

        static Publish Later(Utf8Text exchange, long delayMs) =>
            new(new MessageContent(exchange.Bytes, default, "due"u8.ToArray())) { DelayMs = delayMs };
        static Bind BindTo(Utf8Text exchange, string queue) => new(0, exchange, Utf8Text.Of(queue), default);
        void Batch(params IOperation[] operations) =>
            _planned.Enqueue(new HistoryStep(0, _model.Runs[0].Id, 0, [.. operations.Select(each => Request.Encode(each, []))]));
        void Limit(EngineLimits limits) => _planned.Enqueue(HistoryStep.Alone(new ChangeLimits(LimitChanges.To(limits))));
        void Advance(long waitMs) => Array.ForEach(
            [waitMs, 1, 1, 1, 1, 1], each => _planned.Enqueue(HistoryStep.Alone(default(AdvanceTime), each)));
    }

    /// <summary>Another rare start: due messages and dead letters wait for the same full queue.</summary>
    private void PlanMessagesThatWaitForSpace()
    {
        (Utf8Text x, Utf8Text a) = (Utf8Text.Of("x"), Utf8Text.Of("a"));
        QueueSettings expiring = QueueSettings.Default with
        {
            TimeToLiveMs = 5,
            DeadLetters = new(default, a),
            DeadLetterStrategy = _seed % 100 == 43 ? DeadLetterStrategy.AtMostOnce : DeadLetterStrategy.AtLeastOnce,
        };
        IOperation[] operations =
        [
            new ChangeLimits(LimitChanges.To(new EngineLimits { MaxWorkPerEntry = 1_000_000, WorkPerRequest = _random.Next(9) })),
            new DeclareExchange(0, x, new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = true }),
            new DeclareQueue(QueueName.Of("a"), QueueSettings.Default with { MaxMessages = 2, MaxBytes = 12 }),
            new DeclareQueue(QueueName.Of("b"), expiring),
            new Bind(0, x, a, default),
            .. Enumerable.Range(0, 12).Select(_ => new string('m', _random.Next(14))).Select(body => _random.OneIn(2)
                ? TestEngine.Message("b", body)
                : new Publish(new MessageContent(x.Bytes, default, Utf8Text.Of(body).Bytes)) { DelayMs = 5 }).Cast<IOperation>(),
        ];
        _planned.Enqueue(new HistoryStep(0, _model.Runs[0].Id, 0, [.. operations.Select(each => Request.Encode(each, []))]));
        _planned.Enqueue(HistoryStep.Alone(default(AdvanceTime), 10));
    }

    /// <summary>
    /// Another rare start: a stream imports too many gaps, a moved session continues its scan, and a dead letter finds one of its
    /// two queues full.
    /// </summary>
    private void PlanImports()
    {
        (QueueName session, QueueName stream) = (QueueName.Of("s"), QueueName.Of("events"));
        (Utf8Text bookmark, Utf8Text all, Utf8Text fanout) = (Utf8Text.Of("b"), Utf8Text.Of("#"), Utf8Text.Of("amq.fanout"));
        ExportedSession exported = SessionMovesTests.Exported with { User = User.TagOf("a"), ExpiryMs = 100_000 };
        var message = new ExportedMessage(MqttRequests.Message("a/b", "m").Content, MessageState.Ready);
        QueueSettings expiring = QueueSettings.Default with
        {
            TimeToLiveMs = 5,
            DeadLetters = new(fanout, null),
            DeadLetterStrategy = DeadLetterStrategy.AtLeastOnce,
        };
        IOperation[] operations =
        [
            new DeclareQueue(stream, QueueDeclaration.WithPresets(QueueType.Stream)),
            .. Enumerable.Range(0, 7).Select(
                i => (IOperation)new ImportMessages(stream, [message with { Offset = 2 * i }]) { Bookmark = bookmark }),
            Step(SessionStep.Begin, exported),
            Step(SessionStep.Add, exported with { Filters = [new(all, Qos: 1)] }),
            Step(SessionStep.Add, exported with { Scans = [new(all, Utf8Text.Of(_random.Pick("", "a/b", "b")))] }),
            Step(SessionStep.Complete, exported),
            new ImportMessages(MqttQueues.RetainedOf(0), [message]),
            MqttRequests.Retained("b", "m"),
            new ClaimQueue(session, Session: 1, Consumer: 1_000_000, Prefetch: 1)
            {
                User = exported.User,
                ExpiryMs = 100_000,
                MaxMessages = _random.Next(3),
            },
            new ScanRetained(Session: 1),
            new DeclareQueue(QueueName.Of("a"), QueueSettings.Default with { MaxMessages = 1 }),
            new DeclareQueue(QueueName.Of("b"), expiring),
            new DeclareQueue(QueueName.Of("c"), QueueSettings.Default),
            new Bind(0, fanout, Utf8Text.Of("a"), default),
            new Bind(0, fanout, Utf8Text.Of("c"), default),
            TestEngine.Message("a", "fills"),
            TestEngine.Message("b", "expires"),
        ];
        _planned.Enqueue(new HistoryStep(0, _model.Runs[0].Id, 0, [.. operations.Select(each => Request.Encode(each, []))]));
        _planned.Enqueue(HistoryStep.Alone(default(AdvanceTime), 10));

        ImportSession Step(SessionStep step, ExportedSession part) => new(session, step, bookmark, part);
    }

    /// <summary>A rare start: sessions with each kind of expiry are evicted before and after a day offline.</summary>
    private void PlanDormantSessions()
    {
        long[] expiries = [MqttQueues.OpenEndedMs, MqttQueues.DormantAfterMs, EngineLimits.MaxDelayMs];
        List<IOperation> connects = [];
        List<IOperation> evictions = [];
        foreach ((int place, long expiryMs) in expiries.Index())
        {
            string client = $"d{place}";
            uint session = 1_000 + (uint)place;
            connects.Add(MqttRequests.Connect(client, session) with { ExpiryMs = expiryMs });
            connects.AddRange(MqttRequests.Filter(client, session, "#"), new EndSession(session), MqttRequests.Message("t", "m"));
            evictions.Add(new DeleteQueue(MqttRequests.QueueOf(client)) { IfDormant = true });
        }

        Batch(0, connects);
        Batch(MqttQueues.DormantAfterMs - 1, evictions);
        Batch(1, evictions);

        void Batch(long waitMs, List<IOperation> operations) => _planned.Enqueue(
            new HistoryStep(waitMs, _model.Runs[0].Id, 0, [.. operations.Select(each => Request.Encode(each, []))]));
    }

    /// <summary>A rare start: a virtual host may remember only one deduplication id.</summary>
    private void PlanIdsWithoutSpace() => _planned.Enqueue(new HistoryStep(0, _model.Runs[0].Id, 0,
    [
        Request.Encode(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.DeduplicationIds, 1)), []),
        Request.Encode(new DeclareQueue(QueueName.Of("a"), QueueSettings.Default with { DeduplicationWindowMs = 9_000 }), []),
        Request.Encode(TestEngine.Message("a", "m") with { Id = "i0"u8.ToArray() }, []),
        Request.Encode(TestEngine.Message("a", "m") with { Id = "i1"u8.ToArray() }, []),
    ]));

    private void PlanBatch(int count)
    {
        uint run = _random.Pick(_model.Runs).Id;
        var step = new HistoryStep(WaitMs(), run, 0, [.. Enumerable.Range(0, count).Select(_ => _requests.Next(run))]);
        switch (_random.Next(20))
        {
            case 0:
                // The next batch arrives early, and then again in the right order.
                HistoryStep following = step with { WaitMs = 0, Requests = [_requests.Next(run)] };
                _planned.Enqueue(following with { Offset = 1 });
                _planned.Enqueue(step);
                _planned.Enqueue(following);
                break;
            case 1:
                _planned.Enqueue(step);
                _planned.Enqueue(step with { Offset = -1 });
                break;
            default:
                _planned.Enqueue(step);
                break;
        }
    }

    /// <summary>Some entries come from a new leader, and some follow a change of the wall clocks.</summary>
    private AdvanceTime NextAdvance() => new()
    {
        ServingSinceMs = _seed % 3 == 0 ? _model.NowMs : 0,
        OutageMs = _seed % 3 == 0 && _model.Features.SubtractsOutages ? _model.NowMs % 50 : 0,
        Step = _seed % 5 == 0 ? new ClockStep(_model.NowMs, 1_000 * (_model.NowMs % 7)) : null,
    };

    private long WaitMs() => _random.Next(40) switch
    {
        < 20 => 0,
        < 34 => _random.Next(1, 6),
        < 38 => _random.Next(5, 60),
        38 => _random.Next(1_000),
        _ => _random.OneIn(4) ? 3_600_000 : EngineLimits.IsolationMs,
    };
}
