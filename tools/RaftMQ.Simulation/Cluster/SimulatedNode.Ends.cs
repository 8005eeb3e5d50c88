using RaftMQ.Replica;
using RaftMQ.Simulation.Faults;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;
using RaftMQ.Storage;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// The part of the node that ends a process and starts the next process. The next process starts either after a delay, or at once
/// with an empty folder.
/// </summary>
internal sealed partial class SimulatedNode
{
    /// <summary>Ends the process at once, like kill -9 or a power failure.</summary>
    public void Kill(bool powerIsLost)
    {
        if (!IsRunning)
        {
            return;
        }

        _cluster.Trace.Record(_cluster.Now, Id, powerIsLost ? TraceKind.PowerLoss : TraceKind.Crash, Disk.UnsyncedLogPages);
        EndProcess();
        _cluster.Clients.OnNodeEnded(this);
        ScheduleRestart(powerIsLost);
    }

    /// <summary>Called when the replica has ended without a crash: it was stopped, or it abandoned its cluster.</summary>
    public void OnReplicaEnded(ReplicaEnd end)
    {
        switch (end)
        {
            case ReplicaEnd.ClusterAbandoned:
                StartOver("it abandons its cluster", damage: null);
                break;
            default:
                RecordReturn();
                ShutDown("stopped");
                break;
        }
    }

    /// <summary>
    /// Called when the program is too old for the version of its data folder. The operator installs the newer program.
    /// </summary>
    private void OnVersionRefused(string reason)
    {
        Program.RecordRefusal(reason);
        Program.Install(Upgrades.Newer);
        _cluster.Trace.Record(_cluster.Now, Id, TraceKind.Refused, text: reason);
        ScheduleRestart(powerIsLost: false);
    }

    /// <summary>Called when a disk operation has failed and the disk thread cannot continue. Stops the process.</summary>
    public void OnDiskFailed(Exception failure)
    {
        Causes.Require(failure);
        ShutDown(failure.Message);
    }

    /// <summary>Called when a disk thread has found damaged data. Restarts the node with an empty folder.</summary>
    public void OnDamageMet(StorageDamagedException damage)
    {
        if (Causes.IsExplained(damage, "reads damage"))
        {
            StartOver(damage.Message, damage);
        }
    }

    /// <summary>Stops the process gracefully: every request gets a response.</summary>
    private void ShutDown(string reason)
    {
        _cluster.Trace.Record(_cluster.Now, Id, TraceKind.Ended, text: reason);
        CrashAfterSteps(0);
        Process!.EndRequests();
        Refuse(Process.WaitingForReplica);
        _cluster.Clients.RequireResponse(this, kept: 0);
        EndProcess();
        _cluster.Clients.OnNodeEnded(this);
        ScheduleRestart(powerIsLost: false);
    }

    /// <summary>
    /// Empties the folder and starts a new process at once. Called when the replica has abandoned its cluster or found damage.
    /// The new process inherits the unhandled requests, because in production both replicas run in one operating system process
    /// (<c>RaftNode</c>).
    /// </summary>
    /// <param name="damage">The damage that was found, or null.</param>
    private void StartOver(string why, StorageDamagedException? damage)
    {
        _cluster.Trace.Record(_cluster.Now, Id, TraceKind.Reset, text: why);
        IReadOnlyList<ReplicaInput> waiting = Process!.WaitingForReplica;
        bool isStopping = Process.IsStopping;
        CrashAfterSteps(0);
        Process.EndRequests();
        _cluster.Clients.RequireResponse(this, kept: waiting.Count(input => SimulatedProcess.AttemptOf(input) is not null));
        EndProcess();
        if (!Folder.TryEmpty(damage, out string? refusal))
        {
            _cluster.Clients.OnNodeEnded(this);
            ScheduleRestart(MayLosePower());
            return;
        }

        if (refusal is not null || isStopping)
        {
            _cluster.Trace.Record(_cluster.Now, Id, TraceKind.Ended, text: refusal);
            Refuse(waiting);
            _cluster.Clients.OnNodeEnded(this);
            ScheduleRestart(powerIsLost: false);
            return;
        }

        Start();
        if (!IsRunning)
        {
            _cluster.Clients.OnNodeEnded(this);
            return;
        }

        foreach (ReplicaInput input in waiting)
        {
            Post(input);
        }
    }

    private void EndProcess()
    {
        _cluster.Network.OnEnded(this);
        Folder.OnProcessEnded(Identity);
        Process!.Dispose();
        Process = null;
        CrashAfterSteps(0);
    }

    /// <summary>Tells clients that their requests were not handled.</summary>
    private void Refuse(IEnumerable<ReplicaInput> waiting)
    {
        foreach (ReplicaInput input in waiting)
        {
            if (SimulatedProcess.AttemptOf(input) is { } attempt)
            {
                _cluster.Clients.OnEnded(attempt, Ending.NotDone);
            }
        }
    }

    private void ScheduleRestart(bool powerIsLost)
    {
        if (powerIsLost)
        {
            Disk.Crash();
        }
        else
        {
            Disk.RestartProcess();
        }

        StartIn(20_000 + _random.Exponential(_plan.RestartUs));
    }

    private bool MayLosePower() => _random.Percent(50) && _plan.IsOn(FaultKind.PowerLoss);

    private void StartIn(long wait) => _cluster.Schedule.Add(_cluster.Now + wait, EventKind.Start, Id);
}
