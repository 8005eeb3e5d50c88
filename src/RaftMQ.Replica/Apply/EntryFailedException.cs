namespace RaftMQ.Replica.Apply;

/// <summary>
/// The state machine has thrown while it applied an entry: it has a bug, or the process is out of memory. The node must end,
/// because its state contains a part of the entry.
/// </summary>
public sealed class EntryFailedException(CommittedEntry entry, int place, Exception cause)
    : Exception($"entry {entry.Index} cannot be applied: {cause.Message}", cause)
{
    /// <summary>The entry. Its payload may be unreadable.</summary>
    public CommittedEntry Entry => entry;

    /// <summary>The position of the failed request in the entry, from 0.</summary>
    public int Place => place;
}
