namespace RaftMQ.Queues.Operations;

/// <summary>
/// Handles the deadlines that have passed at the log time of the entry, such as expired leases and messages. Also continues work
/// that earlier requests left unfinished.
/// </summary>
public readonly record struct AdvanceTime : IOperation<AdvanceTime>, IAdminOperation
{
    /// <summary>
    /// The log time since which the leader has served clients without a break. The idle time of a queue counts only from then,
    /// because its clients may have been unable to connect before.
    /// </summary>
    public long ServingSinceMs { get; init; }

    /// <summary>A step for the <see cref="LogCalendar"/>; null unless the wall clocks have changed.</summary>
    public ClockStep? Step { get; init; }

    public OperationKind Kind => OperationKind.AdvanceTime;

    static OperationTraits IOperation<AdvanceTime>.Traits => new(Placement.Alone, KeyedResult: null, IsAudited: false);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Time.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(ServingSinceMs);
        writer.Flag(Step is not null);
        Step?.Write(writer);
    }

    static AdvanceTime IOperation<AdvanceTime>.Read(ref PayloadReader reader) =>
        new() { ServingSinceMs = reader.Number(Message.MaxTimeMs), Step = reader.Flag() ? ClockStep.Read(ref reader) : null };
}
