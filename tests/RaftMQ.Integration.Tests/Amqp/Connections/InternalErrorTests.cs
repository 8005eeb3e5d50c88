using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>An exception that the node does not expect.</summary>
public sealed class InternalErrorTests : ChannelTest
{
    [Fact]
    public async Task An_internal_error_closes_only_its_connection_and_only_the_log_has_the_details()
    {
        await using IConnection other = await Cluster.ConnectAsync();
        Cluster.Node.Pause = Task.FromException(new InvalidOperationException("a detail"));

        OperationInterruptedException closed = await Should.ThrowAsync<OperationInterruptedException>(DeclareAsync("a"));

        closed.ShutdownReason!.ReplyCode.ShouldBe((ushort)541);
        closed.ShutdownReason.ReplyText.ShouldEndWith("an internal error; see the log of the node");
        await Cluster.Logs.UntilLine("Error", "a detail");
        Cluster.Node.Pause = Task.CompletedTask;
        Channel = await other.CreateChannelAsync();
        await DeclareAsync("a");
    }
}
