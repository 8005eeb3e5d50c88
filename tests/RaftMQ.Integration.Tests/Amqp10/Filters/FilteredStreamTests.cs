using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Testing.Amqp10.Amqp10Codec;

namespace RaftMQ.Integration.Tests.Amqp10.Filters;

public sealed class FilteredStreamTests : ChannelTest
{
    /// <summary>Each message takes the filter several milliseconds, so the node filters a page in several parts.</summary>
    [Fact]
    public async Task An_expensive_filter_delivers_each_matching_message_once_and_in_order()
    {
        await DeclareAsync("s", ("x-queue-type", "stream"));
        using RawAmqp10Client client = await RawAmqp10Client.OpenAsync(Cluster.PortOf(1));
        RawSession session = await client.BeginAsync();
        RawLink sender = await session.SenderAsync("/queues/s");
        for (int i = 0; i <= 30; i++)
        {
            await sender.PublishAsync(RawMessage.Of(
                RawMessage.ApplicationPropertiesSection(("i", i), ("text", new string('a', 5_000))), RawMessage.Data($"{i}")));
        }

        RawLink receiver = await ReadAsync(session, string.Concat(Enumerable.Repeat("text LIKE '%b' OR ", 20)) + "i % 3 <> 1");

        (await receiver.ReceiveAsync(21)).Select(delivery => delivery.Text)
            .ShouldBe(Enumerable.Range(0, 31).Where(i => i % 3 != 1).Select(i => $"{i}"));
    }

    [Theory]
    [InlineData("c = 'red'", "sql-filter", 0x120UL)]
    [InlineData("c in ('red')", "jms-selector", 0x468C_0000_0004UL)]
    public async Task A_filter_sees_the_headers_of_a_message_from_AMQP_0_9_1(string text, string name, ulong descriptor)
    {
        await DeclareAsync("s", ("x-queue-type", "stream"));
        foreach (string color in (string[])["blue", "red"])
        {
            var properties = new RabbitMQ.Client.BasicProperties { Headers = new Dictionary<string, object?> { ["c"] = color } };
            await Channel.BasicPublishAsync("", "s", mandatory: false, properties, System.Text.Encoding.UTF8.GetBytes(color));
        }

        using RawAmqp10Client client = await RawAmqp10Client.OpenAsync(Cluster.PortOf(1));
        RawLink receiver = await ReadAsync(await client.BeginAsync(), text, name, descriptor);

        (await receiver.ReceiveAsync()).Text.ShouldBe("red");
    }

    private static Task<RawLink> ReadAsync(RawSession session, string sql, string name = "sql-filter", ulong descriptor = 0x120)
    {
        Dictionary<object, object?> filters =
            SymbolMap(("rabbitmq:stream-offset-spec", "first"), (name, new Described(descriptor, sql)));
        var source = new Composite("source", ("address", "/queues/s"), ("filter", filters));
        return session.ReceiverAsync(null, 100, ("source", source));
    }
}
