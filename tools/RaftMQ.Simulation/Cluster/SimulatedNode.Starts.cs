using RaftMQ.Consensus;
using RaftMQ.Replica;
using RaftMQ.Replica.Disk;
using RaftMQ.Simulation.Disk;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;
using RaftMQ.Storage;

namespace RaftMQ.Simulation.Cluster;

/// <summary>The part of the node that starts a process and handles failed starts.</summary>
internal sealed partial class SimulatedNode
{
    /// <summary>The number of failed starts after which an operator replaces an unreadable disk.</summary>
    private const int MaxFailedStarts = 3;

    private int _failedStarts;

    /// <summary>
    /// Starts a process, as the node's supervisor would. Does nothing if a process runs or the node must stay down.
    /// </summary>
    public void Start()
    {
        if (IsRunning || IsBroken || StaysDown)
        {
            return;
        }

        ProcessNumber++;
        Causes.OnStarting();
        try
        {
            string? tail = Disk.List().LastOrDefault(SimulatedDisk.IsLog);
            ReadOnlyMemory<byte> found = tail is null ? default : Disk.Contents(tail);
            ReplicaFolder folder = Folder.Open();
            if (tail is not null && Disk.List().Contains(tail) && !Disk.Contents(tail).Span.SequenceEqual(found.Span))
            {
                // Detect a torn write. Recovery rewrites the last segment with only its complete records, so a changed file means
                // that recovery has removed an incomplete record.
                _cluster.Situations.Count(Situation.TornTailCut);
            }

            StartProcess(folder);
        }
        catch (SimulatedCrashException)
        {
            _cluster.Trace.Record(_cluster.Now, Id, TraceKind.Crash, text: "while starting");
            ScheduleRestart(MayLosePower());
        }
        catch (StorageDamagedException damage)
        {
            OnDamagedFolder(damage);
        }
        catch (StorageRefusedException refused)
        {
            OnVersionRefused(refused.Message);
        }
        catch (Exception e) when (e is StorageFailedException or IOException)
        {
            OnFailedStart(e);
        }
        catch (Exception e)
        {
            _cluster.Findings.Report("I22", $"node {Id} failed to start: {e}");
        }
    }

    /// <summary>Marks the folder as unusable. The node then waits until an operator replaces the disk.</summary>
    public void Break(string damage)
    {
        _cluster.Trace.Record(_cluster.Now, Id, TraceKind.Refused, text: damage);
        WaitForNewDisk();
    }

    private void StartProcess(ReplicaFolder folder)
    {
        _failedStarts = 0;
        _cluster.Model.Recovery.OnStarted(this, folder);
        Folder.OnOpened(folder);
        ReplicaOptions options = _plan.Replica with
        {
            Understands = Program.Understands,
            MemoryBudgetBytes = _plan.Settings.HasLittleMemory ? _random.Between(20_000, 80_000) : long.MaxValue,
            Seed = Folder.DrawId(),
            FreshCluster = new ClusterId(new UInt128(Folder.DrawId(), Folder.DrawId())),
        };
        Process = new SimulatedProcess(this, _cluster, _random, folder, options);
        _cluster.Trace.Record(
            _cluster.Now,
            Id,
            TraceKind.Start,
            (long)ProcessNumber,
            (long)folder.Recovered.HardState.CurrentTerm.Value,
            (long)folder.Recovered.LastIndex.Value);
        Process.Begin();
        _cluster.Network.OnStarted(this);
    }

    /// <summary>
    /// Called when the folder cannot be opened because of damage. The folder is set aside, and the node starts as a new
    /// incarnation (like <c>RaftNode</c>). If the folder cannot be set aside, an operator replaces the disk.
    /// </summary>
    private void OnDamagedFolder(StorageDamagedException damage)
    {
        if (!Causes.IsExplained(damage, "refuses to start"))
        {
            return;
        }

        if (!Folder.TryEmpty(damage, out string? refusal))
        {
            ScheduleRestart(MayLosePower());
        }
        else if (refusal is not null)
        {
            Break(damage.Message);
        }
        else
        {
            _cluster.Trace.Record(_cluster.Now, Id, TraceKind.Reset, text: damage.Message);
            Start();
        }
    }

    /// <summary>
    /// Handles a start that failed with a disk error. The start is retried, because a failing or full disk may recover. A disk
    /// with unreadable sectors never recovers, so it is replaced after a few attempts.
    /// </summary>
    private void OnFailedStart(Exception failure)
    {
        _cluster.Trace.Record(_cluster.Now, Id, TraceKind.Refused, text: failure.Message);
        Causes.Require(failure);
        if (failure is StorageFailedException && Disk.IsDamaged && ++_failedStarts >= MaxFailedStarts)
        {
            WaitForNewDisk();
        }
        else
        {
            ScheduleRestart(powerIsLost: false);
        }
    }

    private void WaitForNewDisk()
    {
        Disk.RestartProcess();
        IsBroken = true;
        _cluster.OnBroken(this);
    }
}
