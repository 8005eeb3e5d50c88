using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;

namespace RaftMQ.Replica.Apply;

/// <summary>Applies log entries to the state machine.</summary>
internal static class AppliedEntry
{
    /// <summary>
    /// Applies an entry. No-op and membership entries do not change the state machine.
    /// </summary>
    /// <param name="machine">The state machine.</param>
    /// <param name="entry">The entry.</param>
    /// <param name="results">Receives the results.</param>
    /// <returns>True if the entry contained requests. Only then are there results.</returns>
    /// <exception cref="EntryFailedException">The state machine has thrown. It must not be used any more.</exception>
    public static bool To(QueueEngine machine, in LogEntry entry, EngineResults results)
    {
        if (RequestsOf(entry) is not { } requests)
        {
            return false;
        }

        Exception cause;
        try
        {
            machine.Apply(requests, results);
            return true;
        }
        catch (Exception thrown)
        {
            cause = thrown;
        }

        if (cause is OutOfMemoryException)
        {
            machine.Discard();
        }

        throw new EntryFailedException(requests, results.Requests.Count, cause);
    }

    /// <summary>The part of an entry that the state machine applies; null if the entry has no requests.</summary>
    public static CommittedEntry? RequestsOf(in LogEntry entry)
    {
        switch (entry.Kind)
        {
            case EntryKind.Bootstrap:
                ReadOnlyMemory<byte> settings = BootstrapEntry.Decode(entry.Payload).Settings;
                return new CommittedEntry(entry.Index.Value, entry.Time.Milliseconds, settings);
            case EntryKind.Command:
                return new CommittedEntry(entry.Index.Value, entry.Time.Milliseconds, entry.Payload);
            case EntryKind.NoOp:
            case EntryKind.Membership:
                return null;
            default:
                Invariant.Require(false, "every kind of entry is applied");
                return null;
        }
    }

    /// <summary>
    /// The time with which an entry is applied. Raft drops an entry whose time falls, unless the
    /// entry before it is not in memory. Every node then corrects the time in the same way.
    /// </summary>
    public static LogTime TimeFor(QueueEngine machine, LogTime stated) => new(Math.Max(stated.Milliseconds, machine.LastTimeMs));
}
