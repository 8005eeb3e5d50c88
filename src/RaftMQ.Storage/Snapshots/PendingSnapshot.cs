namespace RaftMQ.Storage.Snapshots;

/// <summary>
/// A snapshot that is being written in steps. Each call of <see cref="Step"/> syncs the bytes that it has written.
/// </summary>
internal sealed class PendingSnapshot(IFileSystem files, SnapshotMetadata metadata, IEnumerable<ReadOnlyMemory<byte>> chunks)
    : IDisposable
{
    private readonly IEnumerator<ReadOnlyMemory<byte>> _chunks = chunks.GetEnumerator();
    private SnapshotFileWriter? _writer;

    public SnapshotMetadata Metadata => metadata;

    public long Bytes => _writer?.Bytes ?? 0;

    /// <summary>Writes about <paramref name="bytes"/> more bytes.</summary>
    /// <returns>The name of the snapshot when it is complete and durable; otherwise null.</returns>
    /// <exception cref="DiskFullException">There is no space. The caller must cancel the snapshot.</exception>
    public string? Step(int bytes)
    {
        long end = Bytes + bytes;
        _writer ??= new SnapshotFileWriter(files, metadata, SnapshotName.Temporary);
        bool more = true;
        while (more && Bytes < end)
        {
            more = _chunks.MoveNext();
            _writer.PutChunk(more ? _chunks.Current.Span : default);
        }

        _writer.Sync();
        if (more)
        {
            return null;
        }

        string name = SnapshotName.Of(metadata.Last.Index.Value);
        _writer.Complete(name);
        return name;
    }

    public void Cancel()
    {
        Dispose();
        _writer?.Cancel();
    }

    public void Dispose()
    {
        _chunks.Dispose();
        _writer?.Dispose();
    }
}
