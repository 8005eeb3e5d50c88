namespace RaftMQ.Storage.Bodies;

/// <summary>
/// Writes a body file that is a copy of parts of entries. The caller adds the parts in small steps and syncs after each step. In
/// the log, writing continues on a new page after each sync, so that a crash cannot damage synced data. A body file needs no such
/// padding, because the file becomes valid only when it is complete and renamed.
/// </summary>
internal sealed class BodyFileWriter : IDisposable
{
    /// <summary>
    /// The sequence number that marks a body file as a copy, in the file's header. A body file that is a renamed log segment
    /// keeps the segment's sequence number, which is 1 or more.
    /// </summary>
    public const ulong SequenceOfCopy = 0;

    private readonly IFileSystem _files;
    private readonly string _temporary;
    private readonly SegmentWriter _writer;

    /// <param name="maxBytes">The maximum size of the file in bytes. No space is allocated in advance.</param>
    /// <param name="id">A random number on which all checksums of the file depend.</param>
    /// <param name="writeAheadBytes">How many bytes are buffered before a write to the file.</param>
    /// <param name="temporary">The name of the file until it is complete.</param>
    /// <exception cref="DiskFullException">There is no space. No file is left behind.</exception>
    public BodyFileWriter(
        IFileSystem files, int maxBytes, ulong id, int writeAheadBytes, string temporary = BodyFileName.Temporary)
    {
        (_files, _temporary) = (files, temporary);
        IFile file = files.Create(temporary);
        var header = new SegmentHeader(maxBytes, id, SequenceOfCopy, default);
        Span<byte> bytes = stackalloc byte[SegmentHeader.Size];
        header.Write(bytes);
        try
        {
            file.Write(0, bytes);
        }
        catch
        {
            file.Dispose();
            files.Delete(temporary);
            throw;
        }

        _writer = new SegmentWriter(file, header, 0, Page.Bytes, header.Seed, writeAheadBytes);
    }

    /// <summary>Adds a part of an entry. Parts must be added in ascending order.</summary>
    public void Add(in EntryPart part, ReadOnlySpan<byte> bytes) => _writer.Add(RecordHeader.Of(part), bytes);

    public void Sync() => _writer.SyncPart();

    /// <summary>Writes the final sync mark, syncs the file, and renames the file to its final name.</summary>
    public void Complete(string name)
    {
        _writer.Add(new RecordHeader { Type = RecordType.SyncedMark }, default);
        _writer.Sync();
        _writer.Dispose();
        _files.Rename(_temporary, name);
        _files.SyncFolder();
    }

    public void Cancel()
    {
        _writer.Dispose();
        _files.Delete(_temporary);
    }

    public void Dispose() => _writer.Dispose();
}
