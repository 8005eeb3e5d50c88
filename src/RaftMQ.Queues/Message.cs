using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues;

/// <summary>
/// What the engine knows of a message, in 32 bytes. Exchange, routing key, properties and body stay
/// in the log; see <see cref="Entries.MessageContent"/>.
/// </summary>
public readonly record struct Message : IPageValue
{
    /// <summary>The most failures that are counted.</summary>
    public const int MaxFailures = (1 << FailureBits) - 1;

    /// <summary>The highest number of a delivery. The next one has the number 1 again.</summary>
    public const int MaxHandOuts = int.MaxValue;

    /// <summary>The bits of <see cref="FailuresAndFlags"/>.</summary>
    internal const int FailureAndFlagBits = FailureBits + FlagBits;

    /// <summary>The latest log time that fits, in milliseconds.</summary>
    public const long MaxTimeMs = (1L << TimeBits) - 1;

    private const int TimeBits = 44;
    private const int HandOutBits = 20;
    private const int LowHandOuts = (1 << HandOutBits) - 1;
    private const int HighHandOutBits = 11;
    private const int ReasonShift = 6;
    private const int FailureBits = 12;
    private const int FlagBits = 8;

    internal Message(ulong entry, uint offset, uint length, long publishedMs, long expiresMs)
    {
        (EntryBits, Offset, Length) = (entry << HighHandOutBits, offset, length);
        PublishedBits = (ulong)publishedMs << HandOutBits;
        ExpiresBits = (ulong)expiresMs << FailureAndFlagBits;
    }

    [Flags]
    internal enum Flag : byte
    {
        None = 0,

        /// <summary>The receipt of the last hand-out was used, and is no longer valid.</summary>
        ReceiptClosed = 1,

        /// <summary>It was handed out as the only message of its consumer.</summary>
        Alone = 2,

        /// <summary>It is removed, and not returned, when its hold ends.</summary>
        RemoveAtDeadline = 4,

        /// <summary>A consumer may have seen it before.</summary>
        Redelivered = 8,

        /// <summary>The queue knows how it came there; see <see cref="Origin"/>.</summary>
        HasOrigin = 16,

        /// <summary>Other messages have, or had, the same body.</summary>
        Shared = 32,

        /// <summary>Two bits for the <see cref="DeathReason"/> of a dead letter that waits.</summary>
        Reason = 3 << ReasonShift,
    }

    /// <summary>The log index of the entry with its content.</summary>
    public ulong Entry => EntryBits >> HighHandOutBits;

    /// <summary>Where its content begins in the payload of that entry, in bytes.</summary>
    public uint Offset { get; }

    /// <summary>The length of its content in bytes.</summary>
    public uint Length { get; }

    /// <summary>
    /// The log time from which it could be handed out first, in milliseconds: its publish, or the
    /// end of its delay.
    /// </summary>
    public long PublishedMs => (long)(PublishedBits >> HandOutBits);

    /// <summary>How often it has been handed out. This is the number of its last receipt.</summary>
    public int HandOuts => (int)((EntryBits << HandOutBits) & MaxHandOuts) | (int)(PublishedBits & LowHandOuts);

    /// <summary>
    /// The log time after which it has expired by its own time to live, in milliseconds; 0 if it
    /// has none.
    /// </summary>
    public long ExpiresMs => (long)(ExpiresBits >> FailureAndFlagBits);

    /// <summary>How often it has failed since it was published or redriven.</summary>
    public int Failures => (int)(ExpiresBits >> FlagBits) & MaxFailures;

    /// <summary>Whether a consumer may have seen it before this hand-out.</summary>
    public bool IsRedelivered => Has(Flag.Redelivered);

    /// <summary>Whether the receipt of its last hand-out can no longer be used.</summary>
    public bool IsReceiptClosed => Has(Flag.ReceiptClosed);

    /// <summary>Whether it was handed out as the only message of its consumer.</summary>
    public bool IsAlone => Has(Flag.Alone);

    /// <summary>Whether it is removed when its hold ends.</summary>
    public bool IsRemovedAtDeadline => Has(Flag.RemoveAtDeadline);

    /// <summary>Whether its queue has an <see cref="Origin"/> for it.</summary>
    public bool HasOrigin => Has(Flag.HasOrigin);

    /// <summary>Whether its body was routed to several queues, and is stored once for all of them.</summary>
    public bool IsShared => Has(Flag.Shared);

    uint IPageValue.Bytes => Length;

    /// <summary>The failures and flags, for snapshots.</summary>
    internal uint FailuresAndFlags => (uint)ExpiresBits & ((1 << FailureAndFlagBits) - 1);

    /// <summary>Why it died, if it waits as a <see cref="Holder.DeadLetter"/>.</summary>
    internal DeathReason Reason => (DeathReason)((int)((Flag)ExpiresBits & Flag.Reason) >> ReasonShift) + 1;

    /// <summary>53 bits for the entry, 11 for the high bits of the number of deliveries.</summary>
    private ulong EntryBits { get; init; }

    /// <summary>44 bits for the time of publishing, 20 for the low bits of the number of deliveries.</summary>
    private ulong PublishedBits { get; init; }

    /// <summary>44 bits for the time of expiry, 12 for the failures, 8 for the flags.</summary>
    private ulong ExpiresBits { get; init; }

    /// <summary>A message that was just published, with what a snapshot has besides.</summary>
    internal Message Restored(int handOuts, uint failuresAndFlags) =>
        WithHandOuts(handOuts) with { ExpiresBits = ExpiresBits | failuresAndFlags };

    /// <summary>The message as a dead letter that waits.</summary>
    internal Message DeadOf(DeathReason reason) =>
        this with { ExpiresBits = (ExpiresBits & ~(ulong)Flag.Reason) | ((ulong)(reason - 1) << ReasonShift) };

    /// <summary>The message after one more hand-out, with a new receipt.</summary>
    internal Message HandedOut(Flag flags) => WithHandOuts(HandOuts == MaxHandOuts ? 1 : HandOuts + 1) with
    {
        ExpiresBits = (ExpiresBits & ~(ulong)(Flag.ReceiptClosed | Flag.Alone | Flag.RemoveAtDeadline)) | (ulong)flags,
    };

    /// <summary>The same content as a new message of another queue.</summary>
    internal Message Renewed(long nowMs, bool hasOrigin) => new Message(Entry, Offset, Length, nowMs, expiresMs: 0)
        .Returned((hasOrigin ? Flag.HasOrigin : Flag.None) | (IsShared ? Flag.Shared : Flag.None));

    /// <summary>The message without a time to live of its own, as if it was published
    /// now.</summary>
    internal Message PublishedAgain(long nowMs) => this with
    {
        PublishedBits = ((ulong)nowMs << HandOutBits) | (PublishedBits & LowHandOuts),
        ExpiresBits = FailuresAndFlags,
    };

    /// <summary>The message after its hold has ended.</summary>
    internal Message Returned(Flag flags) => this with
    {
        ExpiresBits = (ExpiresBits & ~(ulong)(Flag.Alone | Flag.RemoveAtDeadline)) | (ulong)flags,
    };

    internal Message WithFailures(int failures) => this with
    {
        ExpiresBits = (ExpiresBits & ~((ulong)MaxFailures << FlagBits)) | ((ulong)Math.Min(failures, MaxFailures) << FlagBits),
    };

    /// <summary>
    /// The log time after which it has expired, in milliseconds; the earlier of its own and that of
    /// the queue's setting.
    /// </summary>
    internal long DeadlineMs(long? timeToLiveMs)
    {
        long own = ExpiresMs == 0 ? long.MaxValue : ExpiresMs;
        return timeToLiveMs is { } timeToLive ? Math.Min(own, PublishedMs + timeToLive) : own;
    }

    private Message WithHandOuts(int handOuts) => this with
    {
        EntryBits = (Entry << HighHandOutBits) | ((uint)handOuts >> HandOutBits),
        PublishedBits = ((ulong)PublishedMs << HandOutBits) | ((uint)handOuts & LowHandOuts),
    };

    private bool Has(Flag flag) => ((Flag)ExpiresBits & flag) != 0;
}
