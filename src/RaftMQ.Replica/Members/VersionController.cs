namespace RaftMQ.Replica.Members;

/// <summary>
/// Manages the version of the cluster (src/RaftMQ.Replica/README.md#cluster-version). The leader raises the version when every
/// member supports a newer version. The version never decreases. A program drops every message that has an entry of an
/// unsupported version.
/// </summary>
internal sealed class VersionController(ReplicaContext context, PeerDirectory peers, SnapshotScheduler snapshots)
{
    /// <summary>The maximum number of unknown nodes whose versions are remembered.</summary>
    private const int MaxUnknownNodes = 2 * Membership.MaxMembers;

    /// <summary>For how long the versions of an unknown node are remembered.</summary>
    private const int UnknownNodeMs = 30_000;

    /// <summary>The shortest time between two reports of a refused version.</summary>
    private const int BetweenRefusalReportsMs = 60_000;

    private readonly NodeMap<UnknownNode> _unknownNodes = new();
    private readonly ReportThrottle _refusalReports = new(BetweenRefusalReportsMs);
    private int _reported;

    /// <summary>A node that is not a member and has tried to connect.</summary>
    private readonly record struct UnknownNode(NodeId Node, ClusterVersions Understands, long UntilMs);

    /// <summary>
    /// The cluster version after the last applied entry; 0 before the first entry. New entries are applied by the rules of this
    /// version.
    /// </summary>
    public int Applied =>
        snapshots.Configurations is [.., var configuration] ? ClusterVersions.StatedIn(configuration)!.Value : 0;

    private int InForce => context.Core.Membership?.Version ?? 0;

    public void OnTick()
    {
        // A new version may have to convert the messages of the trash.
        if (!context.MayChangeMembers || context.Machine.HasUnloadedTrash)
        {
            return;
        }

        Membership membership = context.Core.Membership!;

        // The handshake refuses every program that lacks the oldest served version. So that version needs no absent member.
        int newest = Math.Max(NewestOfAll(membership), context.Options.Understands.OldestServed);
        if (newest <= membership.Version)
        {
            return;
        }

        Membership target = membership.WithVersion(newest);
        if (context.Core.ProposeMembership(context.Clock.Now, target).Outcome == ProposeOutcome.Proposed)
        {
            context.Ports.Report(new VersionRaiseProposed(membership.Version, newest));
        }
    }

    /// <summary>
    /// Remembers the supported versions of an unknown node that has tried to connect. With these versions, a request to add an
    /// incompatible node is refused at once. Otherwise the problem would show only later, in the handshake.
    /// </summary>
    public void OnUnknownNode(UnknownNodeInput unknown)
    {
        if (_unknownNodes.Count >= MaxUnknownNodes
            && _unknownNodes.FirstOrDefault(known => known.UntilMs <= context.NowMs) is { UntilMs: > 0 } silent)
        {
            _unknownNodes.Remove(silent.Node);
        }

        if (_unknownNodes.Contains(unknown.Node) || _unknownNodes.Count < MaxUnknownNodes)
        {
            _unknownNodes[unknown.Node] = new UnknownNode(unknown.Node, unknown.Understands, context.NowMs + UnknownNodeMs);
        }
    }

    /// <summary>
    /// Returns a refusal if the node that a change adds does not support the cluster's version. Returns null if the node supports
    /// the version, or if it has not tried to connect recently.
    /// </summary>
    public ChangeRefusal? Validate(MembershipChange change)
    {
        NodeId? newcomer = change switch
        {
            MemberAddition addition => addition.Newcomer.Node,
            MemberReplacement replacement => replacement.Newcomer.Node,
            _ => null,
        };
        return newcomer is { } node && context.Core.Membership!.Find(node) is null
            && _unknownNodes.TryGetValue(node, out UnknownNode unknown)
            && unknown.UntilMs > context.NowMs && !unknown.Understands.Include(InForce)
            ? new VersionNotSupported(node, unknown.Understands, InForce)
            : null;
    }

    /// <summary>
    /// Whether an entry from another node has a version that this program does not support. If so, the caller drops the message,
    /// which is safe because Raft tolerates lost messages. The node keeps running, because the sender may be wrong, and the entry
    /// may never be committed.
    /// </summary>
    public bool Refuses(NodeId from, in LogEntry entry)
    {
        if (ClusterVersions.StatedIn(entry) is not { } version || context.Options.Understands.Validate(version) is not { } reason)
        {
            return false;
        }

        context.VersionRefusedMs = context.NowMs;
        if (_refusalReports.TryPass(context.NowMs))
        {
            context.Ports.Report(new VersionRefused(from, reason));
        }

        return true;
    }

    /// <summary>
    /// Whether a message from the leader has an entry with a version that this program does not support. Messages from other
    /// senders are not checked here, because these senders are faulty or no longer lead.
    /// </summary>
    public bool Refuses(AppendEntries append)
    {
        NodeId from = append.From.Node;
        foreach (ref readonly LogEntry entry in append.Entries.Span)
        {
            if (ClusterVersions.StatedIn(entry) is not null && context.Core.IsFromLeader(append) && Refuses(from, entry))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Reports the cluster version after a start and after each upgrade. The first version of a cluster is not reported.
    /// </summary>
    public void Report()
    {
        int version = Applied;
        if (version != _reported)
        {
            _reported = version;
            if (version > ClusterVersions.StatedIn(snapshots.Configurations[0]))
            {
                context.Ports.Report(new VersionChanged(version));
            }
        }
    }

    /// <summary>The newest version that every member supports, or 0 if a member has no link with this node.</summary>
    private int NewestOfAll(Membership membership)
    {
        ClusterVersions all = context.Options.Understands;
        foreach (Member member in membership.Members)
        {
            if (member.Node != context.Identity.Server.Node)
            {
                all = all.And(peers.UnderstoodByLinked.GetValueOrDefault(member.Node));
            }
        }

        return all.Include(all.Newest) ? all.Newest : 0;
    }
}
