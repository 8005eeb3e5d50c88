using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>Consumers of a stream. The body of a message is its offset.</summary>
public sealed class StreamConsumerTests : ChannelTest
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);
    private static readonly (string, object?) First = ("x-stream-offset", "first");
    private static readonly (string, object?) Named = ("x-stream-automatic-offset-tracking", true);
    private int _published;

    [Theory]
    [InlineData("first", 0)]
    [InlineData("last", 4)]
    [InlineData("next", 5)]
    [InlineData("1h", 0)]
    [InlineData(2, 2)]
    [InlineData(7, 7)]
    public async Task A_consumer_starts_at_its_offset_and_follows_the_stream(object start, int first)
    {
        await AppendAsync(5);

        await ConsumeAsync("s", "c", ("x-stream-offset", start));
        await AppendAsync(5);

        await WhenDeliveredAsync(10 - first);
        Delivered.ShouldBe(Enumerable.Range(first, 10 - first).Select(offset => $"c:{offset}"));
    }

    [Theory, Slow]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_replay_without_a_prefetch_has_all_offsets_and_needs_only_the_entry_of_its_subscription(bool autoAck)
    {
        await AppendAsync(5_000);
        Cluster.Node.Submitted.Clear();
        var consumer = new AsyncEventingBasicConsumer(Channel);
        consumer.ReceivedAsync += (_, message) =>
        {
            Delivered.Enqueue($"{message.BasicProperties.Headers!["x-stream-offset"]}");
            return Task.CompletedTask;
        };

        await Channel.BasicConsumeAsync("s", autoAck, "c", new[] { First }.ToDictionary(), consumer);
        await WhenDeliveredAsync(5_000);
        await Channel.BasicAckAsync(0, multiple: true);

        (await Channel.MessageCountAsync("s")).ShouldBe(5_000U);
        Delivered.ShouldBe(Enumerable.Range(0, 5_000).Select(offset => $"{offset}"));
        Cluster.Node.Submitted.ShouldBe([OperationKind.Subscribe]);
    }

    [Fact]
    public async Task A_committed_acknowledgement_frees_only_the_prefetch_of_its_own_consumer()
    {
        await AppendAsync(5);
        await Channel.BasicQosAsync(0, 1, global: false);
        await Channel.TxSelectAsync();
        await ConsumeAsync("s", "a", First);
        await WhenDeliveredAsync(1);
        await ConsumeAsync("s", "b", First);
        await WhenDeliveredAsync(2);

        await Channel.BasicAckAsync(1, multiple: false);
        await Channel.TxRollbackAsync();
        await Channel.BasicAckAsync(2, multiple: false);
        await Channel.TxCommitAsync();

        await WhenDeliveredAsync(3);
        Delivered.ShouldBe(["a:0", "b:0", "b:1"]);
    }

    [Theory]
    [InlineData(false, "c:7 c:2900")]
    [InlineData(true, "c:0 c:7 c:2900")]
    public async Task A_filter_is_exact_and_skipped_messages_use_no_prefetch(bool matchesUnfiltered, string expected)
    {
        await AppendAsync(3_000);
        await Channel.BasicQosAsync(0, 1, global: false);

        await ConsumeAsync(
            "s", "c", First, ("x-stream-filter", (object[])["v7", "v2900"]), ("x-stream-match-unfiltered", matchesUnfiltered));

        for (int tag = 1; tag <= expected.Split(' ').Length; tag++)
        {
            await WhenDeliveredAsync(tag);
            await Channel.BasicAckAsync((ulong)tag, multiple: false);
        }

        Delivered.ShouldBe(expected.Split(' '));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_named_reader_continues_at_the_first_message_that_it_has_not_finished(bool requeues)
    {
        await AppendAsync(5);
        await ConsumeAsync("s", "c", First, Named);
        await WhenDeliveredAsync(5);
        await Channel.BasicAckAsync(1, multiple: false);
        await Cluster.Clock.AdvanceUntilAsync(() => StoredOffset() == 1, Step);

        await Channel.BasicAckAsync(4, multiple: false);
        await Channel.BasicRejectAsync(2, requeue: false);
        await (requeues ? Channel.BasicRejectAsync(3, requeue: true) : ValueTask.CompletedTask);
        await Channel.CloseAsync();
        await OpenChannelAsync();
        await ConsumeAsync("s", "c", ("x-stream-offset", "next"), Named);

        await WhenDeliveredAsync(8);
        Delivered.Skip(5).ShouldBe(["c:2", "c:3", "c:4"]);
    }

    [Fact]
    public async Task A_late_acknowledgement_of_a_cancelled_reader_is_stored_although_the_first_attempt_fails()
    {
        await AppendAsync(5);
        await ConsumeAsync("s", "c", First, Named);
        await WhenDeliveredAsync(5);
        await Channel.BasicCancelAsync("c");
        await ConsumeAsync("s", "other");

        Cluster.Node.IsRefusing = true;
        await Channel.BasicAckAsync(5, multiple: true);
        await Cluster.Clock.AdvanceUntilAsync(() => Cluster.Node.Refused > 0, Step);
        Cluster.Node.IsRefusing = false;

        await Cluster.Clock.AdvanceUntilAsync(() => StoredOffset() == 5, Step);
    }

    [Fact]
    public async Task A_start_that_cannot_be_stored_is_refused_and_not_cut()
    {
        await AppendAsync(5);

        (await RefusalAsync(ConsumeAsync("s", "c", ("x-stream-offset", 6), Named))).ShouldMatch("^406 .*0 to 5");
    }

    [Fact]
    public async Task A_new_named_reader_has_stored_its_start_when_it_has_subscribed()
    {
        await AppendAsync(5);

        await ConsumeAsync("s", "c", Named);

        StoredOffset().ShouldBe(5);
    }

    [Fact]
    public async Task A_reader_continues_when_its_messages_leave_before_their_payloads_are_loaded()
    {
        await AppendAsync(5);
        await Channel.BasicQosAsync(0, 2, global: false);
        var purge = RaftMQ.Replica.Requests.QueueRequest.Of(new PurgeQueue(QueueName.Of("s")) { Below = 4 });

        // The first read finds the messages, and the second one loads them.
        int reads = 0;
        Cluster.Node.BeforeLoad = () =>
            ++reads == 2 ? Cluster.QueuesOf(1).SubmitAsync(purge, null, default).AsTask() : Task.CompletedTask;
        await ConsumeAsync("s", "c", First);

        await WhenDeliveredAsync(2);
        Delivered.ShouldBe(["c:3", "c:4"]);
    }

    [Fact]
    public async Task Many_slow_readers_of_one_connection_do_not_stop_another_connection_of_the_same_user()
    {
        await AppendAsync(1);
        var slow = new TaskCompletionSource();
        Cluster.Node.BeforeLoad = () => slow.Task;
        await using IConnection greedy = await Cluster.ConnectAsync();
        IChannel channel = await greedy.CreateChannelAsync();
        for (int i = 0; i < 30; i++)
        {
            await channel.BasicConsumeAsync("s", autoAck: false, new AsyncEventingBasicConsumer(channel));
        }

        Cluster.Node.BeforeLoad = () => Task.CompletedTask;
        await ConsumeAsync("s", "c", First);

        await WhenDeliveredAsync(1);
        slow.SetResult();
    }

    [Fact]
    public async Task The_consumer_of_a_deleted_stream_gets_nothing_from_a_new_stream()
    {
        await AppendAsync(0);
        await ConsumeAsync("s", "old");

        await Channel.QueueDeleteAsync("s");
        await AppendAsync(2);
        await ConsumeAsync("s", "new", First);

        await WhenDeliveredAsync(2);
        Delivered.ShouldBe(["new:0", "new:1"]);
    }

    [Theory]
    [InlineData("x-stream-offset", "yesterday", "use first, last, next")]
    [InlineData("x-stream-offset", 1.5, "use first, last, next")]
    [InlineData("x-stream-filter", new object[] { 7 }, "use a text")]
    public async Task A_wrong_argument_closes_the_channel_and_leaves_no_consumer(string name, object value, string advice)
    {
        await AppendAsync(0);

        (await RefusalAsync(ConsumeAsync("s", "", (name, value)))).ShouldMatch($"^406 .*'{name}'.*{advice}");

        (await Channel.ConsumerCountAsync("s")).ShouldBe(0U);
    }

    [Theory]
    [InlineData(7, false, "c:0 c:1 c:2", "x-stream-filter")]
    [InlineData(new object[] { "v2", 7 }, "yes", "c:2", "x-stream-match-unfiltered")]
    public async Task A_filter_argument_of_a_wrong_type_is_ignored_and_named(
        object filter, object matchesUnfiltered, string expected, string named)
    {
        await AppendAsync(3);

        await ConsumeAsync("s", "c", First, ("x-stream-filter", filter), ("x-stream-match-unfiltered", matchesUnfiltered));

        await WhenDeliveredAsync(expected.Split(' ').Length);
        Delivered.ShouldBe(expected.Split(' '));
        ReadOnlyMemory<byte> listed = Cluster.Clients.All[0].ConsumersOf(Channel.ChannelNumber, 0).Single().Arguments;
        Encoding.UTF8.GetString(listed.Span).ShouldMatch($"(?s)raftmq_no_effect.*{named} [(]use");
    }

    [Theory]
    [InlineData("s", "c", "yes", "use true or false")]
    [InlineData("s", "", true, "set a consumer tag")]
    [InlineData("classic", "c", true, "it needs a stream")]
    public async Task Offset_tracking_that_cannot_act_is_accepted_and_named(string queue, string tag, object value, string advice)
    {
        await AppendAsync(0);
        await DeclareAsync("classic");

        await ConsumeAsync(queue, tag, ("x-stream-automatic-offset-tracking", value));

        ReadOnlyMemory<byte> listed = Cluster.Clients.All[0].ConsumersOf(Channel.ChannelNumber, 0).Single().Arguments;
        System.Text.Encoding.UTF8.GetString(listed.Span).ShouldMatch($"(?s)raftmq_no_effect.*{advice}");
    }

    [Fact]
    public async Task A_reader_whose_offset_cannot_be_stored_is_refused_and_leaves_no_consumer()
    {
        await AppendAsync(0);
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Offsets, 0)));

        (await RefusalAsync(ConsumeAsync("s", "c", Named))).ShouldMatch("^406 .*offsets");

        (await Channel.ConsumerCountAsync("s")).ShouldBe(0U);
    }

    [Fact]
    public async Task A_get_is_refused_also_while_the_stream_is_empty()
    {
        await AppendAsync(0);

        (await RefusalAsync(Channel.BasicGetAsync("s", autoAck: true))).ShouldMatch("^405 .*use basic.consume");
    }

    [Fact]
    public async Task A_higher_global_prefetch_applies_to_a_running_consumer()
    {
        await AppendAsync(5);
        await Channel.BasicQosAsync(0, 1, global: true);
        await ConsumeAsync("s", "c", First);
        await WhenDeliveredAsync(1);

        await Channel.BasicQosAsync(0, 3, global: true);

        await WhenDeliveredAsync(3);
        Delivered.ShouldBe(["c:0", "c:1", "c:2"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_read_that_throws_closes_only_its_connection_with_an_internal_error(bool isOfStream)
    {
        await AppendAsync(1);
        await using IConnection connection = await Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        Cluster.Node.ReadsThrow = true;

        Task asked = isOfStream
            ? channel.BasicConsumeAsync("s", autoAck: true, new AsyncEventingBasicConsumer(channel))
            : channel.QueueDeclarePassiveAsync("s");
        await asked.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        await Eventually.TrueAsync(() => connection.CloseReason is not null, () => "the connection is still open");
        connection.CloseReason!.ReplyCode.ShouldBe((ushort)541);
        Cluster.Node.ReadsThrow = false;
        (await Channel.MessageCountAsync("s")).ShouldBe(1U);
    }

    private long StoredOffset() => Cluster.Node
        .ReadAsync(state => state.FindStream(QueueName.Of("s"))!.Value.StoredOffsets.Values.SingleOrDefault(-1), default)
        .AsTask().Result.Value;

    /// <summary>Publishes messages, and waits until they are stored. All but the first have a filter value.</summary>
    private async Task AppendAsync(int messages)
    {
        await DeclareAsync("s", ("x-queue-type", "stream"));
        for (int i = 0; i < messages; i++, _published++)
        {
            var headers = new Dictionary<string, object?> { ["x-stream-filter-value"] = $"v{_published}" };
            var properties = new BasicProperties { Headers = _published == 0 ? null : headers };
            await Channel.BasicPublishAsync("", "s", mandatory: false, properties, Encoding.UTF8.GetBytes($"{_published}"));
        }

        await Channel.QueueDeclarePassiveAsync("s");
    }
}
