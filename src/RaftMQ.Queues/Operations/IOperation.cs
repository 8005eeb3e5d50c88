using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Rules;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// The operation of a request. <see cref="Request.Encode"/> writes it, and <see cref="Request.ReadOperation"/> reads it. No
/// member has a default, so the compiler finds a trait that a new operation has not stated (docs/decisions/0038).
/// </summary>
public interface IOperation
{
    /// <summary>The number of the operation in the log.</summary>
    OperationKind Kind { get; }

    /// <summary>Whether the operation stores something for a long time. A node with a full disk refuses the operation.</summary>
    bool NeedsSpace { get; }

    /// <summary>The virtual host whose share the request and its idempotency key count for; 0 by default.</summary>
    uint ChargedVirtualHost { get; }

    /// <summary>The queue or routing key that <c>raftmq inspect</c> and reports of failed entries show; null for none.</summary>
    string? QueueText { get; }

    /// <summary>What a user lacks for the operation, or null. The rules follow RabbitMQ's "Access Control".</summary>
    string? MissingPermission(IRights rights);

    /// <summary>What the audit log records. Only called if <see cref="OperationTraits.IsAudited"/>.</summary>
    AuditedChange ChangeOf(in RequestResult result);

    /// <summary>Writes the fields, without the kind.</summary>
    internal void Write(PayloadWriter writer);

    /// <summary>Calls the rule of the operation.</summary>
    internal RequestResult Execute(RequestRules rules);
}

/// <summary>The members that are needed before an operation has been read.</summary>
internal interface IOperation<TSelf> : IOperation
    where TSelf : struct, IOperation<TSelf>
{
    static abstract OperationTraits Traits { get; }

    /// <summary>Reads what <see cref="IOperation.Write"/> wrote, and checks every field.</summary>
    static abstract TSelf Read(ref PayloadReader reader);
}

/// <summary>What holds for all operations of one kind.</summary>
/// <param name="KeyedResult">The result that an idempotency key remembers; the kind of the operation must then be below 32. Null
/// if the operation takes no key, because repeating it is harmless.</param>
/// <param name="IsAudited">Whether a client changes more with the operation than single messages and consumers.</param>
public readonly record struct OperationTraits(Placement Placement, ResultKind? KeyedResult, bool IsAudited)
{
    /// <summary>Whether a request with the operation may have an idempotency key.</summary>
    public bool MayHaveKey => KeyedResult is not null;

    /// <summary>The traits of a kind that this program knows.</summary>
    public static OperationTraits Of(OperationKind kind) => OperationType.Find(kind)!.Traits;
}

/// <summary>The log entries that an operation may be in.</summary>
public enum Placement : byte
{
    /// <summary>In a batch of a run.</summary>
    InRun,

    /// <summary>Alone in an entry of run 0.</summary>
    Alone,

    /// <summary>In both. The first entry of a cluster sets its limits, and no run exists then.</summary>
    InRunOrAlone,
}

/// <summary>An operation as the audit log shows it.</summary>
/// <param name="Target">What the operation is about. The text has no secret and no hash.</param>
/// <param name="VirtualHost">The id of the virtual host of the target, if it is in one.</param>
/// <param name="HasEffect">False if everything stayed as it was. Clients repeat their declarations at each start.</param>
public readonly record struct AuditedChange(string Target, uint? VirtualHost, bool HasEffect = true)
{
    /// <summary>The name of the action; null for the name of the <see cref="OperationKind"/>.</summary>
    public string? Action { get; init; }
}
