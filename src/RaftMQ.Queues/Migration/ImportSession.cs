namespace RaftMQ.Queues.Migration;

/// <summary>
/// One step of the import of an MQTT session from another cluster (src/RaftMQ.Migration/README.md#between-clusters). A repeated
/// step has no second effect.
/// </summary>
/// <param name="Bookmark">The name under which the session stores how many messages it has imported. Each attempt that begins an
/// import chooses a new name, so that the late requests of an earlier attempt are refused.</param>
/// <param name="Session">Has lists only for <see cref="SessionStep.Add"/>: either filters, or packet ids, or scans.</param>
public readonly record struct ImportSession(QueueName Queue, SessionStep Step, Utf8Text Bookmark, ExportedSession Session)
    : IOperation<ImportSession>
{
    /// <summary>The most items in each list of one request.</summary>
    public const int MaxItems = 256;

    public OperationKind Kind => OperationKind.ImportSession;

    static OperationTraits IOperation<ImportSession>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    // A full disk may refuse an import, because no client needs an imported session to consume messages and free space.
    SpaceDemand IOperation.Stores =>
        Step is SessionStep.Cancel or SessionStep.Forget ? SpaceDemand.Nothing : SpaceDemand.Messages;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    // An imported session may belong to any user, and may have any subscription.
    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new($"{Queue}", Queue.VirtualHost, HasEffect: Step == SessionStep.Complete || result.SessionImported.IsDeleted)
        {
            Action = Step == SessionStep.Cancel ? "cancel-session-import" : null,
        };

    RequestResult IOperation.Execute(RequestRules rules) => rules.SessionMoves.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number((long)Step);
        writer.Text(Bookmark);
        Session.Write(writer);
    }

    static ImportSession IOperation<ImportSession>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        var step = (SessionStep)reader.Number((long)SessionStep.Forget);
        Utf8Text bookmark = reader.Text();
        ExportedSession session = ExportedSession.Read(ref reader, step == SessionStep.Add ? MaxItems : 0);
        reader.Require(!bookmark.IsEmpty && session.HasOneKindOfItems);
        reader.Require(step is not (SessionStep.Begin or SessionStep.Complete)
            || session is { ExpiryMs: > 0, Bookmark.IsEmpty: false });
        return new ImportSession(queue, step, bookmark, session);
    }
}

/// <summary>
/// Removes the messages of an MQTT session that another cluster has imported, and finally the session itself. The request is
/// refused if a client has claimed the session since its export.
/// </summary>
/// <param name="Handles">At most <see cref="ImportMessages.MaxMessages"/> messages.</param>
public readonly record struct RemoveSession(QueueName Queue, SessionVersion Version, IReadOnlyList<MessageHandle> Handles)
    : IOperation<RemoveSession>
{
    /// <summary>
    /// Whether the session is deleted, too. It stays if it has more messages, or if it is the last member of a shared
    /// subscription that has messages.
    /// </summary>
    public bool Deletes { get; init; }

    public OperationKind Kind => OperationKind.RemoveSession;

    static OperationTraits IOperation<RemoveSession>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.ExportedRemoved, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new($"{Queue}, {result.ExportedRemoved.Messages} of its messages", Queue.VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.SessionMoves.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Version.QueueId);
        writer.UInt64(Version.Claims);
        HandleList.Write(writer, Handles);
        writer.Flag(Deletes);
    }

    static RemoveSession IOperation<RemoveSession>.Read(ref PayloadReader reader) =>
        new(reader.Name(), new SessionVersion(reader.SmallNumber(), reader.UInt64()), HandleList.Read(ref reader))
        {
            Deletes = reader.Flag(),
        };
}
