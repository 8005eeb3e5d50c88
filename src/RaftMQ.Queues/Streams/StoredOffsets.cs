namespace RaftMQ.Queues.Streams;

/// <summary>The offsets of the named readers of a stream. Immutable, so a snapshot needs no copy.</summary>
/// <param name="ByName">The offsets, sorted by the bytes of the names.</param>
internal sealed record StoredOffsets(ImmutableSortedDictionary<Utf8Text, long> ByName, ulong Hash, long NameBytes)
{
    public static StoredOffsets None { get; } = new(
        ImmutableSortedDictionary.Create<Utf8Text, long>(
            Comparer<Utf8Text>.Create((one, other) => one.Bytes.Span.SequenceCompareTo(other.Bytes.Span))),
        0, 0);

    public long MemoryBytes => NameBytes + ((long)ByName.Count * Footprint.Offset);

    public long SnapshotBytes => NameBytes + ((long)ByName.Count * SnapshotSize.Offset);

    public static int BytesOf(Utf8Text name) => Footprint.Offset + name.Bytes.Length;

    public long? Find(Utf8Text name) => ByName.TryGetValue(name, out long offset) ? offset : null;

    /// <summary>Returns a copy in which the name has the offset. Null removes the name.</summary>
    /// <param name="queue">The id of the stream, for the hash.</param>
    public StoredOffsets With(uint queue, Utf8Text name, long? offset)
    {
        ImmutableSortedDictionary<Utf8Text, long> changed =
            offset is { } value ? ByName.SetItem(name.Copy(), value) : ByName.Remove(name);
        long nameBytes = NameBytes + ((changed.Count - ByName.Count) * name.Bytes.Length);
        return new StoredOffsets(changed, Hash - HashOf(Find(name)) + HashOf(offset), nameBytes);

        ulong HashOf(long? stored) => stored is null ? 0
            : RecordHash.Of(HashSeeds.Of(HashSeeds.Offset, queue), (ulong)stored, RecordHash.OfBytes(0, name.Bytes.Span));
    }
}
