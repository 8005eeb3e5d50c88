using System.Reflection;
using System.Text.Json;
using RaftMQ.Client;

namespace RaftMQ.Integration.Tests.Client;

public sealed class RaftMQClientExtensionsTests : ClientTest
{
    [Fact]
    public async Task Objects_are_written_and_read_with_the_options_of_the_client()
    {
        await Client.BindAsync("amq.direct", "jobs", "key");

        await Client.PublishJsonAsync("jobs", new Order(0));
        await Client.PublishJsonToExchangeAsync("amq.direct", "key", new Order(1));
        await Client.PublishJsonBatchAsync("jobs", [new Order(2)]);
        await Client.CreateTransaction().PublishJson("jobs", new Order(3))
            .PublishJsonToExchange("amq.direct", "key", new Order(4)).CommitAsync();
        await Client.PublishJsonAsync("jobs", new Order(5), new() { ContentType = "application/order+json" });

        for (int id = 0; id <= 5; id++)
        {
            ReceivedMessage message = await NextAsync();
            (message.Text, message.ReadJson<Order>()).ShouldBe(($$"""{"order_id":{{id}}}""", new Order(id)));
            message.ContentType.ShouldBe(id < 5 ? "application/json" : "application/order+json");
        }
    }

    [Fact]
    public async Task A_body_that_does_not_parse_fails_its_message_and_the_loop_goes_on()
    {
        await PublishAsync("jobs", "no JSON", "null", """{"order_id":7}""");
        List<Order> handled = [];

        Task loop = Client.ConsumeJsonAsync<Order>(
            "jobs", (order, _, token) => Task.Run(() => handled.Add(order), token), cancellationToken: Stop.Token);

        await UntilAsync(queue => queue is { Parked: 2, Acked: 1 });
        await Stop.CancelAsync();
        await loop;
        handled.ShouldBe([new Order(7)]);
        await Log.UntilLine("Error", "of jobs is not JSON for", "Order");
    }

    [Fact]
    public async Task A_batch_is_stored_once_and_in_order_although_its_response_is_lost()
    {
        string[] bodies = [.. Enumerable.Range(0, 1_000).Select(i => $"{i}")];
        LoseNextResponse("/transactions");

        IReadOnlyList<PublishedMessage> results =
            await Client.PublishBatchAsync(bodies.Select(body => OutboundMessage.ToQueue("jobs", body)));

        await Log.UntilLine("is retried");
        results.Select(result => result.Id).ShouldBe((await Client.PeekAsync("jobs", maxMessages: 2_000)).Select(m => m.Id));
        (await PeekAsync()).ShouldBe(bodies);
    }

    [Fact]
    public async Task A_batch_that_is_refused_stores_nothing()
    {
        await Client.CreateQueueAsync("small", new() { MaxMessages = 2 });
        OutboundMessage large = OutboundMessage.ToQueue("jobs", new string('x', 1024 * 1024));

        (await RefusalAsync(PublishAsync("small", "1", "2", "3"))).ShouldBe("queue-full");
        (await Should.ThrowAsync<RaftMQException>(Client.PublishBatchAsync(Enumerable.Repeat(large, 17)))).Status.ShouldBe(413);
        await Should.ThrowAsync<ArgumentException>(PublishAsync("jobs", Enumerable.Repeat("x", 1_001)));
        (await Client.PublishBatchAsync([])).ShouldBeEmpty();

        (await PeekAsync("small")).ShouldBeEmpty();
        (await PeekAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task Each_message_of_a_batch_has_its_own_options()
    {
        await Client.CreateQueueAsync("once", new() { DeduplicationWindow = Hour });
        await Client.PublishAsync("once", "first", new() { DeduplicationId = "1" });

        IReadOnlyList<PublishedMessage> results =
            await Client.PublishJsonBatchAsync("once", [1, 2], id => new() { DeduplicationId = $"{id}", Delay = Hour });

        results.Select(result => result.IsDuplicate).ShouldBe([true, false]);
        (await PeekAsync("once", QueuedState.Delayed)).ShouldBe(["2"]);
    }

    [Fact]
    public async Task A_wait_outlasts_a_missing_queue_and_acknowledges_its_message()
    {
        var refused = new TaskCompletionSource();
        Cluster.Intercept = async (context, next) =>
        {
            await next(context);
            refused.TrySetResult();
        };
        Task<ReceivedMessage> waiting = NextAsync("later");
        await refused.Task.WaitAsync(Stop.Token);

        await Client.CreateQueueAsync("later");
        await Client.PublishAsync("later", "here");

        (await waiting).Text.ShouldBe("here");
        (await Client.GetQueueAsync("later")).Acked.ShouldBe(1);
    }

    [Fact]
    public async Task A_wait_in_vain_says_what_the_queue_has_instead()
    {
        async Task<string> TextAsync(string queue) =>
            (await Should.ThrowAsync<TimeoutException>(Client.WaitForMessageAsync(queue, TimeSpan.FromMilliseconds(20)))).Message;
        (await TextAsync("missing")).ShouldBe("No message has come from missing within 0.02 s. The queue does not exist.");
        (await TextAsync("jobs")).ShouldEndWith("No message has ever reached the queue.");

        await PublishAsync("jobs", "parked", "unacked", "unacked");
        await Client.RejectAsync((await Client.ReceiveAsync("jobs", 3, visibilityTimeout: Hour))[0]);
        await Client.PublishAsync("jobs", "delayed", new() { Delay = Hour });

        (await TextAsync("jobs")).ShouldEndWith("1 delayed, 2 unacked, 1 parked.");
    }

    [Fact]
    public async Task A_mock_sees_the_short_forms_as_operations_of_the_interface()
    {
        IRaftMQClient mock = DispatchProxy.Create<IRaftMQClient, Recorder>();
        var message = new ReceivedMessage { Text = """{"orderId":7}""", Failures = 2 };

        await mock.PublishJsonAsync("out", message.ReadJson<Order>());
        await mock.FailAsync(message, Hour);

        List<object?> calls = ((Recorder)mock).Arguments;
        calls.OfType<OutboundMessage>().Select(sent => (sent.Queue, sent.Text)).ShouldBe([("out", message.Text)]);
        calls.OfType<MessageSettlement>().ShouldBe([new(message, SettlementKind.Fail, Hour)]);
        Should.Throw<JsonException>(() => new StreamMessage { Text = "[]", Offset = 1 }.ReadJson<Order>());
        new RaftMQException("The queue is full") { Code = "queue-full", Status = 429 }.IsTransient.ShouldBeFalse();
    }

    [Fact]
    public void The_public_surface_has_no_milliseconds_and_no_record_of_the_wire()
    {
        MethodInfo[] methods = [.. typeof(IRaftMQClient).Assembly.GetExportedTypes().SelectMany(type => type.GetMethods())];

        methods.Where(method => method.Name.EndsWith("Ms", StringComparison.Ordinal)).ShouldBeEmpty();
        methods.Where(method => $"{method}".Contains("RaftMQ.Contracts", StringComparison.Ordinal)).ShouldBeEmpty();
    }

    public class Recorder : DispatchProxy
    {
        public List<object?> Arguments { get; } = [];

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            Arguments.AddRange(args ?? []);
            return targetMethod!.Name switch
            {
                nameof(IRaftMQClient.PublishAsync) => Task.FromResult(new PublishedMessage("1-0")),
                nameof(IRaftMQClient.SettleAsync) => Task.FromResult(true),
                _ => null,
            };
        }
    }
}
