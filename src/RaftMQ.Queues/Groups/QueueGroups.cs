namespace RaftMQ.Queues.Groups;

/// <summary>
/// The groups of the messages of a queue, by position. The indexes of blocked and active messages are derived. No object exists
/// for a group, so a group without messages costs nothing. <see cref="Grouping"/> has the rules.
/// </summary>
internal sealed class QueueGroups(EngineMemory memory, VirtualHostState host, uint queue)
{
    private const int PriorityBits = 8;

    private readonly SortedPages<ulong, GroupMember> _members = new(memory.GroupMembers, HashSeeds.Of(HashSeeds.Groups, queue));
    private readonly SortedPages<ulong, ActiveCount> _activeCounts = new(memory.GroupCounts, seed: 0);

    // Each pair is a group and the result of OrderOf for one of its messages.
    private readonly PairSet _blocked = new(memory.Indexes);
    private readonly PairSet _active = new(memory.Indexes);

    public long Count => _members.Count;

    public ulong Hash => _members.Hash;

    /// <summary>The <see cref="Footprint"/> of the groups of this many messages in one queue.</summary>
    public static long BytesOf(long members) => members == 0 ? 0 : Footprint.Groups + (members * Footprint.GroupMember);

    public GroupMember? Find(ulong position) => _members.TryGet(position, out GroupMember member) ? member : null;

    public long CountActive(ulong group) => _activeCounts.TryGet(group, out ActiveCount active) ? active.Count : 0;

    /// <summary>The position of the oldest blocked message of a group.</summary>
    public ulong? FirstBlocked(ulong group) => FirstIn(_blocked, group);

    /// <summary>The positions of the blocked messages of a group, the oldest first.</summary>
    public IEnumerable<ulong> BlockedOf(ulong group) =>
        _blocked.SecondsOf(group).Select(order => BitOperations.RotateRight(order, PriorityBits));

    /// <summary>The position of the oldest active message of a group.</summary>
    public ulong? FirstActive(ulong group) => FirstIn(_active, group);

    /// <summary>The position of the next active message of a group that was published after a message.</summary>
    public ulong? ActiveAfter(ulong group, ulong position) => _active.TryGetWithin(group, OrderOf(position) + 1, out Pair pair)
        ? BitOperations.RotateRight(pair.Second, PriorityBits)
        : null;

    /// <summary>The groups that have a blocked message. Do not change the queue during the enumeration.</summary>
    public IEnumerable<ulong> BlockedGroups()
    {
        for (ulong group = 0; _blocked.TryGetFrom(group, 0, out Pair pair); group = pair.First + 1)
        {
            yield return pair.First;
        }
    }

    public void Add(ulong position, GroupMember member)
    {
        CountMembers(1);
        _members.Add(position, member);
        IndexActive(position, member, 1);
    }

    /// <summary>Forgets the group of a message, if it has one. The message must not be blocked.</summary>
    public void Remove(ulong position)
    {
        if (Find(position) is { } member)
        {
            CountMembers(-1);
            _members.Remove(position);
            IndexActive(position, member, -1);
        }
    }

    public void SetActive(ulong position, bool isActive)
    {
        GroupMember before = Find(position)!.Value;
        if (before.IsActive != isActive)
        {
            _members.Replace(position, GroupMember.Of(before.Group, isActive));
            IndexActive(position, GroupMember.Of(before.Group, isActive: true), isActive ? 1 : -1);
        }
    }

    /// <summary>Called when <see cref="Holder.Blocked"/> gets a message (1), or loses it (−1).</summary>
    public void IndexBlocked(ulong position, int sign) => Index(_blocked, Find(position)!.Value.Group, position, sign);

    public void Clear()
    {
        CountMembers(-Count);
        _members.Clear();
        _activeCounts.Clear();
        _blocked.Clear();
        _active.Clear();
    }

    /// <inheritdoc cref="QueueMessages.MoveTo"/>
    public void MoveTo(VirtualHostState other)
    {
        (long memoryBytes, long snapshotBytes) = (BytesOf(Count), Count * SnapshotSize.GroupMember);
        host.CountSize(-memoryBytes, -snapshotBytes);
        host = other;
        host.CountSize(memoryBytes, snapshotBytes);
    }

    public CapturedPages<ulong, GroupMember> Capture() => _members.Capture();

    public ulong ComputeHash() => _members.ComputeHash();

    /// <summary>Moves the priority of a position behind its sequence number, because a group keeps the publish order.</summary>
    private static ulong OrderOf(ulong position) => BitOperations.RotateLeft(position, PriorityBits);

    private static ulong? FirstIn(PairSet index, ulong group) =>
        index.TryGetWithin(group, 0, out Pair pair) ? BitOperations.RotateRight(pair.Second, PriorityBits) : null;

    private static void Index(PairSet index, ulong group, ulong position, int sign)
    {
        if (sign > 0)
        {
            index.Add(group, OrderOf(position));
        }
        else
        {
            index.Remove(group, OrderOf(position));
        }
    }

    private void CountMembers(long added) =>
        host.CountSize(BytesOf(Count + added) - BytesOf(Count), added * SnapshotSize.GroupMember);

    private void IndexActive(ulong position, GroupMember member, int sign)
    {
        if (!member.IsActive)
        {
            return;
        }

        Index(_active, member.Group, position, sign);
        long count = (CountActive(member.Group) > 0 ? _activeCounts.Remove(member.Group).Count : 0) + sign;
        if (count > 0)
        {
            _activeCounts.Add(member.Group, new ActiveCount(count));
        }
    }

    /// <summary>The number of active messages of one group; never 0.</summary>
    internal readonly record struct ActiveCount(long Count) : IPageValue
    {
        public uint Bytes => 0;
    }
}
