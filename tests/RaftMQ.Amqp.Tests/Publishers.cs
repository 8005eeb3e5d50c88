using RabbitMQ.Client;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Tests;

/// <summary>A publisher learns that its message was refused.</summary>
public sealed class Publishers : ChannelTest
{
    [Fact]
    public async Task A_publisher_without_confirms_is_told_that_the_cluster_has_reached_its_limit()
    {
        var limit = new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessages, 1));
        await Cluster.Queues.SubmitAsync(QueueRequest.Of(limit), default);
        bool isBlocked = false;
        Connection.ConnectionBlockedAsync += (_, _) => Task.FromResult(isBlocked = true);

        await FillAsync("a", 2);

        await TestCluster.EventuallyAsync(() => isBlocked && Connection.CloseReason?.ReplyCode == 506);
    }

    [Fact]
    public async Task A_message_in_the_name_of_another_user_is_refused()
    {
        await Channel.BasicPublishAsync("", "a", mandatory: false, new BasicProperties { UserId = "admin" }, default);

        await TestCluster.EventuallyAsync(() => Channel.CloseReason is { ReplyCode: 406, ClassId: 60, MethodId: 40 });
    }

    [Fact]
    public async Task A_publisher_with_confirms_is_disconnected_after_its_virtual_host_was_deleted()
    {
        await Cluster.CreateHostAsync("test");
        await using IConnection connection = await Cluster.ConnectAsync(virtualHost: "test");
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, false));
        await Cluster.Queues.SubmitAsync(QueueRequest.Of(new DeleteVirtualHost(Utf8Text.Of("test"))), default);

        await channel.BasicPublishAsync("", "a", "one"u8.ToArray());

        await TestCluster.EventuallyAsync(() => connection.CloseReason?.ReplyCode == 320);
    }
}
