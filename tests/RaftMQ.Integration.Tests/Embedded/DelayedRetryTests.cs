using System.Collections.Concurrent;
using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Embedded;

namespace RaftMQ.Integration.Tests.Embedded;

/// <summary>The delayed retry of RabbitMQ 4.3, with the stock client.</summary>
public sealed class DelayedRetryTests
{
    private const int Messages = 30;

    /// <summary>Of three messages in a row, one is rejected, one is nacked, and one is unacked when the leader dies.</summary>
    [Theory, Slow]
    [InlineData("disabled", "")]
    [InlineData("all", "reject nack unacked")]
    [InlineData("failed", "reject unacked")]
    [InlineData("returned", "nack")]
    public async Task No_message_comes_early_and_none_is_lost_when_the_leader_is_killed(string type, string delayed)
    {
        string[] bodies =
            [.. Enumerable.Range(0, Messages).Select(i => $"{((string[])["reject", "nack", "unacked"])[i % 3]} {i}")];
        ILookup<bool, string> waits = bodies.ToLookup(body => delayed.Split(' ').Contains(body.Split(' ')[0]));
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = 3 });
        EmbeddedNode leader = broker.Leader;
        await using IConnection doomed = await Clients.ConnectAsync(leader.AmqpUri);
        IChannel channel = await doomed.ConfirmingChannelAsync();
        await channel.DeclareAsync(
            "jobs", new() { ["x-queue-type"] = "quorum", ["x-delayed-retry-type"] = type, ["x-delayed-retry-min"] = 3_600_000 });
        await Task.WhenAll(bodies.Select(body => channel.PublishAsync("jobs", body).AsTask()));
        foreach (BasicGetResult message in await GetAllAsync(channel))
        {
            await (TextOf(message).Split(' ')[0] switch
            {
                "reject" => channel.BasicRejectAsync(message.DeliveryTag, requeue: true),
                "nack" => channel.BasicNackAsync(message.DeliveryTag, multiple: false, requeue: true),
                _ => ValueTask.CompletedTask,
            });
        }

        await channel.MessageCountAsync("jobs");
        await leader.KillAsync();
        await leader.RestartAsync();

        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        channel = await connection.CreateChannelAsync();
        await broker.AdvanceTimeAsync(TimeSpan.FromMinutes(55));
        (await GetAllAsync(channel, autoAck: true)).Select(TextOf).ShouldBe(waits[false], ignoreOrder: true);
        await broker.AdvanceTimeAsync(TimeSpan.FromMinutes(6));
        List<BasicGetResult> late = await GetAllAsync(channel, autoAck: true);
        late.Select(TextOf).ShouldBe(waits[true], ignoreOrder: true);
        foreach (BasicGetResult message in late)
        {
            IDictionary<string, object?> headers = message.BasicProperties.Headers!;
            headers["x-acquired-count"].ShouldBe(1L);
            headers.ContainsKey("x-delivery-count").ShouldBe(TextOf(message)[0] != 'n', "a nack is no failure");
        }
    }

    [Fact]
    public async Task A_message_that_becomes_due_right_after_a_kill_does_not_go_to_the_consumer_of_the_dead_node()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = 3 });
        EmbeddedNode leader = broker.Leader;
        await using IConnection doomed = await Clients.ConnectAsync(leader.AmqpUri);
        IChannel channel = await doomed.ConfirmingChannelAsync();
        await channel.DeclareAsync(
            "jobs", new() { ["x-queue-type"] = "quorum", ["x-delayed-retry-type"] = "all", ["x-delayed-retry-min"] = 600_000 });
        await channel.PublishAsync("jobs", "m");
        await channel.BasicRejectAsync((await GetAllAsync(channel)).ShouldHaveSingleItem().DeliveryTag, requeue: true);
        await channel.BasicConsumeAsync("jobs", autoAck: false, new AsyncEventingBasicConsumer(channel));
        await using IConnection survivor = await Clients.ConnectAsync(broker.Nodes.First(node => node != leader).AmqpUri);
        channel = await survivor.CreateChannelAsync();
        var worker = new AsyncEventingBasicConsumer(channel);
        ConcurrentQueue<object?> failures = [];
        worker.ReceivedAsync += async (_, delivery) =>
        {
            failures.Enqueue(delivery.BasicProperties.Headers!["x-delivery-count"]);
            await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false);
        };
        Dictionary<string, object?> asSecondChoice = new() { ["x-priority"] = -1 };
        await channel.BasicConsumeAsync("jobs", autoAck: false, "worker", asSecondChoice, worker);

        await leader.KillAsync();
        await broker.AdvanceTimeAsync(TimeSpan.FromMinutes(15));

        failures.ShouldBe([1L]);
    }

    private static string TextOf(BasicGetResult message) => Encoding.UTF8.GetString(message.Body.Span);

    private static async Task<List<BasicGetResult>> GetAllAsync(IChannel channel, bool autoAck = false)
    {
        List<BasicGetResult> messages = [];
        while (messages.Count <= Messages && await channel.BasicGetAsync("jobs", autoAck) is { } message)
        {
            messages.Add(message);
        }

        return messages;
    }
}
