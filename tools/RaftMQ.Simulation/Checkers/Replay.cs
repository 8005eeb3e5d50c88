using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Model;

namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// Applies the committed log to both the model and the engine. After the replay, the state at any index can be queried.
/// </summary>
internal sealed class Replay
{
    private readonly Dictionary<ulong, CommittedEntry> _entries = [];
    private readonly Dictionary<ulong, List<AppliedRequest>> _byIndex = [];
    private readonly List<AppliedRequest> _requests = [];
    private readonly List<(ulong Index, string[] Names)> _names = [(0, [])];
    private readonly Dictionary<string, List<(ulong Index, long Messages)>> _forReceives = [];
    private readonly List<(uint Run, ulong Batch)> _cuts = [];
    private readonly Dictionary<Operation, RequestResult?> _repetitions = [];
    private readonly QueueEngine _engine = new();
    private readonly EngineResults _results = new();

    public Replay(History history)
    {
        var declarations = new Queue<Operation>(history.Operations
            .Where(operation => operation is { Ending: Ending.Replied, Request: ChangeRequest { IsDeclaration: true } })
            .OrderBy(operation => operation.Index));
        foreach (CommittedEntry entry in history.Entries)
        {
            RecordRepetitions(declarations, before: entry.Index);
            _entries.Add(entry.Index, entry);
            _engine.Features = history.FeaturesAt(entry.Index);
            Model.Features = _engine.Features;
            Apply(entry);
            if (Problem is not null || IsBeyondModel)
            {
                return;
            }
        }

        RecordRepetitions(declarations, before: ulong.MaxValue);
        Problem = CompareMessages();
    }

    public ModelEngine Model { get; } = new();

    /// <summary>All requests, in the order of the log.</summary>
    public IReadOnlyList<AppliedRequest> Requests => _requests;

    /// <summary>The first problem with the log or the engine, or null.</summary>
    public Finding? Problem { get; private set; }

    /// <summary>
    /// Whether the engine mistook a request for a retry of a different request with the same key. The engine stores only a 15-bit
    /// hash of a request, so this happens for one in 32,768 reused keys. Or a packed message has found no
    /// memory, which the model does not count. The replay stops at either event.
    /// </summary>
    public bool IsBeyondModel { get; private set; }

    public IReadOnlyList<AppliedRequest> At(ulong index) => _byIndex.GetValueOrDefault(index, []);

    /// <summary>The names of the queues after everything up to this index was applied.</summary>
    public IReadOnlyList<string> NamesAt(ulong index) => _names.Last(names => names.Index <= index).Names;

    /// <summary>
    /// The number of messages that were available to receive requests after the log up to this index was applied; null if the
    /// queue did not exist.
    /// </summary>
    public long? ForReceivesAt(string queue, ulong index) => !NamesAt(index).Contains(queue) ? null
        : _forReceives[queue].Last(count => count.Index <= index).Messages;

    /// <summary>The result of a declaration in the state at its index; null if it would have changed that state.</summary>
    public RequestResult? RepetitionOf(Operation declaration) => _repetitions.GetValueOrDefault(declaration);

    public ReadOnlyMemory<byte> BodyOf(ModelMessage message)
    {
        ReadOnlyMemory<byte> payload = _entries[message.Id.Entry].Payload;
        return MessageContent.Of(payload.Slice((int)message.Id.Offset, (int)message.Length)).Body;
    }

    private void RecordRepetitions(Queue<Operation> declarations, ulong before)
    {
        while (declarations.TryPeek(out Operation? next) && next.Index < before)
        {
            _repetitions[declarations.Dequeue()] = _engine.ResultOfRepetition(next.Request!.Encoded);
        }
    }

    private void Apply(in CommittedEntry entry)
    {
        _engine.Apply(entry, _results);
        if (_results.LacksMemoryToUnpack)
        {
            IsBeyondModel = true;
            return;
        }

        ModelResults expected = Model.Apply(entry, _results);
        IsBeyondModel = _results.Requests.Zip(expected.Requests)
            .Any(pair => pair.First.Refusal != Refusal.KeyReused && pair.Second.Refusal == Refusal.KeyReused);
        if (IsBeyondModel)
        {
            return;
        }

        Problem = Compare(entry.Index, expected);
        Batch.TryRead(entry.Payload, out Batch batch);
        int place = 0;
        foreach (Request request in batch)
        {
            if (place == expected.Requests.Count)
            {
                break;
            }

            Add(entry, request, expected, place++);
        }

        RecordState(entry.Index);
    }

    private Finding? Compare(ulong index, ModelResults expected)
    {
        bool isSame = _results.IsSkipped == expected.IsSkipped
            && _results.Requests.Select(Comparable).SequenceEqual(expected.Requests.Select(Comparable))
            && _results.Deliveries.Select(delivery => new ModelDelivery(delivery.Queue, ModelMessage.Of(delivery)))
                .SequenceEqual(expected.Deliveries)
            && _results.Settled.SequenceEqual(expected.Settled)
            && _results.Published.SequenceEqual(expected.Published)
            && _results.EndedConsumers.SequenceEqual(expected.EndedConsumers);
        bool isCopyOrGap = expected.IsSkipped && Model.Runs.Exists(run => run.Id == _results.Run && !run.HasEnded)
            && !_cuts.Exists(cut => cut.Run == _results.Run && _results.Batch - cut.Batch is > 0 and <= Batch.MaxInFlight);
        if (_results.IsCut)
        {
            _cuts.Add((_results.Run, _results.Batch));
        }

        return !isSame
                ? new Finding("I11", $"the engine and the model have different results for entry {index}{Difference(expected)}")
            : isCopyOrGap ? new Finding("I18", $"entry {index} is a batch of a live run that is there twice, or after a gap")
            : null;
    }

    /// <summary>Describes the first request whose results differ; empty if no results differ.</summary>
    private string Difference(ModelResults expected) => expected.Operations.Zip(_results.Requests, expected.Requests)
        .Where(each => Comparable(each.Second) != Comparable(each.Third))
        .Select(each => $": {each.First} gives {each.Second}, and in the model {each.Third}").FirstOrDefault("");

    /// <summary>
    /// Checks at the end of the replay that each message has the same queue and holder in the engine and in the model.
    /// </summary>
    private Finding? CompareMessages()
    {
        foreach (ModelQueue queue in Model.Queues)
        {
            IEnumerable<ModelMessage> messages = _engine.Messages(queue.Name)
                .Select(message => ModelMessage.Of(message, _engine, queue.Name));
            if (!messages.SequenceEqual(queue.Messages))
            {
                return new Finding("I14", $"at the end, the messages of {queue.Name} are not those of the model");
            }
        }

        return null;
    }

    private void Add(in CommittedEntry entry, in Request request, ModelResults expected, int place)
    {
        RequestResult reply = expected.Requests[place];
        bool isReceive = expected.Operations[place] is Queues.Consumers.Receive;
        bool isSettle = expected.Operations[place] is Queues.Consumers.Settle;
        bool isTransaction = expected.Operations[place] is Queues.Publishes.Transaction && reply.Refusal == Refusal.None;
        var applied = new AppliedRequest(
            entry.Index, entry.TimeMs, RequestIdentity.Of(request), request.ReadOperation(), Comparable(reply))
        {
            HasKey = !request.Key.IsEmpty,
            Deliveries = isReceive ? [.. expected.Deliveries.Take(reply.Received.Deliveries)] : [],
            Settled = isSettle ? [.. expected.Settled.Take(reply.Settled.Receipts)] : [],
            Published = isTransaction ? [.. expected.Published.Take(reply.Committed.Publishes)] : [],
        };
        _requests.Add(applied);
        if (!_byIndex.TryGetValue(entry.Index, out List<AppliedRequest>? atIndex))
        {
            atIndex = [];
            _byIndex.Add(entry.Index, atIndex);
        }

        atIndex.Add(applied);
    }

    private void RecordState(ulong index)
    {
        string[] names = [.. Model.Queues.Where(queue => !queue.Name.IsOfExchange).Select(queue => queue.Name.ToString())];
        if (!names.SequenceEqual(_names[^1].Names))
        {
            _names.Add((index, names));
        }

        foreach (ModelQueue queue in Model.Queues)
        {
            long messages = queue.IsPaused ? 0 : queue.HeldBy(0).Count() + queue.HeldBy(Holder.Isolated).Count();
            string name = queue.Name.ToString();
            if (!_forReceives.TryGetValue(name, out List<(ulong Index, long Messages)>? counts))
            {
                counts = [];
                _forReceives.Add(name, counts);
            }

            if (counts.Count == 0 || counts[^1].Messages != messages)
            {
                counts.Add((index, messages));
            }
        }
    }

    /// <summary>
    /// Clears the fields that are not compared: the offset of a result among other results, and the time until a key expires,
    /// which the model does not compute.
    /// </summary>
    public static RequestResult Comparable(RequestResult reply) => reply.WithoutIndex() with { RetryAfterMs = 0 };
}
