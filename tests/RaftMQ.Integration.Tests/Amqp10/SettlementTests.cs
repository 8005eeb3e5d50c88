using RabbitMQ.Client;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Settings;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Testing.Amqp10.Amqp10Codec;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>The outcomes that a consumer gives, and what happens to its unsettled messages when its link ends.</summary>
public sealed class SettlementTests : Amqp10Test
{
    private const string Work = "/queues/work";

    [Theory]
    [InlineData("classic", "released", 0u)]
    [InlineData("classic", "modified", 0u)]
    [InlineData("classic", "failed", 1u)]
    [InlineData("classic", "none", 0u)]
    [InlineData("quorum", "failed", 1u)]
    [InlineData("quorum", "released", 1u)]
    public async Task A_returned_message_comes_again_with_the_number_of_its_failures(string type, string outcome, uint failures)
    {
        RawLink link = await WorkAsync(type);
        RawDelivery first = await link.ReceiveAsync();

        await Session.SettleAsync(first.Id, OutcomeOf(outcome));

        RawDelivery again = await link.ReceiveAsync();
        (first.Message.Header.Is("first-acquirer"), FailuresOf(first)).ShouldBe((true, 0u));
        (again.Message.Header.Is("first-acquirer"), FailuresOf(again)).ShouldBe((false, failures));
        again.Transfer.Text("delivery-tag").ShouldNotBe(first.Transfer.Text("delivery-tag"));
    }

    [Theory]
    [InlineData("released", 0u)]
    [InlineData("modified", 0u)]
    [InlineData("failed", 1u)]
    public async Task A_policy_lets_a_quorum_queue_count_only_the_failures_of_the_standard(string outcome, uint failures)
    {
        SettingChanges settings = new SettingChanges().Set(QueueSetting.CountedFailures, (long)FailureCounting.AllButNacks);
        var policy = new Policy(0, Utf8Text.Of("standard"), Utf8Text.Of("^work$"), 0, default);
        await Cluster.DoAsync(new SetPolicy(policy.Define(settings, out _)!));
        RawLink link = await WorkAsync("quorum");

        await Session.SettleAsync((await link.ReceiveAsync()).Id, OutcomeOf(outcome));

        FailuresOf(await link.ReceiveAsync()).ShouldBe(failures);
    }

    [Theory]
    [InlineData("accepted", 0)]
    [InlineData("rejected", 1)]
    [InlineData("undeliverable", 1)]
    public async Task A_message_leaves_its_queue_and_only_a_refused_one_is_a_dead_letter(string outcome, int deadLetters)
    {
        RawLink link = await WorkAsync();

        await Session.SettleAsync((await link.ReceiveAsync()).Id, OutcomeOf(outcome));

        await WhenCountsAsync(ready: 0, unacked: 0, "work");
        await WhenCountsAsync(ready: deadLetters, unacked: 0);
    }

    [Fact]
    public async Task A_settlement_without_an_outcome_gets_the_default_of_the_source()
    {
        RawLink link = await WorkAsync(
            "classic", ("source", new Composite("source", ("address", Work), ("default-outcome", OutcomeOf("failed")))));

        await Session.SettleAsync((await link.ReceiveAsync()).Id, null);

        FailuresOf(await link.ReceiveAsync()).ShouldBe(1u);
        link.Attached.Is("source.default-outcome.delivery-failed").ShouldBeTrue();
    }

    [Fact]
    public async Task A_state_that_is_no_outcome_settles_nothing()
    {
        RawDelivery delivery = await (await WorkAsync()).ReceiveAsync();

        await Session.SettleAsync(delivery.Id, OutcomeOf("received"), ("settled", false));
        await Session.SettleAsync(delivery.Id, null, ("settled", false));
        await Session.SettleAsync(delivery.Id, Released, ("role", false));
        await Session.AcceptAsync(delivery);

        await WhenCountsAsync(ready: 0, unacked: 0, "work");
    }

    [Theory]
    [InlineData("classic")]
    [InlineData("quorum")]
    public async Task The_annotations_of_modified_stay_with_the_message_and_with_its_dead_letter(string type)
    {
        RawLink link = await WorkAsync(type);

        await ModifyAsync(await link.ReceiveAsync(), ("x-opt-step", 1L), ("x-opt-cause", "timeout"));
        await ModifyAsync(await link.ReceiveAsync(), ("x-opt-step", 2L));
        RawDelivery third = await link.ReceiveAsync();
        await Session.SettleAsync(third.Id, new Composite(
            "rejected", ("error", new Composite("error", ("condition", "shop:no-stock"), ("description", "sold out")))));

        (third.Message.Annotations["x-opt-step"], third.Message.Annotations["x-opt-cause"]).ShouldBe((2L, "timeout"));
        Dictionary<string, object?> dead = (await (await Session.ReceiverAsync(Queue, 1)).ReceiveAsync()).Message.Annotations;
        dead["x-opt-step"].ShouldBe(2L);
        string.Join(' ', dead.Values.Select(Show)).ShouldSatisfyAllConditions(
            notes => notes.ShouldContain("shop:no-stock"), notes => notes.ShouldContain("sold out"));
    }

    [Fact]
    public async Task An_annotation_of_modified_keeps_its_type_until_it_is_replaced_and_other_protocols_get_one_header()
    {
        RawLink link = await WorkAsync("quorum");
        (string Name, object? Value)[] notes =
            [("x-array", new AmqpArray("a", "b")), ("x-symbol", new Symbol("a")), ("x-map", StringMap(("a", 2UL)))];

        await ModifyAsync(await link.ReceiveAsync(), notes);
        RawDelivery second = await link.ReceiveAsync();
        await ModifyAsync(second, ("x-symbol", "b"));
        RawDelivery third = await link.ReceiveAsync();
        await Session.SettleAsync(third.Id, new Composite("rejected"));
        await WhenCountsAsync(ready: 1, unacked: 0);

        Array.ForEach(notes, note => second.Message.Bytes.AsSpan().IndexOf(Encode(note.Value)).ShouldBePositive(note.Name));
        third.Message.Annotations["x-symbol"].ShouldBe("b");
        ICollection<string> headers = (await Channel.BasicGetAsync("q", autoAck: true))!.BasicProperties.Headers!.Keys;
        headers.ShouldContain("x-array");
        headers.Concat(third.Message.Annotations.Keys).ShouldNotContain(name => name.Contains("amqp10"));
    }

    [Fact]
    public async Task A_note_that_is_too_large_does_not_prevent_the_settlement()
    {
        RawLink link = await WorkAsync();

        await ModifyAsync(await link.ReceiveAsync(), ("x-opt-trace", new string('x', 5_000)));

        (await link.ReceiveAsync()).Text.ShouldBe("1");
    }

    [Theory]
    [InlineData("classic", false)]
    [InlineData("quorum", false)]
    [InlineData("quorum", true)]
    public async Task A_delivery_time_in_modified_delays_the_message(string type, bool hasFailed)
    {
        RawLink link = await WorkAsync(type);
        long dueMs = DateTimeOffset.UtcNow.AddMinutes(10).ToUnixTimeMilliseconds();

        await Session.SettleAsync((await link.ReceiveAsync()).Id, new Composite(
            "modified", ("delivery-failed", hasFailed), ("message-annotations", SymbolMap(("x-opt-delivery-time", dueMs)))));

        await WhenCountsAsync(ready: 0, unacked: 0, "work");
        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMinutes(9), waitForConsumers: false);
        (await CountsAsync("work"))!.Value.Delayed.ShouldBe(1);
        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMinutes(2), waitForConsumers: false);
        FailuresOf(await link.ReceiveAsync()).ShouldBe(hasFailed ? 1u : 0);
    }

    [Theory]
    [InlineData(0u, uint.MaxValue, 0)]
    [InlineData(1u, 2u, 4)]
    [InlineData(2u, 2_000_000_000u, 2)]
    [InlineData(uint.MaxValue - 5, 1u, 4)]
    [InlineData(100u, 2_000_000_000u, 6)]
    public async Task A_range_may_span_links_and_billions_of_ids_and_may_wrap(uint first, uint last, int left)
    {
        await FillAsync(6);
        RawDelivery[] deliveries = await (await Session.ReceiverAsync(Queue, 3)).ReceiveAsync(3);
        await (await Session.ReceiverAsync(Queue, 3)).ReceiveAsync(3);

        await Session.SettleAsync(deliveries[0].Id + first, Accepted, ("last", deliveries[0].Id + last));
        await Session.EndAsync();

        await WhenCountsAsync(ready: left, unacked: 0);
    }

    [Theory]
    [InlineData(10, "modified")]
    [InlineData(500, null)]
    public async Task The_reply_to_an_unsettled_disposition_repeats_an_outcome_that_fits_into_any_frame(int size, string? state)
    {
        RawDelivery delivery = await (await WorkAsync()).ReceiveAsync();
        var modified = new Composite(
            "modified", ("undeliverable-here", true),
            ("message-annotations", Amqp10Codec.SymbolMap(("x-why", new string('a', size)))));

        await Session.SettleAsync(delivery.Id, modified, ("settled", false));

        Composite reply = await Session.ExpectAsync("disposition");
        (reply.Is("settled"), reply.Text("state")).ShouldBe((true, state));
    }

    [Fact]
    public async Task An_unsettled_disposition_gets_its_reply_after_the_commit()
    {
        RawDelivery delivery = await (await WorkAsync()).ReceiveAsync();
        var commit = new TaskCompletionSource();
        Cluster.Node.Pause = commit.Task;

        await Session.SettleAsync(delivery.Id, Accepted, ("settled", false));
        await TestCluster.EventuallyAsync(() => Cluster.Node.Settles > 0);
        await (await Client.BeginAsync()).AttachSenderAsync(null);
        Session.Backlog.ShouldBeEmpty();
        commit.SetResult();

        Composite reply = await Session.ExpectAsync("disposition");
        (reply.Is("role"), reply.Number("first"), reply.Is("settled")).ShouldBe((false, delivery.Id, true));
        (await CountsAsync("work"))!.Value.Total.ShouldBe(0);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(2, false)]
    [InlineData(null, false)]
    public async Task Only_a_link_that_asks_for_it_gets_settled_messages(int? mode, bool isSettled)
    {
        await FillAsync(5);

        RawLink link = await Session.ReceiverAsync(Queue, 3, ("snd-settle-mode", mode));

        (await link.ReceiveAsync(3)).ShouldAllBe(delivery => delivery.Transfer.Is("settled") == isSettled);
        await link.DetachAsync();
        await WhenCountsAsync(ready: isSettled ? 2 : 5, unacked: 0);
    }

    [Fact]
    public async Task A_settled_link_does_not_lose_the_messages_that_it_has_not_been_sent()
    {
        await FillAsync(5);
        RawSession session = await Client.BeginAsync(("incoming-window", 2));
        RawLink link = await session.ReceiverAsync(Queue, 5, ("snd-settle-mode", 1));

        await link.ReceiveAsync(2);
        await link.DetachAsync();

        await WhenCountsAsync(ready: 3, unacked: 0);
    }

    [Fact]
    public async Task A_detach_returns_only_the_messages_of_its_link_and_a_later_disposition_is_ignored()
    {
        await FillAsync(4);
        RawLink link = await Session.ReceiverAsync(Queue, 3);
        RawDelivery[] deliveries = await link.ReceiveAsync(3);
        RawLink other = await Session.ReceiverAsync(Queue, 1);
        await other.ReceiveAsync();

        await Session.AcceptAsync(deliveries[0]);
        Composite detach = await link.DetachAsync();
        await Session.AcceptAsync(deliveries[1]);
        await other.FlowAsync(5);

        (detach.Is("closed"), detach["error"]).ShouldBe((true, null));
        (await TextsAsync(other, 2)).ShouldBe(["2", "3"]);
        await WhenCountsAsync(ready: 0, unacked: 3);
    }

    [Fact]
    public async Task A_detach_that_does_not_close_gets_the_same_reply_and_returns_the_messages()
    {
        RawLink link = await WorkAsync();
        await link.ReceiveAsync();

        await Session.SendAsync(new Composite("detach", ("handle", link.Handle)));

        (await link.ExpectAsync("detach")).Is("closed").ShouldBeFalse();
        await WhenCountsAsync(ready: 1, unacked: 0, "work");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_message_above_the_size_of_the_consumer_detaches_it_and_stays_in_the_queue(int settleMode)
    {
        RawLink link = await WorkAsync("classic", ("max-message-size", 5), ("snd-settle-mode", settleMode));

        (await link.WhenDetachedAsync()).Text("error.condition").ShouldBe("amqp:link:message-size-exceeded");

        await WhenCountsAsync(ready: 1, unacked: 0, "work");
    }

    [Fact]
    public async Task A_deleted_queue_detaches_its_consumer()
    {
        RawLink link = await WorkAsync();
        RawDelivery delivery = await link.ReceiveAsync();

        await Channel.QueueDeleteAsync("work");

        (await link.WhenDetachedAsync()).Text("error.condition").ShouldBe("amqp:resource-deleted");
        await Session.AcceptAsync(delivery);
        await QuietAsync(await Session.AttachReceiverAsync(Queue));
    }

    [Fact]
    public async Task A_consumer_timeout_detaches_only_its_link()
    {
        Cluster.Clock.Freeze();
        await DeclareAsync("hasty", ("x-consumer-timeout", 20_000));
        await FillAsync(1, "hasty");
        await FillAsync(1);
        await (await Session.ReceiverAsync(Queue, 1)).ReceiveAsync();
        RawLink link = await Session.ReceiverAsync("/queues/hasty", 1);
        await link.ReceiveAsync();

        Task<Composite> detach = link.WhenDetachedAsync();
        await AdvanceUntilAsync(detach, TimeSpan.FromMilliseconds(500), expected: TimeSpan.FromSeconds(25));

        (await detach)["error"].ShouldNotBeNull();
        Cluster.Clock.Ahead.TotalSeconds.ShouldBeInRange(10, 50);
        await WhenCountsAsync(ready: 1, unacked: 0, "hasty");
        await WhenCountsAsync(ready: 0, unacked: 1);
    }

    [Fact]
    public async Task A_consumer_timeout_that_is_found_again_during_the_detach_spares_the_other_links_of_the_queue()
    {
        Cluster.Clock.Freeze();
        await DeclareAsync("hasty", ("x-consumer-timeout", 20_000));
        await FillAsync(2, "hasty");
        RawLink late = await Session.ReceiverAsync("/queues/hasty", 1);
        await late.ReceiveAsync();
        Cluster.Clock.Advance(TimeSpan.FromSeconds(19));
        RawLink punctual = await Session.ReceiverAsync("/queues/hasty", 1);
        await punctual.ReceiveAsync();
        var commit = new TaskCompletionSource();
        Cluster.Node.Submitted.Clear();
        Cluster.Node.Pause = commit.Task;

        TimeSpan step = TimeSpan.FromMilliseconds(100);
        Task stopping = TestCluster.EventuallyAsync(() => Cluster.Node.Submitted.Contains(OperationKind.SetPrefetch));
        await AdvanceUntilAsync(stopping, step, expected: TimeSpan.FromSeconds(22));
        await stopping;
        TimeSpan found = Cluster.Clock.Ahead;
        await Cluster.Clock.AdvanceUntilAsync(() => Cluster.Clock.Ahead > found + TimeSpan.FromSeconds(3), step);
        commit.SetResult();

        await late.WhenDetachedAsync();
        await QuietAsync(punctual);
        await WhenCountsAsync(ready: 1, unacked: 1, "hasty");
    }

    [Fact]
    public async Task A_reversed_range_settles_nothing_and_ends_the_session()
    {
        await FillAsync(4);
        RawDelivery[] deliveries = await (await Session.ReceiverAsync(Queue, 4)).ReceiveAsync(4);

        await Session.SettleAsync(deliveries[2].Id, Accepted, ("last", deliveries[1].Id));

        (await ErrorAsync(Client)).ShouldBe("end amqp:invalid-field");
        await WhenCountsAsync(ready: 4, unacked: 0);
    }

    private static uint FailuresOf(RawDelivery delivery) => (uint?)delivery.Message.Header["delivery-count"] ?? 0;

    private static Composite? OutcomeOf(string name) => name switch
    {
        "none" => null,
        "failed" => new Composite("modified", ("delivery-failed", true)),
        "undeliverable" => new Composite("modified", ("delivery-failed", true), ("undeliverable-here", true)),
        "received" => new Composite("received", ("section-number", 0), ("section-offset", 0)),
        _ => new Composite(name),
    };

    private Task ModifyAsync(RawDelivery delivery, params (string, object?)[] notes) =>
        Session.SettleAsync(delivery.Id, new Composite("modified", ("message-annotations", SymbolMap(notes))));

    /// <summary>Consumes a new queue with one message. Its dead letters go to <c>q</c>.</summary>
    private async Task<RawLink> WorkAsync(string type = "classic", params (string, object?)[] attach)
    {
        await DeclareAsync("work", ("x-queue-type", type), ("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", "q"));
        await FillAsync(1, "work");
        return await Session.ReceiverAsync(Work, 10, attach);
    }
}
