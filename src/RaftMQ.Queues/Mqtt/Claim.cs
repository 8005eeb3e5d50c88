namespace RaftMQ.Queues.Mqtt;

/// <summary>What the queue of an MQTT session has beyond an ordinary queue, besides its <see cref="OpenPacketIds"/>.</summary>
internal sealed record Claim
{
    // The flags of the format. Cluster version 2 has only the first.
    private const int Outlives = 1;
    private const int HasArrival = 2;
    private const int HasStoredUser = 4;

    /// <summary>Whether the queue stays when its owner leaves. It then ends by its expiry.</summary>
    public bool OutlivesOwner { get; init; }

    /// <summary>The will of the last owner in the delay queue of <c>amq.topic</c>. It may have left; default for none.</summary>
    public MessageHandle Will { get; init; }

    public long WillDelayMs { get; init; }

    /// <summary>
    /// The first position behind all messages that an owner has left unacknowledged. The client may have those messages, so the
    /// length limit does not drop them.
    /// </summary>
    public ulong UnsentFrom { get; init; }

    /// <summary>The <see cref="ClaimQueue.ArrivedMs"/> of the last owner.</summary>
    public long ArrivedMs { get; init; }

    /// <summary>Whether the user of the last owner had an account. The built-in guest and the users of a JWT have none.</summary>
    public bool IsOfStoredUser { get; init; }

    public void Write(PayloadWriter writer)
    {
        writer.Number((OutlivesOwner ? Outlives : 0) | (ArrivedMs > 0 ? HasArrival : 0) | (IsOfStoredUser ? HasStoredUser : 0));
        if (ArrivedMs > 0)
        {
            writer.Number(ArrivedMs);
        }

        writer.Number(Will.QueueId);
        writer.UInt64(Will.Position);
        writer.Number(WillDelayMs);
        writer.UInt64(UnsentFrom);
    }

    public static Claim Read(ref PayloadReader reader)
    {
        long flags = reader.Number(Outlives | HasArrival | HasStoredUser);
        return new Claim
        {
            OutlivesOwner = (flags & Outlives) != 0,
            IsOfStoredUser = (flags & HasStoredUser) != 0,
            ArrivedMs = (flags & HasArrival) != 0 ? reader.Number(Message.MaxTimeMs) : 0,
            Will = new MessageHandle(reader.SmallNumber(), reader.UInt64()),
            WillDelayMs = reader.Number(EngineLimits.MaxDelayMs),
            UnsentFrom = reader.UInt64(),
        };
    }
}

/// <summary>
/// The packet ids of a session's unfinished exchanges with QoS 2 (MQTT 5.0, section 4.3.3). Immutable, so a snapshot needs no
/// copy.
/// </summary>
/// <param name="Values">The results of <see cref="Incoming"/> and <see cref="Outgoing"/>.</param>
internal sealed record OpenPacketIds(ImmutableSortedSet<int> Values, ulong Hash)
{
    public const int MaxValue = FirstOutgoing + ushort.MaxValue;

    private const int FirstOutgoing = 1 << 16;

    public static OpenPacketIds None { get; } = new([], 0);

    public IEnumerable<ushort> IncomingIds => Values.Where(value => value < FirstOutgoing).Select(value => (ushort)value);

    public IEnumerable<ushort> OutgoingIds => Values.Where(value => value >= FirstOutgoing).Select(value => (ushort)value);

    /// <summary>The id of a message that the client has published, and has not released yet.</summary>
    public static int Incoming(ushort id) => id;

    /// <summary>The id of a message that the client has received, and has not completed yet.</summary>
    public static int Outgoing(ushort id) => FirstOutgoing + id;

    /// <param name="queue">The id of the queue, for the hash.</param>
    public OpenPacketIds With(uint queue, int value, bool isOpen)
    {
        ulong hash = RecordHash.Of(HashSeeds.Of(HashSeeds.PacketId, queue), (ulong)value);
        if (Values.Contains(value) == isOpen)
        {
            return this;
        }

        return isOpen ? new(Values.Add(value), Hash + hash) : new(Values.Remove(value), Hash - hash);
    }
}
