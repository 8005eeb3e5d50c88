using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Broker.Definitions;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Definitions;

/// <summary>What RabbitMQ does with the same kinds of files was checked with RabbitMQ 4.2.</summary>
public sealed class DefinitionImportTests : IAsyncLifetime
{
    private const string Path = "/api/definitions";

    private const string WithUnsupported = """
        {"parameters":[{"vhost":"/","component":"shovel","name":"move","value":{}}],
         "policies":[{"name":"link","pattern":"","definition":{"federation-upstream-set":"all"}},
                     {"name":"both","pattern":"","definition":{"federation-upstream":"a","max-length":3}}],
         "queues":[{"name":"log","arguments":{"x-queue-type":"rabbit_mqtt_qos0_queue"}},{"name":"jobs"}],
         "exchanges":[{"name":"dice","type":"x-random"}],
         "bindings":[{"source":"amq.topic","destination":"log"},{"source":"dice","destination":"jobs"},
                     {"source":"amq.rabbitmq.trace","destination":"jobs"},{"source":"amq.topic","destination":"jobs"}]}
        """;

    private static readonly byte[] Salt = [1, 2, 3, 4];

    private static readonly string Whole = $$$"""
        {"users":[{"name":"ann","password_hash":"{{{HashOf("secret")}}}","tags":"monitoring","limits":{"max-channels":4}},
                  {"name":"bob","password":"short","tags":["administrator"]}],
         "vhosts":[{"name":"shop","metadata":{"description":"Orders","tags":["eu"],"default_queue_type":"quorum"}}],
         "permissions":[{"user":"ann","vhost":"shop","configure":"^a","write":"^b","read":"^c"}],
         "topic_permissions":[{"user":"ann","vhost":"shop","exchange":"news","write":"^w","read":"^r"}],
         "parameters":[{"vhost":"shop","component":"vhost-limits","name":"limits","value":{"max-queues":9}},
                       {"vhost":"shop","component":"operator_policy","name":"cap",
                        "value":{"pattern":".","definition":{"max-length":7}} }],
         "policies":[{"vhost":"shop","name":"ttl","pattern":"^j","definition":{"message-ttl":5000}}],
         "queues":[{"vhost":"shop","name":"jobs","durable":true,"auto_delete":false,"arguments":{}}],
         "exchanges":[{"vhost":"shop","name":"news","type":"x-delayed-message","arguments":{"x-delayed-type":"topic"}}],
         "bindings":[{"vhost":"shop","source":"news","destination":"jobs","destination_type":"queue","routing_key":"a.#"}]}
        """;

    private Service _service = null!;

    public async ValueTask InitializeAsync() => _service = await StartAsync();

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task Every_kind_of_item_arrives_and_is_exported_again()
    {
        (await _service.Post(Path, Whole)).Status.ShouldBe(204);

        JsonNode export = JsonNode.Parse((await _service.Get(Path)).Body)!;
        foreach ((string list, JsonNode? items) in JsonNode.Parse(Whole)!.AsObject().Where(each => each.Key != "users"))
        {
            foreach (JsonNode? item in items!.AsArray())
            {
                export[list]!.AsArray().ShouldContain(exported => Includes(exported, item), $"{item}");
            }
        }

        $"{export["queues"]![0]!["arguments"]!["x-queue-type"]}".ShouldBe("quorum");
        $"{export["users"]![0]!["password_hash"]}".ShouldBe(HashOf("secret"));
        (await _service.Get("/api/user-limits/ann")).Body.ShouldContain("\"max-channels\":4");
        (await WhoAsync(_service, "ann:secret")).ShouldBe("""{"name":"ann","tags":["monitoring"]}""");
        (await WhoAsync(_service, "bob:short")).ShouldBe("""{"name":"bob","tags":["administrator"]}""");
    }

    [Fact]
    public async Task A_dry_run_changes_nothing_and_reports_what_the_import_does()
    {
        Reply dry = await _service.Post(Path + "?dry-run=true", Whole);
        _service.Node.Submitted.Count.ShouldBe(0);

        Reply real = await _service.Post(Path + "?report=true", Whole);

        ImportReport withoutPreview = ReportOf(dry) with { DryRun = false, Preview = null };
        real.Body.ShouldBe(JsonSerializer.Serialize(withoutPreview, ContractJson.Default.ImportReport));
        ReportOf(real).Counts["user"].ShouldBe(2);
    }

    [Theory]
    [InlineData("?dryrun=true")]
    [InlineData("?dry-run=yes")]
    public async Task A_misspelled_dry_run_imports_nothing(string query)
    {
        (await _service.Post(Path + query, Whole)).Status.ShouldBe(400);
        _service.Node.Submitted.Count.ShouldBe(0);
    }

    [Fact]
    public async Task An_import_that_stops_again_and_again_ends_with_the_same_definitions()
    {
        await _service.Post(Path, Whole);
        await using Service other = await StartAsync();
        (other.Node.Prescribed, other.Node.ReadsSucceed) = (new(RequestOutcome.NoLeader, null), true);

        // Each attempt may submit one request more than the attempt before.
        int attempts = 0;
        for (; await other.Post(Path, Whole) is { Status: not 204 } stopped; attempts++)
        {
            (stopped.Status, stopped.Body.Contains("repeat the import", StringComparison.Ordinal)).ShouldBe((503, true));
            attempts.ShouldBeLessThan(_service.Node.Submitted.Count);
            other.Node.PrescribedAfter = other.Node.Submitted.Count + attempts + 1;
        }

        attempts.ShouldBeGreaterThan(4);
        WithoutOwnHashes(await other.Get(Path)).ShouldBe(WithoutOwnHashes(await _service.Get(Path)));
    }

    [Fact]
    public async Task All_problems_are_in_one_response_and_nothing_changes()
    {
        Reply refused = await _service.Post(Path, """
            {"vhosts":[{"name":"fine"}],"users":[{"name":"ann","password_hash":"no_base64"},{}],
             "permissions":[{"user":"nobody","vhost":"/","configure":"","write":"","read":""}],
             "policies":[{"name":"p","pattern":"(","definition":{"max-length":1}}],
             "queues":[{"name":"lost","vhost":"nowhere"},{"name":"ttl","arguments":{"x-message-ttl":"5"}},
                       {"name":"flag","durable":"yes"},{"name":""},{"name":"fine"}],
             "exchanges":[{"name":"x","type":"topik"}],
             "bindings":[{"source":"amq.topic","destination":"missing"},{"source":"x","destination":"ttl"},
                         {"source":"amq.match","destination":"fine","arguments":{"x-match":"some"}}]}
            """);

        ImportReport report = ReportOf(refused);
        report.Problems.Select(note => $"{note.Kind} {note.Name}").ShouldBe(
            [
                "policy p", "queue lost", "queue ttl", "queue flag", "queue ", "exchange x", "binding amq.topic' to 'missing",
                "binding amq.match' to 'fine", "user ann", "user #2", "permission nobody",
            ]);
        (refused.Status, $"{refused.Json.GetProperty("error")}", _service.Node.Submitted.Count).ShouldBe((400, "bad_request", 0));
        $"{refused.Json.GetProperty("reason")}".Split('\n')[1..].ShouldBe(report.Problems.Select(note => note.Line));
    }

    [Fact]
    public async Task Unsupported_items_refuse_the_file_or_are_left_out_with_their_bindings()
    {
        ReportOf(await _service.Post(Path, WithUnsupported)).Problems.Count(note => note.Unsupported).ShouldBe(6);
        _service.Node.Submitted.Count.ShouldBe(0);

        ImportReport report = ReportOf(await _service.Post(Path + "?skip-unsupported=true&report=true", WithUnsupported));

        report.Skipped.Select(note => note.Kind)
            .ShouldBe(["parameter", "policy", "key of policy", "queue", "exchange", "binding", "binding", "binding"]);
        (await _service.Get("/api/policies?columns=definition")).Body.ShouldBe("""[{"definition":{"max-length":3}}]""");
        JsonElement export = (await _service.Get(Path)).Json;
        (export.GetProperty("queues").GetArrayLength(), export.GetProperty("bindings").GetArrayLength()).ShouldBe((1, 1));
        (await _service.Post(Path + "?skip-unsupported=true", """{"queues":[{}]}""")).Status.ShouldBe(400);
    }

    [Fact]
    public async Task An_argument_is_not_called_idle_if_a_policy_supplies_what_it_needs()
    {
        const string File = """
            {"policies":[{"name":"p","pattern":"^jobs$","definition":{"dead-letter-exchange":"amq.fanout"}}],
             "queues":[{"name":"jobs","arguments":{"x-overflow":"reject-publish-dlx"}},
                       {"name":"other","arguments":{"x-overflow":"reject-publish-dlx"}}]}
            """;

        ImportReport report = ReportOf(await _service.Post(Path + "?report", File));

        report.Warnings.Select(note => note.Name).ShouldBe(["other"]);
    }

    [Fact]
    public async Task Hash_exchanges_are_imported_and_exported_and_a_wrong_weight_refuses_the_file()
    {
        const string Hashes = """
            {"queues":[{"name":"jobs"}],
             "exchanges":[{"name":"c","type":"x-consistent-hash","arguments":{"hash-header":"h"}},
                          {"name":"m","type":"x-modulus-hash","arguments":{"hash-header":"h"}}],
             "bindings":[{"source":"c","destination":"jobs","routing_key":"7"},{"source":"m","destination":"jobs"}]}
            """;

        ReportOf(await _service.Post(Path, Hashes.Replace("7", "0", StringComparison.Ordinal)))
            .Problems.ShouldHaveSingleItem().Text.ShouldContain("from 1 to 2147483647");
        _service.Node.Submitted.Count.ShouldBe(0);
        ImportReport report = ReportOf(await _service.Post(Path + "?report", Hashes));

        report.Warnings.Select(note => $"{note.Name} {note.Text}").ShouldBe(["m no effect: hash-header"]);
        JsonElement export = (await _service.Get(Path)).Json;
        export.GetProperty("exchanges").EnumerateArray()
            .Select(each => $"{each.GetProperty("type")} {each.GetProperty("arguments").GetProperty("hash-header")}")
            .ShouldBe(["x-consistent-hash h", "x-modulus-hash h"], ignoreOrder: true);
        export.GetProperty("bindings").GetArrayLength().ShouldBe(2);
    }

    [Fact]
    public async Task What_exists_stays_and_a_difference_is_a_warning()
    {
        await _service.Put("/api/queues/%2F/jobs", """{"durable":true,"arguments":{"x-max-length":1}}""");
        await _service.Put("/api/exchanges/%2F/news", """{"type":"topic","durable":true}""");
        string before = (await _service.Get(Path)).Body;

        ImportReport report = ReportOf(await _service.Post(Path + "?report", """
            {"queues":[{"name":"jobs","arguments":{"x-max-length":2}}],"exchanges":[{"name":"news","type":"fanout"}]}
            """));

        report.Accepted.ShouldBeTrue();
        report.Warnings[0].Text.ShouldContain("x-max-length is '1', not '2'");
        report.Warnings[1].Text.ShouldContain("type is 'topic', not 'fanout'");
        (await _service.Get(Path)).Body.ShouldBe(before);
    }

    [Fact]
    public async Task A_handwritten_file_is_accepted_and_what_has_no_effect_is_named()
    {
        ImportReport report = ReportOf(await _service.Post(Path + "?report=true", "\uFEFF" + """
            {"note":"mine","users":null,"global_parameters":[{"name":"cluster_name","value":"a"}],
             "queues":[{"name":"jobs","durable":"false","arguments":[],"_why":5},{"name":"jobs"}],
             "exchanges":[{"name":"amq.topic","type":"topic"},{"name":"amq.own","type":"topic"}],
             "bindings":[{"source":"","destination":"jobs","routing_key":"jobs"}]}
            """));

        report.Warnings.Select(note => note.Name).ShouldBe(["jobs", "jobs", "amq.own", "cluster_name", "note"]);
        (await _service.Get("/api/queues?columns=name,durable")).Body.ShouldBe("""[{"name":"jobs","durable":false}]""");
    }

    [Theory]
    [InlineData("""{"topic_permission":[{"user":"guest"}]}""", "did you mean topic_permissions?")]
    [InlineData("""{"queues":[{"name":"jobs","argument":{"x-dead-letter-exchange":"a"}}]}""", "did you mean arguments?")]
    [InlineData("""{"global_parameters":[{"name":"mqtt_port_to_vhost_mapping","value":{}}]}""", "no global parameters")]
    public async Task A_field_that_may_affect_messages_or_access_is_refused_unless_it_is_skipped(string file, string text)
    {
        ReportOf(await _service.Post(Path, file)).Problems.ShouldHaveSingleItem().Text.ShouldContain(text);
        ReportOf(await _service.Post(Path + "?skip-unsupported&report", file)).Skipped.ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_form_uploads_the_file()
    {
        using var client = new HttpClient { BaseAddress = new Uri($"http://{_service.Address}") };
        client.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
        using var form = new MultipartFormDataContent
        {
            { new StringContent("{}"), "other", "file" },
            { new StringContent("""{"queues":[{"name":"jobs"}]}"""), "file", "definitions.json" },
        };

        using HttpResponseMessage response = await client.PostAsync(Path, form, TestContext.Current.CancellationToken);

        ((int)response.StatusCode, (await _service.Get("/api/queues/%2F/jobs")).Status).ShouldBe((204, 200));
    }

    [Theory]
    [InlineData("utf-16", 204)]
    [InlineData("latin1", 400)]
    public async Task A_file_from_Windows_is_imported_or_refused_with_its_line(string name, int status)
    {
        var encoding = Encoding.GetEncoding(name);
        using var client = new HttpClient { BaseAddress = new Uri($"http://{_service.Address}") };
        client.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
        using var file = new ByteArrayContent(
            [.. encoding.GetPreamble(), .. encoding.GetBytes("{\"queues\":\r\n[{\"name\":\"café\"}]}")]);

        using HttpResponseMessage response = await client.PostAsync(Path, file, TestContext.Current.CancellationToken);

        ((int)response.StatusCode).ShouldBe(status);
        string body = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        body.Contains("line 2 of the file is not valid text", StringComparison.Ordinal).ShouldBe(status == 400);
        (await _service.Get("/api/queues/%2F/caf%C3%A9")).Status.ShouldBe(status == 204 ? 200 : 404);
    }

    [Fact]
    public async Task The_export_of_a_key_that_is_no_text_can_be_imported()
    {
        await _service.Put("/api/queues/%2F/jobs", "{}");
        var key = new Utf8Text(Enumerable.Repeat((byte)0xFF, 255).ToArray());
        await _service.Cluster.DoAsync(new Bind(0, Utf8Text.Of("amq.direct"), Utf8Text.Of("jobs"), key));

        string export = (await _service.Get(Path)).Body;

        export.ShouldContain(new string('?', 255));
        (await _service.Post(Path, export)).Status.ShouldBe(204);
    }

    [Fact]
    public async Task An_export_keeps_arguments_that_are_too_deep_for_its_JSON()
    {
        foreach (string value in (string[])["1", "2"])
        {
            string deep = string.Concat(Enumerable.Repeat("{\"in\":", 18)) + value + new string('}', 18);
            await _service.Put($"/api/queues/%2F/deep{value}", $"{{\"arguments\":{deep}}}");
            await _service.Put($"/api/exchanges/%2F/deep{value}", $"{{\"arguments\":{deep}}}");
            await _service.Post("/api/bindings/%2F/e/amq.headers/q/deep1", $"{{\"arguments\":{deep}}}");
        }

        string export = (await _service.Get(Path)).Body;
        await using Service second = await StartAsync();

        (await second.Post(Path, export.Replace("\"in\"", "\"out\""))).Body.ShouldContain("does not match the arguments");
        (await second.Post(Path, export)).Status.ShouldBe(204);

        export.Split("raftmq_arguments").Length.ShouldBe(1 + 6);
        (await second.Get(Path)).Body.ShouldBe(export);
    }

    [Fact]
    public async Task The_export_of_the_deepest_arguments_can_be_imported()
    {
        string deep = string.Concat(Enumerable.Repeat("{\"in\":", 16)) + "1" + new string('}', 16);
        (await _service.Put("/api/queues/%2F/deep", $"{{\"arguments\":{deep}}}")).Status.ShouldBe(201);
        await _service.Post("/api/bindings/%2F/e/amq.headers/q/deep", $"{{\"arguments\":{deep}}}");
        string export = (await _service.Get(Path)).Body;
        await using Service second = await StartAsync();

        (await second.Post(Path, export)).Status.ShouldBe(204);

        export.ShouldContain(deep);
        (await second.Get(Path)).Body.ShouldBe(export);
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("""{"queues":[],}""")]
    [InlineData("""{"queues":{"name":"jobs"}}""")]
    [InlineData("""{"rabbitmq_definition_format":"single_virtual_host"}""")]
    public async Task A_file_of_another_form_is_refused_with_a_report(string file) =>
        ReportOf(await _service.Post(Path, file)).Problems.ShouldHaveSingleItem().Kind.ShouldBe("file");

    [Fact]
    public async Task The_export_of_one_virtual_host_fills_another()
    {
        await _service.Post(Path, Whole);
        await _service.Put("/api/vhosts/copy");
        string export = (await _service.Get(Path + "/shop")).Body;

        Reply imported = await _service.Post(Path + "/copy", export);

        (imported.Status, imported.Header("RaftMQ-Warning")).ShouldBe((204, null));
        (await _service.Get(Path + "/copy")).Body.ShouldBe(export.Replace("shop", "copy", StringComparison.Ordinal));
        ReportOf(await _service.Post(Path + "/copy?dry-run", Whole)).Warnings.Select(note => note.Name)
            .ShouldBe(["users", "vhosts", "permissions", "topic_permissions"]);
    }

    [Fact]
    public async Task An_import_ends_although_it_takes_all_rights_from_its_user()
    {
        await _service.Put("/api/users/root", """{"password":"old","tags":"administrator"}""");
        _service.Login = "root:old";

        Reply imported = await _service.Post(Path, """
            {"users":[{"name":"root","password":"new","tags":"management"}],"queues":[{"name":"jobs"}],
             "permissions":[{"user":"root","vhost":"/","configure":"^$","write":"^$","read":"^$"}]}
            """);

        imported.Status.ShouldBe(204);
        (await WhoAsync(_service, "root:new")).ShouldBe("""{"name":"root","tags":["management"]}""");
        (await _service.Get("/api/queues/%2F/jobs")).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("first-password", false)]
    [InlineData("second-password", true)]
    public async Task An_import_warns_if_it_replaces_a_password(string password, bool warns)
    {
        await _service.Post(Path, """{"users":[{"name":"shop","password":"first-password"}]}""");

        Reply reply = await _service.Post(Path, $$"""{"users":[{"name":"shop","password":"{{password}}"}]}""");

        (reply.Header("RaftMQ-Warning") ?? "").Contains("replaced the stored", StringComparison.Ordinal).ShouldBe(warns);
    }

    [Fact]
    public async Task Many_clear_passwords_get_a_fast_hash_that_a_repeated_import_keeps()
    {
        string file = FileOf("users", AccountReader.MaxStrongHashes + 1, i => $$"""{"name":"u{{i:00}}","password":"pw{{i}}"}""");
        await _service.Post(Path, file);
        Reply export = await _service.Get(Path);

        await _service.Post(Path, file);

        (await _service.Get(Path)).Body.ShouldBe(export.Body);
        export.Json.GetProperty("users").EnumerateArray().Count(user => $"{user.GetProperty("password_hash")}" != "").ShouldBe(1);
        (await WhoAsync(_service, "u20:pw20")).ShouldContain("u20");
    }

    [Theory]
    [InlineData(20, 1_000_000, "limits.maxQueues")]
    [InlineData(1_000, 60_000, "bytes of memory")]
    public async Task The_plan_accepts_exactly_as_many_queues_as_the_engine(int maxQueues, int maxMemory, string limit)
    {
        await using Service service = await StartAsync(new() { MaxQueues = maxQueues, MaxMemoryBytes = maxMemory });
        static string Queues(int count) => FileOf("queues", count, i => $$"""{"name":"{{i}}"}""");

        ImportNote problem = ReportOf(await service.Post(Path, Queues(30))).Problems.ShouldHaveSingleItem();

        problem.Text.ShouldContain(limit);
        (await service.Post(Path, Queues(int.Parse(problem.Name, null)))).Status.ShouldBe(204);
        (await service.Put($"/api/queues/%2F/{problem.Name}", """{"durable":true}""")).Body.ShouldContain(limit);
    }

    [Fact]
    public async Task The_limit_of_a_virtual_host_in_the_file_applies_to_the_file()
    {
        Reply refused = await _service.Post(Path, Whole.Replace("queues\":9", "queues\":0", StringComparison.Ordinal));

        ReportOf(refused).Problems.ShouldHaveSingleItem().Text.ShouldContain("its limit of 0 queues");
    }

    [Fact]
    public async Task The_report_is_bounded_and_printable()
    {
        ImportReport report = ReportOf(await _service.Post(Path, FileOf("queues", 1_020, i => i < 15
            ? $$"""{"name":"{{i}}","note":1}"""
            : $$"""{"name":"\u001b{{new string('x', 900)}}"}""")));

        (report.Problems.Count, report.Omitted, report.Warnings.Count).ShouldBe((ImportReport.MaxNotes, 5, 11));
        report.Problems[0].Name.ShouldBe("?" + new string('x', 599));
        report.Warnings[^1].Text.ShouldStartWith("the same warning for 5 more items");
    }

    [Fact]
    public async Task An_export_names_the_users_without_a_password_for_RabbitMQ_and_keeps_it_for_RaftMQ()
    {
        await _service.Post(Path, Whole);
        await using Service second = await StartAsync();

        Reply export = await _service.Get(Path);
        await second.Post(Path, export.Body);

        export.Header("RaftMQ-Warning")!.ShouldEndWith(": bob");
        (await WhoAsync(second, "bob:short")).ShouldContain("administrator");
    }

    [Fact]
    public async Task An_export_hides_from_RabbitMQ_what_it_would_refuse()
    {
        await _service.Put("/v1/queues/both", """{"maxFailures":4,"maxPriority":5}""");
        await _service.Post(Path, """
            {"policies":[{"name":"a","pattern":"a","definition":{"ha-mode":"all"}},
                         {"name":"b","pattern":"b","definition":{"max-parked":1,"max-length":2}}],
             "parameters":[{"name":"c","component":"operator_policy","value":{"pattern":"c","definition":{"max-parked":3}}}]}
            """);
        await using Service second = await StartAsync();

        Reply export = await _service.Get(Path);
        await second.Post(Path, export.Body);

        $"{export.Json.GetProperty("queues")[0].GetProperty("arguments")}"
            .ShouldBe("""{"x-queue-type":"classic"}""");
        $"{export.Json.GetProperty("queues")[0].GetProperty("raftmq_overrides")}"
            .ShouldBe("""{"maxFailures":4,"maxPriority":5}""");
        export.Json.GetProperty("policies").EnumerateArray().Select(policy => $"{policy.GetProperty("definition")}")
            .ShouldBe(["""{"max-length":2}"""]);
        export.Json.GetProperty("parameters").GetArrayLength().ShouldBe(0);
        (await second.Get(Path)).Body.ShouldBe(export.Body);
        (await second.Get("/api/policies/%2F/b")).Body.ShouldContain("max-parked");
    }

    private static async Task<Service> StartAsync(EngineLimits? limits = null)
    {
        var access = new AccessOptions { Policy = AccessPolicy.ForDevelopment, PasswordCost = HashCost.Fast };
        Service service = await Service.StartAsync(limits ?? EngineLimits.Default, access: access);
        service.Login = "guest:guest";
        return service;
    }

    private static string HashOf(string password) =>
        Convert.ToBase64String([.. Salt, .. SHA256.HashData([.. Salt, .. Encoding.UTF8.GetBytes(password)])]);

    private static string FileOf(string list, int count, Func<int, string> item) =>
        $"{{\"{list}\":[{string.Join(',', Enumerable.Range(0, count).Select(item))}]}}";

    private static ImportReport ReportOf(Reply reply) => reply.Json.Deserialize(ContractJson.Default.ImportReport)!;

    private static bool Includes(JsonNode? whole, JsonNode? part) => part is JsonObject fields
        ? fields.All(field => Includes(whole?[field.Key], field.Value))
        : JsonNode.DeepEquals(whole, part);

    /// <summary>An export without the hashes that have a random salt.</summary>
    private static string WithoutOwnHashes(Reply export)
    {
        JsonNode document = JsonNode.Parse(export.Body)!;
        document["users"]!.AsArray().ToList().ForEach(user => user!.AsObject().Remove("raftmq_password_hash"));
        return document.ToJsonString();
    }

    private static async Task<string> WhoAsync(Service service, string login)
    {
        service.Login = login;
        return (await service.Get("/api/whoami")).Body;
    }
}
