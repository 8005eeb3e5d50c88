using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>The effect of an operation on a topic, or what it shows about the topic.</summary>
internal enum TopicEffect
{
    /// <summary>The operation created the topic.</summary>
    Created,

    /// <summary>The operation added the value.</summary>
    Published,

    /// <summary>The operation removed the value.</summary>
    Popped,

    /// <summary>The operation found the topic empty.</summary>
    SawEmpty,

    /// <summary>The operation found that the topic exists.</summary>
    SawTopic,

    /// <summary>The operation found that the topic does not exist.</summary>
    SawNoTopic,

    /// <summary>The final read of the simulation: exactly the remaining messages are in the topic, in order.</summary>
    SawRemaining,
}

/// <summary>A request that affected a topic, with all its attempts.</summary>
internal sealed class TopicOperation
{
    public required TopicEffect Effect { get; init; }

    /// <summary>The message that is published or popped.</summary>
    public string Value { get; init; } = string.Empty;

    /// <summary>The start of the first attempt.</summary>
    public required long BeginsAt { get; init; }

    /// <summary>The earliest time at which a client knew the result; <see cref="long.MaxValue"/> if no client did.</summary>
    public required long EndsAt { get; init; }

    /// <summary>
    /// The position of a publish in the log. The search tries publishes with a lower hint first, so it never backtracks in a
    /// correct history. A wrong hint costs steps, and never changes the verdict.
    /// </summary>
    public int Hint { get; init; }

    /// <summary>Whether the operation may have had no effect.</summary>
    public bool IsOptional { get; init; }

    /// <summary>Whether the operation is inferred: the pop of a missing message that no client received.</summary>
    public bool IsUnseen { get; init; }

    /// <summary>The attempt that represents the operation in error messages.</summary>
    public Operation? Source { get; init; }

    public override string ToString() =>
        Source is not null ? HistoryText.Of(Source)
        : $"{Effect} {Value} ({(IsUnseen || IsOptional ? "unknown to clients" : "at the end of the run")})";
}
