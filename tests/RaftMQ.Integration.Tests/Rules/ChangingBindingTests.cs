using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using CsCheck;
using RabbitMQ.Client;
using RaftMQ.Contracts;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// Another connection binds and unbinds the target during a batch. No model can predict which messages are routed then, but the
/// result of each message must still be true.
/// </summary>
public sealed class ChangingBindingTests
{
    private enum Api
    {
        List,
        Confirms,
        Transaction,
    }

    [Fact]
    public async Task The_queue_has_exactly_the_messages_that_were_not_returned()
    {
        await using Service service = await FreshHost.StartBrokerAsync();
        await using IConnection publisher = await service.Cluster.ConnectAsync();
        await using IConnection other = await service.Cluster.ConnectAsync();
        IChannel topology = await other.CreateChannelAsync();
        int inputs = 0;

        // A large message ends a list of the node, so a change can come between two messages of a batch.
        Gen<int[]> sizes = Gen.Frequency<int>((3, 0), (1, 70_000)).Array[1, 30];
        await Gen.Select(Gen.Enum<Api>(), sizes).CheckAsync(Effort.Of(quick: 6, gate: 12, full: 120), async input =>
        {
            string queue = $"q{++inputs}";
            string[] bodies = [.. input.Item2.Select((size, number) => $"{number:00}{new string('x', size)}")];
            await topology.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false);

            Task<string[]> routed = input.Item1 == Api.List
                ? PublishListAsync(service, queue, bodies)
                : PublishAsync(publisher, queue, bodies, isTransaction: input.Item1 == Api.Transaction);
            while (!routed.IsCompleted)
            {
                await topology.QueueBindAsync(queue, "amq.direct", queue);
                await topology.QueueUnbindAsync(queue, "amq.direct", queue);
            }

            List<string> stored = [];
            while (await topology.BasicGetAsync(queue, autoAck: true) is { } message)
            {
                stored.Add(Encoding.UTF8.GetString(message.Body.Span[..2]));
            }

            stored.ShouldBe((await routed).Select(body => body[..2]));
        });
    }

    private static async Task<string[]> PublishListAsync(Service service, string routingKey, string[] bodies)
    {
        object list = new { messages = bodies.Select(body => new { body, routingKey, mustRoute = false }) };
        Reply reply = await service.Post("/v1/exchanges/amq.direct/messages", JsonSerializer.Serialize(list));
        IReadOnlyList<PublishedMessageResponse> results = reply.Json.As<PublishResponse>().Messages;
        return [.. bodies.Where((_, number) => results[number].Queues == 1)];
    }

    private static async Task<string[]> PublishAsync(IConnection connection, string key, string[] bodies, bool isTransaction)
    {
        await using IChannel channel = await connection.CreateChannelAsync(new(!isTransaction, false));
        var returned = new ConcurrentBag<string>();
        var confirmed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        channel.BasicReturnAsync += (_, message) =>
        {
            returned.Add(Encoding.UTF8.GetString(message.Body.Span));
            return Task.CompletedTask;
        };
        channel.BasicAcksAsync += (_, ack) =>
            Task.FromResult(ack.DeliveryTag == (ulong)bodies.Length && confirmed.TrySetResult());

        await (isTransaction ? channel.TxSelectAsync() : Task.CompletedTask);
        foreach (string body in bodies)
        {
            await channel.BasicPublishAsync("amq.direct", key, mandatory: true, Encoding.UTF8.GetBytes(body));
        }

        await (isTransaction ? channel.TxCommitAsync() : confirmed.Task.WaitAsync(TestCluster.Patience));
        return [.. bodies.Except(returned)];
    }
}
