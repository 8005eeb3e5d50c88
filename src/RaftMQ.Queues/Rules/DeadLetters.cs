using RaftMQ.Queues.Results;
using RaftMQ.Queues.Routing;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Sends messages that a queue gives up to its dead-letter target.</summary>
internal sealed class DeadLetters(EngineState state, RequestScope scope, Router router, Space space, Arrivals arrivals)
{
    private readonly List<Queue> _targets = [];

    // Many messages of a queue often die together. They share the object that says how.
    private (Origin? Before, Queue? Queue, DeathReason Reason, long Seconds, DeadLetterTarget? Target) _last;
    private Origin? _lastOrigin;

    /// <summary>Sends a detached message to the dead-letter target of its queue.</summary>
    /// <returns>Unless it was sent, nothing has changed.</returns>
    public DeadLetterOutcome Send(Queue queue, ulong position, in Message message, DeathReason reason)
    {
        scope.HasPostponed |= scope.DeadLetterWork <= 0;
        DeadLetterOutcome outcome = scope.HasPostponed ? DeadLetterOutcome.NoWorkLeft : Move(queue, position, message, reason);
        scope.Results.DeadLetters.Add(outcome);
        return outcome;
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
        bool cameByName = death.Exchange.IsEmpty && death.RoutingKey == death.Queue;
        Origin? origin = cameByName ? null : Origin.Of(death.Exchange, death.RoutingKey);
        DeadLetterOutcome outcome = OutcomeOf(space.CheckMove(_targets, message, origin, mayDisplace: false));
        scope.Results.DeadLetters.Add(outcome);
        if (outcome != DeadLetterOutcome.Sent)
        {
            return false;
        }

        arrivals.Add(source, message.Renewed(state.NowMs, hasOrigin: !cameByName), Position.PriorityOf(position), origin);
        return true;
    }

    private DeadLetterOutcome Move(Queue queue, ulong position, in Message message, DeathReason reason)
    {
        DeadLetterTarget target = queue.Settings.DeadLetters!;
        Origin origin = OriginAfter(queue, queue.Messages.OriginOf(position, message), reason, target);
        _targets.Clear();
        Route route = router.Find(queue.Name.VirtualHost, target.Exchange, origin.RoutingKey, default, _targets);

        // The origin is encoded, and each of its deaths is compared with each target.
        long steps =
            route.Steps + (origin.Deaths.Count * (Work.Message + _targets.Count)) + (origin.Encoded.Length / Work.BytesPerStep);
        long withCopies = steps + ((long)_targets.Count * (Work.Copy + Work.Queue));
        scope.Work += steps;
        scope.SpendOnDeadLetter(withCopies);
        if (withCopies > state.Limits.MaxWorkPerRequest)
        {
            return DeadLetterOutcome.TooMuchWork;
        }

        if (origin.Deaths.Count > Origin.MaxDeaths || _targets.Count == 0 || HasCycle(origin))
        {
            return DeadLetterOutcome.Refused;
        }

        if (OutcomeOf(space.CheckMove(_targets, message, origin)) is not DeadLetterOutcome.Sent and var outcome)
        {
            return outcome;
        }

        Message letter = message.Renewed(state.NowMs, hasOrigin: true)
            .Returned(_targets.Count > 1 ? Message.Flag.Shared : Message.Flag.None);
        foreach (Queue to in _targets)
        {
            arrivals.Add(to, letter, Position.PriorityOf(position), origin);

            // It may be served later in this request.
            state.Queues.Reindex(to);
        }

        return DeadLetterOutcome.Sent;
    }

    private static DeadLetterOutcome OutcomeOf(in RequestResult check) => check.Refusal switch
    {
        Refusal.None => DeadLetterOutcome.Sent,
        Refusal.LimitReached => DeadLetterOutcome.NoSpace,
        _ => DeadLetterOutcome.Refused,
    };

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
