namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// Records the packets of an MQTT client that change only its session: the steps of QoS 2 (MQTT 5.0, section 4.3.3), and
/// DISCONNECT. The operation is idempotent. Each list has at most <see cref="MaxPackets"/> items.
/// </summary>
/// <param name="Session">The owner of the session's queue, within the sender's run.</param>
public readonly record struct SettlePackets(uint Session) : IOperation<SettlePackets>
{
    public const int MaxPackets = 1_000;

    /// <summary>The highest result of <see cref="PacketIdOf"/>. Shared subscriptions use the higher ids.</summary>
    public const ushort MaxDeliveryId = 32_767;

    /// <summary>PUBREL: the ids of published messages. A later publish with such an id is a new message.</summary>
    public IReadOnlyList<ushort> Released { get; init; } = [];

    /// <summary>PUBREC: the deliveries that the client has. Each message is accepted, and its packet id stays open.</summary>
    public IReadOnlyList<Receipt> Received { get; init; } = [];

    /// <summary>PUBCOMP: the ids of deliveries that may be used again.</summary>
    public IReadOnlyList<ushort> Completed { get; init; } = [];

    /// <summary>
    /// DISCONNECT: whether the will is removed. This cannot wait for <see cref="EndSession"/>, which follows the results of all
    /// publishes. By then the client may have connected again, and that takeover would publish the will.
    /// </summary>
    public bool WithdrawsWill { get; init; }

    /// <summary>DISCONNECT: replaces <see cref="ClaimQueue.ExpiryMs"/>; null keeps it.</summary>
    public long? ExpiryMs { get; init; }

    public OperationKind Kind => OperationKind.SettlePackets;

    static OperationTraits IOperation<SettlePackets>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    /// <summary>
    /// The packet id of the message at a position of a session's queue. It follows from the sequence number, so after a failover
    /// the new node resends the message with the same id [MQTT-4.4.0-1].
    /// </summary>
    public static ushort PacketIdOf(ulong position) => (ushort)(((Position.SequenceOf(position) - 1) % MaxDeliveryId) + 1);

    // No permission is needed, because a connection can only refer to its own session.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Claims.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Session);
        writer.Flag(WithdrawsWill);
        writer.Number(ExpiryMs + 1 ?? 0);
        Write(writer, Released);
        Write(writer, Completed);
        writer.Number(Received.Count);
        foreach (Receipt receipt in Received)
        {
            writer.UInt64(receipt.Position);
            writer.Number(receipt.DeliveryCount);
        }
    }

    static SettlePackets IOperation<SettlePackets>.Read(ref PayloadReader reader)
    {
        var settle = new SettlePackets(reader.SmallNumber())
        {
            WithdrawsWill = reader.Flag(),
            ExpiryMs = reader.Number(EngineLimits.MaxDelayMs + 1) is > 0 and var stored ? stored - 1 : null,
            Released = ReadIds(ref reader),
            Completed = ReadIds(ref reader),
        };
        var received = new Receipt[reader.Number(MaxPackets)];
        for (int i = 0; i < received.Length; i++)
        {
            received[i] = new Receipt(reader.UInt64(), (int)reader.Number(Message.MaxDeliveryCount));
        }

        return settle with { Received = received };
    }

    private static void Write(PayloadWriter writer, IReadOnlyList<ushort> ids)
    {
        writer.Number(ids.Count);
        foreach (ushort id in ids)
        {
            writer.Number(id);
        }
    }

    private static ushort[] ReadIds(ref PayloadReader reader)
    {
        ushort[] ids = new ushort[reader.Number(MaxPackets)];
        for (int i = 0; i < ids.Length; i++)
        {
            ids[i] = (ushort)reader.Number(ushort.MaxValue);
        }

        return ids;
    }
}
