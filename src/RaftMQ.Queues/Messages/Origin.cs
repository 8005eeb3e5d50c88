namespace RaftMQ.Queues.Messages;

/// <summary>
/// Describes how a message came into its queue: the exchange, the routing key, and the queues that dead-lettered it. A message
/// that was published directly to a queue by name has no origin, until it gets <see cref="Notes"/>. Consecutive messages with
/// equal origins share one object.
/// </summary>
public sealed class Origin : IEquatable<Origin>
{
    /// <summary>
    /// The maximum number of <see cref="Death"/> records of one message. There is one record for each pair of queue and reason.
    /// </summary>
    internal const int MaxDeaths = 32;

    /// <summary>The memory of the object and its lists, without the encoded bytes.</summary>
    private const int ObjectBytes = 160;

    private const int DeathBytes = 64;

    private readonly Death[] _deaths;

    /// <summary>
    /// Where <see cref="LastValue"/> begins in <see cref="Encoded"/>; 0 if it is the default. A field for the value would make
    /// each origin 32 bytes larger. <see cref="ObjectBytes"/> cannot grow, because a replay of old logs must count the same.
    /// </summary>
    private readonly int _lastValueOffset;

    private Origin(ReadOnlyMemory<byte> encoded)
    {
        var reader = new PayloadReader(encoded);
        (Encoded, Exchange, RoutingKey) = (encoded, reader.Text(), reader.Text());
        (HasMoreKeys, bool hasNotes) = reader.Flags();
        reader.Require(!hasNotes || ReadNotes(ref reader) is { IsEmpty: false, InvalidTail.IsEmpty: true });
        (WasDelayed, RetryTarget) = (reader.Flag(), reader.SmallNumber());
        PendingId = WasDelayed ? reader.Text() : default;
        (Rejections, IsInQuorumQueue, LastExchange) = ((int)reader.Number(int.MaxValue), reader.Flag(), reader.Text());
        _deaths = new Death[reader.Byte()];
        for (int i = 0; i < _deaths.Length; i++)
        {
            _deaths[i] = new Death(
                reader.Text(),
                (DeathReason)reader.Byte(),
                (int)reader.Number(int.MaxValue),
                reader.Number(long.MaxValue),
                reader.Text(),
                reader.Text())
            {
                HadMoreKeys = reader.Flag(),
                IsFirst = reader.Flag(),
            };
        }

        if (!reader.IsAtEnd)
        {
            _lastValueOffset = reader.Offset;
            LastValue.Read(ref reader);
        }

        IsValid = reader.IsValid && reader.IsAtEnd;
        Hash = RecordHash.OfBytes(HashSeeds.Origin, encoded.Span);
    }

    /// <summary>The last exchange that the message came through; empty for the default exchange.</summary>
    public Utf8Text Exchange { get; }

    /// <summary>The routing key that the message had at <see cref="Exchange"/>.</summary>
    public Utf8Text RoutingKey { get; }

    /// <summary>The records of the queues that dead-lettered the message, the most recent first.</summary>
    public IReadOnlyList<Death> Deaths => _deaths;

    /// <summary>Whether the headers CC and BCC of the message are routing keys, too.</summary>
    public bool HasMoreKeys { get; }

    /// <summary>Whether a delayed exchange holds the message, or has held it. No exchange delays it again.</summary>
    public bool WasDelayed { get; }

    /// <summary>
    /// The <c>x-delivery-count</c> of the first delivery. As in RabbitMQ, a quorum queue starts this count at the number of
    /// rejections in earlier quorum queues.
    /// </summary>
    public int EarlierDeliveries => IsInQuorumQueue ? Rejections : 0;

    /// <summary>Whether a new subscription of an MQTT session has got the message as a retained one.</summary>
    public bool IsRetainedCopy => LastValue.Retention == Retention.Copy;

    /// <summary>Whether the message has a key by which a later one replaces it.</summary>
    public bool HasKey => !LastValue.Key.IsEmpty;

    /// <summary>
    /// For a retained copy: the options of the subscription that has asked for it. Null for other messages, and for the copies of
    /// cluster version 2.
    /// </summary>
    public CopyOptions? CopiedFor => LastValue.CopiedFor;

    /// <inheritdoc cref="ReceivedMessage.Notes"/>
    /// <remarks>They have no field, for the same reason as <see cref="_lastValueOffset"/>.</remarks>
    public FieldTable Notes
    {
        get
        {
            var reader = new PayloadReader(Encoded, start: 1 + Exchange.Bytes.Length + 1 + RoutingKey.Bytes.Length);
            return reader.Flags().Second ? ReadNotes(ref reader) : default;
        }
    }

    /// <summary>
    /// False if the origin only holds the notes of a message that was published by name. The route is then that of the content.
    /// </summary>
    public bool HasRoute =>
        !Exchange.IsEmpty || !RoutingKey.IsEmpty || HasMoreKeys || WasDelayed || _deaths.Length > 0 || Notes.IsEmpty;

    /// <summary>A dead letter has the default value.</summary>
    internal LastValue LastValue
    {
        get
        {
            if (_lastValueOffset == 0)
            {
                return default;
            }

            var reader = new PayloadReader(Encoded, _lastValueOffset);
            return LastValue.Read(ref reader);
        }
    }

    /// <summary>How often consumers of quorum queues have dead-lettered the message by rejecting it.</summary>
    internal int Rejections { get; }

    /// <summary>Whether <see cref="Rejections"/> is above 0 and the message is now in a quorum queue again.</summary>
    internal bool IsInQuorumQueue { get; }

    /// <summary>
    /// The id of the only queue that this message may be sent to; 0 if there is no such restriction. When a target queue of a
    /// dead letter is full, the source queue keeps a copy for a retry. That copy has the id of the full target here.
    /// </summary>
    internal uint RetryTarget { get; }

    /// <summary>
    /// The deduplication id of a message that waits in an exchange; otherwise empty. The queues check it when the message is due.
    /// </summary>
    internal Utf8Text PendingId { get; }

    /// <summary>The exchange that the message came through before it was last dead-lettered.</summary>
    internal Utf8Text LastExchange { get; }

    /// <summary>The origin as a snapshot stores it.</summary>
    internal ReadOnlyMemory<byte> Encoded { get; }

    internal ulong Hash { get; }

    /// <summary>The <see cref="Footprint"/> of the origin.</summary>
    internal int MemoryBytes => ObjectBytes + Encoded.Length + (_deaths.Length * DeathBytes);

    /// <summary>The <see cref="Footprint"/> that each message with this origin has, also if it shares the object.</summary>
    internal int ReferenceBytes => Footprint.OriginReference + (LastValue.Key.IsEmpty ? 0 : Footprint.MessageKey);

    private bool IsValid { get; }

    private Marks OwnMarks =>
        new(HasMoreKeys, WasDelayed, RetryTarget, Rejections, IsInQuorumQueue, PendingId, LastValue, Notes);

    /// <summary>
    /// RabbitMQ's headers <c>x-first-death-…</c> and <c>x-last-death-…</c>; none if the message was never dead-lettered.
    /// </summary>
    public IEnumerable<KeyValuePair<string, object?>> DeathHeaders()
    {
        Death first = Array.Find(_deaths, death => death.IsFirst);
        return _deaths.Length == 0 ? [] : [.. Of("first", first), .. Of("last", _deaths[0] with { Exchange = LastExchange })];

        static KeyValuePair<string, object?>[] Of(string which, Death death) =>
        [
            new($"x-{which}-death-reason", death.ReasonName),
            new($"x-{which}-death-queue", death.Queue.ToString()),
            new($"x-{which}-death-exchange", death.Exchange.ToString()),
        ];
    }

    /// <summary>The origin of a message that was just published.</summary>
    internal static Origin Of(Utf8Text exchange, Utf8Text routingKey, bool hasMoreKeys = false, LastValue lastValue = default) =>
        Encode(exchange, routingKey, new Marks(hasMoreKeys, WasDelayed: false, LastValue: lastValue), lastExchange: default, []);

    /// <summary>Replaces the notes of a message. Null stands for a message without an origin.</summary>
    internal static Origin? WithNotes(Origin? origin, FieldTable notes) => (origin, notes.IsEmpty) switch
    {
        (null, true) => null,
        (null, false) => Encode(default, default, new Marks(false, false, Notes: notes), lastExchange: default, []),
        _ => origin.Notes == notes ? origin : origin.With(origin.OwnMarks with { Notes = notes }),
    };

    /// <summary>Decodes an origin from a snapshot; null if the bytes are damaged.</summary>
    internal static Origin? Read(ReadOnlyMemory<byte> encoded) =>
        new Origin(encoded.ToArray()) is { IsValid: true } origin ? origin : null;

    /// <summary>The origin of the message after a queue has dead-lettered it.</summary>
    /// <param name="queue">The name of the queue.</param>
    /// <param name="isQuorum">Whether the queue is a quorum queue.</param>
    internal Origin After(Utf8Text queue, DeathReason reason, long dateMs, DeadLetterTarget target, bool isQuorum = false)
    {
        Utf8Text routingKey = HasRoute ? RoutingKey : queue;
        var death = new Death(queue, reason, 1, dateMs / 1_000, Exchange, routingKey)
        {
            HadMoreKeys = HasMoreKeys,
            IsFirst = _deaths.Length == 0,
        };
        var deaths = new List<Death>(_deaths.Length + 1) { death };
        foreach (Death earlier in _deaths)
        {
            if (earlier.Queue == queue && earlier.Reason == reason)
            {
                deaths[0] = earlier with { Count = int.CreateSaturating(earlier.Count + 1L) };
            }
            else
            {
                deaths.Add(earlier);
            }
        }

        int rejections = int.CreateSaturating(Rejections + (isQuorum && reason == DeathReason.Rejected ? 1L : 0));
        var marks = new Marks(HasMoreKeys && target.RoutingKey is null, WasDelayed, Rejections: rejections, Notes: Notes);
        return Encode(target.Exchange, target.RoutingKey ?? routingKey, marks, Exchange, deaths);
    }

    internal Origin WithRetryTarget(uint queue) => With(OwnMarks with { RetryTarget = queue, IsInQuorumQueue = false });

    internal Origin Delayed(Utf8Text id = default) => WasDelayed && id == PendingId ? this
        : With(OwnMarks with { WasDelayed = true, RetryTarget = 0, IsInQuorumQueue = false, Id = id });

    /// <summary>The origin that a will has in its targets. Only the delay queue finds a will by its client.</summary>
    internal Origin WithoutMarksOfWill() =>
        LastValue.Key.User == MqttQueues.NoUser ? With(OwnMarks with { LastValue = new(Retention: LastValue.Retention) }) : this;

    /// <summary>The origin in another cluster. A will that was retained at its source is not retained there once more.</summary>
    internal Origin Exported() =>
        LastValue.Retention == Retention.Due ? With(OwnMarks with { LastValue = new(LastValue.Key) }) : this;

    /// <summary>The origin that the message has in the queue of retained messages.</summary>
    internal Origin Retained() =>
        Of(Exchange, RoutingKey, lastValue: new(new MessageKey(MqttTopics.SwapSeparators(RoutingKey), User: 0)));

    /// <summary>
    /// Returns the origin that this dead letter has after it enters a quorum queue. The encoded size stays the same.
    /// </summary>
    internal Origin InQuorumQueue() => Rejections == 0 ? this : With(OwnMarks with { IsInQuorumQueue = true, Id = default });

    /// <summary>
    /// Whether sending the dead letter to this queue would form a cycle. That is the case if the queue has dead-lettered the
    /// message before, and no consumer has rejected the message after that event. Without this check, the message would loop
    /// forever.
    /// </summary>
    internal bool IsCycleTo(Utf8Text queue)
    {
        foreach (Death death in _deaths)
        {
            if (death.Reason == DeathReason.Rejected)
            {
                return false;
            }

            if (death.Queue == queue)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>How often a queue has dead-lettered the message because a consumer rejected it, or because it failed.</summary>
    internal int RejectionsBy(Utf8Text queue)
    {
        long count = 0;
        foreach (Death death in _deaths)
        {
            count += death.Reason is DeathReason.Rejected or DeathReason.Failures && death.Queue == queue ? death.Count : 0;
        }

        return int.CreateSaturating(count);
    }

    /// <summary>Origins are equal if all their values are.</summary>
    public bool Equals(Origin? other) =>
        ReferenceEquals(this, other) || (other is not null && Encoded.Span.SequenceEqual(other.Encoded.Span));

    public override bool Equals(object? obj) => Equals(obj as Origin);

    public override int GetHashCode() => KeyedHash.Of(Encoded.Span);

    private static FieldTable ReadNotes(ref PayloadReader reader) => new(reader.Bytes((int)reader.Number(MessageNotes.MaxBytes)));

    private Origin With(Marks marks) => Encode(Exchange, RoutingKey, marks, LastExchange, _deaths);

    private static Origin Encode(
        Utf8Text exchange, Utf8Text routingKey, Marks marks, Utf8Text lastExchange, IReadOnlyList<Death> deaths)
    {
        var writer = new PayloadWriter();
        writer.Text(exchange);
        writer.Text(routingKey);
        writer.Flags(marks.HasMoreKeys, !marks.Notes.IsEmpty);
        if (!marks.Notes.IsEmpty)
        {
            writer.Table(marks.Notes);
        }

        writer.Flag(marks.WasDelayed);
        writer.Number(marks.RetryTarget);
        if (marks.WasDelayed)
        {
            writer.Text(marks.Id);
        }

        writer.Number(marks.Rejections);
        writer.Flag(marks.IsInQuorumQueue);
        writer.Text(lastExchange);
        writer.Byte((byte)deaths.Count);
        foreach (Death death in deaths)
        {
            writer.Text(death.Queue);
            writer.Byte((byte)death.Reason);
            writer.Number(death.Count);
            writer.Number(death.FirstSeconds);
            writer.Text(death.Exchange);
            writer.Text(death.RoutingKey);
            writer.Flag(death.HadMoreKeys);
            writer.Flag(death.IsFirst);
        }

        if (marks.LastValue != default)
        {
            marks.LastValue.Write(writer);
        }

        return new Origin(writer.Written.ToArray());
    }

    private readonly record struct Marks(
        bool HasMoreKeys, bool WasDelayed, uint RetryTarget = 0, int Rejections = 0, bool IsInQuorumQueue = false,
        Utf8Text Id = default, LastValue LastValue = default, FieldTable Notes = default);
}

/// <summary>The part of an <see cref="Origin"/> that <see cref="LastValues"/> needs.</summary>
internal readonly record struct LastValue(MessageKey Key = default, Retention Retention = Retention.None)
{
    /// <summary>Whether the message is a will with QoS 0. The engine cannot read the properties of a stored message.</summary>
    public bool IsTransient { get; init; }

    /// <inheritdoc cref="Origin.CopiedFor"/>
    public CopyOptions? CopiedFor { get; init; }

    /// <summary>The value must be the last one of its origin, because cluster version 2 ends after the retention.</summary>
    public static LastValue Read(ref PayloadReader reader)
    {
        var value = new LastValue(MessageKey.Read(ref reader), (Retention)reader.Number((long)Retention.Copy));
        (bool isTransient, bool hasOptions) = reader.IsAtEnd ? default : reader.Flags();
        return value with
        {
            IsTransient = isTransient,
            CopiedFor = hasOptions ? new((int)reader.Number(2), (int)reader.Number(SessionFilter.MaxIdentifier)) : null,
        };
    }

    public void Write(PayloadWriter writer)
    {
        Key.Write(writer);
        writer.Number((long)Retention);
        if (IsTransient || CopiedFor is not null)
        {
            writer.Flags(IsTransient, CopiedFor is not null);
        }

        if (CopiedFor is { } options)
        {
            writer.Number(options.Qos);
            writer.Number(options.Identifier);
        }
    }
}

/// <summary>What a retained copy keeps of its <see cref="SessionFilter"/>.</summary>
public readonly record struct CopyOptions(int Qos, int Identifier);

/// <summary>The numbers are part of the snapshot format.</summary>
internal enum Retention : byte
{
    None,

    /// <summary>A will that becomes the retained message of its topic when it is due.</summary>
    Due,

    /// <inheritdoc cref="Origin.IsRetainedCopy"/>
    Copy,
}
