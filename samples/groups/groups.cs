// Four handlers work in parallel, and one attempt fails. The events of each customer stay in order.
// dotnet run
using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

var factory = new ConnectionFactory { Uri = new(Environment.GetEnvironmentVariable("AMQP_URL") ?? "amqp://127.0.0.1:5672") };
await using IConnection connection = await factory.CreateConnectionAsync();
await using IChannel channel = await connection.CreateChannelAsync(
    new CreateChannelOptions(true, true, consumerDispatchConcurrency: 4));
var arguments = new Dictionary<string, object?> { ["x-max-per-group"] = 1, ["x-retry-delay"] = 1_000 };
await channel.QueueDeclareAsync("customers", durable: true, exclusive: false, autoDelete: false, arguments);

string[] events = ["a ordered", "a paid", "a shipped", "b ordered", "b paid", "b shipped"];
foreach (string text in events)
{
    var properties = new BasicProperties { Headers = new Dictionary<string, object?> { ["x-group-id"] = text[..1] } };
    await channel.BasicPublishAsync("", "customers", mandatory: true, properties, Encoding.UTF8.GetBytes(text));
}

// The consumer knows nothing about groups.
using var left = new CountdownEvent(events.Length);
var consumer = new AsyncEventingBasicConsumer(channel);
consumer.ReceivedAsync += async (_, delivery) =>
{
    string text = Encoding.UTF8.GetString(delivery.Body.Span);
    if (text == "a paid" && !delivery.Redelivered)
    {
        Console.WriteLine($"{text}: failed");
        await channel.BasicRejectAsync(delivery.DeliveryTag, requeue: true);
        return;
    }

    Console.WriteLine(text);
    await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false);
    left.Signal();
};
await channel.BasicQosAsync(0, prefetchCount: 100, global: false);
await channel.BasicConsumeAsync("customers", autoAck: false, consumer);
left.Wait();
await channel.CloseAsync();
