// Appends an event to a stream, and prints all events that this reader has not seen yet.
// dotnet run READER EVENT
using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

if (args is not [var reader, var text])
{
    Console.WriteLine("dotnet run READER EVENT");
    return;
}

var factory = new ConnectionFactory { Uri = new(Environment.GetEnvironmentVariable("AMQP_URL") ?? "amqp://127.0.0.1:5672") };
await using IConnection connection = await factory.CreateConnectionAsync();
await using IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
var stream = new Dictionary<string, object?> { ["x-queue-type"] = "stream", ["x-max-age"] = "7D" };
await channel.QueueDeclareAsync("history", durable: true, exclusive: false, autoDelete: false, stream);
var own = new BasicProperties { MessageId = $"{Guid.NewGuid()}" };
await channel.BasicPublishAsync("", "history", mandatory: true, own, Encoding.UTF8.GetBytes(text));

var caughtUp = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
var consumer = new AsyncEventingBasicConsumer(channel);
consumer.ReceivedAsync += async (_, delivery) =>
{
    Console.WriteLine($"{delivery.BasicProperties.Headers!["x-stream-offset"]}: {Encoding.UTF8.GetString(delivery.Body.Span)}");
    await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false);
    if (delivery.BasicProperties.MessageId == own.MessageId)
    {
        caughtUp.SetResult();
    }
};

// The consumer tag names the reader. "first" applies only while the cluster has no offset for this name.
var start = new Dictionary<string, object?> { ["x-stream-offset"] = "first", ["x-stream-automatic-offset-tracking"] = true };
await channel.BasicQosAsync(0, prefetchCount: 100, global: false);
await channel.BasicConsumeAsync("history", autoAck: false, consumerTag: reader, start, consumer);
await caughtUp.Task;
await channel.CloseAsync();
