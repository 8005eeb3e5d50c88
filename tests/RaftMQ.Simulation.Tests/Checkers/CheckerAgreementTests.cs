using RaftMQ.Simulation.Checkers;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Tests.Checkers;

/// <summary>
/// A history of publishes and pops is linearizable exactly if it has none of the four bad patterns (theorem of Henzinger, Sezgin
/// and Vafeiadis). So the search for patterns and the search for a linearization must always agree. The two are independent of
/// each other. The hints of the search are random, because they must not change its verdict.
/// </summary>
public sealed class CheckerAgreementTests
{
    private const int Histories = 10_000;

    [Fact]
    public void Both_checks_agree_on_random_histories()
    {
        int good = 0;
        for (ulong seed = 0; seed < Histories; seed++)
        {
            TopicHistory topic = Random(new RandomSource(seed));

            Finding? pattern = FifoCheck.Check(topic);
            WglVerdict verdict = TopicHistories.Search(topic);

            verdict.Outcome.ShouldBe(
                pattern is null ? WglOutcome.Linearizable : WglOutcome.NotLinearizable,
                $"seed {seed}: {pattern?.Message ?? verdict.Explanation}");
            good += pattern is null ? 1 : 0;
        }

        good.ShouldBeInRange(Histories / 20, Histories * 19 / 20, "both kinds are among them");
    }

    /// <summary>
    /// Up to four messages at random times. Most of them are popped, and some pops find the topic empty. The other messages
    /// remain in random order.
    /// </summary>
    private static TopicHistory Random(RandomSource random)
    {
        List<TopicOperation> operations = [TopicHistories.Create()];
        List<long> moments = [.. Enumerable.Range(3, 40).Select(i => (long)i)];
        var remaining = new List<string>();
        long Moment()
        {
            int which = random.Below(moments.Count);
            long moment = moments[which];
            moments.RemoveAt(which);
            return moment;
        }

        void Add(TopicEffect effect, string value)
        {
            (long one, long other) = (Moment(), Moment());
            operations.Add(TopicHistories.Do(effect, value, Math.Min(one, other), Math.Max(one, other), hint: random.Below(4)));
        }

        int messages = 1 + random.Below(4);
        for (int i = 1; i <= messages; i++)
        {
            Add(TopicEffect.Published, "m" + i);
            if (random.Below(4) > 0)
            {
                Add(TopicEffect.Popped, "m" + i);
            }
            else
            {
                remaining.Insert(random.Below(remaining.Count + 1), "m" + i);
            }
        }

        for (int empty = random.Below(3); empty > 0; empty--)
        {
            Add(TopicEffect.SawEmpty, string.Empty);
        }

        return TopicHistories.Of([.. operations.OrderBy(operation => operation.BeginsAt)], remaining);
    }
}
