namespace RaftMQ.Queues.Migration;

/// <summary>
/// Adds messages of another cluster to one queue, in the state that they had there, and without routing them. The import stops
/// at the first message that is refused. <see cref="Imported.Messages"/> counts the messages before it; only the refusal of
/// the first message refuses the request.
/// </summary>
/// <param name="Queue">Any queue that is not exclusive. An MQTT session must have the <see cref="Bookmark"/> already.</param>
/// <param name="Messages">At most <see cref="MaxMessages"/> messages. Empty only with a <see cref="NextOffset"/>.</param>
public readonly record struct ImportMessages(QueueName Queue, IReadOnlyList<ExportedMessage> Messages)
    : IOperation<ImportMessages>
{
    public const int MaxMessages = 1_000;

    /// <summary>
    /// For a stream or an MQTT session: the name under which it stores the next <see cref="ExportedMessage.Offset"/> of the
    /// source. So each message is imported once. Otherwise empty.
    /// </summary>
    public Utf8Text Bookmark { get; init; }

    /// <summary>Without messages: the next offset of the source, which has removed the messages before it. Otherwise 0.</summary>
    public long NextOffset { get; init; }

    public OperationKind Kind => OperationKind.ImportMessages;

    static OperationTraits IOperation<ImportMessages>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Imported, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Messages;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    // An imported message may name any user and any MQTT client as its publisher.
    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new($"{result.Imported.Messages} to {Queue}", Queue.VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Imports.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Flag(Queue.IsOfExchange);
        writer.Text(Bookmark);
        writer.Number(NextOffset);
        writer.Number(Messages.Count);
        foreach (ExportedMessage message in Messages)
        {
            message.Write(writer);
        }
    }

    static ImportMessages IOperation<ImportMessages>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name() with { IsOfExchange = reader.Flag() };
        Utf8Text bookmark = reader.Text();
        long nextOffset = reader.Number(ExportedMessage.MaxOffset);
        var messages = new ExportedMessage[reader.Number(MaxMessages)];
        reader.Require(messages.Length > 0 ? nextOffset == 0 : nextOffset > 0);
        for (int i = 0; i < messages.Length && reader.IsValid; i++)
        {
            messages[i] = ExportedMessage.Read(ref reader);
        }

        return new ImportMessages(queue, messages) { Bookmark = bookmark, NextOffset = nextOffset };
    }
}

/// <summary>
/// Removes messages that another cluster has imported. It skips a message that has left, or that a client holds.
/// <see cref="ExportedRemoved.Messages"/> counts the others.
/// </summary>
/// <param name="Handles">At most <see cref="ImportMessages.MaxMessages"/> messages.</param>
public readonly record struct RemoveExported(QueueName Queue, IReadOnlyList<MessageHandle> Handles) : IOperation<RemoveExported>
{
    public OperationKind Kind => OperationKind.RemoveExported;

    static OperationTraits IOperation<RemoveExported>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.ExportedRemoved, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new($"{result.ExportedRemoved.Messages} of {Queue}", Queue.VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Imports.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Flag(Queue.IsOfExchange);
        HandleList.Write(writer, Handles);
    }

    static RemoveExported IOperation<RemoveExported>.Read(ref PayloadReader reader) =>
        new(reader.Name() with { IsOfExchange = reader.Flag() }, HandleList.Read(ref reader));
}

/// <summary>
/// Keeps ready messages from the consumers while they move to another cluster, or renews that lease. A lease is no delivery: if
/// it ends, the message returns unchanged.
/// </summary>
/// <param name="Handles">At most <see cref="ImportMessages.MaxMessages"/> messages.</param>
/// <param name="LeaseMs">The time from now until the lease ends, in milliseconds. With 0, the messages return at once.</param>
public readonly record struct LeaseMessages(QueueName Queue, IReadOnlyList<MessageHandle> Handles, long LeaseMs)
    : IOperation<LeaseMessages>
{
    public OperationKind Kind => OperationKind.LeaseMessages;

    static OperationTraits IOperation<LeaseMessages>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Imports.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        HandleList.Write(writer, Handles);
        writer.Number(LeaseMs);
    }

    static LeaseMessages IOperation<LeaseMessages>.Read(ref PayloadReader reader) =>
        new(reader.Name(), HandleList.Read(ref reader), reader.Number(EngineLimits.MaxDelayMs));
}

/// <summary>The encoding of at most <see cref="ImportMessages.MaxMessages"/> handles.</summary>
internal static class HandleList
{
    public static void Write(PayloadWriter writer, IReadOnlyList<MessageHandle> handles)
    {
        writer.Number(handles.Count);
        foreach (MessageHandle handle in handles)
        {
            writer.Number(handle.QueueId);
            writer.UInt64(handle.Position);
        }
    }

    public static MessageHandle[] Read(ref PayloadReader reader)
    {
        var handles = new MessageHandle[reader.Number(ImportMessages.MaxMessages)];
        for (int i = 0; i < handles.Length && reader.IsValid; i++)
        {
            handles[i] = new MessageHandle(reader.SmallNumber(), reader.UInt64());
        }

        return handles;
    }
}
