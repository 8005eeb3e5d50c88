using RaftMQ.Queues.Events;

namespace RaftMQ.Replica.Apply;

/// <summary>
/// Watches a replica apply its log, on the replica's thread. The methods must not block or throw. After a restart, the entries
/// since the last snapshot come again. After a snapshot from the leader, entries are missing. A single node also shows entries
/// that are not committed yet.
/// </summary>
public interface IEntryObserver : IEventSink
{
    /// <summary>Called for each entry, even without requests. Its events follow, and then <see cref="EndEntry"/>.</summary>
    void BeginEntry(in ObservedEntry entry);

    void EndEntry();
}

/// <param name="TimeMs">The log time of the entry.</param>
/// <param name="DateMs">The same time in milliseconds since 1970.</param>
/// <param name="PayloadOf">Returns the payload of this or an earlier entry; null if that entry is only on the disk.</param>
public readonly record struct ObservedEntry(
    ClusterId Cluster, ulong Index, long TimeMs, long DateMs, Func<ulong, ReadOnlyMemory<byte>?> PayloadOf);
