namespace RaftMQ.Broker.Tests;

public sealed class TurnsTests
{
    private static CancellationToken Limit => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_user_overtakes_the_waiting_requests_of_another()
    {
        var turns = new Turns(1, 1);
        await turns.EnterAsync("eve", Limit);
        Task second = turns.EnterAsync("eve", Limit);
        Task other = turns.EnterAsync("bob", Limit);

        turns.Leave("eve");

        (await Task.WhenAny(second, other)).ShouldBe(other);
        turns.Leave("bob");
        await second;
    }

    [Fact]
    public async Task One_user_leaves_places_for_the_others()
    {
        var turns = new Turns(2, 1);
        await turns.EnterAsync("eve", Limit);

        turns.EnterAsync("eve", Limit).IsCompleted.ShouldBeFalse();
        turns.EnterAsync("bob", Limit).IsCompleted.ShouldBeTrue();
        turns.EnterAsync("ann", Limit).IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task A_request_that_is_cancelled_takes_no_place()
    {
        var turns = new Turns(1, 1);
        await turns.EnterAsync("eve", Limit);
        await Should.ThrowAsync<OperationCanceledException>(turns.EnterAsync("bob", new CancellationToken(canceled: true)));

        turns.Leave("eve");

        turns.EnterAsync("ann", Limit).IsCompleted.ShouldBeTrue();
    }
}
