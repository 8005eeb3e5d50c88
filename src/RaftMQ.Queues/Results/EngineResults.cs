using System.Runtime.InteropServices;

namespace RaftMQ.Queues.Results;

/// <summary>
/// What applying one entry led to. The caller keeps one and passes it to each call, so that results
/// need no new memory. The lists are valid until the next call.
/// </summary>
public sealed class EngineResults
{
    private readonly List<RequestResult> _requests = [];

    /// <summary>For each request, the work of the entry up to its end.</summary>
    private readonly List<long> _workUpTo = [];
    private readonly List<Delivery> _deliveries = [];
    private readonly List<SettleResult> _settled = [];
    private readonly List<RequestResult> _published = [];
    private readonly List<DirectReply> _replies = [];
    private readonly List<ConsumerEnd> _endedConsumers = [];
    private readonly List<uint> _readyQueues = [];

    /// <summary>The run that sent the batch, also if it was skipped; 0 for none.</summary>
    public uint Run { get; internal set; }

    /// <summary>The number of the batch in its run; 0 for none.</summary>
    public ulong Batch { get; internal set; }

    /// <summary>
    /// Whether the batch was skipped: its run has ended, or its number is not the next one. Then
    /// all lists are empty.
    /// </summary>
    public bool IsSkipped { get; internal set; }

    /// <summary>
    /// Whether the entry reached <see cref="EngineLimits.MaxWorkPerEntry"/> before its last request. The requests without a
    /// result were not executed, and the next <see cref="Entries.Batch.MaxInFlight"/> batches of the run will be skipped.
    /// </summary>
    public bool IsCut { get; internal set; }

    /// <summary>The steps of <see cref="Queues.Work"/> of all executed requests.</summary>
    public long Work { get; private set; }

    /// <summary>One result for each request, in their order. If applying throws, those of the requests before.</summary>
    public IReadOnlyList<RequestResult> Requests => _requests;

    /// <summary>The messages that were handed out, in the order in which they were.</summary>
    public IReadOnlyList<Delivery> Deliveries => _deliveries;

    /// <summary>
    /// One result for each receipt of each <see cref="Operations.Settle"/>, in their order.
    /// </summary>
    public IReadOnlyList<SettleResult> Settled => _settled;

    /// <summary>
    /// One result for each publish of each <see cref="Operations.Transaction"/>, in their order.
    /// </summary>
    public IReadOnlyList<RequestResult> Published => _published;

    /// <summary>Replies that go to clients at once.</summary>
    public IReadOnlyList<DirectReply> Replies => _replies;

    /// <summary>Consumers whose queue was deleted.</summary>
    public IReadOnlyList<ConsumerEnd> EndedConsumers => _endedConsumers;

    /// <summary>
    /// The numbers of queues that have changed and have messages for takes. A queue may be there
    /// several times.
    /// </summary>
    public IReadOnlyList<uint> ReadyQueues => _readyQueues;

    /// <summary>What became of each attempt to send a dead letter. The reference model follows those that waited.</summary>
    internal List<DeadLetterOutcome> DeadLetters { get; } = [];

    /// <summary>Some of <see cref="Requests"/>, without a copy.</summary>
    public ReadOnlySpan<RequestResult> RepliesAt(Range places) => CollectionsMarshal.AsSpan(_requests)[places];

    /// <summary>The steps of <see cref="Queues.Work"/> of some executed requests.</summary>
    public long WorkOf(int first, int count) =>
        count == 0 ? 0 : _workUpTo[first + count - 1] - (first == 0 ? 0 : _workUpTo[first - 1]);

    /// <summary>Begins the results of the next batch.</summary>
    internal void Clear()
    {
        (Run, Batch, IsSkipped, IsCut, Work) = (0, 0, false, false, 0);
        _workUpTo.Clear();
        DeadLetters.Clear();
        _requests.Clear();
        _deliveries.Clear();
        _settled.Clear();
        _published.Clear();
        _replies.Clear();
        _endedConsumers.Clear();
        _readyQueues.Clear();
    }

    internal void Add(in RequestResult result, long work)
    {
        _requests.Add(result);
        _workUpTo.Add(Work += work);
    }

    internal void Add(in Delivery delivery) => _deliveries.Add(delivery);

    internal void Add(SettleResult result) => _settled.Add(result);

    internal void AddPublished(in RequestResult result) => _published.Add(result);

    internal void Add(in DirectReply reply) => _replies.Add(reply);

    internal void Add(ConsumerEnd end) => _endedConsumers.Add(end);

    internal void AddReady(uint queue) => _readyQueues.Add(queue);
}

/// <summary>What became of an attempt to send a dead letter.</summary>
internal enum DeadLetterOutcome : byte
{
    Sent,

    /// <summary>It has no route, would go round, or its targets are full. The <see cref="DeadLetterStrategy"/> decides.</summary>
    Refused,

    /// <summary>The queue that it was kept for is gone, and the other targets have it. It is dropped.</summary>
    TargetGone,

    /// <summary>Routing it takes more than <see cref="EngineLimits.MaxWorkPerRequest"/>. It is parked.</summary>
    TooMuchWork,

    /// <summary>It has more than <see cref="Origin.MaxDeaths"/> different deaths. It is parked.</summary>
    TooManyDeaths,

    /// <summary>Its route depends on its headers. It waits for <see cref="Operations.RouteDeadLetters"/>.</summary>
    NeedsHeaders,

    /// <summary>Its virtual host or the cluster is at a limit of messages or memory. It waits.</summary>
    NoSpace,

    /// <summary>The request has spent its work for dead letters. It waits.</summary>
    NoWorkLeft,
}
