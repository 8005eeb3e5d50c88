using System.Text.Json;
using RaftMQ.Broker.Messages;
using RaftMQ.Broker.Session;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Messages;

/// <summary>Messages on their way to a client: long polls, and disconnected clients.</summary>
public sealed class DeliveryInFlightTests : IDisposable
{
    private const string Jobs = "/v1/queues/jobs";

    private readonly CancellationTokenSource _limit = new(TimeSpan.FromSeconds(20));

    [Fact]
    public async Task A_long_poll_gets_the_next_message()
    {
        await using Service service = await Service.StartAsync();
        await service.Put(Jobs);

        Task<Reply> polling = service.Post(Jobs + "/receive", """{"waitMs":60000}""");
        await service.Node.Polled.WaitAsync(_limit.Token);
        polling.IsCompleted.ShouldBeFalse();
        await service.Post(Jobs + "/messages", """{"body":"m"}""");

        (await polling).Json.GetProperty("messages")[0].GetProperty("body").GetString().ShouldBe("m");
    }

    [Fact]
    public async Task A_long_poll_without_a_message_ends_with_an_empty_list()
    {
        await using Service service = await Service.StartAsync();
        await service.Put(Jobs);

        Reply reply = await service.Cluster.NodeClock.AdvanceUntilAsync(
            service.Post(Jobs + "/receive", """{"waitMs":20000}"""), TimeSpan.FromSeconds(5));

        (reply.Status, reply.Body).ShouldBe((200, """{"messages":[]}"""));
    }

    [Theory]
    [InlineData("GET", "/message/jobs", null)]
    [InlineData("POST", Jobs + "/receive", null)]
    [InlineData("POST", Jobs + "/receive", """{"autoAccept":true}""")]
    public async Task A_message_whose_client_is_gone_returns_as_if_nobody_had_received_it(
        string method, string path, string? body)
    {
        await using Service service = await Service.StartAsync();
        await service.Put(Jobs);
        await service.Post(Jobs + "/messages", """{"messages":[{"body":"one"},{"body":"two"}]}""");
        service.Node.ReceivesForDisconnectedClients = true;
        using var client = new CancellationTokenSource();
        int before = service.Node.Submitted.Count;
        Task<Reply> asking = service.Send(new HttpMethod(method), path, body, cancellation: client.Token);
        await service.Node.Held.WaitAsync(_limit.Token);

        await client.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(asking);

        // Two requests: the receive, and the release of its messages.
        await UntilAsync(async () =>
            service.Node.Submitted.Count == before + 2 && (await service.Get(Jobs)).Json.GetProperty("ready").GetInt32() == 2);
        await TestCluster.EventuallyAsync(() => service.ReceivedBytes == 0);
        service.Node.ReceivesForDisconnectedClients = false;
        JsonElement message = (await service.Post(Jobs + "/receive")).Json.GetProperty("messages")[0];
        message.GetProperty("body").GetString().ShouldBe("one");
        (message.GetProperty("failures").GetInt32(), message.GetProperty("redelivered").GetBoolean()).ShouldBe((0, false));
    }

    [Theory]
    [InlineData("GET", "/message/jobs", null)]
    [InlineData("POST", Jobs + "/receive", """{"autoAccept":true}""")]
    public async Task A_message_that_needs_no_receipt_is_accepted_when_its_client_has_it(string method, string path, string? body)
    {
        await using Service service = await Service.StartAsync();
        await service.Put(Jobs);
        await service.Post(Jobs + "/messages", """{"body":"m"}""");

        (await service.Send(new HttpMethod(method), path, body, cancellation: _limit.Token)).Status.ShouldBe(200);

        await UntilAsync(async () => (await service.Get(Jobs)).Json.GetProperty("acked").GetInt32() == 1);
    }

    [Theory]
    [InlineData(SettleOutcome.Accept, "acked")]
    [InlineData(null, "unacked")]
    public async Task A_message_does_not_return_if_its_client_disconnects_right_after_the_response(
        SettleOutcome? outcome, string state)
    {
        await using Service service = await Service.StartAsync();
        await service.Put(Jobs);
        await service.Post(Jobs + "/messages", """{"body":"m"}""");
        using var client = new CancellationTokenSource();
        (BrokerSession session, _) = await service.Broker.BeginSetupAsync(client.Token);

        await session.Messages.ReceiveAsync(
            QueueName.Of("jobs"), new ReceiveOptions(MaxMessages: 1) { SettleWith = outcome, LeaseMs = 60_000 },
            send: _ => client.CancelAsync());

        (await service.Get(Jobs)).Json.GetProperty("ready").GetInt32().ShouldBe(0);
        await UntilAsync(async () => (await service.Get(Jobs)).Json.GetProperty(state).GetInt32() == 1);
    }

    public void Dispose() => _limit.Dispose();

    private async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var look = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (!await condition())
        {
            await look.WaitForNextTickAsync(_limit.Token);
        }
    }
}
