namespace RaftMQ.Simulation.Model;

/// <summary>A consumer of a queue. <see cref="ModelMessage.Holder"/> shows which messages the consumer holds.</summary>
internal sealed class ModelConsumer
{
    public ulong Id { get; init; }

    /// <summary>The session of the consumer, or 0.</summary>
    public ulong Session { get; init; }

    /// <summary>The order of creation. The oldest consumer has the lowest value.</summary>
    public int Since { get; init; }

    /// <summary>The tag of the consumer's user, or 0.</summary>
    public ulong User { get; init; }

    public long Priority { get; init; }

    public bool IsExclusive { get; init; }

    /// <summary>In a quorum queue, the prefetch with which the consumer subscribed; otherwise 0.</summary>
    public int FirstPrefetch { get; init; }

    /// <summary>The position in the round robin.</summary>
    public int Turn { get; set; }

    public int Prefetch { get; set; }

    public bool IsMetered { get; set; }

    public bool AutoAck { get; init; }

    public ModelPool? Pool { get; set; }

    /// <summary>Whether the consumer waits for its turn in its pool.</summary>
    public bool IsWaiting { get; set; }

    public bool IsCalled => IsWaiting && Pool!.Called == this;

    public bool IsCancelled { get; set; }

    public bool HasEnded { get; set; }

    /// <summary>Whether the consumer is neither cancelled nor ended.</summary>
    public bool IsActive => !IsCancelled && !HasEnded;
}
