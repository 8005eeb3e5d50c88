using System.Numerics;

namespace RaftMQ.Storage.Checksums;

/// <summary>CRC-32C (Castagnoli, RFC 3720). Every value is a valid checksum; no value is reserved for "not checked".</summary>
public static class Crc32C
{
    /// <summary>Returns the checksum of <paramref name="bytes"/>, starting with <paramref name="seed"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static uint Compute(uint seed, ReadOnlySpan<byte> bytes)
    {
        uint crc = ~seed;
        while (bytes.Length >= sizeof(ulong))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
            bytes = bytes[sizeof(ulong)..];
        }

        foreach (byte single in bytes)
        {
            crc = BitOperations.Crc32C(crc, single);
        }

        return ~crc;
    }
}
