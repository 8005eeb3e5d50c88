using RaftMQ.Consensus;
using RaftMQ.Replica;
using RaftMQ.Replica.Disk;
using RaftMQ.Storage;

namespace RaftMQ.Node;

/// <summary>
/// The successive replicas of one process. A new replica begins with an empty folder if the replica
/// abandons its cluster, or if its data is damaged. Requests that were not handled yet go to the
/// new replica.
/// </summary>
public sealed partial class RaftNode
{
    /// <summary>
    /// How many times in a row a folder is set aside before the node has become a member again.
    /// More would hide a broken disk.
    /// </summary>
    private const int MaxRepairsInARow = 3;

    private int _repairs;

    private NodeEnd RunUntilEnd()
    {
        using IDisposable? folder = _files.TryLock();
        if (folder is null)
        {
            throw new StorageRefusedException(
                $"the data folder {_files.Description} is in use by another process; stop that one, or name another folder");
        }

        NodeEnd? end;
        while ((end = RunOnce()) is null)
        {
            // The next replica does not know the consumers of this one.
            _serving.End();
            KeepRequestsOnly();
        }

        return end;
    }

    /// <summary>Runs a replica to its end.</summary>
    /// <returns>Why the node ends; null if another replica has to begin.</returns>
    private NodeEnd? RunOnce()
    {
        ReplicaHost? host = null;
        NodeEnd? end;
        try
        {
            host = new ReplicaHost(
                _options, _files, _network, _logger, _report, _inbox, OnTurn, _replies);
            Introduce(host);
            end = host.Run();
            if (end is null)
            {
                DataFolder.Discard(_files);
            }
        }
        catch (StorageDamagedException damage)
        {
            SetAside(damage);
            end = null;
        }

        return end ?? (host?.IsStopping == true ? new NodeEnd(NodeEndReason.Stopped, "stopped") : null);
    }

    private void SetAside(StorageDamagedException damage)
    {
        _repairs = Status.Phase == NodePhase.Member ? 1 : _repairs + 1;
        if (Status.Membership is { } members)
        {
            // The configuration file may be older than the membership. The current members are the
            // ones that can admit this node again.
            _options = _options with
            {
                Members =
                [
                    .. members.Members.Select(member => new Member(member.Node, 0, member.PeerAddress, member.ClientAddress)),
                ],
            };
        }

        string? refusal = !_options.AutomaticRepair ? "repair.automatic is off"
            : _repairs > MaxRepairsInARow ? $"it has been set aside {MaxRepairsInARow} times in a row, so the disk may be faulty"
            : DamagedFolder.SetAside(_files, _options.Node, _options.ForReplica(), _options.Wal, damage.Message);
        if (refusal is not null)
        {
            throw new StorageDamagedException(
                $"{damage.Message}. The node did not repair itself: {refusal}. Nothing was changed. "
                + "If a majority of the other nodes is running, empty this folder and start the node: "
                + "it receives all data again");
        }

        Log.SetAside(_logger, _options.Node.Value, damage.Message);
    }

    private void Introduce(ReplicaHost host)
    {
        if (_networkStarted)
        {
            _network.SetVersions(host.Versions);
            _network.Identify(host.Identity);
        }
        else
        {
            _networkStarted = true;
            _network.Start(host.Identity, host.Versions, this);
        }
    }

    /// <summary>
    /// Drops answers of the disk and messages of peers: they were for the previous replica.
    /// </summary>
    private void KeepRequestsOnly()
    {
        var left = new Queue<ReplicaInput>();
        _inbox.Take(ref left, 0);
        foreach (ReplicaInput input in left)
        {
            if (input is ClientInput)
            {
                _inbox.Post(input);
            }
        }
    }
}
