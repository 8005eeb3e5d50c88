namespace RaftMQ.Replica.Capacity;

/// <summary>
/// Refuses publishes before the disk is full (src/RaftMQ.Storage/README.md#full-disks). The remaining space is for consuming and
/// for snapshots, which free space again. A leader with a full disk transfers its leadership.
/// </summary>
internal sealed class DiskCapacity(ReplicaContext context)
{
    /// <summary>
    /// The shortest time between two transfers because of a full disk. Otherwise two nodes that are nearly full would pass
    /// leadership back and forth.
    /// </summary>
    private const int BetweenTransfersMs = 5_000;

    /// <summary>
    /// Even a full disk keeps this part of a segment for the trash: 4 MiB by default. Space returns only in whole segments, so
    /// evicting less would gain little or nothing.
    /// </summary>
    private const int LeastTrashRoomShare = 4;

    private (ServerId Leader, RequestOutcome Outcome, LimitReached Limit)? _leaderRefusal;
    private ServerId? _reportingLeader;
    private DiskSpaceInput _space = new(WalSpace.Ample, long.MaxValue);
    private long _snapshotBytes;
    private long _noTransferBeforeMs;

    public FullFollowerCheck Followers { get; } = new(context);

    /// <summary>The space for publishes in bytes, as last reported.</summary>
    public long FreeBytes => _space.FreeBytes;

    /// <inheritdoc cref="WriteAheadLog.Headroom"/>
    public (long Left, long Size) Headroom => _space.Headroom;

    /// <summary>Whether this node refuses publishes because its disk is full.</summary>
    public bool IsFull => _space.Space != WalSpace.Ample;

    /// <summary>Whether even the reserve is used up, so that the requests of ordinary clients are refused.</summary>
    public bool IsExhausted => _space.Space == WalSpace.Exhausted;

    /// <summary>
    /// Whether the log accepts entries. After the reserve, the rest of the last segment is left for an administrator who cleans
    /// up. It stays unused while the cluster accepts publishes, which would fill it at once.
    /// </summary>
    public bool AcceptsEntries => !IsExhausted || (_space.HasRoomForCleanup && RefusalOfPublish(0) is not null);

    /// <summary>False around an election. <see cref="RefusalOfPublish"/> then refuses nothing.</summary>
    public bool KnowsSpaceOfLeader =>
        context.Core.Role == Role.Leader || (_reportingLeader is not null && _reportingLeader == context.Core.Leader);

    /// <summary>The limit that a refusal reports when this node's own disk is full.</summary>
    public LimitReached Limit =>
        _space.BudgetBytes is { } budget ? new LimitReached(NodeLimit.DiskBudget, budget) : new LimitReached(NodeLimit.Disk, 0);

    /// <summary>
    /// The rule that divides the disk among the virtual hosts. The rule is off if there is only one virtual host. The rule is
    /// also off if this node's own disk is full. In that case the leader decides whether to accept publishes, because a majority
    /// may still have space.
    /// </summary>
    /// <remarks>The space of the trash counts as unused, because live messages displace the trash.</remarks>
    public DiskShare Share => new(IsFull || context.Machine.VirtualHosts().Count == 1 || _space.UnusedBytes is not { } unused
        ? null
        : Math.Min(unused, EngineLimits.Highest) + context.Machine.TrashUse.Bytes);

    /// <summary>
    /// How much of this disk the trash may use: half of the free space, so an eviction comes long before the disk is full. Null
    /// while the trash could take all messages twice. So a cluster with ample space never writes a log entry about its disks.
    /// </summary>
    public long? TrashRoomBytes
    {
        get
        {
            QueueEngine queues = context.Machine;

            // FreeBytes is half of the free space already.
            long room = Math.Max(IsFull ? 0 : FreeBytes, _space.SegmentBytes / LeastTrashRoomShare);
            long mostBytes = queues.MessageBytes + queues.TrashUse.Bytes + (2 * queues.MaxSnapshotBytes);
            if (!queues.Features.HasTrash || room / 2 > mostBytes)
            {
                return null;
            }

            // Each new value costs a log entry, so only the first three bits count.
            int cut = Math.Max(0, (int)long.Log2(room) - 2);
            return room >> cut << cut;
        }
    }

    public void OnDiskSpace(DiskSpaceInput input)
    {
        bool isChanged = input.Space != _space.Space;
        _space = input;

        // Without space, Raft neither stores nor acknowledges new entries. The leader sends them again later.
        context.Core.HasSpaceForEntries = AcceptsEntries;
        if (isChanged)
        {
            ReportChange();
        }
    }

    public void OnTick()
    {
        ReportSnapshotSize();
        context.Core.AcceptsPublishes = !IsFull;
        context.Core.HasSpaceForEntries = AcceptsEntries;
        TransferIfFull();
        Followers.OnTick();
    }

    /// <summary>
    /// Returns why a publish is refused, or null if it is allowed. The leader decides. A follower uses the leader's last report,
    /// which may be slightly out of date. The leader still appends the batches that a follower sent before it got the report.
    /// </summary>
    /// <param name="bytes">The size of the request plus the size of the requests that wait ahead of it.</param>
    public (RequestOutcome Outcome, LimitReached Limit)? RefusalOfPublish(long bytes)
    {
        if (context.Core.Role != Role.Leader)
        {
            return _leaderRefusal is var (leader, outcome, reason) && leader == context.Core.Leader ? (outcome, reason) : null;
        }

        // Accepted entries that are not on the disk yet need space, too.
        bool fits = !IsFull && context.Core.Uncommitted.Bytes + bytes <= FreeBytes;
        if (!fits)
        {
            return (RequestOutcome.DiskFull, Limit);
        }

        return context.Core.MajorityAcceptsPublishes ? null
            : (RequestOutcome.DiskFull, new LimitReached(NodeLimit.NodesWithSpace, context.Core.Membership!.Majority));
    }

    /// <summary>Why a virtual host may not publish more on this node; null if it may.</summary>
    /// <param name="bytes">The size of the request plus the size of the requests that wait ahead of it.</param>
    public (RequestOutcome Outcome, LimitReached Limit)? RefusalOfShare(uint virtualHost, long bytes) =>
        Share.Allows(context.Machine, virtualHost, bytes) ? null
            : (RequestOutcome.DiskFull, new LimitReached(NodeLimit.DiskShare, 0));

    public void OnLeaderReport(StatusReport report)
    {
        _reportingLeader = report.From;
        _leaderRefusal = report.Refusal == RequestOutcome.Replied ? null : (report.From, report.Refusal, report.Limit);
    }

    private void ReportChange()
    {
        long? budget = _space.BudgetBytes;
        context.Ports.Report(_space.Space switch
        {
            WalSpace.Ample => new DiskSpaceAvailable(budget),
            WalSpace.ReserveOnly => new DiskFull(budget),
            _ => new DiskReserveUsed(budget),
        });
    }

    private void ReportSnapshotSize()
    {
        long bytes = SnapshotStore.FileBytesOf(context.Machine.MaxSnapshotBytes);
        if (bytes > _snapshotBytes || bytes < _snapshotBytes / 2)
        {
            _snapshotBytes = DiskShare.ReserveFor(context.Machine);
            context.Ports.AskDisk(new NextSnapshotSize(_snapshotBytes));
        }
    }

    private void TransferIfFull()
    {
        bool mayTransfer = IsFull && context.Core.Role == Role.Leader && context.NowMs >= _noTransferBeforeMs;
        if (mayTransfer && FindTargetWithSpace() is { } target && context.Core.TransferLeadership(target))
        {
            _noTransferBeforeMs = context.NowMs + BetweenTransfersMs;
            context.Ports.Report(new LeaderFull(target));
        }
    }

    /// <summary>The voter with free space whose log is the longest.</summary>
    /// <returns>Null if too few voters have free space. In that case a new leader could not commit entries.</returns>
    private NodeId? FindTargetWithSpace()
    {
        Membership membership = context.Core.Membership!;
        PeerProgress? target = null;
        var withSpace = new HashSet<ServerId>();
        foreach (PeerProgress peer in context.Core.Peers)
        {
            bool hasSpace = peer.AcceptsPublishes && context.Core.IsActive(peer) && membership.NewVoters.Contains(peer.Server);
            _ = hasSpace && withSpace.Add(peer.Server);
            target = hasSpace && peer.IsReplicating && (target is null || peer.MatchIndex > target.MatchIndex) ? peer : target;
        }

        return Quorum.IsMajority(membership, withSpace.Contains) ? target?.Server.Node : null;
    }
}
