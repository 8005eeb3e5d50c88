using System.Reflection;
using System.Text.Json;
using System.Text.RegularExpressions;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Http.Management.Statistics;
using RaftMQ.Monitoring.Diagnosis;
using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Diagnosis;

/// <summary>The diagnosis of one queue. The test sets the time of the log. Each reading also checks the list of queues.</summary>
public sealed class RuleTableTests : IAsyncLifetime
{
    private const string Jobs = "/v1/queues/jobs";

    private static readonly QueueName Name = QueueName.Of("jobs");

    private Service _service = null!;

    public async ValueTask InitializeAsync() => _service = await Service.StartAsync(new EngineLimits());

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public void The_API_lists_all_states_and_each_warning_has_its_own_bit()
    {
        typeof(FindingResponse).GetProperty(nameof(FindingResponse.State))!
            .GetCustomAttribute<System.ComponentModel.DataAnnotations.AllowedValuesAttribute>()!.Values
            .ShouldBe([.. RuleTable.All.Append(RuleTable.Idle).Select(rule => rule.State).Distinct()]);

        // The bits are in the log and in snapshots.
        Rule[] alarming = [.. RuleTable.All.Where(rule => rule.Bit is not null)];
        string.Join(' ', alarming.Select(rule => $"{rule.Bit}:{rule.FormerState ?? rule.State}")).ShouldBe(
            "0:paused 24:shared-client-id 26:losing 1:losing 25:session-full 19:unconfirmed 12:reader-overtaken 20:deleted "
            + "23:purged 21:unbound 27:stopped 28:stopped 22:dead-letters 2:no-dead-letter-route 3:full 4:failing "
            + "18:expiry-blocked 8:blocked-group 29:blocked 5:stalled-consumer 7:no-consumer 9:growing 30:growing "
            + "10:parked 11:no-retention 13:at-prefetch 14:no-subscriber 15:exchange-overdue 16:exchange-deleted");
        alarming.ShouldAllBe(rule => rule.Title != null);
    }

    [Theory]
    [InlineData(29_000, "normal")]
    [InlineData(30_000, "notice")]
    public async Task An_unacked_message_is_a_notice_after_half_a_minute(int heldMs, string severity)
    {
        await FillAsync("{}", 1);
        await ReceiveAsync();

        await _service.SkipTimeAsync(heldMs);

        (await FindingsAsync()).ShouldHaveSingleItem()
            .ShouldMatch($"^unacked {severity} 1 message is unacked; the first is requeued at .* UTC unless it is acked$");
    }

    [Theory]
    [InlineData("release",
        "; a released message does not count as failed, so let the consumer send the outcome fail instead of release "
        + "(in AMQP 1.0: modified with delivery-failed)")]
    [InlineData("fail", "")]
    public async Task Only_returns_that_are_not_counted_get_the_advice_to_count_them(string outcome, string advice)
    {
        await FillAsync("""{"maxFailures":9,"retryDelayMs":0}""", 1);
        await SettleAsync(outcome, 3);

        await ReceiveAsync();

        (await FindingsAsync())[0].ShouldEndWith($"was delivered 4 times, and no message is acked{advice}");
    }

    [Theory]
    [InlineData("accept", "idle")]
    [InlineData("reject", "parked")]
    public async Task A_poison_message_is_found_behind_other_messages_until_it_is_gone(string end, string after)
    {
        await FillAsync("{}", 2);
        string older = await ReceiveAsync();
        await SettleAsync("release", 10);
        await SettleAsync("accept", older);
        (await FindingsAsync())[0].ShouldMatch(@"^failing warning message \d+-\d+ was delivered 10 times");

        await SettleAsync(end, 1);

        (await FindingsAsync()).ShouldHaveSingleItem().ShouldStartWith(after);
    }

    [Fact]
    public async Task A_message_that_goes_round_through_a_retry_queue_is_failing()
    {
        await _service.Put("/v1/queues/retry", """{"timeToLiveMs":1000,"deadLetterQueue":"jobs"}""");
        await FillAsync("""{"deadLetterQueue":"retry"}""", 1);
        for (int round = 0; round < 10; round++)
        {
            await _service.SkipTimeAsync(1_001);
            await SettleAsync("reject", 1);
        }

        (await FindingsAsync()).ShouldHaveSingleItem().ShouldMatch("^failing warning .* rejected 9 times and has come back");
        (await FindingsAsync("retry")).ShouldHaveSingleItem().ShouldStartWith("delaying normal");
        await _service.SkipTimeAsync(1_001);
        await SettleAsync("accept", 1);
        (await FindingsAsync()).ShouldNotContain(finding => finding.Contains("warning", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Of_messages_that_return_together_the_first_is_named_until_ten_minutes_after_its_last_delivery()
    {
        await FillAsync("{}", 3);
        JsonElement[] messages = [];
        for (int round = 0; round < 10; round++)
        {
            Reply received = await _service.Post($"{Jobs}/receive", """{"maxMessages":3}""");
            messages = [.. received.Json.GetProperty("messages").EnumerateArray()];
            await SettleAsync("release", string.Join("\",\"", messages.Select(message => message.Show("receipt"))));
        }

        await _service.SkipTimeAsync(599_000);
        (await FindingsAsync())[0].ShouldStartWith($"failing warning message {messages[0].Show("id")} ");
        await _service.SkipTimeAsync(1_000);
        (await FindingsAsync()).ShouldHaveSingleItem().ShouldStartWith("no-consumer");
    }

    [Fact]
    public async Task Dead_letters_that_wait_for_a_route_are_a_warning_although_their_exchange_has_a_binding()
    {
        await _service.Put("/v1/queues/failed");
        await _service.Post("/v1/exchanges/amq.direct/bindings", """{"queue":"failed","routingKey":"failed"}""");
        await FillAsync(
            """{"deadLetterExchange":"amq.direct","deadLetterRoutingKey":"faild","deadLetterStrategy":"at-least-once"}""", 3);
        await SettleAsync("accept", 1);

        await SettleAsync("reject", 2);

        (await WarningsAsync()).ShouldHaveSingleItem().ShouldMatch(
            "^no-dead-letter-route jobs: 2 dead letters cannot reach the dead-letter target, "
            + ".*: \"faild\" matches nothing; did you mean \"failed\"");
    }

    [Theory]
    [InlineData(86_400_000, 30_999, "delaying normal")]
    [InlineData(86_400_000, 31_000, "blocked warning a message should have expired 30 seconds ago, .* expires only at ")]
    [InlineData(500, 31_000, "delaying normal")]
    public async Task A_long_delay_that_holds_up_shorter_ones_is_a_warning(int firstMs, int waitedMs, string finding)
    {
        await _service.Put("/v1/queues/work");
        await _service.Put(Jobs, """{"deadLetterQueue":"work"}""");
        var messages = ((int[])[firstMs, 1_000, 90_000, 90_000]).Select(timeToLiveMs => new { body = "m", timeToLiveMs });
        await _service.Post($"{Jobs}/messages", JsonSerializer.Serialize(new { messages }));

        await _service.SkipTimeAsync(waitedMs);

        (await FindingsAsync())[0].ShouldMatch($"^{finding}");
    }

    [Fact]
    public async Task A_backlog_of_HTTP_workers_with_mixed_times_to_live_is_no_blocked_delay()
    {
        await _service.Put("/v1/queues/failed");
        await _service.Put(Jobs, """{"deadLetterQueue":"failed"}""");
        var messages = ((int[])[90_000, 90_000, 1_000, 90_000]).Select(timeToLiveMs => new { body = "m", timeToLiveMs });
        await _service.Post($"{Jobs}/messages", JsonSerializer.Serialize(new { messages }));
        await SettleAsync("accept", 1);

        await _service.SkipTimeAsync(31_000);

        (await FindingsAsync()).ShouldHaveSingleItem().ShouldStartWith("no-consumer notice");
    }

    [Fact]
    public async Task A_queue_that_will_expire_with_its_messages_warns_before_and_is_a_drop_afterwards()
    {
        await FillAsync("""{"expiresUnusedMs":300000}""", 2);

        await _service.SkipTimeAsync(60_000);
        (await WarningsAsync()).ShouldHaveSingleItem().ShouldEndWith("the queue is deleted with its messages in 4 minutes");
        await _service.SkipTimeAsync(240_000);

        (await _service.Get("/v1/drops")).Json.GetProperty("drops")[0].Show("reason", "queue", "count")
            .ShouldBe("queue-expired jobs 2");
    }

    [Theory]
    [InlineData(1, 1_000, "warning")]
    [InlineData(3, 1_000, "notice")]
    [InlineData(1, 480_000, "notice")]
    [InlineData(1, null, "notice")]
    public async Task A_stalled_consumer_is_a_warning_only_if_it_was_fast_before_and_others_wait(
        int prefetch, int? firstJobMs, string severity)
    {
        await FillAsync("{}", 3);
        uint queue = (await SubmitAsync(new Subscribe(Name, Consumer: 1, Session: 1, prefetch))).Reply.Subscribed.QueueId;
        if (firstJobMs is { } ms)
        {
            await _service.SkipTimeAsync(ms);
            ulong first = (await _service.Node.ReadAsync(state => state.Messages(Name).First().Position, default)).Value;
            await SubmitAsync(new Settle(queue, SettleOutcome.Accept, ReceiptList.Of([new Receipt(first, DeliveryCount: 1)])));
        }

        await _service.SkipTimeAsync(300_000);

        (await FindingsAsync()).ShouldHaveSingleItem().ShouldStartWith($"stalled-consumer {severity} ");
    }

    [Theory]
    [InlineData(true, true, "losing warning 10 messages were delivered without ack to ")]
    [InlineData(true, false, "no-consumer ")]
    [InlineData(false, true, "no-consumer warning nobody is receiving, with 10 messages ready; .* its connection broke$")]
    [InlineData(false, false, "no-consumer notice")]
    public async Task A_consumer_that_is_gone_is_a_warning_only_if_its_connection_broke(bool autoAck, bool breaks, string finding)
    {
        await FillAsync("{}", 10);
        await SubmitAsync(new Subscribe(Name, Consumer: 1, Session: 1, Prefetch: autoAck ? 10 : 9) { AutoAck = autoAck });
        (await _service.Get($"{Jobs}/consumers")).Json.GetProperty("consumers")[0].Show("autoAck", "prefetch")
            .ShouldBe(autoAck ? "True 0" : "False 9");

        await SubmitAsync(new EndSession(1) { HasBroken = breaks });
        await _service.SkipTimeAsync(60_000);

        (await FindingsAsync())[0].ShouldMatch($"^{finding}");
    }

    [Theory]
    [InlineData(1_000, 119_000, "notice")]
    [InlineData(1_000, 120_000, "warning")]
    [InlineData(86_400_000, 90_000_000, "notice")]
    [InlineData(86_400_000, 172_800_000, "warning")]
    public async Task Messages_that_wait_much_longer_than_usual_are_a_warning(int usualMs, int waitedMs, string severity)
    {
        await FillAsync("{}", 10);
        await _service.SkipTimeAsync(usualMs);
        await SettleAsync("accept", 10);
        await PublishAsync(1);

        await _service.SkipTimeAsync(waitedMs);

        (await FindingsAsync()).ShouldHaveSingleItem().ShouldStartWith($"no-consumer {severity}");
    }

    [Fact]
    public async Task A_batch_that_waits_for_its_worker_is_no_warning_and_a_consumer_in_another_virtual_host_is_named()
    {
        await FillAsync("{}", 1_000);
        await PublishAsync(200);
        await _service.Cluster.CreateHostAsync("staging");
        await _service.Put($"{Jobs}?vhost=staging");
        uint staging = _service.Node.Status.VirtualHosts.Single(host => host.Id != 0).Id;
        await SubmitAsync(new Subscribe(Name with { VirtualHost = staging }, Consumer: 1, Session: 1, Prefetch: 1));

        await _service.SkipTimeAsync(3_600_000);

        (await FindingsAsync()).ShouldHaveSingleItem().ShouldMatch("^no-consumer notice .* host \"staging\" has a consumer$");
    }

    [Theory]
    [InlineData(2, false, null)]
    [InlineData(10, true, null)]
    [InlineData(10, false, "^stopped jobs: the queue got .*/s until the binding a from amq.topic to jobs was removed")]
    public async Task A_removed_binding_is_a_warning_if_its_busy_queue_falls_silent(int messages, bool rebinds, string? warning)
    {
        await _service.Put(Jobs);
        await BindAsync("a");
        await PublishAsync(messages);
        await UnbindAsync("a");
        await (rebinds ? BindAsync("b") : Task.CompletedTask);

        await _service.SkipTimeAsync(60_000);

        string[] warnings = await WarningsAsync();
        warnings.Length.ShouldBe(warning is null ? 0 : 1);
        warnings.ShouldAllBe(text => Regex.IsMatch(text, warning!));
    }

    [Theory]
    [InlineData("order.eu.paid", "warning 1 message was dropped, because the binding order.# from amq.topic to jobs was removed")]
    [InlineData("user.joined", "notice 1 message was dropped, because no binding matched")]
    public async Task A_message_without_a_route_is_a_warning_if_its_key_has_had_a_binding(string key, string finding)
    {
        await _service.Put(Jobs);
        await BindAsync("order.#");
        await UnbindAsync("order.#");

        await _service.Post("/v1/exchanges/amq.topic/messages", $$"""{"body":"m","routingKey":"{{key}}","mustRoute":false}""");

        (await _service.Get("/v1/exchanges/amq.topic")).Json.GetProperty("findings")[0].Show("severity", "text")
            .ShouldStartWith(finding);
    }

    [Theory]
    [InlineData(9, "notices")]
    [InlineData(10, "problems")]
    public async Task A_queue_that_has_deleted_itself_with_its_messages_is_reported_also_after_a_restart(int count, string list)
    {
        await FillAsync("""{"autoDelete":true}""", count);
        await SubmitAsync(new Subscribe(Name, Consumer: 1, Session: 1, Prefetch: 1));
        await SubmitAsync(new Cancel(Consumer: 1, ReturnHeld: true));
        long deletedMs = (await _service.Get("/v1/drops")).Json.GetProperty("drops")[0].GetProperty("timeMs").GetInt64();
        await _service.Monitor.Journal.StopAsync(writesRest: true);

        await _service.Cluster.Embedded.Nodes[0].RestartAsync();

        (await _service.Get("/v1/overview")).Json.GetProperty(list).EnumerateArray().ShouldHaveSingleItem()
            .Show("code", "queue", "sinceMs", "cause")
            .ShouldStartWith($"removed jobs {deletedMs} the queue was deleted with {count}");
    }

    [Theory]
    [InlineData("{}", "policies", "by the policy tidy")]
    [InlineData("{}", "operator-policies", "by the operator policy tidy")]
    [InlineData("""{"x-expires":30000}""", "policies", "by the policy tidy and in its declaration")]
    public async Task The_advice_for_an_expired_queue_names_who_has_set_the_expiry(string arguments, string list, string source)
    {
        _service.Login = "guest:guest";
        await _service.Put($"/api/{list}/%2F/tidy", """{"pattern":"","apply-to":"queues","definition":{"expires":20000}}""");
        await _service.Put("/api/queues/%2F/jobs", $$"""{"durable":true,"arguments":{{arguments}} }""");
        await PublishAsync(10);

        await _service.SkipTimeAsync(21_000);

        (await _service.Get("/v1/overview")).Json.GetProperty("problems").EnumerateArray().ShouldHaveSingleItem()
            .Show("advice").ShouldContain($"its expiry is set {source}");
    }

    [Fact]
    public async Task The_advice_for_a_full_queue_names_an_operator_policy_that_no_override_can_exceed()
    {
        _service.Login = "guest:guest";
        await _service.Put(
            "/api/operator-policies/%2F/cap", """{"pattern":"","apply-to":"queues","definition":{"max-length":2}}""");
        await FillAsync("{}", 2);

        (await _service.Get($"{Jobs}?diagnose=true")).Json.At("diagnosis.findings")!.Value[0].Show("advice")
            .ShouldEndWith("raise the limit of the operator policy cap");
    }

    [Theory]
    [InlineData(true, "dead-letters warning 1 dead letter waits, and nobody is receiving; the first came from jobs, where a con")]
    [InlineData(false, "no-consumer notice")]
    public async Task A_rejected_message_that_waits_is_a_warning_and_a_delayed_job_is_not(bool isRejected, string finding)
    {
        await _service.Put("/v1/queues/next");
        await FillAsync("""{"deadLetterQueue":"next","timeToLiveMs":60000}""", 1);

        await (isRejected ? SettleAsync("reject", 1) : _service.SkipTimeAsync(60_001));

        (await FindingsAsync("next")).ShouldHaveSingleItem().ShouldStartWith(finding);
    }

    [Theory]
    [InlineData(12, 0, true)]
    [InlineData(5, 1, true)]
    [InlineData(1, 1, false)]
    public async Task Consumers_fail_if_they_reject_more_messages_than_they_ack(int rejected, int accepted, bool isFailing)
    {
        await _service.Put("/v1/queues/failed");
        await FillAsync("""{"deadLetterQueue":"failed"}""", 3 * (rejected + accepted));
        for (int round = 0; round < 3; round++)
        {
            await SettleAsync("reject", rejected);
            await SettleAsync("accept", accepted);
        }

        (await FindingsAsync())[0].StartsWith("failing notice the consumers", StringComparison.Ordinal).ShouldBe(isFailing);
    }

    [Theory]
    [InlineData("""{"timeToLiveMs":50}""", 7, "dropping normal 7 messages were dropped, because the time to live ended")]
    [InlineData("""{"maxMessages":101,"overflow":"drop-oldest"}""", 103, "dropping normal the queue keeps only the newest 101")]
    [InlineData("""{"maxBytes":2,"overflow":"drop-oldest"}""", 3, "dropping normal the queue keeps only the newest 2")]
    [InlineData("""{"maxMessages":100,"overflow":"drop-oldest"}""", 103, "dropping normal the queue keeps only the newest 100")]
    [InlineData("""{"timeToLiveMs":50,"autoDelete":true}""", 7, "dropping normal 7 messages were dropped, because the time")]
    [InlineData("""{"timeToLiveMs":0}""", 7, "dropping normal 7 messages")]
    [InlineData("""{"timeToLiveMs":9000,"deadLetterQueue":"work"}""", 1_000, "delaying normal a delay queue with 1,000")]
    [InlineData("""{"maxMessages":101,"overflow":"drop-oldest"}""", 101, "dropping normal the queue keeps only the newest 101")]
    [InlineData("""{"maxMessages":2}""", 2, "full warning the queue is full with 2 messages, and refuses new ones")]
    [InlineData("{}", 3, "no-consumer notice nobody is receiving, with 3 messages ready")]
    public async Task Drops_by_the_own_settings_of_a_queue_are_its_purpose(string settings, int count, string first)
    {
        await _service.Put("/v1/queues/work");
        await FillAsync(settings, count);

        await _service.SkipTimeAsync(51);

        string[] findings = await FindingsAsync();
        findings[0].ShouldStartWith(first);
        (first.Contains(" normal ", StringComparison.Ordinal) ? findings.Length : 1).ShouldBe(1);
        (await WarningsAsync()).ShouldBe(
            findings.Select(finding => finding.Split(' ', 3)).Where(parts => parts[1] == "warning")
                .Select(parts => $"{parts[0]} jobs: {parts[2]}"));
    }

    [Theory]
    [InlineData("^jobs$", false, "notice")]
    [InlineData("^jobs$", true, "warning")]
    [InlineData("ob", false, "notice")]
    [InlineData("ob", true, "warning")]
    public async Task A_drop_by_a_policy_names_the_policy_and_warns_if_a_consumer_waits(
        string pattern, bool waits, string severity)
    {
        await _service.Put("/v1/policies/short", $$$"""{"pattern":"{{{pattern}}}","settings":{"timeToLiveMs":1500}}""");
        await FillAsync("{}", 3);
        await SettleAsync("accept", waits ? 1 : 0);

        await _service.SkipTimeAsync(1_501);

        const string Setting = "(the time to live is 1,500 ms, set by the policy short)";
        (await FindingsAsync())[0].ShouldMatch($"^losing {severity} .* {Regex.Escape(Setting)}$");
        (await _service.Get("/v1/drops")).Json.GetProperty("drops")[0].Show("text").ShouldEndWith(Setting);
    }

    [Fact]
    public async Task A_loss_is_reported_for_ten_minutes_with_its_time_to_live_and_says_when_it_has_stopped()
    {
        await _service.Put(Jobs);
        await _service.Post($"{Jobs}/messages", """{"body":"m","timeToLiveMs":60,"messageId":"a"}""");
        await _service.SkipTimeAsync(61);

        await _service.SkipTimeAsync(599_000);
        (await FindingsAsync())[0].ShouldMatch(
            @"^losing warning 1 message was dropped, the last one 9 minutes ago, .*is 60 ms, set by the publisher\)$");
        (await _service.Get("/v1/trace?id=a")).Body.ShouldContain("is 60 ms, set by the publisher");
        await _service.SkipTimeAsync(1_000);
        (await FindingsAsync()).ShouldBe(["idle normal the queue is empty"]);
    }

    [Theory]
    [InlineData("{}", "release")]
    [InlineData("""{"deadLetterQueue":"retry"}""", "reject")]
    public async Task A_failing_message_is_named_by_its_own_id(string settings, string outcome)
    {
        await _service.Put("/v1/queues/retry", """{"timeToLiveMs":1000,"deadLetterQueue":"jobs"}""");
        await _service.Put(Jobs, settings);
        await _service.Post($"{Jobs}/messages", """{"body":"m","messageId":"photo-32"}""");
        string id = (await _service.Get($"{Jobs}/messages")).Json.GetProperty("messages")[0].Show("id");
        for (int round = 0; round < 10; round++)
        {
            await _service.SkipTimeAsync(1_001);
            await SettleAsync(outcome, 1);
        }

        (await WarningsAsync()).ShouldHaveSingleItem().ShouldStartWith($"failing jobs: message photo-32 ({id}) was");
    }

    [Fact]
    public async Task A_policy_mutes_warnings_and_an_unknown_state_in_it_is_named()
    {
        await FillAsync("{}", 1);
        await SettleAsync("reject", 1);
        _service.Login = "guest:guest";

        await _service.Put("/api/operator-policies/%2F/calm", """{"pattern":"","definition":{"mute-warnings":"parked,fulll"}}""");

        (await WarningsAsync()).ShouldBeEmpty();
        JsonElement queue = (await _service.Get($"{Jobs}?diagnose=true")).Json;
        queue.Show("diagnosis.muted").ShouldBe("""["parked"]""");
        queue.Show("diagnosis.idleArguments").ShouldContain("fulll");
    }

    [Fact]
    public async Task An_exchange_names_a_mute_argument_that_has_no_effect()
    {
        _service.Login = "guest:guest";
        const string Invalid = "x-mute-warnings (use a text of at most 255 bytes)";

        (await DeclareAsync("right", "no-subscriber".PadRight(255))).ShouldBe((1, null));
        (await DeclareAsync("typo", "no-subscriber,fulll"))
            .ShouldBe((1, "\"fulll\" in mute-warnings (an exchange has no such warning)"));
        (await DeclareAsync("long", "no-subscriber".PadRight(256))).ShouldBe((0, Invalid));
        (await DeclareAsync("flag", true)).ShouldBe((0, Invalid));

        async Task<(int Muted, string? Idle)> DeclareAsync(string name, object value)
        {
            var arguments = new Dictionary<string, object> { ["x-mute-warnings"] = value };
            await _service.Put($"/api/exchanges/%2F/{name}", JsonSerializer.Serialize(new { type = "topic", arguments }));
            JsonElement exchange = (await _service.Get($"/v1/exchanges/{name}")).Json;
            return (
                exchange.GetProperty("muted").GetArrayLength(),
                exchange.TryGetProperty("idleArguments", out JsonElement idle) ? $"{idle.EnumerateArray().Single()}" : null);
        }
    }

    [Fact]
    public async Task A_message_is_found_by_each_of_its_ids_and_is_changed_only_by_a_unique_one()
    {
        await _service.Put(Jobs);
        string[] ownIds = ["twin", "photo", "photo-3", "twin"];
        await _service.Post(
            $"{Jobs}/messages",
            JsonSerializer.Serialize(new { messages = ownIds.Select(id => new { body = id, messageId = id }) }));
        JsonElement photo = (await _service.Get($"{Jobs}/messages")).Json.GetProperty("messages")[1];

        foreach (string id in (string[])["photo", photo.Show("id"), photo.Show("handle")])
        {
            foreach (string path in (string[])[$"{Jobs}/messages/{id}", $"/v1/trace?id={id}"])
            {
                (await _service.Get(path)).Json.GetProperty("messages").EnumerateArray().ShouldHaveSingleItem()
                    .Show("messageId").ShouldBe("photo");
            }

            (await _service.Get($"/v1/search?text={id}")).Body.ShouldContain(photo.Show("handle"));
        }

        (await _service.Get($"{Jobs}/messages/twin")).Json.GetProperty("messages").GetArrayLength().ShouldBe(2);
        (await _service.Delete($"{Jobs}/messages/twin")).Status.ShouldBe(400);
        (await _service.Send(HttpMethod.Delete, $"{Jobs}/messages/photo", null, "key")).Status.ShouldBe(200);
        (await _service.Send(HttpMethod.Delete, $"{Jobs}/messages/photo", null, "key")).Body.ShouldContain("was executed");
        (await _service.Delete($"{Jobs}/messages/photo")).Status.ShouldBe(404);
        (await _service.Get($"{Jobs}/messages")).Json.GetProperty("messages").EnumerateArray().Select(each => each.Show("body"))
            .ShouldBe(["twin", "photo-3", "twin"]);
    }

    [Fact]
    public async Task Keys_with_ids_do_not_fill_the_counts_of_an_exchange()
    {
        IEnumerable<string> keys = Enumerable.Range(0, 300).SelectMany(
            i => (string[])[$"order.{i}.paid", $"user.{(char)('a' + (i % 26))}{(char)('a' + (i / 26))}.login"]).Append("rare.v2");
        var messages = keys.Select(routingKey => new { body = "m", routingKey, mustRoute = false });

        await _service.Post("/v1/exchanges/amq.topic/messages", JsonSerializer.Serialize(new { messages }));

        (await _service.Get("/v1/exchanges/amq.topic")).Json.GetProperty("keys").EnumerateArray()
            .Select(key => key.Show("routingKey", "messages"))
            .ShouldBe(["order.*.paid 300", "user.*.login 300", "rare.v2 1"], ignoreOrder: true);
    }

    [Theory]
    [InlineData("""{"deadLetterExchange":"daed"}""", "the exchange \"daed\" does not exist; did you mean \"dead\"?")]
    [InlineData("""{"deadLetterExchange":"dead"}""", "the exchange \"dead\" has no binding")]
    [InlineData("""{"deadLetterQueue":"faild"}""", "no queue has the name \"faild\"; did you mean \"failed\"?")]
    [InlineData("""{"deadLetterQueue":"failed"}""", null)]
    [InlineData("""{"deadLetterExchange":"amq.fanout"}""", null)]
    public async Task A_missing_dead_letter_route_is_a_warning_once_the_queue_is_in_use(string settings, string? why)
    {
        await _service.Put("/v1/exchanges/dead", """{"type":"direct"}""");
        await _service.Put("/v1/queues/failed");
        await _service.Post("/v1/exchanges/amq.fanout/bindings", """{"queue":"failed"}""");
        await _service.Put(Jobs, settings);
        (await FindingsAsync())[0].ShouldStartWith(why is null ? "unused" : "no-dead-letter-route notice");

        await FillAsync(settings, 1);

        (await WarningsAsync()).ShouldBe(why is null ? []
            : [$"no-dead-letter-route jobs: dead letters have nowhere to go, so they stay in this queue: {why}"]);
    }

    [Theory]
    [InlineData("{}", "they failed too often or got rejected")]
    [InlineData("""{"deadLetterQueue":"missing"}""", "they could not reach the dead-letter target")]
    public async Task The_reason_for_parked_messages_depends_on_the_settings(string settings, string reason)
    {
        await FillAsync(settings, 2);

        await SettleAsync("reject", 2);

        (await FindingsAsync()).ShouldContain($"parked warning 2 messages are parked, because {reason}");
    }

    [Theory]
    [InlineData("""{"maxMessages":2,"maxBytes":99}""", "raftmq queue set jobs --max-messages N")]
    [InlineData("""{"maxMessages":5,"maxBytes":2}""", "raftmq queue set jobs --max-bytes N")]
    [InlineData("""{"maxBytes":2}""", "raftmq queue set jobs --max-bytes N")]
    [InlineData("""{"type":"quorum","singleActiveConsumer":true}""", "raftmq queue set jobs --single-active-consumer false")]
    [InlineData("{}", "raftmq peek jobs")]
    public async Task The_advice_names_the_command_that_helps(string settings, string command)
    {
        await FillAsync(settings, 2);

        (await _service.Get($"{Jobs}?diagnose=true")).Json.At("diagnosis.findings")!.Value[0].Show("advice")
            .ShouldEndWith(command);
    }

    [Theory]
    [InlineData(false, "each of the 2 consumers")]
    [InlineData(true, "the single active consumer")]
    public async Task Consumers_that_have_used_up_their_prefetch_are_a_notice(bool isSingle, string who)
    {
        await FillAsync(isSingle ? """{"singleActiveConsumer":true}""" : "{}", 5);
        foreach (uint consumer in (uint[])[1, 2])
        {
            var subscribe = new Subscribe(QueueName.Of("jobs"), consumer, Session: 1, Prefetch: 1);
            await _service.Node.SubmitAsync(QueueRequest.Of(subscribe), CancellationToken.None);
        }

        JsonElement overview = (await _service.Get("/v1/overview")).Json;

        overview.GetProperty("notices").EnumerateArray().ShouldHaveSingleItem().Show("severity", "code", "text")
            .ShouldStartWith($"notice unacked jobs: {who} has used up its prefetch");
        overview.GetProperty("problems").GetArrayLength().ShouldBe(0);
    }

    [Fact]
    public async Task A_muted_warning_leaves_the_overview_and_the_metrics_and_no_other_does()
    {
        await _service.Put("/v1/policies/short", """{"pattern":"","settings":{"timeToLiveMs":50}}""");
        await FillAsync("{}", 3);
        await SettleAsync("reject", 1);
        await _service.SkipTimeAsync(51);

        (await _service.Put($"{Jobs}/muted/losing")).Status.ShouldBe(200);

        (await FindingsAsync()).Select(finding => finding.Split(' ')[0]).ShouldBe(["parked", "losing"]);
        (await WarningsAsync()).ShouldHaveSingleItem().ShouldStartWith("parked");
        string metrics = (await _service.Get("/metrics")).Body;
        metrics.ShouldContain("raftmq_diagnoses{state=\"losing\",severity=\"warning\"} 0");
        metrics.ShouldContain("raftmq_diagnoses{state=\"parked\",severity=\"warning\"} 1");
        await _service.Delete($"{Jobs}/muted/losing");
        (await FindingsAsync())[0].ShouldStartWith("losing");
    }

    [Theory]
    [InlineData("queues/jobs/muted/loosing", 400, "use paused, ")]
    [InlineData("queues/jobs/muted/unroutable", 400, "a queue has no warning")]
    [InlineData("queues/jobs/muted/flowing", 400, "a queue has no warning")]
    [InlineData("exchanges/amq.topic/muted/losing", 400, "use unroutable, ")]
    [InlineData("queues/other/muted/losing", 404, "no-such-queue")]
    [InlineData("exchanges/other/muted/unroutable", 404, "no-such-exchange")]
    public async Task Only_a_warning_that_can_occur_can_be_muted(string path, int status, string words)
    {
        await _service.Put(Jobs);

        Reply reply = await _service.Put($"/v1/{path}");

        reply.Status.ShouldBe(status);
        reply.Body.ShouldContain(words);
    }

    [Fact]
    public async Task A_stream_has_no_ready_messages_and_names_a_reader_that_is_down()
    {
        await FillAsync("""{"stream":true,"maxMessages":4}""", 2);
        await _service.Put($"{Jobs}/offsets/billing", """{"offset":1}""");
        await PublishAsync(7);

        (await _service.Get(Jobs)).Json.Show("ready", "stored", "removedByRetention").ShouldBe("0 4 5");
        (await _service.Get("/v1/overview")).Json.Show("totals.ready", "totals.stored").ShouldBe("0 4");
        (await WarningsAsync()).ShouldBe(
            ["losing jobs: the stream has removed 4 messages before the reader \"billing\" had read them"]);
        (await _service.Get("/metrics")).Body.ShouldContain("\nraftmq_stream_lag 8\n");
        (await _service.Get("/metrics?queue=*")).Body
            .ShouldContain("raftmq_queue_reader_lag{vhost=\"/\",messaging_destination_name=\"jobs\",reader=\"billing\"} 8\n");
    }

    [Theory]
    [InlineData("{}", 5_000_000, true)]
    [InlineData("{}", 500_000_000, false)]
    [InlineData("""{"maxMessages":10000}""", 5_000_000, false)]
    [InlineData("""{"maxMessages":10000000}""", 5_000_000, true)]
    [InlineData("""{"timeToLiveMs":3600000}""", 5_000_000, false)]
    public async Task A_queue_that_will_fill_the_memory_is_named_hours_before(string settings, long memoryBytes, bool warns)
    {
        await RestartWithMemoryAsync(memoryBytes);
        await FillAsync(settings, 500);
        await _service.SkipTimeAsync(10 * 60_000);

        await PublishAsync(500);

        (await WarningsAsync()).Count(text => Regex.IsMatch(text, @"^growing jobs: .* is full in about [5-7] hours"))
            .ShouldBe(warns ? 1 : 0);
    }

    [Fact]
    public async Task A_full_memory_names_its_largest_queue_and_the_queue_that_cannot_unpack()
    {
        await FillPackedAsync();

        // Nobody will ack these messages, so their deliveries do not yield to the publishers.
        for (int i = 0; i < 20; i++)
        {
            await SubmitAsync(new Receive(QueueName.Of("jobs"), 1_000, LeaseMs: 600_000) { RemoveAtDeadline = true });
        }

        string[] warnings = await WarningsAsync();
        warnings.ShouldContain(text => Regex.IsMatch(text, "^limit .* of them for the queue jobs, and gets no more"));
        warnings.ShouldContain(text => text.StartsWith("blocked jobs: the memory is full", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_queue_whose_consumers_never_ack_says_why_it_delivers_no_more()
    {
        await FillPackedAsync();
        for (int i = 0; i < 200; i++)
        {
            await _service.Post($"{Jobs}/receive", """{"maxMessages":100,"visibilityTimeoutMs":600000}""");
        }

        await _service.SkipTimeAsync(60_000);
        await _service.Post($"{Jobs}/receive", "{}");

        string[] warnings = await WarningsAsync();
        warnings.ShouldContain(text => Regex.IsMatch(text, "^blocked jobs: consumers have .* unacked"));
        warnings.ShouldNotContain(text => text.Contains("gets no more", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("state", "jobs old young empty")]
    [InlineData("age", "old young jobs empty")]
    public async Task Queues_are_sorted_by_their_state_and_age(string sort, string expected)
    {
        await _service.Put("/v1/queues/empty");
        foreach (string queue in (string[])["old", "young"])
        {
            await _service.Put($"/v1/queues/{queue}");
            await _service.Post($"/v1/queues/{queue}/messages", """{"body":"m"}""");
            await _service.SkipTimeAsync(1_000);
        }

        await FillAsync("""{"maxMessages":1}""", 1);

        JsonElement queues = (await _service.Get($"/v1/queues?sort={sort}&order=desc")).Json.GetProperty("queues");
        string.Join(' ', queues.EnumerateArray().Select(queue => queue.Show("queue"))).ShouldBe(expected);
    }

    private ValueTask<OperationResult> SubmitAsync<T>(T operation)
        where T : IOperation => _service.Node.SubmitAsync(QueueRequest.Of(operation), CancellationToken.None);

    private async Task RestartWithMemoryAsync(long bytes)
    {
        await _service.DisposeAsync();
        _service = await Service.StartAsync(new EngineLimits { MaxMemoryBytes = bytes });
    }

    private async Task BindAsync(string key) =>
        await SubmitAsync(new Bind(0, Utf8Text.Of("amq.topic"), Utf8Text.Of("jobs"), Utf8Text.Of(key)));

    private async Task UnbindAsync(string key) =>
        await SubmitAsync(new Bind(0, Utf8Text.Of("amq.topic"), Utf8Text.Of("jobs"), Utf8Text.Of(key)) { Removes = true });

    private async Task FillPackedAsync()
    {
        await RestartWithMemoryAsync(1_000_000);
        await FillAsync("{}", 1_000);
        for (int i = 0; i < 19; i++)
        {
            await PublishAsync(1_000);
        }
    }

    private async Task FillAsync(string settings, int count)
    {
        (await _service.Put(Jobs, settings)).Status.ShouldBeOneOf(200, 201);
        await PublishAsync(count);
    }

    private Task<Reply> PublishAsync(int count) => _service.Post(
        $"{Jobs}/messages", JsonSerializer.Serialize(new { messages = Enumerable.Repeat(new { body = "m" }, count) }));

    private async Task<string> ReceiveAsync() =>
        (await _service.Post($"{Jobs}/receive", """{"visibilityTimeoutMs":600000}"""))
            .Json.GetProperty("messages")[0].Show("receipt");

    private Task<Reply> SettleAsync(string outcome, string receipt) =>
        _service.Post($"{Jobs}/settle", $$"""{"outcome":"{{outcome}}","receipts":["{{receipt}}"]}""");

    private async Task SettleAsync(string outcome, int count)
    {
        for (int i = 0; i < count; i++)
        {
            await SettleAsync(outcome, await ReceiveAsync());
        }
    }

    private async Task<string[]> FindingsAsync(string queue = "jobs")
    {
        JsonElement findings = (await _service.Get($"/v1/queues/{queue}?diagnose=true")).Json.At("diagnosis.findings")!.Value;
        JsonElement listed = (await _service.Get($"/v1/queues?diagnose=true&search={queue}")).Json.GetProperty("queues")[0];
        listed.Show("diagnosis.state").ShouldBe(findings[0].Show("state"));
        return [.. findings.EnumerateArray().Select(finding => finding.Show("state", "severity", "text"))];
    }

    /// <summary>The overview is kept for a second, so a test reads it once.</summary>
    private async Task<string[]> WarningsAsync() =>
    [
        .. (await _service.Get("/v1/overview")).Json.GetProperty("problems").EnumerateArray()
            .Select(problem => problem.Show("code", "text")),
    ];
}
