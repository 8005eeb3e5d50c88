namespace RaftMQ.Memory;

/// <summary>
/// Allocates the arrays that hold messages. At the limit of its heap, the runtime may throw an
/// <see cref="OutOfMemoryException"/> although much of the heap is free (src/RaftMQ.Node/README.md#measured-heap). The allocation
/// is then repeated, after a collection that returns all free memory to the system.
/// </summary>
internal static class LargeArray
{
    /// <summary>Other threads may take the memory that a collection has returned.</summary>
    private const int Retries = 2;

    /// <summary>With more than this in use, the heap is really full. The collector needs the last tenth.</summary>
    private static readonly long MaxUsedBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 10 * 9;

    /// <summary>The content of the array is undefined.</summary>
    public static byte[] Allocate(int length) => WithRetries(length, static bytes => GC.AllocateUninitializedArray<byte>(bytes));

    /// <inheritdoc cref="Allocate"/>
    public static byte[] AllocatePinned(int length) =>
        WithRetries(length, static bytes => GC.AllocateUninitializedArray<byte>(bytes, pinned: true));

    /// <summary>Rents from the shared pool.</summary>
    public static byte[] Rent(int minLength) =>
        WithRetries(minLength, static bytes => System.Buffers.ArrayPool<byte>.Shared.Rent(bytes));

    public static byte[] CopyOf(ReadOnlySpan<byte> bytes)
    {
        byte[] copy = bytes.IsEmpty ? [] : Allocate(bytes.Length);
        bytes.CopyTo(copy);
        return copy;
    }

    /// <summary>The runtime collects the whole heap before it throws. So hardly any garbage counts as used.</summary>
    internal static byte[] WithRetries(int length, Func<int, byte[]> allocate, long? maxUsedBytes = null)
    {
        long mayBeUsed = (maxUsedBytes ?? MaxUsedBytes) - length;
        for (int retry = 0; ; retry++)
        {
            try
            {
                return allocate(length);
            }
            catch (OutOfMemoryException) when (retry < Retries && GC.GetTotalMemory(forceFullCollection: false) <= mayBeUsed)
            {
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            }
        }
    }
}
