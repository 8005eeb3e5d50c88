using System.Security.Cryptography;

namespace RaftMQ.Queues.Keys;

/// <summary>
/// The hash that the replicated state stores instead of a name that a client has chosen: the first 96 bits of SHA-256. The hash
/// is the same on every node, and a client cannot find a second name for a given hash (src/RaftMQ.Queues/README.md#hostile-keys).
/// </summary>
/// <param name="Place">The sort key under which a <see cref="KeyTable"/> stores the record.</param>
/// <param name="Check">More bits of the hash, which distinguish keys that have the same sort key.</param>
internal readonly record struct KeyHash(ulong Place, uint Check)
{
    public static KeyHash Of(ReadOnlySpan<byte> key)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(key, hash);
        return new KeyHash(
            BinaryPrimitives.ReadUInt64LittleEndian(hash), BinaryPrimitives.ReadUInt32LittleEndian(hash[sizeof(ulong)..]));
    }
}
