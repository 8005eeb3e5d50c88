namespace RaftMQ.Queues.Operations;

/// <summary>Ends the consumers of a session, deletes its exclusive queues, and frees the queue that it has claimed.</summary>
/// <param name="Session">The id of the session within the sender's run, from 1.</param>
public readonly record struct EndSession(uint Session) : IOperation<EndSession>
{
    private const int BrokenBit = 1;
    private const int WithdrawsWillBit = 2;
    private const int ExpiryBit = 4;

    /// <summary>
    /// Whether the connection has ended without a closing handshake. Only events show this. Needs
    /// <see cref="ClusterFeatures.NamesClients"/>.
    /// </summary>
    public bool HasBroken { get; init; }

    /// <summary>Whether the will of the claimed queue is removed. Needs <see cref="ClusterFeatures.HasMqtt"/>.</summary>
    public bool WithdrawsWill { get; init; }

    /// <summary>Replaces <see cref="ClaimQueue.ExpiryMs"/>; null keeps it. Needs <see cref="ClusterFeatures.HasMqtt"/>.</summary>
    public long? ExpiryMs { get; init; }

    public OperationKind Kind => OperationKind.EndSession;

    static OperationTraits IOperation<EndSession>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    bool IOperation.NeedsSpace => false;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // No permission is needed, because a connection can only refer to its own session.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Runs.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Session);
        int flags = (HasBroken ? BrokenBit : 0) | (WithdrawsWill ? WithdrawsWillBit : 0) | (ExpiryMs is null ? 0 : ExpiryBit);
        if (flags != 0)
        {
            writer.Number(flags);
        }

        if (ExpiryMs is { } expiryMs)
        {
            writer.Number(expiryMs);
        }
    }

    static EndSession IOperation<EndSession>.Read(ref PayloadReader reader)
    {
        uint session = reader.SmallNumber();
        bool hasFlags = !reader.IsAtEnd;
        long flags = hasFlags ? reader.Number(BrokenBit | WithdrawsWillBit | ExpiryBit) : 0;
        reader.Require(session != 0 && hasFlags == (flags != 0));
        return new EndSession(session)
        {
            HasBroken = (flags & BrokenBit) != 0,
            WithdrawsWill = (flags & WithdrawsWillBit) != 0,
            ExpiryMs = (flags & ExpiryBit) != 0 ? reader.Number(EngineLimits.MaxDelayMs) : null,
        };
    }
}
