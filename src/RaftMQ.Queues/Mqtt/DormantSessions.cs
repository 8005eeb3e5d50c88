namespace RaftMQ.Queues.Mqtt;

/// <summary>Chooses the MQTT session that gives way when a virtual host is full (src/RaftMQ.Mqtt/README.md#sessions).</summary>
internal static class DormantSessions
{
    /// <summary>
    /// Dormant sessions may keep half of a limit. With less, the other queues cause the shortage. A forgotten queue must pause
    /// its publishers, and must not cost the commands of devices that are off for a weekend.
    /// </summary>
    private const int KeptDivisor = 2;

    public static bool IsDormant(Queue queue, long nowMs) => queue is { Claim.OutlivesOwner: true, Owner: 0 }
        && queue.Layers.Overrides.TryGet(QueueSetting.ExpiresUnusedMs, out long? expiryMs) && expiryMs == MqttQueues.OpenEndedMs
        && nowMs - queue.UsedAtMs >= MqttQueues.DormantAfterMs;

    /// <inheritdoc cref="QueueEngine.FindSessionToEvict"/>
    public static Queue? FindVictim(EngineState state, VirtualHostState host, Resource resource, bool isForDevice, long nowMs)
    {
        bool isSpace = ResourceRow.Of(resource).IsSpace;
        Queue? victim = null;
        (long Merit, long OfflineMs) highest = default;
        long total = 0;
        Dictionary<Queue, long> ofShared = isSpace ? UseOfSharedSubscriptions(state, host, resource, nowMs) : [];
        foreach (Queue queue in state.Queues.InOrder.Where(queue => queue.Host == host && IsDormant(queue, nowMs)))
        {
            long used = UseOf(queue, resource) + ofShared.GetValueOrDefault(queue);
            if (used == 0)
            {
                continue;
            }

            total += used;
            (long, long) rank = (isSpace ? used : MeritOfPlace(queue), nowMs - queue.UsedAtMs);
            if (rank.CompareTo(highest) > 0)
            {
                highest = rank;
                victim = queue;
            }
        }

        bool takesItsPlace = isForDevice && !isSpace;
        return takesItsPlace || total > LimitOf(state, host, resource) / KeptDivisor ? victim : null;
    }

    /// <summary>Each session frees one place, so a session without messages goes before all others.</summary>
    private static long MeritOfPlace(Queue queue) => queue.Messages.Count == 0 ? 1 : 0;

    /// <summary>A shared subscription ends with its last member. So if all members are dormant, each is charged a part.</summary>
    private static Dictionary<Queue, long> UseOfSharedSubscriptions(
        EngineState state, VirtualHostState host, Resource resource, long nowMs)
    {
        Dictionary<Queue, long> ofMembers = [];
        foreach (Queue shared in state.Queues.InOrder.Where(queue => queue.Host == host && queue.Traits.EndsWithLastMember))
        {
            Queue[] members = [.. state.Topology.MembersOf(shared.Name).Where(each => !each.IsDead).Select(each => each.Queue!)];
            if (members.Length > 0 && Array.TrueForAll(members, member => IsDormant(member, nowMs)))
            {
                long part = (UseOf(shared, resource) + members.Length - 1) / members.Length;
                Array.ForEach(members, member => ofMembers[member] = ofMembers.GetValueOrDefault(member) + part);
            }
        }

        return ofMembers;
    }

    private static long UseOf(Queue queue, Resource resource) => resource switch
    {
        Resource.Queues => 1,
        Resource.Bindings => queue.Bindings?.Count ?? 0,
        Resource.Messages => queue.Messages.Count,
        Resource.Bytes => queue.Messages.Bytes,
        Resource.MemoryBytes => QueueTable.MemoryBytesOf(queue.Name, queue.Layers, queue.Role)
            + queue.Messages.MemoryBytes + (queue.Bindings?.Sum(static binding => (long)binding.MemoryBytes) ?? 0),
        _ => 0,
    };

    private static long LimitOf(EngineState state, VirtualHostState host, Resource resource)
    {
        long others = state.VirtualHosts.Used(resource) - host.Used(resource);
        long share = SharedLimit.ShareOf(state.Limits[ResourceRow.Of(resource).ClusterLimit], others);
        return Math.Min(share, host.Info.Limits[resource] ?? share);
    }
}
