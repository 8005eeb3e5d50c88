namespace RaftMQ.Node.Tests;

public sealed class MomentTimerTests
{
    private readonly MomentTimer _timer = new(startMs: 0);
    private long _nowMs;

    [Fact]
    public void An_idle_thread_sleeps_once_a_second_and_misses_no_moment()
    {
        RunWithoutWork(moments: 20).ShouldBe(20);
        RunWithoutWork(moments: 200).ShouldBe(10);

        _nowMs.ShouldBe(220 * MomentTimer.MomentMs);
    }

    [Fact]
    public void An_idle_thread_also_sleeps_if_its_disk_is_slow()
    {
        RunWithoutWork(moments: 20);

        RunWithoutWork(moments: 200, msPerMoment: 60).ShouldBe(10);
    }

    [Fact]
    public void Work_ends_the_long_sleeps()
    {
        RunWithoutWork(moments: 40);

        _timer.Update(_nowMs + 1, hasWork: true).ShouldBeFalse();

        (_timer.IsIdle, _timer.WaitMs).ShouldBe((false, MomentTimer.MomentMs));
    }

    /// <returns>How often the thread has slept.</returns>
    private int RunWithoutWork(int moments, int msPerMoment = 0)
    {
        int sleeps = 0;
        for (int i = 0; i < moments; i++)
        {
            sleeps += _timer.WaitMs > 0 ? 1 : 0;
            _nowMs += _timer.WaitMs;
            _timer.Update(_nowMs, hasWork: false).ShouldBeTrue();
            _nowMs += msPerMoment;
        }

        return sleeps;
    }
}
