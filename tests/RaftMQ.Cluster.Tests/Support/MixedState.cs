using System.Text.RegularExpressions;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Support;

/// <summary>A virtual host with a policy, exchanges, an idempotency key, a stream, and messages in every state.</summary>
internal static class MixedState
{
    private const int HourMs = 3_600_000;

    private static readonly string[] Views =
    [
        "queues?", "policies?", "exchanges?", "exchanges/x/bindings?", "queues/dead/messages?",
        "queues/jobs/messages?state=unacked&", "queues/jobs/messages?state=delayed&", "queues/dead/messages?state=parked&",
        "queues/ordered/messages?state=blocked&", "queues/ordered/messages?state=blocking&", "queues/log/offsets/audit?",
    ];

    /// <summary>Creates the state, and returns the result of <see cref="DescribeAsync"/>.</summary>
    public static async Task<string> CreateAsync(NodeClient node)
    {
        await BuildAsync(node);
        return await DescribeAsync(node);
    }

    /// <summary>Uses only requests that every release understands.</summary>
    public static async Task BuildAsync(NodeClient node)
    {
        (await node.SendAsync(HttpMethod.Put, "/v1/vhosts/mixed", null, null)).IsDone.ShouldBeTrue();
        await SendAsync(node, HttpMethod.Put, "policies/p?", new { pattern = "^j", settings = new { deadLetterQueue = "dead" } });
        await SendAsync(node, HttpMethod.Put, "queues/jobs?");
        await SendAsync(node, HttpMethod.Put, "queues/dead?");
        await SendAsync(node, HttpMethod.Put, "exchanges/x?", new { type = "fanout" });
        await SendAsync(node, HttpMethod.Post, "exchanges/x/bindings?", new { queue = "jobs" });
        await SendAsync(node, HttpMethod.Put, "queues/ordered?", new { maxPerGroup = 1, groupByRoutingKey = true });
        await SendAsync(node, HttpMethod.Post, "exchanges/x/bindings?", new { queue = "ordered" });
        await SendAsync(node, HttpMethod.Put, "queues/log?", new { stream = true, maxMessages = 3 });
        await SendAsync(node, HttpMethod.Post, "exchanges/x/bindings?", new { queue = "log" });
        await PublishAsync(node);
        await SendAsync(node, HttpMethod.Put, "queues/log/offsets/audit?", new { offset = 2 });
        await ReceiveAsync(node, "ordered");
        (await SendAsync(node, HttpMethod.Get, "queues/ordered?")).ShouldContain("\"blocked\":2");
        await SendAsync(node, HttpMethod.Put, "queues/paused?");
        await SendAsync(node, HttpMethod.Post, "queues/paused/pause?");
        foreach (string queue in (string[])["jobs", "jobs", "dead"])
        {
            string?[] receipts = [await ReceiveAsync(node, queue)];
            await SendAsync(node, HttpMethod.Post, $"queues/{queue}/settle?", new { outcome = "reject", receipts });
        }

        await ReceiveAsync(node, "jobs");
        await SendAsync(node, HttpMethod.Put, "exchanges/hash?", new { type = "consistent-hash", hashHeader = "h" });
        foreach (string queue in (string[])["paused", "dead", "jobs"])
        {
            await SendAsync(node, HttpMethod.Post, "exchanges/hash/bindings?", new { queue, routingKey = "2" });
        }
    }

    /// <summary>Checks that a restored cluster has the state, and that its stream continues far after the old offsets.</summary>
    public static async Task ShouldBeRestoredAsync(NodeClient node, string created)
    {
        long next = (await SendAsync(node, HttpMethod.Get, "queues/log?")).As<QueueResponse>().NextOffset!.Value;
        next.ShouldBeGreaterThan(1L << 40);
        Assert.Equal(created, (await DescribeAsync(node)).Replace($"{next}", "4", StringComparison.Ordinal));
    }

    /// <summary>Repeats the publish, which changes nothing if its key is known, and reads everything.</summary>
    public static async Task<string> DescribeAsync(NodeClient node)
    {
        await PublishAsync(node);
        QueueResponse jobs = (await SendAsync(node, HttpMethod.Get, "queues/jobs?")).As<QueueResponse>();
        QueueResponse dead = (await SendAsync(node, HttpMethod.Get, "queues/dead?")).As<QueueResponse>();
        (jobs.Unacked, jobs.Delayed, dead.Ready, dead.Parked).ShouldBe((1, 1, 1, 1));
        string[] hashed = await Task.WhenAll(Enumerable.Range(0, 12).Select(key =>
            SendAsync(node, HttpMethod.Post, "exchanges/hash/route?", new { headers = new { h = key } })));
        string views = string.Join('\n', await Task.WhenAll(Views.Select(view => SendAsync(node, HttpMethod.Get, view))));

        // The traffic of an exchange is counted by each node, and is not part of the state.
        return Regex.Replace(views, "\"(counts|rates)\":{[^}]*},", "") + string.Concat(hashed)
            + await SendAsync(node, HttpMethod.Post, "queues/log/read?", new { reader = "audit" });
    }

    private static Task<string> PublishAsync(NodeClient node)
    {
        object[] messages =
            [new { body = "parked" }, new { body = "dead" }, new { body = "held" }, new { body = "delayed", delayMs = HourMs }];
        return SendAsync(node, HttpMethod.Post, "exchanges/x/messages?", new { messages }, key: "mixed");
    }

    private static async Task<string?> ReceiveAsync(NodeClient node, string queue)
    {
        string response =
            await SendAsync(node, HttpMethod.Post, $"queues/{queue}/receive?", new { visibilityTimeoutMs = HourMs });
        return response.As<ReceiveResponse>().Messages[0].Receipt;
    }

    private static async Task<string> SendAsync(
        NodeClient node, HttpMethod method, string path, object? body = null, string? key = null)
    {
        using JsonContent? content = body is null ? null : JsonContent.Create(body);
        NodeResponse response = await node.SendAsync(method, $"/v1/{path}vhost=mixed", content, key);
        response.IsDone.ShouldBeTrue($"{method} {path}: {response.Body}");
        return response.Body;
    }
}
