namespace RaftMQ.Queues.Snapshots;

internal sealed class CapturedQueue(Queue queue)
{
    public QueueRecord Record { get; } = QueueRecord.Of(queue);

    public CapturedPages<ulong, Message> Ready { get; } = queue.Messages.CaptureReady();

    public CapturedBlocks? PackedReady { get; } = queue.Messages.CaptureBlocks(holder: 0);

    public CapturedBlocks? PackedParked { get; } = queue.Messages.CaptureBlocks(Holder.Parked);

    public PackingState Packing { get; } = queue.Messages.Packing;

    public long PackedMemoryBytes { get; } = queue.Messages.PackedMemoryBytes;

    public IEnumerable<(ulong Start, Block Block)> Blocks =>
        (PackedReady?.Blocks.Items() ?? []).Concat(PackedParked?.Blocks.Items() ?? []);

    public CapturedPages<ulong, Hold> Held { get; } = queue.Messages.CaptureHeld();

    public CapturedPages<ulong, OriginPages.Reference> Origins { get; } = queue.Messages.CaptureOrigins();

    public CapturedPages<ulong, GroupMember>? Groups { get; } = queue.Messages.Groups?.Capture();

    public StoredOffsets Offsets { get; } = queue.Offsets;

    public OpenPacketIds PacketIds { get; } = queue.PacketIds;

    public RetainedScans Scans { get; } = queue.Scans;

    public CapturedKeys[] Ids { get; } = CapturedKeys.Of(queue.Ids);
}
