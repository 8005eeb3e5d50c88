using System.Collections.Concurrent;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>Clients of the followers while the leader fails.</summary>
public sealed class LeaderChangeTests
{
    private const int Messages = 1_000;

    [Fact]
    public async Task No_connection_closes_and_each_message_is_confirmed_and_delivered_once()
    {
        // The small window makes the publisher wait often.
        await using TestCluster cluster =
            await TestCluster.StartAsync(3, configure: options => options with { MaxRequests = 16 });
        uint leader = cluster.Leader!.Value;
        await using IConnection publisher = await cluster.ConnectAsync(cluster.Nodes.First(node => node != leader));
        await using IConnection receiver = await cluster.ConnectAsync(cluster.Nodes.Last(node => node != leader));
        IChannel publishing = await publisher.CreateChannelAsync(new CreateChannelOptions(true, true));
        IChannel consuming = await receiver.CreateChannelAsync();
        await consuming.QueueDeclareAsync("a", durable: true, exclusive: false, autoDelete: false);
        var received = new ConcurrentQueue<int>();
        var consumer = new AsyncEventingBasicConsumer(consuming);
        consumer.ReceivedAsync += async (_, message) =>
        {
            await consuming.BasicAckAsync(message.DeliveryTag, multiple: false);
            received.Enqueue(BitConverter.ToInt32(message.Body.Span));
        };
        await consuming.BasicConsumeAsync("a", autoAck: false, consumer);

        foreach (int[] numbers in Enumerable.Range(0, Messages).Chunk(100))
        {
            Task confirms = Task.WhenAll(
                numbers.Select(number => publishing.BasicPublishAsync("", "a", BitConverter.GetBytes(number)).AsTask()));
            await (numbers.Contains(Messages / 2) ? cluster.KillAsync(leader) : Task.CompletedTask);
            await confirms.WaitAsync(TestCluster.Patience);
        }

        await TestCluster.EventuallyAsync(() => received.Count >= Messages);
        received.Order().ShouldBe(Enumerable.Range(0, Messages));
        (publisher.IsOpen, receiver.IsOpen).ShouldBe((true, true));
    }
}
