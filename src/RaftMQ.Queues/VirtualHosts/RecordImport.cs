namespace RaftMQ.Queues.VirtualHosts;

/// <summary>Replaces the record of a node in the <see cref="ImportHistory"/>.</summary>
/// <param name="Fingerprints">Eight bytes for each definition in the node's files. The engine does not look at them.</param>
public readonly record struct RecordImport(uint Node, ReadOnlyMemory<byte> Fingerprints)
    : IOperation<RecordImport>, IAdminOperation
{
    /// <summary>Enough for a million definitions.</summary>
    public const int MaxBytes = 8 * 1024 * 1024;

    public OperationKind Kind => OperationKind.RecordImport;

    static OperationTraits IOperation<RecordImport>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Hosts.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Node);
        writer.Number(Fingerprints.Length);
        writer.Bytes(Fingerprints.Span);
    }

    static RecordImport IOperation<RecordImport>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), reader.Bytes((int)reader.Number(MaxBytes)));
}
