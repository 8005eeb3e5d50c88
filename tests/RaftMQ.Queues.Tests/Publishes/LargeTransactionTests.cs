using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Publishes;

/// <summary>The work of one transaction is bounded.</summary>
public sealed class LargeTransactionTests
{
    private readonly TestEngine _engine = new();

    [Theory]
    [InlineData(5_000, Refusal.StaleReceipt)]
    [InlineData(5_001, Refusal.TooManyReceipts)]
    public void A_transaction_has_ten_thousand_receipts_at_most(int receiptsPerSettle, Refusal refusal)
    {
        uint queue = _engine.Declare("a");
        Receipt[] receipts = [.. Enumerable.Repeat(new Receipt(1, 1), receiptsPerSettle)];
        var settle = new Settle(queue, SettleOutcome.Accept, ReceiptList.Of(receipts));

        _engine.Do(new Transaction([settle, settle], [])).Refusal.ShouldBe(refusal);
    }

    [Fact]
    public void A_transaction_routes_a_hundred_thousand_messages_to_queues_at_most()
    {
        var exchange = Utf8Text.Of("amq.fanout");
        string[] names = [.. Enumerable.Range(0, 125).Select(i => $"{i}")];
        _engine.DoTogether(
            [.. names.Select(name => Request.Encode(new DeclareQueue(QueueName.Of(name), QueueSettings.Default)))]);
        _engine.DoTogether([.. names.Select(name => Request.Encode(new Bind(0, exchange, Utf8Text.Of(name), default)))]);
        var publish = new Publish(new MessageContent(exchange.Bytes, default, default));

        RequestResult result = _engine.Do(new Transaction([], [.. Enumerable.Repeat(publish, 801)]));

        result.ShouldBe(new RequestResult { Refusal = Refusal.TooManyRoutedMessages, Limit = 100_000, RefusedOperation = 800 });
        _engine.Engine.MessageCount.ShouldBe(0);
    }
}
