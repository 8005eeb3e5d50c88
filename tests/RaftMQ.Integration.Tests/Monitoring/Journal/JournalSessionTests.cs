using System.Text.Json;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Contracts;
using RaftMQ.Embedded;
using RaftMQ.Queues.Limits;
using RaftMQ.Storage;
using RaftMQ.Storage.Files;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Journal;

/// <summary>Traces, histories and searches, as clients see them.</summary>
public sealed class JournalSessionTests
{
    private const string TraceId = "0af7651916cd43dd8448eb211c80319c";

    [Fact]
    public async Task Any_node_tells_what_the_clients_of_other_nodes_have_done_with_a_message()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3);
        await using IConnection checkout = await ConnectAsync(cluster, 1, "checkout");
        await using IConnection pay = await ConnectAsync(cluster, 2, "pay-1");
        IChannel shop = await checkout.CreateChannelAsync(new(true, true)), worker = await pay.CreateChannelAsync();
        await shop.QueueDeclareAsync("failed", true, false, false);
        await shop.QueueDeclareAsync("invoices", true, false, false);
        await shop.QueueDeclareAsync("payments", true, false, false, DeadLettersTo("failed"));
        await shop.QueueBindAsync("invoices", "amq.topic", "order.*");
        await shop.QueueBindAsync("payments", "amq.topic", "order.*");
        var rejected = new TaskCompletionSource();
        var consumer = new AsyncEventingBasicConsumer(worker);
        consumer.ReceivedAsync += async (_, delivery) =>
        {
            await worker.BasicRejectAsync(delivery.DeliveryTag, requeue: false);
            rejected.SetResult();
        };
        await worker.BasicConsumeAsync("payments", autoAck: false, consumer);
        await shop.BasicPublishAsync("amq.topic", "order.new", true, new BasicProperties { MessageId = "4711" }, new byte[1]);
        await rejected.Task.WaitAsync(TestCluster.Patience);
        await worker.CloseAsync();
        await shop.QueueDeleteAsync("invoices");

        TraceResponse trace = await GetAsync<TraceResponse>(cluster, 3, "trace?id=4711");

        MessageTrace message = trace.Messages.ShouldHaveSingleItem();
        message.Events.Select(each => $"{each.Queue}: {each.Text.Split(" (127.0.0.1)")[0]}").ShouldBe(
        [
            ": published to amq.topic with the key order.new, by checkout", "payments: delivered to pay-1",
            "payments: rejected by pay-1", "payments: dead-lettered to failed",
            "invoices: removed when the queue was deleted by checkout",
        ]);
        message.Events[0].Queues.ShouldBe(["invoices", "payments"]);
        message.Copies.Select(copy => (copy.Queue, copy.State)).ShouldBe([("failed", "ready")]);
        (trace.Coverage.Node, trace.Coverage.Gaps.Count).ShouldBe((3u, 0));
        trace.Coverage.SinceMs.ShouldBeLessThanOrEqualTo(message.Events[0].TimeMs);
    }

    /// <summary>Each round has another client. A killed node has not written the last second of its journal.</summary>
    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 2)]
    public async Task In_a_random_history_with_restarts_each_trace_agrees_with_what_the_clients_saw(int nodes, int seed)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes);
        (var random, Dictionary<string, List<string>> seen) = (new Random(seed), []);
        for (int round = 0; round < 8; round++)
        {
            await using (IConnection connection = await ConnectAsync(cluster, (uint)random.Next(nodes) + 1, $"c{round}"))
            {
                await WorkAsync(await connection.CreateChannelAsync(new(true, true)), $"c{round}", random, seen);
                await connection.CloseAsync();
            }

            await (round % 2 == 0 ? cluster.Embedded.Nodes[random.Next(nodes)].RestartAsync() : Task.CompletedTask);
        }

        foreach ((string id, List<string> steps) in seen)
        {
            TraceResponse trace = await GetAsync<TraceResponse>(cluster, (uint)random.Next(nodes) + 1, $"trace?id={id}");
            trace.Messages.ShouldHaveSingleItem().Events.Select(each => $"{each.Kind} {each.Client}").ShouldBe(steps, id);
            trace.Coverage.Gaps.ShouldBeEmpty();
        }
    }

    [Theory]
    [InlineData("order-1", 1)]
    [InlineData("cart-9", 2)]
    [InlineData("customer-5", 1)]
    [InlineData(TraceId, 1)]
    [InlineData("order", 0)]
    [InlineData("jobs", 0)]
    [InlineData("secret", 0)]
    public async Task Each_kind_of_id_finds_a_message_that_is_gone_and_no_other_text_does(string id, int found)
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.Put("/v1/queues/jobs");
        var headers = new Dictionary<string, string>
        {
            ["x-group-id"] = "customer-5",
            ["traceparent"] = $"00-{TraceId}-b7ad6b7169203331-00",
        };
        await PublishAsync(service, "jobs", new { body = "secret", messageId = "order-1", correlationId = "cart-9", headers });
        string own = await PublishAsync(service, "jobs", new { body = "secret", correlationId = "cart-9", replyTo = "me" });
        await service.Post("/v1/queues/jobs/purge");

        (await TraceAsync(service, id)).Messages.Count.ShouldBe(found);
        (await TraceAsync(service, own)).Messages.ShouldHaveSingleItem().CorrelationId.ShouldBe("cart-9");
        (await TraceAsync(service, "cart-9&limit=1")).ShouldSatisfyAllConditions(
            newest => newest.More.ShouldBeTrue(), newest => newest.Messages.ShouldHaveSingleItem().Id.ShouldBe(own));
    }

    [Theory]
    [InlineData("admin", "a,b", 2)]
    [InlineData("reader", "a", 1)]
    [InlineData("monitor", null, 0)]
    public async Task A_trace_and_a_search_show_only_the_queues_that_the_user_may_read(string user, string? queues, int matches)
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await node.AddUserAsync("monitor", "monitor");
        await node.AddUserAsync("reader");
        await node.PermitAsync("reader", "", "^b$", "^(a|amq.*)$");
        foreach (string queue in (string[])["a", "b"])
        {
            await node.Http.Put($"/v1/queues/{queue}");
            await node.Http.Post("/v1/exchanges/amq.fanout/bindings", $$"""{"queue":"{{queue}}"}""");
        }

        await node.Http.Post("/v1/exchanges/amq.fanout/messages", """{"body":"both","messageId":"m"}""");
        await PublishAsync(node.Http, "b", new { body = "only b", messageId = "hidden" });

        Service client = node.As(user);
        (await TraceAsync(client, "m")).Messages.Select(each => string.Join(',', each.Events[0].Queues!))
            .ShouldBe(queues is null ? [] : [queues]);
        (await TraceAsync(client, "hidden")).Messages.Count.ShouldBe(user == "admin" ? 1 : 0);
        Read<HistoryResponse>(await client.Get("/v1/queues/b/history")).Events[0].User
            .ShouldBe(user == "reader" ? null : "admin");
        SearchResponse search = Read<SearchResponse>(await client.Get("/v1/search?text=both"));
        (search.Matches.Count, search.Total).ShouldBe((matches, user == "admin" ? 3 : matches));
    }

    [Fact]
    public async Task The_history_of_a_deleted_queue_says_who_did_what_and_why_it_was_deleted()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await ConnectAsync(cluster, 1, "bot");
        IChannel channel = await connection.CreateChannelAsync(new(true, true));
        await channel.ExchangeDeclareAsync("shop", "direct", durable: true, autoDelete: true);
        await channel.QueueDeclareAsync("sms", true, false, autoDelete: true);
        await channel.QueueBindAsync("sms", "shop", "a");
        await channel.BasicPublishAsync("shop", "a", new byte[1]);
        await channel.QueuePurgeAsync("sms");
        await channel.QueueUnbindAsync("sms", "shop", "a");
        await channel.BasicCancelAsync(await channel.BasicConsumeAsync("sms", false, new AsyncEventingBasicConsumer(channel)));

        HistoryResponse queue = await GetAsync<HistoryResponse>(cluster, 1, "queues/sms/history");
        HistoryResponse exchange = await GetAsync<HistoryResponse>(cluster, 1, "exchanges/shop/history?limit=2");

        queue.Events.Reverse().Select(each => $"{each.Kind} {each.Cause ?? each.Client}").ShouldBe(
        [
            "declared bot", "bound bot", "purged bot", "unbound bot", "consumer-joined bot", "consumer-left bot",
            "deleted last-consumer-left",
        ]);
        exchange.Events.Select(each => $"{each.Kind} {each.Cause}").ShouldBe(["deleted last-binding-removed", "unbound "]);
        (queue.More, exchange.More).ShouldBe((false, true));
    }

    [Fact]
    public async Task The_history_names_a_policy_that_has_displaced_another()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.Put("/v1/queues/jobs");
        await service.Put("/v1/policies/old", """{"pattern":".","settings":{"maxMessages":9}}""");
        await service.Put("/v1/policies/new", """{"pattern":".","priority":5,"settings":{"maxMessages":8}}""");
        await service.Delete("/v1/policies/old");
        await service.Delete("/v1/policies/new");

        HistoryResponse history = Read<HistoryResponse>(await service.Get("/v1/queues/jobs/history"));

        history.Events.Where(each => each.Cause == "policy").Reverse().Select(each => each.Text.Split(": ")[1]).ShouldBe(
            ["the policy old applies", "the policy new applies instead of old", "the policy new no longer applies"]);
    }

    [Fact]
    public async Task The_drops_of_private_queues_are_one_entry_and_each_queue_keeps_its_history()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        string name = "";
        await using (IConnection tabs = await cluster.ConnectAsync())
        {
            IChannel channel = await tabs.CreateChannelAsync(new(true, true));
            for (int i = 0; i < 70; i++)
            {
                await channel.BasicPublishAsync("", name = await channel.QueueDeclareAsync(), new byte[1]);
            }

            await tabs.CloseAsync();
        }

        DropResponse drop = (await GetAsync<DropListResponse>(cluster, 1, "drops")).Drops.ShouldHaveSingleItem();

        (drop.Queue, drop.Exchange, drop.Count, drop.Intended).ShouldBe((null, null, 70, true));
        (await GetAsync<HistoryResponse>(cluster, 1, $"queues/{name}/history")).Events[0].Cause.ShouldBe("owner-left");
    }

    [Fact]
    public async Task A_search_goes_through_all_queues_and_states_in_steps()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        for (int i = 0; i < 60; i++)
        {
            await service.Put($"/v1/queues/q{i}");
            await PublishAsync(service, $"q{i}", new { body = i == 59 ? "a needle" : "hay" });
        }

        await PublishAsync(service, "q0", new { body = new string('x', 999) + "needle", delayMs = 99_000 });
        var hay = new { messages = Enumerable.Repeat(new { body = "hay" }, 1_000) };
        await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => PublishAsync(service, "q1", hay)));
        await PublishAsync(service, "q1", new { body = "needle" });
        await service.Post("/v1/queues/q59/receive");
        List<SearchResponse> steps = [];
        while (steps is [] or [.., { Next: not null }] && steps.Count < 10)
        {
            string after = steps is [] ? "" : $"&after={steps[^1].Next}";
            steps.Add(Read<SearchResponse>(await service.Get($"/v1/search?text=needle{after}")));
        }

        steps.SelectMany(step => step.Matches).Select(match => $"{match.Queue} {match.State} {match.Excerpt}")
            .ShouldBe([$"q0 delayed …{new string('x', 40)}needle", "q1 ready needle", "q59 unacked a needle"]);
        (steps.Count, steps.Sum(step => step.Searched), steps[0].Total).ShouldBe((3, 6_062, 6_062));
        (await service.Get($"/v1/queues/q59/messages?state=unacked&search={steps[^1].Matches[0].Id}")).Json
            .GetProperty("messages").GetArrayLength().ShouldBe(1, "the broker's id finds its message");
    }

    [Fact]
    public async Task A_journal_whose_disk_hangs_delays_no_client_and_no_warning()
    {
        var disk = new FaultyFiles();
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan => plan with { JournalFiles = disk });
        using FaultyFiles released = disk;
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new(true, true));
        await channel.QueueDeclareAsync("orders", true, false, false);
        Task<TraceResponse> trace = GetAsync<TraceResponse>(cluster, 1, "trace?id=m");
        await disk.IsHanging.Task.WaitAsync(TestCluster.Patience);

        await channel.BasicPublishAsync("", "ordrs", false, new BasicProperties { MessageId = "m" }, new byte[1]);

        (await GetAsync<Overview>(cluster, 1, "overview")).Problems.ShouldHaveSingleItem().Code.ShouldBe("unroutable");
        trace.IsCompleted.ShouldBeFalse();
        disk.Dispose();
        await trace;
        (await GetAsync<TraceResponse>(cluster, 1, "trace?id=m")).Messages.ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_journal_that_cannot_open_still_gives_its_events_to_the_diagnosis()
    {
        var disk = new FaultyFiles { Failure = new InvalidOperationException() };
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan => plan with { JournalFiles = disk });
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new(true, true));
        await channel.QueueDeclareAsync("orders", true, false, false);

        await channel.BasicPublishAsync("", "ordrs", new byte[1]);

        cluster.HostOf(1).Monitor.Journal.Recent.All(nowMs: 0).Select(drop => $"{drop.What.RoutingKey}").ShouldBe(["ordrs"]);
    }

    [Fact]
    public async Task A_journal_goes_on_after_the_process_has_had_too_many_open_files()
    {
        var disk = new FaultyFiles { Failure = new TooManyOpenFilesException("journal") };
        disk.Dispose();
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan => plan with { JournalFiles = disk });
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new(true, true));
        await GetAsync<TraceResponse>(cluster, 1, "trace?id=m");

        disk.Failure = null;
        await channel.BasicPublishAsync("", "orders", false, new BasicProperties { MessageId = "m" }, new byte[1]);

        (await GetAsync<TraceResponse>(cluster, 1, "trace?id=m")).Messages.ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_single_node_writes_no_event_before_its_entry_is_synced()
    {
        (var syncs, var files) = (new HeldSyncs(), new MemoryFileSystem());
        await using TestCluster cluster =
            await TestCluster.StartWithAsync(1, plan => plan with { WrapFiles = syncs.Wrap, JournalFiles = files });
        await using IConnection connection = await cluster.ConnectAsync();
        using HeldSyncs released = syncs;
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("orders", true, false, false);
        syncs.Hold();
        await channel.BasicPublishAsync("", "orders", new byte[1]);
        await TestCluster.EventuallyAsync(() => cluster.Node.Status.MessageCount == 1);

        await cluster.HostOf(1).Monitor.Journal.StopAsync(writesRest: true);

        files.List().ShouldNotContain(name => name.StartsWith("traffic", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_journal_that_is_off_writes_nothing_and_says_how_to_turn_it_on()
    {
        var files = new MemoryFileSystem();
        await using TestCluster cluster = await TestCluster.StartWithAsync(
            1, plan => plan with { Node = plan.Node with { JournalBytes = 0 }, JournalFiles = files });
        using var http = new HttpClient { BaseAddress = cluster.Urls[0] };
        await http.PutAsync("/v1/queues/jobs", null);

        using HttpResponseMessage response = await http.GetAsync("/v1/trace?id=m");
        await cluster.HostOf(1).Monitor.Journal.StopAsync(writesRest: true);

        ((int)response.StatusCode).ShouldBe(404);
        (await response.Content.ReadAsStringAsync()).ShouldContain("budgets.journalBytes");
        files.List().ShouldAllBe(name => name.StartsWith("manifest", StringComparison.Ordinal));
    }

    /// <summary>Publishes, receives and settles at random, and notes each step as its trace should show it.</summary>
    private static async Task WorkAsync(IChannel channel, string client, Random random, Dictionary<string, List<string>> seen)
    {
        await channel.QueueDeclareAsync("failed", true, false, false);
        await channel.QueueDeclareAsync("jobs", true, false, false, DeadLettersTo("failed"));
        for (int step = 0; step < 30; step++)
        {
            (string queue, int choice) = (random.Next(3) == 0 ? "failed" : "jobs", random.Next(8));
            if (choice > 4)
            {
                string id = $"m{seen.Count}";
                await channel.BasicPublishAsync("", "jobs", true, new BasicProperties { MessageId = id }, new byte[1]);
                seen.Add(id, [$"published {client}"]);
            }
            else if (await channel.BasicGetAsync(queue, autoAck: choice == 0) is { } got)
            {
                (ValueTask settling, string[] steps) = choice switch
                {
                    0 => (ValueTask.CompletedTask, (string[])[]),
                    1 => (channel.BasicAckAsync(got.DeliveryTag, false), [$"acked {client}"]),
                    2 => (channel.BasicNackAsync(got.DeliveryTag, false, requeue: true), [$"returned {client}"]),
                    _ => (channel.BasicRejectAsync(got.DeliveryTag, requeue: false),
                        [$"rejected {client}", queue == "jobs" ? "dead-lettered " : $"dropped {client}"]),
                };
                await settling;
                seen[got.BasicProperties.MessageId!].AddRange([$"delivered {client}", .. steps]);
            }
        }
    }

    private static Dictionary<string, object?> DeadLettersTo(string queue) =>
        new() { ["x-dead-letter-exchange"] = "", ["x-dead-letter-routing-key"] = queue };

    private static Task<IConnection> ConnectAsync(TestCluster cluster, uint node, string name) =>
        new ConnectionFactory { HostName = "127.0.0.1", Port = cluster.PortOf(node), AutomaticRecoveryEnabled = false }
            .CreateConnectionAsync(name);

    private static async Task<T> GetAsync<T>(TestCluster cluster, uint node, string path)
    {
        using var http = new HttpClient { BaseAddress = cluster.Urls[node - 1] };
        return (await http.GetFromJsonAsync<T>($"/v1/{path}"))!;
    }

    private static async Task<TraceResponse> TraceAsync(Service service, string id) =>
        Read<TraceResponse>(await service.Get($"/v1/trace?id={id}"));

    private static T Read<T>(Reply reply)
    {
        reply.Status.ShouldBe(200, reply.Body);
        return JsonSerializer.Deserialize<T>(reply.Body, JsonSerializerOptions.Web)!;
    }

    /// <returns>The id that the broker gave to the message.</returns>
    private static async Task<string> PublishAsync(Service service, string queue, object message) =>
        Read<PublishResponse>(await service.Post($"/v1/queues/{queue}/messages", JsonSerializer.Serialize(message)))
            .Messages[0].Id!;

    /// <summary>A folder in which creating a file hangs until the folder is disposed, and in which a listing may fail.</summary>
    private sealed class FaultyFiles : IFileSystem, IDisposable
    {
        private readonly MemoryFileSystem _files = new();
        private readonly TaskCompletionSource _released = new();

        public TaskCompletionSource IsHanging { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>What a listing throws; null for nothing.</summary>
        public Exception? Failure { get; set; }

        public string Description => _files.Description;

        public long FreeBytes => _files.FreeBytes;

        public IFile Create(string name)
        {
            IsHanging.TrySetResult();
            _released.Task.Wait();
            return _files.Create(name);
        }

        public IReadOnlyList<string> List() => Failure is { } failure ? throw failure : _files.List();

        public IFile Open(string name) => _files.Open(name);

        public void Rename(string from, string to) => _files.Rename(from, to);

        public void Delete(string name) => _files.Delete(name);

        public void SyncFolder() => Assert.Fail("a journal never syncs");

        public IDisposable? TryLock() => _files.TryLock();

        public void Dispose() => _released.TrySetResult();
    }
}
