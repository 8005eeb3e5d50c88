using System.Text;
using RaftMQ.Integration.Tests.Http.Connections;
using RaftMQ.Integration.Tests.Rules;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>
/// The node counts what clients make it hold. Its own counters cannot prove that, so these tests measure the live heap, and run
/// alone.
/// </summary>
[Collection(nameof(LargeStateTests))]
public sealed class HeapContractTests(ITestOutputHelper output)
{
    /// <summary>For each thing: the objects of the test's client, and tables that have just doubled.</summary>
    private const int ToleratedBytes = 2 * 1024;

    /// <summary>Each thing needs more, so a smaller growth means that the test has measured nothing.</summary>
    private const int LeastBytes = 1_000;

    private const int Megabyte = 1 << 20;

    public static TheoryData<string> Piles => [.. Driver.Names(driver => driver.Piles)];

    [Theory, Slow]
    [MemberData(nameof(Piles))]
    public async Task The_heap_grows_by_at_most_twice_the_counted_bytes(string name)
    {
        Pile way = Driver.Find(name, driver => driver.Piles);
        (long live, long counted) = await GrowthOfAsync(way);

        // Pools give up the large buffers of earlier tests when they choose. A measurement during which they do says nothing.
        for (int repeats = 0; live < LeastBytes && repeats < 2; repeats++)
        {
            (live, counted) = await GrowthOfAsync(way);
        }

        output.WriteLine($"each: {live} bytes live, {counted} counted");
        live.ShouldBeInRange(LeastBytes, (2 * counted) + ToleratedBytes);
    }

    [Theory, Slow]
    [InlineData("/v1/queues/sink/messages/same")]
    [InlineData("/v1/queues/sink/messages?search=nothing")]
    [InlineData("/v1/search?text=nothing")]
    public async Task A_request_that_loads_many_large_messages_holds_one_at_a_time(string path)
    {
        const int MessageBytes = 3 * Megabyte;
        await using Scene scene = await StartWithAmpleMemoryAsync();
        object message = new { body = new string('x', MessageBytes), messageId = "same" };
        for (int i = 0; i < 10; i++)
        {
            await scene.AdminAsync(HttpMethod.Post, $"/v1/queues/{Scene.Sink}/messages", message);
        }

        await MeasureAsync(scene);
        List<long> atLoads = [];
        scene.Cluster.Node.BeforeLoad = () =>
        {
            atLoads.Add(LiveBytes());
            return Task.CompletedTask;
        };

        Reply reply = await scene.Http.Get(path);

        output.WriteLine($"live at each load: {string.Join(' ', atLoads.Select(bytes => bytes / Megabyte))} MiB");
        (reply.Status, atLoads.Count >= 10).ShouldBe((200, true), reply.Body);

        // Pools give up the buffers of the publishes meanwhile, so the heap may also shrink.
        atLoads.Select((bytes, load) => bytes - atLoads.Take(load + 1).Min()).Max().ShouldBeLessThan(3 * MessageBytes);
    }

    [Theory, Slow]
    [InlineData("POST /v1/queues/sink/receive", "")]
    [InlineData("GET /v1/migration/sink/export?state=ready", "")]
    [InlineData("POST /v1/migration/sink/lease", """{"leaseMs":60000,"maxMessages":1,"maxBodyBytes":16000000}""")]
    public async Task A_response_that_its_client_does_not_read_holds_no_converted_payload(string request, string json)
    {
        const int MessageBytes = 10 * Megabyte;
        await using Scene scene = await StartWithAmpleMemoryAsync();
        await scene.FillSinkAsync(1, MessageBytes);
        string login = Convert.ToBase64String(Encoding.UTF8.GetBytes(FreshHost.Guest));
        Stream client = await scene.OpenAsync(scene.HttpPort);
        (long Live, long Counted) before = await MeasureAsync(scene);

        await client.WriteAsync(Encoding.UTF8.GetBytes(
            $"{request} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\nContent-Type: application/json\r\n"
            + $"Content-Length: {json.Length}\r\n\r\n{json}"));
        byte[] status = new byte["HTTP/1.1 200".Length];
        await client.ReadExactlyAsync(status);
        (long Live, long Counted) after = await MeasureAsync(scene);

        Encoding.UTF8.GetString(status).ShouldBe("HTTP/1.1 200");
        (after.Live - before.Live).ShouldBeLessThan(MessageBytes + (2 * Megabyte));
    }

    [Fact, Slow]
    public async Task Lookups_wait_for_the_memory_of_their_payloads_and_all_succeed()
    {
        await using Scene scene = await Scene.StartAsync();
        await scene.FillSinkAsync(1, 10 * Megabyte);

        Reply[] replies = await Task.WhenAll(
            Enumerable.Range(0, 20).Select(_ => scene.Http.Get($"/v1/queues/{Scene.Sink}/messages?maxBodyBytes=1")));

        replies.ShouldAllBe(reply => reply.Status == 200 && reply.Body.Contains("10485760"));
    }

    private static Task<Scene> StartWithAmpleMemoryAsync() =>
        Scene.StartAsync(plan => plan with
        {
            // Payloads that the log keeps in memory would cost nothing.
            Node = plan.Node with { ClientBytes = 1_024 * Megabyte, Wal = plan.Node.Wal with { TailBytes = Megabyte } },
        });

    /// <returns>The bytes for each thing.</returns>
    private static async Task<(long Live, long Counted)> GrowthOfAsync(Pile way)
    {
        await using Scene scene = await StartWithAmpleMemoryAsync();
        await way.PrepareAsync(scene);

        // The first things also fill pools and caches.
        await way.AddAsync(scene, 1);
        (long Live, long Counted) before = await MeasureAsync(scene);
        await way.AddAsync(scene, 2);
        (long Live, long Counted) after = await MeasureAsync(scene);

        return ((after.Live - before.Live) / Scene.Many, (after.Counted - before.Counted) / Scene.Many);
    }

    private static long LiveBytes()
    {
        GC.Collect();
        return GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
    }

    private static async Task<(long Live, long Counted)> MeasureAsync(Scene scene)
    {
        await scene.WhenCalmAsync();
        long ofClients = Enum.GetValues<MemoryUse>().Sum(scene.Broker.Memory.BytesOf);
        return (LiveBytes(), ofClients + await scene.ReadAsync(state => state.MemoryBytes));
    }
}
