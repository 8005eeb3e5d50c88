namespace RaftMQ.Queues;

/// <summary>A committed log entry, as the engine applies it.</summary>
/// <param name="Index">The log index; higher than the index of every entry applied before.</param>
/// <param name="TimeMs">The log time in milliseconds; it never decreases along the log.</param>
/// <param name="Payload">The bytes that <see cref="Entries.BatchWriter"/> wrote. The engine does not keep them.</param>
public readonly record struct CommittedEntry(ulong Index, long TimeMs, ReadOnlyMemory<byte> Payload);
