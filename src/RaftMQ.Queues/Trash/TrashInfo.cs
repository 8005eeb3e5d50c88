namespace RaftMQ.Queues.Trash;

/// <summary>Why messages were removed. The numbers are part of the snapshot format.</summary>
public enum TrashCause : byte
{
    Purged,
    QueueDeleted,

    /// <summary>Nobody had used the queue for its expiry time.</summary>
    QueueExpired,
    MessageDeleted,

    /// <summary>A <see cref="ChangeQueue"/> has put the queue over a limit.</summary>
    SettingsChanged,

    /// <summary>A policy that was set or deleted has put the queue over a limit.</summary>
    PolicyChanged,

    /// <summary>Dead letters or due messages have reached no queue, or an MQTT client could not be sent its messages.</summary>
    Undeliverable,

    /// <summary>An MQTT queue has ended with messages, or a temporary queue with dead letters that waited in it.</summary>
    QueueEnded,

    /// <summary>See <see cref="Publish.GoesToTrash"/>.</summary>
    Refused,

    /// <summary>One entry has the definitions of the virtual host, and one more for each queue has its messages.</summary>
    VirtualHostDeleted,
}

/// <summary>Whether the trash has the messages of an entry. The numbers are part of the snapshot format.</summary>
public enum TrashState : byte
{
    Kept,

    /// <summary>There was too little spare memory or disk space, at the removal or later.</summary>
    Evicted,

    /// <summary>
    /// The trash is off, or does not take the messages of such a queue. The entry exists only for the warning about a change.
    /// </summary>
    NotTaken,
}

/// <summary>Who has removed messages from which queue, and when. Never changes.</summary>
/// <param name="Queue">The name that the queue had.</param>
/// <param name="AtMs">The log time.</param>
public sealed record Removal(TrashCause Cause, QueueName Queue, uint QueueId, long AtMs)
{
    /// <summary>An upper bound for the encoded size: four strings of at most 255 bytes, and the numbers.</summary>
    internal const int MaxEncodedBytes = (4 * 256) + 40;

    /// <summary>Empty if the engine has acted by itself.</summary>
    public Utf8Text User { get; init; }

    /// <inheritdoc cref="ClientLabel.Address"/>
    public Utf8Text Address { get; init; }

    /// <summary>The name of the policy, for <see cref="TrashCause.PolicyChanged"/>.</summary>
    public Utf8Text Policy { get; init; }

    /// <summary>Whether the queue itself was removed, so that a restore has to declare and bind it again.</summary>
    public bool IsOfWholeQueue =>
        Cause is TrashCause.QueueDeleted or TrashCause.QueueExpired or TrashCause.QueueEnded or TrashCause.VirtualHostDeleted;

    /// <summary>
    /// The id of the deleted virtual host whose definitions the entry has; otherwise null. Such an entry belongs to the default
    /// virtual host, and <see cref="Queue"/> is the name of the deleted one. The entries with the messages keep the old id.
    /// </summary>
    public uint? DeletedHost => Cause == TrashCause.VirtualHostDeleted && QueueId == 0 ? (uint)Below : null;

    /// <summary>
    /// Whether the broker has dropped the messages unasked. That can go on all day. So such drops share an entry, and the trash
    /// evicts it before any other entry, without a notice.
    /// </summary>
    public bool IsRoutine => Cause is TrashCause.Undeliverable or TrashCause.QueueEnded or TrashCause.Refused;

    /// <summary>
    /// Whether the messages were dropped because settings or a policy changed. Their removal may then be unintended.
    /// </summary>
    public bool IsSideEffect => Cause is TrashCause.SettingsChanged or TrashCause.PolicyChanged;

    /// <summary>
    /// Tells the open entries of one queue apart: the <see cref="PurgeQueue.Below"/> of a purge, a number above all positions for
    /// single routine drops, or <see cref="DeletedHost"/>; otherwise 0.
    /// </summary>
    internal ulong Below { get; init; }

    internal void Write(PayloadWriter writer)
    {
        writer.Number((long)Cause);
        writer.Name(Queue);
        writer.Flag(Queue.IsOfExchange);
        writer.Number(QueueId);
        writer.Number(AtMs);
        writer.Text(User);
        writer.Text(Address);
        writer.Text(Policy);
        writer.UInt64(Below);
    }

    internal static Removal Read(ref PayloadReader reader)
    {
        var cause = (TrashCause)reader.Number((long)TrashCause.VirtualHostDeleted);
        QueueName queue = reader.Name();
        queue = queue with { Utf8 = queue.Utf8.ToArray(), IsOfExchange = reader.Flag() };
        return new Removal(cause, queue, reader.SmallNumber(), reader.Number(Message.MaxTimeMs))
        {
            User = reader.Text().Copy(),
            Address = reader.Text().Copy(),
            Policy = reader.Text().Copy(),
            Below = reader.UInt64(),
        };
    }
}

/// <summary>One entry of the trash (src/RaftMQ.Queues/README.md#trash). Any thread may keep and read it.</summary>
/// <param name="Id">1, 2, 3… in the order of the removals.</param>
public sealed record TrashInfo(uint Id, Removal Removal, TrashState State)
{
    /// <summary>The log time at which the entry ends.</summary>
    public long EndsMs { get; init; }

    /// <summary>Whether more messages of the same removal may arrive.</summary>
    public bool IsOpen { get; init; }

    /// <summary>How many messages the trash has now. For a <see cref="Removal.DeletedHost"/>, those of all its queues.</summary>
    public long Messages { get; init; }

    /// <summary>The size of these messages in the log, in bytes.</summary>
    public long Bytes { get; init; }

    /// <summary>
    /// How many messages the trash did not take or keep. A message also counts if a restore has skipped it, because a newer
    /// message has the same key or topic.
    /// </summary>
    public long Lost { get; init; }

    /// <summary>How many messages an unfinished restore has brought back.</summary>
    public long Restored { get; init; }

    /// <summary>The declaration and the overrides of the queue. Null unless the entry is kept.</summary>
    public SettingLayers? Layers { get; init; }

    /// <summary>Whether a deleted queue was paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The bindings of a deleted queue, the oldest first.</summary>
    public IReadOnlyList<BindingInfo> Bindings { get; init; } = [];

    /// <summary>What a deleted virtual host or exchange has consisted of.</summary>
    public TrashedDefinitions Definitions { get; init; } = TrashedDefinitions.None;

    /// <summary>The stored offsets of a deleted stream, by the names of their readers.</summary>
    public IReadOnlyDictionary<Utf8Text, long> Offsets { get; init; } = StoredOffsets.None.ByName;
}

/// <summary>What the trash of a virtual host or of the cluster holds.</summary>
/// <param name="Entries">The entries that are <see cref="TrashState.Kept"/>.</param>
/// <param name="Bytes">The size of the messages in the log. A body counts once for each of its messages.</param>
/// <param name="MemoryBytes">See <see cref="QueueEngine.MemoryBytes"/>.</param>
/// <param name="SnapshotBytes">See <see cref="QueueEngine.MaxSnapshotBytes"/>.</param>
public readonly record struct TrashUse(int Entries, long Messages, long Bytes, long MemoryBytes, long SnapshotBytes)
{
    /// <summary>The estimated space on each disk: the bodies, the snapshots, and the reserve for the next snapshot.</summary>
    public long DiskBytes => Bytes + (2 * SnapshotBytes);
}
