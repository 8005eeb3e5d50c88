using RaftMQ.Consensus;
using RaftMQ.Replica.Disk;
using RaftMQ.Simulation.Disk;
using RaftMQ.Simulation.Runs;
using RaftMQ.Storage;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// The data folder on the disk of a node, and the identity in the folder. If the folder is emptied or set aside after damage, the
/// next process is a new incarnation: the same node with a new identity.
/// </summary>
internal sealed class SimulatedFolder(SimulatedNode node, SimulatedCluster cluster, RandomSource ids)
{
    private readonly Plan _plan = cluster.Plan;
    private bool _wasInterrupted;

    /// <summary>
    /// Whether the folder is empty and no process has used it yet. If so, the next process is a new incarnation.
    /// </summary>
    public bool IsNew { get; private set; } = true;

    /// <summary>The identity of the last process.</summary>
    public ServerIdentity LastIdentity { get; private set; }

    /// <summary>Whether the next process will have the same identity as the last process.</summary>
    public bool KeepsIdentity =>
        !IsNew && !DataFolder.IsBeingSetAside(node.Disk) && node.Disk.List().Contains(SimulatedDisk.IdentityName);

    /// <summary>Returns a random 64-bit id. The id is never zero, because zero means that there is no id.</summary>
    public ulong DrawId() => ids.Next() | 1;

    public ReplicaFolder Open()
    {
        // Suppose that the cluster began with a single node, and this node has lost its disk. On a normal start the node would
        // create a second cluster. So the operator tells the node which cluster to join (`serve --join`).
        ClusterId joins = node.LostItsDisk && _plan.InitialNodes == 1 ? cluster.Model.Cluster!.Name : ClusterId.None;
        ReplicaFolder folder = ReplicaFolder.Open(
            node.Disk, new NodeId((uint)node.Id), _plan.Wal, DrawId, null, joins, node.Program.Understands);
        IsNew |= _wasInterrupted && folder.Identity.Server != LastIdentity.Server;
        _wasInterrupted = false;
        return folder;
    }

    /// <summary>Called when the folder has been opened and has passed the checks of the reference model.</summary>
    public void OnOpened(ReplicaFolder folder)
    {
        (LastIdentity, IsNew) = (folder.Identity, false);
        node.Disk.OnOpened(folder.Log.Writer.BytesLeft);
    }

    public void OnProcessEnded(ServerIdentity identity) => LastIdentity = identity;

    /// <summary>Called when the node has got a new, empty disk.</summary>
    public void OnDiskReplaced() => IsNew = true;

    /// <summary>Empties the folder. A damaged folder is set aside.</summary>
    /// <param name="damage">
    /// The damage that was found. If null, the content of the folder is deleted instead of set aside.
    /// </param>
    /// <param name="refusal">Why the folder must stay unchanged, or null.</param>
    /// <returns>False after a crash or a disk failure. The next start finishes the work.</returns>
    public bool TryEmpty(StorageDamagedException? damage, out string? refusal)
    {
        refusal = null;
        try
        {
            if (damage is null)
            {
                DataFolder.Discard(node.Disk);
            }
            else
            {
                refusal = SetAside(damage);
            }

            IsNew |= refusal is null;
            node.Disk.RestartProcess();
            return true;
        }
        catch (Exception e) when (e is SimulatedCrashException or StorageFailedException or IOException)
        {
            _wasInterrupted = true;
            return false;
        }
    }

    private string? SetAside(StorageDamagedException damage)
    {
        string? refusal = _plan.Settings.AutomaticRepair
            ? DamagedFolder.SetAside(node.Disk, new NodeId((uint)node.Id), _plan.Replica, _plan.Wal, damage.Message)
            : "it is told not to";
        if (refusal is null)
        {
            cluster.Model.Recovery.OnSetAside(LastIdentity.Server);
        }

        return refusal;
    }
}
