namespace RaftMQ.Storage.Wal;

/// <summary>Reads a file through a buffer, so that not every record needs a read of the disk.</summary>
internal sealed class FileWindow(IFile file, int length, int windowBytes, ReadBuffer buffer)
{
    private int _windowBytes = Math.Min(windowBytes, length);
    private byte[] _buffer = buffer.AtLeast(Math.Min(windowBytes, length));
    private int _start;
    private int _count;

    /// <summary>The number of bytes that may be read.</summary>
    public int Length { get; } = length;

    /// <summary>Returns the bytes at an offset. The span is valid until the next call.</summary>
    public ReadOnlySpan<byte> Peek(int offset, int count)
    {
        Invariant.Require(offset >= 0 && count >= 0 && count <= Length - offset, "a read stays within the file");
        if (offset < _start || offset + count > _start + _count)
        {
            Fill(offset, count);
        }

        return _buffer.AsSpan(offset - _start, count);
    }

    /// <summary>
    /// Returns the offset of the next non-zero byte, rounded down to the alignment of records. Returns <see cref="Length"/> if
    /// only zeros follow.
    /// </summary>
    public int SkipZeros(int offset)
    {
        while (offset < Length)
        {
            // Search the buffered bytes first. Refilling the buffer at each record would cost one disk read per record.
            int held = _start + _count - offset;
            int count = offset >= _start && held > 0 ? held : Math.Min(_windowBytes, Length - offset);
            int found = Peek(offset, count).IndexOfAnyExcept((byte)0);
            if (found >= 0)
            {
                return (offset + found) & ~(Page.RecordAlignment - 1);
            }

            offset += count;
        }

        return Length;
    }

    private void Fill(int offset, int count)
    {
        if (count > _windowBytes)
        {
            _windowBytes = count;
            _buffer = buffer.AtLeast(count);
        }

        int wanted = Math.Min(_windowBytes, Length - offset);
        _start = offset;
        _count = file.Read(offset, _buffer.AsSpan(0, wanted));

        // A file that is shorter than its header says is read as if zeros followed. Zeros are never a valid record.
        _buffer.AsSpan(_count, wanted - _count).Clear();
        _count = wanted;
    }
}
