using System.IO.Compression;
using System.Text.Json.Nodes;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Testing.Amqp10;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Formats;

/// <summary>
/// A node continues with the data folder and the backups of each release. <c>tests/formats/record.py</c> has filled two virtual
/// hosts alike: "snapshot" before the last snapshot of the folder, and "tail" after it. Nothing has expired, because the
/// recording node had a clock in the year 2090.
/// </summary>
public sealed class ReleasedFormatTests : IAsyncDisposable
{
    private const string First = "0.1.0";

    /// <summary>The folder of 0.1.0, after 0.2.0 has opened it and has made a backup.</summary>
    private const string Upgraded = "0.1.0-to-0.2.0";

    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-release-").FullName;
    private TestCluster? _cluster;
    private string _host = "";
    private bool _isRestored;

    public static TheoryData<string> Versions => [.. Releases.With("folder.zip")];

    public static TheoryData<string> VersionsWithJournal => [.. Releases.With("folder.zip").Except([First, Upgraded])];

    public static TheoryData<string> VersionsWithEncryption => [.. Releases.With("encrypted.backup")];

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string DataFolder => Path.Combine(_folder, "node-1");

    private NodeClient Node => new(1, _cluster!.Urls[0].Port);

    public async ValueTask DisposeAsync()
    {
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task A_node_continues_with_the_folder_of_a_release(string version)
    {
        await ZipFile.ExtractToDirectoryAsync(Releases.PathOf(version, "folder.zip"), DataFolder, Cancelled);

        await RequireContentsAsync(version);

        _host = "tail";
        await PostAsync("queues/orders/messages", new { body = "new" });
        await _cluster!.Embedded.Nodes[0].RestartAsync();
        (await ReceiveAsync("orders")).ShouldBe("new");
    }

    /// <summary>No later release may drop the data of an earlier one.</summary>
    [Theory]
    [InlineData("folder.zip")]
    [InlineData("plain.backup")]
    [InlineData("encrypted.backup")]
    public void Every_release_has_its_data_here(string file) =>
        ((string[])[First, "0.2.0", "0.3.0", "0.4.0"]).ShouldBeSubsetOf(Releases.With(file));

    [Theory, Slow]
    [MemberData(nameof(Versions))]
    public async Task The_folder_of_a_release_is_inspected_and_recovered(string version)
    {
        string old = Path.Combine(_folder, "old");
        await ZipFile.ExtractToDirectoryAsync(Releases.PathOf(version, "folder.zip"), old, Cancelled);

        (int inspected, _, string ofInspect) = await Commands.RunAsync("inspect", old);
        string question = (await Commands.RunAsync("recover", old, "--data", DataFolder)).Item3;
        (int recovered, _, string ofRecover) =
            await Commands.RunAsync("recover", old, "--data", DataFolder, "--confirm", question.TrimEnd()[^8..]);

        (inspected, recovered).ShouldBe((0, 0), ofInspect + ofRecover);
        _isRestored = true;
        await RequireContentsAsync(version);
    }

    /// <summary>In both snapshots of this folder, a deleted exchange names a deleted policy.</summary>
    [Fact]
    public async Task A_folder_that_0_1_0_wrote_and_could_not_read_opens()
    {
        await ZipFile.ExtractToDirectoryAsync(Releases.PathOf(First, "spoiled-folder.zip"), DataFolder, Cancelled);

        _cluster = await TestCluster.StartWithAsync(1, plan => plan, _folder);

        (await SendAsync(HttpMethod.Get, "queues"))["queues"]!.AsArray().ShouldNotBeEmpty();
    }

    /// <summary>The log no longer has the entries of this virtual host, so only the journal has their events.</summary>
    [Theory]
    [MemberData(nameof(VersionsWithJournal))]
    public async Task A_node_reads_the_journal_of_a_release(string version)
    {
        await ZipFile.ExtractToDirectoryAsync(Releases.PathOf(version, "folder.zip"), DataFolder, Cancelled);
        _cluster = await TestCluster.StartWithAsync(1, plan => plan, _folder);
        _host = "snapshot";

        Values((await GetAsync("queues/paused/history"))["events"], "kind user").ShouldBe("paused guest, declared guest");
        Values((await GetAsync("drops"))["drops"], "reason queue bytes").ShouldBe("over-limit clicks 2");
        JsonNode trace = await SendAsync(HttpMethod.Get, $"trace?vhost={_host}&id=c-1");
        Values(trace["messages"]![0]!["events"], "kind queue address")
            .ShouldStartWith("published - 127.0.0.1, delivered quorum 127.0.0.1");
    }

    [Theory, Slow]
    [MemberData(nameof(Versions))]
    public Task The_backup_of_a_release_is_restored(string version) => RestoreAsync(version, "plain.backup");

    [Theory, Slow]
    [MemberData(nameof(VersionsWithEncryption))]
    public async Task The_encrypted_backup_of_a_release_is_restored(string version)
    {
        string passphrase = Path.Combine(_folder, "passphrase");
        await File.WriteAllTextAsync(passphrase, "passphrase of the fixture", Cancelled);

        await RestoreAsync(version, "encrypted.backup", "--passphrase-file", passphrase);
    }

    /// <summary>The values of some fields of an object, or of each object of an array. A missing field is "-".</summary>
    private static string Values(JsonNode? node, string fields) => node is JsonArray list
        ? string.Join(", ", list.Select(item => Values(item, fields)))
        : string.Join(' ', fields.Split(' ').Select(field => node![field]?.ToString() ?? "-"));

    private async Task RestoreAsync(string version, string file, params string[] options)
    {
        (int code, _, string error) =
            await Commands.RunAsync(["restore", Releases.PathOf(version, file), "--data", DataFolder, .. options]);

        code.ShouldBe(0, error);
        _isRestored = true;
        await RequireContentsAsync(version);
    }

    private async Task RequireContentsAsync(string version)
    {
        JsonNode client = JsonNode.Parse(await File.ReadAllTextAsync(Releases.PathOf(version, "client.json"), Cancelled))!;
        _cluster = await TestCluster.StartWithAsync(1, plan => plan, _folder);
        foreach (string host in (string[])["snapshot", "tail"])
        {
            _host = host;
            await RequireUserAndLimitAsync();
            (await LogInAsync("Bearer", (string)client[host]!["token"]!)).ShouldBe(host);
            await RequireMessagesAsync();
            await RequireStatesAsync();
            await RequireGroupsAsync((string)client[host]!["receipt"]!);
            await RequireStreamAsync();
            await RequireRoutesAsync();
            await RequirePoliciesAsync();
            await (version is First or Upgraded ? Task.CompletedTask : RequireDeviceAsync($"{host}-mqtt"));
            await (version is First or Upgraded or "0.2.0" ? Task.CompletedTask : RequireTrashAndLinkAsync($"{host}-trash"));
            if (version is not (First or Upgraded or "0.2.0" or "0.3.0"))
            {
                await RequireBlocksAsync($"{host}-blocks");
                await RequireTrashedDefinitionsAsync();
            }
        }

        (await LogInAsync("Basic", Convert.ToBase64String("snapshot:password of the fixture"u8))).ShouldBe("snapshot");
    }

    private async Task<string> LogInAsync(string scheme, string credentials)
    {
        using var http = new HttpClient { BaseAddress = Node.Url };
        http.DefaultRequestHeaders.Authorization = new(scheme, credentials);
        return Values(await http.GetFromJsonAsync<JsonNode>("/v1/whoami", Cancelled), "user");
    }

    private async Task RequireUserAndLimitAsync()
    {
        JsonNode user = await SendAsync(HttpMethod.Get, $"users/{_host}");
        Values(user, "role hasPassword").ShouldBe("monitor true");
        Values(user["permissions"], "vhost configure write read").ShouldBe($"{_host} ^c ^w ^r");
        Values(user["topicPermissions"], "vhost exchange write read").ShouldBe($"{_host} events ^tw ^tr");
        Values((await SendAsync(HttpMethod.Get, $"vhosts/{_host}/limits"))["limits"], "name used limit")
            .ShouldContain("maxQueues 11 50,");
    }

    private async Task RequireMessagesAsync()
    {
        // Neither message is stored, because the node remembers the deduplication id and the idempotency key.
        await PostAsync("queues/orders/messages", new { body = "again", deduplicationId = "once" });
        await PostAsync("queues/orders/messages", new { body = "keyed" }, key: _host);

        Values((await PeekAsync("orders", "ready"))[1]!["headers"], "n").ShouldBe("7");
        (await ReceiveAsync("orders", "body bodyBase64 contentType"))
            .ShouldBe("urgent - -, äöü € - text/plain, - AP8= -, keyed - -");
    }

    private async Task RequireStatesAsync()
    {
        Values(await GetAsync("queues/jobs"), "published acked").ShouldBe("4 1");
        Values(await PeekAsync("jobs", "parked"), "body").ShouldBe("parked");
        Values(await PeekAsync("jobs", "delayed"), "body").ShouldBe("delayed");
        (await ReceiveAsync("jobs", "body failures redelivered")).ShouldBe("failed 1 true");

        Values((await PeekAsync("dead", "ready"))[0]!["deaths"], "queue reason count").ShouldBe("source rejected 1");
        Values((await GetAsync("queues/source"))["settings"], "deadLetterQueue").ShouldBe("dead");
        (await ReceiveAsync("dead")).ShouldBe("rejected");

        (await ReceiveAsync("paused")).ShouldBeEmpty();
        await PostAsync("queues/paused/resume");
        (await ReceiveAsync("paused")).ShouldBe("waits");

        // An AMQP consumer of the recorded process held this message.
        Values((await PostAsync("queues/quorum/receive", new { waitMs = 20_000 }))["messages"], "body correlationId redelivered")
            .ShouldBe("unacknowledged c-1 true");
    }

    private async Task RequireGroupsAsync(string receipt)
    {
        Values(await PeekAsync("groups", "unacked"), "body").ShouldBe("a1");
        (await ReceiveAsync("groups")).ShouldBe("b1");
        using JsonContent accept = JsonContent.Create(new { outcome = "accept", receipts = new[] { receipt } });
        NodeResponse settled =
            await Node.SendAsync(HttpMethod.Post, $"/v1/queues/groups/settle?vhost={_host}", accept, null);
        ((int)settled.Status, await ReceiveAsync("groups")).ShouldBe(_isRestored ? (409, "") : (200, "a2"));
    }

    private async Task RequireStreamAsync()
    {
        Values((await PostAsync("queues/audit/read", new { }))["messages"], "offset body").ShouldBe("1 s1, 2 s2, 3 s3");
        Values((await PostAsync("queues/audit/read", new { reader = "reader" }))["messages"], "body").ShouldBe("s2, s3");

        // A reader of the old cluster may have read up to offset 9. Then it gets what the restored cluster stores next.
        await PostAsync("queues/audit/messages", new { body = "s4" });
        Values((await PostAsync("queues/audit/read", new { from = _isRestored ? 10 : 4 }))["messages"], "body").ShouldBe("s4");
        Values(await GetAsync("queues/audit/offsets/reader"), "lag").ShouldBe("3");
    }

    private async Task RequireRoutesAsync()
    {
        await PostAsync("exchanges/events/messages", new { body = "by topic", routingKey = "order.paid" });
        await PostAsync("exchanges/events/messages", new { body = "by header", routingKey = "other", headers = new { n = 7 } });
        await PostAsync("exchanges/events/messages", new { body = "no route", routingKey = "other", mustRoute = false });

        (await ReceiveAsync("left")).ShouldBe("shared, by topic");
        (await ReceiveAsync("right")).ShouldBe("shared, by header");
        Values((await GetAsync("exchanges/later/messages"))["messages"], "body").ShouldBe("tomorrow");
    }

    private async Task RequirePoliciesAsync()
    {
        await PostAsync("queues/clicks/messages", new { body = "c4" });
        Values(await GetAsync("queues/clicks"), "policy overLimit removedByRetention").ShouldBe("short 2 0");
        (await ReceiveAsync("clicks")).ShouldBe("c3, c4");

        // These come from the type of the queue, an argument, a policy and an operator policy.
        Values((await GetAsync("queues/quorum"))["settings"], "countedFailures maxMessages maxFailures maxBytes")
            .ShouldBe("all-returns 9 5 999");
    }

    /// <summary>The recorded process had the connection of a device, so its will is due now.</summary>
    private async Task RequireDeviceAsync(string host)
    {
        async Task<string> RetainedAsync() =>
            Values((await SendAsync(HttpMethod.Get, $"retained?vhost={host}"))["messages"], "topic body");
        await Eventually.TrueAsync(async () => await RetainedAsync() == "config bright, state offline", () => "no will");
        JsonNode cancelled = await SendAsync(HttpMethod.Post, $"queues/reminders/messages?vhost={host}", new { cancelKey = "k" });
        Values(cancelled["messages"], "cancelled").ShouldBe("1");

        // The device gets its message again. Its publish with the open packet id 7 is a duplicate, and is not retained.
        using Device device = await Device.ConnectAsync(
            _cluster!, "lamp", Device.Lasting, flags: "C0", $"'{host}:guest' 'guest'", resumes: true);
        (await device.ReadAsync()).ShouldNotBeNull().ShouldEndWith(Convert.ToHexString("on"u8), Case.Insensitive);
        await device.SendAsync("3D [ 'config' 0007 00 01 ]");
        await device.ExpectAsync("50 [ 0007 ]");
        (await RetainedAsync()).ShouldStartWith("config bright");
    }

    /// <summary>What cluster version 3 has added.</summary>
    private async Task RequireTrashAndLinkAsync(string host)
    {
        _host = host;
        JsonNode entries = (await GetAsync("trash"))["entries"]!;
        Values(entries, "cause queue messages").ShouldBe("queue-deleted deleted 1, purged purged 1");
        await PostAsync($"trash/{entries[0]!["id"]}/restore", new { });
        await PostAsync($"trash/{entries[1]!["id"]}/restore", new { });
        await PostAsync("exchanges/amq.direct/messages", new { body = "new", routingKey = "k" });
        Values((await GetAsync("queues/deleted"))["settings"], "maxMessages").ShouldBe("7");
        (await ReceiveAsync("deleted")).ShouldBe("by mistake, new");
        (await ReceiveAsync("purged")).ShouldBe("by mistake, new");

        // A link of the recorded process held this message.
        using RawAmqp10Client client = RawAmqp10Client.Connect(_cluster!.PortOf(1));
        await client.OpenAsync(RawAmqp10Client.Plain("guest", "guest"), ("hostname", $"vhost:{host}"));
        RawLink link = await (await client.BeginAsync()).ReceiverAsync("/queues/values", credit: 1);
        RawMessage message = (await link.ReceiveAsync()).Message;
        (message.Value, message.Properties.Text("subject")).ShouldBe((42, "answer"));
        (message.Annotations["x-color"], message.Annotations["x-why"]).ShouldBe(("red", "busy"));
    }

    /// <summary>What cluster version 4 has added to queues.</summary>
    private async Task RequireBlocksAsync(string host)
    {
        _host = host;
        JsonNode queue = await GetAsync("queues/long");
        Values(queue, "ready parked").ShouldBe("2500 2500");
        Values(queue["settings"], "retryDelayMs maxFailures").ShouldBe("7 10");
        Values((await PeekAsync("long", "parked"))[0], "body routingKey").ShouldBe("0 key.0");
        await PostAsync("queues/long/redrive", new { });

        List<string> received = [];
        while (received.Count < 5_000)
        {
            JsonNode batch = await PostAsync("queues/long/receive", new { maxMessages = 100, visibilityTimeoutMs = 3_600_000 });
            received.AddRange(batch["messages"]!.AsArray().Select(each => Values(each, "body routingKey")));
            batch["messages"]!.AsArray().ShouldNotBeEmpty();
        }

        received.ShouldBe(Enumerable.Range(0, 5_000).Select(number => $"{number} key.{number % 3}"));
    }

    /// <summary>What cluster version 4 has added to the trash.</summary>
    private async Task RequireTrashedDefinitionsAsync()
    {
        NodeResponse ofProtected = await Node.SendAsync(HttpMethod.Delete, $"/v1/vhosts/{_host}", null, null);
        ((int)ofProtected.Status).ShouldBe(412, ofProtected.Body);
        JsonNode entries = (await GetAsync("trash"))["entries"]!;
        Values(entries, "cause exchange messages").ShouldBe("queue-deleted deleted 0, undeliverable - 1");
        await PostAsync($"trash/{entries[1]!["id"]}/restore", new { });
        await PostAsync($"trash/{entries[0]!["id"]}/restore", new { });
        await PostAsync("exchanges/deleted/messages", new { body = "new", routingKey = "" });
        (await ReceiveAsync("source")).ShouldBe("without a route, new");

        _host += "-deleted";
        JsonNode ofHost = (await SendAsync(HttpMethod.Get, "trash"))["entries"]!.AsArray()
            .Single(entry => entry!.ToJsonString().Contains($"\"{_host}\"", StringComparison.Ordinal))!;
        await SendAsync(HttpMethod.Post, $"trash/{ofHost["id"]}/restore", new { });
        (await ReceiveAsync("inside")).ShouldBe("in a deleted virtual host");
    }

    private async Task<string> ReceiveAsync(string queue, string fields = "body") => Values(
        (await PostAsync($"queues/{queue}/receive", new { maxMessages = 10, visibilityTimeoutMs = 3_600_000 }))["messages"],
        fields);

    private async Task<JsonNode> PeekAsync(string queue, string state) =>
        (await SendAsync(HttpMethod.Get, $"queues/{queue}/messages?vhost={_host}&state={state}"))["messages"]!;

    private Task<JsonNode> GetAsync(string path) => SendAsync(HttpMethod.Get, $"{path}?vhost={_host}");

    private Task<JsonNode> PostAsync(string path, object? body = null, string? key = null) =>
        SendAsync(HttpMethod.Post, $"{path}?vhost={_host}", body, key);

    private async Task<JsonNode> SendAsync(HttpMethod method, string path, object? body = null, string? key = null)
    {
        using JsonContent? content = body is null ? null : JsonContent.Create(body);
        NodeResponse response = await Node.SendAsync(method, "/v1/" + path, content, key);
        ((int)response.Status).ShouldBeInRange(200, 204, $"{path}: {response.Body}");
        return JsonNode.Parse(response.Body.Length == 0 ? "{}" : response.Body)!;
    }
}
