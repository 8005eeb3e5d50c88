using RaftMQ.Queues.Entries;
using RaftMQ.Replica.Capacity;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Server.Tests.Configuration;

/// <summary>The memory limits of a node fit into the memory of its machine or container.</summary>
public sealed class MemorySharesTests
{
    private const long Megabyte = 1024 * 1024;

    /// <summary>The memory that a process sees, from a container of 256 MiB upwards.</summary>
    public static TheoryData<long> Machines =>
    [
        128 * Megabyte, 192 * Megabyte, 256 * Megabyte, 384 * Megabyte, 1024 * Megabyte, 2048 * Megabyte, 64 * 1024 * Megabyte,
    ];

    [Theory]
    [MemberData(nameof(Machines))]
    public void The_memory_shares_leave_an_eighth_of_the_memory_free(long available)
    {
        long state = new Heap(available).DefaultBudgetBytes;
        long requests = MemoryShares.RequestBytesOf(available);
        long bodies = MemoryShares.BodyBytesOf(available);
        long connection = Math.Max(20 * 1024, 2 * MemoryShares.BufferBytesOf(available));
        long connections = connection * MemoryShares.ConnectionsOf(available);
        const long Program = 32 * Megabyte;
        long popped = MemoryShares.ReceivedBytesOf(available);

        // The node's own requests, those of other nodes, those on their way to other nodes, and the uncommitted end of the log
        // each have the same share.
        (state + bodies + popped + (4 * requests) + connections + Program).ShouldBeLessThanOrEqualTo(available - (available / 8));
    }

    [Theory]
    [InlineData(192, 24)]
    [InlineData(1_024, 128)]
    [InlineData(65_536, 512)]
    public void AMQP_connections_get_an_eighth_of_the_memory(long availableMegabytes, long megabytes) =>
        MemoryShares.AmqpBytesOf(availableMegabytes * Megabyte).ShouldBe(megabytes * Megabyte);

    [Fact]
    public void The_limits_reach_their_maximum_with_two_gibibytes_of_memory()
    {
        MemoryShares.RequestBytesOf(2048 * Megabyte).ShouldBe(64 * Megabyte);
        MemoryShares.BodyBytesOf(2048 * Megabyte).ShouldBe(128 * Megabyte);
        MemoryShares.ConnectionsOf(2048 * Megabyte).ShouldBe(4_096);
        MemoryShares.MessageBytesOf(1024 * Megabyte).ShouldBe(MessageContent.MaxBodyBytes);
        MemoryShares.MessageBytesOf(192 * Megabyte).ShouldBe((int)(3 * Megabyte));
    }
}
