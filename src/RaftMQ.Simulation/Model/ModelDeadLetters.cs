using RaftMQ.Queues;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>What becomes of messages that their queue gives up.</summary>
internal sealed class ModelDeadLetters(ModelEngine engine)
{
    private const int MaxDeaths = 32;
    private const string NoSpace = "no space";

    /// <summary>Whether a dead letter had to wait for its turn.</summary>
    public bool HasPostponed { get; set; }

    /// <param name="queue">The queue that gives the message up.</param>
    /// <param name="message">The message.</param>
    /// <param name="reason">Why.</param>
    /// <param name="isDiscarded">Whether the message is removed if the queue has no target.</param>
    /// <param name="isRetry">Whether it is the first of the dead letters that wait.</param>
    public void Die(ModelQueue queue, ModelMessage message, DeathReason reason, bool isDiscarded = false, bool isRetry = false)
    {
        bool hasOthers = queue.HeldBy(Holder.DeadLetter).Any(other => !ReferenceEquals(other, message));
        if (queue.Settings.DeadLetters is not null && hasOthers && !isRetry)
        {
            engine.Record("queues a dead letter");
            queue.Postpone(message, reason);
        }
        else if (queue.Settings.DeadLetters is { } target)
        {
            Send(queue, message, reason, target, engine.NextDeadLetter());
        }
        else if (reason == DeathReason.Expired)
        {
            queue.Messages.Remove(message);
            queue.Counters = queue.Counters with { Expired = queue.Counters.Expired + 1 };
        }
        else if (isDiscarded)
        {
            queue.Messages.Remove(message);
            queue.Counters = queue.Counters with { Removed = queue.Counters.Removed + 1 };
        }
        else
        {
            queue.Park(message);
        }
    }

    /// <summary>
    /// Sends a dead letter back to the end of the queue that gave it up last, if that has space.
    /// </summary>
    public bool TryReturn(ModelQueue queue, ModelMessage message)
    {
        Death death = message.Origin!.Deaths[0];
        ModelQueue? source = engine.Find(new QueueName(death.Queue.Bytes, queue.Name.VirtualHost));
        ModelOrigin? origin = death.Exchange.IsEmpty ? null : new ModelOrigin(death.Exchange, death.RoutingKey);
        DeadLetterOutcome outcome = source is null ? default : engine.NextDeadLetter();
        return source is not null && source.HasSpaceFor(message) && Move(queue, message, [source], origin, outcome) is null;
    }

    private void Send(
        ModelQueue queue, ModelMessage message, DeathReason reason, DeadLetterTarget target, DeadLetterOutcome outcome)
    {
        string? obstacle = outcome == DeadLetterOutcome.NoWorkLeft ? "no work left"
            : outcome == DeadLetterOutcome.TooMuchWork ? "too much work"
            : TrySend(queue, message, reason, target, outcome);
        if (obstacle == NoSpace || outcome == DeadLetterOutcome.NoWorkLeft)
        {
            engine.Record($"postpones a dead letter: {obstacle}");
            HasPostponed |= obstacle != NoSpace;
            queue.DeadLettersDueMs = obstacle == NoSpace ? ((engine.NowMs / 1_000) + 1) * 1_000 : engine.NowMs + 1;
            queue.Postpone(message, reason);
            return;
        }

        engine.Record(obstacle is null ? "sends a dead letter" : $"parks a dead letter: {obstacle}");
        if (obstacle is not null)
        {
            queue.Park(message);
        }
    }

    /// <summary>Sends a message to the dead-letter target. Returns null, or why it cannot go.</summary>
    private string? TrySend(
        ModelQueue queue, ModelMessage message, DeathReason reason, DeadLetterTarget target, DeadLetterOutcome outcome)
    {
        var name = new Utf8Text(queue.Name.Utf8);
        ModelOrigin origin = message.Origin ?? new ModelOrigin(default, name);
        Death[] deaths = WithDeath(origin, name, reason);
        Utf8Text routingKey = target.RoutingKey ?? origin.RoutingKey;
        ModelQueue[] queues = engine.Exchanges.Route(queue.Name.VirtualHost, target.Exchange, routingKey, default);
        Death[] sinceRejected = [.. deaths.TakeWhile(death => death.Reason != DeathReason.Rejected)];
        return queues.Length == 0 ? "no queue"
            : deaths.Length > MaxDeaths ? "too many deaths"
            : queues.Any(to => sinceRejected.Any(death => death.Queue == new Utf8Text(to.Name.Utf8))) ? "a cycle"
            : ObstacleOf(queue, message, queues)
                ?? Move(queue, message, queues, new ModelOrigin(target.Exchange, routingKey, deaths), outcome);
    }

    /// <summary>The deaths of a message after one more.</summary>
    private Death[] WithDeath(ModelOrigin origin, Utf8Text queue, DeathReason reason)
    {
        ILookup<bool, Death> isSame = origin.Deaths.ToLookup(death => (death.Queue, death.Reason) == (queue, reason));
        Death latest = isSame[true].FirstOrDefault(
            new Death(queue, reason, 0, engine.NowMs / 1_000, origin.Exchange, origin.RoutingKey));
        return [latest with { Count = latest.Count + 1 }, .. isSame[false]];
    }

    /// <summary>Why the limits of queues and of messages forbid a move, or null.</summary>
    private string? ObstacleOf(ModelQueue from, ModelMessage message, ModelQueue[] to)
    {
        var leaves = new ModelChange(from.Waiting.Contains(message) ? from : null, -1, -message.Length, 0);
        return ModelPublishing.CheckQueues(to, message.Length, [leaves]).Refusal != Refusal.None ? "a full queue"
            : engine.Shared.Check(from.Name.VirtualHost, Resource.Messages, to.Length - 1).Refusal switch
            {
                Refusal.None => null,
                Refusal.LimitReached => NoSpace,
                _ => "a deleted virtual host",
            };
    }

    /// <summary>Moves a message, unless the engine found no memory for it. Returns null, or why it cannot go.</summary>
    private string? Move(ModelQueue from, ModelMessage message, ModelQueue[] to, ModelOrigin? origin, DeadLetterOutcome outcome)
    {
        if (!engine.Exchanges.HasVirtualHost(from.Name.VirtualHost))
        {
            return "a deleted virtual host";
        }

        if (outcome == DeadLetterOutcome.NoSpace && engine.HasMemoryLimit)
        {
            return NoSpace;
        }

        from.Messages.Remove(message);
        from.Counters = from.Counters with { Moved = from.Counters.Moved + 1 };
        foreach (ModelQueue queue in to)
        {
            queue.Add(Position.PriorityOf(message.Position), new ModelMessage
            {
                Id = message.Id,
                Length = message.Length,
                PublishedMs = engine.NowMs,
                IsShared = message.IsShared || to.Length > 1,
                Origin = origin,
            });
        }

        return null;
    }
}
