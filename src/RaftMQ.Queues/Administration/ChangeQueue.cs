namespace RaftMQ.Queues.Administration;

/// <summary>
/// Sets or removes overrides of a queue. Messages stay where they are, unless the queue exceeds a new limit and drops the oldest
/// messages. A change that names no setting only marks the queue as used, which delays its expiry.
/// </summary>
/// <param name="Session">The id of the requesting session within the sender's run; 0 for none.</param>
public readonly record struct ChangeQueue(QueueName Queue, SettingChanges Changes, uint Session = 0) : IOperation<ChangeQueue>
{
    /// <summary>The settings whose overrides are removed. The layers below then decide their values again.</summary>
    public IReadOnlyList<QueueSetting> Removed { get; init; } = [];

    /// <summary>Whether the request names no setting.</summary>
    public bool IsEmpty => Changes.IsEmpty && Removed.Count == 0;

    internal string Description =>
        string.Join(", ", Removed.Select(setting => $"unset {setting}").Prepend($"{Changes}").Where(part => part.Length > 0));

    public OperationKind Kind => OperationKind.ChangeQueue;

    static OperationTraits IOperation<ChangeQueue>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Declared, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Bookkeeping();

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    // An empty change stands for AMQP's passive declaration, which needs no configure permission.
    string? IOperation.MissingPermission(IRights rights) => IsEmpty
        ? rights.MissingVirtualHost(Queue.VirtualHost)
        : rights.MissingToConfigure(Queue, Changes.DeadLetters);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new($"{Queue}: {Description}", Queue.VirtualHost, !IsEmpty);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Queues.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        Changes.Write(writer);
        writer.ShortBytes([.. Removed.Select(setting => (byte)setting)]);
    }

    static ChangeQueue IOperation<ChangeQueue>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        uint session = reader.SmallNumber();
        return new ChangeQueue(queue, SettingChanges.Read(ref reader), session)
        {
            Removed = Array.ConvertAll(reader.ShortBytes().ToArray(), number => (QueueSetting)number),
        };
    }
}
