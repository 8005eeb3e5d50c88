using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// An independent check without log indexes. For each topic it searches for an order of the
/// operations that explains what clients saw. Each topic can be checked alone, because
/// linearizability is local (Herlihy, Wing 1990, theorem 1). The model has no limits: a full topic
/// proves that the topic exists. The worst case is exponential, so the size is limited.
/// </summary>
/// <remarks>
/// Wing, Gong, "Testing and verifying concurrent objects", 1993; Lowe, "Testing for
/// linearizability", 2017; Porcupine (github.com/anishathalye/porcupine).
/// </remarks>
internal static class WglCheck
{
    /// <summary>The maximum number of operations of one topic.</summary>
    public const int MaxOperations = 2_000;

    /// <summary>The maximum number of simultaneous operations of one topic.</summary>
    public const int MaxConcurrent = 12;

    /// <summary>
    /// The default number of steps of a search; they take some seconds. Of the topics of 4,000
    /// runs, one needed more than ten million.
    /// </summary>
    public const long DefaultBudget = 300_000_000;

    /// <summary>Checks a topic.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="history">Everything that clients saw. Reads of the names show whether the topic
    /// existed.</param>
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
        if (count > MaxOperations)
        {
            return Say(WglOutcome.TooLarge, $"{count} operations, more than {MaxOperations}");
        }

        if (topic.Loss is { } loss)
        {
            return Say(WglOutcome.NotLinearizable, loss);
        }

        TopicOperation[] operations =
            [.. topic.Operations, .. reads.Select(read => Sight(topic.Name, read)),
            .. topic.Gone.Select(publish => UnseenPop(topic, publish))];
        int concurrent = PeakConcurrency(operations);
        if (concurrent > MaxConcurrent)
        {
            return Say(WglOutcome.TooLarge, $"{concurrent} operations at the same time, more than {MaxConcurrent}");
        }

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

    /// <summary>
    /// Unseen pops do not count. Such a pop is possible only when its message is the oldest, and
    /// then no other operation can take it.
    /// </summary>
    private static int PeakConcurrency(TopicOperation[] operations)
    {
        TopicOperation[] counted = [.. operations.Where(operation => !operation.IsUnseen && !operation.IsOptional)];
        long[] begins = [.. counted.Select(operation => operation.BeginsAt).Order()];
        long[] ends = [.. counted.Select(operation => operation.EndsAt).Order()];
        int ended = 0;
        int max = 0;
        for (int begun = 0; begun < begins.Length; begun++)
        {
            while (ends[ended] < begins[begun])
            {
                ended++;
            }

            max = Math.Max(max, begun + 1 - ended);
        }

        return max;
    }
}
