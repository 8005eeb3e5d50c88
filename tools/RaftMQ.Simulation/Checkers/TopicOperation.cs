using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>The effect of an operation on a topic, or what it shows about the topic.</summary>
internal enum TopicEffect
{
    /// <summary>It created the topic.</summary>
    Created,

    /// <summary>It added the value.</summary>
    Published,

    /// <summary>It took the value.</summary>
    Popped,

    /// <summary>It found the topic empty.</summary>
    SawEmpty,

    /// <summary>It found that the topic exists.</summary>
    SawTopic,

    /// <summary>It found that the topic does not exist.</summary>
    SawNoTopic,

    /// <summary>The end of the run: exactly these messages remain, in this order.</summary>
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

    /// <summary>
    /// The first end after which a client knew the result; <see cref="long.MaxValue"/> if there is
    /// none.
    /// </summary>
    public required long EndsAt { get; init; }

    /// <summary>
    /// The search tries publishes with a lower hint first. With the order of the log as the hint, it need not go back in a
    /// correct history. A wrong hint costs steps, and never changes the verdict.
    /// </summary>
    public int Hint { get; init; }

    /// <summary>Whether it may also have had no effect.</summary>
    public bool IsOptional { get; init; }

    /// <summary>
    /// Whether it must have happened although no client knows it: the pop of a message that is gone
    /// and that no client got.
    /// </summary>
    public bool IsUnseen { get; init; }

    /// <summary>The attempt that describes it.</summary>
    public Operation? Source { get; init; }

    public override string ToString() =>
        Source is not null ? HistoryText.Of(Source)
        : $"{Effect} {Value} ({(IsUnseen || IsOptional ? "unknown to clients" : "at the end of the run")})";
}
