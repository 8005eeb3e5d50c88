using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>
/// Situations that random histories never reach. Each entry is compared with the model.
/// </summary>
public sealed class RareHistories
{
    private readonly Comparison _comparison = new();

    public RareHistories() => _comparison.Apply(HistoryStep.Alone(new OpenRun(1, 0, 1)));

    [Fact]
    public void There_are_a_thousand_virtual_hosts_at_most()
    {
        DoTogether([.. Enumerable.Range(0, 1_000).Select(i => Request.Encode(new CreateVirtualHost(Utf8Text.Of($"{i}"))))]);

        Do(new CreateVirtualHost(Utf8Text.Of("one more"))).Refusal.ShouldBe(Refusal.TooManyVirtualHosts);
    }

    [Fact]
    public void There_are_a_thousand_policies_at_most()
    {
        DoTogether([.. Enumerable.Range(0, 1_000).Select(i => Request.Encode(Policy($"{i}")))]);

        Do(Policy("one more")).Refusal.ShouldBe(Refusal.TooManyPolicies);
    }

    [Theory]
    [InlineData(16, 0)]
    [InlineData(17, 1)]
    public void A_dead_letter_goes_to_sixteen_queues_at_most(int queues, int parked)
    {
        Declare("work", new DeadLetterTarget(Utf8Text.Of("amq.fanout"), null));
        for (int i = 0; i < queues; i++)
        {
            Declare($"{i}", null);
            Do(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of($"{i}"), default));
        }

        Do(new Publish(MessageContent.For(QueueName.Of("work"), default)));
        RejectFrom("work");

        _comparison.Engine.FindQueue(QueueName.Of("work"))!.Parked.ShouldBe(parked);
    }

    [Fact]
    public void A_message_dies_in_thirty_two_queues_at_most()
    {
        for (int i = 0; i < 33; i++)
        {
            Declare($"{i}", DeadLetterTarget.Queue($"{i + 1}"));
        }

        Declare("33", null);
        Do(new Publish(MessageContent.For(QueueName.Of("0"), default)));
        for (int i = 0; i < 33; i++)
        {
            RejectFrom($"{i}");
        }

        _comparison.Engine.FindQueue(QueueName.Of("32"))!.Parked.ShouldBe(1);
    }

    [Fact]
    public void A_redrive_in_steps_ends_although_messages_stay_parked()
    {
        var name = QueueName.Of("work");
        Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessagesPerPurge, 2)));
        Do(new DeclareQueue(name, new QueueSettings { MaxMessages = 1, Overflow = QueueOverflow.DropOldest }));
        for (int i = 0; i < 3; i++)
        {
            Do(new Publish(MessageContent.For(name, default)));
            RejectFrom("work");
        }

        Do(new Publish(MessageContent.For(name, default)));
        RequestResult first = Do(new RedriveQueue(name));
        first.ContinueBelow.ShouldNotBe(0UL);

        RequestResult second = Do(
            new RedriveQueue(name) { Number = first.Number, Below = first.ContinueBelow, From = first.ContinueFrom });

        second.ShouldBe(new RequestResult { Number = first.Number });
        _comparison.Engine.FindQueue(name)!.Parked.ShouldBe(3);
    }

    private static SetPolicy Policy(string name) =>
        new(new Policy(0, Utf8Text.Of(name), Utf8Text.Of("none"), 0, new SettingChanges()));

    private void Declare(string queue, DeadLetterTarget? deadLetters) =>
        Do(new DeclareQueue(QueueName.Of(queue), new QueueSettings { DeadLetters = deadLetters }));

    private void RejectFrom(string queue)
    {
        Do(new Take(QueueName.Of(queue), 1, 1_000)).Count.ShouldBe(1);
        ModelDelivery delivery = _comparison.Model.Results.Deliveries.ShouldHaveSingleItem();
        var receipt = new Receipt(delivery.Message.Position, delivery.Message.HandOuts);
        Do(new Settle(delivery.Queue, SettleOutcome.Reject, ReceiptList.Of(receipt)));
    }

    private RequestResult Do<T>(in T operation)
        where T : IOperation => DoTogether(Request.Encode(operation)).ShouldHaveSingleItem();

    private IReadOnlyList<RequestResult> DoTogether(params byte[][] requests) =>
        _comparison.Apply(new HistoryStep(0, 1, 0, requests))!.Requests;
}
