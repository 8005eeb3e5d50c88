namespace RaftMQ.Queues.Exchanges;

/// <summary>Deletes an exchange with all its bindings.</summary>
public readonly record struct DeleteExchange(uint VirtualHost, Utf8Text Exchange) : IOperation<DeleteExchange>
{
    /// <summary>Whether the request is refused if the exchange is the source of a binding.</summary>
    public bool IfUnused { get; init; }

    /// <summary>
    /// Whether the messages that wait in the exchange are deleted, too. Otherwise they stay, as with RabbitMQ's plugin: when they
    /// are due, an exchange of the same name routes them, if there is one.
    /// </summary>
    public bool DeletesMessages { get; init; }

    public OperationKind Kind => OperationKind.DeleteExchange;

    static OperationTraits IOperation<DeleteExchange>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.ExchangeDeleted, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => VirtualHost;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnExchange(Access.Configure, VirtualHost, Exchange);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Exchange.ToString(), VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Topology.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        writer.Text(Exchange);
        writer.Flag(IfUnused);
        writer.Flag(DeletesMessages);
    }

    static DeleteExchange IOperation<DeleteExchange>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), reader.Text()) { IfUnused = reader.Flag(), DeletesMessages = reader.Flag() };
}
