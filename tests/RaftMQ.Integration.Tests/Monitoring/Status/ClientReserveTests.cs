using RaftMQ.Monitoring;
using RaftMQ.Monitoring.Status;

namespace RaftMQ.Integration.Tests.Monitoring.Status;

/// <summary>Node 1 of three has 100 connections, and is about to stop.</summary>
public sealed class ClientReserveTests
{
    private static readonly NodeFacts Node = new(
        Cluster: null!, "follower", IsCurrent: true, AcceptsPublishes: true, Gauges: default!, MemoryBudgetBytes: null,
        Process: default!, Connections: 100, Version: "", CertificateDaysLeft: null);

    [Theory]
    [InlineData(60L, 40L, null)]
    [InlineData(60L, 39L, "connection-reserve")]
    [InlineData(0L, null, null)]
    public void The_other_nodes_together_need_room_for_its_connections(long? second, long? third, string? harm) =>
        HarmWith(Node with { ConnectionRoom = second }, Node with { ConnectionRoom = third }).ShouldBe(harm);

    [Fact]
    public void The_room_of_a_node_does_not_count_if_clients_would_refuse_its_certificate() =>
        HarmWith(Node with { ConnectionRoom = 99 }, Node with { ConnectionRoom = 1_000, LacksNameInCertificate = true })
            .ShouldBe("connection-reserve");

    [Theory]
    [InlineData(2, 199, null)]
    [InlineData(2, 200, "slow-disk")]
    [InlineData(100, 400, null)]
    public void A_disk_must_not_become_the_one_for_which_all_confirms_wait_much_longer(int secondMs, int thirdMs, string? harm) =>
        HarmWith(Node with { SyncMs = secondMs }, Node with { SyncMs = thirdMs }).ShouldBe(harm);

    private static string? HarmWith(NodeFacts second, NodeFacts third)
    {
        Dictionary<uint, NodeFacts> voters = new() { [1] = Node, [2] = second, [3] = third };
        return new ClientReserve(voters, majority: 2).HarmOfLosing(1)?.Code;
    }
}
