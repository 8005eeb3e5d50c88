namespace RaftMQ.Node.Tests;

public sealed class BackgroundTimerTests
{
    private readonly BackgroundTimer _timer = new(startMs: 0);
    private long _nowMs;

    [Fact]
    public void An_idle_thread_sleeps_once_a_second_and_misses_no_tick()
    {
        RunWithoutWork(ticks: 20).ShouldBe(20);
        RunWithoutWork(ticks: 200).ShouldBe(10);

        _nowMs.ShouldBe(220 * BackgroundTimer.TickMs);
    }

    [Fact]
    public void An_idle_thread_also_sleeps_if_its_disk_is_slow()
    {
        RunWithoutWork(ticks: 20);

        RunWithoutWork(ticks: 200, msPerTick: 60).ShouldBe(10);
    }

    [Fact]
    public void Work_ends_the_long_sleeps()
    {
        RunWithoutWork(ticks: 40);

        _timer.Update(_nowMs + 1, hasWork: true).ShouldBeFalse();

        (_timer.IsIdle, _timer.WaitMs).ShouldBe((false, BackgroundTimer.TickMs));
    }

    /// <returns>How often the thread has slept.</returns>
    private int RunWithoutWork(int ticks, int msPerTick = 0)
    {
        int sleeps = 0;
        for (int i = 0; i < ticks; i++)
        {
            sleeps += _timer.WaitMs > 0 ? 1 : 0;
            _nowMs += _timer.WaitMs;
            _timer.Update(_nowMs, hasWork: false).ShouldBeTrue();
            _nowMs += msPerTick;
        }

        return sleeps;
    }
}
