using RabbitMQ.Client;

namespace RaftMQ.Integration.Tests.Broker.Security;

public sealed class AuditLogTests
{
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
