namespace RaftMQ.Queues.Apply;

/// <summary>The last run of a node. A run is one life of the node's process, until the run is ended.</summary>
/// <param name="Id">The id of the run; unique in the cluster, from 1.</param>
/// <param name="Nonce">A value that the process chose, to recognise its own run.</param>
/// <param name="LastBatch">The number of the last batch that was applied; 0 if none was.</param>
/// <param name="HasEnded">Whether the run has ended, so that its later batches are skipped.</param>
public readonly record struct NodeRunInfo(uint Node, uint Id, ulong Nonce, ulong LastBatch, bool HasEnded)
{
    /// <summary>
    /// The timeout of the run, in milliseconds. The leader ends the run when it has not heard from the node for this time. The
    /// node chooses the timeout, because only the node knows how soon it closes its client connections.
    /// </summary>
    public uint LostAfterMs { get; init; }

    /// <summary>The last watermark that a run of this node has set; the default for none.</summary>
    public RedeliveryWatermark Watermark { get; init; }
}

/// <summary>
/// The point at which a single node came back from a crash (src/RaftMQ.Replica/README.md#early-delivery). The node may have
/// delivered any older message and lost the entry that says so. So clients see these messages as redelivered. No rule of the
/// engine reads the watermark.
/// </summary>
/// <param name="Entry">The index of the entry that has set the watermark.</param>
/// <param name="TimeMs">The log time of that entry.</param>
public readonly record struct RedeliveryWatermark(ulong Entry, long TimeMs)
{
    /// <summary>A dead letter keeps the entry of its publish, so its time tells when it has entered its queue.</summary>
    internal bool Covers(in Message message) => message.Entry < Entry && message.PublishedMs <= TimeMs;
}
