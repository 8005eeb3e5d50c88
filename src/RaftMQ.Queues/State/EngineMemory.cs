namespace RaftMQ.Queues.State;

/// <summary>The pages of all collections of an engine. At most about 4 MiB of unused pages are pooled.</summary>
internal sealed class EngineMemory
{
    private const int MaxFreeItems = 16 * 1024;

    public EngineMemory()
    {
        Ready = new PageStore<ulong, Message>(Versions, MaxFreeItems);
        Held = new PageStore<ulong, Hold>(Versions, MaxFreeItems);
        RequestKeys = new PageStore<ulong, KeyRecord>(Versions, MaxFreeItems);
        MessageIds = new PageStore<ulong, KeyRecord>(Versions, MaxFreeItems);
        Consumers = new PageStore<ulong, ConsumerRecord>(Versions, MaxFreeItems / 2);
        ConsumerOrders = new PageStore<Pair, QueueConsumers.Member>(Versions, MaxFreeItems / 4);
        Origins = new PageStore<ulong, OriginPages.Reference>(Versions, MaxFreeItems);
        GroupMembers = new PageStore<ulong, GroupMember>(Versions, MaxFreeItems / 4);
        GroupCounts = new PageStore<ulong, QueueGroups.ActiveCount>(Versions, MaxFreeItems / 4);
        BodyCounts = new PageStore<Pair, SharedBodies.Copies>(Versions, MaxFreeItems / 4);
        SharedBodies = new SharedBodies(BodyCounts);
        Indexes = new PageStore<Pair, PairSet.Nothing>(Versions, MaxFreeItems);
    }

    public CaptureVersions Versions { get; } = new();

    public PageStore<ulong, Message> Ready { get; }

    public PageStore<ulong, Hold> Held { get; }

    public PageStore<ulong, KeyRecord> RequestKeys { get; }

    public PageStore<ulong, KeyRecord> MessageIds { get; }

    public PageStore<ulong, ConsumerRecord> Consumers { get; }

    public PageStore<Pair, QueueConsumers.Member> ConsumerOrders { get; }

    public PageStore<ulong, OriginPages.Reference> Origins { get; }

    public PageStore<ulong, GroupMember> GroupMembers { get; }

    public PageStore<ulong, QueueGroups.ActiveCount> GroupCounts { get; }

    public PageStore<Pair, PairSet.Nothing> Indexes { get; }

    public PageStore<Pair, SharedBodies.Copies> BodyCounts { get; }

    public SharedBodies SharedBodies { get; }
}
