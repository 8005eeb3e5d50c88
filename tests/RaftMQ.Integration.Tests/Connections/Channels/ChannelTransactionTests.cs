using System.Collections.Concurrent;
using RabbitMQ.Client;
using RaftMQ.Integration.Tests.Amqp;

namespace RaftMQ.Integration.Tests.Connections.Channels;

public sealed class ChannelTransactionTests : ChannelTest
{
    [Fact]
    public async Task Each_commit_returns_only_its_own_mandatory_messages_that_match_no_queue()
    {
        await DeclareAsync("a");
        ConcurrentQueue<string> returned = new();
        Channel.BasicReturnAsync += (_, message) =>
        {
            returned.Enqueue(message.RoutingKey);
            return Task.CompletedTask;
        };
        await Channel.TxSelectAsync();

        foreach (string missing in (string[])["first", "second"])
        {
            await Channel.BasicPublishAsync("", "optional", mandatory: false, new byte[1]);
            await Channel.BasicPublishAsync("", "a", mandatory: true, new byte[1]);
            await Channel.BasicPublishAsync("", missing, mandatory: true, new byte[1]);
            await Channel.TxCommitAsync();
        }

        await TestCluster.EventuallyAsync(() => returned.Contains("second"));
        returned.ShouldBe(["first", "second"]);
        await WhenReadyAsync("a", 2);
    }

    [Fact]
    public async Task A_commit_blames_no_other_exchange_for_a_deleted_one()
    {
        await Channel.ExchangeDeclareAsync("kept", "direct");
        await Channel.ExchangeDeclareAsync("gone", "direct");
        await Channel.TxSelectAsync();
        foreach (string exchange in (string[])["", "kept", "gone", "amq.direct"])
        {
            await Channel.BasicPublishAsync(exchange, "k", new byte[1]);
        }

        await Channel.ExchangeDeleteAsync("gone");

        (await RefusalAsync(Channel.TxCommitAsync())).ShouldBe("404 NOT_FOUND - no exchange 'gone' in vhost '/'");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_rollback_after_a_commit_does_not_bring_back_the_committed_acknowledgements(int publishes)
    {
        await FillAsync("a", 2);
        await ConsumeAsync("a", "c");
        await WhenDeliveredAsync(2);
        await Channel.TxSelectAsync();
        await FillAsync("b", publishes);
        await Channel.BasicAckAsync(1, multiple: false);
        await Channel.TxCommitAsync();

        await Channel.TxRollbackAsync();
        await Channel.BasicNackAsync(2, multiple: true, requeue: true);
        await Channel.TxCommitAsync();

        await WhenDeliveredAsync(3);
        Delivered.ShouldBe(["c:1", "c:2", "c:2"]);
    }

    [Fact]
    public async Task Each_commit_frees_the_prefetch_of_a_stream_consumer()
    {
        await DeclareAsync("s", ("x-queue-type", "stream"));
        for (int i = 0; i < 3; i++)
        {
            await Channel.BasicPublishAsync("", "s", "m"u8.ToArray());
        }

        await Channel.BasicQosAsync(0, 1, global: false);
        await Channel.TxSelectAsync();
        await ConsumeAsync("s", "c", ("x-stream-offset", "first"));
        for (int tag = 1; tag <= 2; tag++)
        {
            await WhenDeliveredAsync(tag);
            await FillAsync("b", tag - 1);
            await Channel.BasicAckAsync((ulong)tag, multiple: false);
            await Channel.TxCommitAsync();
        }

        await WhenDeliveredAsync(3);
    }

    [Fact]
    public async Task A_transaction_may_publish_10000_messages_and_no_more()
    {
        await Channel.TxSelectAsync();
        await CommitAsync(10_000);

        (await RefusalAsync(CommitAsync(10_001))).ShouldStartWith("406 ");

        async Task CommitAsync(int messages)
        {
            for (int i = 0; i < messages; i++)
            {
                await Channel.BasicPublishAsync("", "nowhere", new byte[1]);
            }

            await Channel.TxCommitAsync();
        }
    }
}
