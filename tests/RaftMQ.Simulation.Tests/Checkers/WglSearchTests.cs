using RaftMQ.Simulation.Checkers;

namespace RaftMQ.Simulation.Tests.Checkers;

/// <summary>The linearizability search checks large histories, and reports what it cannot decide.</summary>
public sealed class WglSearchTests
{
    /// <summary>
    /// In each round 50 publishes overlap, and then 50 pops, while 50 reads are open. One more message must come first, because
    /// the topic is seen empty after its publish. Without the hints, the search tries the orders of the other 50 before that.
    /// </summary>
    [Fact]
    public void A_long_history_with_many_simultaneous_operations_is_checked_without_going_back()
    {
        const int Rounds = 100;
        const int Clients = 50;
        List<TopicOperation> operations = [TopicHistories.Create()];
        for (int i = 0; i < Rounds * Clients; i++)
        {
            (long at, int place) = (1_000 * (1 + (i / Clients)), i % Clients);
            operations.Add(TopicHistories.Do(TopicEffect.Published, "m" + i, at + 100 - place, at + 200, hint: i));
            operations.Add(TopicHistories.Do(TopicEffect.Popped, "m" + i, at + 300, at + 400 + place));
            operations.Add(TopicHistories.Do(TopicEffect.SawTopic, "", at, at + 500));
            if (place == 0)
            {
                operations.Add(TopicHistories.Do(TopicEffect.Published, "first" + i, at + 110, at + 120, hint: i - 1));
                operations.Add(TopicHistories.Do(TopicEffect.Popped, "first" + i, at + 130, at + 500));
                operations.Add(TopicHistories.Do(TopicEffect.SawEmpty, "", at + 140, at + 150));
            }
        }

        WglVerdict verdict = TopicHistories.Search(TopicHistories.Of(operations, []), budget: operations.Count * Clients);

        verdict.Outcome.ShouldBe(WglOutcome.Linearizable, verdict.Explanation);
    }

    [Fact]
    public void A_search_that_runs_out_of_steps_is_not_a_success()
    {
        WglVerdict verdict = TopicHistories.Search(Together(12), budget: 10);

        verdict.Outcome.ShouldBe(WglOutcome.Unknown);
        verdict.Explanation.ShouldBe("topic a: no verdict within 10 steps");
    }

    [Fact]
    public void A_topic_without_publishes_does_not_count_as_checked()
    {
        const string Created = "log 2 create a\nc1 1-2 create a => Done @2\n";

        WrittenHistory.Read(Created).Check().CheckedByWgl.ShouldBe(0);
        WrittenHistory.Read(Created + "log 3 publish a m1\nc1 3-4 publish a m1 => Done @3").Check().CheckedByWgl.ShouldBe(1);
    }

    /// <summary>
    /// Two publishes at a time, then two pops at a time, so that the topic is empty after each round. Without the memo there are
    /// 4^30 orders.
    /// </summary>
    [Fact]
    public void The_memo_limits_a_search_that_fails_late()
    {
        const int Rounds = 30;
        List<TopicOperation> operations = [TopicHistories.Create()];
        for (int round = 0; round < Rounds; round++)
        {
            long at = 10 * (round + 1);
            operations.AddRange(Pair(TopicEffect.Published, round, at));
            operations.AddRange(Pair(TopicEffect.Popped, round, at + 4));
        }

        operations.Add(TopicHistories.Do(TopicEffect.Popped, "m0", 1_000, 1_001));

        WglVerdict verdict = TopicHistories.Search(TopicHistories.Of(operations, []));

        verdict.Outcome.ShouldBe(WglOutcome.NotLinearizable, verdict.Explanation);
        verdict.Steps.ShouldBeLessThan(100 * Rounds);
    }

    /// <summary>
    /// Pairs of overlapping publishes whose messages remain in the other order, which only the end shows. Without the order of
    /// the pops there are 2^50 orders.
    /// </summary>
    [Fact]
    public void The_order_of_the_pops_limits_the_search()
    {
        const int Pairs = 50;
        List<TopicOperation> operations = [TopicHistories.Create()];
        var remaining = new List<string>();
        for (int pair = 0; pair < Pairs; pair++)
        {
            operations.AddRange(Pair(TopicEffect.Published, pair, 10 * (pair + 1)));
            remaining.AddRange([$"n{pair}", $"m{pair}"]);
        }

        WglVerdict verdict = TopicHistories.Search(TopicHistories.Of(operations, remaining));

        verdict.Outcome.ShouldBe(WglOutcome.Linearizable, verdict.Explanation);
        verdict.Steps.ShouldBeLessThan(100 * Pairs);
    }

    private static TopicOperation[] Pair(TopicEffect effect, int number, long at) =>
        [TopicHistories.Do(effect, $"m{number}", at, at + 2), TopicHistories.Do(effect, $"n{number}", at + 1, at + 3)];

    /// <summary>Overlapping publishes. Their messages remain in the order of their numbers.</summary>
    private static TopicHistory Together(int publishes)
    {
        TopicOperation[] sent =
            [.. Enumerable.Range(1, publishes).Select(i => TopicHistories.Do(TopicEffect.Published, "m" + i, 10 + i, 100 + i))];
        return TopicHistories.Of([TopicHistories.Create(), .. sent], [.. sent.Select(publish => publish.Value)]);
    }
}
