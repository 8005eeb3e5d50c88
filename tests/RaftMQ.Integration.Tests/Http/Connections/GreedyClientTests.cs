using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Broker.Session;
using RaftMQ.Http.Connections;
using RaftMQ.Queues.Apply;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Connections;

/// <summary>One user cannot use up the memory of the HTTP port or the time of the replica.</summary>
public sealed class GreedyClientTests : IAsyncDisposable
{
    private const int Bindings = 100;

    /// <summary>A list reserves a fifth of this budget. The first user gets three: two of its share, and a permit.</summary>
    private const long FiveListsBytes = 64_000_000;

    private static readonly string[] Users = ["eve", "bob", "carol", "dan"];

    private readonly List<TcpClient> _clients = [];
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromSeconds(120));
    private SecuredService _node = null!;

    private long UsedBytes => _node.Access.Memory.UsedBytes;

    private long IncomingBytes => _node.Access.Memory.BytesOf(MemoryUse.Incoming);

    [Theory, Slow]
    [InlineData("/api/bindings/%2F")]
    [InlineData("/api/definitions/%2F")]
    [InlineData("/v1/bindings")]
    [InlineData("/v1/queues/jobs/bindings")]
    public async Task An_unread_list_delays_only_the_lists_of_its_own_user(string path)
    {
        await StartWithLargeListAsync();
        TcpClient unread = await BeginReadingAsync("eve", path);
        await BeginReadingAsync("eve", path);
        await BeginReadingAsync("eve", path);
        Task<Reply> own = _node.As("eve").Get("/v1/queues");

        (await _node.As("bob").Get(path)).Json.GetRawText().Length.ShouldBeGreaterThan(Bindings * 96_000);
        (await _node.As("eve").Get("/v1/queues/jobs")).Status.ShouldBe(200);
        own.IsCompleted.ShouldBeFalse();
        unread.Dispose();
        (await own).Status.ShouldBe(200);
    }

    [Theory, Slow]
    [InlineData("eve")]
    [InlineData("admin")]
    public async Task A_client_that_does_not_read_gives_way_to_a_waiting_list(string waiting)
    {
        await StartWithLargeListAsync();
        foreach (string user in Users.Prepend("eve").Prepend("eve"))
        {
            await BeginReadingAsync(user, "/v1/bindings");
        }

        _node.Access.Memory.BytesOf(MemoryUse.Outgoing).ShouldBeGreaterThanOrEqualTo(FiveListsBytes);
        (await _node.Clock.AdvanceUntilAsync(_node.As(waiting).Get("/v1/queues"), TimeSpan.FromSeconds(1)))
            .Status.ShouldBe(200);
    }

    /// <summary>Kestrel measures rates with the real clock. The high rate takes away the credit for the first bytes.</summary>
    [Fact, Slow(Tier.Full)]
    public async Task A_response_survives_the_pauses_of_a_slow_reader()
    {
        await StartAsync(new HttpOptions { MinDataBytesPerSecond = 1_000_000 });
        (await PublishAsync("eve", 900_000)).Status.ShouldBe(200);
        TcpClient reader = await BeginReadingAsync("eve", "/message/jobs");

        for (int uploads = 0; uploads < 2; uploads++)
        {
            TcpClient silent = await SendAsync("bob", "POST /v1/queues/jobs/messages", contentLength: 100);
            (await StatusOfAsync(silent)).ShouldBe("408", "the pause is too long for an upload");
        }

        await reader.GetStream().ReadExactlyAsync(new byte[900_000], _limit.Token);
    }

    [Fact]
    public async Task A_scan_is_followed_by_a_rest()
    {
        await StartAsync();
        BrokerSession session = await _node.Access.LogInAsync(
            new Credentials(System.Net.IPAddress.Loopback) { User = "eve", Secret = SecuredService.Password },
            new Connection(_limit.Token));
        (TimeSpan work, TimeSpan rest, long ended) = (TimeSpan.FromMilliseconds(200), TimeSpan.Zero, 0);

        // The work is in the first of two steps.
        await session.ScanInStepsAsync(
            _ =>
            {
                long began = Stopwatch.GetTimestamp();
                SpinWait.SpinUntil(() => Stopwatch.GetElapsedTime(began) >= work);
                return Enumerable.Range(0, Steps.Items + 1);
            },
            _ => ended = Stopwatch.GetTimestamp());
        await session.ScanAsync(_ => rest = Stopwatch.GetElapsedTime(ended));

        rest.ShouldBeGreaterThan(work);
    }

    [Fact]
    public async Task An_unfinished_upload_leaves_memory_for_smaller_bodies_and_for_other_users()
    {
        await StartWithFullUploadAsync();

        (await PublishAsync("eve", 100_000)).Status.ShouldBe(200);
        (await PublishAsync("bob", 900_000)).Status.ShouldBe(200);

        await UntilAsync(() => Task.FromResult(IncomingBytes == 2 * 999_000));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10_000)]
    public async Task A_large_body_waits_for_an_upload_that_moves_and_replaces_one_that_has_stalled(int bytesPerSecond)
    {
        const int Seconds = 40;
        TcpClient upload = await StartWithFullUploadAsync(restBytes: (Seconds * bytesPerSecond) + 1);
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new { body = new string('m', 900_000) });
        TcpClient large = await SendAsync("eve", "POST /v1/queues/jobs/messages", body.Length);

        // Only a small first piece shows in the books. A large one would wait for memory at once.
        await large.GetStream().WriteAsync(body.AsMemory(..1_000), _limit.Token);
        await UntilAsync(() => Task.FromResult(IncomingBytes == 2 * 1_000_000));
        Task sent = large.GetStream().WriteAsync(body.AsMemory(1_000..), _limit.Token).AsTask();
        Task<string> waiting = StatusOfAsync(large);

        for (int second = 1; second <= Seconds && bytesPerSecond > 0; second++)
        {
            long before = IncomingBytes;
            await upload.GetStream().WriteAsync(new byte[bytesPerSecond], _limit.Token);
            await UntilAsync(() => Task.FromResult(IncomingBytes >= before + (2 * bytesPerSecond)));
            _node.Clock.Advance(TimeSpan.FromSeconds(1));
        }

        if (bytesPerSecond > 0)
        {
            waiting.IsCompleted.ShouldBeFalse();
            await upload.GetStream().WriteAsync(new byte[1], _limit.Token);
            (await StatusOfAsync(upload)).ShouldBe("400", "the zeros have arrived, and are no JSON");
        }

        (await _node.Clock.AdvanceUntilAsync(waiting, TimeSpan.FromMilliseconds(500))).ShouldBe("200");
        await sent;
    }

    [Theory]
    [InlineData(null)]
    [InlineData("key")]
    public async Task A_receive_waits_while_unread_messages_fill_the_memory(string? key)
    {
        await StartAsync(clientBytes: 2_400_000);
        (await PublishAsync("eve", 900_000)).Status.ShouldBe(200);
        using ByteBudget.Holder stalled = _node.Access.Memory.Open(0, new MeteredClient { WaitsForClient = true });
        stalled.TryJoin(new Tenant(User: "eve"));
        using Reservation unread = stalled.Reserve(MemoryUse.Outgoing);
        unread.Add(1_000_000);
        unread.TryAdd(1_000_000).ShouldBeTrue("the stalled client has the permit");

        Task<Reply> receive = _node.As("eve").Post("/v1/queues/jobs/receive", """{"waitMs":1000}""", key);

        Reply reply = await _node.Clock.AdvanceUntilAsync(receive, TimeSpan.FromMilliseconds(500));
        (reply.Status, stalled.IsEvicted).ShouldBe((200, true));
        reply.Json.GetProperty("messages")[0].GetProperty("body").GetString()!.Length.ShouldBe(900_000);
    }

    [Fact]
    public async Task A_long_poll_goes_on_if_its_message_is_gone_after_the_wait_for_memory()
    {
        await StartAsync(clientBytes: 2_400_000);
        (await PublishAsync("eve", 900_000)).Status.ShouldBe(200);
        using ByteBudget.Holder reader = _node.Access.Memory.Open(0, new MeteredClient());
        reader.TryJoin(new Tenant(User: "eve"));
        using Reservation unread = reader.Reserve(MemoryUse.Outgoing);
        unread.Add(1_000_000);
        unread.TryAdd(1_000_000).ShouldBeTrue("the reader has the permit");
        int Receives() => _node.Http.Node.Submitted.Count(kind => kind == OperationKind.Receive);
        Task<Reply> poll = _node.As("eve").Post("/v1/queues/jobs/receive", """{"waitMs":20000}""");
        await _node.Http.Node.Polled.WaitAsync(_limit.Token);
        await UntilAsync(() => Task.FromResult(_node.Http.Node.RequestsInFlight.Count == 0));
        await UntilAsync(async () => (await _node.As("bob").Post("/v1/queues/jobs/receive", """{"autoAccept":true}"""))
            .Json.GetProperty("messages").GetArrayLength() == 1);
        int before = Receives();

        unread.Dispose();
        await UntilAsync(() => Task.FromResult(poll.IsCompleted || Receives() == before + 2));
        await PublishAsync("bob", 1);

        (await poll).Json.GetProperty("messages").GetArrayLength().ShouldBe(1);
    }

    [Fact]
    public async Task A_list_counts_with_the_size_of_its_messages_and_not_only_of_its_body()
    {
        await StartAsync();
        string list = JsonSerializer.Serialize(new { messages = Enumerable.Repeat(new { body = "" }, 500) });
        var commit = new TaskCompletionSource();
        _node.Http.Node.Pause = commit.Task;

        Task<Reply> published = _node.As("eve").Post("/v1/queues/jobs/messages", list);

        await UntilAsync(() => Task.FromResult(IncomingBytes > 40 * list.Length));
        commit.SetResult();
        (await published).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("""{"type":"*"}""", "type")]
    [InlineData("""{"type":"direct","arguments":{"a":"*"}}""", "arguments")]
    public async Task A_huge_field_of_the_management_api_is_refused_before_it_is_decoded(string json, string field)
    {
        await StartAsync();

        Reply refused = await _node.As("eve").Put("/api/exchanges/%2F/x", json.Replace("*", new string('x', 1_600_000)));

        refused.Body.ShouldContain($"the field \\\"{field}\\\" is too long");
    }

    [Fact]
    public async Task Huge_headers_are_refused_before_they_are_decoded()
    {
        await StartAsync();
        var message = new { body = "", headers = new { a = new string('x', 1_600_000) } };

        Reply refused = await _node.As("eve").Post("/v1/queues/jobs/messages", JsonSerializer.Serialize(message));

        refused.Body.ShouldContain("the field \\\"headers\\\" is too long");
    }

    [Theory]
    [InlineData(10, null)]
    [InlineData(1_000, "close")]
    public async Task A_connection_ends_after_a_response_with_very_many_headers(int count, string? connection)
    {
        await StartAsync();
        var message = new { body = "", headers = Enumerable.Range(0, count).ToDictionary(i => $"h{i}", _ => "") };
        await _node.As("eve").Post("/v1/queues/jobs/messages", JsonSerializer.Serialize(message));

        Reply received = await _node.As("eve").Post("/v1/queues/jobs/receive?raw=true");

        (received.Status, received.Header("Connection")).ShouldBe((200, connection));
    }

    [Fact]
    public async Task Parsed_json_counts_until_its_request_ends()
    {
        await StartAsync(clientBytes: 2_000_000);
        Task<Reply> poll = _node.As("eve").Post("/v1/queues/jobs/receive", """{"waitMs":60000}""".PadRight(600_000));
        await _node.Http.Node.Polled;

        UsedBytes.ShouldBeGreaterThan(600_000);
        await PublishAsync("bob", 1);
        await poll;
        await UntilAsync(() => Task.FromResult(UsedBytes == 0));
    }

    [Fact]
    public async Task Large_headers_count_until_their_request_ends()
    {
        await StartAsync();
        byte[] poll = """{"waitMs":60000}"""u8.ToArray();
        byte[] head = HeadOf("eve", "POST /v1/queues/jobs/receive", poll.Length);
        byte[] request = [.. head[..^2], .. Encoding.ASCII.GetBytes($"X: {new string('x', 15_000)}\r\n\r\n"), .. poll];

        await (await ConnectAsync()).GetStream().WriteAsync(request, _limit.Token);
        await _node.Http.Node.Polled;

        (UsedBytes + MeteredConnection.FixedBytes).ShouldBeGreaterThan(30_000);
    }

    [Fact]
    public async Task A_query_of_very_many_parameters_is_refused()
    {
        await StartAsync();

        Reply refused = await _node.As("eve").Get($"/v1/queues?{string.Join('&', Enumerable.Range(0, 129))}");

        refused.Body.ShouldContain("more than 128 parameters");
    }

    [Fact]
    public async Task A_node_with_little_memory_accepts_fewer_tokens()
    {
        await StartAsync(clientBytes: 640_000);

        Reply refused = await _node.As("eve").Post("/api/queues/%2F/jobs/get", JsonSerializer.Serialize(new int[10_000]));

        refused.Body.ShouldContain("more than 10000 JSON tokens");
    }

    [Fact]
    public async Task Lists_to_publish_wait_for_the_earlier_lists_of_their_user()
    {
        await StartAsync();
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
    public async Task Unread_errors_of_lists_count_and_leave_memory_to_another_user()
    {
        const long Limit = 2_000_000;
        await StartAsync(clientBytes: Limit);
        byte[] list = JsonSerializer.SerializeToUtf8Bytes(new { messages = Enumerable.Repeat(new { body = "" }, 1_000) });
        string firstLine = $"POST /v1/queues/{string.Concat(Enumerable.Repeat("%22", 255))}/messages";

        // The responses of one client have about 10 MB, more than the buffers of the operating system hold.
        for (int i = 1; i <= 3; i++)
        {
            byte[] request = [.. HeadOf("eve", firstLine, list.Length), .. list];
            _ = (await ConnectAsync()).GetStream().WriteAsync((byte[])[.. Enumerable.Repeat(request, 8).SelectMany(all => all)])
                .AsTask();
            await UntilAsync(() => Task.FromResult(_node.Access.Memory.BytesOf(MemoryUse.Buffered) > i * 50_000));
        }

        UsedBytes.ShouldBeLessThan(Limit / 2);
        (await PublishAsync("bob", 400_000)).Status.ShouldBe(200);
        _clients.ForEach(client => client.Dispose());
        await UntilAsync(() => Task.FromResult(UsedBytes == 0));
    }

    [Fact]
    public async Task A_user_whose_uploads_fill_its_share_still_receives_and_settles()
    {
        await StartWithFullUploadAsync();
        await PublishAsync("bob", 170_000);

        Reply received = await _node.As("eve").Post("/v1/queues/jobs/receive");

        string receipt = received.Json.GetProperty("messages")[0].GetProperty("receipt").GetString()!;
        await UntilAsync(() => Task.FromResult(_node.Access.Memory.BytesOf(MemoryUse.Outgoing) == 0));
        string settle = $$"""{"outcome":"accept","receipts":["{{receipt}}"]}""".PadRight(100_000);
        (await _node.As("eve").Post("/v1/queues/jobs/settle", settle)).Status.ShouldBe(200);
    }

    [Fact]
    public async Task One_user_cannot_take_all_connections()
    {
        await StartAsync(new HttpOptions { MaxConnections = 40 });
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

    [Fact]
    public async Task Connections_without_a_login_give_way_to_users()
    {
        await StartAsync(new HttpOptions { MaxConnections = 40 });
        TcpClient earlier = await SendAsync("bob", "GET /v1/whoami");
        await StatusOfAsync(earlier);
        for (int i = 0; i < 50; i++)
        {
            TcpClient anonymous = await ConnectAsync();
            await anonymous.GetStream().WriteAsync("GET /healthz/live HTTP/1.1\r\nHost: t\r\n\r\n"u8.ToArray(), _limit.Token);
            await StatusOfAsync(anonymous);
        }

        for (int i = 0; i < 20; i++)
        {
            (await StatusOfAsync(await SendAsync("bob", "GET /v1/whoami"))).ShouldBe("200");
        }

        await earlier.GetStream().WriteAsync(HeadOf("bob", "GET /v1/nothing", contentLength: 0), _limit.Token);
        using var lines = new StreamReader(earlier.GetStream());
        await UntilAsync(async () => (await lines.ReadLineAsync(_limit.Token)).ShouldNotBeNull().Contains("HTTP/1.1 404"));
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        _limit.Dispose();
        await _node.DisposeAsync();
    }

    private async Task StartAsync(HttpOptions? options = null, long clientBytes = Service.ClientBytes)
    {
        _node = await SecuredService.StartAsync(http: options, clientBytes: clientBytes);
        await _node.Http.Put("/v1/queues/jobs");
        foreach (string user in Users)
        {
            await _node.As("admin")
                .Put($"/api/users/{user}", $$"""{"password": "{{SecuredService.Password}}", "tags": "management"}""");
            await _node.PermitAsync(user, ".*", ".*", ".*");
        }
    }

    /// <summary>The list has about 10 MB, more than the buffers of a connection.</summary>
    private async Task StartWithLargeListAsync()
    {
        await StartAsync(clientBytes: FiveListsBytes);
        await _node.Http.Put("/v1/exchanges/x", """{"type":"headers"}""");
        for (int i = 0; i < Bindings; i++)
        {
            var headers = new { a = i + new string('\u0001', 16_000) };
            string binding = JsonSerializer.Serialize(new { queue = "jobs", headers });
            (await _node.Http.Post("/v1/exchanges/x/bindings", binding)).Status.ShouldBe(201);
        }
    }

    /// <summary>A body counts twice, so this upload exceeds what one connection may take, and has its user's permit.</summary>
    private async Task<TcpClient> StartWithFullUploadAsync(int restBytes = 1_000)
    {
        await StartAsync(clientBytes: 2_400_000);
        TcpClient upload = await SendAsync("eve", "POST /v1/queues/jobs/messages", contentLength: 999_000 + restBytes);
        await upload.GetStream().WriteAsync(new byte[999_000], _limit.Token);
        await UntilAsync(() => Task.FromResult(IncomingBytes == 2 * 999_000));
        return upload;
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
        TcpClient client = await ConnectAsync();
        await client.GetStream().WriteAsync(HeadOf(user, firstLine, contentLength), _limit.Token);
        return client;
    }

    private async Task<TcpClient> ConnectAsync()
    {
        var client = new TcpClient { ReceiveBufferSize = 4_096 };
        _clients.Add(client);
        await client.ConnectAsync(_node.Http.Address, _limit.Token);
        return client;
    }

    private static byte[] HeadOf(string user, string firstLine, int contentLength)
    {
        string login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{SecuredService.Password}"));
        return Encoding.UTF8.GetBytes($"{firstLine} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\n"
            + $"Content-Type: application/json\r\nContent-Length: {contentLength}\r\n\r\n");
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
