namespace RaftMQ.Replica.Requests;

/// <summary>
/// Publishes of one channel that are in flight together, and must not overtake each other (docs/decisions/0036). Once the node
/// has refused a publish for lack of space, it refuses the later ones with <see cref="RequestOutcome.Overloaded"/>. Thread-safe.
/// </summary>
/// <param name="epoch">The <see cref="Queues.Entries.Request.Epoch"/> of all its publishes. The epoch keeps their order in the
/// log.</param>
public sealed class PublishChain(uint epoch)
{
    private volatile bool _isBroken;

    /// <summary>The epoch that the publishes must carry.</summary>
    public uint Epoch => epoch;

    /// <summary>Whether no further publish of the chain is stored.</summary>
    public bool IsBroken => _isBroken;

    /// <summary>A publish of the chain was refused, and will be repeated.</summary>
    public void Break() => _isBroken = true;
}
