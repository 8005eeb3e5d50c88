using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Rules;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Sets how many messages a consumer may hold. What it holds above that stays with it.
/// </summary>
/// <param name="Consumer">The number of the consumer within the run of the batch.</param>
/// <param name="Messages">The new credit, 0 to 65,535.</param>
public readonly record struct SetPrefetch(uint Consumer, int Messages) : IOperation<SetPrefetch>
{
    /// <summary>What <see cref="Messages"/> limits.</summary>
    public PrefetchMode Mode { get; init; }

    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.SetPrefetch;

    static OperationTraits IOperation<SetPrefetch>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    bool IOperation.NeedsSpace => false;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // A connection can only name its own consumers.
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
            Mode = (PrefetchMode)reader.Number((long)PrefetchMode.More),
        };
}

/// <summary>What the credit of a consumer limits. The numbers are part of the log format.</summary>
public enum PrefetchMode : byte
{
    /// <summary>The messages that the consumer holds: a prefetch count.</summary>
    Held = 0,

    /// <summary>
    /// Its further deliveries, however many messages it holds. A quorum queue takes this as <see cref="Held"/>, because
    /// RabbitMQ limits its consumers in any case.
    /// </summary>
    Metered = 1,

    /// <summary>Adds to a metered credit, up to <see cref="Subscribe.MaxPrefetch"/>. Another credit stays as it is.</summary>
    More = 2,
}
