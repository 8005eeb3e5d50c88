using RaftMQ.Broker.Consumers;
using RaftMQ.Broker.Messages;
using RaftMQ.Broker.Problems;
using RaftMQ.Connections.Channels;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;

namespace RaftMQ.Integration.Tests.Connections.Channels;

public sealed class UnsettledMessagesTests : ConnectionTest
{
    private const int PlaceBytes = 76;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Any_order_of_deliveries_settlements_and_rollbacks_takes_the_right_tags(int seed)
    {
        var random = new Random(seed);
        using var unsettled = new UnsettledMessages(Connection.Memory, Connection.Session);
        SortedSet<ulong> expected = [];
        List<UnsettledMessage> taken = [];
        int last = 0;
        Action[] steps =
        [
            Deliver, Deliver, Deliver, Deliver,
            () => unsettled.NextTag().ShouldBe((ulong)++last),
            () => Check(AnyTag(), tag => unsettled.Take(tag) is { } one ? [one] : null, isMultiple: false),
            () => Check(AnyTag(), unsettled.TakeUpTo, isMultiple: true),
            () => taken.Clear(),
            Rollback,
        ];
        for (int i = 0; i < 1_000; i++)
        {
            steps[random.Next(steps.Length)]();
            unsettled.Count.ShouldBe(expected.Count);
        }

        unsettled.TakeAll().Select(message => message.Tag).ShouldBe(expected);
        unsettled.TakeAll().ShouldBeEmpty();

        ulong AnyTag() => (ulong)Math.Max(0, last + 1 - random.Next(10));

        void Deliver()
        {
            unsettled.Add(default).ShouldBe((ulong)++last);
            expected.Add((ulong)last);
        }

        void Check(ulong tag, Func<ulong, List<UnsettledMessage>?> take, bool isMultiple)
        {
            ulong[] tags = [.. expected.Where(each => expected.Contains(tag) && (isMultiple ? each <= tag : each == tag))];
            List<UnsettledMessage>? messages = take(tag);
            (messages is null).ShouldBe(tags.Length == 0);
            (messages ?? []).Select(message => message.Tag).ShouldBe(tags);
            expected.ExceptWith(tags);
            taken.AddRange(messages ?? []);
        }

        void Rollback()
        {
            unsettled.Return(taken, taken.Count);
            expected.UnionWith(taken.Select(message => message.Tag));
            taken.Clear();
        }
    }

    [Fact]
    public void The_table_counts_as_memory_and_shrinks_after_a_burst()
    {
        using var unsettled = new UnsettledMessages(Connection.Memory, Connection.Session);
        Deliver(unsettled, 20_000);
        BytesOf(MemoryUse.Buffered).ShouldBeInRange(20_000 * PlaceBytes, 3 * 20_000 * PlaceBytes);

        unsettled.TakeAll();

        BytesOf(MemoryUse.Buffered).ShouldBeLessThanOrEqualTo(8_192 * PlaceBytes);
        unsettled.Dispose();
        BytesOf(MemoryUse.Buffered).ShouldBe(0);
    }

    [Fact]
    public void Each_rollback_returns_its_own_settlements_once_and_frees_the_memory_of_the_transaction()
    {
        using var unsettled = new UnsettledMessages(Connection.Memory, Connection.Session);
        using var transaction =
            new ChannelTransaction(Connection.Memory, Connection.Session, unsettled, new Settlements(Connection.Session));
        Deliver(unsettled, 10);
        long tableBytes = BytesOf(MemoryUse.Buffered);
        var content = new MessageContent(default, "a"u8.ToArray(), new byte[1_000]);
        for (int round = 0; round < 3; round++)
        {
            transaction.Begin();
            transaction.Add(NewMessage.From(Connection.Session.VirtualHost.Id, content, Connection.Session.Caller));
            transaction.TryAdd(SettleOutcome.Accept, unsettled.TakeUpTo(4)!).ShouldBeTrue();
            transaction.Begin();
            transaction.TryAdd(SettleOutcome.Accept, unsettled.TakeUpTo(6)!).ShouldBeTrue();
            (transaction.UncommittedPublishes, transaction.UncommittedSettlements).ShouldBe((1, 6));
            BytesOf(MemoryUse.Incoming).ShouldBeInRange(1_300, 1_500);
            BytesOf(MemoryUse.Buffered).ShouldBeGreaterThan(tableBytes);

            transaction.Rollback();

            (unsettled.Count, transaction.IsOn).ShouldBe((10, true));
            (BytesOf(MemoryUse.Incoming), BytesOf(MemoryUse.Buffered)).ShouldBe((0L, tableBytes));
        }
    }

    [Theory]
    [InlineData(false, 1_000, 2_000)]
    [InlineData(true, 1, 64)]
    public void A_table_of_a_usual_size_shrinks_only_while_memory_is_scarce(bool isScarce, int minPlaces, int maxPlaces)
    {
        using var unsettled = new UnsettledMessages(Connection.Memory, Connection.Session);
        Deliver(unsettled, 1_000);
        MakeMemoryScarce(isScarce);

        unsettled.TakeUpTo(999);

        (unsettled.FreePlaces + 1).ShouldBeInRange(minPlaces, maxPlaces);
        BytesOf(MemoryUse.Buffered).ShouldBe((unsettled.FreePlaces + 1) * PlaceBytes);
        unsettled.Dispose();
        unsettled.Count.ShouldBe(0);
    }

    [Fact]
    public void An_evicted_connection_grows_neither_its_table_nor_its_transaction()
    {
        using var unsettled = new UnsettledMessages(Connection.Memory, Connection.Session);
        using ChannelTransaction transaction = Begin(unsettled, queues: 0, messagesOfEach: 0);
        Broker.Memory.EndLargestHolders(1);

        unsettled.Add(default).ShouldBe(1UL);
        unsettled.Return([new UnsettledMessage(1, default, 0)], 1);

        (unsettled.Count, BytesOf(MemoryUse.Buffered)).ShouldBe((0, 0L));
        transaction.TryAdd(SettleOutcome.Accept, [default]).ShouldBeFalse();
        transaction.UncommittedSettlements.ShouldBe(0);
    }

    [Theory]
    [InlineData(MessageSession.MaxTransactionParts, 1, 1)]
    [InlineData(MessageSession.MaxTransactionParts + 1, 1, 2)]
    [InlineData(1, MessageSession.MaxTransactionReceipts, 1)]
    [InlineData(1, MessageSession.MaxTransactionReceipts + 1, 2)]
    public async Task Settlements_beyond_one_request_are_committed_in_parts_and_only_without_a_publish(
        int queues, int messagesOfEach, int requests)
    {
        using var unsettled = new UnsettledMessages(Connection.Memory, Connection.Session);
        using ChannelTransaction settling = Begin(unsettled, queues, messagesOfEach);
        await settling.CommitAsync(returnsUnroutable: true);
        (Node.Submitted.Count, settling.UncommittedSettlements, BytesOf(MemoryUse.Buffered)).ShouldBe((requests, 0, 0L));

        using ChannelTransaction publishing = Begin(unsettled, queues, messagesOfEach);
        publishing.Add(NewMessage.From(0, new MessageContent(default, "a"u8.ToArray(), default), Connection.Session.Caller));
        Exception? refusal = await Record.ExceptionAsync(() => publishing.CommitAsync(returnsUnroutable: true));

        (refusal?.GetType()).ShouldBe(requests == 1 ? null : typeof(TransactionException), $"{refusal}");
    }

    [Theory]
    [InlineData(1, typeof(ProblemException), "")]
    [InlineData(MessageSession.MaxTransactionReceipts, typeof(TransactionException), "10000 of its 10001 settlements")]
    public async Task A_stale_settlement_in_a_later_part_tells_how_much_was_committed(int earlier, Type refusal, string text)
    {
        using var unsettled = new UnsettledMessages(Connection.Memory, Connection.Session);
        using ChannelTransaction transaction = Begin(unsettled, queues: 1, earlier);
        var stale = new DeliveryReceipt(await DeclareQueueAsync(), new Receipt(1, 1));
        transaction.TryAdd(SettleOutcome.Accept, [new UnsettledMessage(0, stale, 0)]);

        (await Assert.ThrowsAsync(refusal, () => transaction.CommitAsync(returnsUnroutable: true))).Message.ShouldContain(text);
    }

    /// <summary>Begins a transaction that settles messages of queues that do not exist. The broker ignores those.</summary>
    private ChannelTransaction Begin(UnsettledMessages unsettled, int queues, int messagesOfEach)
    {
        var transaction =
            new ChannelTransaction(Connection.Memory, Connection.Session, unsettled, new Settlements(Connection.Session));
        transaction.Begin();
        IEnumerable<UnsettledMessage> messages =
            from queue in Enumerable.Range(1_000, queues)
            from position in Enumerable.Range(1, messagesOfEach)
            select new UnsettledMessage(0, new DeliveryReceipt((uint)queue, new Receipt((ulong)position, 1)), 0);
        transaction.TryAdd(SettleOutcome.Accept, [.. messages]).ShouldBeTrue();
        return transaction;
    }

    private static void Deliver(UnsettledMessages unsettled, int messages)
    {
        for (int i = 0; i < messages; i++)
        {
            unsettled.Add(default);
        }
    }
}
