using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;

namespace RaftMQ.Simulation.Invariants;

/// <summary>One delivery of a message, and the history of the delivery in the committed log.</summary>
/// <param name="delivery">The message and its holder.</param>
/// <param name="index">The index of the entry that delivered the message.</param>
internal sealed class Lease(Delivery delivery, ulong index)
{
    public Delivery Delivery => delivery;

    public ulong Index => index;

    /// <summary>The name of the queue; null if the same entry deleted the queue.</summary>
    public QueueName? Queue { get; init; }

    /// <summary>The session of the consumer; 0 if there is no session.</summary>
    public ulong Session { get; init; }

    /// <summary>The nonce of the consumer's process; null if there is no such process.</summary>
    public ulong? Process { get; init; }

    /// <summary>The deadline in milliseconds of log time.</summary>
    public long UntilMs { get; set; } = long.MaxValue;

    /// <summary>The index of the entry in which the lease expired; 0 if the lease has not expired.</summary>
    public ulong ExpiredAt { get; set; }

    /// <summary>The outcome of the settle request that ended the lease, and the id of the run that sent the request.</summary>
    public (SettleOutcome Outcome, uint Run)? End { get; set; }

    /// <summary>The next delivery of the same message.</summary>
    public Lease? Next { get; set; }
}
