using RaftMQ.Consensus;

namespace RaftMQ.Replica.Tests;

/// <summary>Log time on one node is a stopwatch. <see cref="ClockSyncTests"/> has the cluster.</summary>
public sealed class LogClockTests
{
    private readonly LogClock _clock = new();

    public LogClockTests()
    {
        _clock.Advance(0);
        _clock.Set(10_000);
    }

    [Fact]
    public void The_time_before_an_observed_timestamp_is_not_counted_twice()
    {
        _clock.Observe(new LogTime(18_000));
        _clock.Advance(4_000);
        _clock.Advance(4_010);

        _clock.Now.ShouldBe(new LogTime(18_010));
    }

    [Fact]
    public void An_old_entry_or_a_late_reading_never_turns_the_clock_back()
    {
        _clock.Advance(500);

        _clock.Observe(new LogTime(9_000));
        _clock.Advance(400);
        _clock.Advance(600);

        _clock.Now.ShouldBe(new LogTime(10_600));
    }

    [Fact]
    public void A_follower_that_is_ahead_takes_the_time_of_its_leader()
    {
        _clock.Follow(9_000);
        _clock.Advance(4_000);
        _clock.Advance(4_010);

        _clock.Now.ShouldBe(new LogTime(9_010));
    }
}
