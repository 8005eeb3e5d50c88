namespace RaftMQ.Simulation.Checkers;

/// <summary>The history of one topic, without log indexes.</summary>
internal sealed class TopicHistory
{
    private const int MaxNamed = 5;

    public required string Name { get; init; }

    /// <summary>
    /// The operations on the topic. An operation without a result is included only if there is evidence that it took effect: in
    /// the log, in the received messages, or in the remaining messages.
    /// </summary>
    public required IReadOnlyList<TopicOperation> Operations { get; init; }

    /// <summary>The messages that are still in the topic at the end of the simulation, in order.</summary>
    public required IReadOnlyList<string> Remaining { get; init; }

    /// <summary>
    /// The acknowledged publishes whose messages are missing: no client received them, and they are not in
    /// <see cref="Remaining"/>.
    /// </summary>
    public required IReadOnlyList<TopicOperation> Gone { get; init; }

    /// <summary>The number of pops that removed a message, but whose reply no client received.</summary>
    public required int UnseenPops { get; init; }

    /// <summary>The earliest possible time of any of the <see cref="UnseenPops"/>.</summary>
    public required long UnseenPopsBeginAt { get; init; }

    /// <summary>The time of the last event of any client. The remaining messages were read later.</summary>
    public required long LastMoment { get; init; }

    /// <summary>
    /// An error message if more messages are missing than <see cref="UnseenPops"/> can explain; otherwise null.
    /// </summary>
    public string? Loss
    {
        get
        {
            string named = string.Join(", ", Gone.Select(publish => publish.Value).Take(MaxNamed));
            return Gone.Count <= UnseenPops ? null
                : $"topic {Name}: {Gone.Count} acknowledged messages are missing that no client got ({named}), and only "
                    + $"{UnseenPops} pops may have taken one";
        }
    }
}
