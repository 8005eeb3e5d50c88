using RaftMQ.Memory;

namespace RaftMQ.Storage.Wal;

/// <summary>A buffer that can be reused for several files.</summary>
internal sealed class ReadBuffer
{
    private byte[] _bytes = [];

    /// <summary>Returns a buffer of at least <paramref name="bytes"/> bytes. Earlier contents may be lost.</summary>
    public byte[] AtLeast(int bytes) => _bytes.Length >= bytes ? _bytes : _bytes = LargeArray.Allocate(bytes);
}
