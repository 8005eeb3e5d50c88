using System.Net;
using RaftMQ.Consensus;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Hosting;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Server.Hosting;

/// <summary>The plan of a joining node whose own address changes while it starts.</summary>
public sealed class NodePlanTests
{
    [Fact]
    public void New_listen_addresses_keep_the_peers_that_the_cluster_has_named()
    {
        NodePlan joined = PlanOf("10.0.0.1", new() { [new NodeId(2)] = "mq2:7000" });

        NodePlan plan = joined.ListeningAs(PlanOf("10.0.0.9", []));

        plan.Ports().Select(port => port.Address).ShouldBe(["10.0.0.9", "10.0.0.9"]);
        plan.Peers.Peers.Values.ShouldBe(["mq2:7000"]);
    }

    private static NodePlan PlanOf(string address, Dictionary<NodeId, string> peers) => new()
    {
        Node = new() { Node = new NodeId(1), Members = [] },
        Listeners = [new Listener(ListenerKind.Client, IPEndPoint.Parse($"{address}:8080"))],
        Peers = new() { Listen = IPEndPoint.Parse($"{address}:7000"), Peers = peers },
        DataFolder = "data",
    };
}
