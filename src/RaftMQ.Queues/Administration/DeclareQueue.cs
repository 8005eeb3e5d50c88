namespace RaftMQ.Queues.Administration;

/// <summary>
/// Creates a queue. If the queue exists with an equivalent declaration, nothing changes, but the queue counts as used. A
/// declaration with presets names no flags and arguments, so only its type is compared.
/// </summary>
/// <param name="Owner">For an exclusive queue: the id of the owning session within the sender's run. Otherwise 0.</param>
public readonly record struct DeclareQueue(QueueName Queue, QueueDeclaration Declaration, uint Owner = 0)
    : IOperation<DeclareQueue>
{
    /// <summary>Declares a queue with the presets, and with an override for each setting that differs from them.</summary>
    public DeclareQueue(QueueName queue, QueueSettings settings, uint owner = 0)
        : this(queue, QueueDeclaration.WithPresets(settings.Type), owner) => Overrides = SettingChanges.To(settings);

    /// <summary>The overrides of a new queue. An existing queue must have these values.</summary>
    public SettingChanges Overrides { get; init; } = SettingChanges.None;

    /// <summary>The settings that a new queue has if no policy applies.</summary>
    public QueueSettings Settings => new SettingLayers(Declaration) { Overrides = Overrides }.ToSettings();

    /// <summary>The user who has declared an exclusive queue, as a tag from <see cref="User.TagOf"/>. Otherwise 0.</summary>
    public ulong OwningUser { get; init; }

    /// <summary>Whether the request is refused if the queue exists, with any settings.</summary>
    public bool MustBeNew { get; init; }

    /// <summary>
    /// Whether the request is refused if the queue does not exist. The flag is set, for example, if the declaration has invalid
    /// arguments. Such a declaration must not create a queue, but it may match an existing queue, because RabbitMQ validates
    /// arguments only when it creates a queue.
    /// </summary>
    public bool MustExist { get; init; }

    public OperationKind Kind => OperationKind.DeclareQueue;

    static OperationTraits IOperation<DeclareQueue>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Declared, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Declaration(SnapshotSize.Queue);

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) =>
        MustExist ? rights.MissingOnQueue(Access.Configure, Queue) : rights.MissingToConfigure(Queue, Settings.DeadLetters);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Queue.ToString(), Queue.VirtualHost, result.Declared.IsNew);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Queues.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Owner);
        writer.UInt64(OwningUser);
        writer.Flag(MustBeNew);
        writer.Flag(MustExist);
        Declaration.Write(writer);
        Overrides.Write(writer);
    }

    static DeclareQueue IOperation<DeclareQueue>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        (uint owner, ulong user) = (reader.SmallNumber(), reader.UInt64());
        (bool mustBeNew, bool mustExist) = (reader.Flag(), reader.Flag());
        return new DeclareQueue(queue, QueueDeclaration.Read(ref reader), owner)
        {
            Overrides = SettingChanges.Read(ref reader),
            OwningUser = user,
            MustBeNew = mustBeNew,
            MustExist = mustExist,
        };
    }
}
