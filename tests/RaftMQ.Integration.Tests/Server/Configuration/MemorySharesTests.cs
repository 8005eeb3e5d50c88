using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Capacity;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Integration.Tests.Server.Configuration;

/// <summary>The memory limits of a node fit into the memory of its machine or container.</summary>
public sealed class MemorySharesTests
{
    private const long Megabyte = 1024 * 1024;

    /// <summary>The memory that a process sees, from a container of 256 MiB upwards.</summary>
    public static TheoryData<long> Machines =>
    [
        128 * Megabyte, 192 * Megabyte, 256 * Megabyte, 384 * Megabyte, 1024 * Megabyte, 2048 * Megabyte,
        8 * 1024 * Megabyte, 64 * 1024 * Megabyte,
    ];

    [Theory]
    [MemberData(nameof(Machines))]
    public void The_memory_shares_leave_an_eighth_of_the_memory_free(long available)
    {
        long state = new Heap(available).DefaultBudgetBytes;
        long requests = MemoryShares.RequestBytesOf(available);
        long clients = MemoryShares.ClientBytesOf(available);
        long connections = Math.Max(
            20L * 1024 * MemoryShares.ConnectionsOf(available),
            2L * MemoryShares.BufferBytesOf(available) * Math.Min(4_096, MemoryShares.ConnectionsOf(available)));
        const long Program = 32 * Megabyte;

        // The node's own requests, those of other nodes, those on their way to other nodes, and the uncommitted end of the log
        // each have the same share. The uncommitted entries count towards the tail.
        long log = Math.Max(requests, MemoryShares.TailBytesOf(available));
        (state + clients + (3 * requests) + log + connections + Program)
            .ShouldBeLessThanOrEqualTo(available - (available / 8));
    }

    [Theory]
    [InlineData(192, 24)]
    [InlineData(1_024, 128)]
    [InlineData(65_536, 8_192)]
    public void Clients_get_an_eighth_of_the_memory(long availableMegabytes, long megabytes) =>
        MemoryShares.ClientBytesOf(availableMegabytes * Megabyte).ShouldBe(megabytes * Megabyte);

    [Theory]
    [InlineData(192, 8, 4_000_000, 1_228)]
    [InlineData(1_000, 31, 4_000_000, 6_400)]
    [InlineData(4_096, 128, 8_000_000, 26_214)]
    [InlineData(8_192, 256, 16_000_000, 52_428)]
    [InlineData(131_072, 512, 64_000_000, 65_536)]
    public void The_tail_the_keys_and_the_connections_grow_with_memory(long megabytes, long tail, int keys, int connections)
    {
        long available = megabytes * Megabyte;

        (MemoryShares.TailBytesOf(available) / Megabyte, MemoryShares.KeysOf(available), MemoryShares.ConnectionsOf(available))
            .ShouldBe((tail, keys, connections));
    }

    [Theory]
    [InlineData(1_024, 4_096)]
    [InlineData(65_536, 32_480)]
    public void More_memory_adds_only_connections_that_fit_the_limit_of_open_files(int openFiles, int connections) =>
        MemoryShares.ConnectionsOf(64 * 1024 * Megabyte, openFiles).ShouldBe(connections);

    [Fact]
    public void Most_limits_reach_their_maximum_with_two_gibibytes_of_memory()
    {
        MemoryShares.RequestBytesOf(2048 * Megabyte).ShouldBe(64 * Megabyte);
        MemoryShares.ClientBytesOf(2048 * Megabyte).ShouldBe(256 * Megabyte);
        MemoryShares.MessageBytesOf(768 * Megabyte).ShouldBe(MessageContent.MaxBodyBytes);
        MemoryShares.MessageBytesOf(192 * Megabyte).ShouldBe((int)(4 * Megabyte));
    }

    [Fact]
    public void One_user_gets_15000_MQTT_connections_in_a_container_with_2_GiB()
    {
        long ofVirtualHost = SharedLimit.ShareOf(MemoryShares.ConnectionsWithDevicesOf(1_536 * Megabyte, 65_536), 0);

        SharedLimit.ShareOf(ofVirtualHost, 0).ShouldBeGreaterThanOrEqualTo(15_000);
    }
}
