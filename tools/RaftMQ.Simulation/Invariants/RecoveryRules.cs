using RaftMQ.Consensus;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Replica.Disk;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Disk;
using RaftMQ.Simulation.Runs;
using RaftMQ.Storage.Transfer;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Simulation.Invariants;

/// <summary>Checks that recovery finds everything that was durable, and only data that was written (I3, I20).</summary>
internal sealed class RecoveryRules(SimulatedCluster cluster, Observations observations)
{
    /// <summary>Records that the folder of an incarnation was set aside. This incarnation must never start again.</summary>
    public void OnSetAside(ServerId server) => observations.StateOf(server).IsSetAside = true;

    /// <summary>
    /// Called before the files that were set aside are deleted. Checks that the node has become a voter again, or is a standby
    /// that has applied what its leader had committed (I20).
    /// </summary>
    public void OnAsideRemoval(SimulatedNode node)
    {
        cluster.Findings.Checks++;
        ServerId server = node.Replica!.Identity.Server;
        bool isStandbyWithData = node.Replica.IsStandby && node.Replica.AppliedIndex >= node.Replica.Core.LeaderCommit;
        if (observations.Cluster?.Committed.WasVoter(server) != true && !isStandbyWithData)
        {
            cluster.Findings.Report(
                "I20", $"server {server} was never a voter, and the files that its node set aside are deleted");
        }
    }

    /// <summary>Checks the data that a starting process has recovered from its folder (I3, I20).</summary>
    public void OnStarted(SimulatedNode node, ReplicaFolder folder)
    {
        ObservedServer observed = StartProcess(node, folder, out bool hasTermWithoutLog);
        if (hasTermWithoutLog)
        {
            cluster.Situations.Count(Situation.CrashBetweenTermAndLog);
        }

        if (node.Folder.IsNew && observations.Cluster?.Committed.Configuration.Membership?.Counts(node.Identity.Server) == true)
        {
            observed.PreviousWasVoter = true;
        }

        if (folder.Identity.Cluster.IsSet)
        {
            observations.RecordVote(observed, folder.Identity.Cluster);
            Compare(folder, observed, folder.Recovered.Tail);
            CompareRestored(folder, observed);
        }
    }

    /// <summary>Checks a folder that was opened only for this check: reads every entry of the log from the disk.</summary>
    public void RequireWhole(SimulatedNode node, ReplicaFolder folder)
    {
        ObservedServer observed = StartProcess(node, folder, out _);
        var entries = new List<LogEntry>();
        LogIndex first = folder.Log.FirstIndex;
        if (folder.Recovered.LastIndex is var last && last >= first)
        {
            folder.Log.Read(first, last, int.MaxValue, entries);
        }

        if ((ulong)entries.Count != observed.Durable.Last - first.Previous.Value)
        {
            cluster.Findings.Report(
                "I20", $"of the entries {first} to {observed.Durable.Last} that server {observed.Server} recovered "
                + $"{entries.Count} can be read");
        }

        if (folder.Identity.Cluster.IsSet)
        {
            Compare(folder, observed, entries);
            CompareBodies(folder, observed.Server);
            CompareRestored(folder, observed);
        }
    }

    /// <summary>
    /// Checks that a node has all bodies of an installed snapshot, although the leader has not sent the kept ones (I20). The
    /// check opens a copy of the disk, because the messages may be consumed before the node starts again.
    /// </summary>
    public void OnInstalled(SimulatedNode node, KeptBodies kept)
    {
        if (kept.UpTo == LogIndex.Zero)
        {
            return;
        }

        if (node.Disk.IsDamaged)
        {
            cluster.Situations.Count(Situation.DamageKept);
            return;
        }

        SimulatedDisk copy = node.Disk.Copy(seed: 1);
        copy.CapacityBytes = long.MaxValue;
        using ReplicaFolder folder = ReplicaFolder.Open(
            copy, new NodeId((uint)node.Id), cluster.Plan.Wal, () => 1, null, understands: node.Program.Understands);
        CompareBodies(folder, folder.Identity.Server);
        if (folder.Restored!.Live.In(new LogIndex(1), kept.UpTo).Any())
        {
            cluster.Situations.Count(Situation.BodiesKept);
        }

        if (kept.SegmentCount > 0)
        {
            cluster.Situations.Count(Situation.SegmentsKept);
        }
    }

    private ObservedServer StartProcess(SimulatedNode node, ReplicaFolder folder, out bool hasTermWithoutLog)
    {
        cluster.Findings.Checks++;
        ObservedServer observed = observations.StateOf(folder.Identity.Server);
        if (observed.IsSetAside)
        {
            cluster.Findings.Report("I20", $"server {folder.Identity.Server} returns, although its folder was set aside");
        }

        bool hadAnIdentity = node.Identity.Server.Incarnation != 0 && !node.Folder.IsNew;
        if (hadAnIdentity && folder.Identity.Server != node.Identity.Server)
        {
            cluster.Findings.Report(
                "I20", $"node {node.Id} came back as {folder.Identity.Server}, and its disk was that of {node.Identity.Server}");
        }

        bool hadACluster = hadAnIdentity && node.Identity.Cluster.IsSet && observed.Durable.Last > 0;
        if (hadACluster && folder.Identity.Cluster != node.Identity.Cluster)
        {
            cluster.Findings.Report(
                "I20", $"node {node.Id} came back to cluster {folder.Identity.Cluster}, and its disk was of "
                + $"{node.Identity.Cluster}");
        }

        CommittedLog committed = observations.HistoryOf(folder.Identity.Cluster).Committed;
        if (!observed.StartProcess(folder.Recovered, committed, out hasTermWithoutLog))
        {
            cluster.Findings.Report(
                "I20",
                $"server {observed.Server} recovered log {folder.Recovered.LastIndex} and {folder.Recovered.HardState}; "
                + $"durable was {observed.Durable.Last}@{observed.Durable.LastTerm} "
                + $"and {observed.Durable.HardState}");
        }

        return observed;
    }

    /// <summary>
    /// Checks that a restored snapshot has the committed state at its index, and that this index was durable (I11).
    /// </summary>
    private void CompareRestored(ReplicaFolder folder, ObservedServer observed)
    {
        if (folder.Damage.Count > 0)
        {
            cluster.Situations.Count(Situation.DamagedSnapshotSkipped);
        }

        if (folder.Restored is not { } restored)
        {
            return;
        }

        cluster.Situations.Count(Situation.RestoredFromSnapshot);
        LogPosition last = restored.Metadata.Last;
        if (observed.Durable.TermAt(last.Index.Value) != last.Term.Value)
        {
            cluster.Findings.Report("I11", $"server {observed.Server} has a snapshot up to {last}, which is not durable there");
        }

        observations.HistoryOf(folder.Identity.Cluster).Reference.Compare(restored.Machine, last.Index.Value, observed.Server);
    }

    /// <summary>
    /// Checks that the body files hold the messages that are no longer in the log, with their committed content.
    /// </summary>
    private void CompareBodies(ReplicaFolder folder, ServerId server)
    {
        // Not the parts of Live: after an erasure, they have zeros between the messages.
        using EngineSnapshot? state = folder.Restored?.Machine.Capture();
        EntryPart[] needed =
        [
            .. from message in state?.Messages(isExact: true).DistinctBy(each => (each.Entry, each.Offset)) ?? []
               where message.Entry < folder.Log.FirstIndex.Value
               orderby message.Entry, message.Offset
               select new EntryPart(new LogIndex(message.Entry), (int)message.Offset, (int)message.Length),
        ];
        var found = new List<ReadOnlyMemory<byte>>();
        folder.ReadParts(needed, found);
        CommittedLog committed = observations.HistoryOf(folder.Identity.Cluster).Committed;
        foreach ((EntryPart part, ReadOnlyMemory<byte> bytes) in needed.Zip(found))
        {
            cluster.Findings.Checks++;
            ReadOnlySpan<byte> payload = committed[part.Entry.Value].Payload.Span;
            if (!payload.Slice(part.Offset, part.Length).SequenceEqual(bytes.Span))
            {
                cluster.Findings.Report(
                    "I20", $"server {server} recovered other messages of entry {part.Entry} than were committed");
            }
        }
    }

    private void Compare(ReplicaFolder folder, ObservedServer observed, IEnumerable<LogEntry> entries)
    {
        ClusterHistory history = observations.HistoryOf(folder.Identity.Cluster);
        foreach (LogEntry entry in entries)
        {
            history.Entries.Record(observed.Server, entry, observed.Durable.TermAt(entry.Index.Value - 1));
        }
    }
}
