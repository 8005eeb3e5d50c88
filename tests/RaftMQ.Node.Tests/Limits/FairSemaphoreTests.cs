using RaftMQ.Node.Limits;

namespace RaftMQ.Node.Tests.Limits;

public sealed class FairSemaphoreTests
{
    private static CancellationToken Limit => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_user_overtakes_the_waiting_requests_of_another()
    {
        var semaphore = new FairSemaphore(1, 1);
        IDisposable first = await semaphore.TakeAsync("eve", Limit);
        Task second = semaphore.TakeAsync("eve", Limit);
        Task<IDisposable> other = semaphore.TakeAsync("bob", Limit);

        first.Dispose();

        (await Task.WhenAny(second, other)).ShouldBe(other);
        (await other).Dispose();
        await second;
    }

    [Fact]
    public async Task One_user_leaves_permits_for_the_others()
    {
        var semaphore = new FairSemaphore(2, 1);
        await semaphore.TakeAsync("eve", Limit);

        semaphore.TakeAsync("eve", Limit).IsCompleted.ShouldBeFalse();
        semaphore.TakeAsync("bob", Limit).IsCompleted.ShouldBeTrue();
        semaphore.TakeAsync("ann", Limit).IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task A_request_that_is_cancelled_takes_no_place()
    {
        var semaphore = new FairSemaphore(1, 1);
        IDisposable first = await semaphore.TakeAsync("eve", Limit);
        await Should.ThrowAsync<OperationCanceledException>(semaphore.TakeAsync("bob", new CancellationToken(canceled: true)));

        first.Dispose();

        semaphore.TakeAsync("ann", Limit).IsCompleted.ShouldBeTrue();
    }
}
