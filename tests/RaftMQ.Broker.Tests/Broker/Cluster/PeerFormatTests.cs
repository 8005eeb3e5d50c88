using System.Text.Json;
using RaftMQ.Broker.Cluster;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker.Tests.Cluster;

/// <summary>
/// What nodes of cluster version 1 send each other. Do not change these texts. If a test fails because of a new field, give that
/// field a default value.
/// </summary>
public sealed class PeerFormatTests
{
    private const string Question = """
        {"facts":true,"connections":{"text":"bill","limit":100},"close":{"id":"1-5-0","reason":"enough","channel":2},
         "change":{"kind":"replace","node":4,"client":"d:1","peer":"d:2","replaces":3}}
        """;

    private const string Response = """
        {"facts":{
           "cluster":{"cluster":"0123456789abcdef0123456789abcdef","node":1,"clusterVersion":1,"leader":1,"term":3,
           "commitIndex":50,
             "electionTimeoutMs":300,"joint":false,"committed":true,"waitingFor":null,"problem":null,"lostFolders":null,
             "members":[{"node":2,"client":"b:1","peer":"b:2","suffrage":"voter","replaces":null,"matchIndex":47,
               "newestClusterVersion":1,"snapshotBytes":null,"silentMs":null,"acceptsPublishes":true,"olderCopy":false}]},
           "role":"leader","isCurrent":true,"acceptsPublishes":true,
           "gauges":{"queues":1,"bytes":2,"requestKeys":3,"uncommittedEntries":4,"uncommittedBytes":5,"memoryBytes":6,
             "folderBytes":7,"freeBytes":8},
           "memoryBudgetBytes":9,"processBytes":10,"connections":1,"version":"0.1.0","certificateDaysLeft":null},
         "connections":{"total":1,"connections":[{"id":"1-5-0","session":"1-5","node":1,"name":"a:9 -> a:5672",
           "clientName":"billing","product":null,"user":"guest","vhost":"/","tls":false,"connectedMs":0,"channelCount":1,
           "channels":[1],"consumers":2,"held":3}]},
         "closed":true,"change":{"outcome":2,"why":null}}
        """;

    [Fact]
    public void The_questions_of_version_1_are_understood()
    {
        PeerQuestion question = JsonSerializer.Deserialize(Question, PeerJson.Default.PeerQuestion)!;

        question.ShouldBe(new PeerQuestion
        {
            Facts = true,
            Connections = new ConnectionSearch("bill", 100),
            Close = new ConnectionClose("1-5-0", "enough", 2),
            Change = new ForwardedChange("replace", 4, "d:1", "d:2", 3),
        });
    }

    [Fact]
    public void The_responses_of_version_1_are_understood()
    {
        PeerResponse response = JsonSerializer.Deserialize(Response, PeerJson.Default.PeerResponse)!;

        (response.Facts!.Cluster.Members[0].MatchIndex, response.Facts.Gauges.FreeBytes).ShouldBe((47ul, 8L));
        response.Connections!.Connections.ShouldHaveSingleItem().Held.ShouldBe(3);
        (response.Closed, response.Change!.Outcome).ShouldBe((true, ChangeOutcome.Busy));
    }
}
