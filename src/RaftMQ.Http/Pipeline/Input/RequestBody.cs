namespace RaftMQ.Http.Pipeline;

/// <summary>
/// A completely received request body. A small body in one piece stays in the buffer of the connection; all others are copied to
/// a rented buffer. Dispose the body after the last use of <see cref="Bytes"/>.
/// </summary>
internal struct RequestBody : IDisposable
{
    private readonly LargeBody? _large;
    private PipeReader? _reader;
    private byte[]? _rented;
    private ReadOnlySequence<byte> _buffer;

    public RequestBody(LargeBody large) => _large = large;

    public RequestBody(PipeReader reader, ReadOnlySequence<byte> buffer)
    {
        (_reader, _buffer) = (reader, buffer);
        if (!buffer.IsSingleSegment)
        {
            _rented = ArrayPool<byte>.Shared.Rent((int)buffer.Length);
            buffer.CopyTo(_rented);
        }
    }

    public readonly ReadOnlySpan<byte> Bytes =>
        _large is not null ? _large.Bytes
        : _rented is null ? _buffer.FirstSpan
        : _rented.AsSpan(0, (int)_buffer.Length);

    /// <summary>
    /// Transfers the memory reservation of a large body to the caller, who must dispose it; null for a small body.
    /// </summary>
    public readonly BodyMemory.Share? KeepShare() => _large?.KeepShare();

    public void Dispose()
    {
        _large?.Dispose();
        if (_rented is not null)
        {
            ArrayPool<byte>.Shared.Return(_rented);
            _rented = null;
        }

        if (_reader is not null)
        {
            _reader.AdvanceTo(_buffer.End);
            _reader = null;
            _buffer = default;
        }
    }
}
