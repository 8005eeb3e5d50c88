using System.Net;
using System.Text.Json.Nodes;
using RaftMQ.Consensus;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Integration.Tests.Server.Startup;

// Which definitions a start imports again.
public sealed partial class NodeStartupTests
{
    private const string Boss = "boss:b";

    private const string Shop = """
        {"users": [{"name": "boss", "password": "b", "tags": "administrator"},
                   {"name": "app", "password": "leaked", "tags": "management"}, {"name": "gone", "password": "g", "tags": ""}],
         "permissions": [{"user": "boss", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}],
         "topic_permissions": [{"user": "gone", "vhost": "/", "exchange": "amq.topic", "write": "^a", "read": "^a"}],
         "queues": [{"name": "jobs", "durable": true}, {"name": "short", "auto_delete": true}],
         "bindings": [{"source": "amq.fanout", "destination": "jobs"}]}
        """;

    [Fact, Slow]
    public async Task A_start_imports_only_what_has_changed_in_the_file()
    {
        await ImportAndChangeAsync();
        JsonNode file = JsonNode.Parse(Shop)!;
        file["users"]![0] = JsonNode.Parse("""{"tags":"administrator","password":"b","name":"boss"}""");
        file["users"]![1]!["tags"] = "monitoring";
        file["queues"]!.AsArray().Add(JsonNode.Parse("""{"name":"new"}"""));
        file["bindings"]!.AsArray().Add(JsonNode.Parse("""{"source":"amq.direct","destination":"jobs"}"""));
        _root.Write("d.json", file.ToJsonString());

        await using RunningNode node = await StartedAsync(Definitions);

        await ShouldKeepChangesAsync(node);
        (await node.SendAsync(HttpMethod.Get, "/api/nodes", "app:changed")).ShouldBe(HttpStatusCode.OK, "the new tag");
        (await HasAsync(node, "queues/%2F/new"), await HasAsync(node, "queues/%2F/short")).ShouldBe((true, true));
        (await HasAsync(node, "queues/%2F/jobs")).ShouldBeFalse();
        await node.Log.UntilLine("Warning", "amq.direct", "jobs");
    }

    [Theory, Slow]
    [InlineData("^jobs$", "{}", true)]
    [InlineData("^other$", "{}", false)]
    [InlineData("^other$", """{"expiresUnusedMs": 600000}""", true)]
    [InlineData("^jobs$", """{"expiresUnusedMs": 0}""", false)]
    public async Task A_missing_queue_returns_if_its_effective_settings_have_an_expiry(string pattern, string own, bool returns)
    {
        string policies = $$"""[{"name": "tidy", "pattern": "{{pattern}}", "definition": {"expires": 600000} }]""";
        _root.Write("d.json", Shop.Replace("\"queues\"", $"\"policies\": {policies}, \"queues\"")
            .Replace("\"durable\": true", $"\"raftmq_overrides\": {own}"));
        await using (RunningNode first = await StartedAsync(Definitions))
        {
            (await first.SendAsync(HttpMethod.Delete, "/api/queues/%2F/jobs", Boss)).ShouldBe(HttpStatusCode.NoContent);
        }

        await using RunningNode node = await StartedAsync(Definitions);

        (await HasAsync(node, "bindings/%2F/e/amq.fanout/q/jobs/~")).ShouldBe(returns);
    }

    [Fact, Slow]
    public async Task An_expired_queue_returns_also_after_its_policy_was_deleted()
    {
        const string Policies = """ "policies": [{"name": "tidy", "pattern": "^jobs$", "definition": {"expires": 500} }], """;
        _root.Write("d.json", Shop.Replace("\"queues\"", Policies + "\"queues\""));
        await using (RunningNode first = await StartedAsync(Definitions))
        {
            await Eventually.TrueAsync(async () => !await HasAsync(first, "queues/%2F/jobs"), () => "the queue has not expired");
            await first.SendAsync(HttpMethod.Delete, "/api/policies/%2F/tidy", Boss);
        }

        await using RunningNode node = await StartedAsync(Definitions);

        (await HasAsync(node, "queues/%2F/jobs")).ShouldBeTrue();
    }

    [Fact, Slow]
    public async Task What_a_start_creates_again_gets_its_unchanged_permissions_and_bindings()
    {
        await ImportAndChangeAsync();
        _root.Write("d.json", Shop.Replace("\"g\"", "\"h\"").Replace(", \"durable\": true", ""));

        await using RunningNode node = await StartedAsync(Definitions);

        (await HasAsync(node, "topic-permissions/%2F/gone")).ShouldBeTrue();
        (await HasAsync(node, "bindings/%2F/e/amq.fanout/q/jobs/~")).ShouldBeTrue();
    }

    [Fact, Slow]
    public async Task A_definition_that_changes_back_is_imported_again()
    {
        foreach (string password in (string[])["leaked", "other", "leaked"])
        {
            _root.Write("d.json", Shop.Replace("leaked", password));

            await using RunningNode node = await StartedAsync(Definitions);

            (await node.SendAsync(HttpMethod.Get, "/api/whoami", $"app:{password}")).ShouldBe(HttpStatusCode.OK);
        }
    }

    [Fact, Slow]
    public async Task A_key_asks_for_all_definitions_at_each_start()
    {
        await ImportAndChangeAsync();
        _root.Write("etc/rabbitmq/rabbitmq.conf", "definitions.skip_if_unchanged = false");

        await using RunningNode node = await StartedAsync(Definitions);

        (await node.SendAsync(HttpMethod.Get, "/api/whoami", "app:leaked")).ShouldBe(HttpStatusCode.OK);
    }

    [Fact, Slow]
    public async Task A_restored_backup_knows_what_was_imported()
    {
        _root.Write("d.json", Shop);
        await using (RunningNode old = await StartedAsync(Definitions))
        {
            await ChangeAsync(old);
            using var client = new HttpClient { BaseAddress = old.Url };
            client.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("boss:b"u8));
            byte[] backup = await client.GetByteArrayAsync("/v1/backup", Cancelled);
            await File.WriteAllBytesAsync(_root.PathOf("backup"), backup, Cancelled);
        }

        (int code, _, string error) = await Commands.RunAsync(["restore", _root.PathOf("backup"), "--data", _root.PathOf("new")]);
        code.ShouldBe(0, error);

        await using RunningNode node = await StartedAsync(Definitions, "RAFTMQ_DATA_FOLDER=ROOT/new");

        await ShouldKeepChangesAsync(node);
    }

    [Fact, Slow]
    public async Task Neither_a_new_disk_nor_an_old_file_nor_a_later_node_undoes_a_change()
    {
        string[] members = [.. Enumerable.Range(1, 3).Select(MemberOf)];
        Task<RunningNode> Start(int id, string file, string disk = "") => StartAsync(
            $"RAFTMQ_NODE_ID={id}", $"RAFTMQ_MEMBERS={string.Join(',', members)}", $"RAFTMQ_DATA_FOLDER=ROOT/{id}{disk}",
            "RAFTMQ_CLIENT_LISTEN=" + members[id - 1][2..].Split('/')[0], "RAFTMQ_PEER_LISTEN=" + members[id - 1].Split('/')[1],
            $"RAFTMQ_DEFINITIONS_PATH=ROOT/{file}");
        _root.Write("old", Shop);
        _root.Write("new", Shop.Replace("leaked", "leaked-too"));
        RunningNode[] nodes = [await Start(1, "old"), await Start(2, "old"), await Start(3, "old")];
        try
        {
            await Task.WhenAll(nodes.Select(node => node.Log.UntilLine(Complete)));
            await RestartAsync(1, "new");
            (await nodes[0].SendAsync(HttpMethod.Get, "/api/whoami", "app:leaked-too")).ShouldBe(HttpStatusCode.OK);
            await ChangeAsync(nodes[0]);

            await RestartAsync(2, "old");
            await RestartAsync(3, "new", disk: "b");

            await ShouldKeepChangesAsync(nodes[2]);
        }
        finally
        {
            await Task.WhenAll(nodes.Select(node => node.DisposeAsync().AsTask()));
        }

        async Task RestartAsync(int id, string file, string disk = "")
        {
            await nodes[id - 1].DisposeAsync();
            nodes[id - 1] = await Start(id, file, disk);
            await nodes[id - 1].Log.UntilLine(Complete);
        }
    }

    [Fact, Slow]
    public async Task An_older_cluster_gets_only_missing_topology_until_its_upgrade_is_recorded()
    {
        await ImportAndChangeAsOlderReleaseAsync(Shop);
        _root.Write("d.json", Shop);
        await using (RunningNode node = await StartedAsync(Definitions))
        {
            await ShouldKeepChangesAsync(node);
            (await HasAsync(node, "bindings/%2F/e/amq.fanout/q/jobs/~")).ShouldBeTrue();
            await node.Log.UntilLine(Wording.Of("later starts import only"));
        }

        _root.Write("d.json", Shop.Replace("\"management\"", "\"monitoring\""));

        await using RunningNode later = await StartedAsync(Definitions);

        await ShouldKeepChangesAsync(later);
        (await later.SendAsync(HttpMethod.Get, "/api/nodes", "app:changed")).ShouldBe(HttpStatusCode.OK, "the new tag");
    }

    [Theory, Slow]
    [InlineData("true")]
    [InlineData("false")]
    public async Task An_upgraded_cluster_protects_the_virtual_hosts_of_its_file(string skipsUnchanged)
    {
        await ImportAndChangeAsOlderReleaseAsync("""{"vhosts": [{"name": "safe"}],""" + Shop[1..]);
        _root.Write("etc/rabbitmq/rabbitmq.conf", "definitions.skip_if_unchanged = " + skipsUnchanged);
        _root.Write("d.json", """{"vhosts": [{"name": "safe", "metadata": {"protected_from_deletion": true}}],""" + Shop[1..]);

        await using RunningNode node = await StartedAsync(Definitions);
        await node.Log.UntilLine(Wording.Of("later starts import only"));

        (await node.SendAsync(HttpMethod.Delete, "/api/vhosts/safe", Boss)).ShouldBe(HttpStatusCode.PreconditionFailed);
    }

    [Theory, Slow]
    [InlineData("{\"users\"", "{\"owner\": \"shop\", \"users\"", true)]
    [InlineData("\"source\"", "\"owner\": \"shop\", \"source\"", true)]
    [InlineData("\"auto_delete\"", "\"owner\": \"shop\", \"auto_delete\"", true)]
    [InlineData("amq.fanout", "missing", false)]
    public async Task The_file_of_an_upgrade_stops_no_later_start(string old, string replacement, bool isImported)
    {
        await ImportAndChangeAsOlderReleaseAsync(Shop);
        _root.Write("d.json", Shop.Replace(old, replacement));
        await using (RunningNode upgraded = await StartedAsync(Definitions))
        {
            await upgraded.Log.UntilLine(Wording.Of("later starts import only"));
            await upgraded.SendAsync(HttpMethod.Delete, "/api/queues/%2F/short", Boss);
        }

        await using RunningNode node = await StartedAsync(Definitions);

        await ShouldKeepChangesAsync(node);
        (await HasAsync(node, "queues/%2F/short")).ShouldBe(isImported);
    }

    [Fact, Slow]
    public async Task A_file_that_no_setting_names_gives_a_new_cluster_its_queues_but_never_users()
    {
        _root.Write("etc/rabbitmq/definitions.json", """{"queues": [{"vhost": "/", "name": "found", "durable": true}]}""");
        await using (RunningNode other = await StartedAsync("RAFTMQ_DATA_FOLDER=ROOT/other"))
        {
            (await other.SendAsync(HttpMethod.Get, "/api/queues/%2F/found", "guest:guest")).ShouldBe(HttpStatusCode.OK);
        }

        _root.Write("etc/rabbitmq/definitions.json", Shop);
        await Should.ThrowAsync<ConfigurationException>(() => StartedAsync());
        await using (RunningNode first = await StartedAsync("RAFTMQ_DEFINITIONS_PATH=ROOT/etc/rabbitmq/definitions.json"))
        {
            await ChangeAsync(first);
        }

        _root.Write("etc/rabbitmq/definitions.json", Shop.Replace("leaked", "other"));
        await using (RunningNode second = await StartedAsync())
        {
            await ShouldKeepChangesAsync(second);
        }

        File.Move(_root.PathOf("etc/rabbitmq/definitions.json"), _root.PathOf("later"));
        await (await StartedAsync("RAFTMQ_DATA_FOLDER=ROOT/used")).DisposeAsync();
        File.Move(_root.PathOf("later"), _root.PathOf("etc/rabbitmq/definitions.json"));
        await using RunningNode used = await StartedAsync("RAFTMQ_DATA_FOLDER=ROOT/used");
        (await used.SendAsync(HttpMethod.Get, "/api/whoami", Boss)).ShouldBe(HttpStatusCode.Unauthorized);
    }

    [Fact, Slow]
    public async Task A_file_that_is_named_only_after_an_upgrade_undoes_no_change()
    {
        await ImportAndChangeAsOlderReleaseAsync(Shop);
        _root.Write("etc/rabbitmq/definitions.json", Shop);
        await using (RunningNode upgraded = await StartedAsync())
        {
            await upgraded.Log.UntilLine(Wording.Of("later starts import only"));
        }

        await using RunningNode node = await StartedAsync("RAFTMQ_DEFINITIONS_PATH=ROOT/etc/rabbitmq/definitions.json");

        await ShouldKeepChangesAsync(node);
    }

    private static async Task<bool> HasAsync(RunningNode node, string path) =>
        await node.SendAsync(HttpMethod.Get, "/api/" + path, Boss) == HttpStatusCode.OK;

    private static async Task ChangeAsync(RunningNode node)
    {
        (await node.SendAsync(HttpMethod.Put, "/api/users/app", Boss, """{"password":"changed","tags":"management"}"""))
            .ShouldBe(HttpStatusCode.NoContent);
        foreach (string path in (string[])["users/gone", "queues/%2F/jobs", "queues/%2F/short"])
        {
            (await node.SendAsync(HttpMethod.Delete, "/api/" + path, Boss)).ShouldBe(HttpStatusCode.NoContent);
        }
    }

    private static async Task ShouldKeepChangesAsync(RunningNode node)
    {
        (await node.SendAsync(HttpMethod.Get, "/api/whoami", "app:changed")).ShouldBe(HttpStatusCode.OK, "the changed password");
        (await HasAsync(node, "users/gone")).ShouldBeFalse();
    }

    private async Task ImportAndChangeAsync()
    {
        _root.Write("d.json", Shop);
        await using RunningNode node = await StartedAsync(Definitions);
        await ChangeAsync(node);
    }

    /// <summary>Leaves a folder of cluster version 3. Like an import of that release, one over HTTP records nothing.</summary>
    private async Task ImportAndChangeAsOlderReleaseAsync(string definitions)
    {
        ClusterVersions newest = _versions;
        _versions = new(1, 3);
        await using (RunningNode node = await StartedAsync())
        {
            ((int)await node.SendAsync(HttpMethod.Post, "/api/definitions", "guest:guest", definitions)).ShouldBeLessThan(300);
            await ChangeAsync(node);
        }

        _versions = newest;
    }

    private async Task<RunningNode> StartedAsync(params string[] variables)
    {
        RunningNode node = await StartAsync(variables);
        await node.Log.UntilLine(Complete);
        return node;
    }
}
