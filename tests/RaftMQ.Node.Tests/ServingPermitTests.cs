namespace RaftMQ.Node.Tests;

/// <summary>A permit ends by the clock, and never continues afterwards.</summary>
public sealed class ServingPermitTests
{
    private const long HourMs = 3_600_000;

    [Fact]
    public void A_confirmation_after_the_end_begins_a_new_permit_even_if_no_timer_has_fired()
    {
        long nowMs = TimeProvider.System.NowMs();
        ServingPermit first = new ServingPermit(TimeProvider.System).Continue(nowMs + HourMs);
        first.Continue(nowMs + (2 * HourMs)).ShouldBeSameAs(first);
        first.HasEnded.ShouldBeFalse();

        ServingPermit second = first.Continue(nowMs).Continue(nowMs + HourMs);

        (first.HasEnded, first.Next.IsCompleted, second.HasEnded).ShouldBe((true, true, false));
    }

    [Fact]
    public async Task A_permit_ends_although_nobody_asks()
    {
        ServingPermit permit = new ServingPermit(TimeProvider.System).Continue(TimeProvider.System.NowMs() + 10);

        await NodeCluster.EventuallyAsync(() => permit.Ended.IsCancellationRequested);
    }
}
