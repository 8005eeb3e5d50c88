using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Tests.Settings;
using static RaftMQ.Queues.Consumers.SettleOutcome;

namespace RaftMQ.Queues.Tests.Consumers;

/// <summary>Which returns count and wait, and the order of a quorum queue, as in RabbitMQ 4.3.</summary>
public sealed class ReturnTests
{
    private const string Delays = "delayed-retry-min=100 delayed-retry-max=250 delayed-retry-type=";

    private readonly TestEngine _engine = new();

    [Theory]
    [InlineData("", Nack, 1, false)]
    [InlineData("", Release, 0, false)]
    [InlineData("counted-failures=all-but-nacks", Nack, 0, false)]
    [InlineData("counted-failures=all-but-nacks", Close, 1, false)]
    [InlineData("retry-delay=100", Nack, 1, true)]
    [InlineData("retry-delay=100", Close, 1, false)]
    [InlineData("retry-delay=100", Release, 0, false)]
    [InlineData(Delays + "disabled", Nack, 1, false)]
    [InlineData(Delays + "all", Nack, 0, true)]
    [InlineData(Delays + "all", Close, 1, true)]
    [InlineData(Delays + "all", Release, 0, false)]
    [InlineData(Delays + "failed", Nack, 0, false)]
    [InlineData(Delays + "failed", Fail, 1, true)]
    [InlineData(Delays + "failed", Close, 1, true)]
    [InlineData(Delays + "returned", Nack, 0, true)]
    [InlineData(Delays + "returned", Fail, 1, false)]
    [InlineData(Delays + "returned counted-failures=all-returns", Nack, 1, true)]
    public void A_return_counts_and_waits_as_the_arguments_say(string arguments, SettleOutcome outcome, int failures, bool waits)
    {
        Declare(arguments);
        _engine.Publish("a", "m");

        _engine.Settle(_engine.Receive("a").Single(), outcome);

        StoredMessage stored = _engine.Engine.Messages(QueueName.Of("a")).Single();
        (stored.Message.Failures, stored.State).ShouldBe((failures, waits ? MessageState.Delayed : MessageState.Ready));
    }

    [Fact]
    public void A_delayed_retry_grows_by_its_minimum_up_to_its_maximum()
    {
        Declare(Delays + "all");
        _engine.Publish("a", "m");
        List<long> delays = [];
        foreach (SettleOutcome outcome in (SettleOutcome[])[Nack, Fail, Fail, Nack, Fail, Fail])
        {
            _engine.Settle(_engine.Receive("a").Single(), outcome);
            delays.Add(_engine.Engine.NextAdvanceMs - _engine.Now);
            _engine.Wait(delays[^1]);
        }

        delays.ShouldBe([100, 100, 200, 200, 250, 250]);
    }

    [Fact]
    public void A_quorum_queue_has_32_strict_priorities_and_a_returned_message_keeps_its_place()
    {
        Declare("");
        foreach (byte? priority in (byte?[])[0, 1, 3, null, 5, 4, 9, 31, 20, 255, 30])
        {
            _engine.Do(TestEngine.Message("a", $"{priority}") with { Priority = priority });
        }

        Delivery[] first = _engine.Receive("a", max: 7);
        _engine.Settle(first[6], Nack);
        _engine.Settle(first[1], Nack);
        _engine.Do(TestEngine.Message("a", "new") with { Priority = 6 });

        first.Select(each => _engine.BodyOf(each.Message)).ShouldBe(["31", "255", "30", "20", "9", "5", ""]);
        _engine.Receive("a", max: 10);
        _engine.Delivered().ShouldBe(["255", "new", "", "4", "3", "1", "0"]);
    }

    private void Declare(string arguments) =>
        _engine.Do(new DeclareQueue(QueueName.Of("a"), Written.Queue(QueueType.Quorum, arguments)));
}
