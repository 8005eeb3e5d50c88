using RaftMQ.Queues;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Testing.Amqp10.Amqp10Codec;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>What only a client of AMQP 1.0 can make a node hold. The node has little memory for its clients.</summary>
public sealed class ScarceMemoryTests : Amqp10Test
{
    private const int Budget = 4_000_000;

    private static (string, object?) Browse =>
        ("source", new Composite("source", ("address", Queue), ("distribution-mode", "copy")));

    private ByteBudget Memory => Cluster.BrokerOf(1).Memory;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Readers_whose_windows_close_within_large_messages_are_not_evicted(bool browses)
    {
        const int Consumers = 12;
        byte[] body = await PublishLargeAsync(Consumers, Budget / 4);
        List<(RawLink Link, RawFrame First)> begun = [];
        for (int i = 0; i < Consumers; i++)
        {
            RawLink link = await BeginWithWindowOfOneAsync(browses ? [Browse] : []);
            begun.Add((link, await link.NextAsync("transfer")));
        }

        foreach ((RawLink link, RawFrame first) in begun)
        {
            await link.Session.FlowAsync(("incoming-window", 1_000));
            byte[] whole = [.. first.Payload, .. (await link.ReceiveAsync()).Message.Bytes];
            whole.AsSpan().EndsWith(body).ShouldBeTrue();
        }
    }

    [Fact]
    public async Task A_link_may_detach_within_a_message_whose_payload_was_dropped()
    {
        await PublishLargeAsync(1, Budget * 3 / 4);
        RawLink link = await BeginWithWindowOfOneAsync();
        await link.NextAsync("transfer");
        await TestCluster.EventuallyAsync(() => Memory.BytesOf(MemoryUse.Outgoing) == 0);
        using (await TakeAllPermitsAsync())
        {
            // The rest of the message enters the outbox, and waits there for memory.
            await link.Session.FlowAsync(("incoming-window", 1_000));
            await link.Session.SendAsync(new Composite("detach", ("handle", link.Handle), ("closed", true)));
            await WhenCountsAsync(ready: 1, unacked: 0);
        }

        (await link.ExpectAsync("detach"))["error"].ShouldBeNull();
        await SyncAsync(link.Session);
    }

    [Fact]
    public async Task A_browser_waits_for_the_memory_of_its_page_and_may_detach_meanwhile()
    {
        await FillAsync(1);
        await PublishLargeAsync(1, Budget / 8);
        RawLink browser;
        using (TakeMostOfTheShare())
        using (await TakeAllPermitsAsync())
        {
            RawLink impatient = await Session.ReceiverAsync(null, 1, Browse);
            browser = await Session.ReceiverAsync(null, 1, Browse);
            await FillAsync(1);
            await QuietAsync(browser, credit: 1);
            (await impatient.DetachAsync())["error"].ShouldBeNull();
        }

        (await browser.ReceiveAsync()).Text.ShouldBe("1");
    }

    [Fact]
    public async Task A_drain_of_a_browser_without_payloads_goes_on_behind_messages_that_have_left()
    {
        await FillAsync(1);
        await PublishLargeAsync(1, Budget / 8);
        await FillAsync(2);
        using (TakeMostOfTheShare())
        {
            RawSession narrow = await (await OpenAsync()).BeginAsync(("incoming-window", 1));
            RawLink browser = await narrow.AttachReceiverAsync(null, Browse);
            await browser.FlowAsync(3, ("drain", true));
            await browser.ReceiveAsync();
            await (await Session.ReceiverAsync(Queue, 2, ("snd-settle-mode", 1))).ReceiveAsync(2);
            await WhenCountsAsync(ready: 2, unacked: 0);

            await narrow.FlowAsync(("incoming-window", 1_000));

            (await TextsAsync(browser, 2)).ShouldBe(["1", "2"]);
            (await browser.ExpectAsync("flow")).Number("delivery-count").ShouldBe(3u);
        }
    }

    [Fact]
    public async Task A_drain_gets_its_reply_while_the_session_may_hold_no_more_messages()
    {
        await FillAsync(2_005);
        RawLink link = await Session.ReceiverAsync(Queue, 2_000);
        RawDelivery[] held = await link.ReceiveAsync(2_000);
        using (TakeMostOfTheShare())
        {
            (await DrainAsync(link, 10)).ShouldBeEmpty();

            await Session.SettleAsync(held[0].Id, Accepted, ("last", held[^1].Id));
            (await DrainAsync(link, 10)).ShouldBe(Numbers(2_001, 2_005));
        }
    }

    [Fact]
    public async Task Properties_of_a_connection_that_are_much_larger_than_their_frame_are_refused()
    {
        // An array of 32 times ulong 0 has four bytes.
        object?[] arrays = [.. Enumerable.Repeat(new Encoded(0xE0, 2, 32, 0x44), 300)];
        RawAmqp10Client client = await OpenAsync(("properties", SymbolMap(("p", arrays))));

        (await ErrorAsync(client)).ShouldBe("close amqp:invalid-field");
        await BeginAsync(("properties", SymbolMap(("p", new string('p', 8_000)))));
    }

    private protected override Task<TestCluster> StartClusterAsync() =>
        TestCluster.StartAsync(configure: node => node with { ClientBytes = Budget });

    private async Task<byte[]> PublishLargeAsync(int messages, int bytes)
    {
        byte[] body = new byte[bytes];
        new Random(1).NextBytes(body);
        RawLink sender = await Session.SenderAsync(Queue);
        for (int i = 0; i < messages; i++)
        {
            (await sender.PublishAsync(RawMessage.Of(RawMessage.Data(body)))).Name.ShouldBe("accepted");
        }

        return body;
    }

    private async Task<RawLink> BeginWithWindowOfOneAsync(params (string, object?)[] attach) =>
        await (await (await OpenAsync()).BeginAsync(("incoming-window", 1))).ReceiverAsync(Queue, 1, attach);

    /// <summary>Makes memory scarce for the tenant of the test's clients, until the result is disposed.</summary>
    private Permits TakeMostOfTheShare()
    {
        ByteBudget.Holder holder = Memory.Open(fixedBytes: 0, new MeteredClient());
        holder.TryJoin(new Tenant(QueueName.Of("q").VirtualHost));
        Reservation most = holder.Reserve(MemoryUse.Incoming);
        most.Add(Budget * 2 / 3);
        holder.IsScarce.ShouldBeTrue();
        return [most, holder];
    }

    /// <summary>Four other tenants overcommit, so that no large read can begin until the result is disposed.</summary>
    private async Task<IDisposable> TakeAllPermitsAsync()
    {
        var permits = new Permits();
        for (int i = 0; i < 4; i++)
        {
            ByteBudget.Holder holder = Memory.Open(fixedBytes: 0, new MeteredClient());
            holder.TryJoin(new Tenant(User: $"other{i}"));
            Reservation permit = holder.Reserve(MemoryUse.Outgoing);
            permits.AddRange([permit, holder]);
            await permit.AddAsync(2 * Budget, default);
        }

        return permits;
    }

    private sealed class Permits : List<IDisposable>, IDisposable
    {
        public void Dispose() => ForEach(each => each.Dispose());
    }
}
