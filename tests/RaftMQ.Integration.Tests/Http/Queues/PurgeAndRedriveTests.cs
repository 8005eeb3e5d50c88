using System.Text.Json;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Queues;

/// <summary>Operations on all messages of a queue take several steps, and can be repeated.</summary>
public sealed class PurgeAndRedriveTests
{
    private const string Jobs = "/v1/queues/jobs";
    private const string Dead = "/v1/queues/dead";

    private static readonly EngineLimits SmallSteps = new() { MaxMessagesPerPurge = 2 };

    [Fact]
    public async Task A_repeated_purge_has_the_first_response_and_leaves_newer_messages()
    {
        await using Service service = await Service.StartAsync();
        await service.Put(Jobs);
        await PublishAsync(service, Jobs, "a", "b");
        await service.Post(Jobs + "/purge", key: "k");
        await PublishAsync(service, Jobs, "newer");

        (await service.Post(Jobs + "/purge", key: "k")).Body.ShouldBe("""{"messages":2,"trash":1}""");

        (await service.BodiesOf(Jobs)).ShouldBe(["newer"]);
    }

    [Fact]
    public async Task A_purge_removes_parked_messages_only_on_request()
    {
        await using Service service = await Service.StartAsync();
        await service.Put(Jobs, """{"maxMessages":0,"overflow":"drop-oldest","deadLetterQueue":"missing"}""");
        await PublishAsync(service, Jobs, "a", "b");

        (await service.Post(Jobs + "/purge")).Body.ShouldBe("""{"messages":0}""");
        (await service.Post(Jobs + "/purge?parked=true")).Body.ShouldBe("""{"messages":2,"trash":1}""");
    }

    [Fact]
    public async Task A_repetition_that_is_interrupted_says_that_a_part_is_done()
    {
        await using Service service = await Service.StartAsync(SmallSteps);
        await service.Put(Jobs);
        await PublishAsync(service, Jobs, "a", "b", "c", "d", "e");
        QueueRequest firstStep = QueueRequest.Of(new PurgeQueue(QueueName.Of("jobs")), "k"u8.ToArray());
        await service.Node.SubmitAsync(firstStep, TestContext.Current.CancellationToken);
        service.Node.Prescribed = new OperationResult(RequestOutcome.NoLeader, null);
        service.Node.PrescribedAfter = service.Node.Submitted.Count + 1;

        (await service.Post(Jobs + "/purge", key: "k")).Reason.ShouldBe("partly-done");
    }

    [Fact, Slow]
    public async Task A_repetition_finishes_a_purge_that_was_interrupted()
    {
        await using Service service = await Service.StartAsync(SmallSteps);
        await service.Put(Jobs);
        await PublishAsync(service, Jobs, "a", "b", "c", "d", "e");
        QueueRequest firstStep = QueueRequest.Of(new PurgeQueue(QueueName.Of("jobs")), "k"u8.ToArray());
        await service.Node.SubmitAsync(firstStep, TestContext.Current.CancellationToken);
        await PublishAsync(service, Jobs, "newer");

        (await service.Post(Jobs + "/purge", key: "k")).Body.ShouldBe("""{"messages":3}""");

        (await service.BodiesOf(Jobs)).ShouldBe(["newer"]);
    }

    [Fact]
    public async Task Dead_letters_go_back_to_their_source_and_other_messages_stay()
    {
        await using Service service = await Service.StartAsync(SmallSteps);
        await service.Put(Dead);
        await PublishAsync(service, Dead, "x", "y", "z");
        await service.Put(Jobs, """{"deadLetterQueue":"dead","maxMessages":1,"overflow":"drop-oldest"}""");
        await PublishAsync(service, Jobs, "a", "b", "c", "d");
        await service.Patch(Jobs, """{"maxMessages":null}""");

        (await service.Post(Dead + "/redrive?toSource=true")).Body.ShouldBe("""{"messages":3}""");

        (await service.BodiesOf(Jobs)).ShouldBe(["d", "a", "b", "c"]);
        (await service.BodiesOf(Dead)).ShouldBe(["x", "y", "z"]);
    }

    private static Task<Reply> PublishAsync(Service service, string queue, params string[] bodies) =>
        service.Post(queue + "/messages", JsonSerializer.Serialize(new { messages = bodies.Select(body => new { body }) }));
}
