using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>Random histories found these differences, which were then shortened. Each entry is compared with the model.</summary>
public sealed class FoundHistoryTests
{
    private static readonly QueueName Name = QueueName.Of("a");
    private static readonly SettingChanges AutoDelete = new SettingChanges().Set(QueueSetting.AutoDelete, 1);

    private readonly Comparison _comparison = new();

    public FoundHistoryTests() => _comparison.Apply(HistoryStep.Alone(new OpenRun(1, 0, 1)));

    [Fact]
    public void A_queue_without_consumers_stays_when_it_becomes_auto_delete()
    {
        DeclareAndLoseConsumer();

        Do(new ChangeQueue(Name, AutoDelete));

        _comparison.Engine.FindQueue(Name).ShouldNotBeNull();
    }

    [Fact]
    public void A_receive_that_gets_nothing_does_not_delete_a_queue()
    {
        DeclareAndLoseConsumer();
        Do(new Publish(MessageContent.For(Name, "1"u8.ToArray())) { DelayMs = 1_000 });
        Do(new ChangeQueue(Name, AutoDelete));

        Do(new Receive(Name, 1, 1_000) { Consumer = 2 }).Received.DeliveryCount.ShouldBe(0);

        _comparison.Engine.FindQueue(Name).ShouldNotBeNull().Delayed.ShouldBe(1);
    }

    [Fact]
    public void A_shared_queue_cannot_become_exclusive_by_a_declaration()
    {
        Do(new DeclareQueue(Name, QueueSettings.Default));

        Do(new DeclareQueue(Name, QueueSettings.Default, owner: 1)).Refusal.ShouldBe(Refusal.Locked);
    }

    [Fact]
    public void A_repeated_take_that_gets_nothing_keeps_its_key()
    {
        Do(new DeclareQueue(Name, QueueSettings.Default));
        Do(new Publish(MessageContent.For(Name, "1"u8.ToArray())));
        var receive = new Receive(Name, 1, 1_000);
        Do(receive, "key").Received.DeliveryCount.ShouldBe(1);
        Do(new PurgeQueue(Name));
        Do(new Settle(1, SettleOutcome.Accept, ReceiptList.Of(new Receipt(Position.Of(0, 1), 1))));

        Do(receive, "key").Received.DeliveryCount.ShouldBe(0);

        Do(new DeleteQueue(Name), "key").Refusal.ShouldBe(Refusal.KeyReused);
    }

    /// <summary>
    /// The engine stores a 15-bit hash of a request with its key, so a client can find two requests that collide.
    /// </summary>
    [Fact]
    public void The_result_of_a_receive_is_never_that_of_a_settle_with_the_same_key()
    {
        Do(new DeclareQueue(Name, QueueSettings.Default));
        Do(new Publish(MessageContent.For(Name, "1"u8.ToArray())));
        Do(new Receive(Name, 1, 1_000), "key").Received.DeliveryCount.ShouldBe(1);
        var results = new EngineResults();
        var writer = new BatchWriter();
        for (uint batch = 0; batch < 200; batch++)
        {
            for (uint i = 1; i <= 1_000; i++)
            {
                var settle = new Settle((batch * 1_000) + i, SettleOutcome.Accept, ReceiptList.Of(new Receipt(1, 1)));
                writer.TryAdd(Request.Encode(settle, "key"u8)).ShouldBeTrue();
            }

            ulong last = _comparison.Engine.LastRunOf(1)!.Value.LastBatch;
            _comparison.Engine.Apply(
                new CommittedEntry(_comparison.Engine.LastIndex + 1, _comparison.NowMs, writer.Complete(1, last + 1)), results);
            results.Requests.Count(result => result.Refusal != Refusal.KeyReused).ShouldBe(0);
        }
    }

    private void DeclareAndLoseConsumer()
    {
        Do(new DeclareQueue(Name, QueueSettings.Default));
        Do(new Subscribe(Name, Consumer: 1, Session: 1, Prefetch: 1));
        Do(new Cancel(1, ReturnHeld: true));
    }

    private RequestResult Do<T>(in T operation, string key = "")
        where T : IOperation =>
        _comparison.Apply(new HistoryStep(0, 1, 0, [Request.Encode(operation, Encoding.UTF8.GetBytes(key))]))!
            .Requests.ShouldHaveSingleItem();
}
