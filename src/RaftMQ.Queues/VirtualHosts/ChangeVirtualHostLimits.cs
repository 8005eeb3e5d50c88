namespace RaftMQ.Queues.VirtualHosts;

/// <summary>
/// Changes limits of a virtual host. The new limits apply to later requests; nothing that already exceeds them is removed.
/// </summary>
/// <param name="Changes">The new values; null removes a limit. Other limits stay.</param>
public readonly record struct ChangeVirtualHostLimits(uint VirtualHost, ResourceLimits Changes)
    : IOperation<ChangeVirtualHostLimits>, IAdminOperation
{
    public OperationKind Kind => OperationKind.ChangeVirtualHostLimits;

    static OperationTraits IOperation<ChangeVirtualHostLimits>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Changes.ToString(), VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Hosts.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        Changes.Write(writer);
    }

    static ChangeVirtualHostLimits IOperation<ChangeVirtualHostLimits>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), ResourceLimits.Read(ref reader));
}
