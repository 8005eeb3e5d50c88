namespace RaftMQ.Queues.Trash;

internal sealed class CapturedTrashEntry(TrashEntry entry)
{
    public TrashRecord Record { get; } = entry.Record;

    public IReadOnlyList<BindingInfo> Bindings { get; } = entry.Bindings.All;

    public TrashedDefinitions Definitions { get; } = entry.Definitions;

    /// <summary>See <see cref="TrashEntry.MemoryBytes"/>; 0 unless the entry is kept.</summary>
    public long MemoryBytes { get; } = entry.Queue is null ? 0 : entry.MemoryBytes;

    public bool IsUnloaded { get; } = entry.IsUnloaded;

    public CapturedQueue? Queue { get; } = entry.Queue is null ? null : new CapturedQueue(entry.Queue);
}
