namespace RaftMQ.Replica.Persistence;

/// <summary>
/// Transfers leadership if the disk of this leader stalls. A leader may commit entries that are not on its own disk (thesis
/// §10.2.1). Without this check, such a leader would continue until its memory is full, and could not read old entries for a
/// follower. The leader transfers only if another server has been ahead of the leader's disk for an election timeout, because a
/// transfer does not help if all disks are equally slow. A full disk does not count as stalled: <see cref="DiskCapacity"/>
/// handles that case.
/// </summary>
internal sealed class StalledDiskCheck(ReplicaContext context, DiskCapacity capacity)
{
    /// <summary>The oldest write that another server has stored and this disk has not, and when that was first seen.</summary>
    private (ulong WriteId, long SinceMs)? _behind;

    /// <summary>Checks the disk. Called at every tick.</summary>
    /// <param name="oldest">The oldest write that is not durable yet, if any.</param>
    public void Update(PendingWrite? oldest)
    {
        bool isBehind = context.Core.Role == Role.Leader && !capacity.IsExhausted
            && oldest is { } waiting && IsAnotherAhead(waiting.Last.Index);
        if (!isBehind)
        {
            _behind = null;
            return;
        }

        ulong write = oldest!.Value.Number;
        _behind = _behind?.WriteId == write ? _behind : (write, context.NowMs);
        long stalledMs = context.NowMs - _behind!.Value.SinceMs;
        if (stalledMs >= context.ElectionTimeoutMs && context.Core.TransferLeadership(null))
        {
            context.Ports.Report(new LeaderDiskStalled(stalledMs));
        }
    }

    /// <summary>
    /// Whether another server has all entries up to an index, and can be elected without the vote of this node.
    /// </summary>
    private bool IsAnotherAhead(LogIndex last)
    {
        bool isAhead = false;
        foreach (PeerProgress peer in context.Core.Peers)
        {
            isAhead |= peer.MatchIndex >= last && context.Core.CanLeadNow(peer);
        }

        // Count only voters that acknowledge entries. A server that replies only to heartbeats also has a stalled disk, and could
        // not store a vote.
        return isAhead && Quorum.IsMajority(context.Core.Membership!, voter => context.Core.Peers.Any(peer =>
            peer.Server == voter && context.Core.IsActive(peer) && peer.WaitingTicks < context.Core.ElectionTimeoutTicks));
    }
}
