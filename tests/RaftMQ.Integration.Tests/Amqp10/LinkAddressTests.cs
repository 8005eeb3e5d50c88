using RabbitMQ.Client;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues.Users;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Testing.Amqp10.Amqp10Codec;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>What a link may be attached to, and how an <c>attach</c> is refused.</summary>
public sealed class LinkAddressTests : Amqp10Test
{
    private const string Volatile = "rabbitmq:volatile-queue";

    [Theory]
    [InlineData("/queues/a%2Fb%20%C3%A4")]
    [InlineData("a/b ä")]
    [InlineData("/exchanges/amq.direct/k%2F1")]
    [InlineData("/exchanges/amq.fanout")]
    [InlineData("/exchanges/amq.fanout/")]
    public async Task Each_form_of_an_address_works_as_a_target_and_in_a_message(string address)
    {
        await DeclareAsync("a/b ä");
        await Channel.QueueBindAsync("a/b ä", "amq.direct", "k/1");
        await Channel.QueueBindAsync("a/b ä", "amq.fanout", "");
        RawLink sender = await Session.SenderAsync(address);

        await sender.PublishAsync("1");
        await (await Session.SenderAsync(null)).PublishAsync(To(address, "2"));

        sender.Attached.Text("target.address").ShouldBe(address);
        (await TextsAsync(await Session.ReceiverAsync("a/b ä", 1), 1)).ShouldBe(["1"]);
        (await TextsAsync(await Session.ReceiverAsync("/queues/a%2Fb%20%C3%A4", 1), 1)).ShouldBe(["2"]);
    }

    [Theory]
    [InlineData("/queues/missing", "amqp:not-found")]
    [InlineData("/queues/q/more", "amqp:invalid-field")]
    [InlineData("/queues/%7", "amqp:invalid-field")]
    [InlineData("/queue/q", "amqp:invalid-field")]
    [InlineData("/amq/queue/q", "amqp:invalid-field")]
    public async Task A_wrong_address_refuses_only_its_link(string address, string condition)
    {
        (await ConditionAsync(Session.AttachSenderAsync(address, ("handle", 0)))).ShouldBe(condition);
        (await ConditionAsync(Session.AttachReceiverAsync(address, ("handle", 0)))).ShouldBe(condition);

        (await (await Session.SenderAsync(Queue, ("handle", 0))).PublishAsync("m")).Name.ShouldBe("accepted");
    }

    [Fact]
    public async Task An_empty_name_is_no_valid_target_and_a_missing_source()
    {
        (await ConditionAsync(Session.AttachSenderAsync("/queues/"))).ShouldBe("amqp:invalid-field");
        (await ConditionAsync(Session.AttachReceiverAsync("/queues/"))).ShouldBe("amqp:not-found");
    }

    [Theory]
    [InlineData("/odd", "amqp:precondition-failed")]
    [InlineData("/exchanges/missing", "amqp:not-found")]
    public async Task A_wrong_to_rejects_its_message_and_the_detach_for_a_settled_one_has_its_tag(string to, string condition)
    {
        RawLink link = await Session.SenderAsync(null);

        Composite outcome = await link.PublishAsync(To(to, "1"));
        await link.SendAsync(To(to, "2"), ("settled", true), ("delivery-tag", new byte[] { 1, 2, 3 }));

        outcome.Text("error.condition").ShouldBe(condition);
        Composite detach = await link.WhenDetachedAsync();
        (detach.Text("error.condition"), detach.Text("error.info.delivery-tag")).ShouldBe((condition, "010203"));
    }

    [Fact]
    public async Task An_exchange_must_exist_and_is_no_source_and_an_old_form_names_the_new_one()
    {
        await Channel.ExchangeDeclareAsync("inner", "fanout");

        (await ConditionAsync(Session.AttachSenderAsync("/exchanges/missing/key"))).ShouldBe("amqp:not-found");
        await RefusalAsync(Session.AttachReceiverAsync("/exchanges/amq.direct/q"));
        await RefusalAsync(Session.AttachReceiverAsync(null));
        (await RefusalAsync(Session.AttachSenderAsync("/exchange/inner"))).Text("description")!.ShouldContain("/exchanges/");
    }

    [Fact]
    public async Task The_frames_that_a_client_sends_before_it_sees_the_refusal_are_ignored()
    {
        RawLink sender = await Session.AttachSenderAsync("/queues/missing");
        RawLink receiver = await Session.AttachReceiverAsync("/queues/missing");

        await sender.SendAsync("m");
        await receiver.FlowAsync(10);
        await sender.WhenDetachedAsync();
        await receiver.WhenDetachedAsync();

        (await (await Session.SenderAsync(Queue)).PublishAsync("m")).Name.ShouldBe("accepted");
        Session.Backlog.ShouldNotContain(frame => frame.Name == "detach");
    }

    [Fact]
    public async Task The_exclusive_queue_of_another_connection_is_locked_for_a_consumer_but_not_for_a_publisher()
    {
        await Channel.QueueDeclareAsync("private", durable: false, exclusive: true, autoDelete: false);

        (await ConditionAsync(Session.AttachReceiverAsync("/queues/private"))).ShouldBe("amqp:resource-locked");
        (await (await Session.SenderAsync("/queues/private")).PublishAsync("m")).Name.ShouldBe("accepted");
    }

    [Fact]
    public async Task Each_link_needs_its_permission()
    {
        const string Refused = "amqp:unauthorized-access";
        await DeclareAsync("open");
        RawSession session = await BeginAsUserAsync(configure: "", write: @"^amq\.direct$", read: "^open$");

        (await ConditionAsync(session.AttachSenderAsync(Queue))).ShouldBe(Refused);
        (await ConditionAsync(session.AttachSenderAsync("/exchanges/amq.fanout"))).ShouldBe(Refused);
        (await ConditionAsync(session.AttachReceiverAsync(Queue))).ShouldBe(Refused);
        (await ConditionAsync(session.AttachReceiverAsync("/queues/missing"))).ShouldBe(Refused);
        (await ConditionAsync(session.AttachReceiverAsync(null, Source(("dynamic", true))))).ShouldBe(Refused);

        await session.SenderAsync("/exchanges/amq.direct/key");
        await QuietAsync(await session.AttachReceiverAsync("/queues/open"));
        await (await session.SenderAsync(null)).SendAsync(To(Queue, "m"));
        (await ErrorAsync(session.Client)).ShouldEndWith(Refused);
        await WhenCountsAsync(ready: 0, unacked: 0);
    }

    [Fact]
    public async Task An_attached_publisher_loses_a_permission_that_is_taken_away()
    {
        RawSession session = await BeginAsUserAsync("", ".*", "");
        RawLink sender = await session.SenderAsync(Queue);
        await sender.PublishAsync("1");
        object accounts = Cluster.Node.Status.Accounts;

        await Cluster.DoAsync(new SetPermission(new("shop", 0, "", "", "")));
        await TestCluster.EventuallyAsync(() => !ReferenceEquals(accounts, Cluster.Node.Status.Accounts));
        await sender.SendAsync("2");

        (await ErrorAsync(session.Client)).ShouldEndWith("amqp:unauthorized-access");
        await WhenCountsAsync(ready: 1, unacked: 0);
    }

    [Theory]
    [InlineData("source", "detach")]
    [InlineData("source", "end")]
    [InlineData("source", "reset")]
    [InlineData("target", "detach")]
    [InlineData("target", "end")]
    public async Task A_dynamic_queue_is_exclusive_and_ends_with_its_link(string terminus, string end)
    {
        (string, object?) dynamic = (terminus, new Composite(terminus, ("dynamic", true)));
        RawLink link = terminus == "source"
            ? await Session.AttachReceiverAsync(null, dynamic) : await Session.SenderAsync(null, dynamic);
        string address = link.Attached.Text($"{terminus}.address")!;
        RawSession other = await BeginAsync();

        await (terminus == "source" ? await other.SenderAsync(address) : link).PublishAsync("m");
        RawLink receiver = terminus == "source" ? link : await Session.AttachReceiverAsync(address);
        await receiver.FlowAsync(1);

        link.Attached.Is($"{terminus}.dynamic").ShouldBeTrue();
        (await receiver.ReceiveAsync()).Text.ShouldBe("m");
        (await ConditionAsync(other.AttachReceiverAsync(address))).ShouldBe("amqp:resource-locked");
        await (end switch
        {
            "detach" => link.DetachAsync(),
            "end" => Session.EndAsync(),
            _ => Task.Run(Client.Dispose),
        });
        await WhenDeletedAsync(Uri.UnescapeDataString(address["/queues/".Length..]));
    }

    [Fact]
    public async Task Direct_replies_reach_their_link_from_both_protocols_until_it_is_detached()
    {
        RawLink replies = await AttachRepliesAsync(credit: 10);
        string address = replies.Attached.Text("source.address")!;
        RawSession server = await BeginAsync();
        RawLink anonymous = await server.SenderAsync(null);

        (await anonymous.PublishAsync(To(address, "1"))).Name.ShouldBe("accepted");
        (await (await server.SenderAsync(address)).PublishAsync("2")).Name.ShouldBe("accepted");
        await Channel.BasicPublishAsync("", Uri.UnescapeDataString(address["/queues/".Length..]), "3"u8.ToArray());

        address.ShouldStartWith("/queues/amq.rabbitmq.reply-to.");
        replies.Attached.Text("source.capabilities")!.ShouldContain(Volatile);
        RawDelivery[] deliveries = await replies.ReceiveAsync(3);
        deliveries.Select(delivery => delivery.Text).ShouldBe(["1", "2", "3"]);
        deliveries.ShouldAllBe(delivery => delivery.Transfer.Is("settled"));
        await replies.DetachAsync();
        await anonymous.PublishAsync(To(address, "late"));
        await SyncAsync(Session);
        Session.Backlog.ShouldBeEmpty();
    }

    [Fact]
    public async Task Direct_replies_obey_the_credit_and_each_link_has_its_own_address()
    {
        RawLink first = await AttachRepliesAsync(credit: 1);
        RawLink second = await AttachRepliesAsync(credit: 1);
        RawLink anonymous = await Session.SenderAsync(null);

        await anonymous.PublishAsync(To(first.Attached.Text("source.address")!, "1"));
        await anonymous.PublishAsync(To(first.Attached.Text("source.address")!, "beyond the credit"));
        await anonymous.PublishAsync(To(second.Attached.Text("source.address")!, "2"));

        ((await first.ReceiveAsync()).Text, (await second.ReceiveAsync()).Text).ShouldBe(("1", "2"));
        await QuietAsync(first);
    }

    [Fact]
    public async Task What_the_broker_cannot_do_is_refused_at_the_attach()
    {
        await FillAsync(1);
        var selector = new Described(new Symbol("apache.org:selector-filter:string"), "colour = 'red'");
        var noLocal = new Described(new Symbol("apache.org:no-local-filter:list"), new List<object?>());
        var offset = new Described(new Symbol("rabbitmq:stream-offset-spec"), "first");
        (string, object?)[] attaches =
        [
            ("rcv-settle-mode", 1),
            ("unsettled", new Dictionary<object, object?> { [new byte[] { 1 }] = Accepted }),
            Source(("address", Queue), ("filter", SymbolMap(("jms-selector", selector)))),
            Source(("address", Queue), ("filter", SymbolMap(("no-local", noLocal)))),
            Source(("address", Queue), ("filter", SymbolMap(("from", offset)))),
        ];

        foreach ((string, object?) field in attaches)
        {
            (await ConditionAsync(Session.ReceiverAsync(Queue, 1, field))).ShouldBe("amqp:not-implemented", $"{field}");
        }

        await RefusalAsync(Session.AttachSenderAsync("$cbs"));
        await RefusalAsync(Session.AttachSenderAsync(
            null, ("target", new Composite("target", ("dynamic", true), ("capabilities", Volatile)))));
        await WhenCountsAsync(ready: 1, unacked: 0);
    }

    private static RawMessage To(string address, string text) =>
        RawMessage.Of(new Composite("properties", ("to", address)), RawMessage.Data(text));

    private static (string, object?) Source(params (string, object?)[] fields) => ("source", new Composite("source", fields));

    private async Task<RawLink> AttachRepliesAsync(uint credit)
    {
        RawLink link = await Session.AttachReceiverAsync(
            null, ("snd-settle-mode", 1),
            Source(("dynamic", true), ("expiry-policy", "link-detach"), ("capabilities", Volatile)));
        await QuietAsync(link, credit);
        return link;
    }
}
