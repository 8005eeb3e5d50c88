using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Groups;

/// <summary>Message groups. The first letter of a body is its group.</summary>
public sealed class GroupingTests
{
    private static readonly QueueName Queue = QueueName.Of("q");
    private static readonly QueueSettings Ordered = QueueSettings.Default with { MaxPerGroup = 1, IsolatePoison = false };
    private readonly TestEngine _engine = new();

    [Fact]
    public void A_group_is_delivered_in_order_and_beside_other_groups()
    {
        _engine.Declare("q", Ordered with { MaxPriority = 9 });
        Publish("a1", "a2", "b1");
        _engine.Do(Grouped("a3") with { Priority = 9 });
        _engine.Publish("q", "none");

        Delivery[] first = Expect("a1", "b1", "none");
        _engine.Queue("q").Blocked.ShouldBe(2);
        _engine.Engine.Messages(Queue, MessageState.Blocking).Select(each => _engine.BodyOf(each.Message)).ShouldBe(["a1"]);

        _engine.Settle(first[0], SettleOutcome.Accept);
        Expect("a2");
    }

    [Fact]
    public void A_retry_delay_stops_only_the_group_of_the_failed_message()
    {
        _engine.Declare("q", Ordered);
        Publish("a1", "a2");
        _engine.Settle(Expect("a1")[0], SettleOutcome.Fail);
        _engine.Subscribe("q", consumer: 1, prefetch: 10);

        Publish("b1");
        _engine.Delivered().ShouldBe(["b1"]);

        _engine.Wait(1_250);
        _engine.Delivered().ShouldBe(["a1"]);
    }

    [Fact]
    public void A_parked_message_frees_its_group_and_waits_for_its_turn_after_a_redrive()
    {
        _engine.Declare("q", Ordered);
        Publish("a1", "a2", "a3");
        _engine.Settle(Expect("a1")[0], SettleOutcome.Reject);

        _engine.Do(new RedriveQueue(Queue));

        _engine.Settle(Expect("a2")[0], SettleOutcome.Accept);
        Expect("a1");
    }

    [Fact]
    public void Messages_that_return_obey_a_lowered_limit_and_a_late_accept_still_counts()
    {
        _engine.Declare("q", Ordered with { MaxPerGroup = 3, RetryDelayMs = 0 });
        Publish("a1", "a2", "a3");
        Delivery[] late = Expect("a1", "a2", "a3");
        SetLimit(1);

        _engine.Wait(30_000);

        _engine.Settle(late[1], SettleOutcome.Accept).ShouldBe(SettleResult.Done);
        _engine.Settle(Expect("a1")[0], SettleOutcome.Accept);
        Expect("a3");
    }

    [Fact]
    public void A_backlog_is_delivered_completely_while_the_limit_rises_and_is_turned_off()
    {
        _engine.Declare("q", Ordered);
        string[] bodies = [.. Enumerable.Range(0, 20).Select(i => $"a{i}")];
        Publish(bodies);

        for (int i = 0; i < bodies.Length; i++)
        {
            SetLimit(i < 3 ? 1 : i < 10 ? 5 : 0);
            Delivery next = _engine.Receive("q").ShouldHaveSingleItem();
            _engine.BodyOf(next.Message).ShouldBe(bodies[i]);
            _engine.Settle(next, SettleOutcome.Accept);
        }
    }

    [Fact]
    public void A_message_for_tomorrow_does_not_stop_its_group_today()
    {
        _engine.Declare("q", Ordered);
        _engine.Do(Grouped("a1") with { DelayMs = 86_400_000 });
        Publish("a2");

        Expect("a2");
    }

    [Theory]
    [InlineData(QueueType.Quorum)]
    [InlineData(QueueType.Classic)]
    public void A_full_queue_drops_blocked_messages_first_if_they_are_older_and_a_purge_removes_them(QueueType type)
    {
        _engine.Declare("q", Ordered with { Type = type, MaxMessages = 2, Overflow = QueueOverflow.DropOldest });
        Publish("a1");
        Expect("a1");

        Publish("a2", "a3", "b1");

        Expect("b1");
        _engine.Engine.Messages(Queue, MessageState.Blocked).Select(each => _engine.BodyOf(each.Message)).ShouldBe(["a3"]);
        _engine.Do(new PurgeQueue(Queue)).Purged.Messages.ShouldBe(1);
    }

    [Fact]
    public void A_message_that_expired_while_it_was_blocked_is_not_delivered()
    {
        _engine.Declare("q", Ordered with { TimeToLiveMs = 100 });
        Publish("a1", "a2");
        Delivery head = Expect("a1")[0];
        _engine.Wait(101);
        Publish("a3");

        _engine.Settle(head, SettleOutcome.Accept);

        Expect("a3");
    }

    [Fact]
    public void A_message_that_is_kept_only_for_a_repeated_request_does_not_block_its_group()
    {
        _engine.Declare("q", Ordered);
        Publish("a1", "a2");

        _engine.Do(new Receive(Queue, 10, 0) { RemoveAtDeadline = true }, key: "k");

        _engine.Delivered().ShouldBe(["a1"]);
        Expect("a2");
    }

    [Theory]
    [InlineData(7L)]
    [InlineData("")]
    [InlineData(true)]
    public void Only_a_queue_with_groups_refuses_an_invalid_group(object group)
    {
        _engine.Declare("q", Ordered);
        _engine.Do(Grouped("m", group)).Refusal.ShouldBe(Refusal.InvalidGroup);

        SetLimit(0);
        _engine.Do(Grouped("m", group)).Refusal.ShouldBe(Refusal.None);
    }

    internal static Publish Grouped(string body, object? group = null)
    {
        var properties = new MessageProperties { Headers = FieldTable.Of([new(MessageGroup.Header, group ?? body[..1])]) };
        return new Publish(TestEngine.Message("q", body).Content with { Properties = properties.Encode() });
    }

    private void Publish(params string[] bodies) => Array.ForEach(bodies, body => _engine.Do(Grouped(body)));

    private void SetLimit(int limit) =>
        _engine.Do(new ChangeQueue(Queue, new SettingChanges().Set(QueueSetting.MaxPerGroup, limit)));

    private Delivery[] Expect(params string[] bodies)
    {
        Delivery[] received = _engine.Receive("q", max: 10);
        _engine.Delivered().ShouldBe(bodies);
        return received;
    }
}
