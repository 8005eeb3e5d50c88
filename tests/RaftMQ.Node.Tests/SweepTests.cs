using Microsoft.Extensions.Time.Testing;

namespace RaftMQ.Node.Tests;

/// <summary>A check starts within <c>Advance</c>, and <c>DisposeAsync</c> waits for its end. So all counts are exact.</summary>
public sealed class SweepTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly CountingClock _clock = new();
    private readonly Sweep _sweep;

    public SweepTests() => _sweep = new Sweep(_clock);

    [Theory]
    [InlineData(999, 0)]
    [InlineData(1_025, 1)]
    [InlineData(60_000, 1)]
    public async Task A_deadline_is_never_early_and_at_most_one_resolution_late(int elapsedMs, int expectedRuns)
    {
        int runs = 0;
        _clock.Advance(TimeSpan.FromMilliseconds(7));
        Sweep.Check check = Create(() => runs++);
        check.Schedule(Second / 2);
        check.Schedule(Second);

        _clock.Advance(TimeSpan.FromMilliseconds(elapsedMs));
        await check.DisposeAsync();

        runs.ShouldBe(expectedRuns);
    }

    [Fact]
    public async Task A_pause_of_the_node_is_one_tick()
    {
        int runs = 0;
        Sweep.Check check = Create(() => runs++);
        check.Schedule(Second, Second);

        _clock.Advance(60 * Second);
        await check.DisposeAsync();

        runs.ShouldBe(1);
    }

    [Fact]
    public async Task A_slow_check_and_a_failing_check_do_not_stop_each_other()
    {
        using var release = new ManualResetEventSlim();
        int slowRuns = 0;
        int errors = 0;
        Sweep.Check slow = Create(() =>
        {
            Interlocked.Increment(ref slowRuns);
            release.Wait(TestContext.Current.CancellationToken);
        });
        await using Sweep.Check failing = _sweep.Create(() => throw new FormatException(), _ => errors++);
        slow.Schedule(Second, Second);
        failing.Schedule(Second, Second);

        await Eventually.TrueAsync(
            () =>
            {
                _clock.Advance(Second);
                return errors >= 3;
            },
            () => $"the failing check has run {errors} times");

        Task ended = slow.DisposeAsync().AsTask();
        ended.IsCompleted.ShouldBeFalse();
        release.Set();
        await ended;
        slowRuns.ShouldBe(1);
    }

    [Fact]
    public async Task Many_checks_share_one_timer_that_ends_with_the_last_check()
    {
        int[] runs = new int[100];
        Sweep.Check[] checks = [.. runs.Select((_, at) => Create(() => runs[at]++))];
        _clock.Timers.ShouldBeEmpty();
        Array.ForEach(checks, check => check.Schedule(Second, Second));
        checks.Where((_, at) => at % 3 == 0).ToList().ForEach(check => check.Dispose());
        checks[0].Schedule(Second);

        _clock.Advance(Second);
        await Task.WhenAll(checks.Select(check => check.DisposeAsync().AsTask()));

        runs.ShouldBe(runs.Select((_, at) => at % 3 == 0 ? 0 : 1));
        _clock.Timers.ShouldHaveSingleItem().Change(Second, Second).ShouldBeFalse("a disposed timer cannot be changed");
    }

    private Sweep.Check Create(Action run) => _sweep.Create(run, error => Assert.Fail($"{error}"));

    private sealed class CountingClock : FakeTimeProvider
    {
        public List<ITimer> Timers { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Timers.Add(base.CreateTimer(callback, state, dueTime, period));
            return Timers[^1];
        }
    }
}
