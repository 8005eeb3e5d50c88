using System.Collections.Concurrent;
using System.Text.Json;
using RaftMQ.Cluster.Tests.Support;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Crashes;

/// <summary>
/// The leader is killed repeatedly while clients use every kind of operation. The clients retry each request until a node
/// responds. In the end each message is in the right place, exactly once.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class OperationKillTests
{
    private const int Clients = 6;

    /// <summary>Longer than the test, so that a message goes to one client only.</summary>
    private const int LeaseMs = 600_000;

    private readonly ConcurrentDictionary<int, bool> _published = [];

    [Fact, Slow]
    public Task Each_operation_takes_effect_once_although_leaders_are_killed() => RunAsync(kills: Effort.Of(gate: 2, full: 3));

    [Fact(Explicit = true)]
    public Task Each_operation_takes_effect_once_although_leaders_are_killed_for_a_long_time() => RunAsync(TestLength.Kills);

    private async Task RunAsync(int kills)
    {
        using var cluster = new ServeCluster(3);
        await cluster.StartAllAsync();
        var setup = new RepeatingClient(cluster, "setup");
        await setup.PutAsync("queues/dead");
        await setup.PutAsync("queues/out");
        await setup.PutAsync("queues/copy");
        await setup.PutAsync("queues/work", new { deadLetterQueue = "dead" });
        await setup.PutAsync("exchanges/orders", new { type = "fanout" });
        await setup.PostAsync("exchanges/orders/bindings", new { queue = "work" });
        await setup.PostAsync("exchanges/orders/bindings", new { queue = "copy" });

        using var stop = new CancellationTokenSource();
        Task[] clients = [.. Enumerable.Range(0, Clients).Select(client => WorkAsync(cluster, client, stop.Token))];
        for (int kill = 0; kill < kills; kill++)
        {
            int before = _published.Count;
            await Eventually.TrueAsync(() => _published.Count >= before + Clients, cluster.Outputs);
            int leader = (await cluster.LeaderAsync()).Id;
            cluster.Kill(leader);
            cluster.Start(leader);
            await cluster.UntilCaughtUpAsync(leader);
        }

        await stop.CancelAsync();
        await Task.WhenAll(clients);
        while (await HandleOneAsync(setup))
        {
            // Drain the messages that were published but not yet received.
        }

        await VerifyAsync(setup);
        await cluster.UntilEqualAsync();
    }

    /// <summary>Uses every operation in turn.</summary>
    private async Task WorkAsync(ServeCluster cluster, int client, CancellationToken stop)
    {
        // The first number differs, so each client loses the responses of different requests.
        var requests = new RepeatingClient(cluster, $"client-{client}", firstNumber: client);
        for (int turn = 0; !stop.IsCancellationRequested; turn++)
        {
            // A request without a response may be executed later. Each turn has its own queues, which are deleted by then.
            string own = $"own-{client}-{turn}";
            int number = (turn * Clients) + client;
            JsonElement published = await requests.PostAsync("exchanges/orders/messages", new { body = $"{number}" });
            published.As<PublishResponse>().Messages[0].Queues.ShouldBe(2);
            _published.TryAdd(number, true).ShouldBeTrue();
            await HandleOneAsync(requests);
            await ParkAndPurgeAsync(requests, own);
            await ReturnAndSendBackAsync(requests, $"back-{own}");
            await ChangeTopologyAsync(requests, own);
        }
    }

    private static async Task ParkAndPurgeAsync(RepeatingClient requests, string own)
    {
        await requests.PutAsync($"queues/{own}");
        await requests.PostAsync($"queues/{own}/messages", new { body = "parked" });
        await SettleAsync(requests, own, await ReceiveAsync(requests, own), "reject");
        CountIn(await requests.PostAsync($"queues/{own}/redrive")).ShouldBe(1);
        (await ReceiveAsync(requests, own)).Body.ShouldBe("parked");
        await requests.PostAsync($"queues/{own}/messages", new { body = "purged" });
        CountIn(await requests.PostAsync($"queues/{own}/purge")).ShouldBe(1);
        CountIn(await requests.DeleteAsync($"queues/{own}")).ShouldBe(1, "the received message was there, the purged one not");
    }

    /// <summary>A message is extended, released, failed, dead-lettered and redriven.</summary>
    private static async Task ReturnAndSendBackAsync(RepeatingClient requests, string own)
    {
        await requests.PutAsync($"queues/{own}");
        await requests.PutAsync($"queues/{own}-dead");
        await requests.SendAsync(HttpMethod.Patch, $"queues/{own}", new { deadLetterQueue = $"{own}-dead", maxFailures = 1 });
        await requests.PostAsync($"queues/{own}/messages", new { body = "again" });
        Received first = await ReceiveAsync(requests, own);
        JsonElement extended = await requests.PostAsync(
            $"queues/{own}/settle",
            new { outcome = "extend", receipts = new[] { first.Receipt }, visibilityTimeoutMs = LeaseMs });
        extended.As<SettleResponse>().Results[0].ShouldBe("done");
        await SettleAsync(requests, own, first, "release");
        Received second = await ReceiveAsync(requests, own);
        second.Body.ShouldBe("again", "a release counts no failure");
        await SettleAsync(requests, own, second, "fail");
        CountIn(await requests.PostAsync($"queues/{own}-dead/redrive?toSource=true")).ShouldBe(1);
        CountIn(await requests.DeleteAsync($"queues/{own}-dead")).ShouldBe(0);
        CountIn(await requests.DeleteAsync($"queues/{own}")).ShouldBe(1);
    }

    /// <summary>Creates a virtual host with every kind of resource, and deletes each resource.</summary>
    private static async Task ChangeTopologyAsync(RepeatingClient requests, string own)
    {
        string host = $"?vhost={own}";
        await requests.PutAsync($"vhosts/{own}");
        await requests.PutAsync($"queues/q{host}");
        await requests.PutAsync($"policies/p{host}", new { pattern = "^q$", settings = new { maxMessages = 10 } });
        await requests.PutAsync($"policies/p{host}", new { pattern = "^q$", settings = new { maxMessages = 1 } });
        (await requests.SendAsync(HttpMethod.Get, $"queues/q{host}", null)).As<QueueResponse>().Policy.ShouldBe("p");
        await requests.PutAsync($"exchanges/x{host}", new { type = "direct" });
        JsonElement binding = await requests.PostAsync($"exchanges/x/bindings{host}", new { queue = "q", routingKey = "k" });
        await requests.PostAsync($"exchanges/x/messages{host}", new { body = "routed", routingKey = "k" });
        await requests.DeleteAsync($"bindings/{binding.As<CreateBindingResponse>().Id}{host}");
        (await requests.DeleteAsync($"exchanges/x{host}")).As<DeleteExchangeResponse>().Bindings.ShouldBe(0);
        await requests.DeleteAsync($"policies/p{host}");
        await requests.PostAsync($"queues/q/messages{host}", new { body = "fits without the policy" });
        CountIn(await requests.DeleteAsync($"queues/q{host}")).ShouldBe(2);
        await requests.DeleteAsync($"vhosts/{own}");
    }

    private static long CountIn(JsonElement response) => response.As<MessageCountResponse>().Messages;

    /// <summary>
    /// Receives an order. Its number decides whether it is accepted, becomes a dead letter, or is replaced by another message in
    /// one transaction.
    /// </summary>
    private static async Task<bool> HandleOneAsync(RepeatingClient requests)
    {
        Received order = await ReceiveAsync(requests, "work");
        if (order.Body.Length == 0)
        {
            return false;
        }

        switch (int.Parse(order.Body, null as IFormatProvider) % 3)
        {
            case 0:
                await SettleAsync(requests, "work", order, "accept");
                break;
            case 1:
                await SettleAsync(requests, "work", order, "reject");
                break;
            default:
                await requests.PostAsync("transactions", new
                {
                    settle = new[] { new { queue = "work", outcome = "accept", receipts = new[] { order.Receipt } } },
                    publish = new[] { new { queue = "out", body = order.Body } },
                });
                break;
        }

        return true;
    }

    private static async Task<Received> ReceiveAsync(RepeatingClient requests, string queue)
    {
        JsonElement response = await requests.PostAsync($"queues/{queue}/receive", new { visibilityTimeoutMs = LeaseMs });
        return response.As<ReceiveResponse>().Messages
            .Select(message => new Received(message.Receipt, message.Body!)).SingleOrDefault(new Received("", ""));
    }

    private static Task<JsonElement> SettleAsync(RepeatingClient requests, string queue, Received message, string outcome) =>
        requests.PostAsync($"queues/{queue}/settle", new { outcome, receipts = new[] { message.Receipt } });

    private async Task VerifyAsync(RepeatingClient requests)
    {
        int[] all = [.. _published.Keys.Order()];
        (await NumbersInAsync(requests, "copy")).ShouldBe(all);
        (await NumbersInAsync(requests, "dead")).ShouldBe(all.Where(number => number % 3 == 1));
        (await NumbersInAsync(requests, "out")).ShouldBe(all.Where(number => number % 3 == 2));
        QueueResponse work = (await requests.SendAsync(HttpMethod.Get, "queues/work", null)).As<QueueResponse>();
        (work.Unacked, work.Parked).ShouldBe((0, 0));
        work.Published.ShouldBe(all.Length);
        work.DeadLettered.ShouldBe(all.Count(number => number % 3 == 1));
    }

    /// <summary>Drains a queue, and returns the numbers in its messages in ascending order.</summary>
    private static async Task<IEnumerable<int>> NumbersInAsync(RepeatingClient requests, string queue)
    {
        var numbers = new List<int>();
        while (await ReceiveAsync(requests, queue) is { Body.Length: > 0 } message)
        {
            numbers.Add(int.Parse(message.Body, null as IFormatProvider));
        }

        return numbers.Order();
    }

    private sealed record Received(string Receipt, string Body);

    /// <summary>
    /// Retries each request with its key, at another node each time, until a node reports that the request was executed. Some
    /// responses are treated as lost, because a kill seldom hits the moment between a commit and its response.
    /// </summary>
    private sealed class RepeatingClient(ServeCluster cluster, string name, int firstNumber = 0)
    {
        private int _requests = firstNumber;

        public Task<JsonElement> PutAsync(string path, object? body = null) => SendAsync(HttpMethod.Put, path, body);

        public Task<JsonElement> PostAsync(string path, object? body = null) => SendAsync(HttpMethod.Post, path, body);

        public Task<JsonElement> DeleteAsync(string path) => SendAsync(HttpMethod.Delete, path, null);

        public async Task<JsonElement> SendAsync(HttpMethod method, string path, object? body)
        {
            string key = $"{name}-{++_requests}";
            int lost = _requests % 4 == 0 ? 1 : 0;
            NodeResponse? response = null;
            for (int attempt = 0; response is null || lost-- > 0; attempt++)
            {
                response = await TryAsync(cluster.Nodes[(_requests + attempt) % cluster.Nodes.Count], method, path, body, key);
                if (response is null)
                {
                    await Eventually.PauseAsync();
                }
            }

            response.IsDone.ShouldBeTrue(
                response.IsDone ? null : $"{method} {path}: {response.Status} {response.Body}\n{cluster.Outputs()}");
            return JsonElement.Parse(response.Body);
        }

        /// <summary>Returns null if the request may need a retry.</summary>
        private static async Task<NodeResponse?> TryAsync(
            NodeClient node, HttpMethod method, string path, object? body, string key)
        {
            try
            {
                using JsonContent? content = body is null ? null : JsonContent.Create(body, body.GetType());
                NodeResponse response = await node.SendAsync(method, "/v1/" + path, content, key);
                return (int)response.Status is 429 or 503 or 504 ? null : response;
            }
            catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
            {
                return null;
            }
        }
    }
}
