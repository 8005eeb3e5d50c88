namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// Gives a new subscription its retained messages (src/RaftMQ.Mqtt/README.md#sessions). There may be millions, so they are copied
/// while the client takes them. The client sees the same as if they had all been copied when it subscribed:
/// <list type="bullet">
/// <item>The subscription reserves sequence numbers in its session, and the copies get these.</item>
/// <item>Messages with later numbers wait until the scan has ended (<see cref="Queue.HasDeliverable"/>).</item>
/// <item>If a publish replaces a message that the scan has not reached, the old message is copied first.</item>
/// </list>
/// </summary>
internal sealed class RetainedCopies(
    EngineState state, RequestScope scope, Arrivals arrivals, MessageMoves moves, Recipients recipients)
{
    /// <inheritdoc cref="ScanState"/>
    public static ScanState StateOf(Queue? session) => session switch
    {
        null or { Scans.First: null } => ScanState.Finished,
        { HasDeliverable: true } => ScanState.Waiting,
        _ => session.IsAtLimit && FreePrefetchOf(session) == 0 ? ScanState.Waiting : ScanState.Ready,
    };

    /// <summary>See <see cref="FilterChanged.RetainedBelow"/>.</summary>
    public ulong Below(Queue session, SessionFilter filter) =>
        // A shared subscription gets no retained messages (MQTT 5.0, section 4.8.2).
        !filter.IsShared && RetainedOf(session.Host) is { } retained && InRange(retained, filter.Text, from: default).Any()
            ? retained.NextSequence
            : 0;

    /// <summary>Begins the scan of a subscription whose <see cref="Below"/> is not 0. It replaces an unfinished one.</summary>
    /// <param name="from">See <see cref="RetainedScan.From"/>.</param>
    public void Begin(Queue session, Utf8Text filter, Utf8Text from = default)
    {
        Queue retained = RetainedOf(session.Host)!;
        ulong first = session.NextSequence;
        session.NextSequence += filter.Bytes.Span.ContainsAny((byte)'+', (byte)'#') ? (ulong)retained.Messages.Count : 1;
        Store(session, new(filter.Copy(), retained.Id, retained.NextSequence, first, session.NextSequence) { From = from });
    }

    /// <summary>
    /// Adds a scan that a session has begun in another cluster. The retained messages may move later than the session, so the
    /// scan begins again only when its client has returned.
    /// </summary>
    public void Import(Queue session, ExportedScan scan)
    {
        // The scans are sorted by their sequence numbers, so each needs one.
        ulong first = session.NextSequence++;
        Store(session, new(scan.Filter.Copy(), Source: 0, Below: 0, first, session.NextSequence) { From = scan.From.Copy() });
    }

    public void End(Queue session, Utf8Text filter)
    {
        if (session.Scans.Find(filter) is not null)
        {
            session.Scans = session.Scans.Without(session.Id, filter);
            scope.Change(session);
        }
    }

    public RequestResult Execute(in ScanRetained request)
    {
        if (state.Queues.ClaimedBy(scope.Run, request.Session) is not { } session)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        var progress = new Progress(request.IsForFullDisk, IsIdle: session is { Messages.Held: 0, HasDeliverable: false });
        while (session.Scans.First is { } scan && TryFinish(session, scan, ref progress))
        {
            End(session, scan.Filter);
            if (scan.IsImported && RetainedOf(session.Host) is { Messages.Count: > 0 })
            {
                Begin(session, scan.Filter, scan.From);
            }
        }

        return new RequestResult { Scanned = new(progress.Visits) };
    }

    /// <summary>
    /// Call this before a publish replaces the retained message of its topic. Each of its sessions gets at most one copy, so
    /// the copies need no more space than the publish itself, which has passed the limits.
    /// </summary>
    /// <param name="subscriptions">See <see cref="Route.Subscriptions"/>.</param>
    /// <param name="targets">The queues that get the publish.</param>
    public void BeforeReplacement(in Publish publish, ReadOnlySpan<Binding> subscriptions, List<Queue> targets)
    {
        HashSet<Queue>? owed = null;
        foreach (Binding binding in subscriptions)
        {
            if (binding.Queue!.Scans.Find(binding.Filter.Text) is not { } scan || SourceOf(scan) is not { } retained)
            {
                continue;
            }

            owed ??= [.. targets];
            scope.Work += Work.Seek;
            Utf8Text topic = MqttTopics.SwapSeparators(new(publish.Content.RoutingKey));
            ulong position = LastValues.CandidatesIn(retained, new MessageKey(topic, User: 0)).FirstOrDefault();
            if (retained.Messages.TryGet(position, out StoredMessage old) && IsOwed(scan.Filter, scan.Below, topic, retained, old)
                && topic.Bytes.Span.SequenceCompareTo(scan.From.Bytes.Span) >= 0 && owed.Remove(binding.Queue))
            {
                Store(binding.Queue, Copy(binding.Queue, scan, old, OriginOf(retained, old, binding.Filter)));
            }
        }
    }

    public RequestResult Execute(in CopyRetained copy)
    {
        if (state.Queues.ClaimedBy(scope.Run, copy.Session) is not { } session)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        if (!session.Filters.ContainsKey(copy.Filter) || RetainedOf(session.Host) is not { } retained)
        {
            return default;
        }

        (int visits, int copies) = (0, 0);
        bool skips = state.Features.SkipsRetainedBranches;
        foreach ((MessageKey key, ulong position) in skips
            ? retained.Messages.Keys?.CandidatesOf(copy.Filter, copy.From) ?? [] : InRange(retained, copy.Filter, copy.From))
        {
            scope.Work += skips ? Work.Seek : Work.Message;
            retained.Messages.TryGet(position, out StoredMessage stored);
            bool isWanted = IsOwed(copy.Filter, copy.Below, key.Name, retained, stored)
                && (!state.Features.ChoosesRecipients || MayRead(session, retained, stored));

            // An empty session always gets a copy. Otherwise a very low limit would stop the copies for ever.
            bool isFull = copies == ScanRetained.MaxCopies
                || (session.Messages.Ready > 0 && !Space.HasSpaceFor(session, stored.Message));
            if (visits++ == ScanRetained.MaxVisits || (isWanted && isFull))
            {
                return new RequestResult { NextTopic = $"{key.Name}" };
            }

            if (isWanted)
            {
                Origin origin = OriginOf(retained, stored, filter: null);
                if (CheckSpace(session, origin) is { IsRefused: true } refused)
                {
                    return copies == 0 ? refused : new RequestResult { NextTopic = $"{key.Name}" };
                }

                arrivals.Add(session, stored.Message, origin, group: null);
                copies++;
            }
        }

        return default;
    }

    private static IEnumerable<KeyIndex.Entry> InRange(Queue retained, Utf8Text filter, Utf8Text from)
    {
        (Utf8Text first, Utf8Text last) = MqttTopics.RangeOf(filter);
        return retained.Messages.Keys?.InRange(new(from.IsEmpty ? first : from, User: 0), new(last, User: 0)) ?? [];
    }

    private static int FreePrefetchOf(Queue session) =>
        session is { IsPaused: false, Active: { } consumer } ? Math.Max(0, consumer.Prefetch - consumer.Held) : 0;

    private static Origin OriginOf(Queue retained, in StoredMessage stored, SessionFilter? filter)
    {
        Origin original = retained.Messages.OriginOf(stored.Position, stored.Message)!;
        var marks = new LastValue(Retention: Retention.Copy)
        {
            CopiedFor = filter is { } own ? new(own.Qos, own.Identifier) : null,
        };
        return Origin.Of(original.Exchange, original.RoutingKey, lastValue: marks);
    }

    private Queue? RetainedOf(VirtualHostState host) =>
        state.Queues.Find(MqttQueues.RetainedOf(host.Id)) is { Role: QueueRole.Retained } queue ? queue : null;

    /// <returns>The queue of retained messages. Null if that queue was deleted after the scan began, or if the scan is
    /// imported.</returns>
    private Queue? SourceOf(RetainedScan scan) => state.Queues.Find(scan.Source);

    private bool IsOwed(Utf8Text filter, ulong below, Utf8Text topic, Queue retained, in StoredMessage stored) =>
        Position.SequenceOf(stored.Position) < below && !moves.IsExpired(retained, stored.Message)
        && MqttTopics.Matches(filter.Bytes.Span, topic.Bytes.Span);

    /// <returns>False if the request must stop before the scan is finished. The session then stores the position of the
    /// scan.</returns>
    private bool TryFinish(Queue session, RetainedScan scan, ref Progress progress)
    {
        if (!TryVisit(progress))
        {
            return false;
        }

        // The cleanup of a deleted virtual host removes the subscriptions before their sessions.
        Binding? subscription = session.Filters.GetValueOrDefault(scan.Filter);
        Queue? retained = subscription is null ? null : SourceOf(scan);
        foreach ((MessageKey key, ulong position) in retained?.Messages.Keys?.CandidatesOf(scan.Filter, scan.From) ?? [])
        {
            retained!.Messages.TryGet(position, out StoredMessage stored);
            bool goesOn = TryVisit(progress);
            if (goesOn && IsOwed(scan.Filter, scan.Below, key.Name, retained, stored) && MayRead(session, retained, stored))
            {
                Origin origin = OriginOf(retained, stored, subscription!.Filter);
                goesOn = HasSpace(session, stored.Message, origin, progress);
                scan = goesOn ? Copy(session, scan, stored, origin) : scan;
                progress.Copies += goesOn ? 1 : 0;
            }

            if (!goesOn)
            {
                Store(session, scan with { From = key.Name.Copy() });
                return false;
            }

            progress.Visits++;
        }

        scope.Work += Work.Definition;
        progress.Visits++;
        return true;
    }

    private bool TryVisit(in Progress progress)
    {
        scope.Work += Work.Seek;
        return progress.Visits == 0 || (progress.Visits < ScanRetained.MaxVisits && scope.Work < state.Limits.MaxWorkPerEntry);
    }

    private bool MayRead(Queue session, Queue retained, in StoredMessage stored)
    {
        long steps = 0;
        Utf8Text routingKey = retained.Messages.OriginOf(stored.Position, stored.Message)!.RoutingKey;
        bool mayRead = recipients.MayRead(session, routingKey, ref steps);
        scope.Work += steps;
        return mayRead;
    }

    /// <summary>A copy that the consumer takes at once needs no space in its session.</summary>
    private bool HasSpace(Queue session, in Message message, Origin origin, in Progress progress) =>
        progress is { IsIdle: true, Copies: 0 }
        || (progress is { IsForFullDisk: false, Copies: < ScanRetained.MaxCopies }
            && (progress.Copies < FreePrefetchOf(session) || Space.HasSpaceFor(session, message))
            && !CheckSpace(session, origin).IsRefused);

    private RequestResult CheckSpace(Queue session, Origin origin) =>
        state.Check(session.Host, Resource.Messages, 1) is { IsRefused: true } refused ? refused
            : state.CheckMemory(session.Host, Space.MemoryBytesOf([session], origin), Growth.Move);

    /// <summary>The copy keeps the time of its publish, so it expires when the original does.</summary>
    /// <returns>The scan after the copy. The caller must store it.</returns>
    private RetainedScan Copy(Queue session, RetainedScan scan, in StoredMessage stored, Origin origin)
    {
        Invariant.Require(scan.NextSequence < scan.EndSequence, "a scan copies each topic at most once");
        arrivals.AddAt(session, scan.NextSequence, stored.Message, origin);
        return scan with { NextSequence = scan.NextSequence + 1 };
    }

    private void Store(Queue session, RetainedScan scan)
    {
        scope.Work += Work.Definition;
        session.Scans = session.Scans.With(session.Id, scan);
        scope.Change(session);
    }

    /// <param name="IsIdle">Whether the session had nothing in flight. Its first copy is then made without any limit.</param>
    private record struct Progress(bool IsForFullDisk, bool IsIdle)
    {
        public int Visits { get; set; }

        public int Copies { get; set; }
    }
}
