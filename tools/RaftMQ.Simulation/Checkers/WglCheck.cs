using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// An independent check whose verdict does not depend on log indexes. For each topic, the check searches for an order of the
/// operations that explains what clients saw. Each topic can be checked alone, because linearizability is local (Herlihy, Wing
/// 1990, theorem 1). The model has no size limits: a refusal by a full topic only proves that the topic exists. The worst case is
/// exponential, so the number of steps is limited.
/// </summary>
/// <remarks>
/// Wing, Gong, "Testing and verifying concurrent objects", 1993; Lowe, "Testing for linearizability", 2017; Porcupine
/// (github.com/anishathalye/porcupine).
/// </remarks>
internal static class WglCheck
{
    /// <summary>
    /// The default maximum number of steps of a search. A step examines one operation. This many steps take a few seconds.
    /// </summary>
    public const long DefaultBudget = 50_000_000;

    /// <param name="history">Everything that clients saw. Reads of the queue names show whether the topic existed.</param>
    /// <param name="budget">The maximum number of steps.</param>
    public static WglVerdict Check(TopicHistory topic, History history, long budget) =>
        Check(
            topic, [.. history.Operations.Where(operation => operation is { Ending: Ending.Replied, Queues: not null })], budget);

    private static WglVerdict Check(TopicHistory topic, Operation[] reads, long budget)
    {
        int count = topic.Operations.Count + topic.Gone.Count + reads.Length + 1;
        int publishes = topic.Operations.Count(operation => operation.Effect == TopicEffect.Published);
        WglVerdict Say(WglOutcome outcome, string explanation, long steps = 0) =>
            new(topic.Name, outcome, explanation, count, publishes, steps);
        if (topic.Loss is { } loss)
        {
            return Say(WglOutcome.NotLinearizable, loss);
        }

        TopicOperation[] operations =
            [.. topic.Operations, .. reads.Select(read => Sight(topic.Name, read)),
            .. topic.Gone.Select(publish => UnseenPop(topic, publish))];
        var search = new WglSearch(operations, topic.Remaining, topic.LastMoment, budget);
        WglOutcome outcome = search.Run();
        string explanation = outcome switch
        {
            WglOutcome.NotLinearizable => $"topic {topic.Name}: {search.Explanation}",
            WglOutcome.Unknown => $"topic {topic.Name}: no verdict within {budget} steps",
            _ => string.Empty,
        };
        return Say(outcome, explanation, search.Steps);
    }

    private static TopicOperation Sight(string topic, Operation read) => new()
    {
        Effect = read.Queues!.Contains(topic) ? TopicEffect.SawTopic : TopicEffect.SawNoTopic,
        BeginsAt = read.InvokedAt,
        EndsAt = read.EndedAt,
        Source = read,
    };

    private static TopicOperation UnseenPop(TopicHistory topic, TopicOperation publish) => new()
    {
        Effect = TopicEffect.Popped,
        Value = publish.Value,
        BeginsAt = Math.Max(topic.UnseenPopsBeginAt, publish.BeginsAt),
        EndsAt = long.MaxValue,
        IsUnseen = true,
    };
}
