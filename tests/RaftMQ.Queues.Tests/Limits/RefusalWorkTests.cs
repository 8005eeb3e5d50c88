using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Limits;

/// <summary>A message that is checked against many queues pays for each queue, also if no queue gets the message.</summary>
public sealed class RefusalWorkTests
{
    private const int Queues = 50;

    /// <summary>A copy of <see cref="Work.Refusal"/>. With the constant itself, the tests would pass if it were 0.</summary>
    private const int StepsPerQueue = 24;

    private static readonly Utf8Text Fanout = Utf8Text.Of("amq.fanout");
    private static readonly Publish ToAll = new(new MessageContent(Fanout.Bytes, default, default));

    private readonly TestEngine _test = new();

    [Fact]
    public void Full_queues_cost_steps()
    {
        DeclareQueues(maxMessages: 0);

        _test.Do(ToAll with { MayBePartial = true });

        ShouldHavePaid();
    }

    [Fact]
    public void A_shared_limit_costs_steps()
    {
        DeclareQueues(maxMessages: null);
        _test.Do(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 1)));

        _test.Do(ToAll);

        ShouldHavePaid();
    }

    [Fact]
    public void A_transaction_that_fails_at_its_end_costs_steps()
    {
        DeclareQueues(maxMessages: null);

        _test.Do(new Transaction([], [ToAll, new Publish(new MessageContent("missing"u8.ToArray(), default, default))]));

        ShouldHavePaid();
    }

    [Fact]
    public void A_refused_dead_letter_costs_steps()
    {
        DeclareQueues(maxMessages: 0);
        _test.Declare("source", QueueSettings.Default with { DeadLetters = new(Fanout, null) });
        _test.Publish("source", "m");

        _test.Settle(_test.Receive("source")[0], SettleOutcome.Discard);

        ShouldHavePaid();
    }

    private void DeclareQueues(long? maxMessages) => _test.DoTogether([.. Enumerable.Range(0, Queues).SelectMany(number => new[]
    {
        Request.Encode(new DeclareQueue(QueueName.Of($"{number}"), QueueSettings.Default with { MaxMessages = maxMessages })),
        Request.Encode(new Bind(0, Fanout, Utf8Text.Of($"{number}"), default)),
    })]);

    private void ShouldHavePaid()
    {
        _test.Queue("0").Ready.ShouldBe(0);
        _test.Results.Work.ShouldBeGreaterThan(Queues * StepsPerQueue);
    }
}
