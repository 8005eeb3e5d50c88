using RabbitMQ.Client;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>Methods whose effect depends on earlier methods.</summary>
public sealed class SequenceTests : ChannelTest
{
    [Fact]
    public async Task Messages_with_one_routing_key_go_by_their_headers_behind_a_topic_exchange()
    {
        await Channel.ExchangeDeclareAsync("events", ExchangeType.Topic);
        await Channel.ExchangeDeclareAsync("by-colour", ExchangeType.Headers);
        await Channel.ExchangeBindAsync("by-colour", "events", "paint.#");
        foreach (string colour in (string[])["red", "blue"])
        {
            await DeclareAsync(colour);
            await Channel.QueueBindAsync(colour, "by-colour", "", new Dictionary<string, object?> { ["colour"] = colour });
        }

        foreach (string colour in (string[])["red", "blue", "green", "blue"])
        {
            var properties = new BasicProperties { Headers = new Dictionary<string, object?> { ["colour"] = colour } };
            await Channel.BasicPublishAsync("events", "paint.mixed", mandatory: false, properties, ReadOnlyMemory<byte>.Empty);
        }

        (await Channel.MessageCountAsync("red"), await Channel.MessageCountAsync("blue")).ShouldBe((1U, 2U));
    }
}
