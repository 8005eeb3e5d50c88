using RaftMQ.Consensus;

namespace RaftMQ.Replica.Capacity;

/// <summary>
/// Notices on the leader that a follower with a full disk stores no more entries. This follower
/// cannot free any space by itself. It needs a small snapshot (docs/decisions/0009).
/// </summary>
/// <param name="context">What all parts of the replica share.</param>
internal sealed class FullFollowerCheck(ReplicaContext context)
{
    private const int IntervalMs = 2_000;

    private long _nextCheckMs;
    private LogIndex _committedAtLastCheck;

    /// <summary>Whether a full follower has lacked committed entries for two seconds.</summary>
    public bool IsAnyStalled { get; private set; }

    public void OnTick()
    {
        if (context.NowMs >= _nextCheckMs)
        {
            IsAnyStalled = context.Core.Role == Role.Leader && context.Core.Peers.Any(IsStalled);
            (_nextCheckMs, _committedAtLastCheck) = (context.NowMs + IntervalMs, context.Core.CommitIndex);
        }
    }

    private bool IsStalled(PeerProgress peer) =>
        !peer.AcceptsPublishes && context.Core.IsActive(peer) && peer.MatchIndex < _committedAtLastCheck;
}
