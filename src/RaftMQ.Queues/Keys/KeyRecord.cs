namespace RaftMQ.Queues.Keys;

/// <summary>
/// The stored result and expiry time of an idempotency key or deduplication id, in 24 bytes. Only 96 bits of the key's hash are
/// stored, not the key. The chance of a collision among 4 million keys is below 10⁻¹⁵.
/// </summary>
/// <param name="Value">8 bytes of the result; see <see cref="KeyResult"/>.</param>
/// <param name="SmallValue">4 bytes of the result.</param>
/// <param name="Check">32 bits of the hash of the key. The other 64 bits are <see cref="KeyHash.Place"/>.</param>
/// <param name="ExpiryAndRequest">44 bits for the log time at which the key expires, 20 bits for <see cref="Request"/>.</param>
internal readonly record struct KeyRecord(ulong Value, uint SmallValue, uint Check, ulong ExpiryAndRequest) : IPageValue
{
    private const int HashBits = 15;
    private const int KindBits = 5;
    private const int RequestBits = HashBits + KindBits;

    private static readonly byte[] KindCodes =
        CodesOf([.. Enum.GetValues<OperationKind>().Where(kind => OperationTraits.Of(kind).MayHaveKey)]);

    public KeyRecord(KeyResult result, uint check, long expiresMs, uint request)
        : this(result.Value, result.SmallValue, check, ((ulong)expiresMs << RequestBits) | request)
    {
    }

    public uint Bytes => 0;

    public KeyResult Result => new(Value, SmallValue);

    public long ExpiresMs => (long)(ExpiryAndRequest >> RequestBits);

    /// <summary>The fingerprint of the request, from <see cref="RequestOf"/>.</summary>
    public uint Request => (uint)ExpiryAndRequest & ((1 << RequestBits) - 1);

    /// <summary>
    /// The fingerprint of a request: its kind and 15 bits of its hash. The kind is exact, so a result is never read as the result
    /// of another operation, even if a client searches for hash collisions.
    /// </summary>
    public static uint RequestOf(OperationKind kind, ulong hash) =>
        ((uint)KindCodes[(byte)kind] << HashBits) | ((uint)hash & ((1 << HashBits) - 1));

    /// <summary>
    /// Gives each kind that may have a key its own code of 5 bits. A kind below 32 is its own code. A higher kind gets the
    /// lowest code that is still free, so a new kind changes no stored record.
    /// </summary>
    /// <param name="keyed">At most 32 kinds, in ascending order.</param>
    /// <returns>The codes, indexed by kind.</returns>
    public static byte[] CodesOf(OperationKind[] keyed)
    {
        Invariant.Require(keyed.Length <= 1 << KindBits, "each kind of operation with a key has a code of KeyRecord.KindBits");
        int[] free = [.. Enumerable.Range(0, 1 << KindBits).Except(keyed.Select(kind => (int)kind))];
        byte[] codes = new byte[byte.MaxValue + 1];
        int used = 0;
        foreach (int kind in keyed.Select(kind => (int)kind))
        {
            codes[kind] = (byte)(kind < 1 << KindBits ? kind : free[used++]);
        }

        return codes;
    }
}
