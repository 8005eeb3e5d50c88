using System.Text;
using RabbitMQ.Client;
using RaftMQ.Client;
using RaftMQ.Embedded;

namespace RaftMQ.Integration.Tests.Embedded;

internal static class Clients
{
    /// <summary>Connects without recovery, so that a test sees each closed connection.</summary>
    public static Task<IConnection> ConnectAsync(Uri address) =>
        new ConnectionFactory { Uri = address, AutomaticRecoveryEnabled = false }.CreateConnectionAsync();

    public static Task<IChannel> ConfirmingChannelAsync(this IConnection connection) =>
        connection.CreateChannelAsync(new(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true));

    public static Task DeclareAsync(this IChannel channel, string queue, Dictionary<string, object?>? arguments = null) =>
        channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, arguments);

    public static ValueTask PublishAsync(this IChannel channel, string queue, string body) =>
        channel.BasicPublishAsync("", queue, Encoding.UTF8.GetBytes(body));

    /// <summary>Removes all ready messages of a queue, and returns their bodies.</summary>
    public static async Task<List<string>> DrainAsync(this EmbeddedBroker broker, string queue)
    {
        List<string> bodies = [];
        while (await broker.Client.ReceiveAsync(queue, maxMessages: 100) is { Count: > 0 } messages)
        {
            bodies.AddRange(messages.Select(message => message.Text));
            (await Task.WhenAll(messages.Select(message => broker.Client.AcceptAsync(message)))).ShouldAllBe(done => done);
        }

        return bodies;
    }

    public static Task PublishAsync(this EmbeddedBroker broker, string queue, string body, TimeSpan delay) =>
        broker.Client.PublishAsync(queue, body, new PublishOptions { Delay = delay });
}
