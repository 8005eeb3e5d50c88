using RaftMQ.Queues;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>What becomes of messages that their queue gives up.</summary>
internal sealed class ModelDeadLetters(ModelEngine engine)
{
    private const int MaxQueues = 16;
    private const int MaxDeaths = 32;

    /// <param name="queue">The queue that gives the message up.</param>
    /// <param name="message">The message.</param>
    /// <param name="reason">Why.</param>
    /// <param name="isDiscarded">Whether the message is removed if the queue has no target.</param>
    public void Die(ModelQueue queue, ModelMessage message, DeathReason reason, bool isDiscarded = false)
    {
        if (queue.Settings.DeadLetters is { } target)
        {
            string? obstacle = Send(queue, message, reason, target);
            engine.Record(obstacle is null ? "sends a dead letter" : $"parks a dead letter: {obstacle}");
            if (obstacle is not null)
            {
                queue.Park(message);
            }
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
        return source is not null && source.HasSpaceFor(message) && TryMove(queue, message, [source], origin);
    }

    /// <summary>
    /// Sends a message to the dead-letter target. Returns null, or why it cannot go.
    /// </summary>
    private string? Send(ModelQueue queue, ModelMessage message, DeathReason reason, DeadLetterTarget target)
    {
        var name = new Utf8Text(queue.Name.Utf8);
        ModelOrigin origin = message.Origin ?? new ModelOrigin(default, name);
        Death[] deaths = WithDeath(origin, name, reason);
        Utf8Text routingKey = target.RoutingKey ?? origin.RoutingKey;
        ModelQueue[] queues = engine.Exchanges.Route(queue.Name.VirtualHost, target.Exchange, routingKey, default);
        Death[] sinceRejected = [.. deaths.TakeWhile(death => death.Reason != DeathReason.Rejected)];
        return queues.Length == 0 ? "no queue"
            : queues.Length > MaxQueues ? "too many queues"
            : deaths.Length > MaxDeaths ? "too many deaths"
            : queues.Any(to => sinceRejected.Any(death => death.Queue == new Utf8Text(to.Name.Utf8))) ? "a cycle"
            : !TryMove(queue, message, queues, new ModelOrigin(target.Exchange, routingKey, deaths)) ? "no space"
            : null;
    }

    /// <summary>The deaths of a message after one more.</summary>
    private Death[] WithDeath(ModelOrigin origin, Utf8Text queue, DeathReason reason)
    {
        ILookup<bool, Death> isSame = origin.Deaths.ToLookup(death => (death.Queue, death.Reason) == (queue, reason));
        Death latest = isSame[true].FirstOrDefault(
            new Death(queue, reason, 0, engine.NowMs / 1_000, origin.Exchange, origin.RoutingKey));
        return [latest with { Count = latest.Count + 1 }, .. isSame[false]];
    }

    /// <summary>Moves a message if there is space for it.</summary>
    private bool TryMove(ModelQueue from, ModelMessage message, ModelQueue[] to, ModelOrigin? origin)
    {
        var leaves = new ModelChange(from.Waiting.Contains(message) ? from : null, -1, -message.Length, 0);
        if (ModelPublishing.CheckQueues(to, message.Length, [leaves]).Refusal != Refusal.None
            || engine.Shared.Check(from.Name.VirtualHost, Resource.Messages, to.Length - 1).Refusal != Refusal.None)
        {
            return false;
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

        return true;
    }
}
