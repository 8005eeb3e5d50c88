namespace RaftMQ.Queues.Consumers;

/// <summary>
/// Delivers the first ready messages of a queue. If the queue has an isolated message (a possible poison message), the request
/// delivers only that message.
/// </summary>
/// <param name="MaxMessages">The maximum number of messages to deliver, 1 to 1,000.</param>
/// <param name="LeaseMs">How long the messages are held, in milliseconds. With <see cref="RemoveAtDeadline"/>, 0 means as long as
/// an idempotency key is remembered. Otherwise 0 means forever, which needs a <see cref="Consumer"/>.</param>
public readonly record struct Receive(QueueName Queue, int MaxMessages, long LeaseMs) : IOperation<Receive>
{
    public const int HighestMaxMessages = 1_000;

    /// <summary>
    /// The maximum total size of the delivered messages, in bytes. The first message is delivered even if it is larger. 0 for no
    /// limit.
    /// </summary>
    public long MaxBytes { get; init; }

    /// <summary>Whether the messages are removed, and not returned, at the deadline.</summary>
    public bool RemoveAtDeadline { get; init; }

    /// <summary>
    /// The id, within the sender's run, of a new consumer that holds the messages. This consumer gets no further deliveries,
    /// and exists as long as it holds a message. With 0, the receive request itself is the holder.
    /// </summary>
    public uint Consumer { get; init; }

    /// <summary>As <see cref="Subscribe.AutoAck"/>, for the <see cref="Consumer"/> of this request.</summary>
    public bool AutoAck { get; init; }

    /// <summary>The id of the receiving session within the sender's run; 0 for none.</summary>
    public uint Session { get; init; }

    /// <summary>
    /// The user who owns the consumer, as a tag from <see cref="Users.User.TagOf"/>; 0 for none. The consumer counts towards this
    /// user's share of the consumer limit.
    /// </summary>
    public ulong User { get; init; }

    public OperationKind Kind => OperationKind.Receive;

    static OperationTraits IOperation<Receive>.Traits => new(Placement.InRun, KeyedResult: ResultKind.Received, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Read, Queue);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Receiving.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(MaxMessages);
        writer.Number(MaxBytes);
        writer.Number(LeaseMs);
        writer.Flags(RemoveAtDeadline, AutoAck);
        writer.Number(Consumer);
        writer.Number(Session);
        if (Consumer != 0)
        {
            writer.UInt64(User);
        }
    }

    static Receive IOperation<Receive>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        var receive = new Receive(queue, (int)reader.Number(HighestMaxMessages), 0)
        {
            MaxBytes = reader.Number(long.MaxValue),
            LeaseMs = reader.Number(EngineLimits.MaxDelayMs),
        };
        (bool removeAtDeadline, bool autoAck) = reader.Flags();
        receive = receive with
        {
            RemoveAtDeadline = removeAtDeadline,
            AutoAck = autoAck,
            Consumer = reader.SmallNumber(),
            Session = reader.SmallNumber(),
        };
        reader.Require(receive.MaxMessages > 0 && (receive.LeaseMs > 0 || receive.RemoveAtDeadline || receive.Consumer != 0));
        return receive.Consumer == 0 ? receive : receive with { User = reader.UInt64() };
    }
}
