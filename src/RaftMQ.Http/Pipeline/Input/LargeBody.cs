namespace RaftMQ.Http.Pipeline;

/// <summary>The buffer of a large body, which counts towards <see cref="BodyMemory"/>.</summary>
/// <param name="contentLength">Null if the client has not announced a length.</param>
internal sealed class LargeBody(BodyMemory.Share share, long? contentLength, int maxBytes) : IDisposable
{
    private byte[] _bytes = [];
    private int _capacity;
    private bool _isShareKept;

    public int Length { get; private set; }

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Length);

    /// <summary>Appends received bytes. If no memory is left, disposes the body and returns false.</summary>
    public bool TryAdd(in ReadOnlySequence<byte> more)
    {
        int length = Length + (int)more.Length;
        if (length > _capacity && !TryGrow(length))
        {
            return false;
        }

        more.CopyTo(_bytes.AsSpan(Length));
        Length = length;
        return true;
    }

    /// <summary>Transfers the body's memory reservation to the caller, who must dispose the reservation.</summary>
    public BodyMemory.Share KeepShare()
    {
        _isShareKept = true;
        return share;
    }

    public void Dispose()
    {
        ByteBuffers.Return(_bytes);
        _bytes = [];
        _capacity = 0;
        if (!_isShareKept)
        {
            share.Dispose();
        }
    }

    private bool TryGrow(int min)
    {
        // The buffer grows with the received bytes, not with the announced length.
        int size = (int)Math.Min(contentLength ?? maxBytes, 2L * min);
        if (!share.TryRaise(size))
        {
            Dispose();
            return false;
        }

        _capacity = size;
        byte[] larger = ByteBuffers.Rent(size);
        Bytes.CopyTo(larger);
        ByteBuffers.Return(_bytes);
        _bytes = larger;
        return true;
    }
}
