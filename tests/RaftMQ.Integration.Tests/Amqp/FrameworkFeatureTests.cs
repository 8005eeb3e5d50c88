using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Broker.Cluster;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>What frameworks need beyond publish and consume.</summary>
public sealed class FrameworkFeatureTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_request_gets_a_direct_reply_without_a_queue()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3);
        await using IConnection asking = await cluster.ConnectAsync(1);
        await using IConnection responding = await cluster.ConnectAsync(2);
        await using IChannel question = await asking.CreateChannelAsync();
        await using IChannel response = await responding.CreateChannelAsync();
        await question.QueueDeclareAsync("questions", durable: true, exclusive: false, autoDelete: false);
        var server = new AsyncEventingBasicConsumer(response);
        server.ReceivedAsync += async (_, asked) => await response.BasicPublishAsync(
            "",
            asked.BasicProperties.ReplyTo!,
            mandatory: true,
            new BasicProperties { CorrelationId = asked.BasicProperties.CorrelationId },
            "42"u8.ToArray());
        await response.BasicConsumeAsync("questions", autoAck: true, server);
        var reply = new TaskCompletionSource<string>();
        var client = new AsyncEventingBasicConsumer(question);
        client.ReceivedAsync += (_, got) =>
        {
            reply.TrySetResult($"{got.BasicProperties.CorrelationId}: {Encoding.UTF8.GetString(got.Body.Span)}");
            return Task.CompletedTask;
        };
        await question.BasicConsumeAsync("amq.rabbitmq.reply-to", autoAck: true, client);

        var properties = new BasicProperties { ReplyTo = "amq.rabbitmq.reply-to", CorrelationId = "7" };
        await question.BasicPublishAsync("", "questions", mandatory: true, properties, "what?"u8.ToArray());

        (await reply.Task.WaitAsync(Patience)).ShouldBe("7: 42");
    }

    [Fact]
    public async Task A_dead_letter_says_where_it_died()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("dead", durable: true, exclusive: false, autoDelete: false);
        var deadLettering = new Dictionary<string, object?>
        {
            ["x-dead-letter-exchange"] = "",
            ["x-dead-letter-routing-key"] = "dead",
        };
        await channel.QueueDeclareAsync("work", durable: true, exclusive: false, autoDelete: false, deadLettering);
        await channel.BasicPublishAsync("", "work", "1"u8.ToArray());
        BasicGetResult got = await GetAsync(channel, "work");
        await channel.BasicRejectAsync(got.DeliveryTag, requeue: false);

        BasicGetResult dead = await GetAsync(channel, "dead");

        var deaths = (List<object>)dead.BasicProperties.Headers!["x-death"]!;
        var death = (Dictionary<string, object>)deaths.ShouldHaveSingleItem();
        Encoding.UTF8.GetString((byte[])death["queue"]).ShouldBe("work");
        Encoding.UTF8.GetString((byte[])death["reason"]).ShouldBe("rejected");
        death["count"].ShouldBe(1L);
        dead.RoutingKey.ShouldBe("dead");
    }

    [Fact]
    public async Task A_transaction_is_executed_whole_or_not_at_all()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("in", durable: true, exclusive: false, autoDelete: false);
        await channel.QueueDeclareAsync("out", durable: true, exclusive: false, autoDelete: false);
        await channel.BasicPublishAsync("", "in", "1"u8.ToArray());
        await channel.TxSelectAsync();
        BasicGetResult got = await GetAsync(channel, "in");

        await channel.BasicAckAsync(got.DeliveryTag, multiple: false);
        await channel.BasicPublishAsync("", "out", "2"u8.ToArray());
        await channel.TxRollbackAsync();
        (await channel.MessageCountAsync("out")).ShouldBe(0u);

        await channel.BasicAckAsync(got.DeliveryTag, multiple: false);
        await channel.BasicPublishAsync("", "out", "2"u8.ToArray());
        await channel.TxCommitAsync();
        await channel.CloseAsync();
        await using IChannel next = await connection.CreateChannelAsync();
        (await next.MessageCountAsync("in"), await next.MessageCountAsync("out")).ShouldBe((0u, 1u));

        await next.ExchangeDeclareAsync("gone", "fanout");
        await next.TxSelectAsync();
        await next.BasicAckAsync((await GetAsync(next, "out")).DeliveryTag, multiple: false);
        await next.BasicPublishAsync("", "in", "3"u8.ToArray());
        await next.BasicPublishAsync("gone", "", "4"u8.ToArray());
        await next.ExchangeDeleteAsync("gone");
        await Should.ThrowAsync<RabbitMQ.Client.Exceptions.OperationInterruptedException>(() => next.TxCommitAsync());
        await using IChannel last = await connection.CreateChannelAsync();
        (await GetAsync(last, "out")).Redelivered.ShouldBeTrue();
        (await last.MessageCountAsync("in")).ShouldBe(0u);
    }

    [Fact]
    public async Task An_exclusive_queue_is_deleted_with_its_connection_and_others_cannot_use_it()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection other = await cluster.ConnectAsync();
        await using (IConnection owner = await cluster.ConnectAsync())
        {
            IChannel channel = await owner.CreateChannelAsync();
            await channel.QueueDeclareAsync("own", durable: false, exclusive: true, autoDelete: false);
            await using IChannel foreign = await other.CreateChannelAsync();
            var refused = await Should.ThrowAsync<RabbitMQ.Client.Exceptions.OperationInterruptedException>(
                () => foreign.BasicConsumeAsync("own", autoAck: true, new AsyncEventingBasicConsumer(foreign)));
            refused.ShutdownReason!.ReplyCode.ShouldBe((ushort)405);
            await owner.CloseAsync();
        }

        await using IChannel later = await other.CreateChannelAsync();
        await later.QueueDeclareAsync("own", durable: true, exclusive: false, autoDelete: false);
    }

    [Theory]
    [InlineData(300_000, -300_000L)]
    [InlineData("300000", -300_000L)]
    [InlineData(300_000.7, -300_000L)]
    public async Task A_delayed_message_comes_later_with_a_negative_delay(object delay, object negated)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("later", durable: true, exclusive: false, autoDelete: false);
        var properties = new BasicProperties { Headers = new Dictionary<string, object?> { ["x-delay"] = delay } };
        await channel.ExchangeDeclareAsync(
            "delays", "x-delayed-message", arguments: new Dictionary<string, object?> { ["x-delayed-type"] = "fanout" });
        await channel.QueueBindAsync("later", "delays", "");

        await channel.BasicPublishAsync("delays", "", mandatory: false, properties, "1"u8.ToArray());

        (await channel.BasicGetAsync("later", autoAck: true)).ShouldBeNull();
        await cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMinutes(5));
        (await GetAsync(channel, "later")).BasicProperties.Headers!["x-delay"].ShouldBe(negated);
    }

    [Fact]
    public async Task An_operator_sees_and_closes_connections()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        var closed = new TaskCompletionSource<ShutdownEventArgs>();
        connection.ConnectionShutdownAsync += (_, reason) =>
        {
            closed.TrySetResult(reason);
            return Task.CompletedTask;
        };

        IListedClient client = cluster.Clients.All.ShouldHaveSingleItem();
        client.ChannelNumbers().ShouldBe([1]);
        client.VirtualHost.Name.ToString().ShouldBe("/");
        client.Close("maintenance");

        (await closed.Task.WaitAsync(Patience)).ReplyText.ShouldEndWith("maintenance");
        await TestCluster.EventuallyAsync(() => cluster.Clients.All.Count == 0);
    }

    [Fact]
    public async Task An_operator_closes_one_channel_and_its_messages_return()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel stuck = await connection.CreateChannelAsync();
        await using IChannel other = await connection.CreateChannelAsync();
        await stuck.QueueDeclareAsync("jobs", durable: true, exclusive: false, autoDelete: false);
        await stuck.BasicPublishAsync("", "jobs", "m"u8.ToArray());
        await stuck.BasicConsumeAsync("jobs", autoAck: false, new AsyncEventingBasicConsumer(stuck));
        (await other.MessageCountAsync("jobs")).ShouldBe(0u);
        IListedClient client = cluster.Clients.All.ShouldHaveSingleItem();

        client.CloseChannel(3, "none").ShouldBeFalse();
        client.CloseChannel(1, "stuck").ShouldBeTrue();

        await TestCluster.EventuallyAsync(() => stuck.CloseReason is not null && client.ChannelNumbers() is [2]);
        stuck.CloseReason!.ReplyText.ShouldBe("PRECONDITION_FAILED - stuck");
        QueueDeclareOk queue = await other.QueueDeclarePassiveAsync("jobs");
        (queue.MessageCount, queue.ConsumerCount).ShouldBe((1u, 0u));
    }

    [Fact]
    public async Task A_connection_works_in_its_virtual_host_which_must_exist()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        Exception refused = await Should.ThrowAsync<BrokerUnreachableException>(() => cluster.ConnectAsync(virtualHost: "test"));
        refused.InnerException.ShouldBeOfType<OperationInterruptedException>()
            .ShutdownReason!.ReplyText.ShouldBe("NOT_ALLOWED - vhost test not found");

        await cluster.CreateHostAsync("test");
        await using IConnection there = await cluster.ConnectAsync(virtualHost: "test");
        await using IConnection here = await cluster.ConnectAsync();
        await using IChannel channel = await there.CreateChannelAsync();
        await using IChannel other = await here.CreateChannelAsync();
        await channel.QueueDeclareAsync("jobs", durable: true, exclusive: false, autoDelete: false);
        await other.QueueDeclareAsync("jobs", durable: true, exclusive: false, autoDelete: false);
        await channel.BasicPublishAsync("", "jobs", "1"u8.ToArray());

        await GetAsync(channel, "jobs");
        (await other.BasicGetAsync("jobs", autoAck: true)).ShouldBeNull();
    }

    [Fact, Slow]
    public async Task A_message_may_have_16_MiB_and_not_a_byte_more()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(configure: options => options with
        {
            Wal = new WalOptions { SpareSegments = 1 },
            Replica = options.Replica with { Limits = new EngineLimits { MaxMessageBytes = MessageContent.MaxBodyBytes } },
        });
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("films", durable: true, exclusive: false, autoDelete: false);
        byte[] film = new byte[MessageContent.MaxBodyBytes];
        new Random(1).NextBytes(film);

        await channel.BasicPublishAsync("", "films", film);

        (await GetAsync(channel, "films")).Body.Span.SequenceEqual(film).ShouldBeTrue();
        await Should.ThrowAsync<Exception>(async () => await channel.BasicPublishAsync("", "films", new byte[film.Length + 1]));
        channel.CloseReason!.ReplyText.ShouldMatch("^PRECONDITION_FAILED.*16777217.*16777216.*limits.maxMessageBytes");
        connection.IsOpen.ShouldBeTrue();
    }

    [Fact]
    public async Task A_transaction_may_publish_a_sixteenth_of_the_memory_limit()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(configure: options => options with
        {
            Replica = options.Replica with
            {
                MemoryBudgetBytes = 3_200_000,
                Limits = new EngineLimits { MaxMessageBytes = 100_000 },
            },
        });
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("scans", durable: true, exclusive: false, autoDelete: false);
        await channel.TxSelectAsync();
        async Task CommitAsync(int messages)
        {
            for (int i = 0; i < messages; i++)
            {
                await channel.BasicPublishAsync("", "scans", new byte[90_000]);
            }

            await channel.TxCommitAsync();
        }

        // The limit is for each transaction, not for the channel.
        await CommitAsync(2);
        await CommitAsync(2);
        await Should.ThrowAsync<Exception>(() => CommitAsync(3));

        channel.CloseReason!.ReplyText.ShouldBe(
            "PRECONDITION_FAILED - the transaction is too large; nothing was done: its messages may have at most 200000 bytes; "
            + "commit earlier");
    }

    private static async Task<BasicGetResult> GetAsync(IChannel channel, string queue)
    {
        BasicGetResult? got = null;
        await TestCluster.EventuallyAsync(() => (got = channel.BasicGetAsync(queue, autoAck: false).Result) is not null);
        return got!;
    }
}
