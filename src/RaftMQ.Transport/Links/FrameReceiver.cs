namespace RaftMQ.Transport.Links;

/// <summary>
/// Splits a stream into verified frames. The length of a frame is checked against the limit first. The buffer then grows only as
/// data arrives: each step at most doubles the buffer, and never exceeds the size of the frame. So a sender cannot force a large
/// allocation just by announcing a large frame.
/// </summary>
internal sealed class FrameReceiver(Stream stream, int maxFrameBytes) : IDisposable
{
    private const int FirstBufferBytes = 4 * 1024;
    private const int UsualBufferBytes = 64 * 1024;

    /// <summary>
    /// The maximum size of a buffer that is kept for reuse. A larger buffer is released when it becomes empty. This size is
    /// enough for all usual messages.
    /// </summary>
    private const int LargestKeptBytes = (1024 + 64) * 1024;

    private byte[] _buffer = ByteBuffers.Rent(FirstBufferBytes);
    private int _start;
    private int _end;

    public int MaxFrameBytes { get; set; } = maxFrameBytes;

    /// <summary>Whether a part of a frame has arrived, and the rest has not.</summary>
    public bool HasPartialFrame => PartialBytes > 0;

    /// <summary>The bytes that have arrived, and are not consumed yet.</summary>
    public int PartialBytes => _end - _start;

    public int BufferBytes => _buffer.Length;

    /// <summary>Reads at least one byte.</summary>
    /// <returns>False at the end of the stream.</returns>
    public async ValueTask<bool> FillAsync(CancellationToken cancellation)
    {
        MakeSpace();
        int read = await stream.ReadAsync(_buffer.AsMemory(_end), cancellation).ConfigureAwait(false);
        _end += read;
        return read > 0;
    }

    /// <summary>
    /// Consumes raw bytes that precede the first frame. The span is valid until the next <see cref="FillAsync"/>.
    /// </summary>
    public bool TryTake(int count, out ReadOnlySpan<byte> bytes)
    {
        bool available = _end - _start >= count;
        bytes = available ? _buffer.AsSpan(_start, count) : default;
        _start += available ? count : 0;
        return available;
    }

    /// <summary>Consumes the next frame, if complete. The body is valid until the next <see cref="FillAsync"/>.</summary>
    /// <exception cref="PeerProtocolException">The frame is too large, or its checksum is wrong.</exception>
    public bool TryTakeFrame(out FrameHeader header, out ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> available = _buffer.AsSpan(_start, _end - _start);
        header = default;
        body = default;
        if (available.Length < FrameHeader.Size)
        {
            return false;
        }

        header = FrameHeader.Read(available, MaxFrameBytes);
        if (available.Length < header.FrameBytes)
        {
            return false;
        }

        FrameHeader.Verify(available[..header.FrameBytes]);
        body = available[FrameHeader.Size..header.FrameBytes];
        _start += header.FrameBytes;
        return true;
    }

    /// <summary>Releases the buffer. No read may be in progress.</summary>
    public void Dispose()
    {
        byte[] buffer = _buffer;
        _buffer = [];
        _start = 0;
        _end = 0;
        ByteBuffers.Return(buffer);
    }

    private void MakeSpace()
    {
        int available = _end - _start;
        if (available == 0)
        {
            _start = 0;
            _end = 0;
            if (_buffer.Length > LargestKeptBytes)
            {
                Replace(UsualBufferBytes);
            }
        }
        else if (_end == _buffer.Length && _start > 0)
        {
            _buffer.AsSpan(_start, available).CopyTo(_buffer);
            _start = 0;
            _end = available;
        }

        if (_end == _buffer.Length)
        {
            int frame = FrameHeader.Read(_buffer, MaxFrameBytes).FrameBytes;
            Replace(Math.Max(UsualBufferBytes, Math.Min(_buffer.Length * 2, frame)));
        }
    }

    private void Replace(int size)
    {
        byte[] larger = ByteBuffers.Rent(size);
        int available = _end - _start;
        _buffer.AsSpan(_start, available).CopyTo(larger);
        ByteBuffers.Return(_buffer);
        _buffer = larger;
        _start = 0;
        _end = available;
    }
}
