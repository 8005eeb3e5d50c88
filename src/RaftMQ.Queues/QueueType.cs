namespace RaftMQ.Queues;

/// <summary>The defaults and rules that a queue follows. The numbers are part of the log format.</summary>
public enum QueueType : byte
{
    /// <summary>RaftMQ's own type: a queue that was created through <c>/v1</c> or the course API.</summary>
    Native = 0,

    /// <summary>Behaves like a classic queue of RabbitMQ 4.2.</summary>
    Classic = 1,

    /// <summary>Behaves like a quorum queue of RabbitMQ 4.2.</summary>
    Quorum = 2,

    /// <summary>Keeps its messages after they are read (docs/decisions/0052). Any protocol can create a stream.</summary>
    Stream = 3,
}

/// <summary>Which returns of a delivered message count as failures. The numbers are part of the log format.</summary>
public enum FailureCounting : byte
{
    /// <summary>
    /// Only these events count as failures: a reported failure, a <c>basic.reject</c> with requeue, an expired lease, and a lost
    /// connection.
    /// </summary>
    Failures = 0,

    /// <summary>
    /// Everything that <see cref="Failures"/> counts, and also a released message, a <c>basic.nack</c> with requeue, a closed
    /// channel and a lost node.
    /// </summary>
    AllReturns = 1,

    /// <summary>No return counts, as in a classic queue.</summary>
    None = 2,
}

/// <summary>
/// What happens to a dead letter that has no route, would loop, or whose target is full. The numbers are part of the log format.
/// </summary>
public enum DeadLetterStrategy : byte
{
    /// <summary>No target gets the dead letter, and it is parked in its queue.</summary>
    Park = 0,

    /// <summary>The targets that have space get the dead letter, and the source queue drops it.</summary>
    AtMostOnce = 1,

    /// <summary>The targets that have space get the dead letter. The source queue keeps it, and retries every second.</summary>
    AtLeastOnce = 2,
}
