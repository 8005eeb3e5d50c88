namespace RaftMQ.Queues.Snapshots;

/// <summary>The scalars of a <see cref="Queue"/>.</summary>
internal sealed record QueueRecord(uint Id, QueueName Name, QueueDeclaration Declared, ulong Owner, QueueCounters Counters)
{
    /// <summary>A bit in the number of the role.</summary>
    private const int HasQos0Run = 8;

    public SettingChanges Overrides { get; private init; } = SettingChanges.None;

    public ulong OwningUser { get; private init; }

    public QueueRole Role { get; private init; }

    public Claim? Claim { get; private init; }

    public Qos0Run Qos0Run { get; private init; }

    public ulong NextSequence { get; private init; }

    public OffsetGaps Gaps { get; private init; } = OffsetGaps.None;

    public ulong LastServed { get; private init; }

    public ulong LastTurn { get; private init; }

    /// <summary>The id of <see cref="Queue.Active"/>, or 0.</summary>
    public ulong Active { get; private init; }

    public long KeptUntilMs { get; private init; }

    public long UsedAtMs { get; private init; }

    public long DeadLettersDueMs { get; private init; }

    public bool HadConsumer { get; private init; }

    public bool IsPaused { get; private init; }

    public uint Muted { get; private init; }

    /// <summary>Whether the queue was deleted and still waits for cleanup; see <see cref="QueueTable.PendingCleanup"/>.</summary>
    public bool IsDeleted { get; private init; }

    /// <summary>
    /// The name of the policy, or empty. The name is stored because matching all queues against all policies during a restore can
    /// take very long.
    /// </summary>
    public Utf8Text Policy { get; private init; }

    public Utf8Text OperatorPolicy { get; private init; }

    public static QueueRecord Of(Queue queue) => new(queue.Id, queue.Name, queue.Layers.Declaration, queue.Owner, queue.Counters)
    {
        Overrides = queue.Layers.Overrides,
        OwningUser = queue.OwningUser,
        Role = queue.Role,
        Claim = queue.Claim,
        Qos0Run = queue.Qos0Run,
        NextSequence = queue.NextSequence,
        Gaps = queue.Gaps,
        LastServed = queue.LastServed,
        LastTurn = queue.LastTurn,
        Active = queue.Active?.Id ?? 0,
        KeptUntilMs = queue.KeptUntilMs,
        UsedAtMs = queue.UsedAtMs,
        DeadLettersDueMs = queue.DeadLettersDueMs,
        HadConsumer = queue.HadConsumer,
        IsPaused = queue.IsPaused,
        Muted = queue.Muted,
        IsDeleted = queue.IsDeleted,
        Policy = queue.IsDeleted ? default : queue.Layers.Policy?.Name ?? default,
        OperatorPolicy = queue.IsDeleted ? default : queue.Layers.OperatorPolicy?.Name ?? default,
    };

    public void Write(PayloadWriter writer)
    {
        writer.Number(Id);
        writer.Name(Name);
        writer.Flags(Name.IsOfExchange, Role != QueueRole.Ordinary);
        if (Role != QueueRole.Ordinary)
        {
            writer.Number((long)Role | (Qos0Run == default ? 0L : HasQos0Run));
            Claim?.Write(writer);
        }

        if (Qos0Run != default)
        {
            Qos0Run.Write(writer);
        }

        Declared.Write(writer);
        writer.UInt64(Owner);
        Counters.Write(writer);
        Overrides.Write(writer);
        writer.UInt64(OwningUser);
        writer.UInt64(NextSequence);
        Gaps.Write(writer);
        writer.UInt64(LastServed);
        writer.UInt64(LastTurn);
        writer.UInt64(Active);
        writer.Number(KeptUntilMs);
        writer.Number(UsedAtMs);
        writer.Number(DeadLettersDueMs);
        writer.Flag(HadConsumer);
        writer.Flag(IsPaused);
        writer.Number(Muted);
        writer.Flag(IsDeleted);
        writer.Text(Policy);
        writer.Text(OperatorPolicy);
    }

    public static QueueRecord Read(ref PayloadReader reader)
    {
        uint id = reader.SmallNumber();
        QueueName name = reader.Name();
        (bool isOfExchange, bool hasRole) = reader.Flags();
        name = name with { IsOfExchange = isOfExchange };
        long roleAndFlag = hasRole ? reader.Number((long)QueueRole.SharedSubscription | HasQos0Run) : 0;
        var role = (QueueRole)(roleAndFlag & ~HasQos0Run);
        reader.Require(role <= QueueRole.Trash);
        Claim? claim = role == QueueRole.Session ? Claim.Read(ref reader) : null;
        Qos0Run run = (roleAndFlag & HasQos0Run) != 0 ? Qos0Run.Read(ref reader) : default;
        QueueDeclaration declared = QueueDeclaration.Read(ref reader);
        return new QueueRecord(id, name, declared, reader.UInt64(), QueueCounters.Read(ref reader))
        {
            Overrides = SettingChanges.Read(ref reader) is { IsEmpty: false } overrides ? overrides : SettingChanges.None,
            Role = role,
            Claim = claim,
            Qos0Run = run,
            OwningUser = reader.UInt64(),
            NextSequence = reader.UInt64(),
            Gaps = OffsetGaps.Read(ref reader),
            LastServed = reader.UInt64(),
            LastTurn = reader.UInt64(),
            Active = reader.UInt64(),
            KeptUntilMs = reader.Number(long.MaxValue),
            UsedAtMs = reader.Number(long.MaxValue),
            DeadLettersDueMs = reader.Number(long.MaxValue),
            HadConsumer = reader.Flag(),
            IsPaused = reader.Flag(),
            Muted = reader.SmallNumber(),
            IsDeleted = reader.Flag(),
            Policy = reader.Text(),
            OperatorPolicy = reader.Text(),
        };
    }

    public Queue Restore(EngineState state, Policy? policy, Policy? operatorPolicy, EngineMemory memory)
    {
        // Copy the name, so that it does not keep the snapshot in memory.
        QueueName name = Name with { Utf8 = Name.Utf8.ToArray() };
        var layers = new SettingLayers(Declared)
        {
            Overrides = Overrides,
            Policy = policy,
            OperatorPolicy = operatorPolicy,
        };
        VirtualHostState host =
            Role == QueueRole.Trash ? state.Trash.LedgerOf(name.VirtualHost) : state.VirtualHosts.FindOrDeleted(name.VirtualHost);
        return new Queue(memory, host, Id, name, Owner, layers)
        {
            Counters = Counters,
            OwningUser = OwningUser,
            Role = Role,
            Claim = Claim,
            Qos0Run = Qos0Run,
            NextSequence = NextSequence,
            Gaps = Gaps,
            LastServed = LastServed,
            LastTurn = LastTurn,
            Active = state.Consumers.Find(Active),
            KeptUntilMs = KeptUntilMs,
            UsedAtMs = UsedAtMs,
            DeadLettersDueMs = DeadLettersDueMs,
            HadConsumer = HadConsumer,
            IsPaused = IsPaused,
            Muted = Muted,
            IsDeleted = IsDeleted,
        };
    }
}
