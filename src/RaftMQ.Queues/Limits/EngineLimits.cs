namespace RaftMQ.Queues.Limits;

/// <summary>
/// The limits that applying an entry depends on. The limits are replicated, so they are the same on every node. Some limits count
/// units of work: one unit is one message that is delivered, returned or removed. The default values are part of the log format,
/// because a limit that has its default value is not written.
/// </summary>
public sealed record EngineLimits
{
    /// <summary>The longest delay, lease, time to live or other duration: ten years in milliseconds, as in RabbitMQ.</summary>
    public const long MaxDelayMs = 3_650L * 24 * 60 * 60 * 1_000;

    /// <summary>
    /// How long an isolated message waits for an idle consumer, in milliseconds. A message is isolated when it has failed often
    /// and may be a poison message. After this time, the message becomes an ordinary ready message.
    /// </summary>
    public const long IsolationMs = 30_000;

    /// <summary>
    /// The time that a client has to subscribe after it declares an auto-delete queue that already exists, in milliseconds.
    /// During this time, the queue is kept even if it loses its last consumer because the run of that consumer's node ends.
    /// </summary>
    public const long SubscribeGraceMs = 60_000;

    /// <summary>
    /// Replaces <see cref="SubscribeGraceMs"/> if the last consumer ends because its connection has broken. This time is short,
    /// because the declaration may have come from that connection itself. RabbitMQ would then delete the queue at once.
    /// </summary>
    public const long ReconnectGraceMs = 5_000;

    /// <summary>The highest value of a limit on messages or bytes: 2⁵³, which JSON can represent exactly.</summary>
    public const long Highest = 1L << 53;

    internal const EngineLimit Last = EngineLimit.BlockPositions;

    private const int HighestMaxQueues = 1_000_000;
    private const int HighestMaxKeys = 64_000_000;
    private const int MaxWork = 1_000_000;
    private const int MaxSteps = 100_000_000;

    public static EngineLimits Default { get; } = new();

    /// <summary>
    /// The maximum number of queues. Default 30,000. With little memory, <see cref="MaxMemoryBytes"/> is reached first.
    /// </summary>
    public int MaxQueues { get; init; } = 30_000;

    /// <summary>The maximum number of consumers of all queues together. Default 50,000.</summary>
    public int MaxConsumers { get; init; } = 50_000;

    /// <summary>The largest body of a message in bytes. Default 1 MiB, at most 16 MiB.</summary>
    public int MaxMessageBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// The maximum number of idempotency keys that are remembered. The same limit applies separately to the deduplication ids of
    /// all queues together. Default 4,000,000.
    /// </summary>
    public int MaxKeys { get; init; } = 4_000_000;

    /// <summary>How long an idempotency key is remembered, in milliseconds. Default ten minutes.</summary>
    public long IdempotencyKeyWindowMs { get; init; } = 600_000;

    /// <summary>The units of work that every request may use. Default 256.</summary>
    public int WorkPerRequest { get; init; } = 256;

    /// <summary>The extra units of work that a request may use for each message that it adds or settles. Default 2.</summary>
    public int WorkPerMessage { get; init; } = 2;

    /// <summary>The units of work that an EndSession, EndRun or AdvanceTime may use. Default 4,096.</summary>
    public int WorkPerAdvance { get; init; } = 4_096;

    /// <summary>
    /// The units of work that AdvanceTime spends on one queue before it moves to the next queue. Default 1,024.
    /// </summary>
    public int WorkPerTurn { get; init; } = 1_024;

    /// <summary>The maximum number of messages that one purge or redrive request processes. Default 2,000.</summary>
    public int MaxMessagesPerPurge { get; init; } = 2_000;

    /// <summary>The maximum number of messages of all queues together, in any state. Default 100,000,000.</summary>
    public long MaxMessages { get; init; } = 100_000_000;

    /// <summary>
    /// The maximum size of all messages together, in bytes. A body that several queues share counts once. Default 1 TiB.
    /// </summary>
    public long MaxBytes { get; init; } = 1L << 40;

    /// <summary>The maximum number of exchanges. Default 10,000.</summary>
    public int MaxExchanges { get; init; } = 10_000;

    /// <summary>The maximum number of bindings of all exchanges together. Default 100,000.</summary>
    public int MaxBindings { get; init; } = 100_000;

    /// <summary>The maximum number of stored offsets of all streams together. Default 50,000.</summary>
    public int MaxOffsets { get; init; } = 50_000;

    /// <summary>The maximum number of policies. Default 31,000: one for each queue, and some for many queues.</summary>
    public int MaxPolicies { get; init; } = 31_000;

    /// <summary>
    /// The maximum size of the state, in bytes as <see cref="Footprint"/> counts them. The leader sets this limit to the lowest
    /// memory budget among the voters. By default there is no limit.
    /// </summary>
    public long MaxMemoryBytes { get; init; } = Highest;

    /// <summary>
    /// A lower limit for the state, which the leader sets while the heap of a voter is nearly full
    /// (src/RaftMQ.Node/README.md#measured-heap). It does not apply to what consuming needs.
    /// </summary>
    public long MemoryCeilingBytes { get; init; } = Highest;

    /// <summary>
    /// The maximum number of <see cref="Work"/> steps that one request may take to route and store its messages, or to change a
    /// policy. Default 2,000,000, about 100 ms.
    /// </summary>
    public int MaxWorkPerRequest { get; init; } = 2_000_000;

    /// <summary>
    /// The maximum number of <see cref="Work"/> steps for one entry. When this limit is reached, the entry is cut: its remaining
    /// requests are not executed. A request may spend a third of these steps on dead letters. Default 600,000, about 30 ms.
    /// </summary>
    public int MaxWorkPerEntry { get; init; } = 600_000;

    /// <summary>The most that jitter adds to a retry delay, in percent. Default 25. A test broker has 0.</summary>
    public int RetryJitterPercent { get; init; } = 25;

    /// <summary>How long the trash keeps an entry, in milliseconds. Default one day. 0 turns the trash off.</summary>
    public long TrashMs { get; init; } = 24 * 60 * 60 * 1_000;

    /// <summary>
    /// The most <see cref="TrashUse.DiskBytes"/> of the trash. The leader derives this limit from the free space of the voters,
    /// whenever the limit could matter. By default there is no limit.
    /// </summary>
    public long MaxTrashBytes { get; init; } = Highest;

    /// <summary>
    /// How many consecutive positions a new block covers. Default 128. Only tests lower it, so that short queues have blocks.
    /// </summary>
    public int BlockPositions { get; init; } = Block.MaxPositions;

    /// <summary>
    /// The maximum total size of the messages of one transaction, in bytes. A single message may be larger. A node needs several
    /// times the size of an entry in memory to write the entry, so the limit depends on the voter with the least memory. The
    /// limit is 3 MiB if that voter has 192 MiB, and is never more than 16 MiB.
    /// </summary>
    public int MaxTransactionBytes => (int)Math.Clamp(MaxMemoryBytes / 16, MaxMessageBytes, MessageContent.MaxBodyBytes);

    /// <summary>The steps that one request may spend on dead letters.</summary>
    internal int DeadLetterWork => MaxWorkPerEntry / 3;

    public long this[EngineLimit limit] => limit switch
    {
        EngineLimit.MaxQueues => MaxQueues,
        EngineLimit.MaxConsumers => MaxConsumers,
        EngineLimit.MaxMessageBytes => MaxMessageBytes,
        EngineLimit.MaxKeys => MaxKeys,
        EngineLimit.IdempotencyKeyWindowMs => IdempotencyKeyWindowMs,
        EngineLimit.WorkPerRequest => WorkPerRequest,
        EngineLimit.WorkPerMessage => WorkPerMessage,
        EngineLimit.WorkPerAdvance => WorkPerAdvance,
        EngineLimit.WorkPerTurn => WorkPerTurn,
        EngineLimit.MaxMessagesPerPurge => MaxMessagesPerPurge,
        EngineLimit.MaxMessages => MaxMessages,
        EngineLimit.MaxBytes => MaxBytes,
        EngineLimit.MaxExchanges => MaxExchanges,
        EngineLimit.MaxBindings => MaxBindings,
        EngineLimit.MaxPolicies => MaxPolicies,
        EngineLimit.MaxOffsets => MaxOffsets,
        EngineLimit.MaxMemoryBytes => MaxMemoryBytes,
        EngineLimit.MemoryCeilingBytes => MemoryCeilingBytes,
        EngineLimit.MaxWorkPerRequest => MaxWorkPerRequest,
        EngineLimit.MaxWorkPerEntry => MaxWorkPerEntry,
        EngineLimit.RetryJitterPercent => RetryJitterPercent,
        EngineLimit.TrashMs => TrashMs,
        EngineLimit.MaxTrashBytes => MaxTrashBytes,
        EngineLimit.BlockPositions => BlockPositions,
        _ => throw new ArgumentOutOfRangeException(nameof(limit), limit, "there is no such limit"),
    };

    public static ValueRange RangeOf(EngineLimit limit) => limit switch
    {
        EngineLimit.MaxQueues or EngineLimit.MaxConsumers or EngineLimit.MaxExchanges or EngineLimit.MaxBindings
            or EngineLimit.MaxOffsets or EngineLimit.MaxPolicies => new ValueRange(0, HighestMaxQueues),
        EngineLimit.MaxMessageBytes => new ValueRange(0, MessageContent.MaxBodyBytes),
        EngineLimit.MaxKeys => new ValueRange(0, HighestMaxKeys),
        EngineLimit.IdempotencyKeyWindowMs or EngineLimit.TrashMs => new ValueRange(0, MaxDelayMs),
        EngineLimit.WorkPerRequest or EngineLimit.WorkPerMessage => new ValueRange(0, MaxWork),

        // AdvanceTime splits its budget into two halves. Each half, and each turn of a queue, needs at least one unit of work.
        // With less, AdvanceTime would never finish the work that is due.
        EngineLimit.WorkPerAdvance => new ValueRange(2, MaxWork),
        EngineLimit.WorkPerTurn or EngineLimit.MaxMessagesPerPurge => new ValueRange(1, MaxWork),
        EngineLimit.MaxMessages or EngineLimit.MaxBytes or EngineLimit.MaxMemoryBytes or EngineLimit.MemoryCeilingBytes
            or EngineLimit.MaxTrashBytes => new ValueRange(0, Highest),
        EngineLimit.MaxWorkPerRequest or EngineLimit.MaxWorkPerEntry => new ValueRange(1, MaxSteps),
        EngineLimit.RetryJitterPercent => new ValueRange(0, 100),
        EngineLimit.BlockPositions => new ValueRange(1, Block.MaxPositions),
        _ => ValueRange.Empty,
    };

    /// <summary>A copy with a new value for one limit.</summary>
    /// <param name="value">A value that <see cref="RangeOf"/> allows.</param>
    public EngineLimits With(EngineLimit limit, long value) => limit switch
    {
        EngineLimit.MaxQueues => this with { MaxQueues = (int)value },
        EngineLimit.MaxConsumers => this with { MaxConsumers = (int)value },
        EngineLimit.MaxMessageBytes => this with { MaxMessageBytes = (int)value },
        EngineLimit.MaxKeys => this with { MaxKeys = (int)value },
        EngineLimit.IdempotencyKeyWindowMs => this with { IdempotencyKeyWindowMs = value },
        EngineLimit.WorkPerRequest => this with { WorkPerRequest = (int)value },
        EngineLimit.WorkPerMessage => this with { WorkPerMessage = (int)value },
        EngineLimit.WorkPerAdvance => this with { WorkPerAdvance = (int)value },
        EngineLimit.WorkPerTurn => this with { WorkPerTurn = (int)value },
        EngineLimit.MaxMessagesPerPurge => this with { MaxMessagesPerPurge = (int)value },
        EngineLimit.MaxMessages => this with { MaxMessages = value },
        EngineLimit.MaxExchanges => this with { MaxExchanges = (int)value },
        EngineLimit.MaxBindings => this with { MaxBindings = (int)value },
        EngineLimit.MaxOffsets => this with { MaxOffsets = (int)value },
        EngineLimit.MaxPolicies => this with { MaxPolicies = (int)value },
        EngineLimit.MaxMemoryBytes => this with { MaxMemoryBytes = value },
        EngineLimit.MemoryCeilingBytes => this with { MemoryCeilingBytes = value },
        EngineLimit.MaxWorkPerRequest => this with { MaxWorkPerRequest = (int)value },
        EngineLimit.MaxWorkPerEntry => this with { MaxWorkPerEntry = (int)value },
        EngineLimit.RetryJitterPercent => this with { RetryJitterPercent = (int)value },
        EngineLimit.TrashMs => this with { TrashMs = value },
        EngineLimit.MaxTrashBytes => this with { MaxTrashBytes = value },
        EngineLimit.BlockPositions => this with { BlockPositions = (int)value },
        EngineLimit.MaxBytes => this with { MaxBytes = value },
        _ => throw new ArgumentOutOfRangeException(nameof(limit), limit, "not a limit"),
    };
}
