using RaftMQ.Queues;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// Handles dead letters: messages that are rejected, expired, failed too often, or are over a limit of their queue.
/// </summary>
internal sealed class ModelDeadLetters(ModelEngine engine)
{
    private const int MaxDeaths = 32;
    private const string NoSpace = "no space";
    private const string NoWorkLeft = "no work left";
    private const string NoHeaders = "no headers";
    private const string TooMuchWork = "too much work";
    private const string TooManyDeaths = "too many deaths";
    private const string TargetGone = "its queue is gone";

    /// <summary>The first full queue that has refused the current dead letter, if no queue has accepted it.</summary>
    private ModelQueue? _awaited;

    /// <summary>Whether a dead letter was postponed, because the work budget was used up.</summary>
    public bool HasPostponed { get; set; }

    /// <summary>
    /// The properties from which the leader has found the routes in the next entry. The model finds its own routes for these dead
    /// letters, and so checks those of the leader.
    /// </summary>
    public Dictionary<(uint Queue, ulong Position), ReadOnlyMemory<byte>> HeadersOfLeader { get; set; } = [];

    /// <summary>The route that the leader has found for the current dead letter; null if the model finds the route.</summary>
    public (ModelQueue[] Queues, long DelayMs)? GivenRoute { get; private set; }

    /// <param name="queue">The queue that dead-letters the message.</param>
    /// <param name="isDiscarded">Whether the message is removed if the queue has no dead-letter target.</param>
    /// <param name="isRetry">Whether the dead letter was postponed before.</param>
    /// <param name="properties">The properties of the message, if known.</param>
    public void Die(
        ModelQueue queue, ModelMessage message, DeathReason reason, bool isDiscarded = false, bool isRetry = false,
        ReadOnlyMemory<byte>? properties = null)
    {
        engine.WaitingLists.Remove(message);

        // Park the message first, so that it blocks no other message. The message stays parked unless one of the cases below
        // removes or forwards it.
        queue.Park(message);
        if (queue.Settings.DeadLetters is not null && !isRetry && (queue.HeldBy(Holder.DeadLetter).Any() || queue.IsRetryingMany))
        {
            engine.Record("queues a dead letter");
            queue.Postpone(message, reason);
        }
        else if (queue.Settings.DeadLetters is not null)
        {
            Send(queue, message, reason, properties);
        }
        else if (reason == DeathReason.Expired)
        {
            queue.Messages.Remove(message);
            engine.Trash.Take(queue.Settings.IsStream ? engine.Trash.FindOpen(queue) : null, [message with { Holder = 0 }]);
            queue.Counters[queue.Settings.IsStream ? Departure.Retention : Departure.Expired]++;
        }
        else if (isDiscarded && queue.Settings.DeadLetterStrategy != DeadLetterStrategy.Park)
        {
            if (queue.Role is QueueRole.Session or QueueRole.SharedSubscription)
            {
                engine.Trash.TakeUndeliverable(queue, message);
            }

            queue.Messages.Remove(message);
            queue.Counters[Departure.Rejected]++;
        }

        // A dead letter that waits keeps the place in its group.
        if (message.Holder == Holder.Parked)
        {
            queue.LeaveGroup(message);
        }
    }

    public RequestResult Do(ForwardDeadLetters forward)
    {
        foreach (DeadLetterRoute route in forward.Routes)
        {
            ModelQueue[] targets = [.. engine.Queues.Where(each => route.Targets.Contains(each.Id))];
            if (engine.Queues.Find(each => each.Id == route.Queue) is { } source && targets.Length == route.Targets.Count
                && route.TargetFingerprint == DeadLetterTarget.Fingerprint(source.Settings.DeadLetters))
            {
                bool isKnown = HeadersOfLeader.TryGetValue((route.Queue, route.Position), out ReadOnlyMemory<byte> properties);
                GivenRoute = isKnown ? null : (targets, route.DelayMs);
                SendWaiting(source, route.Position, properties);
                GivenRoute = null;
            }
        }

        return default;
    }

    /// <summary>Sends a dead letter back to the end of its latest source queue, if the source queue has space.</summary>
    public bool TryReturn(ModelQueue queue, ModelMessage message)
    {
        Death death = message.Origin!.Deaths[0];
        ModelQueue? source = engine.FindOrdinary(new QueueName(death.Queue.Bytes, queue.Name.VirtualHost));
        DeadLetterOutcome outcome = source is null ? default : engine.NextDeadLetter();
        if (source is null || !source.HasSpaceFor(message) || SharedObstacle(queue, 1, outcome) is not null)
        {
            return false;
        }

        queue.Park(message);
        Move(queue, message, source);
        return true;
    }

    /// <summary>Moves a message to the end of a queue, with the route that it had before its latest death.</summary>
    public void Move(ModelQueue queue, ModelMessage message, ModelQueue target)
    {
        ModelOrigin? origin = message.Origin?.Deaths is not [var death, ..] ? message.Origin
            : death.Exchange.IsEmpty && death.RoutingKey == death.Queue && !death.HadMoreKeys && !message.Origin.WasDelayed
                ? null
            : new ModelOrigin(death.Exchange, death.RoutingKey)
            {
                HasMoreKeys = death.HadMoreKeys,
                WasDelayed = message.Origin.WasDelayed,
            };
        origin = ModelOrigin.Noted(origin, message.Origin?.Notes ?? default, MessageNotes.MaxBytes);
        target.Add(CopyOf(message, copies: 1) with { Origin = origin });
        RemoveMoved(queue, message, Departure.Moved);
        queue.LeaveGroup(message);
    }

    private void SendWaiting(ModelQueue queue, ulong position, ReadOnlyMemory<byte> properties)
    {
        if (queue.Name.IsOfExchange && queue.Find(position) is { Holder: Holder.DeadLetter } due)
        {
            engine.Delays.Send(queue, due, properties);
        }
        else if (queue.NextDeadLetterMs == long.MaxValue && queue.HeldBy(Holder.DeadLetter).First().Position == position)
        {
            queue.SendNextDeadLetter(properties);
            engine.MarkChanged(queue);
        }
    }

    private long NextSecondMs => ((engine.NowMs / 1_000) + 1) * 1_000;

    private void Send(ModelQueue queue, ModelMessage message, DeathReason reason, ReadOnlyMemory<byte>? properties)
    {
        _awaited = null;
        DeadLetterOutcome outcome = engine.NextDeadLetter();
        DeadLetterStrategy strategy = queue.Settings.DeadLetterStrategy;
        string? obstacle = outcome == DeadLetterOutcome.NoWorkLeft ? NoWorkLeft
            : outcome == DeadLetterOutcome.TooMuchWork ? TooMuchWork
            : TrySend(queue, message, reason, properties, outcome);
        long retryMs = NextSecondMs + (properties is null ? 0 : 9_000);
        switch (obstacle)
        {
            case null:
                engine.Record("sends a dead letter");
                break;
            case NoSpace or NoWorkLeft or NoHeaders:
                engine.Record($"postpones a dead letter: {obstacle}");
                HasPostponed |= obstacle == NoWorkLeft;
                queue.Postpone(message, reason);
                queue.DeadLettersDueMs = obstacle == NoSpace ? retryMs
                    : obstacle == NoHeaders ? long.MaxValue
                    : engine.NowMs + 1;
                break;
            case not (TooMuchWork or TooManyDeaths or TargetGone) when strategy == DeadLetterStrategy.AtLeastOnce:
                engine.Record($"keeps a dead letter: {obstacle}");
                queue.RetryLater(message, reason, retryMs);
                engine.WaitingLists.Add(queue, message, _awaited);
                break;
            case TargetGone:
            case not (TooMuchWork or TooManyDeaths)
                when strategy == DeadLetterStrategy.AtMostOnce && reason != DeathReason.Failures:
                engine.Record($"drops a dead letter: {obstacle}");
                Departure why = (obstacle, reason) switch
                {
                    (TargetGone, _) => Departure.Deleted,
                    (_, DeathReason.Expired) => Departure.Expired,
                    (_, DeathReason.QueueFull) => Departure.OverLimit,
                    _ => Departure.Rejected,
                };
                queue.Drop(message, why, isDeadLetter: true);
                break;
            default:
                engine.Record($"parks a dead letter: {obstacle}");
                break;
        }
    }

    /// <summary>Sends a message to the dead-letter target. Returns null on success, or else the reason for the failure.</summary>
    private string? TrySend(
        ModelQueue queue, ModelMessage message, DeathReason reason, ReadOnlyMemory<byte>? properties, DeadLetterOutcome outcome)
    {
        if (message.Origin is { RetryTarget: not 0 and var owedTo })
        {
            ModelQueue[] target = [.. engine.Queues.Where(each => each.Id == owedTo)];
            return target.Length == 0 ? TargetGone
                : Move(queue, message, reason, target, message.Origin with { RetryTarget = 0 }, outcome);
        }

        var name = new Utf8Text(queue.Name.Utf8);
        ModelOrigin before = message.Origin ?? new ModelOrigin(default, name);
        before = before.HasOnlyNotes ? before with { RoutingKey = name } : before;
        DeadLetterTarget to = queue.Settings.DeadLetters!;
        var origin = new ModelOrigin(to.Exchange, to.RoutingKey ?? before.RoutingKey, WithDeath(before, name, reason))
        {
            HasMoreKeys = before.HasMoreKeys && to.RoutingKey is null,
            WasDelayed = before.WasDelayed,
            LastExchange = before.Exchange,
            Notes = before.Notes,
            Rejections = before.Rejections + (queue.Settings.Type == QueueType.Quorum && reason == DeathReason.Rejected ? 1 : 0),
        };
        FieldTable own = ModelPatterns.HeadersIn(properties ?? default);
        Utf8Text[] keys = ModelPatterns.RoutingKeys(origin.RoutingKey, origin.HasMoreKeys ? own : default);
        long? delayMs = origin.WasDelayed ? null : DelayHeader.DelayMsIn(own);
        (ModelQueue[] queues, bool hasReadHeaders) = engine.Exchanges.Route(
            queue.Name.VirtualHost, to.Exchange, keys, ModelDelays.HeadersOf(origin, own), properties ?? default, delayMs);
        queues = engine.Recipients.Of(GivenRoute?.Queues ?? queues, keys, isTransient: false, knowsFilters: properties is null);
        delayMs = GivenRoute?.DelayMs ?? delayMs;
        bool hasExchange = to.Exchange.IsEmpty || engine.Exchanges.Find(queue.Name.VirtualHost, to.Exchange) is not null;
        return origin.Deaths.Count > MaxDeaths ? TooManyDeaths
            : properties is null && (hasReadHeaders || (hasExchange && origin.HasMoreKeys)) ? NoHeaders
            : queues.Length == 0 ? "no queue"
            : Move(queue, message, reason, queues, origin, outcome, delayMs ?? 0);
    }

    public static FieldTable DeathHeaders(ModelOrigin origin)
    {
        Death last = origin.Deaths[0] with { Exchange = origin.LastExchange };
        (string Which, Death Death)[] both = [("first", origin.Deaths.First(death => death.IsFirst)), ("last", last)];
        return FieldTable.Of(both.SelectMany(each => new Dictionary<string, object?>
        {
            [$"x-{each.Which}-death-reason"] = each.Death.ReasonName,
            [$"x-{each.Which}-death-queue"] = $"{each.Death.Queue}",
            [$"x-{each.Which}-death-exchange"] = $"{each.Death.Exchange}",
        }));
    }

    /// <summary>The death history of a message, with one more death added.</summary>
    private Death[] WithDeath(ModelOrigin origin, Utf8Text queue, DeathReason reason)
    {
        ILookup<bool, Death> isSame = origin.Deaths.ToLookup(death => (death.Queue, death.Reason) == (queue, reason));
        Death latest = isSame[true].FirstOrDefault(
            new Death(queue, reason, 0, engine.Calendar.DateOf(engine.NowMs) / 1_000, origin.Exchange, origin.RoutingKey)
            {
                HadMoreKeys = origin.HasMoreKeys,
                IsFirst = origin.Deaths.Count == 0,
            });
        return [latest with { Count = latest.Count + 1 }, .. isSame[false]];
    }

    /// <summary>
    /// Moves a dead letter to the routed queues that accept it. Returns null on success, or else the reason for the failure.
    /// </summary>
    private string? Move(
        ModelQueue from, ModelMessage message, DeathReason reason, ModelQueue[] routed, ModelOrigin origin,
        DeadLetterOutcome outcome, long delayMs = 0)
    {
        DeadLetterStrategy strategy = from.Settings.DeadLetterStrategy;
        Utf8Text[] visited =
            [.. origin.Deaths.TakeWhile(death => death.Reason != DeathReason.Rejected).Select(each => each.Queue)];
        ModelQueue[] open = [.. routed.Where(to => to.Name.IsOfExchange || !visited.Contains(new Utf8Text(to.Name.Utf8)))];
        ModelQueue[] full =
        [
            .. open.Where(to => ModelPublishing.CheckSpace(to, message, []).Refusal != Refusal.None
                && !(to.Settings.Type == QueueType.Classic && to.IsAboutToDeliver)),
        ];
        ModelQueue[] targets = [.. open.Where(to => !full.Contains(to) || (strategy == DeadLetterStrategy.AtMostOnce
            && (to.Settings.Type == QueueType.Quorum || ModelPublishing.DeadLettersRefused(to))))];
        ModelQueue[] owed = strategy == DeadLetterStrategy.AtLeastOnce ? full : [];
        if (targets.Length == 0 || (strategy == DeadLetterStrategy.Park && targets.Length < routed.Length))
        {
            _awaited = owed.MinBy(queue => queue.Id);
            return open.Length < routed.Length ? "a cycle" : "a full queue";
        }

        if (SharedObstacle(from, targets.Length + owed.Length, outcome) is { } obstacle)
        {
            return obstacle;
        }

        ModelMessage letter = CopyOf(message, targets.Length + owed.Length) with { Origin = origin };
        foreach (ModelQueue to in targets)
        {
            if (to.Name.IsOfExchange)
            {
                engine.Delays.Hold(to, letter, delayMs);
                continue;
            }

            int earlier = to.Settings.Type == QueueType.Quorum ? origin.Rejections : 0;
            to.Add(letter with
            {
                Holder = full.Contains(to) && ModelPublishing.DeadLettersRefused(to) ? Holder.DeadLetter : 0,
                Origin = origin with { EarlierDeliveries = earlier },
                IsRedelivered = earlier > 0,
            });
        }

        foreach (ModelQueue to in owed)
        {
            engine.Record("keeps a copy for a full queue");
            ModelOrigin owing = origin with { RetryTarget = to.Id };
            from.Add(letter with { Origin = owing, Holder = Holder.Retried, UntilMs = NextSecondMs }, reason);
        }

        RemoveMoved(from, message, Departure.DeadLettered);
        return null;
    }

    /// <summary>
    /// Why the shared limits forbid replacing a message with <paramref name="copies"/> copies; null if they allow it.
    /// </summary>
    public string? SharedObstacle(ModelQueue from, int copies, DeadLetterOutcome outcome, bool hasFullTarget = false) =>
        !engine.Exchanges.HasVirtualHost(from.Name.VirtualHost) ? "a deleted virtual host"
        : !engine.Shared.AdmitsCopies(from.Name.VirtualHost, copies - 1, isDue: from.Name.IsOfExchange, hasFullTarget) ? NoSpace
        : outcome == DeadLetterOutcome.NoSpace && engine.HasMemoryLimit ? NoSpace
        : null;

    private static void RemoveMoved(ModelQueue from, ModelMessage message, Departure why)
    {
        from.Messages.Remove(message);
        from.Counters[why]++;
    }

    /// <summary>Returns a new message with the same content and group.</summary>
    private ModelMessage CopyOf(ModelMessage message, int copies) => new()
    {
        Id = message.Id,
        Length = message.Length,
        BodyLength = message.BodyLength,
        Priority = message.Priority,
        PublishedMs = engine.NowMs,
        IsShared = message.IsShared || copies > 1,
        Group = message.Group,
    };
}
