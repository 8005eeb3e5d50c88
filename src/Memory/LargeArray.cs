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

    internal static byte[] WithRetries(int length, Func<int, byte[]> allocate, long? limitBytes = null)
    {
        for (int retry = 0; ; retry++)
        {
            try
            {
                return allocate(length);
            }
            catch (OutOfMemoryException) when (retry < Retries && WouldFit(length, limitBytes))
            {
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            }
        }
    }

    /// <summary>
    /// The runtime collects the whole heap before it throws, so hardly any garbage counts as used. The collector needs the last
    /// tenth of the limit.
    /// </summary>
    private static bool WouldFit(int length, long? limitBytes) =>
        GC.GetTotalMemory(forceFullCollection: false) + length
        <= (limitBytes ?? GC.GetGCMemoryInfo().TotalAvailableMemoryBytes) / 10 * 9;
}
