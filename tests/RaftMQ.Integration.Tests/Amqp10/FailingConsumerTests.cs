using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>The frames of programs that throw, roll back or are slow (src/RaftMQ.Amqp10/README.md#failures).</summary>
public sealed class FailingConsumerTests : Amqp10Test
{
    private const string Orders = "/queues/orders";

    private static Composite Failed => new("modified", ("delivery-failed", true));

    [Theory]
    [InlineData("releases")]
    [InlineData("rolls back")]
    [InlineData("closes")]
    public async Task A_listener_that_always_fails_reaches_the_delivery_limit(string reaction)
    {
        await DeclareAsync(
            "orders", ("x-queue-type", "quorum"), ("x-delivery-limit", 3), ("x-dead-letter-exchange", ""),
            ("x-dead-letter-routing-key", "q"));
        await FillAsync(1, "orders");
        RawLink link = await ListenAsync(Session, Orders);

        for (int attempt = 0; attempt < 4; attempt++)
        {
            RawDelivery delivery = await link.ReceiveAsync();
            switch (reaction)
            {
                case "releases":
                    await Session.SettleAsync(delivery.Id, Released);
                    break;
                case "rolls back":
                    RawTransaction transaction = await RawTransaction.DeclareAsync(Session);
                    await Session.SettleAsync(delivery.Id, transaction.State(Accepted));
                    await transaction.RollBackAsync();
                    break;
                default:
                    await link.DetachAsync();
                    link = await ListenAsync(Session, Orders);
                    break;
            }
        }

        await WhenCountsAsync(ready: 1, unacked: 0, "q");
        await WhenCountsAsync(ready: 0, unacked: 0, "orders");
    }

    /// <summary>Spring's <c>JmsTemplate</c> receives one message of its prefetch, and then closes the consumer.</summary>
    [Theory]
    [InlineData("detach", 0u)]
    [InlineData("end", 0u)]
    [InlineData("close", 0u)]
    [InlineData("drain and release", 0u)]
    [InlineData("release", 1u)]
    [InlineData("crash", 1u)]
    public async Task A_prefetch_that_is_given_back_in_good_order_counts_no_failure(string end, uint failures)
    {
        await DeclareAsync("orders", ("x-queue-type", "quorum"));
        await FillAsync(3, "orders");
        RawSession session = await BeginAsync();
        RawLink link = await ListenAsync(session, Orders);
        RawDelivery[] first = await link.ReceiveAsync(3);
        await session.AcceptAsync(first[0]);
        await WhenCountsAsync(ready: 0, unacked: 2, "orders");

        await (end switch
        {
            "detach" => link.DetachAsync(),
            "end" => session.EndAsync(),
            "close" => session.Client.CloseAsync(),
            "crash" => Task.Run(session.Client.Dispose),
            _ => ReleaseAsync(),
        });

        RawDelivery[] again = await (await Session.ReceiverAsync(Orders, 2)).ReceiveAsync(2);
        again.Select(each => (each.Text, FailuresOf(each))).ShouldBe([("2", failures), ("3", failures)]);

        async Task ReleaseAsync()
        {
            if (end == "drain and release")
            {
                await DrainAsync(link, 997);
            }

            await session.SettleAsync(first[1].Id, Released, ("last", first[2].Id));
            await link.DetachAsync();
        }
    }

    [Fact]
    public async Task A_message_that_has_expired_in_the_prefetch_is_not_parked()
    {
        Cluster.Clock.Freeze();
        Cluster.FreezeLogTime();
        RawLink sender = await Session.SenderAsync("orders");
        RawLink link = await ListenAsync(Session, "orders");
        await sender.PublishAsync(RawMessage.Of(new Composite("header", ("ttl", 2_000u)), RawMessage.Data("late")));
        await sender.PublishAsync(RawMessage.Of(RawMessage.Data("refused")));
        RawDelivery[] both = await link.ReceiveAsync(2);
        Cluster.Clock.Advance(TimeSpan.FromSeconds(3));
        Cluster.NodeClock.Advance(TimeSpan.FromSeconds(3));

        var undeliverable = new Composite("modified", ("delivery-failed", true), ("undeliverable-here", true));
        await Session.SettleAsync(both[0].Id, undeliverable, ("last", both[1].Id));

        await WhenCountsAsync(ready: 0, unacked: 0, "orders");
        (await CountsAsync("orders"))!.Value.Parked.ShouldBe(1);
    }

    [Fact]
    public async Task A_steady_consumer_outlives_the_timeout_but_the_message_that_it_forgets_does_not()
    {
        Cluster.Clock.Freeze();
        await DeclareAsync("orders", ("x-consumer-timeout", 10_000));
        await FillAsync(8, "orders");
        RawLink link = await ListenAsync(Session, Orders);
        RawDelivery[] deliveries = await link.ReceiveAsync(8);

        for (int i = 0; i < 6; i++)
        {
            Cluster.Clock.Advance(TimeSpan.FromSeconds(4));
            await Session.AcceptAsync(deliveries[i]);
            await WhenCountsAsync(ready: 0, unacked: 7 - i, "orders");
        }

        await Session.AcceptAsync(deliveries[7]);
        Task<Composite> detach = link.WhenDetachedAsync();
        await AdvanceUntilAsync(detach, TimeSpan.FromMilliseconds(500), expected: TimeSpan.FromSeconds(37));

        (await detach).Text("error.condition").ShouldBe("amqp:link:detach-forced");
        Cluster.Clock.Ahead.TotalSeconds.ShouldBeInRange(34, 50);
        await WhenCountsAsync(ready: 1, unacked: 0, "orders");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_transaction_reads_several_messages_of_a_group_and_keeps_them_from_others(bool commits)
    {
        RawLink link = await GroupAsync(messages: 5);
        RawTransaction transaction = await RawTransaction.DeclareAsync(Session);
        RawDelivery first = await link.ReceiveAsync();
        RawLink other = await ListenAsync(await BeginAsync(), "orders");

        await Session.SettleAsync(first.Id, transaction.State(Accepted));
        RawDelivery second = await link.ReceiveAsync();
        await Session.SettleAsync(second.Id, transaction.State(Accepted));
        RawDelivery third = await link.ReceiveAsync();
        await QuietAsync(other);
        await QuietAsync(link);
        await (commits ? transaction.CommitAsync() : transaction.RollBackAsync());
        await link.DetachAsync();

        (first.Text, second.Text, third.Text).ShouldBe(("1", "2", "3"));
        await other.FlowAsync(10);
        foreach (string text in Numbers(commits ? 3 : 1, 5))
        {
            RawDelivery next = await Cluster.Clock.AdvanceUntilAsync(other.ReceiveAsync(), TimeSpan.FromMilliseconds(200));
            next.Text.ShouldBe(text);
            await other.Session.AcceptAsync(next);
        }
    }

    [Fact]
    public async Task After_a_rollback_the_accepted_messages_of_a_group_stay_valid_but_the_next_one_does_not()
    {
        RawLink link = await GroupAsync(messages: 3);
        await FillAsync(1);
        await (await Session.ReceiverAsync(Queue, 1)).ReceiveAsync();
        Cluster.Clock.Freeze();
        RawTransaction first = await RawTransaction.DeclareAsync(Session);
        uint one = await AcceptAsync(first);
        uint two = await AcceptAsync(first);
        RawDelivery third = await link.ReceiveAsync();
        await first.RollBackAsync();

        RawTransaction overtaking = await RawTransaction.DeclareAsync(Session);
        await Session.SettleAsync(third.Id, overtaking.State(Accepted));
        (await overtaking.CommitAsync()).Name.ShouldBe("rejected");
        RawTransaction again = await RawTransaction.DeclareAsync(Session);
        await Session.SettleAsync(one, again.State(Accepted));
        await Session.SettleAsync(two, again.State(Accepted));

        (await again.CommitAsync()).Name.ShouldBe("accepted");
        (await link.ReceiveAsync()).Text.ShouldBe("3");

        async Task<uint> AcceptAsync(RawTransaction transaction)
        {
            uint id = (await link.ReceiveAsync()).Id;
            await Session.SettleAsync(id, transaction.State(Accepted), ("settled", false));
            return id;
        }
    }

    [Fact]
    public async Task A_message_without_a_priority_ranks_as_4()
    {
        await DeclareAsync("orders", ("x-max-priority", 9));
        RawLink sender = await Session.SenderAsync(Orders);
        foreach (byte? priority in (byte?[])[3, null, 5])
        {
            await sender.PublishAsync(
                RawMessage.Of(new Composite("header", ("priority", priority)), RawMessage.Data($"{priority}")));
        }

        (await TextsAsync(await Session.ReceiverAsync(Orders, 3), 3)).ShouldBe(["5", "", "3"]);
    }

    private static uint FailuresOf(RawDelivery delivery) => (uint?)delivery.Message.Header["delivery-count"] ?? 0;

    /// <summary>Attaches a receiver with the source and the prefetch of Qpid JMS.</summary>
    private static Task<RawLink> ListenAsync(RawSession session, string address, Composite? defaultOutcome = null)
    {
        var source = new Composite(
            "source", ("address", address), ("capabilities", "queue"), ("default-outcome", defaultOutcome ?? Failed));
        return session.ReceiverAsync(null, 1_000, ("source", source));
    }

    /// <summary>Publishes the numbers from 1 as one group to a new queue, and attaches a receiver.</summary>
    private async Task<RawLink> GroupAsync(int messages)
    {
        RawLink sender = await Session.SenderAsync("orders");
        foreach (string text in Numbers(1, messages))
        {
            await sender.PublishAsync(RawMessage.Of(new Composite("properties", ("group-id", "g")), RawMessage.Data(text)));
        }

        return await ListenAsync(Session, "orders", Released);
    }
}
