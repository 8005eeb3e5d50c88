namespace RaftMQ.Queues;

/// <summary>The last run of a node. A run is one process of the node, until it is ended.</summary>
/// <param name="Node">The node.</param>
/// <param name="Id">The number of the run; unique in the cluster, from 1.</param>
/// <param name="Nonce">What the process chose to recognise its own run.</param>
/// <param name="LastBatch">The number of the last batch that was applied; 0 if none was.</param>
/// <param name="HasEnded">Whether later batches are skipped.</param>
public readonly record struct RunInfo(uint Node, uint Id, ulong Nonce, ulong LastBatch, bool HasEnded)
{
    /// <summary>
    /// How long a leader must not have heard the node before it ends the run. The node chooses this
    /// time, because only the node knows when it closes its connections.
    /// </summary>
    public uint LostAfterMs { get; init; }
}
