namespace RaftMQ.Queues.Results;

/// <summary>
/// The results of applying one entry. The caller reuses one instance for all calls, to avoid allocations. The lists are valid
/// until the next call.
/// </summary>
public sealed class EngineResults
{
    private readonly List<RequestResult> _requests = [];

    /// <summary>For each request, the cumulative work of the entry up to the end of that request.</summary>
    private readonly List<long> _workUpTo = [];
    private readonly List<Delivery> _deliveries = [];
    private readonly List<SettleResult> _settled = [];
    private readonly List<RequestResult> _published = [];
    private readonly List<DirectReply> _replies = [];
    private readonly List<ConsumerEnd> _endedConsumers = [];
    private readonly List<uint> _readyQueues = [];

    /// <summary>Gets the events of each entry; null for nobody. It belongs to the caller, and is never cleared.</summary>
    public IEventSink? Events { get; set; }

    /// <summary>The run that sent the batch, even if the batch was skipped; 0 for none.</summary>
    public uint Run { get; internal set; }

    /// <summary>The sequence number of the batch in its run; 0 for none.</summary>
    public ulong Batch { get; internal set; }

    /// <summary>
    /// Whether the batch was skipped, because its run has ended or its number is out of sequence. Then all lists are empty.
    /// </summary>
    public bool IsSkipped { get; internal set; }

    /// <summary>
    /// Whether the entry reached <see cref="EngineLimits.MaxWorkPerEntry"/> before its last request. The requests without a
    /// result were not executed, and the next <see cref="Entries.Batch.MaxInFlight"/> batches of the run will be skipped.
    /// </summary>
    public bool IsCut { get; internal set; }

    /// <summary>The steps of <see cref="Limits.Work"/> of all executed requests.</summary>
    public long Work { get; private set; }

    /// <summary>
    /// One result for each request, in order. If applying throws, the list has the results of the earlier requests.
    /// </summary>
    public IReadOnlyList<RequestResult> Requests => _requests;

    /// <summary>The deliveries, in the order in which they were made.</summary>
    public IReadOnlyList<Delivery> Deliveries => _deliveries;

    /// <summary>One result for each receipt of each <see cref="Settle"/>, in their order.</summary>
    public IReadOnlyList<SettleResult> Settled => _settled;

    /// <summary>One result for each publish of each <see cref="Transaction"/>, in their order.</summary>
    public IReadOnlyList<RequestResult> Published => _published;

    /// <summary>Direct replies, which go to clients without being stored.</summary>
    public IReadOnlyList<DirectReply> Replies => _replies;

    /// <summary>Consumers whose queue was deleted, or whose session was taken over.</summary>
    public IReadOnlyList<ConsumerEnd> EndedConsumers => _endedConsumers;

    /// <summary>The ids of the queues that have changed and have messages to receive. An id may occur several times.</summary>
    public IReadOnlyList<uint> ReadyQueues => _readyQueues;

    /// <summary>How many settled messages have lost notes, because memory or work was scarce.</summary>
    public int DroppedNotes => NoteLimits.Count(maxBytes => maxBytes < MessageNotes.MaxBytes);

    /// <summary>
    /// The outcome of each attempt to send a dead letter. The reference model in the tests uses this list to learn which dead
    /// letters had to wait.
    /// </summary>
    internal List<DeadLetterOutcome> DeadLetters { get; } = [];

    /// <summary>
    /// For each message that was settled with notes: the bytes that its notes could have; 0 if they have not changed. The
    /// reference model counts neither memory nor work.
    /// </summary>
    internal List<int> NoteLimits { get; } = [];

    /// <summary>The entries of the trash that have found no room. The reference model counts no memory itself.</summary>
    internal List<uint> EvictedTrash { get; } = [];

    /// <summary>For each entry of routine drops that was needed: whether the trash had room to open it.</summary>
    internal List<bool> TrashRoom { get; } = [];

    /// <summary>The messages whose shared body became their own when they were packed. The model has no blocks.</summary>
    internal List<(int Place, MessageHandle Handle)> Unshared { get; } = [];

    /// <summary>Whether a delivery or a restore has stopped for lack of memory. The model cannot follow from there.</summary>
    internal bool LacksMemoryToUnpack { get; set; }

    /// <summary>A range of <see cref="Requests"/>, without a copy.</summary>
    public ReadOnlySpan<RequestResult> RequestsAt(Range places) => CollectionsMarshal.AsSpan(_requests)[places];

    /// <summary>The steps of <see cref="Limits.Work"/> of a range of executed requests.</summary>
    public long WorkOf(int first, int count) =>
        count == 0 ? 0 : _workUpTo[first + count - 1] - (first == 0 ? 0 : _workUpTo[first - 1]);

    internal void Clear()
    {
        (Run, Batch, IsSkipped, IsCut, Work) = (0, 0, false, false, 0);
        _workUpTo.Clear();
        DeadLetters.Clear();
        NoteLimits.Clear();
        EvictedTrash.Clear();
        TrashRoom.Clear();
        Unshared.Clear();
        LacksMemoryToUnpack = false;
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

internal enum DeadLetterOutcome : byte
{
    Sent,

    /// <summary>
    /// The dead letter has no route, would loop, or its targets are full. The <see cref="DeadLetterStrategy"/> decides what
    /// follows.
    /// </summary>
    Refused,

    /// <summary>
    /// The dead letter was kept for one full target queue, and that queue has been deleted. The other targets already have their
    /// copies, so the dead letter is dropped.
    /// </summary>
    TargetGone,

    /// <summary>No binding matches a message that was due in a delayed exchange. The message is removed.</summary>
    Unroutable,

    /// <summary>All targets of a due message know its deduplication id. The message is removed.</summary>
    Duplicate,

    /// <summary>Routing takes more than <see cref="EngineLimits.MaxWorkPerRequest"/>. The dead letter is parked.</summary>
    TooMuchWork,

    /// <summary>
    /// The dead letter has more than <see cref="Origin.MaxDeaths"/> <see cref="Death"/> records, and is parked.
    /// </summary>
    TooManyDeaths,

    /// <summary>The route depends on the headers. The dead letter waits for <see cref="ForwardDeadLetters"/>.</summary>
    NeedsHeaders,

    /// <summary>The virtual host or the cluster is at a limit of messages or memory. The dead letter waits.</summary>
    NoSpace,

    /// <summary>The request has used up its work budget for dead letters. The dead letter waits.</summary>
    NoWorkLeft,
}
