using System.Text.Json.Nodes;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Cluster.Tests.Upgrades;

/// <summary>
/// Reaches the rules that the random load rarely reaches. Each property of <see cref="Queues.ClusterFeatures"/> needs a case.
/// If a new node used such a rule too early, its state hash would differ from the hash of an old node, or the old node could not
/// read the log. Each case has its own virtual host.
/// </summary>
internal sealed class VersionCases(ServeCluster cluster, StateHashes hashes)
{
    private const int FullQueues = 300;
    private const int HeadersExchanges = 10;
    private const int Voters = 3;

    private static readonly string[] Targets = ["a", "b", "c", "d"];
    private static readonly ParallelOptions Concurrent = new() { MaxDegreeOfParallelism = 16 };

    private int _retries;

    public async Task DeclareAsync()
    {
        HostClient limited = await CreateHostAsync("limited");
        await limited.SendAsync("PATCH /v1/vhosts/limited/limits", new { maxMessages = 100 });
        await limited.SendAsync("PUT exchanges/later", new { type = "fanout", delayed = true });
        await limited.SendAsync("PUT queues/source", new { deadLetterExchange = "amq.fanout" });
        foreach (string queue in Targets)
        {
            await limited.SendAsync($"PUT queues/{queue}");
            await limited.SendAsync("POST exchanges/later/bindings", new { queue });
            await limited.SendAsync("POST exchanges/amq.fanout/bindings", new { queue });
        }

        HostClient full = await CreateHostAsync("full");
        await full.SendAsync("PUT queues/source", new
        {
            maxMessages = 0,
            overflow = "drop-oldest",
            deadLetterExchange = "amq.fanout",
            deadLetterStrategy = "at-most-once",
        });
        await Parallel.ForAsync(0, FullQueues + 1, Concurrent, async (number, _) =>
        {
            // Queue 0 accepts messages, so the state shows which publishes were executed.
            string overflow = number == 0 ? "drop-oldest" : "reject";
            await full.SendAsync($"PUT queues/{number}", new { maxMessages = 0, overflow, allOrNone = false });
            await full.SendAsync("POST exchanges/amq.fanout/bindings", new { queue = $"{number}" });
        });

        HostClient headers = await CreateHostAsync("headers");
        await headers.SendAsync("PUT queues/inbox");
        for (int number = 0; number < HeadersExchanges; number++)
        {
            await headers.SendAsync($"PUT exchanges/{number}", new { type = "headers", delayed = true });
            await headers.SendAsync("POST exchanges/amq.fanout/bindings", new { toExchange = $"{number}" });
            await headers.SendAsync($"POST exchanges/{number}/bindings", new { queue = "inbox", headers = new { kind = 1 } });
        }

        await (await CreateHostAsync("times")).SendAsync("PUT queues/jobs", new { retryDelayMs = 600_000, retryFactor = 10 });
        await (await CreateHostAsync("moved")).SendAsync("PUT queues/inbox");
        await (await CreateHostAsync("paused")).SendAsync("PUT queues/jobs");
        await (await CreateHostAsync("plain")).SendAsync("PUT queues/inbox", new { deduplicationWindowMs = 1_000 });
        await DeclareDropsAsync(await CreateHostAsync("drops"));
        await CreateHostAsync("options");
    }

    /// <param name="node">The node that gets the requests.</param>
    public async Task RunAsync(int node)
    {
        await FanOutBeyondLimitAsync(new HostClient(cluster, node, "limited"));
        await PublishToFullQueuesAsync(new HostClient(cluster, node, "full"));
        await RouteCopiesByHeadersAsync(new HostClient(cluster, node, "headers"));
        await ImportAsync(new HostClient(cluster, node, "moved"));
        await RetryPublishAtEachVoterAsync($"retry-{++_retries}");
        await LogInAtEachVoterAsync(new HostClient(cluster, node, "plain"), $"reader-{_retries}");
        await BreakAfterDeclarationAsync(new HostClient(cluster, node, "plain"), $"events-{_retries}");
        await WorkOnFullHostAsync(new HostClient(cluster, node, "paused"));
        await DelayAsync(new HostClient(cluster, node, "times"));
        await DropUnaskedAsync(new HostClient(cluster, node, "drops"));
        await DeclareAgainAsync(new HostClient(cluster, node, "drops"));
        await SendRefusableAsync(new HostClient(cluster, node, "drops"));
        await MatchBytesAndPurgeAsync(new HostClient(cluster, node, "options"));
        await PublishWithOptionsAsync(new HostClient(cluster, node, "options"), $"options-{_retries}");
        await SetPoliciesAsync(new HostClient(cluster, node, "options"));
        await PackManyPrioritiesAsync(new HostClient(cluster, node, "options"));
        await MqttDevices.LeaveSessionOfMqtt3Async(cluster.MachineOf(node), $"meter-{_retries}");
        await hashes.UntilComparedAsync();
    }

    /// <summary>Raises the version while due messages wait, and their virtual host is at its limit.</summary>
    public async Task RaiseWithDueMessagesAsync(int node, Func<Task> raise)
    {
        var client = new HostClient(cluster, node, "limited");
        object list = new { messages = Enumerable.Repeat(new { body = "x", delayMs = 500 }, 60) };
        await client.SendAsync("POST exchanges/later/messages", list);
        await UntilReadyAsync(client, Targets[0], 5);
        await RetryPublishAtEachVoterAsync("across-the-raise");
        await raise();
        await RetryPublishAtEachVoterAsync("across-the-raise");
        await DrainAsync(client);
    }

    /// <summary>The messages are within the limit of their virtual host, but their copies are not.</summary>
    private async Task FanOutBeyondLimitAsync(HostClient client)
    {
        string body = new('x', 1_000);
        (string Source, object Message)[] ways =
            [("exchanges/later", new { body, delayMs = 50 }), ("queues/source", new { body, timeToLiveMs = 50 })];
        foreach ((string source, object message) in ways)
        {
            // On a busy machine, the copies of the first messages reach the limit before the last ones are stored.
            object list = new { messages = Enumerable.Repeat(message, 45) };
            await client.SendAsync($"POST {source}/messages", list, mayBeRefused: true);
            await UntilReadyAsync(client, Targets[0], 1);
            await hashes.UntilComparedAsync();
            await DrainAsync(client);
        }
    }

    private static Task DrainAsync(HostClient client) => Eventually.TrueAsync(
        async () =>
        {
            await Task.WhenAll(Targets.Select(queue => client.SendAsync($"POST queues/{queue}/purge")));
            return await client.UsedAsync("maxMessages") == 0;
        },
        () => "the waiting messages are not routed");

    /// <summary>A key with other bytes is refused, so old and new nodes must encode a publish alike.</summary>
    private async Task RetryPublishAtEachVoterAsync(string key)
    {
        object message = new { body = "x", priority = 1, timeToLiveMs = 1_000, deduplicationId = key };
        for (int node = 1; node <= Voters; node++)
        {
            await new HostClient(cluster, node, "plain").SendAsync("POST queues/inbox/messages", message, key: key);
        }
    }

    /// <summary>Old and new nodes must verify the password hashes of each other.</summary>
    private async Task LogInAtEachVoterAsync(HostClient client, string user)
    {
        const string Password = "a chosen password";
        await client.SendAsync("PUT queues/written");
        await client.SendAsync($"PUT /v1/users/{user}", new { password = Password });
        await client.SendAsync($"PUT /v1/users/{user}/permissions/plain", new { configure = "^c", write = "^w", read = ".*" });
        for (int node = 1; node <= Voters; node++)
        {
            // Reads are linearizable, so the node knows the user after this request.
            var voter = new HostClient(cluster, node, "plain");
            await voter.SendAsync($"GET /v1/users/{user}");
            await using IConnection connection = await voter.ConnectAsync(user, Password);

            // From version 5 on, this binding remembers its user.
            IChannel channel = await connection.CreateChannelAsync();
            await channel.QueueBindAsync("written", "amq.topic", user);
        }
    }

    /// <summary>The version decides whether the end of the connection deletes the queue.</summary>
    private async Task BreakAfterDeclarationAsync(HostClient client, string queue)
    {
        await using IConnection connection = await client.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: true);
        await channel.BasicConsumeAsync(queue, autoAck: false, new AsyncEventingBasicConsumer(channel));
        await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: true);

        // The node closes the connection for this error, and the client does not end its consumer.
        await Should.ThrowAsync<Exception>(() => channel.BasicQosAsync(prefetchSize: 1, prefetchCount: 1, global: false));
        await hashes.UntilComparedAsync();
    }

    /// <summary>Only the new version admits a result together with its ack. An old node could not read that request.</summary>
    private async Task WorkOnFullHostAsync(HostClient client)
    {
        await client.SendAsync("POST queues/jobs/messages", new { body = "x" });
        await client.SendAsync("PATCH /v1/vhosts/paused/limits", new { maxMessages = 1 });
        await using IConnection connection = await client.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        ulong job = (await channel.BasicGetAsync("jobs", autoAck: false))!.DeliveryTag;
        await channel.BasicPublishAsync("", "jobs", "result"u8.ToArray());
        await channel.BasicAckAsync(job, multiple: false);
        await hashes.UntilComparedAsync();

        await client.SendAsync("PATCH /v1/vhosts/paused/limits", new { maxMessages = 100 });
        (await channel.BasicGetAsync("jobs", autoAck: true))!.Body.ToArray().ShouldBe("result"u8.ToArray());
        await channel.CloseAsync();
        (await client.UsedAsync("maxMessages")).ShouldBe(0);
    }

    /// <summary>
    /// The version decides the jitter and the maximum of a retry delay. An old node could not read a publish with a date.
    /// </summary>
    private async Task DelayAsync(HostClient client)
    {
        await client.SendAsync("POST queues/jobs/messages", new { body = "x" });

        // The delay of the second failure is above the default maximum.
        foreach (long? delayMs in (long?[])[0, null])
        {
            JsonNode received = await client.SendAsync("POST queues/jobs/receive", new { waitMs = 5_000 });
            string[] receipts = [(string)received["messages"]![0]!["receipt"]!];
            await client.SendAsync(
                "POST queues/jobs/settle",
                delayMs is null ? new { outcome = "fail", receipts } : (object)new { outcome = "fail", receipts, delayMs });
        }

        long dateMs = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeMilliseconds();
        var headers = new Dictionary<string, object> { ["x-opt-delivery-time"] = dateMs };
        await client.SendAsync("POST queues/jobs/messages", new { body = "x", headers });
        await hashes.UntilComparedAsync();
        await client.SendAsync("POST queues/jobs/purge");
    }

    private static async Task DeclareDropsAsync(HostClient client)
    {
        object arguments = new Dictionary<string, object> { ["x-dead-letter-exchange"] = "missing", ["x-message-ttl"] = 1 };
        await client.SendAsync("PUT /api/queues/drops/mistyped", new { durable = true, arguments });
        await client.SendAsync("PUT exchanges/unbound", new { type = "fanout", delayed = true });
    }

    /// <summary>The version decides whether the trash takes a dead letter and a due message without a route.</summary>
    private async Task DropUnaskedAsync(HostClient client)
    {
        await client.SendAsync("POST queues/mistyped/messages", new { body = "x" });
        await client.SendAsync("POST exchanges/unbound/messages", new { body = "x", delayMs = 1 });
        await Eventually.TrueAsync(async () => await client.UsedAsync("maxMessages") == 0, () => "the messages stay");
        await hashes.UntilComparedAsync();
    }

    /// <summary>The version decides whether a new value applies, and what the default for parked messages is.</summary>
    private async Task DeclareAgainAsync(HostClient client)
    {
        object arguments = new Dictionary<string, object> { ["x-max-per-group"] = _retries };
        await client.SendAsync("PUT /api/queues/drops/grouped", new { durable = true, arguments });
        await hashes.UntilComparedAsync();
    }

    /// <summary>Only the old version accepts the first request, and only the new one can read the second.</summary>
    private async Task SendRefusableAsync(HostClient client)
    {
        (string Request, object? Body)[] requests =
        [
            ("POST queues/grouped/messages", new { body = "x", deduplicationId = "idle" }),
            ("PUT /api/vhosts/drops", new { protected_from_deletion = true }),
        ];
        foreach ((string request, object? body) in requests)
        {
            try
            {
                await client.SendAsync(request, body);
            }
            catch (HttpRequestException refused) when ((int?)refused.StatusCode is 400)
            {
                // All nodes must refuse it alike.
            }
        }

        await hashes.UntilComparedAsync();
        await client.SendAsync("POST queues/grouped/purge");
    }

    /// <summary>
    /// The version decides whether a header of bytes matches a binding of text, and whether the trash takes the messages of a
    /// queue that is not durable.
    /// </summary>
    private async Task MatchBytesAndPurgeAsync(HostClient client)
    {
        await using IConnection connection = await client.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("transient", durable: false, exclusive: false, autoDelete: false);
        await channel.QueueBindAsync("transient", "amq.headers", "", new Dictionary<string, object?> { ["kind"] = "order" });
        foreach (object kind in (object[])["order", new BinaryTableValue("order"u8.ToArray())])
        {
            var properties = new BasicProperties { Headers = new Dictionary<string, object?> { ["kind"] = kind } };
            await channel.BasicPublishAsync("amq.headers", "", mandatory: false, properties, "x"u8.ToArray());
        }

        await channel.QueuePurgeAsync("transient");
        await hashes.UntilComparedAsync();
    }

    /// <summary>The version decides which dialect a policy gets. An old node cannot read a policy with the new one.</summary>
    private async Task SetPoliciesAsync(HostClient client)
    {
        await client.SendAsync("PUT queues/%C3%BCber");
        object settings = new { maxMessages = 9 };
        await client.SendAsync("PUT policies/word", new { pattern = @"^\w.ber$", settings });
        await hashes.UntilComparedAsync();
    }

    /// <summary>The version decides whether a group and a priority act, and whether a known id reaches other queues.</summary>
    private async Task PublishWithOptionsAsync(HostClient client, string name)
    {
        await client.SendAsync($"PUT exchanges/{name}", new { type = "fanout" });
        await client.SendAsync($"PUT queues/{name}");
        await client.SendAsync("PUT queues/window", new { deduplicationWindowMs = 60_000 });
        foreach (string queue in (string[])[name, "window"])
        {
            await client.SendAsync($"POST exchanges/{name}/bindings", new { queue });
        }

        await client.SendAsync($"POST queues/{name}/messages", new { body = "x", group = "customer", priority = 9 });
        for (int attempt = 0; attempt < 2; attempt++)
        {
            await client.SendAsync($"POST exchanges/{name}/messages", new { body = "x", deduplicationId = name });
        }

        await hashes.UntilComparedAsync();
    }

    /// <summary>The version decides whether a queue is packed although its blocks would need more memory.</summary>
    private async Task PackManyPrioritiesAsync(HostClient client)
    {
        const int Priorities = 255, Lists = 9;
        await client.SendAsync("PUT queues/priorities", new { maxPriority = Priorities });
        object list = new { messages = Enumerable.Range(0, Priorities).Select(priority => new { body = "x", priority }) };
        for (int number = 0; number < Lists; number++)
        {
            await client.SendAsync("POST queues/priorities/messages", list);
        }

        await hashes.UntilComparedAsync();
        await client.SendAsync("POST queues/priorities/purge");
    }

    /// <summary>The cost of refusals decides where an entry with many publishes is cut.</summary>
    private async Task PublishToFullQueuesAsync(HostClient client)
    {
        object list = new { messages = Enumerable.Repeat(new { body = "x" }, 300) };
        await client.SendAsync("POST exchanges/amq.fanout/messages", list, mayBeRefused: true);
        await client.SendAsync("POST queues/source/messages", list);
        await hashes.UntilComparedAsync();
    }

    /// <summary>The leader reads the headers of a due message, which has a copy in each exchange.</summary>
    private async Task RouteCopiesByHeadersAsync(HostClient client)
    {
        var headers = new Dictionary<string, object> { ["x-delay"] = 50, ["kind"] = 1, ["other"] = new string('x', 10_000) };
        await client.SendAsync("POST exchanges/amq.fanout/messages", new { body = "x", headers });
        await UntilReadyAsync(client, "inbox", HeadersExchanges);
        await hashes.UntilComparedAsync();
        await client.SendAsync("POST queues/inbox/purge");
    }

    /// <summary>The version decides the length limit of an imported session.</summary>
    private async Task ImportAsync(HostClient client)
    {
        const string Session = "migration/mqtt-subscription-movedqos1/import-session";
        const string SessionData = "AWIAAAAAAAAAAADg1APoBwEAAAAAAA==";
        (string Path, object Body)[] requests =
        [
            ("migration/inbox/import", new { messages = new[] { new { data = "AAAAAAAAAAAAAAUAAXEAbQ==" } } }),
            ("migration/inbox/lease", new { maxMessages = 1, maxBodyBytes = 100, leaseMs = 50 }),
            (Session, new { step = "begin", bookmark = "attempt", data = SessionData }),
            (Session, new { step = "cancel", bookmark = "attempt", data = SessionData }),
        ];
        foreach ((string path, object body) in requests)
        {
            await client.SendAsync($"POST {path}", body);
        }

        await hashes.UntilComparedAsync();
        await client.SendAsync("POST queues/inbox/purge");
    }

    private static Task UntilReadyAsync(HostClient client, string queue, int messages) => Eventually.TrueAsync(
        async () => (int)(await client.SendAsync($"GET queues/{queue}"))["ready"]! >= messages,
        () => $"queue {queue} does not get {messages} messages");

    private async Task<HostClient> CreateHostAsync(string host)
    {
        var client = new HostClient(cluster, 1, host);
        await client.CreateHostAsync();
        return client;
    }
}
