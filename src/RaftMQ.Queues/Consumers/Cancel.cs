namespace RaftMQ.Queues.Consumers;

/// <summary>Ends a subscription. The consumer gets no further messages.</summary>
/// <param name="Consumer">The id of the consumer within the sender's run.</param>
/// <param name="ReturnHeld">Whether the consumer's messages return at once. Otherwise the consumer keeps them until they are
/// settled.</param>
public readonly record struct Cancel(uint Consumer, bool ReturnHeld) : IOperation<Cancel>
{
    public OperationKind Kind => OperationKind.Cancel;

    static OperationTraits IOperation<Cancel>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // No permission is needed, because a connection can only refer to its own consumers.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Subscribing.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Consumer);
        writer.Flag(ReturnHeld);
    }

    static Cancel IOperation<Cancel>.Read(ref PayloadReader reader) => new(reader.SmallNumber(), reader.Flag());
}
