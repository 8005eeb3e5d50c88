namespace RaftMQ.Queues.State;

/// <summary>The pages of all collections of an engine. At most about 4 MiB of unused pages are pooled.</summary>
internal sealed class EngineMemory(CaptureVersions versions)
{
    private const int MaxFreeItems = 16 * 1024;

    public CaptureVersions Versions { get; } = versions;

    public PageStore<ulong, Message> Ready { get; } = new(versions, MaxFreeItems);

    public PageStore<ulong, Hold> Held { get; } = new(versions, MaxFreeItems);

    public PageStore<ulong, KeyRecord> RequestKeys { get; } = new(versions, MaxFreeItems);

    public PageStore<ulong, KeyRecord> MessageIds { get; } = new(versions, MaxFreeItems);

    public PageStore<ulong, ConsumerRecord> Consumers { get; } = new(versions, MaxFreeItems / 2);

    public PageStore<Pair, QueueConsumers.Member> ConsumerOrders { get; } = new(versions, MaxFreeItems / 4);

    public PageStore<ulong, OriginPages.Reference> Origins { get; } = new(versions, MaxFreeItems);

    public PageStore<ulong, GroupMember> GroupMembers { get; } = new(versions, MaxFreeItems / 4);

    public PageStore<ulong, QueueGroups.ActiveCount> GroupCounts { get; } = new(versions, MaxFreeItems / 4);

    public PageStore<Pair, PairSet.Nothing> Indexes { get; } = new(versions, MaxFreeItems);

    public SharedBodies SharedBodies { get; } = new(new PageStore<Pair, SharedBodies.Copies>(versions, MaxFreeItems / 4));
}
