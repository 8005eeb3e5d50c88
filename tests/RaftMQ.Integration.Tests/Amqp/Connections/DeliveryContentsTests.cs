using System.Collections.Concurrent;
using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

public sealed class DeliveryContentsTests
{
    [Fact]
    public async Task Each_delivery_gets_its_own_body_from_disk_although_another_queue_was_deleted_meanwhile()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            configure: options => options with { Wal = options.Wal with { TailBytes = 1 } });
        await using IConnection consuming = await cluster.ConnectAsync();
        await using IConnection other = await cluster.ConnectAsync();
        IChannel control = await other.CreateChannelAsync(new CreateChannelOptions(true, true));
        string[] queues = ["first", "deleted", "kept"];
        ConcurrentQueue<string> delivered = [];
        List<AsyncEventingBasicConsumer> consumers = [];
        foreach (string queue in queues)
        {
            await control.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false);
            await control.BasicPublishAsync("", queue, Encoding.UTF8.GetBytes($"{queue} 1"));
            await control.BasicPublishAsync("", queue, Encoding.UTF8.GetBytes($"{queue} 2"));
            consumers.Add(new AsyncEventingBasicConsumer(await consuming.CreateChannelAsync()));
            consumers[^1].ReceivedAsync += (_, message) =>
            {
                delivered.Enqueue($"{message.ConsumerTag}: {Encoding.UTF8.GetString(message.Body.Span)}");
                return Task.CompletedTask;
            };
        }

        // While the first load waits, the deliveries of the other two queues collect for one load.
        (TaskCompletionSource isLoading, TaskCompletionSource mayLoad) = (new(), new());
        cluster.Node.BeforeLoad = () =>
        {
            isLoading.TrySetResult();
            return mayLoad.Task;
        };
        List<Task> subscriptions = [];
        foreach ((string queue, AsyncEventingBasicConsumer consumer) in queues.Zip(consumers))
        {
            subscriptions.Add(consumer.Channel.BasicConsumeAsync(queue, autoAck: false, queue, consumer));
            await isLoading.Task.WaitAsync(TestCluster.Patience);
            await TestCluster.EventuallyAsync(() => control.MessageCountAsync(queue).Result == 0);
        }

        await control.QueueDeleteAsync("deleted");
        mayLoad.SetResult();
        await Task.WhenAll(subscriptions);

        await TestCluster.EventuallyAsync(() => delivered.Count >= 4);
        delivered.Order().ShouldBe(["first: first 1", "first: first 2", "kept: kept 1", "kept: kept 2"]);
    }
}
