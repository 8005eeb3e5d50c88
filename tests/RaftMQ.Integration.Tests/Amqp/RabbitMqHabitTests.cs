using System.Text;
using RabbitMQ.Client;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>What programs rely on because RabbitMQ does it, although the protocol does not promise it.</summary>
public sealed class RabbitMqHabitTests : ChannelTest
{
    private const string DeliveryTime = "x-opt-delivery-time";

    [Fact]
    public async Task The_prefetch_of_py_amqp_belongs_to_one_consumer_so_that_replies_pass_the_requests()
    {
        var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = Cluster.PortOf(1) };
        factory.ClientProperties["product"] = "py-amqp";
        await using IConnection nameko = await factory.CreateConnectionAsync();
        Channel = await nameko.CreateChannelAsync();

        foreach (string queue in (string[])["requests", "replies"])
        {
            await FillAsync(queue, 2);
            await Channel.BasicQosAsync(0, 1, global: false);
            await ConsumeAsync(queue, queue);
        }

        await WhenDeliveredAsync(2);
        Delivered.ShouldBe(["requests:1", "replies:1"]);
    }

    [Theory]
    [InlineData("x-delayed-message")]
    [InlineData("direct")]
    public async Task A_delayed_exchange_keeps_its_type_when_it_is_declared_again(string other)
    {
        await DeclareAsync("q");

        foreach (string type in (string[])["fanout", other])
        {
            await Channel.ExchangeDeclareAsync(
                "later", "x-delayed-message", arguments: new Dictionary<string, object?> { ["x-delayed-type"] = type });
        }

        await Channel.QueueBindAsync("q", "later", "a");
        await Channel.BasicPublishAsync("later", "b", "m"u8.ToArray());
        await WhenReadyAsync("q", 1);
    }

    [Fact]
    public async Task The_messages_of_a_worker_have_returned_when_it_learns_of_its_wrong_publish()
    {
        IChannel other = await Connection.CreateChannelAsync();
        await FillAsync("q", 3);
        await ConsumeAsync("q", "worker");
        await WhenDeliveredAsync(3);
        var closed = new TaskCompletionSource<(int Code, uint Ready)>();
        Channel.ChannelShutdownAsync += (_, reason) => Task.FromResult(Task.Run(
            async () => closed.SetResult((reason.ReplyCode, await other.MessageCountAsync("q")))));

        await Channel.BasicPublishAsync("missing", "", "result"u8.ToArray());

        (await closed.Task.WaitAsync(Eventually.Patience)).ShouldBe((404, 3u));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_publish_precedes_a_later_unbind_and_get_of_another_channel(int consumers)
    {
        IChannel other = await Connection.CreateChannelAsync();
        await DeclareAsync("q");
        await DeclareAsync("idle");
        for (int i = 0; i < consumers; i++)
        {
            await ConsumeAsync("idle", $"worker {i}");
        }

        // A channel is busy until shortly after its reply, and other channels do not wait for the frames of a busy channel.
        await TestCluster.EventuallyAsync(() => !Cluster.Clients.All.Single().WaitsForNode);
        for (int i = 0; i < 20; i++)
        {
            await other.ExchangeDeclareAsync($"e{i}", "fanout");
            await other.QueueBindAsync("q", $"e{i}", "");

            await Channel.BasicPublishAsync($"e{i}", "", "first"u8.ToArray());
            await other.QueueUnbindAsync("q", $"e{i}", "");
            (await other.BasicGetAsync("q", autoAck: true)).ShouldNotBeNull();

            await Channel.BasicPublishAsync("", "q", "second"u8.ToArray());
            (await other.BasicGetAsync("q", autoAck: true)).ShouldNotBeNull();
        }
    }

    [Theory]
    [InlineData(600_000)]
    [InlineData(3_600_000)]
    public async Task A_retry_of_the_test_broker_comes_exactly_after_its_delay(int delayMs)
    {
        await DeclareAsync("q", ("x-retry-delay", delayMs));
        await Channel.BasicPublishAsync("", "q", "m"u8.ToArray());
        await Channel.BasicNackAsync((await Channel.BasicGetAsync("q", autoAck: false))!.DeliveryTag, false, requeue: true);

        await ShouldBeReadyAfterAsync(delayMs);
    }

    [Theory]
    [InlineData("classic", false)]
    [InlineData("quorum", true)]
    public async Task A_message_waits_for_its_delivery_time_and_a_past_time_delays_nothing(string type, bool isText)
    {
        await DeclareAsync("q", ("x-queue-type", type));
        long nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

        await PublishAsync(isText ? $"{nowMs + 600_000}" : nowMs + 600_000, "later");
        await PublishAsync(nowMs - 600_000, "past");

        Encoding.UTF8.GetString((await Channel.BasicGetAsync("q", autoAck: true))!.Body.Span).ShouldBe("past");
        await ShouldBeReadyAfterAsync(600_000);
    }

    [Theory]
    [InlineData("tomorrow")]
    [InlineData(long.MaxValue)]
    public async Task A_delivery_time_that_is_no_date_is_refused(object value)
    {
        await DeclareAsync("q");

        await PublishAsync(value, "m");

        (await RefusalOfPublishAsync()).ShouldMatch($"^406 .*{DeliveryTime}");
    }

    private async Task PublishAsync(object deliveryTime, string body) => await Channel.BasicPublishAsync(
        "", "q", mandatory: false,
        new BasicProperties { Headers = new Dictionary<string, object?> { [DeliveryTime] = deliveryTime } },
        Encoding.UTF8.GetBytes(body));

    private async Task ShouldBeReadyAfterAsync(int delayMs)
    {
        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMilliseconds(delayMs - 30_000), waitForConsumers: false);
        (await Channel.MessageCountAsync("q")).ShouldBe(0u);
        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(31), waitForConsumers: false);
        (await Channel.MessageCountAsync("q")).ShouldBe(1u);
    }
}
