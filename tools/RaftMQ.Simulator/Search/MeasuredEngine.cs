using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Simulator.Search;

/// <summary>An engine that gets its entries as from a leader, with their processor time and the promises they break.</summary>
internal sealed class MeasuredEngine
{
    /// <summary>Large enough to show a wrong estimate, and small enough for many sequences in a second.</summary>
    public const long MaxMemoryBytes = 24 * 1024 * 1024;

    /// <summary>The rest of a sequence is left out after these steps of <see cref="Work"/>.</summary>
    private const long MaxWork = 2_000_000;

    private const long MaxSentBytes = 256 * 1024 * 1024;
    private const int RequestsPerEntry = 256;
    private const uint Run = 1;

    private readonly EngineResults _results = new();
    private readonly Promises _promises = new();
    private readonly BatchWriter _writer = new() { MaxBytes = int.MaxValue };

    /// <summary>The entries of the tenant by their index. The leader reads headers from them.</summary>
    private readonly Dictionary<ulong, byte[]> _log = [];
    private long _nowMs = 1_700_000_000_000;

    public MeasuredEngine(ClusterFeatures features)
    {
        Engine.Features = features;
        Apply(BatchWriter.Alone(new OpenRun(Node: 1, Former: 0, Nonce: 1)));
        Apply(BatchWriter.Alone(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, MaxMemoryBytes))));
    }

    public QueueEngine Engine { get; } = new();

    /// <summary>The deliveries that the caller has not taken out of this list.</summary>
    public List<Delivery> Deliveries { get; } = [];

    /// <summary>The first breach of each promise.</summary>
    public SortedDictionary<PromiseKind, string> Broken { get; } = [];

    public long CountedSteps { get; private set; }

    public TimeSpan ProcessorTime { get; private set; }

    /// <summary>The bytes that the tenant has sent.</summary>
    public long SentBytes { get; private set; }

    /// <summary>The bytes of the entries that the leader has proposed by itself.</summary>
    public long LeaderBytes { get; private set; }

    public bool IsSpent => CountedSteps >= MaxWork || SentBytes >= MaxSentBytes;

    /// <summary>Applies requests, also refused ones, and after each entry everything that is due.</summary>
    public void Send(IEnumerable<byte[]> requests)
    {
        foreach (byte[][] batch in requests.Chunk(RequestsPerEntry))
        {
            // An entry that is cut executes only its first requests.
            for (int done = 0; done < batch.Length && !IsSpent; done += _results.Requests.Count)
            {
                Array.ForEach(batch[done..], request => _writer.TryAdd(request));
                byte[] entry = _writer.Complete(Run, Engine.FindRun(Run)!.Value.LastBatch + 1);
                _log.Add(Engine.LastIndex + 1, entry);
                SentBytes += entry.Length;
                Apply(entry);
            }

            if (IsSpent)
            {
                break;
            }

            Wait(0);
        }
    }

    public void Wait(long milliseconds)
    {
        _nowMs += milliseconds;
        while (!IsSpent && NextEntryOfLeader() is { } entry)
        {
            LeaderBytes += entry.Length;
            Apply(entry);
        }
    }

    public void Capture() => Record(Marks.CheckSnapshot(Engine));

    private void Record(BrokenPromise? broken)
    {
        if (broken is not null)
        {
            Broken.TryAdd(broken.Kind, $"entry {Engine.LastIndex}: {broken.Text}");
        }
    }

    private byte[]? NextEntryOfLeader()
    {
        if (Engine.NextHostWithoutHeaders(0) is not { } host)
        {
            return Engine.NextAdvanceMs <= _nowMs + 1 ? BatchWriter.Alone(default(AdvanceTime)) : null;
        }

        IEnumerable<Delivery> letters = Engine.DeadLettersWithoutHeaders(host, 0).Take(ForwardDeadLetters.MaxRoutes);
        DeadLetterHeaders[] headers = [.. letters.Select(letter => new DeadLetterHeaders(
            letter.Queue, letter.Position, MessageContent.Of(_log[letter.Message.Entry], letter.Message).Properties))];
        TimeSpan before = Environment.CpuUsage.TotalTime;
        byte[] entry = Engine.EntryToSend(headers);
        ProcessorTime += Environment.CpuUsage.TotalTime - before;
        return entry;
    }

    private void Apply(byte[] payload)
    {
        // A node checks an entry on another thread, so the check is not measured.
        var entry = new CommittedEntry(Engine.LastIndex + 1, ++_nowMs, payload) { IsChecked = Batch.TryRead(payload, out _) };
        _promises.BeforeEntry(Engine);
        TimeSpan before = Environment.CpuUsage.TotalTime;
        Engine.Apply(entry, _results);
        ProcessorTime += Environment.CpuUsage.TotalTime - before;
        Record(_promises.AfterEntry(Engine, payload, _results));
        CountedSteps += _results.Work;
        Deliveries.AddRange(_results.Deliveries);

        // A node reads the hash after each turn, which empties the set of changed queues.
        _ = Engine.StateHash;
    }
}
