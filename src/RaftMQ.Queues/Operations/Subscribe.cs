using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Rules;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Adds a consumer, which gets messages as long as it holds fewer than its credit.
/// </summary>
/// <param name="Queue">The queue.</param>
/// <param name="Consumer">The number of the consumer within the run of the batch, from 1. A number
/// is used once.</param>
/// <param name="Session">The number of the session that it belongs to, within the run of the batch;
/// 0 for none.</param>
/// <param name="Prefetch">The most messages that it holds at a time, 0 to 65,535.</param>
public readonly record struct Subscribe(QueueName Queue, uint Consumer, uint Session, int Prefetch) : IOperation<Subscribe>
{
    /// <summary>The highest credit.</summary>
    public const int MaxPrefetch = ushort.MaxValue;

    /// <summary>What <see cref="Prefetch"/> limits: <see cref="PrefetchMode.Held"/> or <see cref="PrefetchMode.Metered"/>.</summary>
    public PrefetchMode Mode { get; init; }

    /// <summary>Consumers with a higher priority are served first.</summary>
    public long Priority { get; init; }

    /// <summary>Whether it is refused beside others, and others are refused beside it. A quorum queue ignores it.</summary>
    public bool Exclusive { get; init; }

    /// <summary>Whose share the consumer counts for: <see cref="Users.User.TagOf"/>, or 0 for nobody's.</summary>
    public ulong User { get; init; }

    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.Subscribe;

    static OperationTraits IOperation<Subscribe>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    bool IOperation.NeedsSpace => false;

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
        writer.Byte((byte)Mode);
        writer.SignedNumber(Priority);
        writer.Flag(Exclusive);
        writer.UInt64(User);
    }

    static Subscribe IOperation<Subscribe>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        var subscribe = new Subscribe(queue, reader.SmallNumber(), reader.SmallNumber(), (int)reader.Number(MaxPrefetch))
        {
            Mode = (PrefetchMode)reader.Number((long)PrefetchMode.Metered),
            Priority = reader.SignedNumber(),
            Exclusive = reader.Flag(),
            User = reader.UInt64(),
        };
        reader.Require(subscribe.Consumer != 0);
        return subscribe;
    }
}
