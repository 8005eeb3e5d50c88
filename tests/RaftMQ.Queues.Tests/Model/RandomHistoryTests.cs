using System.Collections.Concurrent;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>Random histories: the engine does what the model does.</summary>
public sealed class RandomHistoryTests
{
    private const int MaxFailures = 20;

    [Fact]
    public void The_engine_does_what_the_model_does() => Compare(Effort.Of(quick: 20, gate: 60, full: 1_000));

    [Fact(Explicit = true)]
    public void The_engine_does_what_the_model_does_in_a_hundred_thousand_histories() => Compare(100_000);

    /// <summary>One entry of these histories changes a value and changes it back.</summary>
    [Theory]
    [InlineData(6_507)]
    [InlineData(30_857)]
    public void The_invariants_hold_from_request_to_request(int seed)
    {
        var run = new HistoryCheck(seed);

        run.Run(new Reached());

        run.Difference.ShouldBeNull();
    }

    [Theory]
    [InlineData(3_603)]
    [InlineData(4_083)]
    public void A_deleted_queue_fetches_no_waiting_message(int seed)
    {
        var run = new HistoryCheck(seed);

        run.Run(new Reached());

        run.Difference.ShouldBeNull();
    }

    /// <summary>An empty routing key; and a shared subscription whose only member belongs to a deleted user.</summary>
    [Theory]
    [InlineData(1_000_157)]
    [InlineData(1_000_168)]
    public void The_recipients_are_those_of_the_rules(int seed)
    {
        var run = new HistoryCheck(seed);

        run.Run(new Reached());

        run.Difference.ShouldBeNull();
    }

    [Fact]
    public void A_restore_puts_no_forgotten_gap_into_a_stream()
    {
        var run = new HistoryCheck(2_000_342);

        run.Run(new Reached());

        run.Difference.ShouldBeNull();
    }

    /// <summary>Fails with the shortest history of the first seeds that show a difference.</summary>
    private static void Compare(int count)
    {
        var reached = new Reached();
        var failures = new ConcurrentBag<(int Seed, HistoryCheck Run)>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount };
        Parallel.For(0, 2 * count, options, (number, loop) =>
        {
            int first = number % 2 == 0 ? RandomHistory.FirstSeedWithMqtt : RandomHistory.FirstSeedWithUndo;
            int seed = number < count ? number : first + ((number - count) / 2);
            var run = new HistoryCheck(seed);
            run.Run(reached);
            if (run.Difference is not null)
            {
                run.Shorten();
                failures.Add((seed, run));
                if (failures.Count >= MaxFailures)
                {
                    loop.Stop();
                }
            }
        });
        if (!failures.IsEmpty)
        {
            (int seed, HistoryCheck run) = failures.MinBy(failure => failure.Run.Requests);
            string steps = string.Join('\n', run.Steps);
            string seeds = string.Join(", ", failures.Select(failure => failure.Seed));
            Assert.Fail($"These seeds differ: {seeds}. The shortest history is that of {seed}:\n{steps}\n{run.Difference}");
        }

        // Only the full run reaches the rarest rules.
        reached.Missing().Where(_ => count >= 1_000).ShouldBeEmpty(
            "the histories reach each rule; generate a new operation in RandomRequests.cs, and add it to ModelEngine.Do");
        reached.Counts.GetValueOrDefault(Reached.KeyCollision).ShouldBeLessThan(3 + (count / 2_000));
    }
}
