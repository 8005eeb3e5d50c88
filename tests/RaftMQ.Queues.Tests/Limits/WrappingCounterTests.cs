using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.State;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Limits;

/// <summary>
/// Counters wrap without harm. The tests set the counters close to their maximum, because counting would take days.
/// </summary>
public sealed class WrappingCounterTests
{
    private static readonly QueueName Jobs = QueueName.Of("jobs");

    private readonly QueueEngine _engine = new();
    private readonly EngineResults _results = new();

    public WrappingCounterTests()
    {
        _engine.Apply(new CommittedEntry(1, 1, BatchWriter.Alone(new OpenRun(1, 0, 1))), _results);
        Do(new DeclareQueue(Jobs, QueueSettings.Default));
    }

    [Theory]
    [InlineData(1_048_575, 1_048_576)]
    [InlineData(Message.MaxDeliveryCount, 1)]
    public void A_message_is_delivered_however_often_it_was_requeued(int before, int next)
    {
        Do(TestEngine.Message("jobs", "m"));
        Queue queue = _engine.State.Queues.Find(Jobs)!;
        queue.Messages.TryGetHead(out StoredMessage stored);
        queue.Messages.Remove(stored);
        queue.Messages.AddReady(stored.Position, stored.Message.Restored(before, 0));

        Do(new Receive(Jobs, 1, 1_000));

        Message message = _results.Deliveries.ShouldHaveSingleItem().Message;
        (message.DeliveryCount, message.Entry, message.PublishedMs)
            .ShouldBe((next, stored.Message.Entry, stored.Message.PublishedMs));
        RequireSnapshot();
        Do(new Settle(
            queue.Id, SettleOutcome.Accept, ReceiptList.Of(new(stored.Position, before), new(stored.Position, next))));
        _results.Settled.ShouldBe([SettleResult.Stale, SettleResult.Done]);
    }

    [Fact]
    public void The_numbers_of_queues_exchanges_bindings_and_virtual_hosts_wrap_past_those_in_use()
    {
        Do(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of("jobs"), default));
        EngineState state = _engine.State;
        state.Queues.NextId = state.VirtualHosts.NextId = uint.MaxValue;
        state.Topology.NextExchange = state.Topology.NextBinding = uint.MaxValue;

        (uint, uint, uint)[] numbers = [.. "ab".Select(letter => (
            Do(new DeclareQueue(QueueName.Of($"{letter}"), QueueSettings.Default)).Declared.Id,
            Do(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of($"{letter}"), default)).Changed.Id,
            Do(new CreateVirtualHost(Utf8Text.Of($"{letter}"))).Declared.Id))];

        numbers.ShouldBe([(uint.MaxValue, uint.MaxValue, uint.MaxValue), (2, 2, 1)]);
        Do(new Publish(new MessageContent("amq.fanout"u8.ToArray(), default, default))).Published.QueueCount.ShouldBe(3);
        RequireSnapshot();
    }

    private void RequireSnapshot()
    {
        using EngineSnapshot snapshot = _engine.Capture();
        QueueEngine.Restore(snapshot.Encode(1_000), snapshot.StateHash, snapshot.Features)
            .MessageCount.ShouldBe(_engine.MessageCount);
    }

    private RequestResult Do<T>(T operation)
        where T : IOperation
    {
        var writer = new BatchWriter();
        writer.TryAdd(Request.Encode(operation));
        byte[] entry = writer.Complete(1, _engine.FindRun(1)!.Value.LastBatch + 1);
        _engine.Apply(new CommittedEntry(_engine.LastIndex + 1, 1_000, entry), _results);
        _results.Requests[0].Refusal.ShouldBe(Refusal.None);
        return _results.Requests[0];
    }
}
