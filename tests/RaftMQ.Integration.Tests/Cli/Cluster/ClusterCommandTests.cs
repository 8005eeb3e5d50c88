namespace RaftMQ.Integration.Tests.Cli.Cluster;

public sealed class ClusterCommandTests
{
    [Theory]
    [InlineData("3", "reserve: any one node may stop")]
    [InlineData("null", "reserve: only node 3 may stop")]
    public async Task The_reserve_is_not_older_than_a_fault_in_the_table(string versionOfNode3, string expected)
    {
        using FakeApi api = new FakeApi()
            .On("GET /v1/cluster", Report(versionOfNode3))
            .On("GET /v1/overview", Overview(isNode3Up: "true"))
            .On("GET /v1/overview", Overview(isNode3Up: "false"));

        (int code, string output, string error) = await api.RunAsync("cluster", "status");

        code.ShouldBe(0, error);
        output.ShouldContain(expected);
    }

    /// <summary>The leader knows the version of a member only while it has a link with that member.</summary>
    private static string Report(string versionOfNode3) => $$"""
        {"cluster":"1","node":1,"clusterVersion":3,"leader":1,"term":1,"commitIndex":1,"electionTimeoutMs":20,"joint":false,
         "members":[{"node":1,"client":"a:1","peer":"a:2","suffrage":"voter","newestClusterVersion":3},
                    {"node":2,"client":"b:1","peer":"b:2","suffrage":"voter","newestClusterVersion":3},
                    {"node":3,"client":"c:1","peer":"c:2","suffrage":"voter","newestClusterVersion":{{versionOfNode3}}}]}
        """;

    private static string Overview(string isNode3Up) => $$"""
        {"node":1,"cluster":"1","timeMs":1,"term":1,"leader":1,"stale":false,"problems":[],"notices":[],"nodes":[],
         "totals":null,"rates":null,"vhosts":[],
         "reserve":[{"node":1,"clusterGoesOn":{{isNode3Up}},"wouldComeBack":true},
                    {"node":2,"clusterGoesOn":{{isNode3Up}},"wouldComeBack":true},
                    {"node":3,"clusterGoesOn":true,"wouldComeBack":true}]}
        """;
}
