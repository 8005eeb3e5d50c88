namespace RaftMQ.Node.Tests;

/// <summary>A period ends by the clock, and never continues afterwards.</summary>
public sealed class ConnectionLeaseTests
{
    private const long HourMs = 3_600_000;

    [Fact]
    public void A_confirmation_after_the_end_begins_a_new_period_even_if_no_timer_has_fired()
    {
        long nowMs = TimeProvider.System.NowMs();
        ConnectionLease first = new ConnectionLease(TimeProvider.System).Continue(nowMs + HourMs);
        first.Continue(nowMs + (2 * HourMs)).ShouldBeSameAs(first);
        first.HasEnded.ShouldBeFalse();

        ConnectionLease second = first.Continue(nowMs).Continue(nowMs + HourMs);

        (first.HasEnded, first.Next.IsCompleted, second.HasEnded).ShouldBe((true, true, false));
    }

    [Fact]
    public async Task A_period_ends_although_nobody_asks()
    {
        ConnectionLease period = new ConnectionLease(TimeProvider.System).Continue(TimeProvider.System.NowMs() + 10);

        await NodeCluster.EventuallyAsync(() => period.Ended.IsCancellationRequested);
    }
}
