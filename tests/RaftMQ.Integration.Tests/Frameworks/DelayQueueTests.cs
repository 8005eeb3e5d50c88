using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Integration.Tests.Frameworks;

/// <summary>
/// NServiceBus and Celery delay messages with 28 queues, one for each bit of the delay in seconds. The routing key has the bits.
/// A queue holds a message for its power of two, and then gives it to the next exchange.
/// </summary>
public sealed class DelayQueueTests
{
    private const int Levels = 28;
    private const string End = "delay-delivery";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_message_is_delayed_by_the_time_that_its_routing_key_encodes()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await DeclareAsync(channel);
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        await channel.QueueBindAsync("orders", End, "#.orders");
        var arrived = new TaskCompletionSource<(string Body, DateTime At)>();
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, message) =>
        {
            arrived.TrySetResult((Encoding.UTF8.GetString(message.Body.Span), DateTime.UtcNow));
            return Task.CompletedTask;
        };
        await channel.BasicConsumeAsync("orders", autoAck: true, consumer);
        DateTime due = DateTime.UtcNow.AddSeconds(1);

        string bits = string.Join('.', Enumerable.Repeat('0', Levels - 1).Append('1'));
        await channel.BasicPublishAsync(NameOf(Levels - 1), $"{bits}.orders", mandatory: true, "later"u8.ToArray());

        (string body, DateTime at) = await arrived.Task.WaitAsync(Patience);
        body.ShouldBe("later");
        at.ShouldBeGreaterThan(due.AddMilliseconds(-50));
    }

    private static string NameOf(int level) => level < 0 ? End : $"delay-level-{level:00}";

    private static async Task DeclareAsync(IChannel channel)
    {
        for (int level = -1; level < Levels; level++)
        {
            await channel.ExchangeDeclareAsync(NameOf(level), "topic", durable: true);
        }

        for (int level = 0; level < Levels; level++)
        {
            var arguments = new Dictionary<string, object?>
            {
                ["x-queue-type"] = "quorum",
                ["x-dead-letter-strategy"] = "at-least-once",
                ["x-overflow"] = "reject-publish",
                ["x-message-ttl"] = 1_000L << level,
                ["x-dead-letter-exchange"] = NameOf(level - 1),
            };
            string higherBits = string.Concat(Enumerable.Repeat("*.", Levels - 1 - level));
            await channel.QueueDeclareAsync(NameOf(level), durable: true, exclusive: false, autoDelete: false, arguments);
            await channel.QueueBindAsync(NameOf(level), NameOf(level), $"{higherBits}1.#");
            await channel.ExchangeBindAsync(NameOf(level - 1), NameOf(level), $"{higherBits}0.#");
        }
    }
}
