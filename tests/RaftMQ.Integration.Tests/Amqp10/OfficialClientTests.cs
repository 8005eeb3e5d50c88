using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues.Users;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>What RabbitMQ's own clients rely on, beyond the standard.</summary>
public sealed class OfficialClientTests : Amqp10Test
{
    [Fact]
    public async Task The_open_before_a_refusal_has_a_version_and_only_strings_as_properties()
    {
        RawAmqp10Client client = await OpenAsync(("hostname", "vhost:missing"));

        client.Opened.Text("properties.version").ShouldBe("4.2.0");
        client.Opened["properties"].ShouldBeOfType<Dictionary<object, object?>>().Values.ShouldAllBe(value => value is string);
        (await ErrorAsync(client)).ShouldBe("close amqp:not-found");
    }

    [Fact]
    public async Task A_link_that_receives_settled_may_ask_for_the_settle_mode_second()
    {
        await FillAsync(1);

        RawLink link = await Session.ReceiverAsync(Queue, credit: 1, ("snd-settle-mode", 1), ("rcv-settle-mode", 1));

        (await link.ReceiveAsync()).Transfer.Is("settled").ShouldBeTrue();
        link.Attached["rcv-settle-mode"].ShouldBe((byte)1);
    }

    [Fact]
    public async Task The_null_value_of_a_request_may_precede_its_properties_and_the_leader_is_the_node_of_the_client()
    {
        RawMessage response = await RequestAsync(RawMessage.ValueSection(null), Request("GET", Queue));

        Client.Opened.Text("properties.node").ShouldBe("raftmq@1");
        response.Value.ShouldBeOfType<Dictionary<object, object?>>()["leader"].ShouldBe("raftmq@1");
    }

    [Fact]
    public async Task A_declared_queue_is_described_with_the_flags_of_the_request_in_two_bytes_each()
    {
        RawMessage response = await RequestAsync(
            Request("PUT", "/queues/own"),
            RawMessage.ValueSection(Amqp10Codec.StringMap(("durable", true), ("exclusive", true))));

        response.Bytes.AsSpan().IndexOf("durable\x56\x01"u8).ShouldBePositive();
        response.Bytes.AsSpan().IndexOf("exclusive\x56\x01"u8).ShouldBePositive();
    }

    [Fact]
    public async Task A_missing_or_locked_terminus_is_named_in_the_words_of_RabbitMQ()
    {
        static async Task<string?> TextAsync(Task<RawLink> attach) => (await RefusalAsync(attach)).Text("description");
        await Channel.QueueDeclareAsync("own", durable: false, exclusive: true, autoDelete: false);

        (await TextAsync(Session.AttachSenderAsync("/queues/a"))).ShouldBe("no queue 'a' in vhost '/'");
        (await TextAsync(Session.AttachReceiverAsync("/queues/a"))).ShouldBe("no queue 'a' in vhost '/'");
        (await TextAsync(Session.AttachSenderAsync("/exchanges/a/b"))).ShouldBe("no exchange 'a' in vhost '/'");
        (await TextAsync(Session.AttachReceiverAsync("/queues/own")))
            .ShouldBe("cannot obtain exclusive access to locked queue 'own' in vhost '/'");
    }

    [Fact]
    public async Task Credit_counts_for_a_message_that_follows_it_in_the_same_read()
    {
        RawLink low = await Session.AttachReceiverAsync(Queue);
        RawLink high = await Session.AttachReceiverAsync(Queue, ("properties", Amqp10Codec.SymbolMap(("rabbitmq:priority", 1))));
        RawLink sender = await Session.SenderAsync(Queue);
        byte[] Credit(RawLink link) => RawAmqp10Client.Frame(Session.Channel, new Composite(
            "flow", ("incoming-window", 100), ("next-outgoing-id", 0), ("outgoing-window", 100), ("handle", link.Handle),
            ("link-credit", 1)));
        var transfer = new Composite("transfer", ("handle", sender.Handle), ("delivery-id", 0), ("settled", true));

        await Client.SendAsync([
            .. Credit(low), .. Credit(high),
            .. RawAmqp10Client.Frame(Session.Channel, transfer, Amqp10Codec.Encode(RawMessage.Data("1")))]);

        high.Owns(await Session.ExpectAsync("transfer")).ShouldBeTrue();
    }

    [Theory]
    [InlineData("stream", "dead", "409")]
    [InlineData("classic", 1, "400")]
    public async Task An_invalid_dead_letter_exchange_is_a_conflict_unless_it_is_no_string(string type, object name, string code)
    {
        object arguments = Amqp10Codec.StringMap(("x-queue-type", type), ("x-dead-letter-exchange", name));

        RawMessage response = await RequestAsync(
            Request("PUT", "/queues/a"), RawMessage.ValueSection(Amqp10Codec.StringMap(("arguments", arguments))));

        response.Properties.Text("subject").ShouldBe(code);
    }

    [Fact]
    public async Task A_new_token_detaches_the_links_of_all_sessions_that_have_lost_their_permission()
    {
        await DeclareAsync("open");
        RawSession session = await BeginAsUserAsync("", ".*", ".*");
        RawLink[] losers = [await session.SenderAsync(Queue), await session.ReceiverAsync(Queue, credit: 1)];
        RawLink kept = await session.ReceiverAsync("/queues/open", credit: 1);
        object accounts = Cluster.Node.Status.Accounts;
        await Cluster.DoAsync(new SetPermission(new("shop", 0, "", "", "^open$")));
        await TestCluster.EventuallyAsync(() => !ReferenceEquals(accounts, Cluster.Node.Status.Accounts));

        await RequestAsync(
            await session.Client.BeginAsync(), [Request("PUT", "/auth/tokens"), RawMessage.ValueSection("token"u8.ToArray())]);

        foreach (RawLink link in losers)
        {
            (await link.WhenDetachedAsync()).Text("error.condition").ShouldBe("amqp:unauthorized-access");
        }

        await FillAsync(1, "open");
        (await kept.ReceiveAsync()).Text.ShouldBe("1");
    }

    [Fact]
    public async Task A_missing_permission_detaches_a_link_without_a_target()
    {
        RawLink link = await (await BeginAsUserAsync("", "", "")).SenderAsync(null);

        await link.SendAsync(RawMessage.Of(new Composite("properties", ("to", Queue)), RawMessage.Data("m")));

        (await link.WhenDetachedAsync()).Text("error.condition").ShouldBe("amqp:unauthorized-access");
    }

    /// <summary>RabbitMQ's client for Go expects an error for that message.</summary>
    [Fact]
    public async Task A_client_that_deletes_a_queue_gets_a_detach_instead_of_an_outcome_for_its_next_message()
    {
        await DeclareAsync("other");
        RawLink[] links = [await Session.SenderAsync(Queue), await Session.SenderAsync("/queues/other")];
        await links[0].PublishAsync("1");
        await links[1].PublishAsync("1");

        await RequestAsync(Request("DELETE", Queue), RawMessage.ValueSection(null));
        uint next = await links[0].SendAsync("2");

        (await links[0].WhenDetachedAsync()).Text("error.condition").ShouldBe("amqp:resource-deleted");
        Session.Backlog.ShouldNotContain(frame => frame.Name == "disposition" && frame.Number("first") == next);
        (await links[1].PublishAsync("2")).Name.ShouldBe("accepted");
    }

    [Fact]
    public async Task A_stream_cannot_be_purged()
    {
        await DeclareAsync("log", ("x-queue-type", "stream"));

        RawMessage response = await RequestAsync(Request("DELETE", "/queues/log/messages"), RawMessage.ValueSection(null));

        response.Properties.Text("subject").ShouldBe("400");
    }

    [Fact]
    public async Task A_message_with_an_empty_filter_value_is_unfiltered()
    {
        await DeclareAsync("log", ("x-queue-type", "stream"));
        RawLink sender = await Session.SenderAsync("/queues/log");
        foreach (string value in new[] { "apple", "", "banana" })
        {
            await sender.PublishAsync(
                RawMessage.Of(RawMessage.AnnotationsSection(("x-stream-filter-value", value)), RawMessage.Data(value)));
        }

        RawLink link = await Session.AttachReceiverAsync(null, ("source", new Composite(
            "source", ("address", "/queues/log"), ("filter", Amqp10Codec.SymbolMap(
                ("rabbitmq:stream-offset-spec", "first"), ("rabbitmq:stream-filter", "banana"),
                ("rabbitmq:stream-match-unfiltered", true))))));

        (await DrainAsync(link, credit: 10)).ShouldBe(["", "banana"]);
    }

    private static Composite Request(string method, string path) =>
        new("properties", ("message-id", "1"), ("to", path), ("subject", method), ("reply-to", "$me"));

    private Task<RawMessage> RequestAsync(params object?[] sections) => RequestAsync(Session, sections);

    private static async Task<RawMessage> RequestAsync(RawSession session, object?[] sections)
    {
        (string, object?)[] paired = [("name", "pair"), ("properties", Amqp10Codec.SymbolMap(("paired", true)))];
        RawLink requests = await session.SenderAsync("/management", paired);
        RawLink responses = await session.ReceiverAsync("/management", credit: 1, paired);
        await requests.SendAsync(RawMessage.Of(sections));
        return (await responses.ReceiveAsync()).Message;
    }
}
