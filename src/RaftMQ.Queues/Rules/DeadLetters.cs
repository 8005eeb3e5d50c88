using RaftMQ.Queues.Results;
using RaftMQ.Queues.Routing;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Sends messages that a queue gives up to its dead-letter target.</summary>
internal sealed class DeadLetters(EngineState state, Router router, Space space, Arrivals arrivals)
{
    /// <summary>The most queues that get one dead letter, so that each step is short.</summary>
    private const int MaxQueues = 16;

    private readonly List<Queue> _targets = [];

    // Many messages of a queue often die together. They share the object that says how.
    private (Origin? Before, Queue? Queue, DeathReason Reason, long Seconds, DeadLetterTarget? Target) _last;
    private Origin? _lastOrigin;

    /// <summary>Sends a detached message to the dead-letter target of its queue.</summary>
    /// <returns>False if it cannot go there. Then nothing has changed.</returns>
    public bool TrySend(Queue queue, ulong position, in Message message, DeathReason reason)
    {
        DeadLetterTarget target = queue.Settings.DeadLetters!;
        Origin origin = OriginAfter(queue, queue.Messages.OriginOf(position, message), reason, target);
        _targets.Clear();
        bool canGo = origin.Deaths.Count <= Origin.MaxDeaths
            && router.TryFind(queue.Name.VirtualHost, target.Exchange, origin.RoutingKey, default, _targets)
            && _targets.Count is > 0 and <= MaxQueues
            && !HasCycle(origin)
            && space.CheckMove(_targets, message.Length).Refusal == Refusal.None;
        if (canGo)
        {
            Message letter = message.Renewed(state.NowMs, hasOrigin: true)
                .Returned(_targets.Count > 1 ? Message.Flag.Shared : Message.Flag.None);
            foreach (Queue to in _targets)
            {
                arrivals.Add(to, letter, Position.PriorityOf(position), origin);

                // It may be served later in this request.
                state.Queues.Reindex(to);
            }
        }

        return canGo;
    }

    /// <summary>Sends a detached dead letter back to the queue that gave it up last.</summary>
    /// <returns>False if that queue is gone or full. Then nothing has changed.</returns>
    public bool TrySendBack(Queue queue, ulong position, in Message message)
    {
        Death death = queue.Messages.OriginOf(position, message)!.Deaths[0];
        _targets.Clear();
        if (state.Queues.Find(new QueueName(death.Queue.Bytes, queue.Name.VirtualHost)) is not { } source)
        {
            return false;
        }

        _targets.Add(source);
        if (space.CheckMove(_targets, message.Length, mayDisplace: false).Refusal != Refusal.None)
        {
            return false;
        }

        bool cameByName = death.Exchange.IsEmpty && death.RoutingKey == death.Queue;
        Origin? origin = cameByName ? null : Origin.Of(death.Exchange, death.RoutingKey);
        arrivals.Add(source, message.Renewed(state.NowMs, hasOrigin: !cameByName), Position.PriorityOf(position), origin);
        return true;
    }

    private bool HasCycle(Origin origin)
    {
        foreach (Queue queue in _targets)
        {
            if (origin.IsCycleTo(new Utf8Text(queue.Name.Utf8)))
            {
                return true;
            }
        }

        return false;
    }

    private Origin OriginAfter(Queue queue, Origin? before, DeathReason reason, DeadLetterTarget target)
    {
        var death = (before, queue, reason, state.NowMs / 1_000, target);
        if (_lastOrigin is null || death != _last)
        {
            var name = new Utf8Text(queue.Name.Utf8);
            _lastOrigin = (before ?? Origin.Of(default, name)).After(name, reason, state.NowMs, target);
            _last = death!;
        }

        return _lastOrigin;
    }
}
