using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Client;
using RaftMQ.Contracts;
using RaftMQ.Monitoring.Status;

namespace RaftMQ.Cli.Tests.Queues;

/// <summary>What <c>raftmq queue explain</c> says in each situation.</summary>
public sealed class QueueExplanationTests
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 2, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void A_missing_queue_can_be_created() => QueueProblems.Explain(new QueueFacts("jobs")).ShouldBe(
        ["there is no queue jobs; create it: raftmq queue create jobs"]);

    [Theory]
    [InlineData("""{}""", "the queue is empty: no message has reached it yet")]
    [InlineData("""{"published":7,"accepted":7}""", "the queue is empty: nothing is left of 7 messages")]
    [InlineData("""{"published":7,"expired":7}""", "the queue is empty; 7 messages removed after their time to live")]
    [InlineData("""{"published":7,"dropped":1}""", "the queue is empty; 1 message removed, because the queue was full")]
    [InlineData("""{"ready":3}""", "3 messages ready, and no subscribed consumer; to get one: raftmq receive jobs")]
    [InlineData("""{"ready":3,"consumers":2}""",
        "3 messages ready; each of the 2 consumers has as many as it accepts at a time: start more consumers, or raise their "
        + "prefetch; if the same messages stay held, a consumer hangs: raftmq queue consumers jobs")]
    [InlineData("""{"ready":3,"consumers":2,"settings":{"singleActiveConsumer":true}}""",
        "3 messages ready; only one of 2 consumers gets messages (single-active-consumer), and it has as many as it accepts at a "
        + "time")]
    [InlineData("""{"held":1}""",
        "1 message received and not settled yet; if nobody settles them, the first returns at 2026-01-02 12:00:00 UTC")]
    [InlineData("""{"delayed":2}""", "2 messages delayed; the first is ready at 2026-01-02 12:01:00 UTC")]
    [InlineData("""{"parked":2}""",
        "2 messages parked, because they have failed too often or were rejected; to see them: raftmq peek jobs --state parked; "
        + "when the cause is fixed: raftmq queue redrive jobs")]
    public void Each_state_of_a_message_has_a_reason(string info, string finding) =>
        QueueProblems.Explain(FactsOf(info) with
        {
            FirstReturn = TimeText.Of(Noon),
            FirstReady = TimeText.Of(Noon.AddMinutes(1)),
        }).ShouldBe([finding]);

    [Theory]
    [InlineData("idle", """{"maxMessages":1}""", null)]
    [InlineData("full", """{"maxMessages":1,"maxBytes":99}""", "--max-messages")]
    [InlineData("full", """{"maxMessages":5,"maxBytes":9}""", "--max-bytes")]
    [InlineData("full", """{"maxBytes":10}""", "--max-bytes")]
    public void The_advice_for_a_full_queue_names_the_limit_to_raise(string state, string settings, string? option)
    {
        QueueFacts facts = FactsOf($$"""{"delayed":1,"bytes":9,"diagnosis":{"state":"{{state}}"},"settings":{{settings}}}""");

        QueueProblems.Explain(facts).Skip(1).ShouldBe(
            option is null ? [] : [$"to make room, receive messages, or raise the limit: raftmq queue set jobs {option} N"]);
    }

    [Fact]
    public void Receiving_is_not_advised_for_a_queue_with_a_single_active_consumer() =>
        QueueProblems.Explain(FactsOf("""{"ready":3,"settings":{"singleActiveConsumer":true}}""")).ShouldHaveSingleItem()
            .ShouldEndWith("subscribe one, or allow other clients: raftmq queue set jobs --single-active-consumer false");

    [Theory]
    [InlineData("""{"parked":1,"settings":{"deadLetterQueue":"failed"}}""", "missing or full")]
    [InlineData("""{"parked":1,"settings":{"deadLetterExchange":"failed"}}""", "more than 16 queues")]
    [InlineData("""{"parked":1,"settings":{}}""", "failed too often or were rejected")]
    public void The_reasons_for_parked_messages_depend_on_the_settings(string info, string reason) =>
        QueueProblems.Explain(FactsOf(info)).First().ShouldContain(reason);

    [Fact]
    public async Task A_missing_virtual_host_is_an_error()
    {
        using FakeApi api = new FakeApi().On(
            "GET /v1/queues/jobs?diagnose=true&vhost=typo",
            """{"title":"The virtual host does not exist","code":"no-such-vhost"}""", 404);

        (await api.RunAsync("queue", "explain", "jobs", "--vhost", "typo"))
            .ShouldBe((6, "", "raftmq: the virtual host does not exist\n"));
    }

    [Fact]
    public void A_policy_and_the_overrides_are_named_with_their_settings() => QueueProblems.Explain(FactsOf("""
        {"ready":1,"policy":"short","settings":{"timeToLiveMs":5,"overflow":"reject","maxBytes":null,"maxFailures":10},
        "diagnosis":{"origins":{"timeToLiveMs":"policy","overflow":"policy","maxBytes":"override","maxFailures":"preset"}}}
        """)).TakeLast(2).ShouldBe([
            "the policy short sets: time-to-live-ms 5, overflow reject",
            "these overrides apply (remove them with raftmq queue unset jobs): max-bytes none"]);

    [Theory]
    [InlineData("deadLetterQueue", null,
        "the queue for dead letters, failed, does not exist, so messages that fail too often stay here, parked; create it: "
        + "raftmq queue create failed")]
    [InlineData("deadLetterQueue", """{"ready":1,"settings":{"maxMessages":1}}""",
        "the queue for dead letters, failed, is full, so messages that fail too often stay here, parked; receive messages from "
        + "it, or raise its limit")]
    [InlineData("deadLetterQueue", """{"ready":1,"settings":{"maxMessages":2}}""", null)]
    [InlineData("deadLetterExchange", null,
        "the exchange for dead letters, failed, does not exist, so messages that fail too often stay here, parked; create it: "
        + "raftmq exchange create failed")]
    public void Dead_letters_that_cannot_leave_are_explained(string setting, string? target, string? finding) =>
        QueueProblems.Explain(FactsOf($$$"""{"ready":1,"settings":{"{{{setting}}}":"failed"}}""") with
        {
            DeadLetterQueue = target is null ? null : FactsOf(target).Info,
        }).Skip(1).ShouldBe(finding is null ? [] : [finding]);

    [Fact]
    public void Consumers_that_never_accept_are_not_told_to_raise_their_prefetch() =>
        QueueProblems.Explain(FactsOf("""{"ready":3,"held":5,"consumers":1}""")).First().ShouldBe(
            "3 messages ready; the consumers hold as many as their prefetch allows, and have never accepted one: check that "
            + "they acknowledge; to see them: raftmq queue consumers jobs");

    [Fact]
    public void Arguments_without_effect_are_named() =>
        QueueProblems.Explain(FactsOf("""{"diagnosis":{"state":"idle","text":"idle","idleArguments":["x-retyr"]}}""")).Last()
            .ShouldBe("these have no effect here: x-retyr");

    private static QueueFacts FactsOf(string info)
    {
        JsonObject queue = JsonNode.Parse(info)!.AsObject();
        queue.TryAdd("settings", new JsonObject());
        return new QueueFacts("jobs") { Info = queue.Deserialize(ContractJson.Default.QueueResponse) };
    }
}
