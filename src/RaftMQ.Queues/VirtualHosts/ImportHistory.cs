namespace RaftMQ.Queues.VirtualHosts;

/// <summary>
/// What the nodes have imported from their definitions files at their starts. No rule reads it. It is replicated so that a node
/// with a new disk, and a restored backup, do not import an old password again. The object is immutable.
/// </summary>
public sealed class ImportHistory
{
    /// <summary>More than a cluster has nodes. Beyond this number, the oldest record is dropped.</summary>
    private const int MaxRecords = 16;

    /// <summary>What a record needs beside its fingerprints.</summary>
    private const int FixedBytes = 128;

    private readonly ImmutableArray<ulong> _hashes;

    private ImportHistory(ImmutableArray<RecordImport> records, ImmutableArray<ulong> hashes)
    {
        Records = records;
        _hashes = hashes;
        Hash = hashes.Aggregate(0UL, (sofar, each) => RecordHash.Of(HashSeeds.Import, sofar, each));
        Bytes = records.Sum(record => (long)FixedBytes + record.Fingerprints.Length);
    }

    public static ImportHistory Empty { get; } = new([], []);

    /// <summary>The last record of each node, the oldest first.</summary>
    public ImmutableArray<RecordImport> Records { get; }

    internal ulong Hash { get; }

    /// <summary>An upper bound for the size in memory and in a snapshot.</summary>
    internal long Bytes { get; }

    internal ImportHistory With(in RecordImport record)
    {
        uint node = record.Node;
        int[] kept = [.. Enumerable.Range(0, Records.Length).Where(i => Records[i].Node != node).TakeLast(MaxRecords - 1)];
        ulong hash = RecordHash.OfBytes(HashSeeds.Of(HashSeeds.Import, node), record.Fingerprints.Span);

        // The record must not keep the buffer of its log entry.
        return new ImportHistory(
            [.. kept.Select(i => Records[i]), record with { Fingerprints = record.Fingerprints.ToArray() }],
            [.. kept.Select(i => _hashes[i]), hash]);
    }
}
