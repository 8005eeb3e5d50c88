using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Tests;

/// <summary>Dates of log times, after the wall clocks have changed.</summary>
public sealed class LogCalendarTests
{
    private readonly TestEngine _engine = new();

    private LogCalendar Calendar => _engine.Engine.Calendar;

    [Theory]
    [InlineData(99_000, 99_000)]
    [InlineData(105_000, 100_000)]
    [InlineData(150_000, 140_000)]
    [InlineData(195_000, 185_000)]
    [InlineData(500_000, 520_000)]
    public void A_skipped_date_finds_the_jump_and_a_repeated_date_finds_the_earlier_time(long dateMs, long logTimeMs)
    {
        Step(fromMs: 100_000, offsetMs: 10_000);
        Step(fromMs: 200_000, offsetMs: -20_000);

        Calendar.LogTimeOf(dateMs).ShouldBe(logTimeMs);
    }

    [Fact]
    public void A_step_changes_only_later_dates_and_a_reverted_step_changes_none()
    {
        Step(fromMs: 100_000, offsetMs: 10_000);
        (Calendar.DateOf(99_999), Calendar.DateOf(100_000)).ShouldBe((99_999, 110_000));

        Step(fromMs: 200_000, offsetMs: 3);
        Calendar.DateOf(150_000).ShouldBe(150_000);
    }

    [Fact]
    public void Many_small_steps_do_not_push_out_a_large_step()
    {
        Step(fromMs: 1_000, offsetMs: 5_000_000);
        for (int i = 1; i <= 100; i++)
        {
            Step(fromMs: 1_000 + (1_000 * i), offsetMs: 5_000_000 + (600 * i));
        }

        (Calendar.DateOf(500), Calendar.DateOf(1_500), Calendar.DateOf(200_000)).ShouldBe((500, 5_001_500, 5_260_000));
    }

    private void Step(long fromMs, long offsetMs) =>
        _engine.Apply(BatchWriter.Alone(new AdvanceTime { Step = new ClockStep(fromMs, offsetMs) }));
}
