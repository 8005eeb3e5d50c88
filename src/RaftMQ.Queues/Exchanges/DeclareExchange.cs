namespace RaftMQ.Queues.Exchanges;

/// <summary>Creates an exchange. If the exchange exists with equal settings, nothing changes.</summary>
public readonly record struct DeclareExchange(uint VirtualHost, Utf8Text Exchange, ExchangeSettings Settings)
    : IOperation<DeclareExchange>
{
    public OperationKind Kind => OperationKind.DeclareExchange;

    static OperationTraits IOperation<DeclareExchange>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Declared, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Declaration();

    uint IOperation.ChargedVirtualHost => VirtualHost;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) =>
        rights.MissingOnExchange(Access.Configure, VirtualHost, Exchange) ?? (Settings.Alternate.IsEmpty ? null
            : rights.MissingOnExchange(Access.Read, VirtualHost, Exchange)
                ?? rights.MissingOnExchange(Access.Write, VirtualHost, Settings.Alternate)
                ?? rights.MissingToForward(VirtualHost, Settings.Alternate, routingKey: null));

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Exchange.ToString(), VirtualHost, result.Declared.IsNew);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Topology.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        writer.Text(Exchange);
        Settings.Write(writer);
    }

    static DeclareExchange IOperation<DeclareExchange>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), reader.Text(), ExchangeSettings.Read(ref reader));
}
