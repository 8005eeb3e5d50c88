using RaftMQ.Replica.Events;

namespace RaftMQ.Server.Logging;

/// <summary>Chooses the line in <see cref="ReplicaLogLines"/> for each event of a replica.</summary>
internal static class ReplicaLog
{
    /// <param name="scheme">The scheme of client addresses, for commands that a line suggests.</param>
    public static void Write(ILogger logger, ReplicaEvent happened, string scheme = "http")
    {
        switch (happened)
        {
            case LeaderChanged e:
                ReplicaLogLines.LeaderChanged(logger, e.Leader, e.Term);
                break;
            case LeadershipGained e:
                ReplicaLogLines.LeadershipGained(logger, e.Term);
                break;
            case LeadershipLost e:
                ReplicaLogLines.LeadershipLost(logger, e.Term);
                break;
            case ClocksChanged e:
                ReplicaLogLines.ClocksChanged(logger, e.ByMs / 1_000.0);
                break;
            case LeaderStopping:
                ReplicaLogLines.LeaderStopping(logger);
                break;
            case LeaderStalled e:
                ReplicaLogLines.LeaderStalled(logger, StallText.Of(e.Stall));
                break;
            case LeaderFull e:
                ReplicaLogLines.LeaderFull(logger, e.Target);
                break;
            case WaitingToJoin { Cluster.IsSet: true } e:
                ReplicaLogLines.Variant.WaitingToJoin(logger, e.Cluster);
                break;
            case WaitingToJoin:
                ReplicaLogLines.WaitingToJoin(logger);
                break;
            case WaitingForMembers { IsMajorityEnough: true } e:
                ReplicaLogLines.Variant.WaitingForMembers(logger, Addresses(e.Missing));
                break;
            case WaitingForMembers e:
                ReplicaLogLines.WaitingForMembers(logger, Addresses(e.Missing));
                break;
            case WaitingForCreator e:
                ReplicaLogLines.WaitingForCreator(logger, e.Creator);
                break;
            case ClusterCreated e:
                ReplicaLogLines.ClusterCreated(logger, e.Cluster, e.Reachable, e.Members);
                break;
            case OtherDataDiscarded:
                ReplicaLogLines.OtherDataDiscarded(logger);
                break;
            case ClusterJoined { IsVoter: true } e:
                ReplicaLogLines.Variant.ClusterJoined(logger, e.Cluster, e.Creator);
                break;
            case ClusterJoined e:
                ReplicaLogLines.ClusterJoined(logger, e.Cluster);
                break;
            case JoinRefused e:
                ReplicaLogLines.JoinRefused(logger, e.Refused, e.Own);
                break;
            case CreatorLostLog:
                ReplicaLogLines.CreatorLostLog(logger);
                break;
            case ClusterAbandoned e:
                ReplicaLogLines.ClusterAbandoned(logger, e.Own, Describe(e.Lost));
                break;
            case OlderCopyDetected e:
                ReplicaLogLines.OlderCopyDetected(logger, OlderCopyText.Describe(e.Evidence));
                break;
            case SetAsideFilesDeleted e:
                ReplicaLogLines.SetAsideFilesDeleted(logger, Plural.Of(e.Files, "file"));
                break;
            case LimitsDiffer:
                ReplicaLogLines.LimitsDiffer(logger);
                break;
            case MembersChanged e:
                ReplicaLogLines.MembersChanged(logger, string.Join(", ", e.Members.Select(Describe)));
                break;
            case NodeRemoved:
                ReplicaLogLines.NodeRemoved(logger);
                break;
            case StandbyConfigured e:
                ReplicaLogLines.StandbyConfigured(logger, e.Node);
                break;
            case StandbyBegun:
                ReplicaLogLines.StandbyBegun(logger);
                break;
            case StandbyContactChanged { HearsLeader: true }:
                ReplicaLogLines.Variant.StandbyContactChanged(logger);
                break;
            case StandbyContactChanged:
                ReplicaLogLines.StandbyContactChanged(logger);
                break;
            case NodePromoted:
                ReplicaLogLines.NodePromoted(logger);
                break;
            case ChangeProposed e:
                ReplicaLogLines.ChangeProposed(logger, e.Change, e.Position);
                break;
            case VotersPromoted { Replaced.Count: 0 } e:
                ReplicaLogLines.Variant.VotersPromoted(logger, Plural.Nodes(e.Nodes));
                break;
            case VotersPromoted e:
                ReplicaLogLines.VotersPromoted(logger, Plural.Nodes(e.Nodes), Plural.Nodes(e.Replaced));
                break;
            case MajorityLost e:
                ReplicaLogLines.MajorityLost(logger, Plural.Nodes(e.Nodes));
                break;
            case VersionRaiseProposed e:
                ReplicaLogLines.VersionRaiseProposed(logger, e.From, e.To);
                break;
            case VersionChanged e:
                ReplicaLogLines.VersionChanged(logger, e.Version);
                break;
            case VersionRefused e:
                ReplicaLogLines.VersionRefused(logger, e.From, e.Reason);
                break;
            case DiskSpaceAvailable e:
                ReplicaLogLines.DiskSpaceAvailable(logger, Disk(e.BudgetBytes));
                break;
            case DiskFull e:
                ReplicaLogLines.DiskFull(logger, Disk(e.BudgetBytes));
                break;
            case DiskReserveUsed e:
                ReplicaLogLines.DiskReserveUsed(logger, Disk(e.BudgetBytes));
                break;
            case SnapshotInstalled e:
                ReplicaLogLines.SnapshotInstalled(logger, e.Last, Contents(e.Messages, e.Queues));
                break;
            case SnapshotCheckFailed e:
                ReplicaLogLines.SnapshotCheckFailed(logger, e.Last, e.Reason, SnapshotCheckFailed.Guide);
                break;
            case SnapshotNotStored e:
                ReplicaLogLines.SnapshotNotStored(logger, e.From, e.Last, e.Reason);
                break;
            case PeerUnreachable { HasOtherHistory: true } e:
                ReplicaLogLines.Variant.PeerUnreachable(logger, e.Node, Seconds(e.SilentMs), OlderCopyText.TwoHistories);
                break;
            case PeerUnreachable { HasOlderCopy: true } e:
                ReplicaLogLines.Variant.PeerUnreachable(
                    logger, e.Node, Seconds(e.SilentMs), "runs with an outdated copy of its data folder");
                break;
            case PeerUnreachable e:
                ReplicaLogLines.PeerUnreachable(logger, e.Node, Seconds(e.SilentMs));
                break;
            case PeerReachable e:
                ReplicaLogLines.PeerReachable(logger, e.Node, Seconds(e.SilentMs));
                break;
            case NodeHeardAgain:
                ReplicaLogLines.NodeHeardAgain(logger);
                break;
            case NodeCutOff:
                ReplicaLogLines.NodeCutOff(logger);
                break;
            case NodeCatchesUp:
                ReplicaLogLines.NodeCatchesUp(logger);
                break;
            case NodeCutOffByStall e:
                ReplicaLogLines.NodeCutOffByStall(logger, StallText.Of(e.Stall));
                break;
            case DiskStalled e:
                ReplicaLogLines.DiskStalled(logger, StallText.Of(e.Stall));
                break;
            case DiskWorksAgain:
                ReplicaLogLines.DiskWorksAgain(logger);
                break;
            case InvalidMessageDropped e:
                ReplicaLogLines.InvalidMessageDropped(logger, e.From, e.Reason, e.Dropped);
                break;
            case ReadFailed e:
                ReplicaLogLines.ReadFailed(logger, e.Error);
                break;
            case NotesDropped e:
                ReplicaLogLines.NotesDropped(logger, e.Messages);
                break;
            case InvalidEntryApplied e:
                ReplicaLogLines.InvalidEntryApplied(logger, e.Entry, e.Reason);
                break;
            case ConfiguredAddressDiffers { Known: null } e:
                ReplicaLogLines.Variant.ConfiguredAddressDiffers(logger, e.Configured.Node, e.Configured.PeerAddress);
                break;
            case ConfiguredAddressDiffers e:
                ReplicaLogLines.ConfiguredAddressDiffers(logger, e.Configured.Node, e.Configured.PeerAddress,
                    e.Configured.ClientAddress, e.Known.PeerAddress, e.Known.ClientAddress, scheme);
                break;
            case OwnAddressUnknown e:
                ReplicaLogLines.OwnAddressUnknown(logger, e.Configured, e.Known);
                break;
            case MemberAddressWrong e:
                ReplicaLogLines.MemberAddressWrong(logger, e.Node, e.Configured, e.Known);
                break;
            default:
                ReplicaLogLines.Unknown(logger, happened.ToString());
                break;
        }
    }

    private static string Describe(LostData? lost) => lost is { } data
        ? $"the data of this node is lost: {Contents(data.Messages, data.Queues)}, "
            + Plural.Of((long)data.Entries, "log entry", "log entries")
        : "no confirmed message is lost";

    private static string Describe(Member member) => member.Suffrage == Suffrage.Voter
        ? $"{member.Node}"
        : $"{member.Node} ({StatusReports.KindOf(member)})";

    private static string Addresses(EventList<Member> members) =>
        string.Join(", ", members.Select(member => $"node {member.Node} ({member.PeerAddress})"));

    private static string Contents(long messages, int queues) =>
        $"{Plural.Of(messages, "message")} in {Plural.Of(queues, "queue")}";

    private static string Disk(long? budgetBytes) =>
        budgetBytes is { } budget ? $"the data folder (limit: {budget} bytes)" : "the disk";

    private static string Seconds(long milliseconds) => $"{milliseconds / 1_000}.{milliseconds % 1_000 / 100}";
}
