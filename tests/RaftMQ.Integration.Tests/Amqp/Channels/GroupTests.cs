using RabbitMQ.Client;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>A queue with groups, as the stock client sees it.</summary>
public sealed class GroupTests : ChannelTest
{
    [Fact]
    public async Task A_get_after_an_acknowledgement_finds_the_next_message_and_counts_the_blocked_ones()
    {
        await DeclareAsync("q", ("x-max-per-group", 1));
        for (byte i = 0; i < 50; i++)
        {
            await PublishAsync("a", i);
        }

        (await Channel.MessageCountAsync("q")).ShouldBe(50U);
        for (byte i = 0; i < 50; i++)
        {
            BasicGetResult next = (await Channel.BasicGetAsync("q", autoAck: false)).ShouldNotBeNull();
            (next.Body.Span[0], next.MessageCount).ShouldBe((i, 49U - i));
            (await Channel.BasicGetAsync("q", autoAck: false)).ShouldBeNull();
            await Channel.BasicAckAsync(next.DeliveryTag, multiple: false);
        }
    }

    [Fact]
    public async Task A_group_that_is_no_text_closes_the_channel()
    {
        await DeclareAsync("q", ("x-max-per-group", 1));

        await PublishAsync(group: 7, body: 0);

        (await RefusalOfPublishAsync()).ShouldMatch("^406 .*x-group-id.*not a number");
        (await Channel.MessageCountAsync("q")).ShouldBe(0U);
    }

    private ValueTask PublishAsync(object group, byte body) => Channel.BasicPublishAsync(
        "", "q", mandatory: false, new BasicProperties { Headers = new Dictionary<string, object?> { ["x-group-id"] = group } },
        (byte[])[body]);
}
