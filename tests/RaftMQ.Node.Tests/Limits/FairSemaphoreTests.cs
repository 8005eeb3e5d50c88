using RaftMQ.Node.Limits;

namespace RaftMQ.Node.Tests.Limits;

public sealed class FairSemaphoreTests
{
    private static CancellationToken Limit => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_user_overtakes_the_waiting_requests_of_another()
    {
        var semaphore = new FairSemaphore(1, 1);
        await semaphore.EnterAsync("eve", Limit);
        Task second = semaphore.EnterAsync("eve", Limit);
        Task other = semaphore.EnterAsync("bob", Limit);

        semaphore.Leave("eve");

        (await Task.WhenAny(second, other)).ShouldBe(other);
        semaphore.Leave("bob");
        await second;
    }

    [Fact]
    public async Task One_user_leaves_permits_for_the_others()
    {
        var semaphore = new FairSemaphore(2, 1);
        await semaphore.EnterAsync("eve", Limit);

        semaphore.EnterAsync("eve", Limit).IsCompleted.ShouldBeFalse();
        semaphore.EnterAsync("bob", Limit).IsCompleted.ShouldBeTrue();
        semaphore.EnterAsync("ann", Limit).IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task A_request_that_is_cancelled_takes_no_place()
    {
        var semaphore = new FairSemaphore(1, 1);
        await semaphore.EnterAsync("eve", Limit);
        await Should.ThrowAsync<OperationCanceledException>(semaphore.EnterAsync("bob", new CancellationToken(canceled: true)));

        semaphore.Leave("eve");

        semaphore.EnterAsync("ann", Limit).IsCompleted.ShouldBeTrue();
    }
}
