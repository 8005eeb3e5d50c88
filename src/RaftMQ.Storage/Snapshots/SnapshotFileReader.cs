namespace RaftMQ.Storage.Snapshots;

/// <summary>
/// Reads a snapshot in chunks and verifies their checksums. Any error is a <see cref="StorageDamagedException"/>.
/// </summary>
internal sealed class SnapshotFileReader : IDisposable
{
    private const int ChunkHeaderBytes = 8;

    private readonly string _where;
    private readonly IFile _file;
    private readonly uint _seed;
    private readonly long _begin;

    /// <param name="last">The expected index of the last entry, or null to use the index in the file name.</param>
    public SnapshotFileReader(IFileSystem files, string name, LogIndex? last = null)
    {
        _where = $"{name} in {files.Description}";
        _file = files.Open(name);
        try
        {
            byte[] fixedBytes = ReadAt(0, SnapshotHeader.FixedBytes);
            int length = SnapshotHeader.LengthOf(fixedBytes) ?? throw Damaged(0, "it is not a snapshot");
            SnapshotMetadata? metadata = SnapshotHeader.Read(ReadAt(0, length), out _seed, out uint otherVersion);
            if (otherVersion != 0)
            {
                throw new StorageRefusedException(
                    $"{_where} has format {otherVersion}, and this program supports format {SnapshotHeader.Version}: "
                    + "use the program that wrote it");
            }

            _begin = length;
            Metadata = metadata ?? throw Damaged(0, "its header is damaged");
            bool matchesItsName = last is { } index
                ? Metadata.Last.Index == index
                : SnapshotName.Of(Metadata.Last.Index.Value) == name;
            if (!matchesItsName)
            {
                throw Damaged(0, $"it goes up to index {Metadata.Last.Index}, but its name has another index");
            }
        }
        catch
        {
            _file.Dispose();
            throw;
        }
    }

    public SnapshotMetadata Metadata { get; }

    public long Bytes => _file.Length;

    /// <summary>Returns the chunks of the state in order, each as a new array.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Chunks()
    {
        SnapshotPosition place = Begin;
        while (ReadChunk(ref place) is { Length: > 0 } chunk)
        {
            yield return chunk;
        }
    }

    /// <summary>The position of the first chunk.</summary>
    public SnapshotPosition Begin => new(_begin, _seed);

    /// <summary>Reads a chunk and moves to the next one. The last chunk is empty.</summary>
    public ReadOnlyMemory<byte> ReadChunk(ref SnapshotPosition place)
    {
        long at = place.Offset;
        byte[] header = ReadAt(at, ChunkHeaderBytes);
        int length = BinaryPrimitives.ReadInt32LittleEndian(header);
        if (length < 0 || length > _file.Length - at - ChunkHeaderBytes)
        {
            throw Damaged(at, "the length of a chunk is invalid");
        }

        byte[] chunk = ReadAt(at, ChunkHeaderBytes + length);
        uint crc = BinaryPrimitives.ReadUInt32LittleEndian(chunk.AsSpan(4));
        BinaryPrimitives.WriteUInt32LittleEndian(chunk.AsSpan(4), place.LastCrc);
        if (crc != Crc32C.Compute(0, chunk))
        {
            throw Damaged(at, "a chunk is damaged");
        }

        place = new SnapshotPosition(at + chunk.Length, crc);
        if (length == 0 && place.Offset != _file.Length)
        {
            throw Damaged(place.Offset, "data follows after its end");
        }

        return chunk.AsMemory(ChunkHeaderBytes);
    }

    public void Dispose() => _file.Dispose();

    private byte[] ReadAt(long offset, int count)
    {
        byte[] bytes = new byte[count];
        return _file.Read(offset, bytes) == count ? bytes : throw Damaged(offset, "it ends too early");
    }

    private StorageDamagedException Damaged(long offset, string what) => new($"{_where} at offset {offset}: {what}");
}

/// <summary>A position between two chunks of a snapshot.</summary>
/// <param name="Offset">The offset of the next chunk.</param>
/// <param name="LastCrc">The checksum of the previous chunk.</param>
internal readonly record struct SnapshotPosition(long Offset, uint LastCrc);
