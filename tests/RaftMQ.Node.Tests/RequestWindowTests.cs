using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node.Tests;

/// <summary>Publishes that stay in the window for long stop neither other clients nor other requests.</summary>
public sealed class RequestWindowTests
{
    private const int MaxRequests = 1_000;
    private const int MaxBytes = 1_000_000;

    private readonly RequestWindow _window = new(MaxRequests, MaxBytes);

    [Fact]
    public void One_connection_leaves_space_for_a_large_list_of_another_connection()
    {
        object slow = new();

        Enumerable.Range(0, 100).Count(_ => Enters(ListOf(0, slow, 10_000))).ShouldBe(39);

        Enters(ListOf(0, new object(), 40_000)).ShouldBeTrue();
    }

    [Fact]
    public void The_messages_of_pipelined_lists_are_limited()
    {
        object client = new();

        Enumerable.Range(0, 10).Count(_ => Enters(ListOf(0, client, 0, messages: 100))).ShouldBe(4);
    }

    [Fact]
    public void A_connection_with_nothing_in_flight_overtakes_with_one_small_list_at_a_time()
    {
        Fill(virtualHost: 0);
        PublishListRequest small = ListOf(0, new object(), 10);
        Enters(small).ShouldBeTrue();
        Task second = Enter(small);
        second.IsCompleted.ShouldBeFalse();

        _window.Leave(small);

        second.IsCompleted.ShouldBeTrue();
    }

    [Fact]
    public void Virtual_hosts_that_fill_their_shares_leave_space_for_the_largest_list_of_another_and_for_requests()
    {
        Fill(virtualHost: 0);
        Fill(virtualHost: 1);

        Enters(ListOf(2, new object(), 2 * MaxBytes)).ShouldBeTrue();
        (_window.TryEnter(0, 1_000), _window.TryEnter(virtualHost: null, 0)).ShouldBe((null, null));
    }

    [Fact]
    public void Small_lists_of_many_connections_leave_space_for_requests()
    {
        Enumerable.Range(0, MaxRequests).Count(_ => Enters(ListOf(0, new object(), 10))).ShouldBe(675);

        _window.TryEnter(0, 1_000).ShouldBeNull();
    }

    [Fact]
    public void A_list_waits_for_the_end_of_other_requests()
    {
        _window.TryEnter(0, MaxBytes).ShouldBeNull();
        Task entered = Enter(ListOf(0, new object(), 10));
        entered.IsCompleted.ShouldBeFalse();

        _window.Leave(0, MaxBytes);

        entered.IsCompleted.ShouldBeTrue();
    }

    [Fact]
    public void A_cancelled_list_takes_no_space_and_lets_the_next_one_enter()
    {
        PublishListRequest first = ListOf(0, new object(), 300_000);
        Enters(first).ShouldBeTrue();
        using var gone = new CancellationTokenSource();
        Task large = _window.EnterAsync(ListOf(0, new object(), 300_000), gone.Token).AsTask();
        PublishListRequest next = ListOf(0, new object(), 20_000);
        Task behind = Enter(next);
        behind.IsCompleted.ShouldBeFalse();

        gone.Cancel();

        (large.IsCanceled, behind.IsCompletedSuccessfully).ShouldBe((true, true));
        _window.EnterAsync(ListOf(0, new object(), 300_000), gone.Token).IsCanceled.ShouldBeTrue();
        _window.Leave(first);
        _window.Leave(next);
        _window.InFlight.ShouldBe((0, 0));
    }

    [Fact]
    public void A_cancelled_list_does_not_keep_other_connections_from_pipelining()
    {
        PublishListRequest first = ListOf(0, new object(), 300_000);
        Enters(first).ShouldBeTrue();
        using var gone = new CancellationTokenSource();
        Task large = _window.EnterAsync(ListOf(0, new object(), 300_000), gone.Token).AsTask();

        gone.Cancel();

        (large.IsCanceled, Enters(ListOf(0, first.Client.Connection!, 10))).ShouldBe((true, true));
    }

    /// <summary>Each client always has three lists to send, so nobody gets in only because the load ends.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Under_constant_load_each_client_advances_in_order_and_the_bound_holds(int seed)
    {
        var random = new Random(seed);
        int[] sizes = [10, 5_000, 30_000, 2 * MaxBytes];
        PublishListRequest[] lists = [.. Enumerable.Range(0, 20).Select(i => ListOf((uint)(i % 5), new object(), sizes[i % 4]))];
        Queue<Task>[] pending = [.. lists.Select(list => new Queue<Task>(Enumerable.Range(0, 3).Select(_ => Enter(list))))];
        int[] done = new int[lists.Length];

        for (int step = 0; step < 20_000; step++)
        {
            int[] inFlight = [.. Enumerable.Range(0, lists.Length).Where(i => pending[i].Peek().IsCompleted)];
            int next = inFlight[random.Next(inFlight.Length)];
            _window.Leave(lists[next]);
            _ = pending[next].Dequeue();
            pending[next].Enqueue(Enter(lists[next]));
            done[next]++;

            pending[next].SkipWhile(task => task.IsCompleted).Any(task => task.IsCompleted).ShouldBeFalse();
            _window.InFlight.Count.ShouldBe(pending.Sum(tasks => tasks.Count(task => task.IsCompleted)));
            _window.InFlight.Bytes.ShouldBeLessThan(MaxBytes);
        }

        done.Min().ShouldBeGreaterThan(10, string.Join(' ', done));
    }

    private static PublishListRequest ListOf(uint virtualHost, object connection, int bodyBytes, int messages = 1)
    {
        var list = new RequestList();
        for (int i = 0; i < messages; i++)
        {
            list.Add(new Publish(MessageContent.For(QueueName.Of("a"), new byte[bodyBytes])));
        }

        return QueueRequest.Of(list) with { Client = new RequestClient(virtualHost, connection) };
    }

    /// <summary>Many connections enter with one list each, and more of them wait.</summary>
    private void Fill(uint virtualHost) =>
        Enumerable.Range(0, 100).Count(_ => Enters(ListOf(virtualHost, new object(), 10_000))).ShouldBeInRange(1, 50);

    private Task Enter(PublishListRequest list) => _window.EnterAsync(list, CancellationToken.None).AsTask();

    private bool Enters(PublishListRequest list) => Enter(list).IsCompleted;
}
