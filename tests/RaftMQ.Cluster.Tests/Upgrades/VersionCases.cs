namespace RaftMQ.Cluster.Tests.Upgrades;

/// <summary>
/// Reaches each rule that <see cref="Queues.ClusterFeatures"/> changes. If a new node used such a rule too early, its state hash
/// would differ from the hash of an old node, or the old node could not read the log. Each case has its own virtual host.
/// <c>ReportsStalls</c> has no case, because it needs a disk that hangs; <c>StallDetectorTests</c> covers that rule.
/// <c>FollowersCommit</c> needs none: each write at a follower reaches it, and an old node could not read its messages.
/// <c>DeliversEarly</c> needs a single node, so <c>OutputGateTests</c> covers that rule.
/// </summary>
internal sealed class VersionCases(ServeCluster cluster, StateHashes hashes)
{
    private const int FullQueues = 300;
    private const int HeadersExchanges = 10;
    private const int Voters = 3;

    /// <summary>An exported message that is due in a minute.</summary>
    private const string DelayedMessage = "AAGM1AMAAAAAAAAABQABcQBt";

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

        await (await CreateHostAsync("cleanup")).SendAsync("PUT queues/inbox");
    }

    /// <param name="node">The node that gets the requests.</param>
    public async Task RunAsync(int node)
    {
        await FanOutBeyondLimitAsync(new HostClient(cluster, node, "limited"));
        await PublishToFullQueuesAsync(new HostClient(cluster, node, "full"));
        await RouteCopiesByHeadersAsync(new HostClient(cluster, node, "headers"));
        await DeletePolicyOfDeletedExchangeAsync(new HostClient(cluster, node, "cleanup"));
        await RetryPublishAtEachVoterAsync($"retry-{++_retries}");
        await DeclareWithInvalidOwnArgumentAsync($"idle-{_retries}");
        await ReplaceByKeyAsync(new HostClient(cluster, node, "cleanup"));
        await ImportAsync(node);
        await LogInAtEachVoterAsync(new HostClient(cluster, node, "cleanup"), $"reader-{_retries}");
    }

    /// <summary>Raises the version while due messages wait, and their virtual host is far above its limit.</summary>
    public async Task RaiseWithDueMessagesAsync(int node, Func<Task> raise)
    {
        var client = new HostClient(cluster, node, "limited");
        object list = new { messages = Enumerable.Repeat(new { body = "x", delayMs = 500 }, 60) };
        await client.SendAsync("POST exchanges/later/messages", list);
        await UntilReadyAsync(client, Targets[0], 40);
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
            await client.SendAsync($"POST {source}/messages", new { messages = Enumerable.Repeat(message, 45) });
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
            await new HostClient(cluster, node, "cleanup").SendAsync("POST queues/inbox/messages", message, key: key);
        }
    }

    /// <summary>An old node treats a key as an ordinary header. A new node must refuse the key until the version is 2.</summary>
    private async Task ReplaceByKeyAsync(HostClient client)
    {
        object message = new { body = "x", headers = new Dictionary<string, string> { ["x-replace-key"] = "k" } };
        try
        {
            await client.SendAsync("POST queues/inbox/messages", new { messages = new[] { message, message } });
        }
        catch (HttpRequestException refused) when (refused.Message.Contains("cluster version 2", StringComparison.Ordinal))
        {
            return;
        }

        await hashes.UntilComparedAsync();
        await client.SendAsync("POST queues/inbox/purge");
    }

    /// <summary>An old node has no such route, and could not read the operation.</summary>
    private async Task ImportAsync(int node)
    {
        if (cluster.MachineOf(node).Program != ProgramUnderTest.Assembly)
        {
            return;
        }

        var client = new HostClient(cluster, node, "cleanup");
        try
        {
            await client.SendAsync("POST migration/inbox/import", new { messages = new[] { new { data = DelayedMessage } } });
        }
        catch (HttpRequestException refused) when (refused.Message.Contains("cluster version 2", StringComparison.Ordinal))
        {
            return;
        }

        await hashes.UntilComparedAsync();
        await client.SendAsync("POST queues/inbox/purge");
    }

    /// <summary>Only a new node accepts such a declaration. An old node must then ignore the argument, too.</summary>
    private async Task DeclareWithInvalidOwnArgumentAsync(string queue)
    {
        HostClient[] voters = [.. Enumerable.Range(1, Voters).Select(node => new HostClient(cluster, node, "cleanup"))];
        HostClient[] upgraded = [.. voters.Where((_, at) => cluster.MachineOf(at + 1).Program == ProgramUnderTest.Assembly)];
        if (upgraded is [var accepts, ..])
        {
            var arguments = new Dictionary<string, object> { ["x-retry-delay"] = "soon" };
            await accepts.SendAsync($"PUT /api/queues/cleanup/{queue}", new { durable = true, arguments });
            string?[] settings = await Task.WhenAll(
                voters.Select(async voter => (await voter.SendAsync($"GET queues/{queue}"))["settings"]?.ToJsonString()));
            settings.Distinct().ShouldHaveSingleItem().ShouldNotBeNull();
            await hashes.UntilComparedAsync();
        }
    }

    /// <summary>Release 0.1.0 cannot verify a hash of Argon2, so a new node must not store such a hash too early.</summary>
    private async Task LogInAtEachVoterAsync(HostClient client, string user)
    {
        const string Password = "a chosen password";
        await client.SendAsync($"PUT /v1/users/{user}", new { password = Password });
        await client.SendAsync($"PUT /v1/users/{user}/permissions/cleanup", new { configure = "^c", write = "^w", read = ".*" });
        for (int node = 1; node <= Voters; node++)
        {
            // Reads are linearizable, so the node knows the user after this request.
            var voter = new HostClient(cluster, node, "cleanup");
            await voter.SendAsync($"GET /v1/users/{user}");
            await (await voter.ConnectAsync(user, Password)).DisposeAsync();
        }
    }

    /// <summary>The cost of refusals decides where an entry with many publishes is cut.</summary>
    private async Task PublishToFullQueuesAsync(HostClient client)
    {
        object list = new { messages = Enumerable.Repeat(new { body = "x" }, 300) };
        await client.SendAsync("POST exchanges/amq.fanout/messages", list, mayBeRefused: true);
        await client.SendAsync("POST queues/source/messages", list);
        await hashes.UntilComparedAsync();
    }

    /// <summary>The leader logs the headers of a due message, which has a copy in each exchange.</summary>
    private async Task RouteCopiesByHeadersAsync(HostClient client)
    {
        var headers = new Dictionary<string, object> { ["x-delay"] = 50, ["kind"] = 1, ["other"] = new string('x', 10_000) };
        await client.SendAsync("POST exchanges/amq.fanout/messages", new { body = "x", headers });
        await UntilReadyAsync(client, "inbox", HeadersExchanges);
        await hashes.UntilComparedAsync();
        await client.SendAsync("POST queues/inbox/purge");
    }

    /// <summary>
    /// A deleted exchange is in the state only until its bindings are removed. So the case is repeated with more bindings until
    /// the hashes were compared in that time.
    /// </summary>
    private async Task DeletePolicyOfDeletedExchangeAsync(HostClient client)
    {
        // Many arguments make the removal of a binding expensive, so that the cleanup takes many entries.
        var arguments = Enumerable.Range(0, 2_500).ToDictionary(number => $"{number:x}", _ => true);
        var definition = new Dictionary<string, string> { ["alternate-exchange"] = "amq.fanout" };
        bool wasPending = false;
        for (int bindings = 200; !wasPending; bindings += 200)
        {
            bindings.ShouldBeLessThan(2_000, "the cleanup lasts long enough to compare the hashes");
            await client.SendAsync("PUT /api/policies/cleanup/exact", new { pattern = "^events$", definition });
            await client.SendAsync("PUT exchanges/events", new { type = "direct" });
            await Parallel.ForAsync(0, bindings, Concurrent, async (number, _) => await client.SendAsync(
                "POST /api/bindings/cleanup/e/events/q/inbox", new { routing_key = $"{number}", arguments }));
            await client.SendAsync("DELETE exchanges/events");
            await client.SendAsync("DELETE /api/policies/cleanup/exact");
            Task snapshots = TakeSnapshotsAsync(ofNewProgram: true);
            await hashes.UntilComparedAsync();
            wasPending = await client.UsedAsync("maxBindings") > 0;
            await Eventually.TrueAsync(async () => await client.UsedAsync("maxBindings") == 0, () => "the cleanup does not end");
            await snapshots;
        }

        // Release 0.1.0 cannot read a snapshot that was taken during this cleanup. So its nodes need a newer snapshot. A node of
        // the new program must have delayed its snapshot, because that node may go back.
        await hashes.UntilComparedAsync();
        await TakeSnapshotsAsync(ofNewProgram: false);
    }

    /// <summary>A backup makes a node take a snapshot.</summary>
    private Task TakeSnapshotsAsync(bool ofNewProgram) => Task.WhenAll(cluster.Running
        .Where(node => ofNewProgram == (cluster.MachineOf(node.Id).Program == ProgramUnderTest.Assembly))
        .Select(async node => (await node.SendAsync(HttpMethod.Get, "/v1/backup", null, null)).IsDone.ShouldBeTrue()));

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
