using RabbitMQ.Client;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>The transfers of a client, their outcomes, and the credit for them.</summary>
public sealed class PublishingTests : Amqp10Test
{
    [Theory]
    [InlineData(0u)]
    [InlineData(uint.MaxValue - 700)]
    public async Task The_credit_is_renewed_before_it_ends_also_when_the_counters_wrap(uint start)
    {
        const int Messages = 2_200;
        RawSession session = await Client.BeginAsync(("next-outgoing-id", start));
        RawLink link = await session.AttachSenderAsync(Queue, ("initial-delivery-count", start));
        Composite flow = await link.ExpectAsync("flow");
        (flow.Number("delivery-count"), flow.Number("link-credit")).ShouldBe((start, 1_000u));

        foreach (string[] texts in Numbers(1, Messages).Chunk(100))
        {
            while (flow.Number("delivery-count") + flow.Number("link-credit") == link.DeliveryCount)
            {
                flow = await link.ExpectAsync("flow");
                (flow.Number("next-incoming-id") - start).ShouldBe(flow.Number("delivery-count") - start);
            }

            uint credit = flow.Number("delivery-count") + flow.Number("link-credit") - link.DeliveryCount;
            credit.ShouldBeInRange(100u, 1_000u);
            (await link.PublishAllAsync(texts)).ShouldAllBe(outcome => outcome == "accepted");
        }

        (await TextsAsync(await Session.ReceiverAsync(Queue, Messages), Messages)).ShouldBe(Numbers(1, Messages));
    }

    [Fact]
    public async Task A_message_is_accepted_only_after_its_commit_and_a_range_shares_one_disposition()
    {
        RawLink link = await Session.SenderAsync(Queue);
        var commit = new TaskCompletionSource();
        Cluster.Node.Pause = commit.Task;

        await Client.SendAsync([.. Enumerable.Range(0, 100).SelectMany(
            id => RawAmqp10Client.Frame(0, RawFrames.Transfer((int)link.Handle, id), ((RawMessage)"m").Bytes))]);
        await (await Client.BeginAsync()).EndAsync();
        Session.Backlog.ShouldBeEmpty();
        commit.SetResult();

        int dispositions = 0;
        for (uint next = 0; next < 100; dispositions++)
        {
            Composite range = await Session.ExpectAsync("disposition");
            (range.Number("first"), range.Is("settled"), range.Text("state")).ShouldBe((next, true, "accepted"));
            next = ((uint?)range["last"] ?? next) + 1;
        }

        dispositions.ShouldBeLessThan(20);
    }

    [Fact]
    public async Task Each_message_of_a_mixed_burst_gets_its_own_outcome_and_a_settled_one_gets_none()
    {
        await DeclareAsync("full", ("x-max-length", 1), ("x-overflow", "reject-publish"));
        await FillAsync(1, "full");
        (string? To, string Outcome)[] kinds =
        [
            (Queue, "accepted"), ("/queues/missing", "released"), ("/exchanges/amq.direct/unbound", "released"),
            ("/queues/full", "rejected"), ("/exchanges/missing", "rejected"), ("/nonsense", "rejected"), (null, "rejected"),
        ];
        RawLink link = await Session.SenderAsync(null);
        var random = new Random(1);
        List<(uint Id, string Outcome)> expected = [];
        int stored = 0;

        for (int i = 0; i < 300; i++)
        {
            (string? to, string outcome) = kinds[i == 299 ? 0 : random.Next(kinds.Length)];
            bool isSettled = i < 299 && outcome != "rejected" && random.Next(3) == 0;
            uint id = await link.SendAsync(
                RawMessage.Of(new Composite("properties", ("to", to)), RawMessage.Data("m")), ("settled", isSettled));
            expected.AddRange(isSettled ? [] : [(id, outcome)]);
            stored += outcome == "accepted" ? 1 : 0;
        }

        foreach ((uint id, string outcome) in expected)
        {
            (await link.OutcomeAsync(id)).Name.ShouldBe(outcome, $"delivery {id}");
        }

        Session.Backlog.Where(frame => frame.Name != "flow").ShouldBeEmpty();
        await WhenCountsAsync(ready: stored, unacked: 0);
    }

    [Fact]
    public async Task A_full_queue_is_named()
    {
        await DeclareAsync("small", ("x-max-length", 1), ("x-overflow", "reject-publish"));
        RawLink link = await Session.SenderAsync("/queues/small");
        await link.PublishAsync("1");

        Composite rejected = await link.PublishAsync("2");

        (rejected.Text("error.info.queue"), rejected.Text("error.info.reason")).ShouldBe(("small", "maxlen"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_message_to_a_deleted_queue_detaches_a_link_that_has_sent_to_it_and_is_otherwise_released(bool isSettled)
    {
        RawLink used = await Session.SenderAsync(Queue);
        RawLink unused = await Session.SenderAsync(Queue);
        await used.PublishAsync("1");
        await Channel.QueueDeleteAsync("q");

        await used.SendAsync("2", ("settled", isSettled));

        (await used.WhenDetachedAsync()).Text("error.condition").ShouldBe("amqp:resource-deleted");
        (await unused.PublishAsync("3")).Name.ShouldBe("released");
        Session.Backlog.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_full_queue_is_also_named_if_another_queue_takes_the_message()
    {
        await DeclareAsync("small", ("x-max-length", 0), ("x-overflow", "reject-publish"));
        await Channel.QueueBindAsync("small", "amq.fanout", "");
        await Channel.QueueBindAsync("q", "amq.fanout", "");

        Composite rejected = await (await Session.SenderAsync("/exchanges/amq.fanout")).PublishAsync("m");

        (rejected.Text("error.info.queue"), rejected.Text("error.info.reason")).ShouldBe(("small", "maxlen"));
        await WhenCountsAsync(ready: 1, unacked: 0);
    }

    [Fact]
    public async Task A_deleted_exchange_detaches_only_its_link_and_the_messages_of_other_links_keep_their_order()
    {
        await Channel.ExchangeDeclareAsync("brief", "fanout");
        RawLink link = await Session.SenderAsync("/exchanges/brief");
        RawLink other = await Session.SenderAsync(Queue);
        await Channel.ExchangeDeleteAsync("brief");

        List<uint> ids = [];
        foreach (string text in Numbers(1, 50))
        {
            await link.SendAsync("m");
            ids.Add(await other.SendAsync(text));
        }

        (await ErrorAsync(Client)).ShouldBe("detach amqp:not-found");
        foreach (uint id in ids)
        {
            (await other.OutcomeAsync(id)).Name.ShouldBe("accepted");
        }

        (await DrainAsync(await Session.AttachReceiverAsync(Queue), credit: 100)).ShouldBe(Numbers(1, 50));
    }

    [Fact]
    public async Task A_link_without_a_target_goes_on_after_a_message_to_an_exchange_that_was_just_deleted()
    {
        static RawMessage To(string address) => RawMessage.Of(new Composite("properties", ("to", address)), RawMessage.Data("m"));
        await Channel.ExchangeDeclareAsync("brief", "fanout");
        RawLink link = await Session.SenderAsync(null);
        await link.PublishAsync(To("/exchanges/brief"));
        await Channel.ExchangeDeleteAsync("brief");

        (await link.PublishAsync(To("/exchanges/brief"))).Text("error.condition").ShouldBe("amqp:not-found");
        (await link.PublishAsync(To(Queue))).Name.ShouldBe("accepted");
    }

    [Theory]
    [InlineData("another user", "amqp:unauthorized-access")]
    [InlineData("too large", "amqp:link:message-size-exceeded")]
    [InlineData("malformed", "amqp:decode-error")]
    [InlineData("no body", "amqp:decode-error")]
    public async Task An_invalid_message_is_rejected_and_its_link_goes_on(string fault, string condition)
    {
        await LimitAsync(EngineLimit.MaxMessageBytes, 200_000);
        RawSession session = await BeginAsUserAsync("", ".*", "");
        RawLink link = await session.SenderAsync(Queue);
        RawMessage message = fault switch
        {
            "another user" => RawMessage.Of(new Composite("properties", ("user-id", "boss"u8.ToArray())), RawMessage.Data("m")),
            "too large" => new string('x', 900_000),
            "malformed" => new RawMessage(((RawMessage)"hello").Bytes[..^1]),
            _ => RawMessage.Of(new Composite("header", ("durable", true))),
        };

        uint before = await link.SendAsync("before");
        uint invalid = await link.SendAsync(message);
        uint after = await link.SendAsync("after");

        (await link.OutcomeAsync(before)).Name.ShouldBe("accepted");
        (await link.OutcomeAsync(invalid)).Text("error.condition").ShouldBe(condition);
        (await link.OutcomeAsync(after)).Name.ShouldBe("accepted");
        await WhenCountsAsync(ready: 2, unacked: 0);
    }

    [Fact]
    public async Task Another_format_detaches_its_link_and_the_other_links_go_on()
    {
        RawLink link = await Session.SenderAsync(Queue);
        RawLink other = await Session.SenderAsync(Queue);

        uint before = await link.SendAsync("before");
        await link.SendAsync("m", ("message-format", 0x80013700));
        await link.SendAsync("after");

        (await link.OutcomeAsync(before)).Name.ShouldBe("accepted");
        (await link.WhenDetachedAsync()).Text("error.condition").ShouldBe("amqp:not-implemented");
        (await other.PublishAsync("other")).Name.ShouldBe("accepted");
        await WhenCountsAsync(ready: 2, unacked: 0);
    }

    [Fact]
    public async Task A_settled_message_that_is_too_large_ends_the_session()
    {
        await LimitAsync(EngineLimit.MaxMessageBytes, 200_000);
        RawSession session = await BeginAsync();

        await (await session.SenderAsync(Queue)).SendAsync(new string('x', 900_000), ("settled", true));

        (await ErrorAsync(session.Client)).ShouldBe("end amqp:link:message-size-exceeded");
    }

    [Fact]
    public async Task A_message_of_the_announced_size_is_accepted()
    {
        await LimitAsync(EngineLimit.MaxMessageBytes, 200_000);
        RawLink link = await (await BeginAsync()).SenderAsync(Queue);
        int largest = (int)link.Attached.Number("max-message-size");
        RawMessage message = new string('x', largest - ((RawMessage)"").Bytes.Length);

        (await link.PublishAsync(message)).Name.ShouldBe("accepted");

        largest.ShouldBe(200_000);
    }

    [Fact]
    public async Task Links_may_interleave_their_frames_and_an_aborted_message_is_discarded()
    {
        RawLink[] links = [await Session.SenderAsync(Queue), await Session.SenderAsync(Queue), await Session.SenderAsync(Queue)];
        byte[][] bytes = [.. "abc".Select(letter => ((RawMessage)new string(letter, 100)).Bytes)];
        uint[] ids = new uint[links.Length];
        for (int i = 0; i < links.Length; i++)
        {
            ids[i] = await links[i].BeginTransferAsync(bytes[i][..2], ("more", true));
        }

        await links[1].TransferAsync(bytes[1][2..], ("more", true));
        await links[0].TransferAsync(bytes[0][2..50], ("more", true), ("delivery-id", ids[0]));
        await links[2].TransferAsync(bytes[2][2..]);
        await links[1].TransferAsync([], ("aborted", true), ("more", true));
        await links[0].TransferAsync(bytes[0][50..]);
        await links[1].SendAsync("aborted at once", ("aborted", true));

        (await links[1].PublishAsync("next")).Name.ShouldBe("accepted");
        (await links[0].OutcomeAsync(ids[0])).Name.ShouldBe("accepted");
        (await links[2].OutcomeAsync(ids[2])).Name.ShouldBe("accepted");
        Session.Backlog.ShouldBeEmpty();
        await WhenCountsAsync(ready: 3, unacked: 0);
        (await TextsAsync(await Session.ReceiverAsync(Queue, 3), 3)).ShouldBe([new('c', 100), new('a', 100), "next"]);
    }

    [Fact]
    public async Task A_later_frame_can_settle_a_delivery()
    {
        RawLink link = await Session.SenderAsync(Queue);

        await link.BeginTransferAsync(((RawMessage)"1").Bytes, ("more", true));
        await link.TransferAsync([], ("settled", true));
        await link.PublishAsync("2");

        Session.Backlog.ShouldBeEmpty();
        await WhenCountsAsync(ready: 2, unacked: 0);
    }

    [Fact]
    public async Task A_detach_frees_half_a_message_and_keeps_the_whole_ones()
    {
        RawLink link = await Session.SenderAsync(Queue);
        await link.BeginTransferAsync(new byte[100_000], ("more", true));
        await TestCluster.EventuallyAsync(() => Cluster.BrokerOf(1).Memory.BytesOf(MemoryUse.Incoming) >= 100_000);

        await link.DetachAsync();
        RawLink next = await Session.SenderAsync(Queue, ("handle", link.Handle));
        await next.SendAsync("m");
        await next.DetachAsync();

        await TestCluster.EventuallyAsync(() => Cluster.BrokerOf(1).Memory.BytesOf(MemoryUse.Incoming) == 0);
        await WhenCountsAsync(ready: 1, unacked: 0);
    }

    [Fact]
    public async Task A_publisher_gets_the_state_of_its_link_when_it_asks()
    {
        RawLink link = await Session.SenderAsync(Queue);
        await link.PublishAllAsync(Numbers(1, 3));

        await link.FlowAsync(997, ("echo", true));

        Composite flow = await link.ExpectAsync("flow");
        (flow.Number("delivery-count"), flow.Number("link-credit"), flow.Number("next-incoming-id")).ShouldBe((3u, 997u, 3u));
    }

    [Fact]
    public async Task A_paused_publisher_gets_no_credit_and_the_consumers_of_its_session_go_on()
    {
        await DeclareAsync("in");
        await FillAsync(5, "in");
        await LimitAsync(EngineLimit.MaxMessages, 5);
        RawLink sender = await Session.SenderAsync(Queue);
        uint first = await sender.SendAsync("1");
        await TestCluster.EventuallyAsync(() => ConnectionAtBroker().IsBlocked);
        foreach (string text in Numbers(2, 700))
        {
            await sender.SendAsync(text);
        }

        RawLink late = await Session.AttachSenderAsync(Queue);
        RawLink receiver = await Session.ReceiverAsync("/queues/in", 5);
        RawDelivery[] deliveries = await receiver.ReceiveAsync(5);
        Session.Backlog.ShouldNotContain(frame => sender.Owns(frame) || late.Owns(frame) || frame.Name == "disposition");
        await Session.AcceptAsync(deliveries[0]);

        await LimitAsync(EngineLimit.MaxMessages, 10_000);
        (await sender.OutcomeAsync(first)).Name.ShouldBe("accepted");
        (await sender.OutcomeAsync(first + 699)).Name.ShouldBe("accepted");
        await WhenCountsAsync(ready: 0, unacked: 4, "in");
        (await sender.ExpectAsync("flow")).Number("link-credit").ShouldBe(1_000u);
        (await late.ExpectAsync("flow")).Number("link-credit").ShouldBe(1_000u);
        (await TextsAsync(await Session.ReceiverAsync(Queue, 700), 700)).ShouldBe(Numbers(1, 700));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_paused_publisher_goes_on_after_invalid_messages_and_keeps_its_order(bool isDeletedBeforePause)
    {
        // Each "x" goes to an exchange that the broker has seen, and that is deleted before the message is stored.
        string[] texts = ["x", "2", "x", "3", "x", "x", "4", "5", "x", "6"];
        static RawMessage MessageOf(string text) =>
            RawMessage.Of(new Composite("properties", ("to", text == "x" ? "/exchanges/brief" : Queue)), RawMessage.Data(text));
        await Channel.ExchangeDeclareAsync("brief", "fanout");
        await Channel.QueueBindAsync("q", "brief", "");
        RawLink link = await Session.SenderAsync(null);
        (await link.PublishAsync(MessageOf("x"))).Name.ShouldBe("accepted");
        await LimitAsync(EngineLimit.MaxMessages, 1);
        await (isDeletedBeforePause ? Channel.ExchangeDeleteAsync("brief") : Task.CompletedTask);
        List<uint> ids = [];
        foreach (string text in texts)
        {
            ids.Add(await link.SendAsync(MessageOf(text)));
        }

        await SyncAsync(Session);
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes > 0);
        await Channel.ExchangeDeleteAsync("brief");

        // Each step makes room for a few messages, so the broker is full again between the invalid ones.
        foreach (int limit in (int[])[2, 4, 100])
        {
            await LimitAsync(EngineLimit.MaxMessages, limit);
            await WhenCountsAsync(ready: Math.Min(limit, 6), unacked: 0);
        }

        foreach ((string text, uint id) in texts.Zip(ids))
        {
            Composite outcome = await link.OutcomeAsync(id);
            (outcome.Name == "rejected" ? outcome.Text("error.condition") : outcome.Name)
                .ShouldBe(text == "x" ? "amqp:not-found" : "accepted", $"delivery {id}");
        }

        (await link.PublishAsync(MessageOf("7"))).Name.ShouldBe("accepted");
        (await DrainAsync(await Session.AttachReceiverAsync(Queue), credit: 100)).ShouldBe(["x", .. Numbers(2, 7)]);
        await Session.SettleAsync(0, Accepted, ("last", 6u));
        await WhenCountsAsync(ready: 0, unacked: 0);
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes == 0);
    }

    [Fact]
    public async Task A_publisher_that_exceeds_its_credit_is_detached()
    {
        await FillAsync(1);
        await LimitAsync(EngineLimit.MaxMessages, 1);
        RawLink link = await Session.SenderAsync(Queue);
        await link.SendAsync("m");
        await TestCluster.EventuallyAsync(() => ConnectionAtBroker().IsBlocked);

        for (int i = 0; i < 1_000; i++)
        {
            await link.SendAsync("m");
        }

        (await ErrorAsync(Client)).ShouldBe("detach amqp:link:transfer-limit-exceeded");
        await LimitAsync(EngineLimit.MaxMessages, 10_000);
        await WhenCountsAsync(ready: 1_001, unacked: 0);
    }

    [Fact]
    public async Task An_unknown_outcome_closes_the_connection_without_a_disposition()
    {
        RawLink link = await Session.SenderAsync(Queue);
        Cluster.Node.LosesResults = true;

        await link.SendAsync("m");

        (await ErrorAsync(Client)).ShouldBe("close amqp:connection:forced");
        Cluster.Node.LosesResults = false;
        Session.Backlog.ShouldBeEmpty();
    }
}
