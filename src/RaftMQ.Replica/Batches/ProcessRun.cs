namespace RaftMQ.Replica.Batches;

/// <summary>
/// Tracks the run of this process. A run is the life of one node process, as the cluster records it. This process asks for a run
/// at its start. It asks again if the cluster has ended the run although the process is alive.
/// </summary>
/// <param name="nonce">A random number, by which this process recognises its runs.</param>
internal sealed class ProcessRun(uint node, ulong nonce)
{
    private uint _lastOwn;

    /// <summary>The id of the run; 0 while there is none.</summary>
    public uint Id { get; private set; }

    /// <summary>
    /// Whether another process of this node has opened a later run. This happens when somebody starts a copy of the data folder.
    /// This process must then stop taking part in the cluster.
    /// </summary>
    public bool IsReplaced { get; private set; }

    /// <summary>Updates the run from the state, after entries were applied.</summary>
    /// <param name="last">The last run of this node, or null if it never had one.</param>
    public void Update(NodeRunInfo? last)
    {
        bool isOwn = last?.Nonce == nonce;
        IsReplaced |= !isOwn && _lastOwn != 0 && last?.Id > _lastOwn;
        Id = isOwn && !last!.Value.HasEnded ? last.Value.Id : 0;
        _lastOwn = isOwn ? last!.Value.Id : _lastOwn;
    }

    /// <summary>
    /// Creates the request that opens a run for this process. The request has no effect if the node's last run has changed in the
    /// meantime, so it is safe to send it again.
    /// </summary>
    /// <param name="last">The last run of this node, or null if it never had one.</param>
    public OpenRun Proposal(NodeRunInfo? last) => new(node, last?.Id ?? 0, nonce);
}
