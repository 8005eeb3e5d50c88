using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>Histories that random requests almost never reach.</summary>
public sealed class RareHistoryTests
{
    private readonly Comparison _comparison = new();
    private uint _run;

    [Fact]
    public void A_dead_letter_changes_which_queue_is_due_next()
    {
        Do(new OpenRun(1, 0, Nonce: 7));
        _run = _comparison.Model.Runs.Single().Id;
        Do(new ChangeLimits(LimitChanges.To(new EngineLimits { WorkPerAdvance = 4 })));
        DeadLetterTarget target = DeadLetterTarget.Queue("second");
        Declare("first", QueueSettings.Default with { TimeToLiveMs = 10, MaxPriority = 1, DeadLetters = target });
        Declare("second", QueueSettings.Default with { TimeToLiveMs = 20, MaxPriority = 1 });
        Declare("third", QueueSettings.Default with { TimeToLiveMs = 30 });
        Do(TestEngine.Message("first", "becomes the first message of the second queue") with { Priority = 1 });
        Do(TestEngine.Message("second", "has expired, but is no longer the first"));
        Do(TestEngine.Message("second", "is due last") with { DelayMs = 40 });
        Do(TestEngine.Message("third", "is due next"));

        _run = 0;
        Do(default(AdvanceTime), waitMs: 100);

        (Queue("second").Delayed, Queue("third").Counters[Departure.Expired]).ShouldBe((1, 1));
    }

    private void Declare(string queue, QueueSettings settings) => Do(new DeclareQueue(QueueName.Of(queue), settings, 0));

    private QueueInfo Queue(string name) => _comparison.Engine.FindQueue(QueueName.Of(name)).ShouldNotBeNull();

    private void Do<T>(T operation, long waitMs = 0)
        where T : IOperation => _comparison.Apply(new HistoryStep(waitMs, _run, 0, [Request.Encode(operation, [])]));
}
