using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Counts three kinds of expiry: an unused queue expires, a message stops being isolated, and the time to live of a message ends.
/// The engine does not report these events, so the class compares the state before and after each entry.
/// </summary>
internal sealed class ExpirySituations(SituationCounts situations, QueueEngine machine)
{
    private readonly List<Queue> _queues = [];
    private readonly List<(Queue Queue, StoredMessage Stored)> _due = [];

    public void BeforeEntry(long timeMs)
    {
        _queues.Clear();
        _queues.AddRange(machine.State.Queues.Visible);
        _due.Clear();
        foreach (Queue queue in _queues)
        {
            if (queue.Messages.TryGetFirstOf(Holder.Isolated, 0, out StoredMessage suspect) && suspect.UntilMs <= timeMs)
            {
                _due.Add((queue, suspect));
            }

            if (queue.Messages.TryGetHead(out StoredMessage first)
                && first.Message.DeadlineMs(queue.Settings.TimeToLiveMs) < timeMs && HasFullTargetThatLeadsBack(queue))
            {
                _due.Add((queue, first));
            }
        }
    }

    public void AfterEntry(IReadOnlyList<IOperation> operations)
    {
        bool isTimeStep = operations[0] is AdvanceTime;
        foreach ((Queue queue, StoredMessage before) in _due)
        {
            if (isTimeStep && queue.Messages.TryGet(before.Position, out StoredMessage now))
            {
                situations.CountIf(before.Holder == Holder.Isolated && now.Holder == 0, Situation.IsolationEnded);
                situations.CountIf(before.Holder == 0 && now.Holder == Holder.Parked, Situation.ExpiredIntoFullQueue);
            }
        }

        foreach (Queue queue in _queues)
        {
            if (queue.IsDeleted && !operations.OfType<DeleteQueue>().Any())
            {
                situations.Count(queue.IsAbandoned ? Situation.QueueAutoDeleted
                    : isTimeStep ? Situation.UnusedQueueExpired : Situation.ExclusiveQueueDeleted);
            }
        }
    }

    private bool HasFullTargetThatLeadsBack(Queue queue) =>
        TargetOf(queue) is { Settings.Overflow: QueueOverflow.Reject } target && target != queue && TargetOf(target) == queue
        && target.Messages.Waiting >= target.Settings.MaxMessages;

    private Queue? TargetOf(Queue queue) => queue.Settings.DeadLetters is { Exchange.IsEmpty: true, RoutingKey: { } name }
        ? machine.State.Queues.Find(new QueueName(name.Bytes, queue.Name.VirtualHost))
        : null;
}
