using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>A cluster without space for messages.</summary>
public sealed class FullDiskTests
{
    private const long DiskBudget = 8 * 1024 * 1024;

    private static readonly Storage.Wal.WalOptions SmallLog = new() { SegmentBytes = 1024 * 1024, MaxPayloadBytes = 512 * 1024 };

    [Fact]
    public async Task A_publisher_is_paused_until_the_disk_has_space_again()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        var blocked = new TaskCompletionSource<string>();
        var unblocked = new TaskCompletionSource();
        connection.ConnectionBlockedAsync += (_, notice) =>
        {
            blocked.TrySetResult(notice.Reason);
            return Task.CompletedTask;
        };
        connection.ConnectionUnblockedAsync += (_, _) =>
        {
            unblocked.TrySetResult();
            return Task.CompletedTask;
        };

        Task paused = await FillAsync(channel, blocked.Task, 50_000);

        (await blocked.Task.WaitAsync(TestCluster.Patience))
            .ShouldBe("low on disk; empty some queues, or lower the retention of streams");
        unblocked.Task.IsCompleted.ShouldBeFalse();
        await using IConnection other = await cluster.ConnectAsync();
        await (await other.CreateChannelAsync()).QueuePurgeAsync("orders");
        await paused.WaitAsync(TestCluster.Patience);
        await unblocked.Task.WaitAsync(TestCluster.Patience);
        await channel.BasicPublishAsync("", "orders", new byte[50_000]);
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_consumer_can_declare_bind_and_consume_while_the_disk_is_full()
    {
        await using TestCluster cluster = await StartAsync();
        foreach (int bytes in (int[])[50_000, 1_000, 1])
        {
            await FillAndLeaveAsync(cluster, bytes);
        }

        await using IConnection connection = await cluster.ConnectAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        await channel.QueueDeclareAsync("replies", durable: false, exclusive: true, autoDelete: false);
        await channel.ExchangeDeclareAsync("shop", "fanout");
        await channel.QueueBindAsync("orders", "shop", "");
        await channel.BasicQosAsync(0, 1, global: false);
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, _) => Task.FromResult(received.TrySetResult());
        await channel.BasicConsumeAsync("orders", autoAck: false, consumer);

        await received.Task.WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public async Task A_small_message_does_not_overtake_a_large_one_that_the_disk_has_refused()
    {
        await using TestCluster cluster = await StartAsync();
        await cluster.DoAsync(new DeclareQueue(QueueName.Of("a"), QueueSettings.Default));
        var chain = new PublishFence(0);
        async Task<RequestOutcome> PublishAsync(int bytes, PublishFence after) => (await cluster.QueuesOf(1).SubmitAsync(
            (ChangeRequest)QueueRequest.Of(new Publish(new MessageContent(default, "a"u8.ToArray(), new byte[bytes]))) with
            {
                Fence = after,
            },
            null, default)).Outcome;

        RequestOutcome outcome;
        do
        {
            outcome = await PublishAsync(400_000, chain);
        }
        while (outcome == RequestOutcome.Replied);

        (outcome, await PublishAsync(1, chain)).ShouldBe((RequestOutcome.DiskFull, RequestOutcome.Overloaded));
        (await PublishAsync(1, new PublishFence(0))).ShouldNotBe(RequestOutcome.Overloaded);
    }

    [Theory, Slow]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_worker_with_smaller_results_empties_a_full_disk(bool awaitsConfirms)
    {
        await using TestCluster cluster = await StartAsync();
        await FillAndLeaveAsync(cluster, 50_000);
        long jobs = Count(cluster, "orders");
        await using IConnection connection = await cluster.ConnectAsync();

        Func<long> finished = await WorkAsync(connection, awaitsConfirms, resultBytes: 1_000);

        await TestCluster.EventuallyAsync(() => Count(cluster, "orders") == 0 && Count(cluster, "results") == finished());
        finished().ShouldBeInRange(jobs, jobs + 1, "the paused order may have followed");
    }

    [Fact, Slow]
    public async Task A_worker_with_larger_results_waits_with_its_input_until_a_consumer_frees_the_disk()
    {
        await using TestCluster cluster = await StartAsync();
        await FillAndLeaveAsync(cluster, 50_000);
        long jobs = Count(cluster, "orders");
        await using IConnection connection = await cluster.ConnectAsync();
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        connection.ConnectionBlockedAsync += (_, _) => Task.FromResult(blocked.TrySetResult());

        Func<long> finished = await WorkAsync(connection, awaitsConfirms: false, resultBytes: 400_000);
        await blocked.Task.WaitAsync(TestCluster.Patience);

        // The inputs are counted first, so a job that ends meanwhile counts twice and not never.
        long inputs = Count(cluster, "orders");
        inputs.ShouldBeGreaterThan(0);
        (inputs + Count(cluster, "results")).ShouldBeGreaterThanOrEqualTo(jobs);
        await using IConnection other = await cluster.ConnectAsync();
        IChannel reader = await other.CreateChannelAsync();
        await reader.BasicConsumeAsync("orders", autoAck: true, new AsyncEventingBasicConsumer(reader));
        await TestCluster.EventuallyAsync(() => Count(cluster, "orders") == 0 && Count(cluster, "results") == finished());
        finished().ShouldBePositive();
    }

    private static Task<TestCluster> StartAsync() => TestCluster.StartAsync(
        1, options => options with
        {
            DiskBudgetBytes = DiskBudget,
            Wal = SmallLog,
            Replica = options.Replica with { SnapshotLogBytes = 1024 * 1024 },
        });

    private static long Count(TestCluster cluster, string queue)
    {
        QueueInfo found = cluster.Node.ReadAsync(state => state.FindQueue(QueueName.Of(queue))!, default).AsTask().Result.Value!;
        return found.Ready + found.Held;
    }

    /// <summary>Publishes a result for each order, and then acknowledges the order.</summary>
    /// <returns>The number of results so far.</returns>
    private static async Task<Func<long>> WorkAsync(IConnection connection, bool awaitsConfirms, int resultBytes)
    {
        long finished = 0;
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(awaitsConfirms, awaitsConfirms));
        await channel.QueueDeclareAsync("results", durable: true, exclusive: false, autoDelete: false);
        await channel.BasicQosAsync(0, 4, global: false);
        var worker = new AsyncEventingBasicConsumer(channel);
        worker.ReceivedAsync += async (_, order) =>
        {
            await channel.BasicPublishAsync("", "results", new byte[resultBytes]);
            Interlocked.Increment(ref finished);
            await channel.BasicAckAsync(order.DeliveryTag, multiple: false);
        };
        await channel.BasicConsumeAsync("orders", autoAck: false, worker);
        return () => Interlocked.Read(ref finished);
    }

    private static async Task FillAndLeaveAsync(TestCluster cluster, int bytes)
    {
        IConnection publisher = await cluster.ConnectAsync();
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        publisher.ConnectionBlockedAsync += (_, _) => Task.FromResult(blocked.TrySetResult());
        IChannel publishing = await publisher.CreateChannelAsync(new CreateChannelOptions(true, true));
        await publishing.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        await FillAsync(publishing, blocked.Task, bytes);
        await publisher.AbortAsync(TimeSpan.Zero);
    }

    /// <returns>The publish that is paused.</returns>
    private static async Task<Task> FillAsync(IChannel channel, Task blocked, int bytes)
    {
        Task publish;
        do
        {
            publish = channel.BasicPublishAsync("", "orders", new byte[bytes]).AsTask();
        }
        while (await Task.WhenAny(blocked, publish).WaitAsync(TestCluster.Patience) == publish);
        return publish;
    }
}
