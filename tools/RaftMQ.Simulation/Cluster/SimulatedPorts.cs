using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Faults;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// All inputs and outputs of the replica of a process. The process may crash before and after each input or output.
/// </summary>
internal sealed class SimulatedPorts(SimulatedProcess process, SimulatedCluster cluster) : IReplicaPorts
{
    private readonly SimulatedNode _node = process.Node;
    private bool _savesWork;

    /// <summary>See <see cref="SimulatedProcess.ReceivesSnapshot"/>.</summary>
    public bool ReceivesSnapshot { get; private set; }

    /// <summary>Called just before the replica handles an input.</summary>
    public void OnInput(ReplicaInput input)
    {
        if (input is ClockInput now)
        {
            cluster.Situations.CountIf(process.Replica.IsClusterIdle, Situation.IdleCluster);
            cluster.Model.Leaders.OnClock(_node, now);
            return;
        }

        _node.Step();
        cluster.Events++;
        Observe(input);
    }

    bool IReplicaPorts.Send(PeerMessage message)
    {
        _node.Step();
        cluster.Model.Messages.OnSending(_node, message);
        bool sent = cluster.Network.Send(_node, message);
        if (message is BatchMessage batch)
        {
            cluster.Faults.LateOpenRuns.OnSent(_node, batch);
        }

        _node.Step();
        return sent;
    }

    void IReplicaPorts.AskDisk(DiskWork work)
    {
        _node.Step();
        switch (work)
        {
            case ContentLoad:
                cluster.Situations.Count(Situation.BodyReadBack);
                break;
            case SnapshotSave save:
                cluster.Model.Outputs.RequireCommitted(_node, save.Metadata.Last.Index.Value, "a snapshot");
                _savesWork = QueueSituations.HasWorkLeft(process.Replica.Machine);
                break;
            case SnapshotRead { Request.KeptUpTo.Value: > 0 }:
                cluster.Situations.Count(Situation.BodiesLeftOut);
                break;
            case AsideRemoval:
                cluster.Model.Recovery.OnAsideRemoval(_node);
                break;
            case SnapshotPieceWrite { Piece: var piece }:
                ReceivesSnapshot = true;
                _node.FurthestOfSnapshots = Math.Max(_node.FurthestOfSnapshots, piece.Offset);
                if (piece.IsLast)
                {
                    cluster.Model.Disks.OnInstalling(_node, piece.Snapshot);
                }

                break;
            case LogWrite write:
                cluster.Model.Disks.OnGiven(_node, write);
                InjectFaults(write);
                CountEndedRuns(write);
                Trace(
                    TraceKind.Persist,
                    (long)write.Id,
                    (long)(write.Records.HardState?.CurrentTerm.Value ?? 0),
                    (long)(write.Records.TruncateFrom?.Value ?? 0),
                    write.Records.Entries.Count);
                cluster.Trace.Add(write.Records.HardState?.VotedFor?.Node.Value ?? 0);
                cluster.Trace.Add(write.Records.HardState?.VotedFor?.Incarnation ?? 0);
                break;
            default:
                break;
        }

        process.DiskThreads.Post(work);
        _node.Step();
    }

    void IReplicaPorts.Complete(PendingRequest request)
    {
        _node.Step();
        switch (request)
        {
            case PendingOperation { Owner: Attempt attempt } operation:
                process.OnEnded(attempt);
                cluster.Clients.OnEnded(operation, attempt, _node);
                break;
            case PendingRead<string[]> { Owner: Attempt attempt } read:
                process.OnEnded(attempt);
                cluster.Clients.OnEnded(read, attempt, _node);
                break;
            case { Owner: StreamReaders readers }:
                readers.OnEnded(request, _node);
                break;
            case PendingMessages { Owner: SimulatedOutbox outbox } load:
                outbox.OnLoaded(load.Result);
                break;
            case { Owner: Action onEnded }:
                onEnded();
                break;
            case PendingChange { Result: var result } change:
                Trace(TraceKind.Report, (long)result.Outcome, text: $"{change.Change}: {result.Outcome} {result.Reason}");
                break;
            default:
                throw new InvariantViolatedException("no client of this cluster asks for that");
        }
    }

    void IReplicaPorts.Identify(ServerIdentity identity) => cluster.Network.Identify(_node);

    void IReplicaPorts.Reply(in DirectReply reply)
    {
        // Nothing to do, because no simulated client uses direct replies.
    }

    uint IReplicaPorts.SessionAwaiting(Utf8Text replyName) => 0;

    void IReplicaPorts.Report(ReplicaEvent happened)
    {
        Trace(TraceKind.Report, text: happened.ToString());
        if (happened is OlderCopyDetected)
        {
            // This event is always a bug here, because the simulator never restores a folder from a backup.
            cluster.Findings.Report("I20", $"node {_node.Id} has lost data that it had confirmed: {happened}");
        }
        else if (happened is ReadFailed failed)
        {
            cluster.Findings.Report("I22", $"a read on node {_node.Id} has thrown {failed.Error}");
        }
        else if (happened is SnapshotCheckFailed check)
        {
            // The node survives such a bug, so no other rule would notice it.
            cluster.Findings.Report("I11", $"a snapshot of node {_node.Id} has failed its check: {check.Reason}");
        }
        else if (happened is VersionRefused refused)
        {
            OnVersionRefused(refused.Reason);
        }
    }

    private void OnVersionRefused(string reason)
    {
        _node.Program.RecordRefusal(reason);
        _node.Program.ScheduleUpgrade();
    }

    private void Observe(ReplicaInput input)
    {
        switch (input)
        {
            case PeerMessageInput peer:
                cluster.Model.Messages.OnHandling(_node, peer.Message);
                break;
            case PeerBytesInput bytes:
                cluster.Model.Leaders.OnBytes(_node, bytes.From);
                break;
            case PersistedInput persisted:
                cluster.Model.Disks.OnReported(_node, persisted.WriteId);
                Trace(TraceKind.Persisted, (long)persisted.WriteId);
                break;
            case SnapshotInstalledInput { State.Metadata.Last: var last } installed:
                process.OnRestored(installed.State);
                ReceivesSnapshot = false;
                cluster.Situations.Count(Situation.SnapshotInstalled);
                cluster.Model.Disks.OnInstallReported(_node, last);
                Trace(TraceKind.Installed, (long)last.Index.Value, (long)last.Term.Value);
                break;
            case SnapshotSavedInput { Bytes: > 0 } when _savesWork:
                ConsumerFaults.OnWorkSaved(cluster, _node);
                break;
            case AsideRemovedInput:
                cluster.Situations.Count(Situation.DamagedNodeHealed);
                break;
            case SnapshotPieceFailedInput failed:
                ReceivesSnapshot = false;
                if (failed.Reason.Contains("this program understands", StringComparison.Ordinal))
                {
                    OnVersionRefused(failed.Reason);
                }

                break;
            case ApplyEntriesLoadedInput loaded:
                Trace(TraceKind.Loaded, (long)loaded.First.Value, loaded.Entries.Length);
                break;
            case DiskSpaceInput space:
                Trace(TraceKind.Space, (long)space.Space);
                break;
            default:
                break;
        }
    }

    /// <summary>Injects a partition, a power failure or a failed write at moments that are especially dangerous.</summary>
    private void InjectFaults(LogWrite write)
    {
        bool hasLog = write.Records.Entries.Count > 0 || write.Records.TruncateFrom is not null;
        if (write.Records.HardState is not null && hasLog)
        {
            cluster.Faults.OnTermWithLog(_node);
        }

        if (write.Records.TruncateFrom is not null)
        {
            cluster.Faults.OnTruncation(_node);
        }

        // Tell the fault driver when a leader writes a new configuration. At this moment no other node knows the configuration,
        // so a fault can still revert it.
        foreach (LogEntry entry in write.Records.Entries)
        {
            if (entry.Kind == EntryKind.Membership && process.Replica.Core.Role == Role.Leader)
            {
                cluster.Faults.OnChange(_node);
            }
        }
    }

    /// <summary>
    /// Counts the runs that this leader ends early, that is, before the node of the run has been silent for the lost-node
    /// timeout.
    /// </summary>
    private void CountEndedRuns(LogWrite write)
    {
        foreach (LogEntry entry in write.Records.Entries.Where(entry => entry.Kind == EntryKind.Command))
        {
            Batch.TryRead(entry.Payload, out Batch requests);
            foreach (Request request in requests)
            {
                if (request.Kind != OperationKind.EndRun || process.Replica.Core.Role != Role.Leader
                    || process.Replica.Machine.FindRun(((EndRun)request.ReadOperation()).Run) is not { } run)
                {
                    continue;
                }

                if (entry.Term == process.Replica.Core.CurrentTerm)
                {
                    cluster.Model.CutOffs.OnProposed(entry.Position, run);
                }

                if (process.Replica.Core.Peers.TryGetValue(new NodeId(run.Node), out PeerProgress? peer)
                    && peer.SilentTicks * cluster.Plan.Replica.Raft.TickMilliseconds < cluster.Plan.Replica.LostNodeMilliseconds)
                {
                    cluster.Situations.Count(Situation.DeadRunEnded);
                }
            }
        }
    }

    private void Trace(TraceKind kind, long a = 0, long b = 0, long c = 0, long d = 0, string? text = null) =>
        cluster.Trace.Record(cluster.Now, _node.Id, kind, a, b, c, d, text);
}
