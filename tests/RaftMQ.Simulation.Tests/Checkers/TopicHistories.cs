using RaftMQ.Simulation.Checkers;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Tests.Checkers;

/// <summary>Histories of one topic, without a log.</summary>
internal static class TopicHistories
{
    public static TopicOperation Create() => Do(TopicEffect.Created, string.Empty, 1, 2);

    public static TopicOperation Do(TopicEffect effect, string value, long begin, long end, int hint = 0) => new()
    {
        Hint = hint,
        Effect = effect,
        Value = value,
        BeginsAt = begin,
        EndsAt = end,
    };

    /// <param name="remaining">The messages that are in the topic at the end.</param>
    public static TopicHistory Of(IReadOnlyList<TopicOperation> operations, IReadOnlyList<string> remaining) => new()
    {
        Name = "a",
        Operations = operations,
        Remaining = remaining,
        Gone = [],
        UnseenPops = 0,
        UnseenPopsBeginAt = long.MaxValue,
        LastMoment = operations.Max(operation => operation.EndsAt),
    };

    public static WglVerdict Search(TopicHistory topic, long budget = WglCheck.DefaultBudget) =>
        WglCheck.Check(topic, new History([], []), budget);
}
