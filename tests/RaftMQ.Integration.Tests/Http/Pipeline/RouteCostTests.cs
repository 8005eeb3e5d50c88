using System.Text.Json;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>
/// The cost of a request follows its response, and not the number of other objects. The work is counted in allocated bytes,
/// because a scan allocates at least a reference for each object that it visits.
/// </summary>
[CollectionDefinition(nameof(RouteCostTests), DisableParallelization = true)]
[Collection(nameof(RouteCostTests))]
public sealed class RouteCostTests
{
    private const int Others = 8_000;
    private const int Attempts = 2_000;

    private static readonly string[] VisitAll =
    [
        // The response has a sum over all objects, or their number.
        "GET /api/overview", "GET /api/vhosts", "GET /api/vhosts/{vhost}", "GET /metrics", "GET /v1/map", "GET /v1/queues",
        "GET /v1/exchanges", "GET /v1/bindings", "GET /v1/search",

        // These search the journal, which has a fixed size.
        "GET /v1/queues/{queue}/history", "GET /v1/exchanges/{exchange}/history",

        // A pattern or a file may affect any object.
        "PUT /v1/policies/{policy}", "PUT /api/policies/{vhost}/{policy}", "PUT /api/operator-policies/{vhost}/{policy}",
        "POST /api/definitions", "POST /api/definitions/{vhost}",
    ];

    [Fact, Slow]
    public async Task No_route_for_one_thing_visits_the_other_queues_exchanges_and_bindings()
    {
        Dictionary<string, Cost> alone = await MeasureAsync(others: 0, (_, _, attempt) => attempt == 2);

        // The node also works in the background, as on a snapshot. So a request is repeated until it has once been cheap.
        Dictionary<string, Cost> beside =
            await MeasureAsync(Others, (route, cost, attempt) => IsCheap(route, cost) || attempt == Attempts);

        beside.Where(each => !IsCheap(each.Key, each.Value)).Select(each => $"{each} {alone[each.Key]}").ShouldBeEmpty();

        bool IsCheap(string route, Cost cost) => cost.AllocatedBytes - alone[route].AllocatedBytes
            < (Others * 6) + (200 * Math.Max(0, cost.ResponseBytes - alone[route].ResponseBytes));
    }

    /// <summary>Deletions come last, and of those the longest paths first, so that most requests find their object.</summary>
    /// <param name="isLast">Gets the route, the cost and the number of an attempt.</param>
    private static async Task<Dictionary<string, Cost>> MeasureAsync(int others, Func<string, Cost, int, bool> isLast)
    {
        await using SecuredService node = await SecuredService.StartAsync();
        var samples = new RouteSamples();
        await samples.FillAsync(node);
        Reply imported = await node.As("admin").Post("/api/definitions", DefinitionsOf(others));
        imported.Status.ShouldBeInRange(200, 299, imported.Body);

        // A preview copies the state.
        IEnumerable<string> routes =
            ExpectedAccess.Routes.Keys.Except(VisitAll).Where(route => !route.Contains("/previews/", StringComparison.Ordinal));
        Dictionary<string, Cost> costs = [];
        foreach (string route in routes.OrderBy(RankOf).ThenByDescending(route => route.Length))
        {
            int attempt = 0;
            do
            {
                long before = GC.GetTotalAllocatedBytes(precise: true);
                Reply reply = await samples.SendAsync(node, route, "admin-token");
                costs[route] = new Cost(GC.GetTotalAllocatedBytes(precise: true) - before, reply.Body.Length);
            }
            while (!isLast(route, costs[route], ++attempt));
        }

        return costs;
    }

    private static int RankOf(string route) => route.Split(' ')[0] switch
    {
        "GET" => 0,
        "DELETE" => 2,
        _ => 1,
    };

    private static string DefinitionsOf(int count)
    {
        string[] names = [.. Enumerable.Range(0, count).Select(number => $"other-{number}")];
        return JsonSerializer.Serialize(new
        {
            queues = names.Select(name => new { vhost = "/", name, durable = true }),
            exchanges = names.Select(name => new { vhost = "/", name, type = "direct", durable = true }),
            bindings = names.Select(
                name => new { vhost = "/", source = name, destination = name, destination_type = "queue", routing_key = "" }),
        });
    }

    private readonly record struct Cost(long AllocatedBytes, long ResponseBytes);
}
