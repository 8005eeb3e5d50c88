using System.Buffers.Text;
using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Testing.Http;

namespace RaftMQ.Http.Tests.Users;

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
    public async Task A_forged_receipt_does_not_settle_a_message_of_another_queue()
    {
        byte[] foreign = await ReceiveAsync("secret");
        byte[] forged = await ReceiveAsync("shop.orders");
        string own = Base64Url.EncodeToString(forged);
        foreign.AsSpan(0, 16).CopyTo(forged);
        string[] receipts = [Base64Url.EncodeToString(forged)];

        Reply alone = await Shop.Post(
            "/v1/queues/shop.orders/settle", JsonSerializer.Serialize(new { outcome = "accept", receipts }));
        Reply together = await Shop.Post(
            "/v1/transactions",
            JsonSerializer.Serialize(new { settle = new[] { new { queue = "shop.orders", outcome = "accept", receipts } } }));

        alone.ShouldBeProblem(Reason.NotPermitted, "read permission");
        together.ShouldBeProblem(Reason.NotPermitted, "read permission");
        (await Shop.Post("/v1/queues/shop.orders/settle", $$"""{"outcome": "accept", "receipts": ["{{own}}"]}"""))
            .Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_receipt_of_a_future_queue_is_refused()
    {
        byte[] forged = await ReceiveAsync("shop.orders");
        forged[0] = 3;
        string body = $$"""{"outcome": "accept", "receipts": ["{{Base64Url.EncodeToString(forged)}}"]}""";

        (await Shop.Post("/v1/queues/shop.orders/settle", body)).ShouldBeProblem(Reason.BadReceipt, "never existed");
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

        (await waiting.WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken)).Status.ShouldBe(status);
        _node.Http.Node.ReceivedBytes.ShouldBe(0);
        (await Admin.Post("/v1/queues/shop.orders/receive")).Json.GetProperty("messages").GetArrayLength()
            .ShouldBe(publishes ? 1 : 0);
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
    public async Task A_message_names_only_its_own_user(string user, int status) => (await Shop.Post(
        "/api/exchanges/%2F/amq.default/publish",
        $$"""{"routing_key": "shop.orders", "properties": {"user_id": "{{user}}"}, "payload": "m"}""")).Status.ShouldBe(status);

    [Fact]
    public async Task The_default_exchange_opens_all_queues_as_in_RabbitMQ()
    {
        await _node.PermitAsync("shop", "", "^amq\\.default$", "");

        (await Shop.Post("/v1/queues/secret/messages", """{"body": "m"}""")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task An_empty_pattern_and_one_that_takes_too_long_permit_nothing()
    {
        await _node.PermitAsync("shop", "^(a|a?)+(?=b)b$|c", "", "");

        (await Shop.Post("/v1/queues/shop.orders/receive")).Status.ShouldBe(403);
        (await Shop.Put($"/v1/queues/{new string('a', 200)}c")).Status.ShouldBe(403);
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
        await Admin.Put("/v1/policies/p?vhost=hidden", """{"pattern": "*", "settings": {}}""");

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

        _node.Http.Node.Status = _node.Http.Node.Status with { IsCaughtUp = false };

        (await Shop.Get("/v1/queues")).Status.ShouldBe(401);
    }

    [Fact]
    public async Task Without_a_leader_a_monitor_still_sees_the_node()
    {
        await _node.AddUserAsync("monitor", "monitor");
        _node.Http.Node.Status = _node.Http.Node.Status with { IsCaughtUp = false, Leader = null };
        _node.Http.Node.Prescribed = new(Replica.Requests.RequestOutcome.NoLeader, null);

        (await _node.As("monitor").Get("/v1/node")).Status.ShouldBe(200);
        (await _node.As("monitor", "wrong").Get("/v1/node")).Status.ShouldBe(401);
        (await _node.As("monitor").Get("/v1/queues")).Reason.ShouldBe("no-leader");
    }

    private async Task<byte[]> ReceiveAsync(string queue)
    {
        await Admin.Post($"/v1/queues/{queue}/messages", """{"body": "m"}""");
        JsonElement message = (await Admin.Post($"/v1/queues/{queue}/receive")).Json.GetProperty("messages")[0];
        return Base64Url.DecodeFromChars(message.GetProperty("receipt").GetString());
    }
}
