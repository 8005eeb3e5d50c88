namespace RaftMQ.Queues.Apply;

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

    /// <summary>
    /// For how long no leader has served clients before <see cref="ServingSinceMs"/>, in milliseconds. The offline sessions of
    /// MQTT expire that much later. Only the first such entry after an outage has a value above 0. Needs
    /// <see cref="ClusterFeatures.SubtractsOutages"/>.
    /// </summary>
    public long OutageMs { get; init; }

    /// <summary>A step for the <see cref="LogCalendar"/>; null unless the wall clocks have changed.</summary>
    public ClockStep? Step { get; init; }

    public OperationKind Kind => OperationKind.AdvanceTime;

    static OperationTraits IOperation<AdvanceTime>.Traits => new(Placement.Alone, KeyedResult: null, IsAudited: false);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Time.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(ServingSinceMs);
        writer.Flags(Step is not null, OutageMs > 0);
        Step?.Write(writer);
        if (OutageMs > 0)
        {
            writer.Number(OutageMs);
        }
    }

    static AdvanceTime IOperation<AdvanceTime>.Read(ref PayloadReader reader)
    {
        long servingSinceMs = reader.Number(Message.MaxTimeMs);
        (bool hasStep, bool hasOutage) = reader.Flags();
        var advance = new AdvanceTime
        {
            ServingSinceMs = servingSinceMs,
            Step = hasStep ? ClockStep.Read(ref reader) : null,
            OutageMs = hasOutage ? reader.Number(Message.MaxTimeMs) : 0,
        };
        reader.Require(hasOutage == advance.OutageMs > 0);
        return advance;
    }
}
