using RaftMQ.Queues.Publishes;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>Runs all checks on the history of a finished simulation.</summary>
public static class HistoryChecks
{
    /// <summary>Runs all checks on a history and returns the result of each.</summary>
    /// <param name="history">What clients saw and what was committed.</param>
    /// <param name="topics">
    /// The names of the queues that had only plain publishes and pops. These queues are also checked by <see cref="FifoCheck"/>
    /// and <see cref="WglCheck"/>, two checks that do not rely on log indexes.
    /// </param>
    /// <param name="budget">The maximum number of steps of the linearizability search, for each topic.</param>
    public static HistoryResult Check(History history, IReadOnlyList<string> topics, long budget = WglCheck.DefaultBudget) =>
        Check(history, new Replay(history), topics, budget);

    internal static HistoryResult Check(History history, Replay replay, IReadOnlyList<string> topics, long budget)
    {
        if (replay.Problem is { } problem)
        {
            return new HistoryResult([(HistoryCheck.LogOrder, problem)], 0, 0, 0);
        }

        if (replay.IsBeyondModel)
        {
            return new HistoryResult([], 0, 0, SkippedByWgl: topics.Count);
        }

        var found = new List<(HistoryCheck Check, Finding Finding)>();
        void Add(HistoryCheck check, Finding? finding)
        {
            if (finding is not null)
            {
                found.Add((check, finding));
            }
        }

        Add(HistoryCheck.LogOrder, LogCheck.Check(history, replay));
        TopicHistory[] plain = [.. topics.Select(topic => new TopicHistoryBuilder(topic, history, replay).Build())];
        WglVerdict[] verdicts = [.. plain.Select(topic => WglCheck.Check(topic, history, budget))];
        foreach (TopicHistory topic in plain)
        {
            Add(HistoryCheck.Fifo, FifoCheck.Check(topic));
        }

        foreach (WglVerdict verdict
            in verdicts.Where(verdict => verdict.Outcome is WglOutcome.NotLinearizable or WglOutcome.Unknown))
        {
            Add(HistoryCheck.Wgl, new Finding("I13", verdict.Explanation));
        }

        return new HistoryResult(
            found,
            replay.Requests.Count(applied => applied is { Operation: Publish, Attempt: not null }),
            CheckedByWgl: verdicts.Count(
                verdict => verdict is { Outcome: WglOutcome.Linearizable or WglOutcome.NotLinearizable, Publishes: > 0 }),
            SkippedByWgl: 0);
    }
}
