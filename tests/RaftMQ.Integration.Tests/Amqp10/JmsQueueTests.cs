using RaftMQ.Broker;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>The frames with which Qpid JMS creates and browses queues, and asks for topics.</summary>
public sealed class JmsQueueTests : Amqp10Test
{
    private static (string, object?) Browse =>
        ("source", new Composite("source", ("address", "q"), ("distribution-mode", "copy")));

    [Theory]
    [InlineData(0, "accepted")]
    [InlineData(2, "released")]
    public async Task A_link_without_a_target_creates_a_missing_queue_but_no_temporary_queue(sbyte destination, string outcome)
    {
        RawLink link = await Session.SenderAsync(null);

        foreach (string queue in new[] { "first", "second" })
        {
            Composite state = await link.PublishAsync(RawMessage.Of(
                RawMessage.AnnotationsSection(("x-opt-jms-dest", destination)), new Composite("properties", ("to", queue)),
                RawMessage.Data("m")));
            state.Name.ShouldBe(outcome);
        }
    }

    [Fact]
    public async Task A_link_without_a_target_alternates_between_queues_without_a_read()
    {
        Cluster.Clock.Freeze();
        RawLink link = await Session.SenderAsync(null);
        await link.PublishAsync(ToJmsQueue("first"));
        await link.PublishAsync(ToJmsQueue("second"));
        var reads = new TaskCompletionSource<bool>();
        Cluster.Node.ReadyToRead = reads.Task;
        Cluster.Node.ServesLocalReads = reads.Task;

        foreach (string queue in new[] { "first", "second", "first" })
        {
            (await link.PublishAsync(ToJmsQueue(queue))).Name.ShouldBe("accepted");
        }

        reads.SetResult(true);
        await WhenCountsAsync(ready: 3, unacked: 0, "first");
    }

    /// <summary>No outcome tells a transaction that its queue is missing, so all later messages would be dropped.</summary>
    [Fact]
    public async Task A_link_without_a_target_creates_a_deleted_queue_again()
    {
        RawLink link = await Session.SenderAsync(null);
        await link.PublishAsync(ToJmsQueue("orders"));
        await Channel.QueueDeleteAsync("orders", ifUnused: false, ifEmpty: false);
        Cluster.Clock.Advance(TimeSpan.FromSeconds(1));
        RawTransaction transaction = await RawTransaction.DeclareAsync(Session);

        await link.PublishAsync(ToJmsQueue("orders"), ("state", transaction.State()));
        await transaction.CommitAsync();

        await WhenCountsAsync(ready: 1, unacked: 0, "orders");
    }

    [Fact]
    public async Task A_message_of_JMS_needs_no_body()
    {
        RawLink link = await Session.SenderAsync(Queue);

        await link.PublishAsync(RawMessage.Of(
            RawMessage.AnnotationsSection(("x-opt-jms-msg-type", (sbyte)0)), new Composite("properties", ("subject", "s"))));

        RawMessage received = (await (await Session.ReceiverAsync(Queue, credit: 1)).ReceiveAsync()).Message;
        (received.Properties.Text("subject"), received.Text).ShouldBe(("s", ""));
    }

    [Theory]
    [InlineData("source", "queue")]
    [InlineData("target", "queue")]
    [InlineData("target", "other")]
    public async Task A_bare_name_creates_a_durable_queue_that_limits_failures_and_orders_groups(
        string terminus, string capability)
    {
        RawLink link = await AttachAsync(Session, terminus, "orders", capability);

        link.Attached.Text($"{terminus}.address").ShouldBe("orders");
        await Client.CloseAsync();
        QueueInfo queue = (await Cluster.QueuesOf(1).ReadAsync(state => state.FindQueue(QueueName.Of("orders")), default)).Value!;
        queue.Settings.MaxFailures.ShouldBeGreaterThan(0);
        queue.Settings.MaxPerGroup.ShouldBe(1);
        await DeclareAsync("orders");
    }

    [Fact]
    public async Task A_bare_name_is_not_decoded()
    {
        await (await Session.SenderAsync("%71")).PublishAsync("m");

        await WhenCountsAsync(ready: 1, unacked: 0, "%71");
    }

    [Fact]
    public async Task A_temporary_queue_that_has_ended_is_not_created_again() =>
        (await ConditionAsync(AttachAsync(Session, "target", "replies", "temporary-queue"))).ShouldBe("amqp:not-found");

    [Fact]
    public async Task An_existing_queue_keeps_its_settings_and_only_a_missing_one_needs_the_permission_to_configure()
    {
        await DeclareAsync("orders", ("x-queue-type", "quorum"), ("x-max-length", 5));
        RawSession session = await BeginAsUserAsync("", ".*", ".*");

        (await AttachAsync(session, "target", "orders", "queue")).Attached["target"].ShouldNotBeNull();
        (await ConditionAsync(AttachAsync(session, "target", "new", "queue"))).ShouldBe("amqp:unauthorized-access");
        (await ConditionAsync(AttachAsync(Session, "target", "/queues/new", "queue"))).ShouldBe("amqp:not-found");
    }

    [Theory]
    [InlineData("source")]
    [InlineData("target")]
    public async Task A_topic_is_refused_even_if_a_queue_has_its_name(string terminus) =>
        (await RefusalAsync(AttachAsync(Session, terminus, "q", "topic"))).Text("description")!.ShouldContain("/exchanges/");

    [Theory]
    [InlineData(0, "accepted")]
    [InlineData(1, "rejected")]
    [InlineData(2, "accepted")]
    [InlineData(3, "rejected")]
    public async Task A_message_for_a_topic_is_rejected(sbyte destination, string outcome)
    {
        RawLink link = await Session.SenderAsync(null);

        Composite state = await link.PublishAsync(RawMessage.Of(
            RawMessage.AnnotationsSection(("x-opt-jms-dest", destination)), new Composite("properties", ("to", "q")),
            RawMessage.Data("m")));

        state.Name.ShouldBe(outcome);
    }

    [Fact]
    public async Task A_delivery_delay_is_offered_to_a_link_that_wishes_it()
    {
        RawLink link = await Session.SenderAsync(Queue, ("desired-capabilities", "DELAYED_DELIVERY"));

        link.Attached.Text("offered-capabilities")!.ShouldContain("DELAYED_DELIVERY");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_browser_sees_each_message_once_within_its_credit_and_changes_nothing(int settleMode)
    {
        await FillAsync(1_200);
        RawLink link = await Session.ReceiverAsync(null, 2, Browse, ("snd-settle-mode", settleMode));

        RawDelivery[] first = await link.ReceiveAsync(2);
        await Session.SettleAsync(first[0].Id, Accepted, ("last", first[1].Id));
        await QuietAsync(link);
        string[] rest = await DrainAsync(link, 5_000);
        await link.DetachAsync();

        link.Attached.Text("source.distribution-mode").ShouldBe("copy");
        first.Select(delivery => delivery.Text).Concat(rest).ShouldBe(Numbers(1, 1_200));
        await WhenCountsAsync(ready: 1_200, unacked: 0);
        (await (await Session.ReceiverAsync(Queue, 1)).ReceiveAsync()).Message.Header.Is("first-acquirer").ShouldBeTrue();
    }

    [Fact]
    public async Task A_browser_goes_on_after_its_last_message_although_a_consumer_has_taken_that_message()
    {
        await FillAsync(250);
        RawLink browser = await Session.AttachReceiverAsync(null, Browse);
        await DrainAsync(browser, 2);

        await (await Session.ReceiverAsync(Queue, 150, ("snd-settle-mode", 1))).ReceiveAsync(150);
        await WhenCountsAsync(ready: 100, unacked: 0);

        // The browser has read a page of 100 messages already.
        (await DrainAsync(browser, 1_000)).ShouldBe([.. Numbers(3, 100), .. Numbers(151, 250)]);
        (await DrainAsync(browser, 10)).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_read_that_fails_after_its_browser_has_detached_does_not_close_the_connection()
    {
        MessageBroker broker = Cluster.BrokerOf(1);
        RawLink browser = await Session.AttachReceiverAsync(null, Browse);
        await Channel.QueueDeleteAsync("q", ifUnused: false, ifEmpty: false);
        var turn = new TaskCompletionSource<bool>();
        Task scan = broker.Reads.RunInTurnAsync("other", _ => true, _ => new ValueTask<bool>(turn.Task), null, default);
        await browser.FlowAsync(1);
        await TestCluster.EventuallyAsync(() => broker.Reads.WaitingOf("guest") > 0);
        (await browser.DetachAsync())["error"].ShouldBeNull();

        turn.SetResult(true);
        await scan;

        // The reads of a connection's browsers run one after the other.
        await DeclareAsync("other");
        await FillAsync(1, "other");
        var other = new Composite("source", ("address", "/queues/other"), ("distribution-mode", "copy"));
        (await DrainAsync(await Session.AttachReceiverAsync(null, ("source", other)), 2)).ShouldBe(["1"]);
    }

    private static RawMessage ToJmsQueue(string queue) => RawMessage.Of(
        RawMessage.AnnotationsSection(("x-opt-jms-dest", (sbyte)0)), new Composite("properties", ("to", queue)),
        RawMessage.Data("m"));

    private static Task<RawLink> AttachAsync(RawSession session, string terminus, string address, string capability)
    {
        (string, object?) field = (terminus, new Composite(terminus, ("address", address), ("capabilities", capability)));
        return terminus == "source" ? session.AttachReceiverAsync(null, field) : session.AttachSenderAsync(null, field);
    }
}
