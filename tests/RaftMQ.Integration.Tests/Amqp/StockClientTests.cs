using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>RabbitMQ.Client works with RaftMQ unchanged.</summary>
public sealed class StockClientTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly CreateChannelOptions WithConfirms = new(
        publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true);

    [Fact]
    public async Task A_message_goes_through_three_nodes_and_is_acknowledged()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3);
        await using IConnection publisher = await cluster.ConnectAsync(1);
        await using IConnection worker = await cluster.ConnectAsync(2);
        await using IChannel publishing = await publisher.CreateChannelAsync(WithConfirms);
        await using IChannel consuming = await worker.CreateChannelAsync();
        await publishing.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        var received = new TaskCompletionSource<string>();
        var consumer = new AsyncEventingBasicConsumer(consuming);
        consumer.ReceivedAsync += async (_, delivery) =>
        {
            await consuming.BasicAckAsync(delivery.DeliveryTag, multiple: false);
            received.TrySetResult($"{Encoding.UTF8.GetString(delivery.Body.Span)} {delivery.BasicProperties.ContentType}");
        };
        await consuming.BasicConsumeAsync("orders", autoAck: false, consumer);

        var properties = new BasicProperties { ContentType = "text/plain", Persistent = true };
        await publishing.BasicPublishAsync("", "orders", mandatory: true, properties, "one"u8.ToArray());

        (await received.Task.WaitAsync(Patience)).ShouldBe("one text/plain");
        await TestCluster.EventuallyAsync(() => publishing.MessageCountAsync("orders").Result == 0);
    }

    [Fact]
    public async Task A_missing_queue_closes_the_channel_and_not_the_connection()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();

        OperationInterruptedException refused = await Should.ThrowAsync<OperationInterruptedException>(
            () => channel.QueueDeclarePassiveAsync("missing"));

        refused.ShutdownReason!.ReplyCode.ShouldBe((ushort)404);
        refused.ShutdownReason.ReplyText.ShouldBe("NOT_FOUND - no queue 'missing' in vhost '/'");
        await using IChannel next = await connection.CreateChannelAsync();
        (await next.QueueDeclareAsync()).QueueName.ShouldStartWith("amq.gen-");
    }

    [Fact]
    public async Task A_mandatory_message_without_a_queue_comes_back()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync(WithConfirms);

        PublishException returned = await Should.ThrowAsync<PublishException>(
            async () => await channel.BasicPublishAsync("amq.direct", "nowhere", mandatory: true, "one"u8.ToArray()));

        returned.IsReturn.ShouldBeTrue();
        await channel.BasicPublishAsync("amq.direct", "nowhere", mandatory: false, "one"u8.ToArray());
    }

    [Fact]
    public async Task A_full_queue_refuses_only_the_messages_that_do_not_fit()
    {
        const int Limit = 20;
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync(WithConfirms);
        var limits = new Dictionary<string, object?> { ["x-max-length"] = Limit, ["x-overflow"] = "reject-publish" };
        await channel.QueueDeclareAsync("small", durable: true, exclusive: false, autoDelete: false, limits);

        Task[] published = [.. Enumerable.Range(0, 3 * Limit).Select(_ =>
            channel.BasicPublishAsync("", "small", mandatory: true, "one"u8.ToArray()).AsTask())];
        await Task.WhenAll(published).ShouldThrowAsync<PublishException>();

        published.Count(task => task.IsCompletedSuccessfully).ShouldBe(Limit);
        (await channel.MessageCountAsync("small")).ShouldBe((uint)Limit);
    }

    [Fact]
    public async Task Messages_of_a_lost_connection_come_again()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync(WithConfirms);
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        await channel.BasicPublishAsync("", "orders", "one"u8.ToArray());
        await using (IConnection lost = await cluster.ConnectAsync())
        {
            IChannel reader = await lost.CreateChannelAsync();
            (await reader.BasicGetAsync("orders", autoAck: false)).ShouldNotBeNull();
            (await channel.BasicGetAsync("orders", autoAck: false)).ShouldBeNull();
        }

        BasicGetResult? again = null;
        await TestCluster.EventuallyAsync(() => (again = channel.BasicGetAsync("orders", autoAck: true).Result) is not null);
        again!.Redelivered.ShouldBeTrue();
    }

    [Fact]
    public async Task A_consumer_without_acknowledgements_gets_more_than_its_prefetch()
    {
        const int Messages = 50;
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel publishing = await connection.CreateChannelAsync(WithConfirms);
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        for (int i = 0; i < Messages; i++)
        {
            await publishing.BasicPublishAsync("", "orders", BitConverter.GetBytes(i));
        }

        await channel.BasicQosAsync(0, 10, global: false);
        int received = 0;
        var all = new TaskCompletionSource();
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, _) =>
        {
            if (++received == Messages)
            {
                all.SetResult();
            }

            return Task.CompletedTask;
        };
        await channel.BasicConsumeAsync("orders", autoAck: true, consumer);

        await all.Task.WaitAsync(Patience);
    }

    [Fact]
    public async Task Messages_that_do_not_fit_into_memory_come_from_the_disk()
    {
        const int Messages = 150;
        const int Bytes = 30 * 1024;
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync(WithConfirms);
        await channel.QueueDeclareAsync("large", durable: true, exclusive: false, autoDelete: false);
        for (int i = 0; i < Messages; i++)
        {
            await channel.BasicPublishAsync("", "large", Enumerable.Repeat((byte)i, Bytes).ToArray());
        }

        var received = new List<(byte, int)>();
        var all = new TaskCompletionSource();
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, delivery) =>
        {
            received.Add((delivery.Body.Span[^1], delivery.Body.Length));
            if (received.Count == Messages)
            {
                all.SetResult();
            }

            return Task.CompletedTask;
        };
        await channel.BasicConsumeAsync("large", autoAck: false, consumer);

        await all.Task.WaitAsync(Patience);
        received.ShouldBe(Enumerable.Range(0, Messages).Select(i => ((byte)i, Bytes)));
    }

    [Fact]
    public async Task A_consumer_with_a_small_prefetch_gets_many_messages_through_a_topic_exchange()
    {
        const int Messages = 2_000;
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync(WithConfirms);
        await channel.ExchangeDeclareAsync("events", ExchangeType.Topic, durable: true);
        string queue = (await channel.QueueDeclareAsync()).QueueName;
        await channel.QueueBindAsync(queue, "events", "order.*");
        await channel.BasicQosAsync(0, 10, global: false);
        var received = new List<int>();
        var all = new TaskCompletionSource();
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += async (_, delivery) =>
        {
            received.Add(BitConverter.ToInt32(delivery.Body.Span));
            await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false);
            if (received.Count == Messages)
            {
                all.SetResult();
            }
        };
        await channel.BasicConsumeAsync(queue, autoAck: false, consumer);

        await Task.WhenAll(Enumerable.Range(0, Messages).Select(i =>
            channel.BasicPublishAsync("events", "order.new", BitConverter.GetBytes(i)).AsTask()));

        await all.Task.WaitAsync(Patience);
        received.ShouldBe(Enumerable.Range(0, Messages));
    }
}
