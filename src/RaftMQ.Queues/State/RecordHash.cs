namespace RaftMQ.Queues.State;

/// <summary>The hash of a record that is not in a collection.</summary>
internal static class RecordHash
{
    /// <param name="seed">The hash seed; see <see cref="HashSeeds"/>.</param>
    public static ulong Of(long seed, params ReadOnlySpan<ulong> fields) =>
        XxHash3.HashToUInt64(MemoryMarshal.AsBytes(fields), seed);

    public static ulong OfBytes(long seed, ReadOnlySpan<byte> bytes) => XxHash3.HashToUInt64(bytes, seed);

    /// <summary>Hashes the record that a writer contains, and clears the writer.</summary>
    /// <param name="kind">The kind of the record; see <see cref="HashSeeds"/>.</param>
    public static ulong Take(int kind, PayloadWriter writer)
    {
        ulong hash = OfBytes(HashSeeds.Of(kind, 0), writer.Written.Span);
        writer.Clear();
        return hash;
    }
}
