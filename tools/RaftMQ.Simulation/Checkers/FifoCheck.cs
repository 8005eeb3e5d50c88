using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// Checks that each topic behaves as a first-in-first-out queue (I13, I17), in O(n log n) and without log indexes. If all values
/// are unique, a history is linearizable if and only if it has none of four bad patterns (Henzinger, Sezgin, Vafeiadis,
/// "Aspect-oriented linearizability proofs", CONCUR 2013). Messages that remain in the topic count as popped at the end. If a
/// message is missing and no client received it, a pop with an unknown result must have removed the message.
/// </summary>
internal static class FifoCheck
{
    /// <returns>The first problem, or null.</returns>
    public static Finding? Check(TopicHistory topic)
    {
        var intervals = new MessageIntervals(topic);
        return FromNowhere(topic, intervals) ?? Inverted(topic, intervals) ?? EmptyWhileInside(topic, intervals)
            ?? (topic.Loss is { } loss ? new Finding("I14", loss) : null);
    }

    /// <summary>
    /// Finds bad patterns 1 and 2. Pattern 1: a popped value was never published, or was published only after the pop. Pattern 2:
    /// a value was popped twice.
    /// </summary>
    private static Finding? FromNowhere(TopicHistory topic, MessageIntervals intervals)
    {
        if (intervals.Unpublished is { } unpublished)
        {
            return new Finding("I13", $"topic {topic.Name}: a value was never published: {unpublished}");
        }

        if (intervals.Twice is { } twice)
        {
            return new Finding("I14", $"topic {topic.Name}: a value was popped twice: {twice}");
        }

        MessageInterval? early = intervals.All.FirstOrDefault(interval => interval.PopEnds < interval.PublishBegins);
        return early is null ? null
            : new Finding("I13", $"topic {topic.Name}: a value was popped before it was published: {early}");
    }

    /// <summary>
    /// Finds bad pattern 3: value A was published before value B, but the pop of B ended before the pop of A began. For each B it
    /// is enough to check one A: of all values published before B, the value that was popped last.
    /// </summary>
    private static Finding? Inverted(TopicHistory topic, MessageIntervals intervals)
    {
        MessageInterval[] byPublishEnd = [.. intervals.All.OrderBy(interval => interval.PublishEnds)];
        MessageInterval? latest = null;
        int published = 0;
        foreach (MessageInterval interval
            in intervals.All.Where(interval => interval.IsPopped).OrderBy(interval => interval.PublishBegins))
        {
            for (; published < byPublishEnd.Length && byPublishEnd[published].PublishEnds < interval.PublishBegins; published++)
            {
                MessageInterval earlier = byPublishEnd[published];
                latest = latest is null || earlier.PopBegins > latest.PopBegins ? earlier : latest;
            }

            if (latest is not null && latest.PopBegins > interval.PopEnds)
            {
                return new Finding("I17", $"topic {topic.Name}: the order of two values is inverted: {latest}, then {interval}");
            }
        }

        return null;
    }

    /// <summary>
    /// Finds bad pattern 4: a request found the topic empty, although the topic had a message during the whole request. A message
    /// is certainly present from the end of its publish to the start of its pop. Overlapping intervals are merged first.
    /// </summary>
    private static Finding? EmptyWhileInside(TopicHistory topic, MessageIntervals intervals)
    {
        var occupied = new List<(long Begins, long Ends, MessageInterval First, MessageInterval Last)>();
        foreach (MessageInterval interval
            in intervals.All.Where(interval => interval.PublishEnds < interval.PopBegins)
            .OrderBy(interval => interval.PublishEnds))
        {
            if (occupied.Count > 0 && interval.PublishEnds < occupied[^1].Ends)
            {
                (long begins, long ends, MessageInterval first, MessageInterval last) = occupied[^1];
                occupied[^1] = (begins, Math.Max(ends, interval.PopBegins), first, interval.PopBegins > ends ? interval : last);
            }
            else
            {
                occupied.Add((interval.PublishEnds, interval.PopBegins, interval, interval));
            }
        }

        long[] begun = [.. occupied.Select(time => time.Begins)];
        foreach (TopicOperation sight in intervals.Empty)
        {
            int at = Array.BinarySearch(begun, sight.BeginsAt);
            int last = (at >= 0 ? at : ~at) - 1;
            if (last >= 0 && occupied[last].Ends > sight.EndsAt)
            {
                return new Finding(
                    "I13", $"topic {topic.Name}: found empty by {sight}; but from {occupied[last].First} to "
                    + $"{occupied[last].Last} it always contained a message");
            }
        }

        return null;
    }
}
