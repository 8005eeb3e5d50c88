using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues.State;

/// <summary>
/// What is remembered for a key, in 24 bytes. The key itself is not kept, only 96 bits of its hash:
/// the chance that two of 4 million keys are taken for equal is below 10⁻¹⁵.
/// </summary>
/// <param name="Value">8 bytes of the result; see <see cref="KeyResult"/>.</param>
/// <param name="SmallValue">4 bytes of the result.</param>
/// <param name="Check">32 bits of the hash of the key. The other 64 are where the record is
/// stored.</param>
/// <param name="ExpiryAndRequest">44 bits for the log time from which the key is new again, 20 for
/// the <see cref="Request"/>.</param>
internal readonly record struct KeyRecord(ulong Value, uint SmallValue, uint Check, ulong ExpiryAndRequest) : IPageValue
{
    private const int HashBits = 15;
    private const int KindBits = 5;
    private const int RequestBits = HashBits + KindBits;

    public KeyRecord(KeyResult result, uint check, long expiresMs, uint request)
        : this(result.Value, result.SmallValue, check, ((ulong)expiresMs << RequestBits) | request)
    {
    }

    public uint Bytes => 0;

    public KeyResult Result => new(Value, SmallValue);

    public long ExpiresMs => (long)(ExpiryAndRequest >> RequestBits);

    /// <summary>What <see cref="RequestOf"/> made of the request.</summary>
    public uint Request => (uint)ExpiryAndRequest & ((1 << RequestBits) - 1);

    /// <summary>
    /// The kind of a request and 15 bits of its hash. The kind is exact: the result of one
    /// operation is never read as that of another, even if a client looks for equal hashes.
    /// </summary>
    public static uint RequestOf(OperationKind kind, ulong hash)
    {
        Invariant.Require((int)kind < 1 << KindBits, "the kind of an operation with a key fits into KeyRecord.KindBits");
        return ((uint)kind << HashBits) | ((uint)hash & ((1 << HashBits) - 1));
    }
}
