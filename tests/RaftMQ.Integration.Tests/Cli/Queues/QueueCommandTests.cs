using RaftMQ.Broker.Queues;
using RaftMQ.Cli.Queues;

namespace RaftMQ.Integration.Tests.Cli.Queues;

/// <summary><c>raftmq queue</c> and its requests.</summary>
public sealed class QueueCommandTests
{
    private const string Jobs =
        """{"queue":"jobs","type":"quorum","ready":3,"unacked":1,"delayed":0,"parked":2,"bytes":63,"published":9"""
        + ""","acked":3,"expired":0,"dropped":0,"consumers":0,"policy":null"""
        + ""","settings":{"maxFailures":5,"maxMessages":null}}""";

    [Fact]
    public async Task Settings_are_options_with_the_names_of_the_API()
    {
        using FakeApi api = new FakeApi().On("PUT /v1/queues/a%20b", """{"queue":"a b","created":true}""", 201);

        (await api.RunAsync(
            "queue", "create", "a b", "--max-failures", "5", "--dead-letter-queue", "failed", "--max-messages", "none",
            "--single-active-consumer")).ShouldBe((0, "created\n", ""));

        api.Requests.Single().ShouldBe(
            "PUT /v1/queues/a%20b "
            + """{"maxFailures":5,"singleActiveConsumer":true,"maxMessages":null,"deadLetterQueue":"failed"}""");
    }

    [Theory]
    [InlineData("--time-to-live 7d --max-bytes 2GiB", """{"timeToLiveMs":604800000,"maxBytes":2147483648}""")]
    [InlineData("--retry-delay-ms 250 --time-to-live-ms 1h30m", """{"retryDelayMs":250,"timeToLiveMs":5400000}""")]
    [InlineData("--max-failures unlimited --max-messages unlimited", """{"maxFailures":0,"maxMessages":null}""")]
    public async Task Settings_take_units_and_the_word_unlimited(string options, string request)
    {
        using FakeApi api = new FakeApi().On("PATCH /v1/queues/jobs", """{"queue":"jobs"}""");

        (await api.RunAsync(["queue", "set", "jobs", "--yes", .. options.Split(' ')])).ShouldBe((0, "changed\n", ""));

        api.Requests.ShouldBe([$"PATCH /v1/queues/jobs {request}"]);
    }

    [Fact]
    public void Every_setting_of_a_queue_has_an_option() =>
        SettingValues.Names.Except(RequestFields.QueueSettings().Select(field => field.Name)).ShouldBeEmpty();

    [Fact]
    public async Task A_refusal_is_one_line_with_code_6()
    {
        using FakeApi api = new FakeApi().On(
            "PATCH /v1/queues/jobs",
            """{"title":"The queue does not exist","status":404,"code":"no-such-queue","detail":"Create it with PUT """
            + """/v1/queues/a%20b.","queue":"a b","summary":"the queue does not exist","generalAdvice":true}""", 404);

        (await api.RunAsync("queue", "set", "jobs", "--max-failures", "5", "--yes"))
            .ShouldBe((6, "", "raftmq: the queue does not exist; create it with raftmq queue create 'a b'\n"));
    }

    [Fact]
    public async Task The_list_has_all_pages_with_states_and_rates()
    {
        const string Just = """{"queue":"just","ready":0,"diagnosis":{"state":"growing","oldestAgeMs":90400,"""
            + "\"rates\":"
            + """{"published":120.4,"delivered":1,"acked":0.52}}}""";
        using FakeApi api = new FakeApi()
            .On("GET /v1/queues?limit=1000&diagnose=true&search=j", $$"""{"queues":[{{Jobs}}],"next":"jobs"}""")
            .On("GET /v1/queues?limit=1000&diagnose=true&search=j&after=jobs", $$"""{"queues":[{{Just}}],"next":null}""");

        (int code, string output, string error) = await api.RunAsync("queue", "list", "--search", "j");

        (code, error).ShouldBe((0, ""));
        output.ShouldBe("queue\ttype\tready\tunacked\tdelayed\tparked\tconsumers\tpublished/s\tacked/s\toldest\tstate\n"
            + "jobs\tquorum\t3\t1\t0\t2\t0\tnone\tnone\tnone\tnone\n"
            + "just\tnone\t0\tnone\tnone\tnone\tnone\t120\t0.5\t1m30s\tgrowing\n");
        (await api.RunAsync("queue", "ls", "--search", "j", "--json")).Output
            .ShouldBe($$"""{"queues":[{{Jobs}},{{Just}}]}""" + "\n");
    }

    [Fact]
    public async Task A_queue_is_shown_with_its_settings()
    {
        using FakeApi api = new FakeApi().On("GET /v1/queues/jobs", Jobs);

        (await api.RunAsync("queue", "show", "jobs")).Output
            .ShouldEndWith("policy\tnone\nmax-failures\t5\nmax-messages\tunlimited\noverrides\tnone\n");
        (await api.RunAsync("queue", "show", "jobs", "--json")).Output.ShouldBe(Jobs + "\n");
    }

    [Theory]
    [InlineData("delete", "the queue jobs and its 6 messages will be deleted; 6 messages will be lost permanently")]
    [InlineData("purge", "3 messages of the queue jobs will be removed")]
    public async Task A_script_has_to_confirm_that_messages_are_lost(string command, string loss)
    {
        using FakeApi api = new FakeApi()
            .On("GET /v1/queues/jobs", Jobs)
            .On("DELETE /v1/queues/jobs", """{"messages":6}""")
            .On("DELETE /v1/queues/jobs?dryRun=true", """{"complete":true,"changes":[],"final":true,"permanent":6}""")
            .On("POST /v1/queues/jobs/purge", """{"messages":3}""")
            .On("POST /v1/queues/jobs/purge?dryRun=true", """{"complete":true,"changes":[]}""");

        (await api.RunAsync("queue", command, "jobs"))
            .ShouldBe((2, "", $"raftmq: {loss} ({api.Url.TrimEnd('/')}, virtual host /); add --yes to confirm it\n"));
        api.Requests.Where(request => !request.EndsWith("?dryRun=true", StringComparison.Ordinal))
            .ShouldBe(["GET /v1/queues/jobs"]);

        (await api.RunAsync("queue", command, "jobs", "--yes")).Code.ShouldBe(0);
        api.Requests.Count().ShouldBe(3);
    }

    [Fact]
    public async Task A_request_is_repeated_while_the_cluster_is_not_ready()
    {
        using FakeApi api = new FakeApi()
            .On("POST /v1/queues/jobs/redrive", """{"title":"No leader","status":503,"code":"no-leader"}""", 503)
            .On("POST /v1/queues/jobs/redrive", """{"messages":1}""");

        (await api.RunAsync("queue", "redrive", "jobs"))
            .ShouldBe((0, "1 message ready again\n", "no leader (retrying for up to 30 s)\n"));
    }

    [Fact]
    public async Task Dead_letters_are_sent_back_to_their_source()
    {
        using FakeApi api = new FakeApi().On("POST /v1/queues/dead/redrive?toSource=true", """{"messages":2}""");

        (await api.RunAsync("queue", "redrive", "dead", "--to-source")).ShouldBe((0, "2 messages sent back\n", ""));
    }

    [Fact]
    public async Task A_purge_is_repeated_with_the_same_key()
    {
        using FakeApi api = new FakeApi()
            .On("POST /v1/queues/jobs/purge", """{"title":"No leader","status":503,"code":"no-leader"}""", 503)
            .On("POST /v1/queues/jobs/purge", """{"messages":1}""");

        await api.RunAsync("queue", "purge", "jobs", "--yes");

        api.Keys.Count.ShouldBe(2);
        api.Keys.Distinct().ShouldHaveSingleItem().ShouldNotBeNull();
    }

    [Theory]
    [InlineData("queue", "..")]
    [InlineData("exchange", ".")]
    public async Task A_name_that_would_change_the_path_is_not_sent(string command, string name)
    {
        using var api = new FakeApi();

        (await api.RunAsync(command, "delete", name, "--yes")).ShouldBe(
            (2, "", $"raftmq: the name \"{name}\" is not allowed, because it has a special meaning in a URL path\n"));
        api.Requests.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_node_without_the_request_is_named()
    {
        using var api = new FakeApi();

        (await api.RunAsync("policy", "list")).ShouldBe(
            (6, "", $"raftmq: {api.Url.TrimEnd('/')} does not support this command; "
                + "upgrade the node to a newer version of raftmq\n"));
    }

    [Fact]
    public async Task An_unreachable_node_is_reported_at_once()
    {
        (int code, string output, string error) = await Commands.RunAsync("queue", "list", "--url", "http://127.0.0.1:1");

        (code, output).ShouldBe((6, ""));
        error.ShouldStartWith("raftmq: cannot connect to http://127.0.0.1:1: Connection refused");
        error.ShouldEndWith("; start a cluster with `raftmq dev`, or name another node with --url or --context\n");
    }
}
