using RaftMQ.Consensus;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Checks that the memory use of a server is bounded (I21): uncommitted entries, messages in flight, pending reads.
/// </summary>
internal sealed class Bounds(Findings findings, RaftOptions options, int maxPayloadBytes)
{
    /// <summary>
    /// The number of entries by which a leader may exceed its limit of uncommitted entries. The leader's no-op and a new
    /// configuration are always accepted.
    /// </summary>
    private const int OwnEntries = 2;

    /// <summary>
    /// The number of bytes by which a leader may exceed its limit of uncommitted bytes. This is enough for a configuration,
    /// because the addresses of simulated nodes are short.
    /// </summary>
    private const int OwnBytes = 1_024;

    private readonly long _largestMessage = Math.Max(options.MaxAppendBytes, maxPayloadBytes);

    public void Check(RaftCore core, ObservedServer observed)
    {
        ServerId server = observed.Server;
        findings.Checks++;
        (int here, int atTheLeader) = core.PendingReads;
        if (here > options.MaxPendingReads || atTheLeader > options.MaxPendingReads)
        {
            findings.Report(
                "I21", $"{here} reads wait on server {server} and {atTheLeader} at its leader; the limit is "
                + $"{options.MaxPendingReads}");
        }

        if (core.Role != Role.Leader)
        {
            return;
        }

        (int entries, long uncommitted) = core.Uncommitted;
        if (entries > options.MaxUncommittedEntries + OwnEntries
            || uncommitted > options.MaxUncommittedBytes + maxPayloadBytes + OwnBytes)
        {
            findings.Report(
                "I21", $"leader {server} holds {entries} entries of {uncommitted} bytes uncommitted; the limits are "
                + $"{options.MaxUncommittedEntries} and {options.MaxUncommittedBytes}");
        }

        foreach (PeerProgress peer in core.Peers)
        {
            // Compute the bytes from the log between the two indexes, and do not trust the leader's own count.
            long bytes = peer.IsReplicating
                ? observed.Given.BytesUpTo(peer.NextIndex.Value - 1) - observed.Given.BytesUpTo(peer.MatchIndex.Value) : 0;
            if (peer.InFlightAppends > options.MaxInFlightAppends || bytes > options.MaxInFlightBytes + _largestMessage)
            {
                findings.Report(
                    "I21", $"leader {server} has {peer.InFlightAppends} messages of {bytes} bytes in flight to {peer.Server}");
            }
        }
    }
}
