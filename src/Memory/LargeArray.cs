namespace RaftMQ.Memory;

/// <summary>
/// Allocates the arrays that can be as large as a message. At the limit of its heap, the runtime may throw an
/// <see cref="OutOfMemoryException"/> although most of the heap is free (src/RaftMQ.Node/README.md#measured-heap).
/// </summary>
internal static class LargeArray
{
    /// <summary>Other threads may take the memory that a collection has returned.</summary>
    private const int Retries = 2;

    /// <summary>The content of the array is undefined.</summary>
    public static byte[] Allocate(int length, bool isPinned = false) =>
        Allocate(length, isPinned, static (length, isPinned) => GC.AllocateUninitializedArray<byte>(length, isPinned));

    internal static byte[] Allocate(int length, bool isPinned, Func<int, bool, byte[]> allocate)
    {
        for (int retry = 0; ; retry++)
        {
            try
            {
                return allocate(length, isPinned);
            }
            catch (OutOfMemoryException) when (retry < Retries)
            {
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            }
        }
    }
}
