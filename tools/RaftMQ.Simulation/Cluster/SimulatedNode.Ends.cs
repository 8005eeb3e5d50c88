using RaftMQ.Replica;
using RaftMQ.Simulation.Faults;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;
using RaftMQ.Storage;

namespace RaftMQ.Simulation.Cluster;

/// <summary>How a process ends, and what follows: a delayed restart, or an immediate restart with an empty folder.</summary>
internal sealed partial class SimulatedNode
{
    /// <summary>The process ends at once, by kill -9 or by a power failure.</summary>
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

    /// <summary>The replica has ended by itself.</summary>
    public void OnReplicaEnded(ReplicaEnd end)
    {
        switch (end.Reason)
        {
            case ReplicaEndReason.ClusterAbandoned:
                StartOver("it abandons its cluster", damage: null);
                break;
            default:
                RecordReturn();
                ShutDown("stopped");
                break;
        }
    }

    /// <summary>The program refuses the version of its folder. The operator installs the newer program.</summary>
    private void OnVersionRefused(string reason)
    {
        Program.RecordRefusal(reason);
        Program.Install(Upgrades.Newer);
        _cluster.Trace.Record(_cluster.Now, Id, TraceKind.Refused, text: reason);
        ScheduleRestart(powerIsLost: false);
    }

    /// <summary>A disk thread cannot continue.</summary>
    public void OnDiskFailed(Exception failure)
    {
        Causes.Require(failure);
        ShutDown(failure.Message);
    }

    /// <summary>A disk thread has found damage.</summary>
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
    /// The replica has abandoned its cluster or found damage. The folder is emptied, and a new process starts at once. The new
    /// process inherits the unhandled requests, because in production both replicas run in one operating system process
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
