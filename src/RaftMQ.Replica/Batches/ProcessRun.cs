using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Replica.Batches;

/// <summary>
/// The run of this process. A run is one process of a node, until the cluster ends it. This process asks for a run when it
/// begins, and again if the cluster has ended the run although the process is alive.
/// </summary>
/// <param name="nonce">A random number, by which this process recognises its runs.</param>
internal sealed class ProcessRun(uint node, ulong nonce)
{
    private uint _lastOwn;

    /// <summary>The id of the run; 0 while there is none.</summary>
    public uint Id { get; private set; }

    /// <summary>
    /// Whether the node has a later run of another process. Somebody has started a copy of the data folder, so this process must
    /// no longer take part.
    /// </summary>
    public bool IsReplaced { get; private set; }

    /// <summary>Compares the run with the state, after entries were applied.</summary>
    /// <param name="last">The last run of this node, or null if it never had one.</param>
    public void Update(RunInfo? last)
    {
        bool isOwn = last?.Nonce == nonce;
        IsReplaced |= !isOwn && _lastOwn != 0 && last?.Id > _lastOwn;
        Id = isOwn && !last!.Value.HasEnded ? last.Value.Id : 0;
        _lastOwn = isOwn ? last!.Value.Id : _lastOwn;
    }

    /// <summary>
    /// What to propose while there is no run. If the state has changed since, the proposal does nothing. So it may be sent again.
    /// </summary>
    /// <param name="last">The last run of this node, or null if it never had one.</param>
    public OpenRun Proposal(RunInfo? last) => new(node, last?.Id ?? 0, nonce);
}
