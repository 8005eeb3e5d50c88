using RaftMQ.Queues;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Simulation.Model;

/// <summary>The messages that wait in delayed exchanges. They are in queues whose names have <c>IsOfExchange</c>.</summary>
internal sealed class ModelDelays(ModelEngine engine)
{
    /// <summary>The headers that bindings see. The model shares <see cref="DelayHeader"/> with the engine.</summary>
    public static FieldTable HeadersOf(ModelOrigin origin, FieldTable own) => FieldTable.Join(
    [
        .. origin.Deaths.Count > 0 ? ModelDeadLetters.DeathHeaders(origin) : default,
        .. origin.Notes,
        .. ((List<Field>)[.. own]).Select(header => origin.WasDelayed ? DelayHeader.Negated(header) : header),
    ]);

    /// <summary>Lets a message wait in an exchange.</summary>
    public void Hold(ModelQueue queue, ModelMessage message, long delayMs, Utf8Text id = default)
    {
        engine.Record("delays in an exchange");
        queue.Add(PublishedAt(message, engine.NowMs + delayMs) with
        {
            Holder = Holder.Delayed,
            UntilMs = engine.NowMs + delayMs,
            Origin = message.Origin! with { WasDelayed = true, PendingId = id },
        });
    }

    /// <summary>Deletes the empty delay queues whose exchanges are gone.</summary>
    public void DeleteUnused() => engine.Queues.FindAll(queue => queue is { Name.IsOfExchange: true, Messages.Count: 0 }
        && engine.Exchanges.Find(queue.Name.VirtualHost, new(queue.Name.Utf8))?.Settings.IsDelayed != true)
        .ForEach(queue => engine.QueueChanges.Delete(queue));

    /// <summary>Tries to route a message that is due.</summary>
    public void Send(ModelQueue queue, ModelMessage message, ReadOnlyMemory<byte>? properties = null)
    {
        if (engine.Queues.Find(each => ReferenceEquals(each.Claim?.Will?.Message, message)) is { } session
            && engine.Sessions.RemoveForbiddenWill(session))
        {
            return;
        }

        engine.WaitingLists.Remove(message);
        DeadLetterOutcome ofEngine = engine.NextDeadLetter();
        DeadLetterOutcome outcome = ofEngine is DeadLetterOutcome.NoWorkLeft or DeadLetterOutcome.TooMuchWork ? ofEngine
            : TrySend(queue, message, properties, ofEngine);
        engine.Record($"routes a due message: {outcome}");
        switch (outcome)
        {
            case DeadLetterOutcome.Sent:
                queue.Messages.Remove(message);
                queue.Counters[Departure.Moved]++;
                break;
            case DeadLetterOutcome.Duplicate:
                queue.Messages.Remove(message);
                queue.Counters[Departure.Duplicate]++;
                break;
            case DeadLetterOutcome.Unroutable:
                queue.Drop(message, Departure.Unroutable, isDeadLetter: true);
                break;
            case DeadLetterOutcome.TargetGone:
                queue.Drop(message, Departure.Deleted, isDeadLetter: true);
                break;
            case DeadLetterOutcome.NoWorkLeft:
                engine.DeadLetters.HasPostponed = true;
                break;
            case DeadLetterOutcome.NeedsHeaders:
                (message.Holder, message.UntilMs, queue.DeadLettersDueMs) = (Holder.DeadLetter, long.MaxValue, long.MaxValue);
                break;
            case DeadLetterOutcome.Refused or DeadLetterOutcome.NoSpace:
                (message.Holder, message.UntilMs) = (Holder.Retried, RetryMs(queue, message) + (properties is null ? 0 : 9_000));
                engine.WaitingLists.Add(queue, message, engine.Queues.Find(
                    target => outcome == DeadLetterOutcome.Refused && target.Id == message.Origin!.RetryTarget));
                break;
            default:
                queue.Park(message);
                break;
        }
    }

    private static ModelMessage PublishedAt(ModelMessage message, long timeMs) => message with
    {
        PublishedMs = timeMs,
        ExpiresMs = message.ExpiresMs == 0 ? 0 : timeMs + message.ExpiresMs - message.PublishedMs,
    };

    private long RetryMs(ModelQueue queue, ModelMessage message) => (((engine.NowMs / 1_000) + 1) * 1_000)
        + (queue.HeldBy(Holder.Retried).Count(other => !ReferenceEquals(other, message)) / 1_000 * 100);

    private DeadLetterOutcome TrySend(
        ModelQueue queue, ModelMessage message, ReadOnlyMemory<byte>? properties, DeadLetterOutcome ofEngine)
    {
        (ModelOrigin origin, uint host, var exchange) = (message.Origin!, queue.Name.VirtualHost, new Utf8Text(queue.Name.Utf8));
        if (origin.RetryTarget != 0)
        {
            ModelQueue[] target = [.. engine.Queues.Where(each => each.Id == origin.RetryTarget)];
            return target.Length == 0 ? DeadLetterOutcome.TargetGone : Move(queue, message, target, ofEngine);
        }

        FieldTable own = ModelPatterns.HeadersIn(properties ?? default);
        Utf8Text[] keys = ModelPatterns.RoutingKeys(origin.RoutingKey, origin.HasMoreKeys ? own : default);
        (ModelQueue[] routed, bool hasReadHeaders) =
            engine.Exchanges.Route(host, exchange, keys, HeadersOf(origin, own), properties ?? default);
        routed = engine.DeadLetters.GivenRoute?.Queues ?? routed;
        bool readsKeys = origin.HasMoreKeys && engine.Exchanges.Find(host, exchange) is not null;
        if (properties is null && (hasReadHeaders || readsKeys))
        {
            return DeadLetterOutcome.NeedsHeaders;
        }

        routed = engine.Recipients.Of(routed, keys, origin.IsTransient, knowsFilters: properties is null);
        if (origin.Retention == Retention.Due && engine.Retained.MayRetain(host)
            && !(engine.Retained.Find(host, origin.RoutingKey)?.PublishedMs > message.PublishedMs))
        {
            engine.Record("retains a will");
            engine.Retained.Remove(host, origin.RoutingKey);
            routed = [.. routed, .. engine.Retained.RouteOf(host, message.BodyLength)];
        }

        return routed.Length == 0 ? DeadLetterOutcome.Unroutable : Move(queue, message, routed, ofEngine);
    }

    private DeadLetterOutcome Move(ModelQueue from, ModelMessage message, ModelQueue[] routed, DeadLetterOutcome ofEngine)
    {
        bool isWill = message.Origin!.Key.User == ulong.MaxValue;
        ModelOrigin origin = isWill ? message.Origin with { Key = default, IsTransient = false } : message.Origin;
        var publish = new Publish(default) { Id = origin.PendingId.Bytes, VirtualHost = from.Name.VirtualHost };
        ModelQueue[] open = engine.Publishing.WithoutDuplicates(routed, publish with { IsStrict = true });
        ModelQueue[] full = [.. open.Where(to => ModelPublishing.CheckSpace(to, message, []).Refusal != Refusal.None)];
        ModelQueue[] owed = [.. full.Where(to => !ModelPublishing.DeadLettersRefused(to))];
        if (open.Length == 0 || (origin.RetryTarget != 0 && owed.Length > 0))
        {
            return open.Length == 0 ? DeadLetterOutcome.Duplicate : DeadLetterOutcome.Refused;
        }

        // The model does not know when the engine evicts ids; see ModelKeys.
        bool lacksIds = ofEngine == DeadLetterOutcome.NoSpace && open.Any(to => ModelPublishing.Deduplicates(to, publish));
        if (lacksIds || engine.DeadLetters.SharedObstacle(from, open.Length, ofEngine, owed.Length > 0) is not null)
        {
            return DeadLetterOutcome.NoSpace;
        }

        ModelMessage letter = PublishedAt(message, engine.NowMs) with { IsShared = message.IsShared || open.Length > 1 };
        foreach (ModelQueue to in open.Except(owed))
        {
            bool isRefused = full.Contains(to) && !(to.Settings.Type == QueueType.Classic && to.IsAboutToDeliver);
            bool isGroupOfKey = to.Settings.GroupByRoutingKey && origin.Deaths.Count == 0;
            int earlier = to.Settings.Type == QueueType.Quorum ? origin.Rejections : 0;
            to.Add(letter with
            {
                Holder = isRefused ? Holder.DeadLetter : 0,
                UntilMs = 0,
                Origin = origin with { RetryTarget = 0, PendingId = default, EarlierDeliveries = earlier },
                IsRedelivered = earlier > 0,
                Group = message.Group ?? (isGroupOfKey ? MessageGroup.IdOf(origin.RoutingKey.Bytes) : null),
            });
            engine.Publishing.Remember(to, isRefused ? default : publish, message.Id);
        }

        foreach (ModelQueue to in owed)
        {
            engine.Record("keeps a due message for a full queue");
            from.Add(letter with
            {
                Origin = origin with { RetryTarget = to.Id },
                Holder = Holder.Retried,
                UntilMs = RetryMs(from, message),
            });
        }

        return DeadLetterOutcome.Sent;
    }
}
