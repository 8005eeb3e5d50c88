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
    public static bool To(QueueEngine machine, in LogEntry entry, EngineResults results)
    {
        switch (entry.Kind)
        {
            case EntryKind.Bootstrap:
                Apply(machine, entry, BootstrapEntry.Decode(entry.Payload).Settings, results);
                return true;
            case EntryKind.Command:
                Apply(machine, entry, entry.Payload, results);
                return true;
            case EntryKind.NoOp:
            case EntryKind.Membership:
                return false;
            default:
                Invariant.Require(false, "every kind of entry is applied");
                return false;
        }
    }

    /// <summary>
    /// The time with which an entry is applied. Raft drops an entry whose time falls, unless the
    /// entry before it is not in memory. Every node then corrects the time in the same way.
    /// </summary>
    public static LogTime TimeFor(QueueEngine machine, LogTime stated) => new(Math.Max(stated.Milliseconds, machine.LastTimeMs));

    private static void Apply(QueueEngine machine, in LogEntry entry, ReadOnlyMemory<byte> payload, EngineResults results) =>
        machine.Apply(new CommittedEntry(entry.Index.Value, entry.Time.Milliseconds, payload), results);
}
