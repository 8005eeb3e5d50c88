using RaftMQ.Amqp.Connections;
using RaftMQ.Amqp.Wire;

namespace RaftMQ.Amqp.Tests.Connections;

/// <summary>The limit is 1,000 bytes, so a virtual host that is alone has a share of 900.</summary>
public sealed class ClientMemoryTests
{
    private const long LongAgo = 1;

    private readonly ClientMemory _memory = new(1_000, freeBytes: 0, TimeProvider.System);

    [Fact]
    public void The_largest_connection_is_evicted_and_not_the_one_that_came_last()
    {
        ClientMemory.Account large = Open(1, 600), medium = Open(1, 290), last = Open(1, 20);

        (large.IsEvicted, medium.IsEvicted, last.IsEvicted).ShouldBe((true, false, false));
    }

    [Fact]
    public void A_virtual_host_that_uses_little_is_not_evicted_for_one_that_uses_much()
    {
        ClientMemory.Account[] many = [.. Enumerable.Range(0, 9).Select(_ => Open(1, 100))];

        Open(2, 150).IsEvicted.ShouldBeFalse();

        many.Count(account => account.IsEvicted).ShouldBe(1);
    }

    [Fact]
    public void Stalled_connections_that_have_most_of_the_memory_make_room_for_a_larger_publisher()
    {
        ClientMemory.Account[] stalled = [.. Enumerable.Range(0, 8).Select(_ => Open(1, 100))];
        Array.ForEach(stalled, account => account.PartialFrameSince = LongAgo);

        Open(1, 0).Reserve(250, 0);

        stalled.Count(account => account.IsEvicted).ShouldBe(2);
    }

    [Fact]
    public void A_slow_consumer_stays_when_publishers_fill_the_share()
    {
        ClientMemory.Account slow = Open(1, 30);
        slow.BlockedSince = LongAgo;
        Open(1, 0).Reserve(870, 0);

        Should.Throw<AmqpException>(() => Open(1, 0).Reserve(10, 0)).Code.ShouldBe(ReplyCode.ResourceError);
        slow.Add(10);

        slow.IsEvicted.ShouldBeFalse();
    }

    [Fact]
    public void A_lease_waits_for_its_own_virtual_host_only()
    {
        ClientMemory.Account holder = Open(1, 0);
        holder.TryLease(400).ShouldBeTrue();
        Task waiting = Open(1, 0).LeaseAsync(400);

        (waiting.IsCompleted, holder.IsScarce).ShouldBe((false, true));
        Open(2, 0).LeaseAsync(400).IsCompleted.ShouldBeTrue();

        holder.Dispose();
        waiting.IsCompleted.ShouldBeTrue();
        _memory.UsedBytes.ShouldBe(800);
    }

    private ClientMemory.Account Open(uint virtualHost, long bytes)
    {
        var account = new ClientMemory.Account(_memory, () => { });
        account.Open(virtualHost);
        account.Add(bytes);
        return account;
    }
}
