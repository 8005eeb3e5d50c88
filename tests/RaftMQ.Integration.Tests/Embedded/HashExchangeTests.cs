using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Embedded;

namespace RaftMQ.Integration.Tests.Embedded;

public sealed class HashExchangeTests
{
    private static readonly string[] Queues = ["c", "a", "b"];

    [Theory, Slow]
    [InlineData("x-consistent-hash", false)]
    [InlineData("x-consistent-hash", true)]
    [InlineData("x-modulus-hash", false)]
    public async Task Each_key_keeps_its_queue_when_leaders_are_killed(string type, bool hashesHeader)
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = 3 });
        List<string> rounds = [];
        for (int round = 0; round < 3; round++)
        {
            EmbeddedNode leader = broker.Leader;
            await using IConnection connection = await Clients.ConnectAsync(leader.AmqpUri);
            IChannel channel = await DeclareAsync(connection, type, hashesHeader ? new() { ["hash-header"] = "h" } : []);
            await PublishKeysAsync(channel, key => new() { ["h"] = key }, hashesHeader ? "same" : null);
            await leader.KillAsync();
            rounds.Add(await DrainKeysAsync(broker));
            await leader.RestartAsync();
        }

        rounds.Distinct().Count().ShouldBe(1);
    }

    [Theory]
    [InlineData("x-consistent-hash")]
    [InlineData("x-modulus-hash")]
    public async Task A_delayed_message_reaches_the_queue_of_its_key(string type)
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await DeclareAsync(connection, "x-delayed-message", new() { ["x-delayed-type"] = type });
        await PublishKeysAsync(channel, _ => []);
        string atOnce = await DrainKeysAsync(broker);

        await PublishKeysAsync(channel, _ => new() { ["x-delay"] = 3_600_000 });
        (await broker.DrainAsync("a")).ShouldBeEmpty();
        await broker.AdvanceTimeAsync(TimeSpan.FromHours(2));

        (await DrainKeysAsync(broker)).ShouldBe(atOnce);
    }

    [Theory]
    [InlineData("hash-header", 1)]
    [InlineData("hash-property", 1)]
    [InlineData("hash-property", "type")]
    public async Task An_invalid_key_closes_the_channel(string argument, object value)
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);

        OperationInterruptedException refused = await Assert.ThrowsAnyAsync<OperationInterruptedException>(
            () => DeclareAsync(connection, "x-consistent-hash", new() { [argument] = value }));

        (refused.ShutdownReason!.ReplyCode, connection.IsOpen).ShouldBe(((ushort)406, true));
        refused.ShutdownReason.ReplyText.ShouldContain(argument);
    }

    private static async Task<IChannel> DeclareAsync(IConnection connection, string type, Dictionary<string, object?> arguments)
    {
        IChannel channel = await connection.ConfirmingChannelAsync();
        await channel.ExchangeDeclareAsync("parts", type, durable: true, autoDelete: false, arguments);
        foreach (string queue in Queues)
        {
            await channel.DeclareAsync(queue);
            await channel.QueueBindAsync(queue, "parts", "2");
        }

        return channel;
    }

    private static Task PublishKeysAsync(
        IChannel channel, Func<int, Dictionary<string, object?>> headersOf, string? routingKey = null) =>
        Task.WhenAll(Enumerable.Range(0, 60).Select(key => channel.BasicPublishAsync(
            "parts", routingKey ?? $"{key}", mandatory: false, new BasicProperties { Headers = headersOf(key) },
            Encoding.UTF8.GetBytes($"{key}")).AsTask()));

    /// <summary>Describes which keys each queue has. Each key must be in one queue, and each queue must have keys.</summary>
    private static async Task<string> DrainKeysAsync(EmbeddedBroker broker)
    {
        List<string>[] keys = await Task.WhenAll(Queues.Select(broker.DrainAsync));
        keys.ShouldAllBe(each => each.Count > 0);
        keys.SelectMany(each => each).ShouldBe(Enumerable.Range(0, 60).Select(key => $"{key}"), ignoreOrder: true);
        return string.Join('|', keys.Select(each => string.Join(' ', each.Order())));
    }
}
