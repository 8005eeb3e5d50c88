namespace RaftMQ.Queues.Messages;

/// <summary>
/// The metadata that the engine keeps in memory for a message, in 32 bytes. Exchange, routing key, properties and body stay in
/// the log; see <see cref="Entries.MessageContent"/>.
/// </summary>
public readonly record struct Message : IPageValue
{
    /// <summary>The maximum value of <see cref="Failures"/>. Further failures are not counted.</summary>
    public const int MaxFailures = (1 << FailureBits) - 1;

    /// <summary>The priority of a message without one, in a quorum queue and in AMQP 1.0.</summary>
    public const byte NormalPriority = 4;

    /// <summary>The highest delivery count. After this value, the count wraps to 1.</summary>
    public const int MaxDeliveryCount = (1 << DeliveryCountBits) - 1;

    /// <summary>The latest log time that can be stored, in milliseconds.</summary>
    public const long MaxTimeMs = (1L << (64 - DeliveryCountBits)) - 1;

    /// <summary>The highest log index that can be stored. At 100,000 entries a second it is reached after 89 years.</summary>
    public const ulong MaxEntry = (1UL << (64 - PriorityBits - FlagBits)) - 1;

    /// <summary>
    /// The maximum value of <see cref="Offset"/> and of <see cref="BodyLength"/>, in bytes. The largest log entry has only half
    /// this size.
    /// </summary>
    internal const int MaxSize = (1 << SizeBits) - 1;

    /// <summary>
    /// The maximum size of a message's content without the body (exchange, routing key and properties), in bytes.
    /// </summary>
    internal const int MaxHeadLength = (1 << HeadBits) - 1;

    /// <summary>The width of <see cref="FailuresAndFlags"/> in bits.</summary>
    internal const int FailureAndFlagBits = FailureBits + FlagBits;

    private const int DeliveryCountBits = 21;
    private const int SizeBits = 25;
    private const int HeadBits = 19;
    private const int FailureBits = 20;
    private const int PriorityBits = 8;
    private const int FlagBits = 8;
    private const int ReasonShift = 6;

    /// <summary>A message without a time to live, deliveries or flags.</summary>
    internal Message(ulong entry, uint offset, uint length, uint bodyLength, byte? priority, long publishedMs)
    {
        EntryWord = ((entry << PriorityBits) | (uint)Math.Min(priority + 1 ?? 0, byte.MaxValue)) << FlagBits;
        PlaceWord = (((ulong)offset << HeadBits) | (length - bodyLength)) << FailureBits;
        TimeWord = (ulong)publishedMs << DeliveryCountBits;
        BodyWord = bodyLength;
    }

    [Flags]
    internal enum Flag : byte
    {
        None = 0,

        /// <summary>The receipt of the last delivery was used, and is no longer valid.</summary>
        ReceiptClosed = 1,

        /// <summary>The message was delivered as the only message of its consumer.</summary>
        Alone = 2,

        /// <summary>The message is removed, not returned, when its hold ends.</summary>
        RemoveAtDeadline = 4,

        /// <summary>A consumer may have seen the message before.</summary>
        Redelivered = 8,

        /// <summary>The queue stores an <see cref="Origin"/> for the message.</summary>
        HasOrigin = 16,

        /// <summary>Other messages have, or had, the same body.</summary>
        Shared = 32,

        /// <summary>Two bits for the <see cref="DeathReason"/> of a waiting dead letter.</summary>
        Reason = 3 << ReasonShift,
    }

    /// <summary>The log index of the entry that has the content.</summary>
    public ulong Entry => EntryWord >> (PriorityBits + FlagBits);

    /// <summary>Where the content begins in the payload of <see cref="Entry"/>, in bytes.</summary>
    public uint Offset => (uint)(PlaceWord >> (HeadBits + FailureBits));

    /// <summary>The length of the content in bytes.</summary>
    public uint Length => BodyLength + (uint)((PlaceWord >> FailureBits) & MaxHeadLength);

    public uint BodyLength => (uint)(BodyWord & MaxSize);

    /// <summary>
    /// The priority that the publisher requested; null for none. 255 is stored as 254, so that eight bits hold all
    /// cases. The priority that the queue uses is in the <see cref="Position"/>.
    /// </summary>
    public byte? Priority => (byte)(EntryWord >> FlagBits) is > 0 and var stored ? (byte)(stored - 1) : null;

    /// <summary>
    /// The log time from which the message could first be delivered, in milliseconds: the time of the publish, or the end of the
    /// delay.
    /// </summary>
    public long PublishedMs => (long)(TimeWord >> DeliveryCountBits);

    /// <summary>How often the message has been delivered. The receipt of the latest delivery contains this count.</summary>
    public int DeliveryCount => (int)(TimeWord & MaxDeliveryCount);

    /// <summary>The log time at which the message's own time to live ends, in milliseconds; 0 if the message has none.</summary>
    public long ExpiresMs => PublishedMs + TimeToLiveMs ?? 0;

    /// <summary>How often the message has failed since it was published or redriven.</summary>
    public int Failures => (int)(PlaceWord & MaxFailures);

    public bool IsRedelivered => Has(Flag.Redelivered);

    public bool IsReceiptClosed => Has(Flag.ReceiptClosed);

    public bool IsAlone => Has(Flag.Alone);

    public bool IsRemovedAtDeadline => Has(Flag.RemoveAtDeadline);

    public bool HasOrigin => Has(Flag.HasOrigin);

    public bool IsShared => Has(Flag.Shared);

    uint IPageValue.Bytes => Length;

    /// <summary>The failures and flags, for snapshots.</summary>
    internal uint FailuresAndFlags => ((uint)Failures << FlagBits) | (uint)Flags;

    /// <summary>Why the message was dead-lettered. Valid only for a waiting dead letter or a parked message.</summary>
    public DeathReason Reason => (DeathReason)((int)(Flags & Flag.Reason) >> ReasonShift) + 1;

    /// <summary>The message's own time to live, counted from <see cref="PublishedMs"/>, in milliseconds; null for none.</summary>
    internal long? TimeToLiveMs => BodyWord <= MaxSize ? null : (long)(BodyWord >> SizeBits) - 1;

    private Flag Flags => (Flag)EntryWord;

    /// <summary>48 bits for the entry, 8 for the priority plus one, 8 for the flags.</summary>
    private ulong EntryWord { get; init; }

    /// <summary>25 bits for the offset, 19 for the length without the body, 20 for the failures.</summary>
    private ulong PlaceWord { get; init; }

    /// <summary>43 bits for the time of publishing, 21 for the number of deliveries.</summary>
    private ulong TimeWord { get; init; }

    /// <summary>39 bits for the time to live plus one, 25 for the length of the body.</summary>
    private ulong BodyWord { get; init; }

    /// <summary>
    /// Returns a copy of this newly created message, with the delivery count, failures and flags that a snapshot has stored.
    /// </summary>
    internal Message Restored(int deliveryCount, uint failuresAndFlags) =>
        WithDeliveryCount(deliveryCount).WithFailures((int)(failuresAndFlags >> FlagBits))
            .WithFlags(Flag.None, (Flag)failuresAndFlags);

    /// <summary>Returns a copy of the message that records why it became a dead letter.</summary>
    internal Message DeadOf(DeathReason reason) => WithFlags(Flag.Reason, (Flag)((int)(reason - 1) << ReasonShift));

    /// <summary>
    /// Returns a copy of the message for its next delivery: the delivery count is one higher, and the receipt is valid.
    /// </summary>
    internal Message Delivered(Flag flags) => WithDeliveryCount(DeliveryCount == MaxDeliveryCount ? 1 : DeliveryCount + 1)
        .WithFlags(Flag.ReceiptClosed | Flag.Alone | Flag.RemoveAtDeadline, flags);

    /// <summary>Returns a new message with the same content, to be added to another queue.</summary>
    internal Message Renewed(long nowMs, bool hasOrigin) => new Message(Entry, Offset, Length, BodyLength, Priority, nowMs)
        .Returned((hasOrigin ? Flag.HasOrigin : Flag.None) | (IsShared ? Flag.Shared : Flag.None));

    /// <summary>The body is the last part of the content, so the rest is valid content, too.</summary>
    internal Message WithoutBody() => this with { BodyWord = BodyWord - BodyLength };

    /// <summary>Returns a copy of the message that counts as published now, and has no time to live of its own.</summary>
    internal Message PublishedAgain(long nowMs) =>
        this with { TimeWord = ((ulong)nowMs << DeliveryCountBits) | (uint)DeliveryCount, BodyWord = BodyLength };

    /// <summary>
    /// Returns a copy of the message with the given flags set, and without the flags that apply only during a delivery.
    /// </summary>
    internal Message Returned(Flag flags) => WithFlags(Flag.Alone | Flag.RemoveAtDeadline, flags);

    internal Message Unshared() => WithFlags(Flag.Shared, Flag.None);

    internal Message WithoutTimeToLive() => this with { BodyWord = BodyLength };

    internal Message WithFailures(int failures) =>
        this with { PlaceWord = (PlaceWord & ~(ulong)MaxFailures) | (uint)Math.Min(failures, MaxFailures) };

    /// <summary>
    /// Returns a copy of the message with the shorter of its own time to live and <paramref name="timeToLiveMs"/> (null for no
    /// limit).
    /// </summary>
    internal Message ExpiringWithin(long? timeToLiveMs) => timeToLiveMs is not { } ms || TimeToLiveMs <= ms ? this
        : this with { BodyWord = ((ulong)(ms + 1) << SizeBits) | BodyLength };

    /// <summary>
    /// Returns the log time after which the message is expired. The shorter of the message's own time to live and
    /// <paramref name="timeToLiveMs"/> applies.
    /// </summary>
    internal long DeadlineMs(long? timeToLiveMs) => PublishedMs + ExpiringWithin(timeToLiveMs).TimeToLiveMs ?? long.MaxValue;

    private Message WithDeliveryCount(int deliveryCount) =>
        this with { TimeWord = (TimeWord & ~(ulong)MaxDeliveryCount) | (uint)deliveryCount };

    private Message WithFlags(Flag cleared, Flag set) => this with { EntryWord = (EntryWord & ~(ulong)cleared) | (ulong)set };

    private bool Has(Flag flag) => (Flags & flag) != 0;
}
