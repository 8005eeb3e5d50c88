namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// Copies the next retained messages for the new subscriptions of a session into that session. The subscriptions are served in
/// the order in which they were made. The copies share their bodies with the originals.
/// </summary>
/// <param name="Session">The owner of the session's queue, within the sender's run.</param>
public readonly record struct ScanRetained(uint Session) : IOperation<ScanRetained>
{
    /// <summary>The most messages that one request copies.</summary>
    public const int MaxCopies = 256;

    /// <summary>The most retained messages and subscriptions that one request looks at.</summary>
    public const int MaxVisits = 4_096;

    /// <summary>
    /// Whether the request copies at most one message, and only if the session has nothing in flight. Such a request is allowed
    /// on a full disk. The newer messages of the session wait behind the copies, so without this exception the client could never
    /// consume them and free the space.
    /// </summary>
    public bool IsForFullDisk { get; init; }

    public OperationKind Kind => OperationKind.ScanRetained;

    internal static SpaceDemand SpaceOfCopies =>
        SpaceDemand.Setup(MaxCopies * (SnapshotSize.Message + SnapshotSize.OriginReference + (2 * QueueName.MaxBytes)));

    static OperationTraits IOperation<ScanRetained>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => IsForFullDisk ? SpaceDemand.Nothing : SpaceOfCopies;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // The engine checks the topic of each message.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.RetainedCopies.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Session);
        writer.Flag(IsForFullDisk);
    }

    static ScanRetained IOperation<ScanRetained>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber()) { IsForFullDisk = reader.Flag() };
}
