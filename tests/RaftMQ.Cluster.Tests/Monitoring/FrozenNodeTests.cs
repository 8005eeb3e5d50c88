using System.Net;
using System.Text.Json.Nodes;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Monitoring;

[Collection(QuietMachine.Name)]
public sealed class FrozenNodeTests
{
    [Fact, Slow(Tier.Full)]
    public async Task The_management_API_of_both_other_nodes_knows_that_a_node_is_frozen()
    {
        using var cluster = new ServeCluster(3);
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
        NodeClient leader = await cluster.StartAllAsync();
        NodeClient frozen = cluster.Nodes.First(node => node != leader);
        await UntilAsync(HttpStatusCode.OK, running: 3);

        Signals.Pause(cluster.Process(frozen.Id).Process);
        await UntilAsync(HttpStatusCode.ServiceUnavailable, running: 2);

        Signals.Resume(cluster.Process(frozen.Id).Process);
        await UntilAsync(HttpStatusCode.OK, running: 3);

        Task UntilAsync(HttpStatusCode mayStop, int running) => Task.WhenAll(cluster.Nodes.Where(node => node != frozen).Select(
            node => Eventually.TrueAsync(async () => await AskAsync(node) == (mayStop, running), cluster.Outputs)));

        async Task<(HttpStatusCode, int)> AskAsync(NodeClient node)
        {
            using HttpResponseMessage check =
                await http.GetAsync(new Uri(node.Url, "/api/health/checks/node-is-quorum-critical"));
            JsonArray? nodes = await http.GetFromJsonAsync<JsonArray>(new Uri(node.Url, "/api/nodes"));
            return (check.StatusCode, nodes!.Count(each => (bool)each!["running"]!));
        }
    }
}
