using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Broker.Consumers;

namespace RaftMQ.Integration.Tests.Broker.Consumers;

/// <summary>The ids of sessions and consumers wrap without harm.</summary>
public sealed class SessionIdsTests
{
    [Fact]
    public async Task Ids_that_are_in_use_are_skipped_after_the_counter_has_wrapped()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        SessionIds ids = cluster.BrokerOf(1).SessionIds;
        await using IConnection old = await cluster.ConnectAsync();
        IChannel channel = await old.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("mine", exclusive: true);
        await channel.QueueDeclareAsync("a", durable: true, exclusive: false, autoDelete: false);
        await channel.BasicConsumeAsync("mine", autoAck: false, "tag", new AsyncEventingBasicConsumer(channel));
        for (int i = 0; i < 10; i++)
        {
            await channel.BasicPublishAsync("", "a", "m"u8.ToArray());
        }

        for (int i = 0; i < 5; i++)
        {
            (await channel.BasicGetAsync("a", autoAck: false)).ShouldNotBeNull();
        }

        ids.Last = uint.MaxValue;
        await using (IConnection young = await cluster.ConnectAsync())
        {
            IChannel other = await young.CreateChannelAsync();
            (await other.BasicGetAsync("a", autoAck: true)).ShouldNotBeNull();
            ids.Last = uint.MaxValue;
            await other.BasicConsumeAsync("a", autoAck: false, "tag", new AsyncEventingBasicConsumer(other));
            await young.CloseAsync();
        }

        (await channel.QueueDeclarePassiveAsync("mine")).ConsumerCount.ShouldBe(1u);
        (await channel.QueueDeclarePassiveAsync("a")).MessageCount.ShouldBe(4u);
    }
}
