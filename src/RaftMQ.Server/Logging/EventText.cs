using RaftMQ.Broker;
using RaftMQ.Consensus;
using RaftMQ.Replica.Events;

namespace RaftMQ.Server.Logging;

/// <summary>
/// The log lines for the events of a replica. Each says what happened, why, and what to do.
/// </summary>
internal static class EventText
{
    /// <summary>Writes an event to the log, with the name of its type as the event name.</summary>
    public static void Write(ILogger logger, ReplicaEvent happened, string scheme = "http")
    {
        (LogLevel level, string text) = Of(happened, scheme);
        logger.Log(level, new EventId(0, happened.GetType().Name), text, null, (line, _) => line);
    }

    /// <summary>The level and the text of an event.</summary>
    public static (LogLevel Level, string Text) Of(ReplicaEvent happened, string scheme = "http") => happened switch
    {
        LeaderChanged e => Info($"following node {e.Leader}, the leader of term {e.Term}"),
        LeadershipGained e => Info($"leader of term {e.Term}"),
        LeadershipLost e => Info($"no longer the leader; term {e.Term}"),
        LeaderStopping => Info("stopping: transferring leadership"),
        LeaderDiskStalled e => Warn(
            $"transferring leadership: the disk of this node has written nothing for {e.StalledMs} ms, "
            + "and the disks of other nodes work; check the disk"),
        LeaderFull e => Warn(
            $"transferring leadership to node {e.Target}: the disk of this node is full, "
            + "and a majority of the nodes has space; free some space"),

        WaitingToJoin { Cluster.IsSet: true } e => Info(
            $"this node has no data yet: waiting for the leader of cluster {e.Cluster} to send it the log, "
            + "because it was told to join that cluster or its damaged folder was set aside; "
            + "raftmq cluster status shows whether there is a leader"),
        WaitingToJoin => Info(
            "this node has no data, and another member belongs to a cluster: "
            + "waiting for the leader of that cluster to send the log; "
            + "raftmq cluster status shows whether there is a leader"),
        WaitingForMembers { IsMajorityEnough: true } e => Info(
            $"waiting for {Addresses(e.Missing)}: a cluster is created when a majority of the members is reachable"),
        WaitingForMembers e => Info(
            $"waiting for {Addresses(e.Missing)}: a new cluster is created only when all members are reachable; "
            + "if the cluster is new and a member never comes, "
            + "correct members in the configuration file of every node and restart them"),
        WaitingForCreator e => Info($"all members are reachable: waiting for node {e.Creator} to create the cluster"),
        ClusterCreated e => Info($"creating cluster {e.Cluster}: {e.Reachable} of {e.Members} members are reachable"),
        OtherDataDiscarded => Warn(
            "a majority of the members has no data: creating a new cluster; the data of the other members is lost"),
        ClusterJoined { IsVoter: true } e => Info($"joined cluster {e.Cluster}, created by node {e.Creator}"),
        ClusterJoined e => Info(
            $"joining cluster {e.Cluster} without data: this node receives the log and then becomes a voter"),
        JoinRefused e => Warn(
            $"refused to join cluster {e.Refused}: this node belongs to cluster {e.Own}; "
            + "if that cluster is lost, empty the data folder"),
        CreatorLostLog => Warn(
            "this node created a cluster and has lost its log; "
            + "empty the data folder, so that the node returns as a new incarnation"),
        ClusterAbandoned e => Warn(
            $"leaving cluster {e.Own}: a majority of the members does not belong to it; {Describe(e.Lost)}"),
        OlderCopyDetected e => Warn(OlderCopyText.Describe(e.Evidence)),
        SetAsideFilesDeleted e => Info(
            $"this node has all data again: deleted {Plural.Of(e.Files, "file")} set aside after damage"),
        LimitsDiffer => Info(
            "the limits in the configuration file differ from those of the cluster, which are in force; "
            + "raftmq cluster limits shows and changes them"),

        MembersChanged e => Info($"members: {string.Join(", ", e.Members.Select(Describe))}"),
        NodeRemoved => Warn("this node was removed from the cluster: it is no longer a member, and may be stopped"),
        NodePromoted => Info("this node has caught up and is a voter now"),
        ChangeProposed e => Info($"{e.Change}: proposed as entry {e.Position}"),
        VotersPromoted { Replaced.Count: 0 } e => Info($"caught up and voters from now on: {Plural.Nodes(e.Nodes)}"),
        VotersPromoted e => Info(
            $"caught up and voters from now on: {Plural.Nodes(e.Nodes)}; they replace {Plural.Nodes(e.Replaced)}"),
        MajorityLost e => Warn(
            $"the data of {Plural.Nodes(e.Nodes)} is lost: the data folders are empty, and the other voters are too few "
            + "to elect a leader; if the old folders cannot be restored: "
            + "raftmq recover (docs/guides/recover-from-losing-a-majority.md)"),
        VersionRaiseProposed e => Info($"raising the cluster from version {e.From} to {e.To}: every member supports it"),
        VersionChanged e => Info($"the cluster is at version {e.Version}"),
        VersionRefused e => Warn(
            $"this node is not ready, because node {e.From} sends an entry that it cannot store: {e.Reason}; "
            + "if no node was upgraded, check that node and who can reach the peer port"),

        DiskSpaceAvailable e => Info($"{Disk(e.BudgetBytes)} has space again: publishes are accepted"),
        DiskFull e => Warn(
            $"{Disk(e.BudgetBytes)} is full except for the reserve: publishes are refused; "
            + "consume messages or free some space"),
        DiskReserveUsed e => Warn(
            $"{Disk(e.BudgetBytes)} is full and the reserve is used up: this node stores nothing more; free some space"),
        SnapshotInstalled e => Info(
            $"installed a snapshot up to entry {e.Last}: {Contents(e.Messages, e.Queues)}"),
        SnapshotNotStored e => Warn(
            $"the snapshot of node {e.From} up to entry {e.Last} could not be stored: {e.Reason}; the transfer starts again"),

        PeerUnreachable { HasOlderCopy: true } e => Warn(
            $"node {e.Node} has not answered for {Seconds(e.SilentMs)} s: its data folder is an older copy; "
            + "its log says what to do"),
        PeerUnreachable e => Warn(
            $"node {e.Node} has not answered for {Seconds(e.SilentMs)} s, although it is connected: "
            + "its process or machine hangs, or the network loses messages; check them"),

        // Also a warning, for people who read only warnings.
        PeerReachable e => Warn($"node {e.Node} answers again, after {Seconds(e.SilentMs)} s"),
        NodeHeardAgain => Warn("a leader hears this node again; it accepts AMQP connections"),
        NodeCutOff => Warn(
            "this node is cut off: no leader confirms that it hears this node; it closes its AMQP connections and "
            + "refuses new ones; check the network and the other nodes"),
        InvalidMessageDropped e => Warn(
            $"dropped a message of node {e.From}: {e.Reason}; if this repeats, run the same version of raftmq "
            + $"on both nodes ({e.Dropped} dropped since the start)"),
        InvalidEntryApplied e => Warn(
            $"the committed entry {e.Entry} is wrong: {e.Reason}; another node is faulty, or a stranger uses the peer port; "
            + "check the other nodes and who can reach that port"),
        ConfiguredAddressDiffers { Known: null } e => Warn(
            $"node {e.Configured.Node} ({e.Configured.PeerAddress}) is not a member of the cluster; if the configuration file "
            + "names it, replace members there by those that raftmq cluster status shows"),
        ConfiguredAddressDiffers e => Warn(
            $"{Configured(e.Configured)}; the cluster knows peer {e.Known.PeerAddress}, client {e.Known.ClientAddress}; "
            + $"if it has moved, tell the cluster: raftmq cluster move {e.Configured.Node} "
            + $"--client {e.Configured.ClientAddress} --peer {e.Configured.PeerAddress} "
            + $"--url {scheme}://{e.Configured.ClientAddress}; otherwise correct the configuration file"),
        OwnAddressUnknown e => Warn(
            $"no leader since the start, and this node has moved: it is configured with peer {e.Configured}, "
            + $"and the cluster knows {e.Known}. If other nodes have moved, too, write the new addresses "
            + "of all members into the configuration file of one node, and restart that node"),
        MemberAddressWrong e => Warn(
            $"node {e.Node} connects to this node, and this node cannot connect to it: neither at {e.Configured}, "
            + $"its configured address, nor at {e.Known}, its address in the cluster; "
            + "correct its configuration file and restart it"),
        _ => Warn(happened.ToString()),
    };

    private static (LogLevel Level, string Text) Info(string text) => (LogLevel.Information, text);

    private static (LogLevel Level, string Text) Warn(string text) => (LogLevel.Warning, text);

    private static string Describe(LostData? lost) => lost is { } data
        ? $"the data of this node is lost: {Contents(data.Messages, data.Queues)}, "
            + Plural.Of((long)data.Entries, "log entry", "log entries")
        : "no confirmed message is lost";

    private static string Describe(Member member) => member.Suffrage == Suffrage.Voter
        ? $"{member.Node}"
        : $"{member.Node} ({member.Suffrage.ToString().ToLowerInvariant()})";

    private static string Addresses(EventList<Member> members) =>
        string.Join(", ", members.Select(member => $"node {member.Node} ({member.PeerAddress})"));

    private static string Contents(long messages, int queues) =>
        $"{Plural.Of(messages, "message")} in {Plural.Of(queues, "queue")}";

    private static string Configured(Member member) =>
        $"node {member.Node} is configured with peer {member.PeerAddress}, client {member.ClientAddress}";

    private static string Disk(long? budgetBytes) =>
        budgetBytes is { } budget ? $"the data folder (limit: {budget} bytes)" : "the disk";

    private static string Seconds(long milliseconds) => $"{milliseconds / 1_000}.{milliseconds % 1_000 / 100}";
}
