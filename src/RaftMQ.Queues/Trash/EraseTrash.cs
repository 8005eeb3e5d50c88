namespace RaftMQ.Queues.Trash;

/// <summary>Removes entries of the trash permanently. Needs <see cref="ClusterFeatures.HasTrash"/>.</summary>
/// <remarks>
/// To erase a single entry, the sender must check the user in the same way as for a <see cref="RestoreTrash"/>.
/// </remarks>
/// <param name="Id">0 for all entries of the virtual host, which only an administrator may erase.</param>
/// <param name="Source">The <see cref="Removal.Queue"/> of the entry.</param>
public readonly record struct EraseTrash(uint Id, QueueName Source) : IOperation<EraseTrash>
{
    /// <summary>
    /// Whether the request is refused if the entry still has messages. The last step of a restore sets this flag.
    /// </summary>
    public bool IfEmpty { get; init; }

    public OperationKind Kind => OperationKind.EraseTrash;

    static OperationTraits IOperation<EraseTrash>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Source.VirtualHost;

    string? IOperation.QueueText => Id == 0 ? null : Source.ToString();

    public static EraseTrash AllOf(uint virtualHost) => new(0, new QueueName(default, virtualHost));

    string? IOperation.MissingPermission(IRights rights) =>
        Id == 0 ? rights.MissingRole(UserRole.Admin) : rights.MissingOnTrash(Source);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new(Id == 0 ? "all entries" : $"{Id} of {Source}", Source.VirtualHost, HasEffect: !IfEmpty);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Trashing.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Id);
        writer.Name(Source);
        writer.Flags(Source.IsOfExchange, IfEmpty);
    }

    static EraseTrash IOperation<EraseTrash>.Read(ref PayloadReader reader)
    {
        uint id = reader.SmallNumber();
        QueueName source = reader.Name();
        (bool isOfExchange, bool ifEmpty) = reader.Flags();
        reader.Require(id != 0 || !ifEmpty);
        return new EraseTrash(id, source with { IsOfExchange = isOfExchange }) { IfEmpty = ifEmpty };
    }
}
