namespace RaftMQ.Queues.Publishes;

/// <summary>
/// Reports that a worker has acked input messages, while the results that it had published before were never stored
/// (src/RaftMQ.Broker/README.md#paused-publishers). The operation changes no state. It is in the log only so that the journal of
/// each node records the loss.
/// </summary>
/// <param name="Queue">The id of the queue of the acknowledged messages.</param>
/// <param name="Messages">The number of these messages, from 1.</param>
public readonly record struct ReportLostResults(uint Queue, uint Messages) : IOperation<ReportLostResults>
{
    public OperationKind Kind => OperationKind.ReportLostResults;

    static OperationTraits IOperation<ReportLostResults>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // No permission is needed, because only the node sends this, for messages that its client has received.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Settling.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Queue);
        writer.Number(Messages);
    }

    static ReportLostResults IOperation<ReportLostResults>.Read(ref PayloadReader reader)
    {
        var report = new ReportLostResults(reader.SmallNumber(), reader.SmallNumber());
        reader.Require(report.Messages != 0);
        return report;
    }
}
