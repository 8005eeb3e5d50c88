namespace RaftMQ.Queues.Migration;

/// <summary>
/// A stored message on its way to another cluster (src/RaftMQ.Migration/README.md#between-clusters). It has nothing that is valid
/// only in its own cluster, such as an id or a log time. Its encoding is a part of the log format; see
/// <see cref="ImportMessages"/>.
/// </summary>
/// <param name="State">Ready, delayed or parked. A blocked message is ready: its group blocks it again.</param>
public readonly record struct ExportedMessage(MessageContent Content, MessageState State)
{
    /// <summary>2⁵³, the highest integer that every JSON library represents exactly.</summary>
    public const long MaxOffset = 1L << 53;

    /// <summary>More than an origin with the most deaths and the longest names has.</summary>
    private const int MaxOriginBytes = 32 * 1024;

    /// <summary>The rest of the delay, in milliseconds.</summary>
    public long DelayMs { get; init; }

    /// <summary>
    /// <see cref="Message.PublishedMs"/> as a date, in milliseconds since 1970. Null if the message waits for its first delivery:
    /// then it counts as published at the end of its delay.
    /// </summary>
    public long? PublishedDateMs { get; init; }

    /// <summary>The time to live, counted from the publish, in milliseconds; null for none.</summary>
    public long? TimeToLiveMs { get; init; }

    public byte? Priority { get; init; }

    public int Failures { get; init; }

    public bool IsRedelivered { get; init; }

    /// <summary>Why the message is parked; null if it is not.</summary>
    public DeathReason? Reason { get; init; }

    public GroupMember? Group { get; init; }

    public Origin? Origin { get; init; }

    /// <summary>The offset of a message in its stream, or its sequence number in its MQTT session; otherwise 0.</summary>
    public long Offset { get; init; }

    /// <summary>
    /// Whether a message can leave its cluster. A message that waits for a full queue or for its route cannot: it names queues by
    /// their ids. Nor can a message that an exchange has parked.
    /// </summary>
    public static bool CanExport(in StoredMessage stored, in Delivery delivery, bool isInExchange) =>
        delivery.Origin is null or { RetryTarget: 0 }
        && (stored.Holder is <= Holder.Blocked or Holder.Migration || (stored.Holder == Holder.Parked && !isInExchange));

    /// <param name="nowMs">The current log time of the message's cluster.</param>
    public static ExportedMessage Of(
        in StoredMessage stored, in Delivery delivery, MessageContent content, long nowMs, LogCalendar calendar)
    {
        Message message = stored.Message;
        MessageState state = stored.State is MessageState.Delayed or MessageState.Parked ? stored.State : MessageState.Ready;
        return new(content, state)
        {
            DelayMs = stored.Holder == Holder.Delayed ? Math.Clamp(stored.UntilMs - nowMs, 0, EngineLimits.MaxDelayMs) : 0,
            PublishedDateMs = stored.Holder == Holder.Delayed && message.PublishedMs >= stored.UntilMs ? null
                : calendar.DateOf(message.PublishedMs),
            TimeToLiveMs = message.TimeToLiveMs,
            Priority = message.Priority,
            Failures = message.Failures,
            IsRedelivered = state == MessageState.Ready ? delivery.IsRedelivered : message.IsRedelivered,
            Reason = stored.Holder == Holder.Parked ? message.Reason : null,
            Origin = delivery.Origin?.Exported(),
            Offset = delivery.StreamOffset ?? 0,
        };
    }

    /// <summary>Reads the result of <see cref="Encode"/>; null for any other bytes. The content refers to the bytes.</summary>
    public static ExportedMessage? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes);
        ExportedMessage message = Read(ref reader);
        return reader.IsValid && reader.IsAtEnd ? message : null;
    }

    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new PayloadWriter();
        Write(writer);
        return writer.Written;
    }

    /// <summary>The bytes of <see cref="Encode"/> in consecutive parts, without a copy of the properties and the body.</summary>
    public ReadOnlyMemory<byte>[] EncodeInParts()
    {
        var head = new PayloadWriter();
        WriteState(head);
        Content.WriteHead(head);
        return [head.Written, Content.Properties, Content.Body];
    }

    internal void Write(PayloadWriter writer)
    {
        WriteState(writer);
        Content.Write(writer);
    }

    internal static ExportedMessage Read(ref PayloadReader reader)
    {
        var reason = (DeathReason)reader.Number(byte.MaxValue);
        (bool isDelayed, bool isRedelivered) = reader.Flags();
        reader.Require(reason == 0 || (Enum.IsDefined(reason) && !isDelayed));
        MessageState state = isDelayed ? MessageState.Delayed : reason == 0 ? MessageState.Ready : MessageState.Parked;
        return new ExportedMessage(default, state)
        {
            Reason = reason == 0 ? null : reason,
            IsRedelivered = isRedelivered,
            DelayMs = reader.Number(isDelayed ? EngineLimits.MaxDelayMs : 0),
            PublishedDateMs = ReadOptional(ref reader, Message.MaxTimeMs),
            TimeToLiveMs = ReadOptional(ref reader, EngineLimits.MaxDelayMs),
            Priority = (byte?)ReadOptional(ref reader, byte.MaxValue),
            Failures = (int)reader.Number(Message.MaxFailures),
            Offset = reader.Number(MaxOffset),
            Group = reader.Flag() ? new GroupMember(reader.UInt64()) : null,
            Origin = ReadOrigin(ref reader),
            Content = MessageContent.Read(ref reader),
        };
    }

    private void WriteState(PayloadWriter writer)
    {
        writer.Number(Reason is { } reason ? (long)reason : 0);
        writer.Flags(State == MessageState.Delayed, IsRedelivered);
        writer.Number(DelayMs);
        writer.Number(PublishedDateMs + 1 ?? 0);
        writer.Number(TimeToLiveMs + 1 ?? 0);
        writer.Number(Priority + 1 ?? 0);
        writer.Number(Failures);
        writer.Number(Offset);
        writer.Flag(Group is not null);
        if (Group is { } member)
        {
            writer.UInt64(member.Bits);
        }

        writer.Number(Origin?.Encoded.Length ?? 0);
        writer.Bytes(Origin is null ? default : Origin.Encoded.Span);
        writer.Number(Content.EncodedBytes);
    }

    private static long? ReadOptional(ref PayloadReader reader, long max) =>
        reader.Number(max + 1) is > 0 and var stored ? stored - 1 : null;

    private static Origin? ReadOrigin(ref PayloadReader reader)
    {
        ReadOnlyMemory<byte> encoded = reader.Bytes((int)reader.Number(MaxOriginBytes));
        Origin? origin = encoded.IsEmpty ? null : Origin.Read(encoded);
        reader.Require(encoded.IsEmpty
            || (origin is { RetryTarget: 0, LastValue.IsTransient: false, Deaths.Count: <= Origin.MaxDeaths }
                && origin.LastValue is { Retention: Retention.None, CopiedFor: null } or { Retention: Retention.Copy }
                && origin.Deaths.All(death => Enum.IsDefined(death.Reason))));
        return origin;
    }
}
