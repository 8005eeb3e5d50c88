using System.Collections.Concurrent;
using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>A test with one node, and a channel of the stock client.</summary>
public abstract class ChannelTest : IAsyncLifetime
{
    private protected TestCluster Cluster { get; private set; } = null!;

    protected IConnection Connection { get; private set; } = null!;

    protected IChannel Channel { get; set; } = null!;

    /// <summary>The deliveries of all consumers, as "consumer:body".</summary>
    protected ConcurrentQueue<string> Delivered { get; } = new();

    public async ValueTask InitializeAsync()
    {
        Cluster = await TestCluster.StartAsync();
        Connection = await Cluster.ConnectAsync();
        await OpenChannelAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Connection.DisposeAsync();
        await Cluster.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    protected async Task OpenChannelAsync() => Channel = await Connection.CreateChannelAsync();

    protected Task DeclareAsync(string queue, params (string Name, object? Value)[] arguments) =>
        Channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, arguments.ToDictionary());

    /// <summary>Declares a queue, and publishes the numbers from 1.</summary>
    protected async Task FillAsync(string queue, int messages)
    {
        await DeclareAsync(queue);
        for (int i = 1; i <= messages; i++)
        {
            await Channel.BasicPublishAsync("", queue, Encoding.UTF8.GetBytes($"{i}"));
        }
    }

    protected Task ConsumeAsync(string queue, string tag, params (string Name, object? Value)[] arguments)
    {
        var consumer = new AsyncEventingBasicConsumer(Channel);
        consumer.ReceivedAsync += (_, message) =>
        {
            Delivered.Enqueue($"{tag}:{Encoding.UTF8.GetString(message.Body.Span)}");
            return Task.CompletedTask;
        };
        return Channel.BasicConsumeAsync(queue, autoAck: false, tag, arguments.ToDictionary(), consumer);
    }

    protected Task WhenDeliveredAsync(int count) => TestCluster.EventuallyAsync(() => Delivered.Count >= count);

    protected Task WhenReadyAsync(string queue, int count) =>
        TestCluster.EventuallyAsync(() => Channel.MessageCountAsync(queue).Result == count);

    /// <summary>Returns the code and the text that close the channel, and opens a new channel.</summary>
    protected async Task<string> RefusalAsync(Task method)
    {
        ShutdownEventArgs reason = (await Assert.ThrowsAnyAsync<OperationInterruptedException>(() => method)).ShutdownReason!;
        return await ReopenAsync(reason);
    }

    /// <summary>
    /// Like <see cref="RefusalAsync"/>, after a publish. A further method could reach the broker after the client's
    /// <c>close-ok</c>, and would then close the connection.
    /// </summary>
    protected async Task<string> RefusalOfPublishAsync()
    {
        await TestCluster.EventuallyAsync(() => Channel.IsClosed);
        return await ReopenAsync(Channel.CloseReason!);
    }

    private async Task<string> ReopenAsync(ShutdownEventArgs reason)
    {
        await OpenChannelAsync();
        return $"{reason.ReplyCode} {reason.ReplyText}";
    }
}
