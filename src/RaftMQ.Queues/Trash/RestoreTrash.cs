namespace RaftMQ.Queues.Trash;

/// <summary>
/// Moves messages from an entry of the trash to a queue that exists. One request moves a limited number of messages, and a
/// repeated request only continues. The empty entry stays until an <see cref="EraseTrash"/>, so that its bindings survive an
/// interrupted restore. For a <see cref="Removal.DeletedHost"/>, the request moves no message: the virtual host that now has its
/// name gets its entries. Needs <see cref="ClusterFeatures.HasTrash"/>.
/// </summary>
/// <remarks>The sender has to check that its user is an administrator, or is the <see cref="Removal.User"/>.</remarks>
/// <param name="Source">The <see cref="Removal.Queue"/> of the entry.</param>
/// <param name="Target">Another queue in the same virtual host; empty for the source.</param>
public readonly record struct RestoreTrash(uint Id, QueueName Source, Utf8Text Target = default) : IOperation<RestoreTrash>
{
    /// <summary>
    /// Whether an expired message is restored as if it were published now. Without this flag, an expired message makes the
    /// request fail. With this flag, a stream gets all restored messages at its end.
    /// </summary>
    public bool RenewsExpired { get; init; }

    public QueueName TargetName => Target.IsEmpty ? Source : new QueueName(Target.Bytes, Source.VirtualHost);

    public OperationKind Kind => OperationKind.RestoreTrash;

    static OperationTraits IOperation<RestoreTrash>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Messages;

    uint IOperation.ChargedVirtualHost => Source.VirtualHost;

    string? IOperation.QueueText => TargetName.ToString();

    /// <summary>
    /// Two targets need their own permission, because no client can publish to them directly: the delay queue of an exchange, and
    /// the queue of retained messages.
    /// </summary>
    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnTrash(Source) ?? TargetName switch
    {
        { IsOfExchange: true } => rights.MissingOnQueue(Access.Write, Source),
        _ when Source == MqttQueues.RetainedOf(Source.VirtualHost) => rights.MissingRole(UserRole.Admin),
        var target => rights.MissingToPublish(target.VirtualHost, default, new Utf8Text(target.Utf8)),
    };

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new($"{Id} to {TargetName}", Source.VirtualHost, result.Restored.Messages > 0);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Restoring.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Id);
        writer.Name(Source);
        writer.Flag(Source.IsOfExchange);
        writer.Text(Target);
        writer.Flag(RenewsExpired);
    }

    static RestoreTrash IOperation<RestoreTrash>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), reader.Name() with { IsOfExchange = reader.Flag() }, reader.Text())
        {
            RenewsExpired = reader.Flag(),
        };
}
