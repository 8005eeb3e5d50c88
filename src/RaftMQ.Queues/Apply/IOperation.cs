namespace RaftMQ.Queues.Apply;

/// <summary>
/// The operation of a request. <see cref="Request.Encode"/> writes it, and <see cref="Request.ReadOperation"/> reads it. No
/// member has a default implementation, so the compiler reports each member that a new operation omits
/// (src/RaftMQ.Queues/README.md#operations).
/// </summary>
public interface IOperation
{
    /// <summary>The type code of the operation in the log.</summary>
    OperationKind Kind { get; }

    /// <summary>What the operation stores. This decides whether a node accepts the operation while space is scarce.</summary>
    SpaceDemand Stores { get; }

    /// <summary>
    /// The id of the virtual host that is charged for the request: the request and its idempotency key count towards the limits
    /// of this host. 0 by default.
    /// </summary>
    uint ChargedVirtualHost { get; }

    /// <summary>
    /// The queue name or routing key of the operation; null if it has neither. The text is shown by <c>raftmq inspect</c>, and in
    /// the report about an entry that could not be applied.
    /// </summary>
    string? QueueText { get; }

    /// <summary>
    /// The permission that the user lacks for the operation, or null. The rules follow RabbitMQ's "Access Control".
    /// </summary>
    string? MissingPermission(IRights rights);

    /// <summary>
    /// Describes the executed operation for the audit log. Only called if <see cref="OperationTraits.IsAudited"/>.
    /// </summary>
    AuditedChange ChangeOf(in RequestResult result);

    /// <summary>Writes the fields, without the kind.</summary>
    internal void Write(PayloadWriter writer);

    /// <summary>Executes the operation by calling its method in the given rules.</summary>
    internal RequestResult Execute(RequestRules rules);
}

/// <summary>The static members of an operation type. They are needed before an instance has been decoded.</summary>
internal interface IOperation<TSelf> : IOperation
    where TSelf : struct, IOperation<TSelf>
{
    static abstract OperationTraits Traits { get; }

    /// <summary>Reads what <see cref="IOperation.Write"/> wrote, and checks every field.</summary>
    static abstract TSelf Read(ref PayloadReader reader);
}

/// <summary>
/// An operation that only an administrator or a node may send. It counts towards no virtual host, and a full disk accepts it.
/// </summary>
internal interface IAdminOperation : IOperation
{
    SpaceDemand IOperation.Stores => SpaceDemand.Bookkeeping();

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);
}

/// <summary>The properties that all operations of one kind share.</summary>
/// <param name="KeyedResult">The kind of result that is stored with an idempotency key. Null if the operation allows no key,
/// because repeating the operation is harmless.</param>
/// <param name="IsAudited">Whether the audit log records the operation. True for operations that clients send, unless the
/// operation changes only single messages or consumers.</param>
public readonly record struct OperationTraits(Placement Placement, ResultKind? KeyedResult, bool IsAudited)
{
    public bool MayHaveKey => KeyedResult is not null;

    public static OperationTraits Of(OperationKind kind) => OperationType.Find(kind)!.Traits;
}

/// <summary>The log entries that an operation may be in.</summary>
public enum Placement : byte
{
    /// <summary>In a batch of a run.</summary>
    InRun,

    /// <summary>As the only request of an entry that belongs to no run (run id 0).</summary>
    Alone,

    /// <summary>
    /// The operation may be in a batch of a run, or alone in an entry without a run. The second case is needed because the first
    /// entry of a cluster sets the limits before any run exists.
    /// </summary>
    InRunOrAlone,
}

/// <summary>An operation as the audit log shows it.</summary>
/// <param name="Target">The object of the operation. The text contains no secret and no hash.</param>
/// <param name="VirtualHost">The id of the target's virtual host; null if the target belongs to no virtual host.</param>
/// <param name="HasEffect">False if nothing changed, for example when a client repeats its declarations at each start.</param>
public readonly record struct AuditedChange(string Target, uint? VirtualHost, bool HasEffect = true)
{
    /// <summary>The name of the action; null for the name of the <see cref="OperationKind"/>.</summary>
    public string? Action { get; init; }
}
