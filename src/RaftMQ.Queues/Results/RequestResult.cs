namespace RaftMQ.Queues.Results;

/// <summary>The result of one request. Fields that its operation does not set are 0.</summary>
public readonly record struct RequestResult
{
    /// <summary>Why it was refused, or <see cref="Refusal.None"/>.</summary>
    public Refusal Refusal { get; init; }

    /// <summary>
    /// Whether it changed nothing because it had been carried out before: its key is remembered, or
    /// all queues of a publish know the id. The other fields are those of the first time, if
    /// remembered.
    /// </summary>
    public bool IsDuplicate { get; init; }

    /// <summary>With a refusal because of a setting of the queue: which setting.</summary>
    public QueueSetting Setting { get; init; }

    /// <summary>With <see cref="Refusal.LimitReached"/>: what there is too little of.</summary>
    public Resource Resource { get; init; }

    /// <summary>With <see cref="Refusal.LimitReached"/>: whose limit it is. For a share, the limit is the cluster's.</summary>
    public LimitScope Scope { get; init; }

    /// <summary>Whether it was refused for a shared limit under which consumers can free space.</summary>
    public bool LacksSpace => Refusal == Refusal.LimitReached && ResourceRow.Of(Resource).IsSpace;

    /// <summary>
    /// If a message does not fit into a queue: the name of this queue. Without a refusal, other queues have got the message;
    /// see <see cref="Operations.Publish.MayBePartial"/>.
    /// </summary>
    public string? FullQueue { get; init; }

    /// <summary>
    /// With a refusal: the limit that was reached, or the value of the setting; −1 if that is null.
    /// </summary>
    public long Limit { get; init; }

    /// <summary>
    /// If too many keys or ids are remembered: when to try again, in milliseconds from now.
    /// </summary>
    public long RetryAfterMs { get; init; }

    /// <summary>Publish: the id of the message.</summary>
    public MessageId Message { get; init; }

    /// <summary>
    /// Declare, change, delete, purge, redrive, take, subscribe: the number of the queue. OpenRun:
    /// the number of the new run. Bind: the number of the binding, or 0 if none was removed.
    /// CreateVirtualHost: its number. A publish with an epoch that lacks space or is stale: the epoch for the next attempt.
    /// </summary>
    public uint Number { get; init; }

    /// <summary>
    /// Publish: how many queues got the message. Take: how many deliveries, from
    /// <see cref="First"/> on. Settle: how many results, from <see cref="First"/> on. Delete,
    /// purge, redrive: how many messages. DeleteExchange: how many bindings. DeleteVirtualHost: how many queues.
    /// Transaction: how many results of publishes, from <see cref="First"/> on. Declarations and Bind: 1 if something
    /// changed, 0 if it was so before. SetUser, SetPermission: 1 if it is new.
    /// </summary>
    public int Count { get; init; }

    /// <summary>
    /// Take: the place of its first delivery in <see cref="EngineResults.Deliveries"/>. Settle:
    /// that of its first result in <see cref="EngineResults.Settled"/>. Transaction: that of its
    /// first publish in <see cref="EngineResults.Published"/>. If a transaction is refused: the
    /// place of the operation that was the reason, counted from the first settle.
    /// </summary>
    public int First { get; init; }

    /// <summary>A take with a consumer: how many messages are still ready, at most 2³² − 1.</summary>
    public uint Left { get; init; }

    /// <summary>
    /// Purge and redrive: 0 if all messages were treated. Otherwise send the same operation again,
    /// with this as its Below and <see cref="Number"/> as its Number.
    /// </summary>
    public ulong ContinueBelow { get; init; }

    /// <summary>
    /// Redrive: the position of the next message; its From when it continues.
    /// </summary>
    public ulong ContinueFrom { get; init; }
}
