using RabbitMQ.Client;

namespace RaftMQ.Integration.Tests.Broker.Security;

public sealed class AuditLogTests
{
    [Theory]
    [InlineData("deploy-bot", "deploy-bot")]
    [InlineData("x\"; person ada\n", "x'; person ada?")]
    public async Task A_line_has_the_name_of_the_connection(string name, string shown)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        var factory = new ConnectionFactory { HostName = "127.0.0.1", Port = cluster.PortOf(1) };
        await using IConnection connection = await factory.CreateConnectionAsync(name);
        IChannel channel = await connection.CreateChannelAsync();

        await channel.ExchangeDeclareAsync("shop", "topic");

        cluster.Audit.Lines[^1].ShouldEndWith($"; done; client \"{shown}\"");
    }

    [Theory]
    [InlineData("", true, "Debug")]
    [InlineData("", false, "Debug")]
    [InlineData("replies", true, "Debug")]
    [InlineData("orders", false, "Information")]
    public async Task Changes_of_exclusive_and_server_named_queues_have_the_level_debug(string name, bool exclusive, string level)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        cluster.Audit.Clear();

        string queue = await channel.QueueDeclareAsync(name, durable: false, exclusive, autoDelete: false);
        await channel.QueueBindAsync(queue, "amq.topic", "#");
        await channel.QueueUnbindAsync(queue, "amq.topic", "#");
        await channel.QueueDeleteAsync(queue);

        cluster.Audit.Lines.Select(line => line.Split(':')[0]).ShouldBe([level, level, level, level]);
    }
}
