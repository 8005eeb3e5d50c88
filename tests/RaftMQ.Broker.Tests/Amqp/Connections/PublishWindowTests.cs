using RaftMQ.Broker.Publishing;

namespace RaftMQ.Amqp.Tests.Connections;

/// <summary>A connection whose messages stay in the window for long does not stop the others.</summary>
public sealed class PublishWindowTests
{
    private readonly PublishWindow _window = new(maxCount: 10, maxBytes: 800);
    private readonly object _slow = new();

    public PublishWindowTests()
    {
        Enter(_slow, virtualHost: 0, count: 10, bytes: 10).IsCompleted.ShouldBeTrue();
        Enter(_slow, virtualHost: 0, count: 10, bytes: 10).IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task A_connection_with_nothing_in_flight_overtakes_with_one_list_at_a_time()
    {
        object calm = new();
        Enter(calm, 0, 1, 10).IsCompleted.ShouldBeTrue();
        Task second = Enter(calm, 0, 2, 20);
        second.IsCompleted.ShouldBeFalse();

        _window.Leave(new(0, calm), 1, 10);

        await second.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);
    }

    [Fact]
    public void The_connections_of_one_virtual_host_do_not_take_the_whole_reserve()
    {
        Enumerable.Range(0, 10).Count(_ => Enter(new object(), 0, 1, 50).IsCompleted).ShouldBe(2);

        Enter(new object(), 1, 1, 50).IsCompleted.ShouldBeTrue();
    }

    [Fact]
    public async Task A_connection_that_found_the_reserve_full_overtakes_when_it_is_free()
    {
        object first = new();
        Enter(first, 1, 1, 200).IsCompleted.ShouldBeTrue();
        Task second = Enter(new object(), 1, 1, 200);
        second.IsCompleted.ShouldBeFalse();

        _window.Leave(new(1, first), 1, 200);

        await second.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);
    }

    [Fact]
    public void A_message_that_is_larger_than_the_reserve_leaves_it_to_others()
    {
        Enter(new object(), 0, 1, 401).IsCompleted.ShouldBeFalse();

        Enter(new object(), 1, 1, 50).IsCompleted.ShouldBeTrue();
    }

    private Task Enter(object connection, uint virtualHost, int count, int bytes) =>
        _window.EnterAsync(new(virtualHost, connection), count, bytes).AsTask();
}
