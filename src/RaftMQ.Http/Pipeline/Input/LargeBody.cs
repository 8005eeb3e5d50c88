using System.Buffers;
using RaftMQ.Node;

namespace RaftMQ.Http.Pipeline;

/// <summary>
/// A large body while it is received and read, and what it has taken of the budget.
/// </summary>
/// <param name="share">Counts its memory.</param>
/// <param name="contentLength">Its length, or null if the client has not said it.</param>
/// <param name="maxBytes">The largest that it may be.</param>
internal sealed class LargeBody(BodyMemory.Share share, long? contentLength, int maxBytes) : IDisposable
{
    private byte[] _bytes = [];
    private int _taken;
    private bool _isShareKept;

    /// <summary>The number of received bytes.</summary>
    public int Length { get; private set; }

    /// <summary>The received bytes.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Length);

    /// <summary>Adds what has come. If the budget is used up, the body is disposed.</summary>
    public bool TryAdd(in ReadOnlySequence<byte> more)
    {
        int length = Length + (int)more.Length;
        if (length > _taken && !TryGrow(length))
        {
            return false;
        }

        more.CopyTo(_bytes.AsSpan(Length));
        Length = length;
        return true;
    }

    /// <summary>Passes the share to the caller, who must dispose it.</summary>
    public BodyMemory.Share KeepShare()
    {
        _isShareKept = true;
        return share;
    }

    public void Dispose()
    {
        ByteBuffers.Return(_bytes);
        _bytes = [];
        _taken = 0;
        if (!_isShareKept)
        {
            share.Dispose();
        }
    }

    private bool TryGrow(int min)
    {
        // Memory is taken for what has come, not for what the client announces.
        int size = (int)Math.Min(contentLength ?? maxBytes, 2L * min);
        if (!share.TryRaise(size))
        {
            Dispose();
            return false;
        }

        _taken = size;
        byte[] larger = ByteBuffers.Rent(size);
        Bytes.CopyTo(larger);
        ByteBuffers.Return(_bytes);
        _bytes = larger;
        return true;
    }
}
