namespace RaftMQ.Queues;

// The trash (src/RaftMQ.Queues/README.md#trash). No other member of the engine shows its messages or counts them.
public sealed partial class QueueEngine
{
    public TrashUse TrashUse => _state.Trash.Use;

    /// <inheritdoc cref="TrashTable.Counters"/>
    public (long Restored, long Evicted) TrashCounters => _state.Trash.Counters;

    /// <summary>The size of the whole state in bytes: <see cref="MemoryBytes"/> and the trash.</summary>
    public long MemoryBytesWithTrash => _state.MemoryBytesWithTrash;

    /// <summary>
    /// Whether the trash has entries whose messages did not fit into the memory of this process. Until these are evicted, the
    /// state cannot be encoded or copied (src/RaftMQ.Queues/README.md#a-trash-that-does-not-fit).
    /// </summary>
    public bool HasUnloadedTrash => _state.Trash.Unloaded.Count > 0;

    /// <summary>An <see cref="EngineLimits.MemoryCeilingBytes"/> that evicts all such entries; null if there are none.</summary>
    public long? CeilingWithoutUnloadedTrash => !HasUnloadedTrash ? null
        : TrashRoom.CeilingThatLeaves(_state, _state.Trash.Unloaded.Min(entry => entry.MemoryBytes) - 1);

    /// <summary>Evicts these entries without a log entry. Only for a state from which a new cluster begins.</summary>
    public void EvictUnloadedTrash()
    {
        foreach (TrashEntry entry in _state.Trash.Unloaded.ToArray())
        {
            if (entry.Removal.IsRoutine)
            {
                _state.Trash.Remove(entry);
            }
            else
            {
                _state.Trash.Evict(entry, TrashState.Evicted, _state.Features);
            }
        }
    }

    /// <summary>
    /// The entries whose messages a user has removed, and that were kept at first, but have lost their room. The kept entry of a
    /// deleted virtual host stands for those of its queues, with their lost messages.
    /// </summary>
    public IEnumerable<TrashInfo> EvictedTrash() =>
        from host in _state.Trash.Hosts
        from id in host.Notices
        let entry = _state.Trash.Find(id)!
        where entry.WasEvictedEarly && (entry.Lost > 0 || entry.Removal.DeletedHost is not null)
        group entry.Lost by _state.Trash.OfDeletedHost(host.Ledger.Id) ?? entry into lost
        where !lost.Key.Removal.User.IsEmpty
        orderby lost.Key.Id descending
        select InfoOf(lost.Key) with { Lost = lost.Sum() };

    public TrashUse TrashUseOf(uint virtualHost) => _state.Trash.Of(virtualHost)?.Use ?? default;

    public TrashInfo? FindTrash(uint id) => _state.Trash.Find(id) is { } entry ? InfoOf(entry) : null;

    /// <summary>
    /// The trash entries of a virtual host in all states, the newest first. The engine may apply log entries while you enumerate.
    /// </summary>
    public IEnumerable<TrashInfo> TrashOf(uint virtualHost) => _state.Trash.Of(virtualHost) is { } host
        ? host.Kept.Concat(host.Notices).OrderDescending().Select(FindTrash).OfType<TrashInfo>()
        : [];

    /// <summary>
    /// For each queue that has dropped messages because its settings or a policy changed: its newest trash entry. The key is the
    /// id of the queue.
    /// </summary>
    public Dictionary<uint, TrashInfo> TrashOfChanges()
    {
        Dictionary<uint, TrashInfo> newest = [];
        foreach (TrashEntry entry in _state.Trash.InOrder.Where(each => each.Removal.IsSideEffect))
        {
            newest[entry.Removal.QueueId] = InfoOf(entry);
        }

        return newest;
    }

    /// <summary>
    /// The messages of a trash entry from a position on, in the order of their positions. Each message has the holder that it had
    /// when it was removed. Do not apply a log entry while you enumerate.
    /// </summary>
    public IEnumerable<(StoredMessage Stored, Delivery Delivery, GroupMember? Group)> TrashedMessages(uint id, ulong from = 0)
    {
        Queue? queue = _state.Trash.Find(id)?.Queue;
        for (; queue is not null && queue.Messages.TryGetFrom(from, out StoredMessage stored); from = stored.Position + 1)
        {
            Delivery delivery = queue.DeliveryTo(holder: 0, stored.Position, stored.Message, watermark: default);
            yield return (stored, delivery, queue.Messages.Groups?.Find(stored.Position));
        }
    }

    private TrashInfo InfoOf(TrashEntry entry) => new(entry.Id, entry.Removal, entry.State)
    {
        EndsMs = Trashing.EndOf(entry, _state.Limits),
        IsOpen = entry.IsOpen,
        Messages = (entry.Queue?.Messages.Count ?? 0) + _state.Trash.UseBehind(entry).Messages,
        Bytes = (entry.Queue?.Messages.Bytes ?? 0) + _state.Trash.UseBehind(entry).Bytes,
        Lost = entry.Lost,
        Restored = entry.Restored,
        Layers = entry.Queue?.Layers,
        IsPaused = entry.Queue?.IsPaused == true,
        Bindings = entry.Bindings.All,
        Definitions = entry.Definitions,
        Offsets = (entry.Queue?.Offsets ?? StoredOffsets.None).ByName,
    };
}
