namespace RaftMQ.Queues.State;

/// <summary>The pages of all collections of an engine. At most about 4 MiB of unused pages are pooled.</summary>
/// <param name="storesItems">False in a <see cref="SnapshotCheck"/>, whose large collections keep only their totals.</param>
internal sealed class EngineMemory(CaptureVersions versions, bool storesItems)
{
    private const int MaxFreeItems = 16 * 1024;

    /// <summary>See <see cref="QueueEngine.Features"/>. Each queue needs it here for its default settings.</summary>
    public ClusterFeatures Features { get; set; } = ClusterFeatures.Newest;

    /// <inheritdoc cref="EngineLimits.BlockPositions"/>
    public int BlockPositions { get; set; } = EngineLimits.Default.BlockPositions;

    /// <summary>A client that holds so many messages has a backlog that is worth packing. Default 2,048.</summary>
    public int ManyMessages => 16 * BlockPositions;

    public BlockWriter BlockWriter { get; } = new();

    public CaptureVersions Versions { get; } = versions;

    public PageStore<ulong, Message> Ready { get; } = new(versions, MaxFreeItems, storesItems);

    public PageStore<ulong, Block> Blocks { get; } = new(versions, MaxFreeItems / 16, storesItems);

    public PageStore<ulong, Hold> Held { get; } = new(versions, MaxFreeItems, storesItems);

    public PageStore<ulong, KeyRecord> RequestKeys { get; } = new(versions, MaxFreeItems, storesItems);

    public PageStore<ulong, KeyRecord> MessageIds { get; } = new(versions, MaxFreeItems, storesItems);

    public PageStore<ulong, ConsumerRecord> Consumers { get; } = new(versions, MaxFreeItems / 2, storesItems);

    public PageStore<ulong, PrefetchPoolRecord> Pools { get; } = new(versions, MaxFreeItems / 16, storesItems);

    public PageStore<Pair, QueueConsumers.Member> ConsumerOrders { get; } = new(versions, MaxFreeItems / 4);

    public PageStore<ulong, OriginPages.Reference> Origins { get; } = new(versions, MaxFreeItems, storesItems);

    public PageStore<ulong, GroupMember> GroupMembers { get; } = new(versions, MaxFreeItems / 4, storesItems);

    public PageStore<ulong, QueueGroups.ActiveCount> GroupCounts { get; } = new(versions, MaxFreeItems / 4, storesItems);

    public PageStore<Pair, PairSet.Nothing> Indexes { get; } = new(versions, MaxFreeItems, storesItems);

    public PageStore<ulong, MessageDecoder.Bitmap> Bitmaps { get; } = new(versions, maxFreeItems: 0);

    public WaitingListTable WaitingLists { get; } = new(versions, MaxFreeItems / 16, storesItems);

    public SharedBodies SharedBodies { get; } = new(new PageStore<Pair, SharedBodies.Copies>(versions, MaxFreeItems / 4));
}
