namespace RaftMQ.Queues.Trash;

/// <summary>The messages of one removal. Call <see cref="TrashTable.MarkChanged"/> after each change.</summary>
internal sealed class TrashEntry(uint id, Removal removal)
{
    public uint Id => id;

    public Removal Removal => removal;

    public TrashState State { get; set; }

    /// <summary>
    /// A queue with the role <see cref="QueueRole.Trash"/>. It has the id, the name and the declaration of the source, and its
    /// messages keep their positions. Null unless the entry is <see cref="TrashState.Kept"/>.
    /// </summary>
    public Queue? Queue { get; set; }

    /// <inheritdoc cref="TrashInfo.Bindings"/>
    public TrashedBindings Bindings { get; set; } = TrashedBindings.None;

    /// <inheritdoc cref="TrashInfo.Definitions"/>
    public TrashedDefinitions Definitions { get; set; } = TrashedDefinitions.None;

    /// <summary>
    /// Whether this process has only the totals of the messages, because they did not fit into its memory
    /// (src/RaftMQ.Queues/README.md#a-trash-that-does-not-fit). Not replicated.
    /// </summary>
    public bool IsUnloaded { get; set; }

    /// <summary>Whether the entry was evicted after it was kept. Always false before cluster version 4.</summary>
    public bool WasEvictedEarly { get; set; }

    /// <summary>About what an eviction frees of <see cref="TrashUse.MemoryBytes"/>. The entry must be kept.</summary>
    public long MemoryBytes => Footprint.TrashEntry + Queue!.Messages.MemoryBytes + Queue.Messages.OriginBytes
        + Bindings.MemoryBytes + Definitions.MemoryBytes;

    /// <summary>What an eviction frees of <see cref="TrashUse.DiskBytes"/> at least. The entry must be kept.</summary>
    public long DiskBytes =>
        Queue!.Messages.DiskBytes + (2 * (TrashRecord.MaxEncodedBytes + Bindings.EncodedBytes + Definitions.EncodedBytes));

    /// <inheritdoc cref="TrashInfo.IsOpen"/>
    public bool IsOpen { get; set; }

    /// <summary>
    /// False for an entry of cluster version 3. Packing it later would need its messages, which a node may lack.
    /// </summary>
    public bool IsPackable { get; init; }

    /// <inheritdoc cref="TrashInfo.Lost"/>
    public long Lost { get; set; }

    /// <inheritdoc cref="TrashInfo.Restored"/>
    public long Restored { get; set; }

    /// <summary>The entry's part of the state hash, as of the last time that the hash was read.</summary>
    public ulong Hash { get; set; }

    /// <summary>The cached last capture; null if the entry has changed since.</summary>
    public CapturedTrashEntry? Captured { get; set; }

    /// <summary>The <see cref="QueueEvent.Trash"/> of a message that the entry takes now.</summary>
    public uint IdIfKept => Queue is null ? 0 : id;

    public TrashRecord Record => new(id, removal, State, IsOpen, IsPackable, WasEvictedEarly, Lost, Restored);

    /// <summary>Call this before a rule reads or changes single messages.</summary>
    /// <exception cref="TrashNotLoadedException">The entry <see cref="IsUnloaded"/>.</exception>
    public void RequireLoaded()
    {
        if (IsUnloaded)
        {
            throw new TrashNotLoadedException(id);
        }
    }
}

/// <summary>The scalars of a <see cref="TrashEntry"/>.</summary>
internal readonly record struct TrashRecord(
    uint Id, Removal Removal, TrashState State, bool IsOpen, bool IsPackable, bool WasEvictedEarly, long Lost, long Restored)
{
    /// <summary>An upper bound for the encoded size with the numbers that follow. No address needs all its 255 bytes.</summary>
    public const int MaxEncodedBytes = Removal.MaxEncodedBytes + 32;

    public void Write(PayloadWriter writer)
    {
        writer.Number(Id);
        Removal.Write(writer);
        writer.Number((long)State);
        writer.Flags(IsOpen, IsPackable, WasEvictedEarly);
        writer.Number(Lost);
        writer.Number(Restored);
    }

    public static TrashRecord Read(ref PayloadReader reader)
    {
        uint id = reader.SmallNumber();
        Removal removal = Removal.Read(ref reader);
        var state = (TrashState)reader.Number((long)TrashState.NotTaken);
        (bool isOpen, bool isPackable, bool wasEvictedEarly) = reader.ThreeFlags();
        long lost = reader.Number(long.MaxValue);
        return new(id, removal, state, isOpen, isPackable, wasEvictedEarly, lost, Restored: reader.Number(long.MaxValue));
    }

    public TrashEntry Restore() => new(Id, Removal)
    {
        State = State,
        IsOpen = IsOpen,
        IsPackable = IsPackable,
        WasEvictedEarly = WasEvictedEarly,
        Lost = Lost,
        Restored = Restored,
    };
}

/// <summary>The bindings of a deleted queue. They name their exchanges, which may be deleted, too. Immutable.</summary>
internal sealed class TrashedBindings
{
    public TrashedBindings(IReadOnlyList<BindingInfo> all)
    {
        All = all;
        var writer = new PayloadWriter();
        foreach (BindingInfo binding in all)
        {
            Write(writer, binding);
            EncodedBytes += writer.Count;
            Hash += RecordHash.Take(HashSeeds.Trash, writer);
        }
    }

    public static TrashedBindings None { get; } = new([]);

    public IReadOnlyList<BindingInfo> All { get; }

    public ulong Hash { get; }

    public long EncodedBytes { get; }

    public long MemoryBytes => EncodedBytes + ((long)All.Count * Footprint.TrashedBinding);

    public static void Write(PayloadWriter writer, BindingInfo binding)
    {
        writer.Number(binding.Id);
        writer.Text(binding.Exchange);
        writer.Text(binding.RoutingKey);
        writer.Table(binding.Arguments);
    }

    public static BindingInfo Read(ref PayloadReader reader, QueueName queue) => new(
        reader.SmallNumber(), queue.VirtualHost, reader.Text().Copy(), new Utf8Text(queue.Utf8), ToExchange: false,
        reader.Text().Copy(), reader.Table(int.MaxValue));
}
