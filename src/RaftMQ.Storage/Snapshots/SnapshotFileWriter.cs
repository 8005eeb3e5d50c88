namespace RaftMQ.Storage.Snapshots;

/// <summary>
/// Writes a snapshot in small steps, so that the snapshot never delays a sync of the log for long. The file has a temporary name
/// until it is complete, and becomes valid when it is renamed.
/// </summary>
internal sealed class SnapshotFileWriter : IDisposable
{
    private const int ChunkHeaderBytes = 8;

    private readonly IFileSystem _files;
    private readonly string _temporary;
    private readonly IFile _file;
    private byte[] _buffer = [];
    private uint _lastCrc;

    /// <param name="temporary">The name of the file until it is complete.</param>
    /// <exception cref="DiskFullException">There is no space. No file is left behind.</exception>
    public SnapshotFileWriter(IFileSystem files, SnapshotMetadata metadata, string temporary)
    {
        (_files, _temporary) = (files, temporary);
        byte[] header = SnapshotHeader.Write(metadata, out _lastCrc);
        _file = files.Create(temporary);
        try
        {
            Put(header);
        }
        catch (DiskFullException)
        {
            Cancel();
            throw;
        }
    }

    public long Bytes { get; private set; }

    /// <summary>Writes the next chunk of the state. An empty chunk ends the file.</summary>
    /// <exception cref="DiskFullException">There is no space. The caller must cancel the snapshot.</exception>
    public void PutChunk(ReadOnlySpan<byte> chunk)
    {
        int length = ChunkHeaderBytes + chunk.Length;
        if (_buffer.Length < length)
        {
            _buffer = new byte[length];
        }

        BinaryPrimitives.WriteInt32LittleEndian(_buffer, chunk.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(_buffer.AsSpan(4), _lastCrc);
        chunk.CopyTo(_buffer.AsSpan(ChunkHeaderBytes));
        _lastCrc = Crc32C.Compute(0, _buffer.AsSpan(0, length));
        BinaryPrimitives.WriteUInt32LittleEndian(_buffer.AsSpan(4), _lastCrc);
        Put(_buffer.AsSpan(0, length));
    }

    public void Sync() => _file.SyncData();

    /// <summary>Gives the complete and durable snapshot its final name.</summary>
    public void Complete(string name)
    {
        _file.Dispose();
        _files.Rename(_temporary, name);
        _files.SyncFolder();
    }

    public void Cancel()
    {
        _file.Dispose();
        _files.Delete(_temporary);
    }

    public void Dispose() => _file.Dispose();

    private void Put(ReadOnlySpan<byte> bytes)
    {
        _file.Write(Bytes, bytes);
        Bytes += bytes.Length;
    }
}
