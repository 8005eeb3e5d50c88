namespace RaftMQ.Queues.Consumers;

/// <summary>Ends the consumers of a session, deletes its exclusive queues, and frees the queue that it has claimed.</summary>
/// <param name="Session">The id of the session within the sender's run, from 1.</param>
public readonly record struct EndSession(uint Session) : IOperation<EndSession>
{
    /// <summary>Whether the connection has ended without a closing handshake.</summary>
    public bool HasBroken { get; init; }

    public OperationKind Kind => OperationKind.EndSession;

    static OperationTraits IOperation<EndSession>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // No permission is needed, because a connection can only refer to its own session.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Runs.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Session);
        if (HasBroken)
        {
            writer.Flag(true);
        }
    }

    static EndSession IOperation<EndSession>.Read(ref PayloadReader reader)
    {
        var end = new EndSession(reader.SmallNumber()) { HasBroken = !reader.IsAtEnd };
        reader.Require(end.Session != 0 && (!end.HasBroken || reader.Flag()));
        return end;
    }
}
