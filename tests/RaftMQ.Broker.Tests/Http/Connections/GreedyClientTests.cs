using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Http.Connections;
using RaftMQ.Testing.Http;

namespace RaftMQ.Http.Tests.Connections;

/// <summary>One user cannot use up the memory of the HTTP port or the time of the replica.</summary>
public sealed class GreedyClientTests : IAsyncDisposable
{
    private const int Bindings = 100;

    private static readonly HttpOptions _patient = new() { MaxLists = 2, SlowClientTimeout = TimeSpan.FromHours(1) };
    private static readonly HttpOptions _impatient = _patient with { SlowClientTimeout = TimeSpan.FromMilliseconds(200) };

    private readonly List<TcpClient> _clients = [];
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromSeconds(120));
    private SecuredService _node = null!;

    [CiTheory]
    [InlineData("/api/bindings/%2F")]
    [InlineData("/api/definitions/%2F")]
    [InlineData("/v1/bindings")]
    [InlineData("/v1/queues/jobs/bindings")]
    public async Task An_unread_list_delays_only_the_lists_of_its_own_user(string path)
    {
        await StartWithLargeListAsync(_patient);
        TcpClient unread = await BeginReadingAsync("eve", path);
        Task<Reply> own = _node.As("eve").Get("/v1/queues");

        (await _node.As("bob").Get(path)).Json.GetRawText().Length.ShouldBeGreaterThan(Bindings * 96_000);
        (await _node.As("eve").Get("/v1/queues/jobs")).Status.ShouldBe(200);
        own.IsCompleted.ShouldBeFalse();
        unread.Dispose();
        (await own).Status.ShouldBe(200);
    }

    [CiTheory]
    [InlineData("eve")]
    [InlineData("admin")]
    public async Task A_client_that_does_not_read_gives_way_to_a_waiting_list(string waiting)
    {
        await StartWithLargeListAsync(_impatient);
        await BeginReadingAsync("eve", "/v1/bindings");
        await BeginReadingAsync("bob", "/v1/bindings");

        (await _node.Clock.AdvanceUntilAsync(_node.As(waiting).Get("/v1/queues"), _impatient.SlowClientTimeout))
            .Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_scan_is_followed_by_a_rest()
    {
        await StartAsync(_patient);
        BrokerSession session = await _node.Access.LogInAsync(
            new Credentials(System.Net.IPAddress.Loopback) { User = "eve", Secret = SecuredService.Password },
            new Connection(_limit.Token));
        (TimeSpan work, TimeSpan rest, long ended) = (TimeSpan.FromMilliseconds(200), TimeSpan.Zero, 0);

        // Each filter runs once in its scan, for the binding of "jobs" to the default exchange.
        await session.Exchanges.FindBindingAsync(0, _ =>
        {
            long began = Stopwatch.GetTimestamp();
            SpinWait.SpinUntil(() => Stopwatch.GetElapsedTime(began) >= work);
            ended = Stopwatch.GetTimestamp();
            return true;
        });
        await session.Exchanges.FindBindingAsync(0, _ =>
        {
            rest = Stopwatch.GetElapsedTime(ended);
            return true;
        });

        rest.ShouldBeGreaterThan(work);
    }

    [Fact]
    public async Task An_unfinished_upload_leaves_memory_for_a_smaller_body_of_another_user()
    {
        await StartWithFullUploadAsync(_patient);

        (await PublishAsync("eve", 100_000)).Reason.ShouldBe("overloaded");
        (await PublishAsync("bob", 100_000)).Status.ShouldBe(200);
        (await PublishAsync("bob", 900_000)).Reason.ShouldBe("overloaded");
    }

    [Fact]
    public async Task An_unfinished_upload_gives_way_to_a_large_body_of_another_user()
    {
        await StartWithFullUploadAsync(_impatient);
        _node.Clock.Advance(_impatient.SlowClientTimeout);

        await UntilAsync(async () => (await PublishAsync("bob", 900_000)).Status == 200);
    }

    [Fact]
    public async Task Parsed_json_counts_until_its_request_ends()
    {
        await StartAsync(_patient with { MaxLargeBodyBytes = 1_000_000 });
        Task<Reply> poll = _node.As("eve").Post("/v1/queues/jobs/receive", """{"waitMs":60000}""".PadRight(600_000));
        await _node.Http.Node.Polled;

        _node.Http.Api.Bodies.LargeBytes.ShouldBeGreaterThan(600_000);
        await PublishAsync("bob", 1);
        await poll;
        await UntilAsync(() => Task.FromResult(_node.Http.Api.Bodies.LargeBytes == 0));
    }

    [Fact]
    public async Task A_node_with_little_memory_accepts_fewer_tokens()
    {
        await StartAsync(_patient with { MaxLargeBodyBytes = 320_000 });

        Reply refused = await _node.As("eve").Post("/api/queues/%2F/jobs/get", JsonSerializer.Serialize(new int[10_000]));

        refused.Body.ShouldContain("more than 10000 JSON tokens");
    }

    [Fact]
    public async Task Lists_to_publish_wait_for_the_earlier_lists_of_their_user()
    {
        await StartAsync(_patient);
        var commit = new TaskCompletionSource();
        (_node.Http.Node.Pause, int before) = (commit.Task, _node.Http.Node.Submitted.Count);
        const string Path = "/v1/queues/jobs/messages?confirm=none";
        string list = JsonSerializer.Serialize(new { messages = Enumerable.Repeat(new { body = "" }, 1_000) });
        for (int i = 0; i < 7; i++)
        {
            await _node.As("eve").Post(Path, list);
        }

        // 1,000 messages are four lists. One client may have 7,373 messages in flight, so only the first list of these enters.
        Task<Reply> eighth = _node.As("eve").Post(Path, list);
        await UntilAsync(() => Task.FromResult(_node.Http.Node.Submitted.Count - before == 29));

        string shorter = JsonSerializer.Serialize(new { messages = Enumerable.Repeat(new { body = "" }, 700) });
        (await _node.As("bob").Post(Path, shorter)).Status.ShouldBe(202);
        (_node.Http.Node.Submitted.Count - before, eighth.IsCompleted).ShouldBe((32, false));
        commit.SetResult();
        (await eighth).Status.ShouldBe(202);
    }

    [Fact]
    public async Task One_user_cannot_take_all_connections()
    {
        await StartAsync(_patient with { MaxConnections = 40 });
        var statuses = new List<string>();

        // The connection of admin is not counted.
        for (int i = 0; i < 37; i++)
        {
            statuses.Add(await StatusOfAsync(await SendAsync("eve", "GET /v1/whoami")));
        }

        statuses.ShouldBe([.. Enumerable.Repeat("200", 36), "429"]);
        (await StatusOfAsync(await SendAsync("bob", "GET /v1/whoami"))).ShouldBe("200");
        _clients.ForEach(client => client.Dispose());
        await UntilAsync(async () => (await _node.As("eve").Get("/v1/whoami")).Status == 200);
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        _limit.Dispose();
        await _node.DisposeAsync();
    }

    private async Task StartAsync(HttpOptions options)
    {
        _node = await SecuredService.StartAsync(http: options);
        await _node.Http.Put("/v1/queues/jobs");
        foreach (string user in (string[])["eve", "bob"])
        {
            await _node.AddUserAsync(user);
            await _node.PermitAsync(user, ".*", ".*", ".*");
        }
    }

    /// <summary>The list has about 10 MB, more than the buffers of a connection.</summary>
    private async Task StartWithLargeListAsync(HttpOptions options)
    {
        await StartAsync(options);
        await _node.Http.Put("/v1/exchanges/x", """{"type":"headers"}""");
        for (int i = 0; i < Bindings; i++)
        {
            var headers = new { a = i + new string('\u0001', 16_000) };
            string binding = JsonSerializer.Serialize(new { queue = "jobs", headers });
            (await _node.Http.Post("/v1/exchanges/x/bindings", binding)).Status.ShouldBe(201);
        }
    }

    private async Task StartWithFullUploadAsync(HttpOptions options)
    {
        await StartAsync(options with { MaxLargeBodyBytes = 1_000_000 });
        TcpClient upload = await SendAsync("eve", "POST /v1/queues/jobs/messages", contentLength: 1_000_000);
        await upload.GetStream().WriteAsync(new byte[999_000], _limit.Token);
        await UntilAsync(() => Task.FromResult(_node.Http.Api.Bodies.LargeBytes == 1_000_000));
    }

    private Task<Reply> PublishAsync(string user, int bytes) =>
        _node.As(user).Post("/v1/queues/jobs/messages", JsonSerializer.Serialize(new { body = new string('m', bytes) }));

    private async Task<TcpClient> BeginReadingAsync(string user, string path)
    {
        TcpClient client = await SendAsync(user, "GET " + path);
        (await StatusOfAsync(client)).ShouldBe("200");
        return client;
    }

    private async Task<TcpClient> SendAsync(string user, string firstLine, int contentLength = 0)
    {
        var client = new TcpClient { ReceiveBufferSize = 4_096 };
        _clients.Add(client);
        await client.ConnectAsync(_node.Http.Address, _limit.Token);
        string login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{SecuredService.Password}"));
        string head = $"{firstLine} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\n"
            + $"Content-Type: application/json\r\nContent-Length: {contentLength}\r\n\r\n";
        await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes(head), _limit.Token);
        return client;
    }

    private async Task<string> StatusOfAsync(TcpClient client)
    {
        byte[] begin = new byte["HTTP/1.1 200".Length];
        await client.GetStream().ReadExactlyAsync(begin, _limit.Token);
        return Encoding.ASCII.GetString(begin)[^3..];
    }

    private async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var look = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!await condition())
        {
            await look.WaitForNextTickAsync(_limit.Token);
        }
    }

    private sealed record Connection(CancellationToken Aborted) : IClientConnection
    {
        public string Protocol => "test";

        public object Id => this;
    }
}
