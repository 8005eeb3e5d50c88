using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Routing;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Carries out <see cref="Publish"/>.</summary>
internal sealed class Publishing(EngineState state, RequestScope scope, Router router, Space space, Arrivals arrivals)
{
    /// <summary>The plan of the check: the queues that get the message.</summary>
    private readonly List<Queue> _targets = [];
    private KeyHash _id;

    /// <summary>What the first queue that knows the id remembers.</summary>
    private KeyResult? _first;

    /// <summary>The client that gets the message as a reply, if one does.</summary>
    private DirectReply? _reply;

    /// <summary>The last origin. Messages with the same exchange and routing key share
    /// it.</summary>
    private Origin? _origin;

    /// <summary>The queues that get the message of the last <see cref="Check"/>.</summary>
    public IReadOnlyList<Queue> Targets => _targets;

    /// <summary>
    /// How many queues the last checked message was routed to, including those that know its id.
    /// </summary>
    public int RoutedQueues { get; private set; }

    /// <summary>The steps of <see cref="Work"/> for routing the last planned message and for its copies.</summary>
    public long Steps { get; private set; }

    /// <summary>The most <see cref="Footprint"/> that the last checked message adds.</summary>
    public long MemoryBytes { get; private set; }

    public RequestResult Check(in Publish publish)
    {
        RequestResult refused = Plan(publish);
        if (refused.Refusal != Refusal.None)
        {
            return refused;
        }

        MemoryBytes += Space.MemoryBytesOf(_targets, OriginOf(publish));
        return space.Check(_targets, publish.Content.EncodedBytes, MemoryBytes);
    }

    /// <summary>Finds the queues that get the message, without a look at their space.</summary>
    public RequestResult Plan(in Publish publish)
    {
        _targets.Clear();
        _first = null;
        _reply = null;
        MemoryBytes = 0;
        if (publish.Content.Body.Length > state.Limits.MaxMessageBytes)
        {
            return new RequestResult { Refusal = Refusal.MessageTooLarge, Limit = state.Limits.MaxMessageBytes };
        }

        if (!state.VirtualHosts.Exists(publish.VirtualHost))
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        var exchange = new Utf8Text(publish.Content.Exchange);
        var routingKey = new Utf8Text(publish.Content.RoutingKey);
        Route route = router.Find(publish.VirtualHost, exchange, routingKey, publish.Content.Properties, _targets);
        scope.Work += route.Steps + (_targets.Count * Work.Comparison);
        if (!route.HasExchange)
        {
            return new RequestResult { Refusal = Refusal.NoSuchExchange };
        }

        (RoutedQueues, Steps) = (_targets.Count, route.Steps + (_targets.Count * Work.Copy));
        if (state.CheckWork(Steps + (_targets.Count * Work.Queue)) is { Refusal: not Refusal.None } tooMuch)
        {
            return tooMuch;
        }

        if (!exchange.IsEmpty && state.Topology.Find(publish.VirtualHost, exchange)!.Settings.IsInternal)
        {
            return new RequestResult { Refusal = Refusal.InternalExchange };
        }

        if (_targets.Count == 0 && exchange.IsEmpty && DirectReply.TryRead(publish.Content, out DirectReply reply)
            && state.Runs.FindNode(reply.Node) is { HasEnded: false })
        {
            _reply = reply;
            return default;
        }

        return _targets.Count == 0 && publish.MustRoute ? new RequestResult { Refusal = Refusal.NoRoute }
            : publish.Id.IsEmpty ? default
            : CheckId(publish);
    }

    public RequestResult Execute(in Publish publish, ulong entry)
    {
        var id = new MessageId(entry, (uint)publish.Content.Offset);
        if (_reply is { } reply)
        {
            scope.Results.Add(reply);
            return new RequestResult { Message = id, Count = 1 };
        }

        if (_targets.Count == 0)
        {
            state.Unroutable += _first is null ? 1 : 0;
            return _first is { } first ? first.ToPublish() with { IsDuplicate = true, Count = 0 }
                : new RequestResult { Message = id };
        }

        long published = Math.Min(state.NowMs + publish.DelayMs, Message.MaxTimeMs);
        long expires = publish.TimeToLiveMs is { } timeToLive ? Math.Min(published + timeToLive, Message.MaxTimeMs) : 0;
        var message = new Message(entry, id.Offset, (uint)publish.Content.EncodedBytes, published, expires);
        Origin? origin = OriginOf(publish);
        message = origin is null ? message : message.Returned(Message.Flag.HasOrigin);
        message = _targets.Count == 1 ? message : message.Returned(Message.Flag.Shared);
        foreach (Queue queue in _targets)
        {
            arrivals.Add(queue, message, publish.Priority, origin, isDelayed: publish.DelayMs > 0);
            if (!publish.Id.IsEmpty && queue.Settings.DeduplicationWindowMs > 0)
            {
                KeyResult result = KeyResult.OfPublish(new RequestResult { Message = id });
                queue.Ids.Put(queue.Host, _id, result, request: 0, state.NowMs, queue.Settings.DeduplicationWindowMs);
            }
        }

        return new RequestResult { Message = id, Count = _targets.Count };
    }

    /// <summary>How the message comes into its queues; null if by the name of the queue.</summary>
    private Origin? OriginOf(in Publish publish)
    {
        var exchange = new Utf8Text(publish.Content.Exchange);
        if (exchange.IsEmpty)
        {
            return null;
        }

        var routingKey = new Utf8Text(publish.Content.RoutingKey);
        return _origin is { } last && last.Exchange == exchange && last.RoutingKey == routingKey ? last
            : _origin = Origin.Of(exchange, routingKey);
    }

    /// <summary>Removes the queues that know the id from the plan.</summary>
    private RequestResult CheckId(in Publish publish)
    {
        _id = KeyHash.Of(publish.Id.Span);
        (Queue? remembering, int newIds) = (null, 0);
        scope.Work += _targets.Count * Work.Visit;
        int kept = 0;
        for (int i = 0; i < _targets.Count; i++)
        {
            Queue queue = _targets[i];
            long windowMs = queue.Settings.DeduplicationWindowMs;
            if (windowMs > 0 && queue.Ids.TryGet(_id, state.NowMs, out KeyRecord known))
            {
                _first ??= known.Result;
                continue;
            }

            _targets[kept++] = queue;
            if (windowMs > 0)
            {
                (remembering, newIds) = (remembering ?? queue, newIds + 1);
                MemoryBytes += queue.Ids.BytesOfNext(queue.Host, state.NowMs, windowMs);
            }
        }

        _targets.RemoveRange(kept, _targets.Count - kept);
        return remembering is null ? default
            : KeyedRequests.WithRetry(state.Check(remembering.Host, Resource.DeduplicationIds, newIds), remembering.Ids, state);
    }
}
