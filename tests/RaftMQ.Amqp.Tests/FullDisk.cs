using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;

namespace RaftMQ.Amqp.Tests;

/// <summary>A cluster without space for messages.</summary>
public sealed class FullDisk
{
    private const long DiskBudget = 8 * 1024 * 1024;

    [Fact]
    public async Task A_publisher_is_told_when_the_disk_is_full_and_when_it_has_space_again()
    {
        await using AmqpCluster cluster = await AmqpCluster.StartAsync(
            1, options => options with { DiskBudgetBytes = DiskBudget, SnapshotAfterBytes = 1024 * 1024 });
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        var blocked = new TaskCompletionSource<string>();
        var unblocked = new TaskCompletionSource();
        connection.ConnectionBlockedAsync += (_, notice) =>
        {
            blocked.TrySetResult(notice.Reason);
            return Task.CompletedTask;
        };
        connection.ConnectionUnblockedAsync += (_, _) =>
        {
            unblocked.TrySetResult();
            return Task.CompletedTask;
        };

        await Should.ThrowAsync<PublishException>(async () =>
        {
            while (true)
            {
                await channel.BasicPublishAsync("", "orders", new byte[50_000]);
            }
        });

        (await blocked.Task.WaitAsync(TestCluster.Patience)).ShouldBe("low on disk; consume messages to free space");
        unblocked.Task.IsCompleted.ShouldBeFalse();
        await channel.QueuePurgeAsync("orders");
        await unblocked.Task.WaitAsync(TestCluster.Patience);
        await channel.BasicPublishAsync("", "orders", new byte[50_000]);
    }

    [Fact]
    public async Task A_consumer_can_declare_bind_and_consume_while_the_disk_is_full()
    {
        await using AmqpCluster cluster = await AmqpCluster.StartAsync(
            1, options => options with { DiskBudgetBytes = DiskBudget, SnapshotAfterBytes = 1024 * 1024 });
        await using IConnection publisher = await cluster.ConnectAsync();
        await using IChannel publishing = await publisher.CreateChannelAsync(new CreateChannelOptions(true, true));
        await publishing.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        foreach (int bytes in (int[])[50_000, 1_000, 1])
        {
            await Should.ThrowAsync<PublishException>(async () =>
            {
                while (true)
                {
                    await publishing.BasicPublishAsync("", "orders", new byte[bytes]);
                }
            });
        }

        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        await channel.QueueDeclareAsync("replies", durable: false, exclusive: true, autoDelete: false);
        await channel.ExchangeDeclareAsync("shop", "fanout");
        await channel.QueueBindAsync("orders", "shop", "");
        await channel.BasicQosAsync(0, 1, global: false);
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, _) => Task.FromResult(received.TrySetResult());
        await channel.BasicConsumeAsync("orders", autoAck: false, consumer);

        await received.Task.WaitAsync(TestCluster.Patience);
    }
}
