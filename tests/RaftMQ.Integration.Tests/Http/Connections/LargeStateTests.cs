using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker.Queues;
using RaftMQ.Http;
using RaftMQ.Http.Connections;
using RaftMQ.Node.Telemetry;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Streams;
using RaftMQ.Replica.Requests;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Connections;

/// <summary>Responses about the large state of a hostile tenant. The tests measure the heap, so they run alone.</summary>
[Collection(nameof(LargeStateTests))]
[CollectionDefinition(nameof(LargeStateTests), DisableParallelization = true)]
public sealed class LargeStateTests(LargeState state) : IClassFixture<LargeState>, IDisposable
{
    /// <summary>For the buffers of both sides, and for other threads of the node.</summary>
    private const long ToleratedBytes = 1_000_000;

    /// <summary>Allocations stand for processor time here, because they do not depend on the speed of the machine.</summary>
    private const long MaxAllocatedBytes = 400_000_000;

    private static readonly string[] Queries =
        ["", "?limit=1000", "?diagnose=true", "?limit=1000&diagnose=true&sort=state&order=desc", "?queue=*", "?search=z"];

    private readonly HttpClient _http = new(new SocketsHttpHandler { MaxResponseDrainSize = 0 })
    {
        DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8)) },
    };

    private readonly List<TcpClient> _unread = [];
    private Action _onFirstByte = () => { };
    private int _running;

    /// <summary>
    /// The routes come from the route table, so a new route is checked without a new test. The backup is left out: only an
    /// administrator gets it, and its snapshot would disturb the measurements.
    /// </summary>
    [Fact, Slow(Tier.Full)]
    public async Task No_response_holds_more_memory_than_it_pays_for()
    {
        Service node = await state.GetAsync();
        await using ClientListener port = await ListenAsync(node, HttpApi.Use);
        await using ClientListener metricsPort = await ListenAsync(node, HttpApi.UseOnlyMetrics);
        IEnumerable<(string Route, string Url)> requests =
            from route in Routes.All.Concat(Routes.Management)
            where route is { Method: "GET", Path: not "/v1/backup" }
            from path in Routes.PathsOf(route.Path, LargeState.ValuesOf)
            from query in path.StartsWith("/api", StringComparison.Ordinal) ? ["", "?sort=arguments"] : Queries
            let listener = path.StartsWith("/metrics", StringComparison.Ordinal) ? metricsPort : port
            select (route.Path + query, $"http://127.0.0.1:{listener.Address.Port}{path}{query}");
        List<string> faults = [];

        foreach ((string route, string url) in requests)
        {
            // A response holds at most what it has allocated. Most routes pass this cheap check.
            (long allocated, long paid) = await MeasureAsync(node, url, () => GC.GetTotalAllocatedBytes());
            long held = allocated;

            // Other threads of the node can spoil several attempts in a row. A response that holds memory fails all attempts.
            for (int attempt = 0; attempt < 10 && held > paid + ToleratedBytes; attempt++)
            {
                if (attempt > 0)
                {
                    await WaitForSteadyHeapAsync();
                }

                (held, paid) = await MeasureAsync(node, url, LiveBytes);
            }

            if (held > paid + ToleratedBytes || allocated > MaxAllocatedBytes)
            {
                faults.Add($"{route} allocates {allocated:N0} bytes, holds {held:N0}, and pays for {paid:N0}");
            }
        }

        faults.ShouldBeEmpty();
    }

    [Fact, Slow]
    public async Task The_export_of_a_session_pays_for_its_bytes_and_for_their_Base64()
    {
        Service node = await state.GetAsync();
        await using ClientListener port = await ListenAsync(node, HttpApi.Use);
        string url = $"http://127.0.0.1:{port.Address.Port}/v1/migration/{LargeState.Session}/session";

        (_, long paid) = await MeasureAsync(node, url, () => 0);

        paid.ShouldBeGreaterThan(LargeState.Filters * LargeState.FilterBytes * (3 + 4) / 3);
    }

    [Fact, Slow]
    public async Task Prometheus_gets_all_readers_while_unread_scrapes_fill_the_port()
    {
        await using ClientListener port = await ListenAsync(await state.GetAsync(), HttpApi.UseOnlyMetrics);
        for (int i = 0; i < HttpLimits.MaxMetricsConnections + 2; i++)
        {
            (await BeginReadingAsync(port, "/metrics?queue=stream*")).ShouldBe("200");
        }

        string text = await _http.GetStringAsync($"http://127.0.0.1:{port.Address.Port}/metrics?queue=stream*");

        text.AsSpan().Count($"\n{MetricTable.ReaderLag.PrometheusName}{{").ShouldBe(LargeState.Readers);
        _unread.ForEach(client => client.Dispose());
    }

    [Fact, Slow]
    public async Task Prometheus_gets_all_queues_while_the_node_is_low_on_memory()
    {
        Service node = await state.GetAsync();
        await using ClientListener port = await ListenAsync(node, HttpApi.UseOnlyMetrics);
        await TestCluster.EventuallyAsync(() => node.Broker.Memory.UsedBytes == 0);
        node.Broker.Memory.IsUnderPressure = true;

        string status = await BeginReadingAsync(port, "/metrics?queue=*");

        node.Broker.Memory.IsUnderPressure = false;
        _unread.ForEach(client => client.Dispose());
        status.ShouldBe("200");
    }

    [Fact, Slow]
    public async Task Unread_scrapes_of_many_queues_stay_within_the_budget_and_give_way()
    {
        Service node = await state.GetAsync();
        await using ClientListener port = await ListenAsync(node, HttpApi.UseOnlyMetrics);
        long before = LiveBytes();

        for (int i = 0; i < 12; i++)
        {
            await Eventually.TrueAsync(
                async () =>
                {
                    node.Cluster.Clock.Advance(TimeSpan.FromSeconds(1));
                    return await BeginReadingAsync(port, "/metrics?queue=*") == "200";
                },
                () => "the scrape is refused");
        }

        await TestCluster.EventuallyAsync(() => LiveBytes() - before < 2 * LargeState.ClientBytes);
        _unread.ForEach(client => client.Dispose());
    }

    [Fact, Slow]
    public async Task A_client_that_reads_10_kB_a_second_gets_a_list_that_is_larger_than_its_grant()
    {
        Service node = await state.GetAsync();
        await node.Put("/v1/users/other", """{"password":"correct horse"}""");
        node.Login = "other:correct horse";
        await using Stream list = await _http.GetStreamAsync($"http://{node.Address}/api/queues");
        await TestCluster.EventuallyAsync(() => node.Broker.Memory.BytesOf(MemoryUse.Outgoing) > LargeState.ClientBytes / 5);

        for (int second = 0; second < 20; second++)
        {
            await list.ReadExactlyAsync(new byte[10_000]);
            node.Cluster.Clock.Advance(TimeSpan.FromSeconds(1));
            (await node.Get("/v1/vhosts")).Status.ShouldBe(200);
        }

        await list.CopyToAsync(Stream.Null);
        await TestCluster.EventuallyAsync(() => node.Broker.Memory.UsedBytes == 0);
    }

    public void Dispose()
    {
        _unread.ForEach(client => client.Dispose());
        _http.Dispose();
    }

    private static long LiveBytes()
    {
        GC.Collect();
        return GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
    }

    /// <summary>The heap also grows while the node writes or checks a snapshot in the background.</summary>
    private static async Task WaitForSteadyHeapAsync()
    {
        List<long> sizes = [];
        await TestCluster.EventuallyAsync(() =>
        {
            sizes.Add(LiveBytes());
            return sizes.Count >= 4 && sizes[^4..].Max() - sizes[^4..].Min() < ToleratedBytes / 10;
        });
    }

    /// <summary>Measures when the node sends the first byte. From then on, the client decides how long memory is held.</summary>
    private async Task<(long Growth, long Paid)> MeasureAsync(Service node, string url, Func<long> measure)
    {
        await TestCluster.EventuallyAsync(() => _running == 0);
        long before = measure();
        (long, long) result = default;
        _onFirstByte = () => result = (measure() - before, node.Broker.Memory.UsedBytes);
        HttpResponseMessage response = await _http.GetAsync(url, HttpCompletionOption.ResponseHeadersRead);
        response.Dispose();
        ((int)response.StatusCode).ShouldNotBeOneOf([401, 403, 429, 500], url);
        if (response.Content.Headers.ContentType?.MediaType == "text/event-stream")
        {
            await LetStreamEndAsync(node);
        }

        return result;
    }

    /// <summary>
    /// A client that has left looks like one that has only closed its sending side. The node may need to write the next event
    /// to see the difference, and the clock of this node stands still.
    /// </summary>
    private Task LetStreamEndAsync(Service node) => Eventually.TrueAsync(
        () =>
        {
            node.Cluster.Clock.Advance(TimeSpan.FromMilliseconds(100));
            return _running == 0;
        },
        () => "the event stream outlives its client");

    /// <returns>The status of the response.</returns>
    private async Task<string> BeginReadingAsync(ClientListener port, string target)
    {
        var client = new TcpClient { ReceiveBufferSize = 4_096 };
        _unread.Add(client);
        await client.ConnectAsync(IPAddress.Loopback, port.Address.Port);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"GET {target} HTTP/1.1\r\nHost: localhost\r\n\r\n"));
        byte[] begin = new byte["HTTP/1.1 200".Length];
        await client.GetStream().ReadExactlyAsync(begin).AsTask().WaitAsync(TestCluster.Patience);
        return Encoding.ASCII.GetString(begin)[^3..];
    }

    private Task<ClientListener> ListenAsync(Service node, Action<IApplicationBuilder, HttpService, NullLogger> use) =>
        ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))],
            new ClientConnections(new HttpOptions { MaxConnections = HttpLimits.MaxMetricsConnections }, node.Broker.Memory),
            app => use(app.Use(WatchAsync), node.Api, NullLogger.Instance), NullLoggerFactory.Instance);

    private async Task WatchAsync(HttpContext context, RequestDelegate next)
    {
        context.Response.OnStarting(() => Task.Run(_onFirstByte));
        Interlocked.Increment(ref _running);
        try
        {
            await next(context);
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }
}

/// <summary>
/// A node with many objects, the longest names and the largest arguments, full of characters that JSON, Prometheus or a shell
/// must escape. Its budget for clients is small, so that most lists exceed their grant. It is built at the first use.
/// </summary>
public sealed class LargeState : IAsyncDisposable
{
    internal const int Readers = 45_000;
    internal const long ClientBytes = 12_000_000;
    internal const string Session = "mqtt-subscription-largeqos1";
    internal const int Filters = 8_000;
    internal const int FilterBytes = 250;

    private const int Queues = 6_000;
    private const int WithLargeArguments = 64;

    private Service? _node;
    private Task<Service>? _ready;

    public ValueTask DisposeAsync() => _node?.DisposeAsync() ?? default;

    internal static string[] ValuesOf(string parameter) => parameter switch
    {
        "vhost" => ["/"],
        "queue" => [NameOf("queue", 0), NameOf("stream", 0), Session],
        "target" => [NameOf("queue", 0)],
        "exchange" or "source" => [NameOf("exchange", 0)],
        "policy" or "reader" => [NameOf(parameter, 0)],
        "kind" => ["q"],
        "user" => ["guest"],
        _ => ["1"],
    };

    internal Task<Service> GetAsync() => _ready ??= StartAsync();

    /// <summary>Keys and readers may have control characters, and other names may not.</summary>
    private static string NameOf(string kind, int id) =>
        $"{kind}{id}".PadRight(150, '\'').PadRight(QueueName.MaxBytes, kind is "key" or "reader" ? '\u0001' : '"');

    private static Utf8Text TextOf(string kind, int id) => Utf8Text.Of(NameOf(kind, id));

    private static Utf8Text FilterOf(int id) => Utf8Text.Of($"{id}".PadRight(FilterBytes, 'f'));

    private static FieldTable ArgumentsOf(int id) =>
        FieldTable.Of([new("wanted", new string('\u0001', id < WithLargeArguments ? 16_000 : 1))]);

    private async Task<Service> StartAsync()
    {
        // The filters of a session count as offsets.
        var limits = new EngineLimits { MaxOffsets = 2 * Readers };
        _node = new Service(await Service.StartClusterAsync(1, limits, clientBytes: ClientBytes));
        await FillAsync();
        _node.Cluster.Clock.Freeze();
        await _node.Monitor.History.SampleAsync();
        return _node;
    }

    private async Task FillAsync()
    {
        var stream = QueueName.Of(NameOf("stream", 0));
        QueueSettings lost = QueueSettings.Default with { DeadLetters = new(default, TextOf("queue", -1)) };
        await SubmitAsync(3_000, i => new SetPolicy(
            new Policy(0, TextOf("policy", i), Utf8Text.Of($"^{NameOf("other", i)}$"), 0, PolicyScope.Queues)
                .Define(SettingValues.ToChanges(new() { ["maxMessages"] = 5L }), out _)!));
        await SubmitAsync(1, _ => new DeclareQueue(stream, QueueDeclaration.WithPresets(QueueType.Stream)));
        await SubmitAsync(Readers, i => new StoreOffset(stream, TextOf("reader", i), 0));
        await SubmitAsync(Queues, i => new DeclareQueue(QueueName.Of(NameOf("queue", i)), lost));
        await SubmitAsync(1_000, i => new DeclareExchange(
            0, TextOf("exchange", i), new ExchangeSettings(ExchangeType.Headers) { Arguments = ArgumentsOf(i) }));
        await SubmitAsync(20_000, i => new Bind(0, TextOf("exchange", i % 64), TextOf("queue", i % Queues), TextOf("key", i))
        {
            Arguments = ArgumentsOf(i),
        });
        string message = System.Text.Json.JsonSerializer.Serialize(
            new { body = new string('\u0001', 100_000), headers = new { large = new string('\u0001', 250_000) } });
        for (int i = 0; i < 4; i++)
        {
            await PostAsync("queues", NameOf("queue", 0), message);
        }

        for (int i = 0; i < WithLargeArguments; i++)
        {
            await PostAsync("exchanges", NameOf("exchange", i), """{"body":"","headers":{"other":1},"mustRoute":false}""");
        }

        await ImportSessionAsync();
    }

    private async Task ImportSessionAsync()
    {
        var session = new ExportedSession
        {
            Bookmark = Utf8Text.Of("b"),
            ExpiryMs = 3_600_000,
            Filters = [.. Enumerable.Range(0, Filters).Select(id => new SessionFilter(FilterOf(id), Qos: 1))],
        };
        string data = Convert.ToBase64String(session.Encode().Span);
        foreach (string step in (string[])["begin", "complete"])
        {
            Reply reply = await _node!.Post(
                $"/v1/migration/{Session}/import-session", $$"""{"step": "{{step}}", "bookmark": "a", "data": "{{data}}"}""");
            reply.Status.ShouldBe(200, reply.Body);
        }
    }

    private async Task PostAsync(string kind, string name, string message)
    {
        Reply reply = await _node!.Post($"/v1/{kind}/{Uri.EscapeDataString(name)}/messages", message);
        reply.Status.ShouldBe(200, reply.Body);
    }

    private async Task SubmitAsync<T>(int count, Func<int, T> operation)
        where T : IOperation
    {
        foreach (int[] ids in Enumerable.Range(0, count).Chunk(1_000))
        {
            OperationResult[] results = await Task.WhenAll(
                ids.Select(id => _node!.Node.SubmitAsync(QueueRequest.Of(operation(id)), CancellationToken.None).AsTask()));
            results.Select(each => (each.Outcome, each.Reply.Refusal)).Distinct()
                .ShouldBe([(RequestOutcome.Replied, Refusal.None)], typeof(T).Name);
        }
    }
}
