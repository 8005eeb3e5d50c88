using System.IO.Hashing;

namespace RaftMQ.Queues.State;

/// <summary>The part of a key's hash that a <see cref="KeyTable"/> works with.</summary>
/// <param name="Place">The sort key under which the record is stored.</param>
/// <param name="Check">More bits of the hash, which distinguish keys that have the same sort key.</param>
internal readonly record struct KeyHash(ulong Place, uint Check)
{
    public static KeyHash Of(ReadOnlySpan<byte> key)
    {
        UInt128 hash = XxHash128.HashToUInt128(key);
        return new KeyHash((ulong)hash, (uint)(hash >> 64));
    }
}
