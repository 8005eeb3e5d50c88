using RaftMQ.Queues.Results;
using RaftMQ.Queues.Routing;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Sends messages that a queue gives up to its dead-letter target.</summary>
internal sealed class DeadLetters(EngineState state, RequestScope scope, Router router, Space space, Arrivals arrivals)
{
    /// <summary>A letter that needs its headers takes a log entry for each attempt, so it is retried less often.</summary>
    private const int RetryWithHeadersMs = 10_000;

    private const int RetryMs = 1_000;

    private readonly List<Queue> _targets = [];

    /// <summary>The full queues for which the source keeps a copy.</summary>
    private readonly List<Queue> _owed = [];

    // Many messages of a queue often die together. They share the object that says how.
    private (Origin? Before, Queue? Queue, DeathReason Reason, long Seconds, DeadLetterTarget? Target) _last;
    private Origin? _lastOrigin;

    /// <summary>When a dead letter that cannot be sent now is tried again. All that wait try in the same entry.</summary>
    public long NextRetryMs(bool needsHeaders = false) =>
        state.NowMs - (state.NowMs % RetryMs) + (needsHeaders ? RetryWithHeadersMs : RetryMs);

    /// <summary>Sends a detached message to the dead-letter target of its queue.</summary>
    /// <param name="queue">Its queue.</param>
    /// <param name="position">Its position.</param>
    /// <param name="message">The message, with the reason of its death.</param>
    /// <param name="properties">Its properties; null if they are not known.</param>
    /// <returns>Unless it was sent, nothing has changed.</returns>
    public DeadLetterOutcome Send(Queue queue, ulong position, in Message message, ReadOnlyMemory<byte>? properties)
    {
        scope.HasPostponed |= scope.DeadLetterWork <= 0;
        DeadLetterOutcome outcome = scope.HasPostponed ? DeadLetterOutcome.NoWorkLeft
            : Route(queue, queue.Messages.OriginOf(position, message), message.Reason, properties, out Origin origin)
                ?? Move(queue, message, origin);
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
        bool cameByName = death.Exchange.IsEmpty && death.RoutingKey == death.Queue && !death.HadMoreKeys;
        Origin? origin = cameByName ? null : Origin.Of(death.Exchange, death.RoutingKey, death.HadMoreKeys);
        DeadLetterOutcome outcome = !Space.HasSpaceFor(source, message) ? DeadLetterOutcome.Refused
            : OutcomeOf(space.CheckMove(_targets, message, origin));
        scope.Results.DeadLetters.Add(outcome);
        if (outcome != DeadLetterOutcome.Sent)
        {
            return false;
        }

        arrivals.Add(source, message.Renewed(state.NowMs, hasOrigin: !cameByName), origin);
        return true;
    }

    /// <summary>Finds the targets, with the router of publishes.</summary>
    /// <returns>Null if the letter may go to them, even if there are none.</returns>
    private DeadLetterOutcome? Route(
        Queue queue, Origin? before, DeathReason reason, ReadOnlyMemory<byte>? properties, out Origin origin)
    {
        _targets.Clear();
        Route route = default;
        bool isOwed = before is { OwedTo: not 0 };
        origin = isOwed ? before!.WithOwedTo(0) : OriginAfter(queue, before, reason, queue.Settings.DeadLetters!);
        if (!isOwed)
        {
            route = router.Find(
                new Envelope(queue.Name.VirtualHost, origin.Exchange, origin.RoutingKey, properties, origin.HasMoreKeys, origin),
                _targets);
        }
        else if (state.Queues.Find(before!.OwedTo) is { } target)
        {
            _targets.Add(target);
        }

        // The origin is encoded, and each of its deaths is compared with each target.
        long steps =
            route.Steps + (origin.Deaths.Count * (Work.Message + _targets.Count)) + (origin.Encoded.Length / Work.BytesPerStep);
        long withCopies = steps + ((long)_targets.Count * (Work.Copy + Work.Queue));
        scope.Work += steps;
        scope.SpendOnDeadLetter(withCopies);
        return withCopies > state.Limits.MaxWorkPerRequest ? DeadLetterOutcome.TooMuchWork
            : origin.Deaths.Count > Origin.MaxDeaths ? DeadLetterOutcome.TooManyDeaths
            : route.NeedsHeaders ? DeadLetterOutcome.NeedsHeaders
            : isOwed && _targets.Count == 0 ? DeadLetterOutcome.TargetGone
            : null;
    }

    private DeadLetterOutcome Move(Queue queue, in Message message, Origin origin)
    {
        if (!TryChooseTargets(queue.Settings.DeadLetterStrategy, message, origin))
        {
            return DeadLetterOutcome.Refused;
        }

        // The copies for full queues stay in the source. Each has an origin of its own, and no number is longer than this one.
        int accepting = _targets.Count;
        _targets.AddRange(Enumerable.Repeat(queue, _owed.Count));
        Origin largest = _owed.Count == 0 ? origin : origin.WithOwedTo(uint.MaxValue);
        if (OutcomeOf(space.CheckMove(_targets, message, largest)) is not DeadLetterOutcome.Sent and var outcome)
        {
            return outcome;
        }

        Message letter = message.Renewed(state.NowMs, hasOrigin: true)
            .Returned(_targets.Count > 1 ? Message.Flag.Shared : Message.Flag.None);
        Origin? inQuorumQueue = null;
        for (int i = 0; i < accepting; i++)
        {
            Queue to = _targets[i];
            Origin there = to.Settings.Type == QueueType.Quorum ? inQuorumQueue ??= origin.InQuorumQueue() : origin;
            Message copy = there.EarlierDeliveries > 0 ? letter.Returned(Message.Flag.Redelivered) : letter;
            arrivals.Add(to, copy, there, Space.DeadLettersRefused(to) && IsFull(to, message) ? Holder.DeadLetter : 0);

            // It may be served later in this request.
            state.Queues.Reindex(to);
        }

        foreach (Queue full in _owed)
        {
            long steps = (origin.Deaths.Count * Work.Message) + (origin.Encoded.Length / Work.BytesPerStep);
            scope.Work += steps;
            scope.SpendOnDeadLetter(steps);
            arrivals.Add(queue, letter.DeadOf(message.Reason), origin.WithOwedTo(full.Id), Holder.Retried, NextRetryMs());
        }

        return DeadLetterOutcome.Sent;
    }

    /// <summary>Removes the targets that the letter would go round to, and those that are full.</summary>
    /// <returns>Whether the letter goes to the others.</returns>
    private bool TryChooseTargets(DeadLetterStrategy strategy, in Message message, Origin origin)
    {
        _owed.Clear();
        (int routed, int kept) = (_targets.Count, 0);
        for (int i = 0; i < routed; i++)
        {
            Queue to = _targets[i];
            if (origin.IsCycleTo(new Utf8Text(to.Name.Utf8)))
            {
                continue;
            }

            // RabbitMQ does not ask a quorum queue whether it has space for a letter that nobody will retry.
            bool takesAll = to.Settings.Type == QueueType.Quorum || Space.DeadLettersRefused(to);
            if (!IsFull(to, message) || (strategy == DeadLetterStrategy.AtMostOnce && takesAll))
            {
                _targets[kept++] = to;
            }
            else if (strategy == DeadLetterStrategy.AtLeastOnce)
            {
                _owed.Add(to);
            }
        }

        _targets.RemoveRange(kept, routed - kept);
        return kept > 0 && (kept == routed || strategy != DeadLetterStrategy.Park);
    }

    /// <summary>In a classic queue, messages that a consumer is about to get do not cost a dead letter its place.</summary>
    private bool IsFull(Queue queue, in Message message) =>
        space.CheckQueue(queue, message.Length, message.BodyLength).Refusal != Refusal.None
        && !(queue is { Settings.Type: QueueType.Classic, Messages.Ready: > 0 } && queue.Consumers.Next(queue, idle: false) != 0);

    private static DeadLetterOutcome OutcomeOf(in RequestResult check) => check.Refusal switch
    {
        Refusal.None => DeadLetterOutcome.Sent,
        Refusal.LimitReached => DeadLetterOutcome.NoSpace,
        _ => DeadLetterOutcome.Refused,
    };

    private Origin OriginAfter(Queue queue, Origin? before, DeathReason reason, DeadLetterTarget target)
    {
        var death = (before, queue, reason, state.NowMs / 1_000, target);
        if (_lastOrigin is null || death != _last)
        {
            var name = new Utf8Text(queue.Name.Utf8);
            bool isQuorum = queue.Settings.Type == QueueType.Quorum;
            _lastOrigin = (before ?? Origin.Of(default, name)).After(name, reason, state.NowMs, target, isQuorum);
            _last = death!;
        }

        return _lastOrigin;
    }
}
