using RaftMQ.Broker.Problems;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Node;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Course;

/// <summary>Every outcome has one status and one reason. If a retry helps, the response says when to try again.</summary>
public sealed class OutcomeTableTests
{
    /// <summary>HTTP clients never get these refusals. They are about subscribed consumers, sessions and runs.</summary>
    private static readonly Refusal[] NotOfHttp =
    [
        Refusal.NoSuchConsumer, Refusal.ConsumerExists, Refusal.ExclusiveConsumer,
        Refusal.NotLastRun, Refusal.StaleEpoch,
    ];

    [Theory]
    [InlineData(RequestOutcome.NoLeader, 503, "no-leader", "1")]
    [InlineData(RequestOutcome.Overloaded, 429, "overloaded", "1")]
    [InlineData(RequestOutcome.NotReady, 503, "not-ready", "1")]
    [InlineData(RequestOutcome.DiskFull, 507, "disk-full", null)]
    [InlineData(RequestOutcome.Stopping, 503, "stopping", "1")]
    [InlineData(RequestOutcome.OutcomeUnknown, 504, "outcome-unknown", null)]
    [InlineData(RequestOutcome.ReadFailed, 500, "internal-error", null)]
    public async Task An_outcome_without_a_reply_says_whether_the_request_may_have_been_done(
        RequestOutcome outcome,
        int status,
        string reason,
        string? retryAfter)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribed = new OperationResult(outcome, null);

        Reply[] replies =
        [
            await service.PutTopic("""{"topic":"t"}"""),
            await service.PutMessage("""{"topic":"t","message":"m"}"""),
            await service.Get("/message/t"),
            await service.Get("/topic"),
            await service.Get("/v1/queues/t"),
            await service.Put("/v1/queues/t"),
            await service.Patch("/v1/queues/t", """{"maxMessages":1}"""),
            await service.Post("/v1/queues/t/messages", """{"body":"m"}"""),
            await service.Post("/v1/queues/t/receive"),
            await service.Post("/v1/queues/t/redrive"),
        ];

        foreach (Reply reply in replies)
        {
            (reply.Status, reply.Header("Retry-After")).ShouldBe((status, retryAfter));
            reply.ShouldBeProblem(Reason.All.Single(each => each.Token == reason), word: "");
            reply.Header(HeaderNames.Index).ShouldBeNull();
        }
    }

    [Theory]
    [InlineData(Refusal.QueueFull, QueueSetting.MaxMessages, 429, "queue-full", "1", "77 messages, its limit (maxMessages)")]
    [InlineData(Refusal.QueueFull, QueueSetting.MaxBytes, 429, "queue-full", "1", "77 bytes, its limit (maxBytes)")]
    [InlineData(Refusal.MessageTooLarge, QueueSetting.None, 413, "message-too-large", null, "77 bytes")]
    [InlineData(Refusal.MessageTooLarge, QueueSetting.MaxBytes, 413, "message-too-large", null, "77 bytes fit into \"t\"")]
    [InlineData(Refusal.TooMuchWork, QueueSetting.None, 413, "too-much-work", null, "77 steps")]
    [InlineData(Refusal.InvalidName, QueueSetting.None, 400, "bad-queue-name", null, "slashes")]
    [InlineData(Refusal.KeyReused, QueueSetting.None, 422, "idempotency-key-reused", null, "new key")]
    public async Task A_refusal_of_the_queue_names_the_limit_that_was_reached(
        Refusal refusal, QueueSetting setting, int status, string reason, string? retryAfter, string word)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribe(new RequestResult { Refusal = refusal, Setting = setting, Limit = 77 });

        Reply[] replies =
        [
            await service.PutMessage("""{"topic":"t","message":"m"}"""),
            await service.Post("/v1/queues/t/messages", """{"body":"m"}"""),
        ];

        foreach (Reply reply in replies)
        {
            (reply.Status, reply.Header("Retry-After")).ShouldBe((status, retryAfter));
            reply.Header(HeaderNames.Index).ShouldBe("42");
            reply.ShouldBeProblem(Reason.All.Single(each => each.Token == reason), word);
        }
    }

    [Theory]
    [InlineData(Resource.Queues, LimitScope.Cluster, "limit-reached", "60", "cluster may have 77 queues (limits.maxQueues)")]
    [InlineData(Resource.Queues, LimitScope.VirtualHost, "limit-reached", "60", "host may have 77 queues (maxQueues)")]
    [InlineData(Resource.Bindings, LimitScope.VirtualHostShare, "limit-reached", "60", "last tenth of 77 bindings (limits.")]
    [InlineData(Resource.Messages, LimitScope.Cluster, "cluster-full", null, "77 messages (limits.maxMessages)")]
    [InlineData(Resource.Bytes, LimitScope.Cluster, "cluster-full", null, "77 bytes (limits.maxBytes)")]
    [InlineData(Resource.IdempotencyKeys, LimitScope.Cluster, "idempotency-keys-full", "3", "keys (limits.maxKeys)")]
    public async Task A_shared_limit_is_named_with_its_scope(
        Resource resource, LimitScope scope, string reason, string? retryAfter, string word)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribe(new RequestResult
        {
            Refusal = Refusal.LimitReached,
            Resource = resource,
            Scope = scope,
            Limit = 77,
            RetryAfterMs = resource == Resource.IdempotencyKeys ? 2_001 : 0,
        });

        Reply reply = await service.Post("/v1/queues/t/messages", """{"body":"m"}""");

        reply.Header("Retry-After").ShouldBe(retryAfter);
        reply.ShouldBeProblem(Reason.All.Single(each => each.Token == reason), word);
    }

    [Theory]
    [InlineData(Refusal.QueueExists, 409, "queue-exists")]
    [InlineData(Refusal.NoSuchQueue, 404, "no-such-queue")]
    [InlineData(Refusal.None, 404, "empty")]
    public async Task A_refusal_that_the_assignment_specifies_has_exactly_its_body(Refusal refusal, int status, string reason)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribe(new RequestResult { Refusal = refusal });

        Reply reply = await service.Get("/message/t");

        (reply.Status, reply.Reason, reply.Body, reply.Header(HeaderNames.Index)).ShouldBe(
            (status, reason, """{"success":false}""", "42"));
    }

    [Fact]
    public async Task A_node_that_does_not_lead_names_the_leader_if_it_knows_it()
    {
        await using Service service = await Service.StartAsync();
        service.Node.ReportTwoMembers();
        service.Node.Prescribed = new OperationResult(RequestOutcome.NotLeader, new NodeId(2));
        Reply known = await service.Get("/topic");
        service.Node.Prescribed = new OperationResult(RequestOutcome.NotLeader, null);
        Reply unknown = await service.PutTopic("""{"topic":"t"}""");

        (known.Status, known.Body, known.Reason).ShouldBe((503, """{"success":false}""", "not-leader"));
        known.Header(HeaderNames.Leader).ShouldBe("127.0.0.1:8082");
        (unknown.Status, unknown.Body, unknown.Header(HeaderNames.Leader)).ShouldBe((503, """{"success":false}""", null));
    }

    [Fact]
    public void The_text_for_other_protocols_names_the_queue_in_its_advice() =>
        Outcomes.NoSuchQueue("a b").Text.ShouldContain("/v1/queues/a%20b");

    [Theory]
    [InlineData(NodePhase.Recovering, "not-ready", "reading its disk", "1")]
    [InlineData(NodePhase.Uninitialised, "no-leader", "nodes 2 and 3", "1")]
    [InlineData(NodePhase.Removed, "not-a-member", "send the request to a member", null)]
    [InlineData(NodePhase.Member, "no-leader", "no leader", "1")]
    public async Task Without_a_leader_a_node_says_what_is_missing(
        NodePhase phase,
        string reason,
        string word,
        string? retryAfter)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Status = service.Node.Status with { Phase = phase, WaitingFor = [new NodeId(2), new NodeId(3)] };
        service.Node.Prescribed = new OperationResult(RequestOutcome.NoLeader, null);
        service.Node.ChangeEnds = new ChangeResult(ChangeOutcome.NotLeader, null, null);

        Reply[] replies =
        [
            await service.Get("/topic"),
            await service.Send(HttpMethod.Delete, "/v1/cluster/members/4", cancellation: TestContext.Current.CancellationToken),
        ];

        foreach (Reply reply in replies)
        {
            (reply.Status, reply.Reason, reply.Header("Retry-After")).ShouldBe((503, reason, retryAfter));
            reply.Body.ShouldContain(word);
        }
    }

    [Fact]
    public async Task Every_outcome_has_a_place_in_the_table()
    {
        await using Service service = await Service.StartAsync();
        foreach (RequestOutcome outcome in Enum.GetValues<RequestOutcome>()
            .Except([RequestOutcome.Replied, RequestOutcome.Cancelled, RequestOutcome.ReadFailed]))
        {
            service.Node.Prescribed = new OperationResult(outcome, null)
            {
                Reply = outcome == RequestOutcome.NoHeadroom
                    ? new RequestResult { Refusal = Refusal.LimitReached, Resource = Resource.Messages } : default,
            };
            (await service.Get("/message/t")).Reason.ShouldNotBe("internal-error", outcome.ToString());
        }

        foreach (Refusal refusal in Enum.GetValues<Refusal>().Except(NotOfHttp))
        {
            service.Node.Prescribe(new RequestResult { Refusal = refusal, Resource = Resource.Queues });
            (await service.Get("/message/t")).Reason.ShouldNotBe("internal-error", refusal.ToString());
        }
    }

    [Fact]
    public async Task An_internal_error_is_reported_and_the_next_request_is_served()
    {
        await using Service service = await Service.StartAsync();
        service.Node.Prescribed = new OperationResult((RequestOutcome)200, null);

        (await service.Get("/message/t")).Reason.ShouldBe("internal-error");

        service.Node.Prescribed = null;
        (await service.Get("/topic")).Status.ShouldBe(200);
    }
}
