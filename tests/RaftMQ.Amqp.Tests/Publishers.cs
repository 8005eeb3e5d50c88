using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Broker;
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
        Connection.CloseReason!.ReplyText.ShouldContain("(limits.maxMessages)");
    }

    [Fact]
    public async Task Declarations_publishes_and_acknowledgements_name_their_user_for_the_log()
    {
        await FillAsync("a", 1);
        await WhenReadyAsync("a", 1);
        await Channel.BasicAckAsync((await Channel.BasicGetAsync("a", autoAck: false))!.DeliveryTag, multiple: false);

        await TestCluster.EventuallyAsync(() => Cluster.Queues.Settles == 1);
        Cluster.Queues.Senders.Distinct().ShouldBe(["guest"]);
    }

    [Fact]
    public async Task A_publisher_without_confirms_is_logged_once_and_marked()
    {
        await FillAsync("a", 2);
        await WhenReadyAsync("a", 2);

        IListedClient client = Cluster.Clients.All.ShouldHaveSingleItem();
        client.PublishesWithoutConfirms.ShouldBeTrue();
        Cluster.Logs.Lines.ShouldHaveSingleItem().ShouldContain($"{client.Remote} (user guest) publishes without confirms");
    }

    [Fact]
    public async Task Confirms_transactions_and_direct_replies_cause_no_warning()
    {
        await DeclareAsync("a");
        IChannel confirming = await Connection.CreateChannelAsync(new CreateChannelOptions(true, false));
        IChannel transacting = await Connection.CreateChannelAsync();
        IChannel asking = await Connection.CreateChannelAsync();
        await transacting.TxSelectAsync();
        await asking.BasicConsumeAsync("amq.rabbitmq.reply-to", autoAck: true, new AsyncEventingBasicConsumer(asking));

        await Channel.BasicPublishAsync("", "amq.rabbitmq.reply-to.1.gone", "reply"u8.ToArray());
        foreach (IChannel channel in new[] { confirming, transacting, asking })
        {
            await channel.BasicPublishAsync("", "a", "one"u8.ToArray());
        }

        await transacting.TxCommitAsync();
        await WhenReadyAsync("a", 3);

        Cluster.Clients.All.ShouldHaveSingleItem().PublishesWithoutConfirms.ShouldBeFalse();
        Cluster.Logs.Lines.ShouldBeEmpty();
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
