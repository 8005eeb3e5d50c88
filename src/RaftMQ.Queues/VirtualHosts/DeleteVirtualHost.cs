namespace RaftMQ.Queues.VirtualHosts;

/// <summary>
/// Deletes a virtual host with all its contents. If that is too much work for one request, <see cref="AdvanceTime"/> continues
/// the deletion.
/// </summary>
public readonly record struct DeleteVirtualHost(Utf8Text Name) : IOperation<DeleteVirtualHost>
{
    /// <summary>Whether the request is refused if the virtual host has a queue.</summary>
    public bool IfEmpty { get; init; }

    public OperationKind Kind => OperationKind.DeleteVirtualHost;

    static OperationTraits IOperation<DeleteVirtualHost>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.VirtualHostDeleted, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Name.ToString(), null);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Hosts.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Text(Name);
        writer.Flag(IfEmpty);
    }

    static DeleteVirtualHost IOperation<DeleteVirtualHost>.Read(ref PayloadReader reader) =>
        new(reader.Text()) { IfEmpty = reader.Flag() };
}
