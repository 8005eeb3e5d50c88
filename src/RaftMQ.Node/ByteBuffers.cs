using System.Buffers;
using RaftMQ.Memory;

namespace RaftMQ.Node;

/// <summary>
/// Rents buffers for network data. If the process has little memory, large arrays are not pooled. The shared pool keeps up to 32
/// unused arrays of each size per core, for ten seconds or longer. After a burst of large messages, those arrays would fill the
/// memory of a small container.
/// </summary>
public static class ByteBuffers
{
    private const long AmpleMemoryBytes = 1024L * 1024 * 1024;
    private const int SmallBytes = 128 * 1024;

    private static readonly int LargestPooledBytes =
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >= AmpleMemoryBytes ? Array.MaxLength : SmallBytes;

    /// <summary>Returns an array of at least <paramref name="bytes"/> bytes. Its content is undefined.</summary>
    public static byte[] Rent(int bytes) => bytes <= LargestPooledBytes ? LargeArray.Rent(bytes) : LargeArray.Allocate(bytes);

    public static void Return(byte[] buffer)
    {
        if (buffer.Length > 0 && buffer.Length <= LargestPooledBytes)
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
