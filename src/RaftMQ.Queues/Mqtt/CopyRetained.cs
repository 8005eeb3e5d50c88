namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// Copies the next retained messages that match a subscription into its session, in the order of their topics. The copies share
/// their bodies with the originals. Only cluster version 2 needs this operation; later ones have <see cref="ScanRetained"/>.
/// </summary>
/// <param name="Session">The owner of the session's queue, within the sender's run.</param>
/// <param name="Filter">The <see cref="SessionFilter.Text"/> of the subscription.</param>
/// <param name="Below">See <see cref="FilterChanged.RetainedBelow"/>.</param>
public readonly record struct CopyRetained(uint Session, Utf8Text Filter, ulong Below) : IOperation<CopyRetained>
{
    /// <summary>The <see cref="RequestResult.NextTopic"/> of the previous request; empty in the first request.</summary>
    public Utf8Text From { get; init; }

    public OperationKind Kind => OperationKind.CopyRetained;

    static OperationTraits IOperation<CopyRetained>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => ScanRetained.SpaceOfCopies;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // The permission was checked when the session subscribed.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.RetainedCopies.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Session);
        writer.Text(Filter);
        writer.Number((long)Below);
        writer.Text(From);
    }

    static CopyRetained IOperation<CopyRetained>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), reader.Text(), (ulong)reader.Number(long.MaxValue)) { From = reader.Text() };
}
