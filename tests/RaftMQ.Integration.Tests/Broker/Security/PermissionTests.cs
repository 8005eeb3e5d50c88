using System.Buffers.Text;
using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Security;

/// <summary>A user cannot reach forbidden queues through permitted queues.</summary>
public sealed class PermissionTests : IAsyncLifetime
{
    private SecuredService _node = null!;

    private Service Shop => _node.As("shop");

    private Service Admin => _node.As("admin");

    public async ValueTask InitializeAsync()
    {
        _node = await SecuredService.StartAsync();
        await Admin.Put("/v1/queues/secret");
        await Admin.Put("/v1/queues/shop.orders");
        await Admin.Put("/v1/exchanges/secrets", """{"type": "fanout"}""");
        await _node.AddUserAsync("shop");
        await _node.PermitAsync("shop", "^shop", "^shop", "^shop");
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData("POST", "/v1/queues/secret/messages", """{"body": "m"}""", "write permission for the queue \"secret\"")]
    [InlineData("POST", "/v1/queues/secret/messages?confirm=none", """{"body": "m"}""", "write")]
    [InlineData("POST", "/v1/queues/secret/receive", """{"waitMs": 10}""", "read permission for the queue \"secret\"")]
    [InlineData("PUT", "/v1/queues/shop.new", """{"deadLetterQueue": "secret"}""", "write permission for the queue \"secret\"")]
    [InlineData("PATCH", "/v1/queues/shop.orders", """{"deadLetterExchange": "secrets"}""", "exchange \"secrets\"")]
    [InlineData("PUT", "/v1/exchanges/shop.x", """{"type": "direct", "alternateExchange": "secrets"}""", "exchange \"secrets\"")]
    [InlineData("POST", "/v1/exchanges/secrets/bindings", """{"queue": "shop.orders"}""", "read permission")]
    [InlineData("POST", "/v1/exchanges/shop.x/bindings", """{"queue": "secret"}""", "write permission")]
    [InlineData("POST", "/v1/queues/shop.orders/redrive?toSource=true", "", "amq.default")]
    [InlineData("POST", "/v1/transactions",
        """{"publish": [{"queue": "shop.orders", "body": "m"}, {"queue": "secret", "body": "m"}]}""", "\"secret\"")]
    public async Task Each_name_of_a_request_is_checked(string method, string path, string body, string missing)
    {
        (ulong, ulong) before = _node.Http.Node.State;

        (await Shop.Send(new HttpMethod(method), path, body, cancellation: TestContext.Current.CancellationToken))
            .ShouldBeProblem(Reason.NotPermitted, missing);

        _node.Http.Node.State.ShouldBe(before);
    }

    [Fact]
    public async Task A_receipt_with_any_changed_byte_settles_nothing()
    {
        await ReceiveAsync("secret");
        await ReceiveAsync("shop.orders");
        byte[] own = await ReceiveAsync("shop.orders");
        (ulong, ulong) before = _node.Http.Node.State;

        for (int place = 0; place < own.Length; place++)
        {
            byte[] forged = [.. own];
            forged[place]--;

            // The first four bytes name the cluster.
            string expected = place < 4 ? "stale-receipt" : "bad-receipt";
            (await AcceptAsync("shop.orders", forged)).ShouldBe([expected, expected]);
        }

        _node.Http.Node.State.ShouldBe(before);
        (await AcceptAsync("shop.orders", own)).ShouldBe([null, null]);
    }

    [Fact]
    public async Task A_receipt_is_useless_without_the_read_permission_or_the_secret_of_the_cluster()
    {
        (byte[] foreign, byte[] own) = (await ReceiveAsync("secret"), await ReceiveAsync("shop.orders"));

        (await AcceptAsync("secret", foreign)).ShouldBe(["not-permitted", "not-permitted"]);
        _node.Http.Node.Status = _node.Http.Node.Status with { Secret = new(43) };
        (await AcceptAsync("shop.orders", own)).ShouldBe(["bad-receipt", "bad-receipt"]);
    }

    [Theory]
    [InlineData("shop", "", 200)]
    [InlineData("admin", "", 200)]
    [InlineData("other", "", 403)]
    [InlineData("other", "?search=r", 403)]
    [InlineData("other", "?search=nothing", 403)]
    [InlineData("other", "/3.0.1", 403)]
    public async Task Only_its_user_and_administrators_see_the_messages_of_an_exclusive_queue(
        string user, string query, int status)
    {
        await _node.AddUserAsync("other", "operator");
        await _node.PermitAsync("other", ".*", ".*", ".*");
        var declare = new DeclareQueue(QueueName.Of("shop.replies"), QueueSettings.Default, owner: 1);
        await _node.Http.Node.SubmitAsync(
            QueueRequest.Of(declare with { OwningUser = User.TagOf("shop") }), TestContext.Current.CancellationToken);
        await Admin.Post("/v1/queues/shop.replies/messages", """{"body": "the reply"}""");

        Reply peeked = await _node.As(user).Get("/v1/queues/shop.replies/messages" + query);

        (peeked.Status, peeked.Body.Contains("the reply", StringComparison.Ordinal)).ShouldBe((status, status == 200));
        (await _node.As(user).Get("/v1/queues")).Body.ShouldContain("shop.replies");
    }

    [Theory]
    [InlineData("/v1/users/shop", 401, false)]
    [InlineData("/v1/users/shop", 401, true)]
    [InlineData("/v1/users/shop/permissions/%2F", 403, false)]
    [InlineData("/v1/users/shop/permissions/%2F", 403, true)]
    public async Task A_waiting_receive_ends_with_its_right_and_gets_no_message(string removed, int status, bool publishes)
    {
        Task<Reply> waiting = Shop.Post("/v1/queues/shop.orders/receive", """{"waitMs": 60000}""");
        await _node.Http.Node.Polled;

        await Admin.Delete(removed);
        if (publishes)
        {
            await Admin.Post("/v1/queues/shop.orders/messages", """{"body": "m"}""");
        }
        else
        {
            _node.Http.Cluster.Clock.Advance(TimeSpan.FromSeconds(1));
        }

        (await waiting.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken)).Status.ShouldBe(status);
        _node.Http.ReceivedBytes.ShouldBe(0);
        (await Admin.Post("/v1/queues/shop.orders/receive")).Json.GetProperty("messages").GetArrayLength()
            .ShouldBe(publishes ? 1 : 0);
    }

    [Fact]
    public async Task A_waiting_read_of_a_stream_ends_when_its_permission_is_revoked()
    {
        await Admin.Put("/v1/queues/shop.events", """{"type": "stream"}""");
        Task<Reply> waiting = Shop.Post("/v1/queues/shop.events/read", """{"waitMs": 60000}""");
        await _node.Http.Node.Polled.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken);

        await Admin.Delete("/v1/users/shop/permissions/%2F");
        _node.Http.Cluster.Clock.Advance(TimeSpan.FromSeconds(1));

        (await waiting.WaitAsync(TestCluster.Patience, TestContext.Current.CancellationToken)).Status.ShouldBe(403);
    }

    [Fact]
    public async Task Each_user_has_its_own_request_keys()
    {
        await Admin.Post("/v1/queues/secret/messages", """{"body": "m"}""", key: "1");

        (await Shop.Post("/v1/queues/shop.orders/messages", """{"body": "m"}""", key: "1"))
            .Body.ShouldContain("\"duplicate\":false");
        (await Shop.Post("/v1/queues/shop.orders/messages", """{"body": "m"}""", key: "1"))
            .Body.ShouldContain("\"duplicate\":true");
    }

    [Theory]
    [InlineData("shop", 200)]
    [InlineData("admin", 400)]
    public async Task A_message_names_only_its_own_user(string user, int status)
    {
        await _node.As("admin").Put("/api/users/shop", $$"""{"password": "{{SecuredService.Password}}", "tags": "management"}""");
        await _node.PermitAsync("shop", "", "^amq.default$", "");

        Reply reply = await Shop.Post(
            "/api/exchanges/%2F/amq.default/publish",
            $$"""{"routing_key": "shop.orders", "properties": {"user_id": "{{user}}"}, "payload": "m"}""");

        reply.Status.ShouldBe(status);
    }

    [Fact]
    public async Task The_default_exchange_opens_all_queues_as_in_RabbitMQ()
    {
        await _node.PermitAsync("shop", "", "^amq\\.default$", "");

        (await Shop.Post("/v1/queues/secret/messages", """{"body": "m"}""")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task An_empty_pattern_permits_nothing_and_one_that_would_backtrack_gets_its_exact_result()
    {
        await _node.PermitAsync("shop", "^(a|a?)+(?=b)b$|c", "", "");

        (await Shop.Post("/v1/queues/shop.orders/receive")).Status.ShouldBe(403);
        (await Shop.Put($"/v1/queues/{new string('a', 200)}d")).Status.ShouldBe(403);
        (await Shop.Put($"/v1/queues/{new string('a', 200)}c")).Status.ShouldBe(201);
        (await Shop.Put("/v1/queues/ab")).Status.ShouldBe(201);
    }

    [Theory]
    [InlineData("/v1/vhosts")]
    [InlineData("/api/vhosts")]
    [InlineData("/api/queues")]
    [InlineData("/api/exchanges")]
    [InlineData("/api/bindings")]
    [InlineData("/api/policies")]
    public async Task Lists_have_only_the_virtual_hosts_of_the_user(string path)
    {
        await Admin.Put("/v1/vhosts/hidden");
        await Admin.Put("/v1/queues/q?vhost=hidden");
        await Admin.Put("/v1/policies/p?vhost=hidden", """{"pattern": ".", "settings": {"maxMessages": 5}}""");

        (await Admin.Get(path)).Body.ShouldContain("hidden");
        (await Shop.Get(path)).Body.ShouldNotContain("hidden");
        (await Shop.Get("/v1/queues?vhost=hidden")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_new_user_and_a_new_permission_work_at_once_on_a_node_that_lags()
    {
        _node.Http.Node.Lags = true;

        (await Admin.Put("/api/users/new", $$"""{"password": "{{SecuredService.Password}}"}""")).Status.ShouldBe(201);
        (await _node.As("new").Get("/v1/whoami")).Status.ShouldBe(200);
        await Admin.Put("/api/permissions/%2F/new", """{"configure": "", "write": "", "read": ".*"}""");
        (await _node.As("new").Post("/v1/queues/secret/receive")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_node_that_is_not_caught_up_does_not_trust_its_users()
    {
        (await Shop.Get("/v1/queues")).Status.ShouldBe(200);
        _node.Http.Node.Lags = true;
        await Admin.Delete("/v1/users/shop");

        _node.Http.Node.FallBehind();

        (await Shop.Get("/v1/queues")).Status.ShouldBe(401);
    }

    [Fact]
    public async Task Without_a_leader_a_monitor_still_sees_the_node()
    {
        await _node.AddUserAsync("monitor", "monitor");
        _node.Http.Node.FallBehind();
        _node.Http.Node.Status = _node.Http.Node.Status with { Leader = null };
        _node.Http.Node.Prescribed = new(Replica.Requests.RequestOutcome.NoLeader, null);

        (await _node.As("monitor").Get("/v1/node")).Status.ShouldBe(200);
        (await _node.As("monitor", "wrong").Get("/v1/node")).Status.ShouldBe(401);
        (await _node.As("monitor").Get("/v1/queues")).Reason.ShouldBe("no-leader");
    }

    /// <summary>Accepts a message in a transaction, and then alone. Returns the two error codes.</summary>
    private async Task<string?[]> AcceptAsync(string queue, byte[] receipt)
    {
        string fields = $"\"outcome\": \"accept\", \"receipts\": [\"{Base64Url.EncodeToString(receipt)}\"]";
        Reply together = await Shop.Post("/v1/transactions", $$"""{"settle": [{"queue": "{{queue}}", {{fields}}}]}""");
        Reply alone = await Shop.Post($"/v1/queues/{queue}/settle", $"{{{fields}}}");
        return [together.Status == 200 ? null : together.Reason, alone.Status == 200 ? null : alone.Reason];
    }

    private async Task<byte[]> ReceiveAsync(string queue)
    {
        await Admin.Post($"/v1/queues/{queue}/messages", """{"body": "m"}""");
        JsonElement message = (await Admin.Post($"/v1/queues/{queue}/receive")).Json.GetProperty("messages")[0];
        return Base64Url.DecodeFromChars(message.GetProperty("receipt").GetString());
    }
}
