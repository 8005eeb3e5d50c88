namespace RaftMQ.Node.Tests;

/// <summary>A period ends by the clock, and never continues afterwards.</summary>
public sealed class ServingPeriodTests
{
    private const long HourMs = 3_600_000;

    [Fact]
    public void A_confirmation_after_the_end_begins_a_new_period_even_if_no_timer_has_fired()
    {
        long nowMs = ReplicaHost.MonotonicMs();
        ServingPeriod first = new ServingPeriod().Continue(nowMs + HourMs);
        first.Continue(nowMs + (2 * HourMs)).ShouldBeSameAs(first);
        first.HasEnded.ShouldBeFalse();

        ServingPeriod second = first.Continue(nowMs).Continue(nowMs + HourMs);

        (first.HasEnded, first.Next.IsCompleted, second.HasEnded).ShouldBe((true, true, false));
    }

    [Fact]
    public async Task A_period_ends_although_nobody_asks()
    {
        ServingPeriod period = new ServingPeriod().Continue(ReplicaHost.MonotonicMs() + 10);

        await TestCluster.EventuallyAsync(() => period.Ended.IsCancellationRequested);
    }
}
