using RabbitMQ.Client;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>
/// A worker publishes its result, and then acknowledges its input. On a full broker, the input or the result always exists, and
/// the worker goes on unless it would fill the broker further.
/// </summary>
public sealed class WorkerOfFullBrokerTests : ChannelTest
{
    private const int Jobs = 20;

    [Theory]
    [InlineData(Resource.Messages, false, 1)]
    [InlineData(Resource.Messages, true, 1)]
    [InlineData(Resource.Messages, false, Jobs)]
    [InlineData(Resource.Bytes, false, 1)]
    [InlineData(Resource.Bytes, true, Jobs)]
    public async Task Results_that_only_replace_their_inputs_pass_far_above_a_limit(Resource unit, bool twoChannels, int batch)
    {
        IChannel results = await HoldJobsAsync(twoChannels);
        await LimitHostAsync(unit, 2);

        for (ulong tag = 1; tag <= Jobs; tag++)
        {
            await results.BasicPublishAsync("", "out", new byte[50]);
            if (tag % (ulong)batch == 0)
            {
                await Channel.BasicAckAsync(tag, multiple: true);
            }
        }

        await WhenStoredAsync(inputs: 0, results: Jobs);
        await TestCluster.EventuallyAsync(() => !Cluster.Clients.All.Single().IsBlocked && Cluster.PausedBytes == 0);
    }

    [Theory]
    [InlineData(Resource.Messages, false)]
    [InlineData(Resource.Messages, true)]
    [InlineData(Resource.Bytes, true)]
    public async Task A_worker_with_larger_results_waits_with_its_inputs_and_is_blocked(Resource unit, bool twoChannels)
    {
        IChannel results = await HoldJobsAsync(twoChannels);
        await LimitHostAsync(unit, 2);

        await results.BasicPublishAsync("", "out", new byte[90]);
        await results.BasicPublishAsync("", "out", new byte[90]);
        await Channel.BasicAckAsync(1, multiple: false);
        await WhenBlockedAsync();

        (await CountAsync("in"), await CountAsync("out")).ShouldBe((Jobs, 0));
        await LimitHostAsync(unit, 1_000_000);
        await WhenStoredAsync(inputs: Jobs - 1, results: 2);
    }

    [Fact]
    public async Task A_worker_that_waits_for_each_confirm_gets_the_headroom_and_a_plain_publisher_does_not()
    {
        await HoldJobsAsync(twoChannels: false);
        await LimitHostAsync(Resource.Messages, Jobs);
        await using IConnection other = await Cluster.ConnectAsync();
        await (await other.CreateChannelAsync()).BasicPublishAsync("", "in", new byte[1]);
        await TestCluster.EventuallyAsync(() => Cluster.Clients.All.Any(client => client.IsBlocked));
        IChannel confirmed = await Connection.CreateChannelAsync(new CreateChannelOptions(true, true));

        for (ulong tag = 1; tag <= Jobs; tag++)
        {
            await confirmed.BasicPublishAsync("", "out", new byte[500]).AsTask().WaitAsync(TestCluster.Patience);
            await Channel.BasicAckAsync(tag, multiple: false);
        }

        await WhenStoredAsync(inputs: 0, results: Jobs);
        await LimitHostAsync(Resource.Messages, 1_000);
    }

    [Fact]
    public async Task A_producer_on_the_connection_of_a_worker_takes_no_more_than_the_headroom()
    {
        IChannel producer = await HoldJobsAsync(twoChannels: true);
        await LimitHostAsync(Resource.Messages, 100);

        for (int i = 0; i < 300; i++)
        {
            await producer.BasicPublishAsync("", "out", new byte[1]);
        }

        await Channel.BasicAckAsync(Jobs, multiple: true);
        await WhenStoredAsync(inputs: Jobs, results: 105 - Jobs);
        await WhenBlockedAsync();

        // Another connection has no paused publish, so it settles.
        await using IConnection other = await Cluster.ConnectAsync();
        IChannel reader = await other.CreateChannelAsync();
        for (int read = 0; read < 300;)
        {
            if (await reader.BasicGetAsync("out", autoAck: false) is { } message)
            {
                await reader.BasicAckAsync(message.DeliveryTag, multiple: false);
                read++;
            }
        }

        await WhenStoredAsync(inputs: 0, results: 0);
    }

    [Fact]
    public async Task A_producer_that_holds_one_delivery_leaves_the_headroom_to_workers()
    {
        await FillJobsAsync();
        await using IConnection other = await Cluster.ConnectAsync();
        IChannel producer = await other.CreateChannelAsync();
        await producer.BasicGetAsync("in", autoAck: false);
        await LimitHostAsync(Resource.Messages, 200);
        for (int i = 0; i < 300; i++)
        {
            await producer.BasicPublishAsync("", "out", new byte[1]);
        }

        await WhenStoredAsync(inputs: Jobs, results: 204 - Jobs);
        await WhenBlockedAsync();
        IChannel worker = await Connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        for (int i = 1; i < Jobs; i++)
        {
            ulong job = (await worker.BasicGetAsync("in", autoAck: false))!.DeliveryTag;
            await worker.BasicPublishAsync("", "out", new byte[500]).AsTask().WaitAsync(TestCluster.Patience);
            await worker.BasicAckAsync(job, multiple: false);
        }

        await WhenStoredAsync(inputs: 1, results: 203);
        await LimitHostAsync(Resource.Messages, 1_000);
    }

    [Fact]
    public async Task Commits_without_an_ack_get_four_places_of_the_headroom_for_each_delivery()
    {
        await FillJobsAsync();
        ulong job = (await Channel.BasicGetAsync("in", autoAck: false))!.DeliveryTag;
        IChannel results = await Connection.CreateChannelAsync();
        await results.TxSelectAsync();

        // The commits before the broker is full cost no place.
        await LimitHostAsync(Resource.Messages, 200);
        await CommitResultsAsync(200 - Jobs);
        await CommitResultsAsync(4).WaitAsync(TestCluster.Patience);
        await Channel.BasicAckAsync(job, multiple: false);
        await Channel.BasicGetAsync("in", autoAck: false);
        Task committed = CommitResultsAsync(5);

        await WhenStoredAsync(inputs: Jobs - 1, results: 208 - Jobs);
        await WhenBlockedAsync();
        (committed.IsCompleted, await CountAsync("out")).ShouldBe((false, 208 - Jobs));
        await LimitHostAsync(Resource.Messages, 1_000);
        await committed;

        async Task CommitResultsAsync(int count)
        {
            for (int i = 0; i < count; i++)
            {
                await results.BasicPublishAsync("", "out", new byte[1]);
                await results.TxCommitAsync();
            }
        }
    }

    [Fact]
    public async Task A_worker_gets_the_headroom_again_after_its_channel_has_closed_without_an_ack()
    {
        await FillJobsAsync();
        await FillOutputAsync();
        for (int attempt = 0; attempt < 2; attempt++)
        {
            await using IChannel worker = await Connection.CreateChannelAsync(new CreateChannelOptions(true, true));
            await worker.BasicGetAsync("in", autoAck: false);
            for (int i = 0; i < 4; i++)
            {
                await worker.BasicPublishAsync("", "out", new byte[1]).AsTask().WaitAsync(TestCluster.Patience);
            }

            await worker.CloseAsync();
        }

        await WhenStoredAsync(inputs: Jobs, results: 208 - Jobs);
    }

    [Fact]
    public async Task An_uncommitted_input_gives_its_result_the_headroom()
    {
        await PublishBeforeCommitAsync(results: 1);

        await Channel.TxCommitAsync().WaitAsync(TestCluster.Patience);

        await WhenStoredAsync(inputs: Jobs - 1, results: 1);
    }

    [Fact]
    public async Task A_commit_waits_for_the_paused_results_of_another_channel()
    {
        await PublishBeforeCommitAsync(results: 3);

        Task committed = Channel.TxCommitAsync();

        await WhenStoredAsync(inputs: Jobs, results: 1);
        await WhenBlockedAsync();
        (committed.IsCompleted, await CountAsync("in")).ShouldBe((false, Jobs));
        await LimitHostAsync(Resource.Messages, 1_000);
        await WhenStoredAsync(inputs: Jobs - 1, results: 3);
        await committed;
    }

    [Theory]
    [InlineData("the exchange is deleted", 0)]
    [InlineData("an operator closes the connection", 2)]
    public async Task The_input_returns_if_its_result_is_not_stored_in_time(string end, int results)
    {
        await HoldJobsAsync(twoChannels: false);
        await Channel.ExchangeDeclareAsync("results", "fanout");
        await Channel.QueueBindAsync("out", "results", "");
        await LimitHostAsync(Resource.Messages, 2);
        await Channel.BasicPublishAsync("results", "", new byte[1]);
        await Channel.BasicPublishAsync("results", "", new byte[1]);
        await Channel.BasicAckAsync(1, multiple: false);
        await WhenBlockedAsync();

        if (results == 0)
        {
            await Cluster.DoAsync(new DeleteExchange(0, Utf8Text.Of("results")));
        }
        else
        {
            Cluster.Clients.All.Single().Close(end);
            await TestCluster.EventuallyAsync(() => Cluster.Clients.Count == 0);
        }

        await LimitHostAsync(Resource.Messages, 1_000);
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes == 0 && Find("in").Ready == Jobs);
        (await CountAsync("out")).ShouldBe(results);
    }

    [Fact]
    public async Task An_acknowledgement_waits_for_a_publish_that_waits_behind_a_method_of_another_channel()
    {
        await FillJobsAsync();
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(2, AmqpMethod.ChannelOpen, "");
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "in", (byte)0);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicGetOk);
        await LimitHostAsync(Resource.Messages, 2);

        frames = new FrameWriter();
        frames.Add(2, AmqpMethod.QueueDeclare, (ushort)0, "new", (byte)2, 0u);
        AddResult(frames, channel: 2);
        AddResult(frames, channel: 2);
        frames.Add(1, AmqpMethod.BasicAck, 1ul, (byte)0);
        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(() => Cluster.Clients.All.Any(each => each.IsBlocked));

        (await CountAsync("in"), await CountAsync("out")).ShouldBe((Jobs, 0));
        await LimitHostAsync(Resource.Messages, 1_000);
        await WhenStoredAsync(inputs: Jobs - 1, results: 2);
    }

    [Fact]
    public async Task A_channel_that_ends_with_its_connection_gets_no_close_ok_before_its_confirms()
    {
        await DeclareAsync("out");
        await LimitHostAsync(Resource.Messages, 0);
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        AddResult(frames, channel: 1);
        frames.Add(1, AmqpMethod.ChannelClose, (ushort)200, "", (ushort)0, (ushort)0);
        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(() => Cluster.Clients.All.Any(each => each.IsBlocked));

        Cluster.Clients.All.Single(each => each.IsBlocked).Close("by an operator");
        (AmqpMethod first, _) = await client.ReadAsync(AmqpMethod.ChannelCloseOk, AmqpMethod.ConnectionClose);
        first.ShouldBe(AmqpMethod.ConnectionClose);
        frames = new FrameWriter();
        frames.Add(0, AmqpMethod.ConnectionCloseOk);
        await client.SendAsync(frames.Written);

        await Should.ThrowAsync<Exception>(() => client.ReadAsync(AmqpMethod.ChannelCloseOk));
        await LimitHostAsync(Resource.Messages, 1);
    }

    private static void AddResult(FrameWriter frames, ushort channel)
    {
        frames.Add(channel, AmqpMethod.BasicPublish, (ushort)0, "", "out", (byte)0);
        frames.Content(channel, [0, 0], new byte[10], maxFrameBytes: 4_096);
    }

    private async Task FillJobsAsync()
    {
        await DeclareAsync("in");
        await DeclareAsync("out");
        for (int i = 0; i < Jobs; i++)
        {
            await Channel.BasicPublishAsync("", "in", new byte[100]);
        }

        await WhenReadyAsync("in", Jobs);
    }

    /// <summary>Fills the virtual host up to a limit of 200 messages. The headroom then has ten places.</summary>
    private async Task FillOutputAsync()
    {
        await LimitHostAsync(Resource.Messages, 200);
        for (int i = Jobs; i < 200; i++)
        {
            await Channel.BasicPublishAsync("", "out", new byte[1]);
        }

        await WhenStoredAsync(inputs: Jobs, results: 200 - Jobs);
    }

    /// <returns>The channel for the results.</returns>
    private async Task<IChannel> HoldJobsAsync(bool twoChannels)
    {
        await FillJobsAsync();
        await ConsumeAsync("in", "in");
        await WhenDeliveredAsync(Jobs);
        return twoChannels ? await Connection.CreateChannelAsync() : Channel;
    }

    /// <summary>Acks a job in a transaction, and publishes on another channel. The headroom has space for one result.</summary>
    private async Task PublishBeforeCommitAsync(int results)
    {
        await FillJobsAsync();
        IChannel other = await Connection.CreateChannelAsync();
        await Channel.TxSelectAsync();
        await Channel.BasicAckAsync((await Channel.BasicGetAsync("in", autoAck: false))!.DeliveryTag, multiple: false);
        await LimitHostAsync(Resource.Messages, Jobs);
        for (int i = 0; i < results; i++)
        {
            await other.BasicPublishAsync("", "out", new byte[1]);
        }
    }

    private async Task LimitHostAsync(Resource unit, long limit) =>
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(unit, limit)));

    /// <summary>A later reply of the node shows that it has also read the acknowledgements.</summary>
    private async Task WhenBlockedAsync()
    {
        await TestCluster.EventuallyAsync(() => Cluster.Clients.All.Any(client => client.IsBlocked));
        await (await Connection.CreateChannelAsync()).QueueDeclareAsync("probe", true, false, false);
    }

    private QueueInfo Find(string queue) =>
        Cluster.Node.ReadAsync(state => state.FindQueue(QueueName.Of(queue))!, default).AsTask().Result.Value!;

    private async Task<long> CountAsync(string queue)
    {
        QueueInfo found = (await Cluster.Node.ReadAsync(state => state.FindQueue(QueueName.Of(queue))!, default)).Value!;
        return found.Ready + found.Held;
    }

    private Task WhenStoredAsync(int inputs, int results) => TestCluster.EventuallyAsync(
        () => (Find("in").Ready + Find("in").Held, Find("out").Ready + Find("out").Held) == (inputs, results));
}
