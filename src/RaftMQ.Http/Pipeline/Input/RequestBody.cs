namespace RaftMQ.Http.Pipeline.Input;

/// <summary>
/// A completely received request body. A small body in one piece stays in the buffer of the connection; all others are copied to
/// a rented buffer. Dispose the body after the last use of <see cref="Bytes"/>.
/// </summary>
internal struct RequestBody : IDisposable
{
    private PipeReader? _reader;
    private byte[]? _rented;
    private ReadOnlySequence<byte> _buffer;

    /// <param name="rented">An array of <see cref="ByteBuffers"/>. The body returns it.</param>
    public RequestBody(byte[] rented, int length) => (_rented, _buffer) = (rented, new ReadOnlySequence<byte>(rented, 0, length));

    public RequestBody(PipeReader reader, ReadOnlySequence<byte> buffer)
    {
        (_reader, _buffer) = (reader, buffer);
        if (!buffer.IsSingleSegment)
        {
            _rented = ByteBuffers.Rent((int)buffer.Length);
            buffer.CopyTo(_rented);
        }
    }

    public readonly ReadOnlySpan<byte> Bytes => _rented is null ? _buffer.FirstSpan : _rented.AsSpan(0, (int)_buffer.Length);

    public void Dispose()
    {
        ByteBuffers.Return(_rented ?? []);
        _reader?.AdvanceTo(_buffer.End);
        this = default;
    }
}
