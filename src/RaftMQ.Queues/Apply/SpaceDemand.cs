namespace RaftMQ.Queues.Apply;

/// <summary>
/// What an operation stores. A node reads this before the request enters the log, to protect its disk reserve, the disk shares
/// and the limits of messages (src/RaftMQ.Storage/README.md#full-disks).
/// </summary>
public readonly record struct SpaceDemand
{
    /// <summary>The largest request that <see cref="OfConnectedClient"/> counts as setup, in bytes.</summary>
    private const int SmallDeclarationBytes = 1_024;

    private SpaceDemand(SpaceClass kind, int recordBytes)
    {
        Class = kind;
        RecordBytes = recordBytes;
    }

    public static SpaceDemand Nothing => default;

    /// <inheritdoc cref="SpaceClass.Messages"/>
    public static SpaceDemand Messages => new(SpaceClass.Messages, 0);

    /// <inheritdoc cref="SpaceClass.Results"/>
    public static SpaceDemand Results => new(SpaceClass.Results, 0);

    /// <inheritdoc cref="SpaceClass.Definition"/>
    public static SpaceDemand Definition => new(SpaceClass.Definition, 0);

    public SpaceClass Class { get; private init; }

    /// <summary>
    /// An upper bound for the bytes that the request stores in addition to its log entry. Set only for the classes that may be
    /// accepted while the disk is full.
    /// </summary>
    public int RecordBytes { get; private init; }

    /// <summary>Whether the request stores a message for which the engine checks no limit of messages or bytes.</summary>
    public bool IgnoresMessageLimits { get; internal init; }

    /// <summary>Adds an idempotency key, which the engine remembers.</summary>
    public SpaceDemand WithKey() => this with
    {
        Class = Class == SpaceClass.None ? SpaceClass.Bookkeeping : Class,
        RecordBytes = RecordBytes + SnapshotSize.Key,
    };

    /// <summary>
    /// A connected client must declare its queue before it can consume. So a small declaration of such a client counts as setup.
    /// </summary>
    /// <param name="requestBytes">The size of the encoded request.</param>
    public SpaceDemand OfConnectedClient(int requestBytes) =>
        Class == SpaceClass.Declaration && requestBytes <= SmallDeclarationBytes ? this with { Class = SpaceClass.Setup } : this;

    /// <inheritdoc cref="SpaceClass.Bookkeeping"/>
    internal static SpaceDemand Bookkeeping(int recordBytes = 0) => new(SpaceClass.Bookkeeping, recordBytes);

    /// <inheritdoc cref="SpaceClass.Setup"/>
    internal static SpaceDemand Setup(int recordBytes) => new(SpaceClass.Setup, recordBytes);

    /// <inheritdoc cref="SpaceClass.Declaration"/>
    internal static SpaceDemand Declaration(int recordBytes = 0) => new(SpaceClass.Declaration, recordBytes);
}

/// <summary>
/// The classes of requests. The earlier a class is listed, the more clients need it to consume messages and so free a full disk.
/// </summary>
public enum SpaceClass
{
    /// <summary>
    /// The request frees space, or changes something in place. A consumer and the messages that it holds belong here, too,
    /// because they end with their connection or their lease.
    /// </summary>
    None,

    /// <summary>A small record that clients write while they empty a queue: an idempotency key, an offset, a setting.</summary>
    Bookkeeping,

    /// <summary>What a client needs before it can consume: its queue, its bindings, its session with a small will.</summary>
    Setup,

    /// <summary>The messages of a worker (<see cref="Transaction.UsesHeadroom"/>). A full disk has a headroom for them.</summary>
    Results,

    /// <summary>A queue, an exchange or a binding. A full disk refuses it, unless it counts as <see cref="Setup"/>.</summary>
    Declaration,

    /// <summary>A definition that no consumer needs, such as a virtual host or a large policy. A full disk refuses it.</summary>
    Definition,

    /// <summary>New messages. A full disk refuses them.</summary>
    Messages,
}
