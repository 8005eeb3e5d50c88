using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Snapshots;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>
/// Applies the same entries to the engine and to the model, and compares results, deliveries and state after each entry. A second
/// engine gets each request in a separate entry. A third engine is restored from a snapshot of the first now and then. All
/// invariants are checked after each entry.
/// </summary>
internal sealed class Comparison
{
    /// <summary>The other engines show different results soon after their state differs.</summary>
    private const int StepsPerStateCheck = 8;

    private readonly QueueEngine _engine = new();
    private readonly QueueEngine _unpacked = new();
    private readonly EngineInvariants _invariants = new();
    private readonly RequestInvariants _requestInvariants = new();
    private readonly EventLedger _ledger = new();
    private readonly EngineResults _results = new();
    private readonly BatchWriter _writer = new();
    private readonly EngineResults _otherResults = new();
    private readonly List<CommittedEntry> _sinceCapture = [];
    private EngineSnapshot? _capture;
    private QueueEngine? _restored;
    private ulong _index;
    private ulong _unpackedIndex;
    private uint[] _ready = [];

    public ModelEngine Model { get; } = new();

    public long NowMs { get; private set; } = 1_000_000;

    public QueueEngine Engine => _engine;

    /// <summary>
    /// Whether the engine mistook a different request with the same key for a retry. The engine stores only a 15-bit hash of a
    /// request, so this happens once in 32,768 times. A collision ends the history.
    /// </summary>
    public bool HasKeyCollision { get; private set; }

    /// <summary>The model also cannot follow if a packed message finds no memory, because it has no blocks.</summary>
    public bool IsBeyondModel => HasKeyCollision || _results.LacksMemoryToUnpack;

    public List<CommittedEntry> Entries { get; } = [];

    /// <summary>Sets the cluster version for the following entries.</summary>
    public void SetVersion(int version)
    {
        // A pending capture must catch up with the former version.
        Restore(chunkBytes: 100);
        Model.Features = new ClusterFeatures(version);
        _engine.Features = Model.Features;
        _unpacked.Features = Model.Features;
        _restored?.Features = Model.Features;
    }

    /// <summary>Applies an entry. A batch whose number would be below 1 does not exist, and is left out.</summary>
    public ModelResults? Apply(HistoryStep step)
    {
        Model.DeadLetters.HeadersOfLeader =
            (step.Letters ?? []).ToDictionary(letter => (letter.Queue, letter.Position), letter => letter.Properties);
        step = step.Letters is null ? step : HistoryStep.Alone(OperationIn(_engine.EntryToSend(step.Letters)));
        NowMs += step.WaitMs;
        ulong last = Model.Runs.Find(run => run.Id == step.Run).LastBatch;
        long number = step.Run == 0 ? 0 : (long)last + 1 + step.Offset;
        if (step.Run != 0 && number < 1)
        {
            return null;
        }

        var entry = new CommittedEntry(++_index, NowMs, HistoryStep.Pack(_writer, step.Requests, step.Run, (ulong)number));
        Entries.Add(entry);
        RequestResult? repetition = step.Requests is [var first, ..] ? _engine.ResultOfRepetition(first) : null;
        _invariants.BeforeEntry(_engine);
        _results.Events = _ledger;
        _engine.Apply(entry, _results);
        _ledger.ShouldAgreeWith(_engine);
        _invariants.AfterEntry(_engine, entry.Payload, _results, _engine);
        if (IsBeyondModel)
        {
            return null;
        }

        ModelResults expected = Model.Apply(entry, _results);
        HasKeyCollision = _results.Requests.Zip(expected.Requests)
            .Any(pair => pair.First.Refusal != Refusal.KeyReused && pair.Second.Refusal == Refusal.KeyReused);
        if (HasKeyCollision)
        {
            return expected;
        }

        Same("batch", (_results.Run, _results.Batch), (step.Run, (ulong)number));
        Same("attempts to send dead letters", _results.DeadLetters.Count, expected.DeadLetters);
        CompareResults(expected);
        if (repetition is not null && expected.Requests is [var executed, ..] && !HasKey(entry))
        {
            Same("the result of a repeated declaration", repetition, executed);
        }

        CheckReadyQueues();
        CompareState(_engine, message => message);
        ApplyUnpacked(step, expected);
        _sinceCapture.Add(entry);
        CompareRestored(entry);
        return expected;
    }

    /// <summary>Keeps the state as it is now, for <see cref="Restore"/>.</summary>
    public void Capture()
    {
        _capture?.Dispose();
        _capture = _engine.Capture();
        _sinceCapture.Clear();
    }

    /// <summary>Restores what <see cref="Capture"/> kept, and applies the entries since then to the copy.</summary>
    public void Restore(int chunkBytes)
    {
        if (_capture is null || IsBeyondModel)
        {
            return;
        }

        ReadOnlyMemory<byte>[] chunks = [.. _capture.Encode(chunkBytes).Select(chunk => (ReadOnlyMemory<byte>)chunk.ToArray())];
        _restored = QueueEngine.Restore(chunks, _capture.StateHash, _capture.Features);
        _capture.Dispose();
        _capture = null;
        foreach (CommittedEntry entry in _sinceCapture)
        {
            _restored.Apply(entry, _otherResults);
        }

        Same("hash of the restored state", _restored.ComputeStateHash(), _engine.ComputeStateHash());
    }

    private static IOperation OperationIn(byte[] entry)
    {
        Batch.Enumerator requests = Batch.RequestsOf(entry);
        requests.MoveNext().ShouldBeTrue();
        return requests.Current.ReadOperation();
    }

    private static bool HasKey(in CommittedEntry entry)
    {
        Batch.Enumerator requests = Batch.RequestsOf(entry.Payload);
        return requests.MoveNext() && !requests.Current.Key.IsEmpty;
    }

    private static void Same<T>(string what, T actual, T expected)
    {
        if (!EqualityComparer<T>.Default.Equals(actual, expected))
        {
            Assert.Fail($"{what}\n  engine: {actual}\n  model:  {expected}");
        }
    }

    private static void SameItems<T>(string what, IEnumerable<T> actual, IEnumerable<T> expected)
    {
        if (!actual.SequenceEqual(expected))
        {
            Assert.Fail($"{what}\n  engine: {Lines(actual)}\n  model:  {Lines(expected)}");
        }
    }

    private static string Lines<T>(IEnumerable<T> items) => string.Join("\n          ", items);

    private void CompareResults(ModelResults expected)
    {
        Same("skipped", _results.IsSkipped, expected.IsSkipped);
        SameItems("results", _results.Requests.Select(WithoutRetry), expected.Requests);
        SameItems("deliveries", _results.Deliveries.Select(ToModel), expected.Deliveries);
        SameItems("settled", _results.Settled, expected.Settled);
        SameItems("published", _results.Published.Select(WithoutRetry), expected.Published);
        SameItems("ended consumers", _results.EndedConsumers, expected.EndedConsumers);
    }

    /// <summary>
    /// Long polls wait until their queue is reported as ready. So a queue that has messages again must be reported.
    /// </summary>
    private void CheckReadyQueues()
    {
        uint[] before = _ready;
        _ready = [.. Model.Queues.Where(queue => !queue.IsPaused)
            .Where(queue => queue.HeldBy(0).Any() || queue.HeldBy(Holder.Isolated).Any()).Select(queue => queue.Id)];
        SameItems(
            "queues with messages to receive that are not reported", _ready.Except(before).Except(_results.ReadyQueues), []);
    }

    /// <param name="view">What to compare of each message.</param>
    private void CompareState(QueueEngine engine, Func<ModelMessage, ModelMessage> view)
    {
        SameItems("queues", engine.Queues(), Model.Queues.Where(queue => !queue.Name.IsOfExchange).Select(ToInfo));
        SameItems(
            "muted warnings", engine.QueueViews().Where(queue => queue.IsVisible).Select(queue => queue.Muted),
            Model.Queues.Where(queue => !queue.Name.IsOfExchange).Select(queue => queue.Muted));
        SameItems(
            "delay queues",
            engine.ExchangeViews().Where(each => engine.ViewOf(each.Name) is not null)
                .Select(each => (each.Name, each.Counts.Counters)),
            Model.Queues.Where(queue => queue.Name.IsOfExchange).Select(queue => (queue.Name, queue.Counters)));
        foreach (ModelQueue queue in Model.Queues)
        {
            SameItems($"messages of {queue.Name}",
                engine.Messages(queue.Name)
                    .Select(message => view(ModelMessage.Of(message, engine, queue.Name))),
                queue.Messages.Select(view));
            SameItems(
                $"offsets of {queue.Name}", engine.State.Queues.Find(queue.Name)!.Offsets.ByName,
                queue.Offsets.OrderBy(each => $"{each.Key}", StringComparer.Ordinal));
            CompareSession(engine.FindSession(queue.Name), queue);
        }

        CompareTopology(engine);
        CompareTrash(engine);

        Same("deleted queues", engine.CountsOfDeleted.Counters, Model.QueueChanges.Deleted);
        Same("limits", engine.Limits, Model.Limits);
        foreach (Resource resource in ResourceRow.OfEngine
            .Where(row => row.ClusterLimit is not (EngineLimit.MaxKeys or EngineLimit.MaxMemoryBytes))
            .Select(row => row.Resource))
        {
            ILookup<uint, long> uses = Model.Shared.Uses(resource).ToLookup(use => use.VirtualHost, use => use.Amount);
            SameItems(
                $"{resource} of the virtual hosts",
                engine.VirtualHosts().Select(host => engine.Used(host.Id, resource)),
                engine.VirtualHosts().Select(host => uses[host.Id].Sum()));
        }
    }

    private void CompareTrash(QueueEngine engine) => SameItems(
        "trash",
        engine.State.Trash.InOrder.Select(entry => engine.FindTrash(entry.Id)!).Select(each => (
            each.Id, each.Removal.Cause, each.Removal.Queue, each.State, each.IsOpen, each.Lost, each.Restored,
            Lines(engine.TrashedMessages(each.Id).Select(message => message.Stored.Position)),
            Lines(each.Bindings.Select(Describe)))),
        Model.Trash.Entries.Select(each => (
            each.Id, each.Cause, each.Name, each.State, each.IsOpen, each.Lost, each.Restored,
            Lines(each.Messages.Select(message => message.Position).Order()),
            Lines(each.Bindings.Select(Describe)))));

    private void CompareSession(SessionInfo? session, ModelQueue queue)
    {
        Same($"{queue.Name} is a session", session is not null, queue.Claim is not null);
        if (session is not null)
        {
            SameItems($"filters of {queue.Name}", session.Filters, Model.Filters.Of(queue).Select(each => each.Filter));
            SameItems($"unreleased ids of {queue.Name}", session.UnreleasedIds, queue.Claim!.Unreleased);
            SameItems($"uncompleted ids of {queue.Name}", session.UncompletedIds, queue.Claim.Uncompleted);
        }
    }

    private void CompareTopology(QueueEngine engine)
    {
        ModelExchanges exchanges = Model.Exchanges;
        SameItems("virtual hosts", engine.VirtualHosts(), exchanges.VirtualHosts);
        SameItems("exchanges", engine.Exchanges(), exchanges.All.Select(exchange => new ExchangeInfo(
            exchange.VirtualHost, exchange.Name, exchange.Settings, exchanges.BindingsFrom(exchange).Count())
        {
            Policy = Model.Policies.Of(exchange)?.Name,
            Messages = Model.Find(exchange.DelayQueue)?.Messages.Count ?? 0,
        }));
        SameItems("bindings", engine.Bindings().Select(Describe), exchanges.Bindings.Select(Describe));
        SameItems("policies", engine.Policies().Select(Describe), Model.Policies.InOrder.Select(Describe));
    }

    private static (BindingInfo, string) Describe(BindingInfo binding) =>
        (binding with { Arguments = default }, Convert.ToHexString(binding.Arguments.Encoded.Span));

    private static string Describe(Policy policy) => $"{policy}";

    private void ApplyUnpacked(HistoryStep step, ModelResults expected)
    {
        var requests = new List<RequestResult>();
        var deliveries = new List<ModelDelivery>();
        var settled = new List<SettleResult>();
        var published = new List<RequestResult>();
        foreach (byte[] request in step.Requests.Take(expected.IsSkipped ? int.MaxValue : expected.Requests.Count))
        {
            ulong last = _unpacked.LastRunOf(Model.Runs.Find(run => run.Id == step.Run).Node)?.LastBatch ?? 0;
            ulong number = step.Run == 0 ? 0 : expected.IsSkipped ? last + 2 : last + 1;
            _unpacked.Apply(
                new CommittedEntry(++_unpackedIndex, NowMs, HistoryStep.Pack(_writer, [request], step.Run, number)),
                _otherResults);
            _requestInvariants.AfterRequest(_unpacked.State);
            requests.AddRange(_otherResults.Requests.Select(WithoutEntry));
            deliveries.AddRange(_otherResults.Deliveries.Select(ToModel));
            settled.AddRange(_otherResults.Settled);
            published.AddRange(_otherResults.Published);
        }

        SameItems("results of unpacked requests", requests, expected.Requests.Select(WithoutEntry));
        SameItems("deliveries of unpacked requests", deliveries.Select(WithoutEntry), expected.Deliveries.Select(WithoutEntry));
        SameItems("settled of unpacked requests", settled, expected.Settled);
        SameItems("published of unpacked requests", published.Select(WithoutEntry), expected.Published.Select(WithoutEntry));
        if (_index % StepsPerStateCheck == 0)
        {
            CompareState(_unpacked, message => message.WithoutEntry());
            Same("hash of the unpacked state", _unpacked.StateHash, _unpacked.ComputeStateHash());
        }
    }

    private void CompareRestored(CommittedEntry entry)
    {
        if (_restored is null)
        {
            return;
        }

        _restored.Apply(entry, _otherResults);
        SameItems("results of the restored engine", _otherResults.Requests, _results.Requests);
        SameItems("deliveries of the restored engine", _otherResults.Deliveries, _results.Deliveries);
        SameItems("settled of the restored engine", _otherResults.Settled, _results.Settled);
        SameItems("published of the restored engine", _otherResults.Published, _results.Published);
        Same("work of the restored engine", _otherResults.Work, _results.Work);
        if (entry.Index % StepsPerStateCheck == 0)
        {
            Same("hash of the restored engine", _restored.ComputeStateHash(), _engine.ComputeStateHash());
        }
    }

    /// <summary>The model does not predict when a key is evicted.</summary>
    private static RequestResult WithoutRetry(RequestResult result) => result with { RetryAfterMs = 0 };

    private static RequestResult WithoutEntry(RequestResult result) => WithoutRetry(
        result.Kind == ResultKind.Published ? result with { Published = result.Published with { Id = default } }
            : result.WithoutIndex());

    private static ModelDelivery WithoutEntry(ModelDelivery delivery) =>
        delivery with { Message = delivery.Message.WithoutEntry() };

    private static ModelDelivery ToModel(Delivery delivery) => new(delivery.Queue, ModelMessage.Of(delivery));

    private QueueInfo ToInfo(ModelQueue queue) =>
        new(queue.Id, queue.Name, queue.Settings, queue.Owner, queue.NextSequence, queue.Consumers.Count)
        {
            Ready = queue.HeldBy(0).Count(),
            Held = queue.Messages.Count(message => !Holder.IsQueue(message.Holder)),
            Delayed = queue.Messages.Count(message => message.Holder is Holder.Delayed or Holder.DeadLetter or Holder.Retried),
            Isolated = queue.HeldBy(Holder.Isolated).Count(),
            IsPaused = queue.IsPaused,
            Blocked = queue.HeldBy(Holder.Blocked).Count(),
            Parked = queue.HeldBy(Holder.Parked).Count(),
            Bytes = queue.Messages.Sum(message => message.Length),
            Counters = queue.Counters,
            Role = queue.Role,
            OwningUser = queue.OwningUser,
            Layers = queue.Layers with
            {
                Policy = Model.Policies.Of(queue),
                OperatorPolicy = Model.Policies.Of(queue, isOperator: true),
            },
            Subscribed = queue.Consumers.Count(consumer => consumer.IsActive),
            Offsets = !queue.Settings.IsStream ? null : (
                (long)(queue.Messages is [var first, ..] ? Position.SequenceOf(first.Position) : queue.NextSequence) - 1,
                (long)queue.NextSequence - 1),
        };
}
