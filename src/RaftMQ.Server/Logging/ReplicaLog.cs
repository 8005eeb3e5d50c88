using RaftMQ.Replica.Events;

namespace RaftMQ.Server.Logging;

/// <summary>Chooses the line in <see cref="ReplicaLogLines"/> for each event of a replica.</summary>
internal static class ReplicaLog
{
    /// <param name="scheme">The scheme of client addresses, for commands that a line suggests.</param>
    public static void Write(ILogger logger, ReplicaEvent happened, string scheme = "http") => LineOf(logger, happened, scheme)();

    /// <returns>The call that writes the line.</returns>
    private static Action LineOf(ILogger logger, ReplicaEvent happened, string scheme) => happened switch
    {
        LeaderChanged e => () => ReplicaLogLines.LeaderChanged(logger, e.Leader, e.Term),
        LeadershipGained e => () => ReplicaLogLines.LeadershipGained(logger, e.Term),
        LeadershipLost e => () => ReplicaLogLines.LeadershipLost(logger, e.Term),
        ClocksChanged e => () => ReplicaLogLines.ClocksChanged(logger, e.ByMs / 1_000.0),
        LeaderStopping => () => ReplicaLogLines.LeaderStopping(logger),
        LeaderStalled e => () => ReplicaLogLines.LeaderStalled(logger, StallText.Of(e.Stall)),
        LeaderFull e => () => ReplicaLogLines.LeaderFull(logger, e.Target),
        WaitingToJoin { Cluster.IsSet: true } e => () => ReplicaLogLines.Variant.WaitingToJoin(logger, e.Cluster),
        WaitingToJoin => () => ReplicaLogLines.WaitingToJoin(logger),
        WaitingForMembers { IsMajorityEnough: true } e => () =>
            ReplicaLogLines.Variant.WaitingForMembers(logger, Addresses(e.Missing)),
        WaitingForMembers e => () => ReplicaLogLines.WaitingForMembers(logger, Addresses(e.Missing)),
        WaitingForCreator e => () => ReplicaLogLines.WaitingForCreator(logger, e.Creator),
        ClusterCreated e => () => ReplicaLogLines.ClusterCreated(logger, e.Cluster, e.Reachable, e.Members),
        OtherDataDiscarded => () => ReplicaLogLines.OtherDataDiscarded(logger),
        ClusterJoined { IsVoter: true } e => () => ReplicaLogLines.Variant.ClusterJoined(logger, e.Cluster, e.Creator),
        ClusterJoined e => () => ReplicaLogLines.ClusterJoined(logger, e.Cluster),
        JoinRefused e => () => ReplicaLogLines.JoinRefused(logger, e.Refused, e.Own),
        CreatorLostLog => () => ReplicaLogLines.CreatorLostLog(logger),
        ClusterAbandoned e => () => ReplicaLogLines.ClusterAbandoned(logger, e.Own, Describe(e.Lost)),
        OlderCopyDetected e => () => ReplicaLogLines.OlderCopyDetected(logger, OlderCopyText.Describe(e.Evidence)),
        SetAsideFilesDeleted e => () => ReplicaLogLines.SetAsideFilesDeleted(logger, Plural.Of(e.Files, "file")),
        LimitsDiffer => () => ReplicaLogLines.LimitsDiffer(logger),
        MembersChanged e => () => ReplicaLogLines.MembersChanged(logger, string.Join(", ", e.Members.Select(Describe))),
        NodeRemoved => () => ReplicaLogLines.NodeRemoved(logger),
        StandbyConfigured e => () => ReplicaLogLines.StandbyConfigured(logger, e.Node),
        StandbyBegun => () => ReplicaLogLines.StandbyBegun(logger),
        StandbyContactChanged { HearsLeader: true } => () => ReplicaLogLines.Variant.StandbyContactChanged(logger),
        StandbyContactChanged => () => ReplicaLogLines.StandbyContactChanged(logger),
        NodePromoted => () => ReplicaLogLines.NodePromoted(logger),
        ChangeProposed e => () => ReplicaLogLines.ChangeProposed(logger, e.Change, e.Position),
        VotersPromoted { Replaced.Count: 0 } e => () => ReplicaLogLines.Variant.VotersPromoted(logger, Plural.Nodes(e.Nodes)),
        VotersPromoted e => () => ReplicaLogLines.VotersPromoted(logger, Plural.Nodes(e.Nodes), Plural.Nodes(e.Replaced)),
        MajorityLost e => () => ReplicaLogLines.MajorityLost(logger, Plural.Nodes(e.Nodes)),
        VersionRaiseProposed e => () => ReplicaLogLines.VersionRaiseProposed(logger, e.From, e.To),
        VersionChanged e => () => ReplicaLogLines.VersionChanged(logger, e.Version),
        VersionRefused e => () => ReplicaLogLines.VersionRefused(logger, e.From, e.Reason),
        DiskSpaceAvailable e => () => ReplicaLogLines.DiskSpaceAvailable(logger, Disk(e.BudgetBytes)),
        DiskFull e => () => ReplicaLogLines.DiskFull(logger, Disk(e.BudgetBytes)),
        DiskReserveUsed e => () => ReplicaLogLines.DiskReserveUsed(logger, Disk(e.BudgetBytes)),
        SnapshotInstalled e => () => ReplicaLogLines.SnapshotInstalled(logger, e.Last, Contents(e.Messages, e.Queues)),
        SnapshotCheckFailed e => () => ReplicaLogLines.SnapshotCheckFailed(logger, e.Last, e.Reason, SnapshotCheckFailed.Guide),
        SnapshotNotStored e => () => ReplicaLogLines.SnapshotNotStored(logger, e.From, e.Last, e.Reason),
        PeerUnreachable { HasOtherHistory: true } e => () =>
            ReplicaLogLines.Variant.PeerUnreachable(logger, e.Node, Seconds(e.SilentMs), OlderCopyText.TwoHistories),
        PeerUnreachable { HasOlderCopy: true } e => () =>
            ReplicaLogLines.Variant.PeerUnreachable(
                logger, e.Node, Seconds(e.SilentMs), "runs with an outdated copy of its data folder"),
        PeerUnreachable e => () => ReplicaLogLines.PeerUnreachable(logger, e.Node, Seconds(e.SilentMs)),
        PeerReachable e => () => ReplicaLogLines.PeerReachable(logger, e.Node, Seconds(e.SilentMs)),
        NodeHeardAgain => () => ReplicaLogLines.NodeHeardAgain(logger),
        NodeCutOff => () => ReplicaLogLines.NodeCutOff(logger),
        NodeCatchesUp => () => ReplicaLogLines.NodeCatchesUp(logger),
        NodeCutOffByStall e => () => ReplicaLogLines.NodeCutOffByStall(logger, StallText.Of(e.Stall)),
        DiskStalled e => () => ReplicaLogLines.DiskStalled(logger, StallText.Of(e.Stall)),
        DiskWorksAgain => () => ReplicaLogLines.DiskWorksAgain(logger),
        InvalidMessageDropped e => () => ReplicaLogLines.InvalidMessageDropped(logger, e.From, e.Reason, e.Dropped),
        ReadFailed e => () => ReplicaLogLines.ReadFailed(logger, e.Error),
        NotesDropped e => () => ReplicaLogLines.NotesDropped(logger, e.Messages),
        InvalidEntryApplied e => () => ReplicaLogLines.InvalidEntryApplied(logger, e.Entry, e.Reason),
        ConfiguredAddressDiffers { Known: null } e => () =>
            ReplicaLogLines.Variant.ConfiguredAddressDiffers(logger, e.Configured.Node, e.Configured.PeerAddress),
        ConfiguredAddressDiffers e => () =>
            ReplicaLogLines.ConfiguredAddressDiffers(logger, e.Configured.Node, e.Configured.PeerAddress,
                e.Configured.ClientAddress, e.Known.PeerAddress, e.Known.ClientAddress, scheme),
        OwnAddressUnknown e => () => ReplicaLogLines.OwnAddressUnknown(logger, e.Configured, e.Known),
        MemberAddressWrong e => () => ReplicaLogLines.MemberAddressWrong(logger, e.Node, e.Configured, e.Known),
    };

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
