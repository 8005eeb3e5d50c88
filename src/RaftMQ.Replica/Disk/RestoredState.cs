namespace RaftMQ.Replica.Disk;

/// <summary>The state that was restored from a snapshot. The replica continues with the entry after the snapshot.</summary>
/// <param name="Live">The bodies that the state refers to.</param>
public sealed record RestoredState(QueueEngine Machine, SnapshotMetadata Metadata, long Bytes, LiveBodies Live)
{
    /// <summary>
    /// The size in bytes of the log and the body files up to the snapshot's last entry. This data stays on disk because an older
    /// snapshot may need it. 0 if there is no older snapshot.
    /// </summary>
    public long BytesBelow { get; init; }

    /// <summary>Whether <see cref="Live"/> lacks bodies that the snapshot needs: those of the unloaded trash.</summary>
    public bool IsLivePartial { get; } = Machine.HasUnloadedTrash;

    /// <summary>Restores the state from a snapshot that was received completely.</summary>
    /// <exception cref="FormatException">The snapshot is damaged or incomplete.</exception>
    /// <exception cref="StorageRefusedException">This program does not support its cluster version, or the state is too large for
    /// the heap.</exception>
    internal static RestoredState From(SnapshotSink sink, ClusterVersions understands, Heap? heap = null)
    {
        if (!sink.IsComplete)
        {
            throw new FormatException("the snapshot is incomplete");
        }

        RestoredState state;
        try
        {
            state = sink.ReadState((metadata, chunks, bytes) => From(metadata, chunks, bytes, understands, heap));
        }
        catch (StorageDamagedException e)
        {
            throw new FormatException(e.Message);
        }

        RequireRules(state.Metadata, understands);
        LogIndex last = state.Metadata.Last.Index;
        return state.IsLivePartial || state.Live.In(sink.KeptUpTo.Next, last).SequenceEqual(sink.Bodies.In(new LogIndex(1), last))
            ? state
            : throw new FormatException("the message bodies in the snapshot are not those that its state refers to");
    }

    /// <summary>Restores the state from the parts of a snapshot.</summary>
    /// <exception cref="FormatException">The state is not the one that was written.</exception>
    /// <exception cref="StorageRefusedException">This program does not support its cluster version, or the state is too large for
    /// the heap.</exception>
    internal static RestoredState From(
        SnapshotMetadata metadata, IEnumerable<ReadOnlyMemory<byte>> chunks, long bytes, ClusterVersions understands,
        Heap? heap = null)
    {
        VersionCheck.Require(metadata.Configurations, understands, $"the snapshot up to entry {metadata.Last}");
        RequireConfigurations(metadata);
        QueueEngine machine = QueueEngine.Restore(chunks, metadata.StateHash, FeaturesOf(metadata), heap?.StateLimit);
        using EngineSnapshot state = machine.Capture();
        RequireNotNewer(metadata, state.LastIndex, state.LastTimeMs);
        return new RestoredState(machine, metadata, bytes, LiveIn(state));
    }

    /// <exception cref="FormatException">The last entry of the state is after the last entry of the snapshot.</exception>
    internal static void RequireNotNewer(SnapshotMetadata metadata, ulong lastIndex, long lastTimeMs)
    {
        if (lastIndex > metadata.Last.Index.Value || lastTimeMs > metadata.Time.Milliseconds)
        {
            throw new FormatException("the state in the snapshot is newer than its last entry");
        }
    }

    /// <summary>The cluster version of the state in a snapshot.</summary>
    /// <exception cref="FormatException">The snapshot states no version.</exception>
    internal static ClusterFeatures FeaturesOf(SnapshotMetadata metadata) =>
        metadata.Configurations is [.., var last] && ClusterVersions.StatedIn(last) is { } version
            ? new ClusterFeatures(version)
            : throw new FormatException("the snapshot contains no configuration of the cluster");

    /// <summary>Where the payload of a message is in the log.</summary>
    internal static EntryPart PartOf(Message message) =>
        new(new LogIndex(message.Entry), (int)message.Offset, (int)message.Length);

    /// <summary>Lists the bodies that a state refers to.</summary>
    /// <exception cref="FormatException">A message has a position that is impossible in a log entry.</exception>
    internal static LiveBodies LiveIn(EngineSnapshot state)
    {
        var live = new LiveBodies();
        foreach (Message message in state.Messages())
        {
            EntryPart part = PartOf(message);
            if (!part.IsPossible)
            {
                throw new FormatException($"the state contains a message that cannot be in entry {part.Entry}");
            }

            live.Add(part.Entry, part.Offset, part.Length);
        }

        return live;
    }

    /// <summary>Validates a received snapshot with the same rules as received entries.</summary>
    private static void RequireRules(SnapshotMetadata metadata, ClusterVersions understands)
    {
        string? rule = EntryRules.IsValid(metadata.Time) ? null : $"{metadata.Time} is not a valid time";
        rule ??= metadata.Last.Index.Value <= EntryRules.MaxSnapshotIndex ? null
            : $"it ends with entry {metadata.Last}; the highest valid index is {EntryRules.MaxSnapshotIndex}";
        foreach (LogEntry entry in metadata.Configurations)
        {
            rule ??= Consensus.Messages.MessageRules.Broken(entry, understands) ?? EntryRules.Broken([entry], understands);
        }

        if (rule is not null)
        {
            throw new FormatException("the snapshot is invalid: " + rule);
        }
    }

    /// <summary>
    /// Throws unless the configurations are the first entry of the cluster and at most one later membership. Both are decoded
    /// here, so that a format error cannot appear later.
    /// </summary>
    internal static void RequireConfigurations(SnapshotMetadata metadata)
    {
        LogIndex before = LogIndex.Zero;
        foreach (LogEntry entry in metadata.Configurations)
        {
            bool isFirst = before == LogIndex.Zero;
            EntryKind kind = isFirst ? EntryKind.Bootstrap : EntryKind.Membership;
            if (entry.Index <= before || entry.Index > metadata.Last.Index || entry.Kind != kind)
            {
                throw new FormatException("a cluster configuration in the snapshot has the wrong index or entry type");
            }

            before = entry.Index;
            _ = Membership.In(kind, entry.Payload);
        }
    }
}
