namespace RaftMQ.Queues.Consumers;

/// <summary>
/// Sets how many messages a consumer may hold. A consumer that already holds more messages than the new limit keeps them.
/// </summary>
/// <param name="Consumer">The id of the consumer within the sender's run.</param>
/// <param name="Messages">The new prefetch, 0 to 65,535.</param>
public readonly record struct SetPrefetch(uint Consumer, int Messages) : IOperation<SetPrefetch>
{
    /// <summary>Selects whether <see cref="Messages"/> limits the held messages or the further deliveries.</summary>
    public PrefetchMode Mode { get; init; }

    public OperationKind Kind => OperationKind.SetPrefetch;

    static OperationTraits IOperation<SetPrefetch>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // No permission is needed, because a connection can only refer to its own consumers.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Subscribing.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Consumer);
        writer.Number(Messages);
        writer.Byte((byte)Mode);
    }

    static SetPrefetch IOperation<SetPrefetch>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), (int)reader.Number(Subscribe.MaxPrefetch))
        {
            Mode = (PrefetchMode)reader.Number((long)PrefetchMode.Drain),
        };
}

/// <summary>What the prefetch of a consumer limits. The numbers are part of the log format.</summary>
public enum PrefetchMode : byte
{
    /// <summary>Limits the messages that the consumer holds, like AMQP's prefetch count.</summary>
    Held = 0,

    /// <summary>
    /// Limits the number of further deliveries: each delivery lowers the prefetch by one, and settling does not raise it. A
    /// quorum queue treats this mode as <see cref="Held"/>, because RabbitMQ always limits the consumers of a quorum queue.
    /// </summary>
    Metered = 1,

    /// <summary>
    /// Increases a <see cref="Metered"/> prefetch by the given number, up to <see cref="Subscribe.MaxPrefetch"/>. Has no effect
    /// if the consumer's prefetch is not metered.
    /// </summary>
    More = 2,

    /// <summary>
    /// Like <see cref="Metered"/>, but also in a quorum queue: the link credit of AMQP 1.0.
    /// </summary>
    Credit = 3,

    /// <summary>
    /// Sets a <see cref="Credit"/>, delivers the messages that are available now, and then sets the credit to 0. The result is
    /// <see cref="Drained"/>.
    /// </summary>
    Drain = 4,
}
