namespace RaftMQ.Queues.Results;

/// <summary>
/// The result of one request: a refusal, or one typed value. <see cref="Kind"/> says which value the result holds, and reading a
/// value of another kind throws. If the result holds no value, as after a refusal, every value can be read and returns its
/// default.
/// </summary>
/// <remarks>The values share their fields, so a result is small and needs no allocation.</remarks>
public readonly record struct RequestResult
{
    private readonly uint _id;
    private readonly int _count;
    private readonly ulong _start;
    private readonly ulong _rest;

    /// <summary>Restores a value that <see cref="KeyResult"/> has stored as its <see cref="IdAndCount"/>.</summary>
    internal RequestResult(ResultKind kind, uint id, int count) => (Kind, _id, _count) = (kind, id, count);

    public ResultKind Kind { get; private init; }

    public Refusal Refusal { get; init; }

    public bool IsRefused => Refusal != Refusal.None;

    /// <summary>
    /// Whether the request changed nothing because it had been executed before. This is the case if its idempotency key is known,
    /// or if all target queues of a publish know its deduplication id. The result of a duplicate repeats the original result, as
    /// far as the engine has stored that result.
    /// </summary>
    public bool IsDuplicate { get; init; }

    /// <summary>The queue setting that caused the refusal, if any.</summary>
    public QueueSetting Setting { get; init; }

    /// <summary>With <see cref="Refusal.LimitReached"/>: the exhausted resource.</summary>
    public Resource Resource { get; init; }

    /// <summary>
    /// With <see cref="Refusal.LimitReached"/>: whose limit was reached. If a virtual host or a user has used up its share of a
    /// limit, <see cref="Limit"/> is the limit of the whole cluster.
    /// </summary>
    public LimitScope Scope { get; init; }

    /// <summary>
    /// Whether the request was refused by a shared limit on messages, bytes or memory. Consuming messages frees these resources.
    /// </summary>
    public bool LacksSpace => Refusal == Refusal.LimitReached && ResourceRow.Of(Resource).IsSpace;

    /// <summary>Whether a publish was refused for a mistake of its client. This breaks its <see cref="Request.Fence"/>.</summary>
    public bool IsInvalidMessage => Refusal is Refusal.NoSuchExchange or Refusal.InternalExchange or Refusal.MessageTooLarge
        or Refusal.TooMuchWork or Refusal.InvalidGroup or Refusal.IdleOption;

    /// <summary>
    /// The name of a queue that had no space for the message. If the publish was not refused, the other target queues have stored
    /// the message; see <see cref="Publish.MayBePartial"/>.
    /// </summary>
    public string? FullQueue { get; init; }

    /// <summary>With a refusal: the limit that was reached, or the value of <see cref="Setting"/> (−1 for null).</summary>
    public long Limit { get; init; }

    /// <summary>
    /// If the request was refused because too many idempotency keys or deduplication ids are stored: the time to wait before a
    /// retry, in milliseconds.
    /// </summary>
    public long RetryAfterMs { get; init; }

    /// <summary>If a publish with an epoch is refused for lack of space or a stale epoch: the epoch for the retry.</summary>
    public uint NextEpoch { get; init; }

    /// <summary>
    /// If a transaction is refused: the index of the operation that caused it. The index counts the settle operations first, and
    /// then the publishes.
    /// </summary>
    public int RefusedOperation { get; init; }

    /// <summary>After a <see cref="CopyRetained"/>: the topic at which the next request continues; null at the end.</summary>
    public string? NextTopic { get; init; }

    public Published Published
    {
        get => Holds(ResultKind.Published) ? new(new MessageId(_start, _id), _count, (int)_rest) : default;
        init => (Kind, _id, _count, _start, _rest) =
            (ResultKind.Published, value.Id.Offset, value.QueueCount, value.Id.Entry, (ulong)value.Cancelled);
    }

    public Received Received
    {
        get => Holds(ResultKind.Received) ? new(_id, (int)_start, _count, (uint)_rest) : default;
        init => (Kind, _id, _count, _start, _rest) =
            (ResultKind.Received, value.QueueId, value.DeliveryCount, (ulong)value.FirstDelivery, value.ReadyCount);
    }

    public Settled Settled
    {
        get => Holds(ResultKind.Settled) ? new((int)_start, _count) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Settled, 0, value.ReceiptCount, (ulong)value.FirstReceipt, 0);
    }

    public Committed Committed
    {
        get => Holds(ResultKind.Committed) ? new((int)_start, _count) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Committed, 0, value.PublishCount, (ulong)value.FirstPublish, 0);
    }

    public Subscribed Subscribed
    {
        get => Holds(ResultKind.Subscribed) ? new(_id, _start == 0 ? null : (long)_start - 1) : default;
        init => (Kind, _id, _count, _start, _rest) =
            (ResultKind.Subscribed, value.QueueId, 0, (ulong)(value.NextOffset + 1 ?? 0), 0);
    }

    public Drained Drained
    {
        get => Holds(ResultKind.Drained) ? new(_count, _id != 0) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Drained, value.MayHaveMore ? 1U : 0, value.Messages, 0, 0);
    }

    public Declared Declared
    {
        get => Holds(ResultKind.Declared) ? new(_id, _count != 0) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Declared, value.Id, value.IsNew ? 1 : 0, 0, 0);
    }

    public Changed Changed
    {
        get => Holds(ResultKind.Changed) ? new(_id, _count != 0) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Changed, value.Id, value.HasEffect ? 1 : 0, 0, 0);
    }

    public Purged Purged
    {
        get => Holds(ResultKind.Purged) ? new(_id, _count, _rest, _start) : default;
        init => (Kind, _id, _count, _start, _rest) =
            (ResultKind.Purged, value.QueueId, value.Messages, value.ContinueFrom, value.ContinueBelow);
    }

    public Restored Restored
    {
        get => Holds(ResultKind.Restored) ? new(_count, _id != 0) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Restored, value.IsComplete ? 1U : 0, value.Messages, 0, 0);
    }

    public Erased Erased
    {
        get => Holds(ResultKind.Erased) ? new(_count, (long)_start) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Erased, 0, value.Entries, (ulong)value.Messages, 0);
    }

    public Imported Imported
    {
        get => Holds(ResultKind.Imported) ? new(_id, _count) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Imported, value.QueueId, value.Messages, 0, 0);
    }

    public ExportedRemoved ExportedRemoved
    {
        get => Holds(ResultKind.ExportedRemoved) ? new(_id, _count) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.ExportedRemoved, value.QueueId, value.Messages, 0, 0);
    }

    public Leased Leased
    {
        get => Holds(ResultKind.Leased) ? new(_id, _count) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Leased, value.QueueId, value.Messages, 0, 0);
    }

    public SessionImported SessionImported
    {
        get => Holds(ResultKind.SessionImported) ? new(_count, _id != 0) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.SessionImported, value.IsDeleted ? 1U : 0, value.Filters, 0, 0);
    }

    public QueueDeleted QueueDeleted
    {
        get => Holds(ResultKind.QueueDeleted) ? new(_id, _count) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.QueueDeleted, value.Id, value.Messages, 0, 0);
    }

    public ExchangeDeleted ExchangeDeleted
    {
        get => Holds(ResultKind.ExchangeDeleted) ? new(_count) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.ExchangeDeleted, 0, value.Bindings, 0, 0);
    }

    public VirtualHostDeleted VirtualHostDeleted
    {
        get => Holds(ResultKind.VirtualHostDeleted) ? new(_id, _count) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.VirtualHostDeleted, value.Id, value.Queues, 0, 0);
    }

    public RunOpened RunOpened
    {
        get => Holds(ResultKind.RunOpened) ? new(_id) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.RunOpened, value.Id, 0, 0, 0);
    }

    public Claimed Claimed
    {
        get => Holds(ResultKind.Claimed) ? new(_id, _count != 0, _start) : default;
        init => (Kind, _id, _count, _start, _rest) =
            (ResultKind.Claimed, value.QueueId, value.IsResumed ? 1 : 0, value.NextSequence, 0);
    }

    public FilterChanged FilterChanged
    {
        get => Holds(ResultKind.FilterChanged) ? new(_count != 0, _start) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.FilterChanged, 0, value.Existed ? 1 : 0, value.RetainedBelow, 0);
    }

    public Scanned Scanned
    {
        get => Holds(ResultKind.Scanned) ? new(_count) : default;
        init => (Kind, _id, _count, _start, _rest) = (ResultKind.Scanned, 0, value.Visits, 0, 0);
    }

    /// <summary>The two numbers that <see cref="KeyResult"/> stores for most kinds of result.</summary>
    internal (uint Id, int Count) IdAndCount => (_id, _count);

    /// <summary>The result without its index into the lists of <see cref="EngineResults"/>, for comparisons.</summary>
    internal RequestResult WithoutIndex() => Kind switch
    {
        ResultKind.Received => this with { Received = Received with { FirstDelivery = 0 } },
        ResultKind.Settled => this with { Settled = Settled with { FirstReceipt = 0 } },
        ResultKind.Committed => this with { Committed = Committed with { FirstPublish = 0 } },
        _ => this,
    };

    private bool Holds(ResultKind kind) => Kind == kind || Kind == ResultKind.None
        ? Kind == kind
        : throw new InvalidOperationException($"this result holds {Kind}, not {kind}");

    /// <summary>
    /// Prints the fields for ToString. The compiler-generated method would read every typed value, and would therefore throw.
    /// </summary>
    private bool PrintMembers(StringBuilder text)
    {
        text.Append($"{Kind} ({_id}, {_count}, {_start}, {_rest}), Refusal = {Refusal}, IsDuplicate = {IsDuplicate}, ")
            .Append($"Setting = {Setting}, Resource = {Resource}, Scope = {Scope}, FullQueue = {FullQueue}, Limit = {Limit}, ")
            .Append($"RetryAfterMs = {RetryAfterMs}, NextEpoch = {NextEpoch}, RefusedOperation = {RefusedOperation}, ")
            .Append($"NextTopic = {NextTopic}");
        return true;
    }
}
