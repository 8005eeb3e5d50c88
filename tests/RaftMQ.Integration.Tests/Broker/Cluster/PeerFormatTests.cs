using System.Text;
using System.Text.Json;
using RaftMQ.Broker.Cluster;
using RaftMQ.Consensus;
using RaftMQ.Monitoring;
using RaftMQ.Monitoring.Clients;
using RaftMQ.Monitoring.Status;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Cluster;

/// <summary>
/// What nodes of cluster version 1 send each other. Do not change these texts. If a test fails because of a new field, give that
/// field a default value.
/// </summary>
public sealed class PeerFormatTests
{
    private const string Facts = """
        {
           "cluster":{"cluster":"0123456789abcdef0123456789abcdef","node":1,"clusterVersion":1,"leader":1,"term":3,
           "commitIndex":50,
             "electionTimeoutMs":300,"joint":false,"committed":true,"waitingFor":null,"problem":null,"lostFolders":null,
             "members":[{"node":2,"client":"b:1","peer":"b:2","suffrage":"voter","replaces":null,"matchIndex":47,
               "newestClusterVersion":1,"snapshotBytes":null,"silentMs":null,"acceptsPublishes":true,"olderCopy":false}]},
           "role":"leader","isCurrent":true,"acceptsPublishes":true,
           "gauges":{"queues":1,"bytes":2,"requestKeys":3,"uncommittedEntries":4,"uncommittedBytes":5,"memoryBytes":6,
             "folderBytes":7,"freeBytes":8},
           "memoryBudgetBytes":9,"process":{"pid":10},"connections":1,"version":"0.1.0","certificateDaysLeft":null}
        """;

    private const string Page = """
        {"connections":[{"node":1,"name":"a:9 -> a:5672","virtualHost":"/","user":"guest","mechanism":"PLAIN","isEncrypted":false,
           "host":"a","port":5672,"peerHost":"a","peerPort":9,"connectedMs":0,"heartbeatSeconds":60,"maxFrameBytes":4096,
           "channelCount":1,"properties":"","channels":[],"session":5,"firstChannels":[1],"consumers":2,"unsettled":3}],
         "next":null,"bytes":800,"total":1}
        """;

    [Theory]
    [InlineData("facts {}", "process")]
    [InlineData("""clients {"query":{"depth":0,"search":"bill","limit":100},"from":null}""", "total")]
    [InlineData("totals [0]", "churn")]
    [InlineData("""count {"key":{"resource":1,"virtualHost":0,"user":"anna"}}""", "use")]
    [InlineData("""reply-address {"routingKey":"amq.rabbitmq.reply-to.1.AB"}""", "exists")]
    [InlineData("""close {"id":"1-5-0","reason":"enough","channel":2}""", "isClosed")]
    [InlineData("""change {"kind":"replace","node":4,"client":"d:1","peer":"d:2","replaces":3}""", "outcome")]
    public async Task The_requests_of_version_1_are_understood(string request, string fieldOfReply)
    {
        await using Service service = await Service.StartAsync();

        byte[] reply = await service.Broker.Peers.RespondAsync(Encoding.UTF8.GetBytes(request));

        JsonElement.Parse(reply).TryGetProperty(fieldOfReply, out _).ShouldBeTrue();
        service.Node.Changes.ShouldBe(fieldOfReply != "outcome" ? []
            : [new MemberReplacement(new NodeId(3), new Member(new NodeId(4), 0, "d:2", "d:1"))]);
    }

    [Theory]
    [InlineData("""change {"kind":"standby","node":4,"client":"d:1","peer":"d:2"}""", "add standby 4")]
    [InlineData("""change {"kind":"promote","node":4,"replaces":3}""", "promote standby 4 to replace node 3")]
    public async Task The_changes_of_a_standby_are_understood(string request, string change)
    {
        await using Service service = await Service.StartAsync();

        await service.Broker.Peers.RespondAsync(Encoding.UTF8.GetBytes(request));

        service.Node.Changes.ShouldHaveSingleItem().ToString().ShouldBe(change);
    }

    [Fact]
    public void The_replies_of_version_1_are_understood()
    {
        NodeFacts facts = JsonSerializer.Deserialize(Facts, MonitoringJson.Default.NodeFacts)!;
        ClientPage page = JsonSerializer.Deserialize(Page, MonitoringJson.Default.ClientPage)!;

        (facts.Cluster.Members[0].MatchIndex, facts.Gauges.FreeBytes, facts.Process.Pid).ShouldBe((47ul, 8L, 10));
        (page.Connections[0].ToReport().Id, page.Connections[0].Unsettled).ShouldBe(("1-5-0", 3));
        JsonSerializer.Deserialize("""{"outcome":2,"why":null}""", PeerJson.Default.ChangeVerdict)!.Outcome
            .ShouldBe(ChangeOutcome.Busy);
    }
}
