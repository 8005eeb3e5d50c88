namespace RaftMQ.Queues.Statistics;

/// <summary>Mutes warnings about a queue or an exchange, or unmutes them. The engine only stores which ones are muted.</summary>
/// <param name="Subject">The queue, or with <see cref="QueueName.IsOfExchange"/> the exchange.</param>
public readonly record struct MuteWarnings(QueueName Subject, uint Warnings, bool IsMuted) : IOperation<MuteWarnings>
{
    /// <summary>A set of warnings, with one bit for each state of the diagnosis.</summary>
    public uint Warnings { get; } = Warnings;

    public OperationKind Kind => OperationKind.MuteWarnings;

    static OperationTraits IOperation<MuteWarnings>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Declared, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Subject.VirtualHost;

    string? IOperation.QueueText => Subject.IsOfExchange ? null : Subject.ToString();

    string? IOperation.MissingPermission(IRights rights) => Subject.IsOfExchange
        ? rights.MissingOnExchange(Access.Configure, Subject.VirtualHost, new(Subject.Utf8))
        : rights.MissingOnQueue(Access.Configure, Subject);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new(Subject.ToString(), Subject.VirtualHost) { Action = IsMuted ? null : "unmute-warnings" };

    RequestResult IOperation.Execute(RequestRules rules) =>
        Subject.IsOfExchange ? rules.Topology.Execute(this) : rules.Queues.Execute(this);

    /// <summary>The muted warnings after this operation.</summary>
    internal uint After(uint muted) => IsMuted ? muted | Warnings : muted & ~Warnings;

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Subject);
        writer.Flag(Subject.IsOfExchange);
        writer.Flag(IsMuted);
        writer.Number(Warnings);
    }

    static MuteWarnings IOperation<MuteWarnings>.Read(ref PayloadReader reader)
    {
        QueueName name = reader.Name();
        (bool isOfExchange, bool isMuted) = (reader.Flag(), reader.Flag());
        return new(name with { IsOfExchange = isOfExchange }, reader.SmallNumber(), isMuted);
    }
}
