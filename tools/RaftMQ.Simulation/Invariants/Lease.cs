using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Invariants;

/// <summary>One delivery of a message, and what the committed log says about it.</summary>
/// <param name="delivery">The message and its holder.</param>
/// <param name="index">The entry that handed it out.</param>
internal sealed class Lease(Delivery delivery, ulong index)
{
    public Delivery Delivery => delivery;

    public ulong Index => index;

    /// <summary>The name of the queue; null if the same entry deleted it.</summary>
    public QueueName? Queue { get; init; }

    /// <summary>The session of its consumer; 0 for none.</summary>
    public ulong Session { get; init; }

    /// <summary>The nonce of the process that has its consumer; null for none.</summary>
    public ulong? Process { get; init; }

    /// <summary>The deadline in milliseconds of log time.</summary>
    public long UntilMs { get; set; } = long.MaxValue;

    /// <summary>The entry that ended it because of the deadline; 0 for none.</summary>
    public ulong ExpiredAt { get; set; }

    /// <summary>The settle that ended it, and the run that sent this settle.</summary>
    public (SettleOutcome Outcome, uint Run)? End { get; set; }

    /// <summary>The next delivery of the same message.</summary>
    public Lease? Next { get; set; }
}
