using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Runs;

namespace RaftMQ.Simulator.Tests.Runs;

public sealed class RunnerTests
{
    [Fact]
    public void The_results_do_not_depend_on_the_number_of_workers()
    {
        Figures alone = Made(workers: 1);
        Figures together = Made(workers: 4);

        together.TraceHash.ShouldBe(alone.TraceHash);
        together.Times.ShouldBe(alone.Times);
        together.SeedsThatReached.ShouldBe(alone.SeedsThatReached);
        together.Failures.Select(failure => failure.Options.Seed)
            .ShouldBe(alone.Failures.Select(failure => failure.Options.Seed));
        (together with { Times = [], SeedsThatReached = [], Failures = [] })
            .ShouldBe(alone with { Times = [], SeedsThatReached = [], Failures = [] });
    }

    [Fact]
    public void All_workers_run_at_the_same_time()
    {
        using var bothAreThere = new Barrier(2);

        (int exitCode, _, _) = Session.Run(
            options =>
                { bothAreThere.SignalAndWait(TestContext.Current.CancellationToken); return StubSimulations.Passing(options); },
                "--seeds 1..10 --workers 2");

        exitCode.ShouldBe(0);
    }

    [Fact]
    public void A_request_to_stop_prints_the_results_so_far()
    {
        Session? session = null;
        session = new Session(options =>
        {
            if (options.Seed == 3)
            {
                session!.Stop.Ask();
            }

            return StubSimulations.Passing(options);
        });

        using (session)
        {
            session.Run("--seeds 1..50 --workers 1 --double 2").ShouldBe(130);
            session.Output.ShouldContain("3   of 50, interrupted");
            session.Output.ShouldNotContain("repeated in a second process");
        }
    }

    [Fact]
    public void Two_signals_at_almost_the_same_time_count_as_one_request()
    {
        using var stop = new StopRequest();

        stop.Ask().ShouldBeTrue();
        stop.Ask().ShouldBeTrue("timeout(1) signals a process and then its group");
    }

    [Fact]
    public void A_run_that_hangs_does_not_block_a_request_to_stop()
    {
        using var never = new ManualResetEventSlim();
        Session? session = null;
        session = new Session(options =>
        {
            session!.Stop.Ask();
            never.Wait();
            return StubSimulations.Passing(options);
        });

        using (session)
        {
            session.Run("--seeds 7..50 --workers 1").ShouldBe(130);
            session.Output.ShouldMatch("seed 7 had not ended after [0-9]+ s and is not counted");
            never.Set();
        }
    }

    [Fact]
    public void Equal_results_of_two_processes_are_reported()
    {
        (int exitCode, string output, _) =
            Session.Run(StubSimulations.Passing, "--seeds 1..10 --events 300 --without Loss --double 5");

        exitCode.ShouldBe(0);
        output.ShouldContain("5   0 of them differ");
    }

    [Fact]
    public void Different_counts_in_two_processes_are_a_failure()
    {
        using var session = new Session(StubSimulations.Passing);
        session.Elsewhere = arguments =>
        {
            (_, string output, _) = Session.Run(options => StubSimulations.Passing(options) with
            {
                Checks = options.Seed == 2 ? 1 : StubSimulations.Passing(options).Checks,
            }, string.Join(' ', arguments));
            return output.Split('\n');
        };

        session.Run("--seeds 1..3 --double 3").ShouldBe(1);

        session.Output.ShouldContain("3   1 of them differ");
        session.Output.ShouldContain("NOT DETERMINISTIC  seed 2: ");
    }

    [Fact]
    public void Different_traces_in_two_processes_are_a_failure()
    {
        using var session = new Session(StubSimulations.Passing) { Elsewhere = _ => ["1 0000000000000001"] };

        session.Run("--seeds 1..2 --double 2").ShouldBe(1);

        session.Output.ShouldContain("NOT DETERMINISTIC  seed 1: this process has \"1 ");
        session.Output.ShouldContain("the second one \"nothing\"");
    }

    private static Figures Made(int workers)
    {
        SimulationOptions[] plan =
            [.. Enumerable.Range(1, 200).Select(seed => new SimulationOptions { Seed = (ulong)seed, Events = 1_000 + seed })];
        var runner = new Runner(
            options => options.Seed % 3 == 0 ? StubSimulations.Failing(options) : StubSimulations.Passing(options), plan)
        { Workers = workers };
        runner.Run(_ => { }, TestContext.Current.CancellationToken);
        return runner.Totals.Figures;
    }
}
