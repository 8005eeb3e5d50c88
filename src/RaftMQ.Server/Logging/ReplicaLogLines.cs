using RaftMQ.Replica.Requests;

namespace RaftMQ.Server.Logging;

/// <summary>
/// The log lines for the events of a replica. Each line says what happened, why, and what to do. In a JSON line, the name of the
/// method is the <c>event</c>, and its parameters are the <c>values</c>.
/// </summary>
internal static partial class ReplicaLogLines
{
    [LoggerMessage(LogLevel.Information, "following node {Leader}, the leader of term {Term}")]
    public static partial void LeaderChanged(ILogger logger, NodeId leader, Term term);

    [LoggerMessage(LogLevel.Information, "leader of term {Term}")]
    public static partial void LeadershipGained(ILogger logger, Term term);

    [LoggerMessage(LogLevel.Information, "no longer the leader; term {Term}")]
    public static partial void LeadershipLost(ILogger logger, Term term);

    [LoggerMessage(LogLevel.Information, "stopping: transferring leadership")]
    public static partial void LeaderStopping(ILogger logger);

    [LoggerMessage(
        LogLevel.Warning,
        "the clocks of most nodes have changed by {Seconds:+0.0;-0.0} s; timestamps follow the new time, but delays, "
        + "leases and times to live keep their length; if nobody has corrected the clocks, check their synchronisation")]
    public static partial void ClocksChanged(ILogger logger, double seconds);

    [LoggerMessage(
        LogLevel.Warning,
        "this node transfers its leadership, because {Cause} while another node makes progress; check the disk of this node")]
    public static partial void LeaderStalled(ILogger logger, string cause);

    [LoggerMessage(
        LogLevel.Warning,
        "transferring leadership to node {Target}: the disk of this node is full, and a majority of the nodes has space; "
        + "free some space")]
    public static partial void LeaderFull(ILogger logger, NodeId target);

    [LoggerMessage(
        LogLevel.Information,
        "this node has no data, and another member belongs to a cluster: waiting for the leader of that cluster to send "
        + "the log; raftmq cluster status shows whether there is a leader")]
    public static partial void WaitingToJoin(ILogger logger);

    [LoggerMessage(
        LogLevel.Information,
        "waiting for {Missing}: a new cluster is created only when all members are reachable; if the cluster is new and a "
        + "member never comes, correct the setting members in the configuration file of every node and restart them")]
    public static partial void WaitingForMembers(ILogger logger, string missing);

    [LoggerMessage(LogLevel.Information, "all members are reachable: waiting for node {Creator} to create the cluster")]
    public static partial void WaitingForCreator(ILogger logger, NodeId creator);

    [LoggerMessage(LogLevel.Information, "creating cluster {Cluster}: {Reachable} of {Members} members are reachable")]
    public static partial void ClusterCreated(ILogger logger, ClusterId cluster, int reachable, int members);

    [LoggerMessage(
        LogLevel.Warning,
        "a majority of the members has no data: creating a new cluster; the data of the other members is lost")]
    public static partial void OtherDataDiscarded(ILogger logger);

    [LoggerMessage(
        LogLevel.Information,
        "joining cluster {Cluster} without data: this node receives the log and then becomes a voter or a standby")]
    public static partial void ClusterJoined(ILogger logger, ClusterId cluster);

    [LoggerMessage(
        LogLevel.Warning,
        "refused to join cluster {Refused}: this node belongs to cluster {Cluster}; if this node's cluster is permanently lost, "
        + "empty the data folder")]
    public static partial void JoinRefused(ILogger logger, ClusterId refused, ClusterId cluster);

    [LoggerMessage(
        LogLevel.Warning,
        "this node created a cluster and has lost its log; empty the data folder, so that the node can rejoin and receive "
        + "the data again")]
    public static partial void CreatorLostLog(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "leaving cluster {Cluster}: a majority of the members does not belong to it; {Lost}")]
    public static partial void ClusterAbandoned(ILogger logger, ClusterId cluster, string lost);

    [LoggerMessage(LogLevel.Warning, "{Text}")]
    public static partial void OlderCopyDetected(ILogger logger, string text);

    [LoggerMessage(LogLevel.Information, "this node has all data again: deleted {Files} set aside after damage")]
    public static partial void SetAsideFilesDeleted(ILogger logger, string files);

    [LoggerMessage(
        LogLevel.Information,
        "the configured or default limits of this node differ from those of the cluster, which are in force; "
        + "raftmq cluster limits shows and changes them")]
    public static partial void LimitsDiffer(ILogger logger);

    [LoggerMessage(LogLevel.Information, "members: {Members}")]
    public static partial void MembersChanged(ILogger logger, string members);

    [LoggerMessage(LogLevel.Warning, "this node was removed from the cluster: it is no longer a member, and may be stopped")]
    public static partial void NodeRemoved(ILogger logger);

    [LoggerMessage(LogLevel.Information, "this node has caught up and is a voter now")]
    public static partial void NodePromoted(ILogger logger);

    [LoggerMessage(
        LogLevel.Information,
        "this node is a standby: it receives the log, does not vote, and serves no clients; AMQP and MQTT are closed")]
    public static partial void StandbyBegun(ILogger logger);

    [LoggerMessage(
        LogLevel.Warning,
        "the configuration of this node lists standby {Node}, and a repair would count it as a voter; "
        + "check the setting members, and remove the standby there")]
    public static partial void StandbyConfigured(ILogger logger, NodeId node);

    [LoggerMessage(
        LogLevel.Warning,
        "this standby has no contact with a leader, so its data falls behind; check the network and the voters, "
        + "and that the standby is still a member (docs/operations/disaster-recovery.md)")]
    public static partial void StandbyContactChanged(ILogger logger);

    [LoggerMessage(LogLevel.Information, "{Change}: proposed as entry {Entry}")]
    public static partial void ChangeProposed(ILogger logger, ClusterChange change, LogPosition entry);

    [LoggerMessage(LogLevel.Information, "these nodes have caught up and are voters now: {Nodes}; they replace {Replaced}")]
    public static partial void VotersPromoted(ILogger logger, string nodes, string replaced);

    [LoggerMessage(
        LogLevel.Warning,
        "the data of {Nodes} is lost: the data folders are empty, and the other voters are too few to elect a leader; if "
        + "the old folders cannot be restored: raftmq recover (docs/operations/recover-a-cluster.md#a-majority-is-lost)")]
    public static partial void MajorityLost(ILogger logger, string nodes);

    [LoggerMessage(LogLevel.Information, "raising the cluster from version {From} to {To}: every member supports it")]
    public static partial void VersionRaiseProposed(ILogger logger, int from, int to);

    [LoggerMessage(LogLevel.Information, "the cluster is at version {Version}")]
    public static partial void VersionChanged(ILogger logger, int version);

    [LoggerMessage(
        LogLevel.Warning,
        "this node is not ready, because node {Node} sends an entry that this node cannot store: {Reason}; if no node was "
        + "upgraded, check that node and who can reach the peer port")]
    public static partial void VersionRefused(ILogger logger, NodeId node, string reason);

    [LoggerMessage(LogLevel.Error, "a request has failed because of an internal error during a read; please report it")]
    public static partial void ReadFailed(ILogger logger, Exception error);

    /// <summary>Each settlement can cause this line, so the line is off by default.</summary>
    [LoggerMessage(LogLevel.Debug, "settled messages that have lost notes for lack of memory or work: {Messages}")]
    public static partial void NotesDropped(ILogger logger, int messages);

    [LoggerMessage(LogLevel.Information, "{Disk} has space again: publishes are accepted")]
    public static partial void DiskSpaceAvailable(ILogger logger, string disk);

    [LoggerMessage(
        LogLevel.Warning,
        "{Disk} is full except for its emergency space: publishes are refused; empty some queues, "
        + "lower the retention of streams, or free some space")]
    public static partial void DiskFull(ILogger logger, string disk);

    [LoggerMessage(
        LogLevel.Warning, "{Disk} is full and its emergency space is used up: this node stores nothing more; free some space")]
    public static partial void DiskReserveUsed(ILogger logger, string disk);

    [LoggerMessage(LogLevel.Information, "installed a snapshot up to entry {Entry}: {Contents}")]
    public static partial void SnapshotInstalled(ILogger logger, LogPosition entry, string contents);

    [LoggerMessage(
        LogLevel.Error,
        "discarded the new snapshot up to entry {Entry}, because it could not be restored: {Reason}. This node keeps its older "
        + "snapshots and its log, so nothing is lost, but the disk fills. Report this bug ({Guide})")]
    public static partial void SnapshotCheckFailed(ILogger logger, LogIndex entry, string reason, string guide);

    [LoggerMessage(
        LogLevel.Warning,
        "the snapshot of node {Node} up to entry {Entry} could not be stored: {Reason}; the transfer starts again")]
    public static partial void SnapshotNotStored(ILogger logger, NodeId node, LogIndex entry, string reason);

    [LoggerMessage(
        LogLevel.Warning,
        "node {Node} has not responded for {Seconds} s, although it is connected: its process or machine hangs, or the "
        + "network loses messages; check them")]
    public static partial void PeerUnreachable(ILogger logger, NodeId node, string seconds);

    // This good news is logged as a warning, so that people who read only warnings see that the problem has ended.
    [LoggerMessage(LogLevel.Warning, "node {Node} responds again, after {Seconds} s")]
    public static partial void PeerReachable(ILogger logger, NodeId node, string seconds);

    [LoggerMessage(LogLevel.Warning, "this node reaches a majority again, so the node accepts AMQP and MQTT clients")]
    public static partial void NodeHeardAgain(ILogger logger);

    [LoggerMessage(
        LogLevel.Warning,
        "this node is cut off: no leader with a majority hears it; the node closes its AMQP and MQTT connections and refuses "
        + "new ones; check the network and the other nodes")]
    public static partial void NodeCutOff(ILogger logger);

    [LoggerMessage(
        LogLevel.Warning,
        "this node is far behind and receives the missing data, so it serves no AMQP and MQTT clients until it has caught up; "
        + "run `raftmq cluster status` to see its progress")]
    public static partial void NodeCatchesUp(ILogger logger);

    [LoggerMessage(
        LogLevel.Warning,
        "this node closes AMQP and MQTT connections and refuses requests, because {Cause} while a majority makes progress; "
        + "check its disk and its links")]
    public static partial void NodeCutOffByStall(ILogger logger, string cause);

    [LoggerMessage(LogLevel.Warning, "this node stalls, because {Cause}; check the disk of its data folder")]
    public static partial void DiskStalled(ILogger logger, string cause);

    [LoggerMessage(LogLevel.Warning, "the disk of this node works again")]
    public static partial void DiskWorksAgain(ILogger logger);

    [LoggerMessage(
        LogLevel.Warning,
        "dropped a message of node {Node}: {Reason}; if this repeats, check whether a data folder was restored from a copy, and "
        + "compare the versions of raftmq on both nodes ({Dropped} dropped since the start)")]
    public static partial void InvalidMessageDropped(ILogger logger, NodeId node, string reason, long dropped);

    [LoggerMessage(
        LogLevel.Warning,
        "the committed entry {Entry} is wrong: {Reason}; another node is faulty, or an unauthorized program uses the peer port; "
        + "check the other nodes and who can reach that port")]
    public static partial void InvalidEntryApplied(ILogger logger, LogIndex entry, string reason);

    [LoggerMessage(
        LogLevel.Warning,
        "node {Node} is configured with peer {Peer}, client {Client}; the cluster knows peer {KnownPeer}, client "
        + "{KnownClient}; if it has moved, tell the cluster: raftmq cluster move {Node} --client {Client} --peer {Peer} "
        + "--url {Scheme}://{Client}; otherwise correct the configuration file")]
    public static partial void ConfiguredAddressDiffers(
        ILogger logger, NodeId node, string peer, string client, string knownPeer, string knownClient, string scheme);

    [LoggerMessage(
        LogLevel.Warning,
        "no leader since the start, and this node has moved: it is configured with peer {Configured}, and the cluster "
        + "knows {Known}. If other nodes have moved, too, write the new addresses of all members into the configuration file "
        + "of one node, and restart that node")]
    public static partial void OwnAddressUnknown(ILogger logger, string configured, string known);

    [LoggerMessage(
        LogLevel.Warning,
        "node {Node} connects to this node, and this node cannot connect to it: neither at {Configured}, its configured "
        + "address, nor at {Known}, its address in the cluster; correct the configuration file of that node, "
        + "and restart that node")]
    public static partial void MemberAddressWrong(ILogger logger, NodeId node, string configured, string known);

    /// <summary>
    /// The alternative lines for events that have two texts. They need a separate class, because one class cannot use an event
    /// name twice.
    /// </summary>
    public static partial class Variant
    {
        [LoggerMessage(
            LogLevel.Information,
            "this node has no data yet: waiting for the leader of cluster {Cluster} to send it the log, because it was "
            + "told to join that cluster or its damaged folder was set aside; raftmq cluster status shows whether there is a "
            + "leader")]
        public static partial void WaitingToJoin(ILogger logger, ClusterId cluster);

        [LoggerMessage(
            LogLevel.Information,
            "waiting for {Missing}: a cluster is created when a majority of the members is reachable")]
        public static partial void WaitingForMembers(ILogger logger, string missing);

        [LoggerMessage(LogLevel.Information, "joined cluster {Cluster}, created by node {Creator}")]
        public static partial void ClusterJoined(ILogger logger, ClusterId cluster, NodeId creator);

        [LoggerMessage(LogLevel.Information, "this standby has contact with a leader again")]
        public static partial void StandbyContactChanged(ILogger logger);

        [LoggerMessage(LogLevel.Information, "these nodes have caught up and are voters now: {Nodes}")]
        public static partial void VotersPromoted(ILogger logger, string nodes);

        [LoggerMessage(
            LogLevel.Warning,
            "node {Node} has not responded for {Seconds} s: it {Reason}; "
            + "check the log output of that node, which says what to do")]
        public static partial void PeerUnreachable(ILogger logger, NodeId node, string seconds, string reason);

        [LoggerMessage(
            LogLevel.Warning,
            "node {Node} ({Peer}) is not a member of the cluster; if the configuration file names it, set members "
            + "there to the members that raftmq cluster status shows")]
        public static partial void ConfiguredAddressDiffers(ILogger logger, NodeId node, string peer);
    }
}
