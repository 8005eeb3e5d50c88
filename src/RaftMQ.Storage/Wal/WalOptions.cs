using RaftMQ.Consensus;

namespace RaftMQ.Storage.Wal;

/// <summary>Sizes of the log.</summary>
public sealed record WalOptions
{
    /// <summary>
    /// The size of a segment in bytes. From 12 KiB to 1 GiB, a multiple of 4,096, and larger than
    /// the largest record. Default 17 MiB.
    /// </summary>
    public int SegmentBytes { get; init; } = LogEntry.MaxPayloadBytes + (512 * 1024);

    /// <summary>
    /// The number of segments that are allocated before they are needed. They are the reserve for a
    /// full disk. Default 2.
    /// </summary>
    public int SpareSegments { get; init; } = 2;

    /// <summary>
    /// The disk space in bytes that is kept for a full disk. Consumers fill one segment and
    /// continue in the next. A snapshot, for which there is a quarter of a segment, then allows the
    /// first to be deleted.
    /// </summary>
    public long ReserveBytes => (2L * SegmentBytes) + (SegmentBytes / 4);

    /// <summary>
    /// The largest payload of an entry in bytes. It must be equal on all nodes, because each must
    /// be able to store the entries of the others. Only tests use a smaller value.
    /// </summary>
    public int MaxPayloadBytes { get; init; } = LogEntry.MaxPayloadBytes;

    /// <summary>
    /// How much payload of the last entries a recovery returns, and a running node keeps in memory,
    /// in bytes. Default 8 MiB.
    /// </summary>
    public long TailBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// How much is collected in memory before it is written. Default 1 MiB. This and the following
    /// sizes are smaller only in tests with a small log.
    /// </summary>
    public int WriteAheadBytes { get; init; } = 1024 * 1024;

    /// <summary>
    /// How much is read at a time when reading record by record. Default 256 KiB.
    /// </summary>
    public int ReadWindowBytes { get; init; } = 256 * 1024;

    /// <summary>
    /// How much is read at a time for single entries. It is about the distance between two points
    /// of the index, because reading starts at such a point.
    /// </summary>
    internal int EntryWindowBytes => Math.Min(ReadWindowBytes, Math.Max(IndexIntervalBytes, 4 * Page.Bytes));

    /// <summary>
    /// How much is copied at a time when recovery writes the last segment to a new file. Default
    /// 256 KiB.
    /// </summary>
    public int CopyBytes { get; init; } = 256 * 1024;

    /// <summary>
    /// The smallest part of a spare segment that is prepared between two writes. Default 256 KiB.
    /// </summary>
    public int SpareStepBytes { get; init; } = 256 * 1024;

    /// <summary>
    /// The approximate distance between two points of the index in memory. Default 64 KiB.
    /// </summary>
    public int IndexIntervalBytes { get; init; } = 64 * 1024;
}
