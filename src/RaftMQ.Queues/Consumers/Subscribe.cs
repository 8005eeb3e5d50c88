namespace RaftMQ.Queues.Consumers;

/// <summary>Adds a consumer, which gets deliveries as long as it holds fewer messages than its prefetch.</summary>
/// <param name="Consumer">The id of the consumer within the sender's run, from 1. An id is used only once.</param>
/// <param name="Session">The id of the consumer's session within the sender's run; 0 for none.</param>
/// <param name="Prefetch">The maximum number of messages that the consumer holds at a time, 0 to 65,535.</param>
public readonly record struct Subscribe(QueueName Queue, uint Consumer, uint Session, int Prefetch) : IOperation<Subscribe>
{
    public const int MaxPrefetch = ushort.MaxValue;

    /// <summary>Set in the byte of the mode if a pool follows the other fields.</summary>
    private const int HasPoolBit = 0x10;

    /// <summary>
    /// What <see cref="Prefetch"/> limits: <see cref="PrefetchMode.Held"/>, <see cref="PrefetchMode.Metered"/> or
    /// <see cref="PrefetchMode.Credit"/>.
    /// </summary>
    public PrefetchMode Mode { get; init; }

    /// <summary>Consumers with a higher priority are served first.</summary>
    public long Priority { get; init; }

    /// <summary>Whether the consumer must be the only consumer of the queue. A quorum queue ignores this flag.</summary>
    public bool Exclusive { get; init; }

    /// <summary>
    /// Whether the node accepts each message for the client, because the client does not acknowledge. The messages of such a
    /// consumer do not count in its <see cref="Pool"/>.
    /// </summary>
    public bool AutoAck { get; init; }

    /// <summary>
    /// The user who owns the consumer, as a tag from <see cref="Users.User.TagOf"/>; 0 for none. The consumer counts towards this
    /// user's share of the consumer limit.
    /// </summary>
    public ulong User { get; init; }

    /// <summary>The prefetch pool that the consumer joins; 0 for none. See <see cref="SharePrefetch"/>.</summary>
    public uint Pool { get; init; }

    /// <summary>The new limit of the <see cref="Pool"/>; 0 for no limit.</summary>
    public int PoolLimit { get; init; }

    public OperationKind Kind => OperationKind.Subscribe;

    static OperationTraits IOperation<Subscribe>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Read, Queue);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Subscribing.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Consumer);
        writer.Number(Session);
        writer.Number(Prefetch);
        writer.Byte((byte)((int)Mode | (Pool == 0 ? 0 : HasPoolBit)));
        writer.SignedNumber(Priority);
        writer.Flags(Exclusive, AutoAck);
        writer.UInt64(User);
        if (Pool != 0)
        {
            writer.Number(Pool);
            writer.Number(PoolLimit);
        }
    }

    static Subscribe IOperation<Subscribe>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        var subscribe = new Subscribe(queue, reader.SmallNumber(), reader.SmallNumber(), (int)reader.Number(MaxPrefetch));
        byte mode = reader.Byte();
        subscribe = subscribe with { Mode = (PrefetchMode)(mode & ~HasPoolBit), Priority = reader.SignedNumber() };
        (bool isExclusive, bool autoAck) = reader.Flags();
        reader.Require(subscribe is { Consumer: not 0, Mode: PrefetchMode.Held or PrefetchMode.Metered or PrefetchMode.Credit });
        subscribe = subscribe with { Exclusive = isExclusive, AutoAck = autoAck, User = reader.UInt64() };
        if ((mode & HasPoolBit) != 0)
        {
            subscribe = subscribe with { Pool = reader.SmallNumber(), PoolLimit = (int)reader.Number(MaxPrefetch) };
            reader.Require(subscribe.Pool != 0);
        }

        return subscribe;
    }
}
