namespace RaftMQ.Queues.Entries;

/// <summary>A committed log entry, as the engine applies it.</summary>
/// <param name="Index">The log index; higher than the index of every entry applied before.</param>
/// <param name="TimeMs">The log time in milliseconds; it never decreases along the log.</param>
/// <param name="Payload">The bytes that <see cref="Entries.BatchWriter"/> wrote. The engine does not keep them.</param>
public readonly record struct CommittedEntry(ulong Index, long TimeMs, ReadOnlyMemory<byte> Payload)
{
    /// <summary>
    /// Whether this process has encoded the payload, or has validated it with <see cref="Entries.Batch.TryRead"/>. If false, the
    /// engine validates the payload first.
    /// </summary>
    public bool IsChecked { get; init; }
}
