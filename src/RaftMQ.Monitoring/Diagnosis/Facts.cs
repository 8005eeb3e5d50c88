namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>
/// What the rules know about one queue or one exchange. Valid only during one read on the replica's thread. All times are log
/// times in milliseconds.
/// </summary>
internal readonly struct Facts
{
    /// <summary>"Now" means within this time, which is also the shortest window of a rate.</summary>
    private const int LatelyMs = 5_000;

    /// <summary>A queue that drops its oldest messages at this limit or below is meant to keep only the newest ones.</summary>
    private const int FewNewest = 10;

    /// <summary>The same for a queue that nobody has ever consumed from.</summary>
    private const int FewNewestUnread = 100;

    public Facts(Observation moment, QueueView queue)
    {
        (Moment, Queue, Name, Counts, Muted) = (moment, queue, queue.Name, queue.Counts, queue.Muted);
        (Kind, Stalled) = (RabbitKey.TargetOf(queue.Settings.Type), queue.StalledSince(moment.NowMs - RuleTable.StalledMs));
    }

    public Facts(Observation moment, ExchangeView exchange) =>
        (Moment, Exchange, Name, Counts, Muted, Kind) =
            (moment, exchange, exchange.Name, exchange.Counts, exchange.Muted, Targets.Exchanges);

    public Observation Moment { get; }

    public Targets Kind { get; }

    public QueueName Name { get; }

    public MessageCounts Counts { get; }

    public uint Muted { get; }

    /// <summary>Only for a queue.</summary>
    public QueueView Queue { get; }

    /// <summary>Only for an exchange.</summary>
    public ExchangeView Exchange { get; }

    /// <summary>Only for a stream.</summary>
    public StreamView Stream => Moment.Engine.FindStream(Queue.Id)!.Value;

    public QueueSettings Settings => Queue.Settings;

    public long NowMs => Moment.NowMs;

    /// <summary>The messages that count towards a length limit.</summary>
    public long Waiting => Counts.Ready + Counts.Blocked + Counts.Delayed;

    public bool IsDelivering => IsLately(Queue.Activity.DeliveredAtMs);

    /// <summary>Whether the consumers work, even if they reject all messages.</summary>
    public bool IsSettling => IsLately(Queue.Activity.SettledAtMs);

    /// <summary>The unacked messages of the consumers that have settled nothing for five minutes.</summary>
    public (long Held, bool HaveRoom) Stalled { get; }

    /// <summary>Whether messages leave only as dead letters. An operator may have taken a few out.</summary>
    public bool OnlyDeadLetters => Settings.DeadLetters is not null && !Queue.HadConsumer
        && Counts.Counters.Accepted <= Counts.Counters[Departure.DeadLettered];

    /// <summary>Whether messages are only meant to wait here until their time to live ends, and then to move on.</summary>
    public bool IsForWaiting =>
        OnlyDeadLetters && (Settings.TimeToLiveMs is not null || Queue.First(MessageState.Ready)?.Message.ExpiresMs > 0);

    public bool KeepsNewest => Settings.Overflow == QueueOverflow.DropOldest
        && Settings.MaxMessages <= (Queue.HadConsumer || Counts.Counters.Accepted > 0 ? FewNewest : FewNewestUnread);

    public bool IsFullOfNewest => KeepsNewest && Waiting > 0 && Queue.IsAtLimit;

    /// <summary>The recent drops that the settings of the queue do not explain as intended.</summary>
    public long Lost => Sum(isIntended: false);

    public long LostOnPurpose => Sum(isIntended: true);

    /// <summary>The message with the most attempts, for ten minutes after the last one. It may wait in a retry queue.</summary>
    public RepeatedMessage? Repeated => Queue.Activity.Repeated is { } repeated
        && (NowMs - repeated.AtMs < Streak.MaxPauseMs || Queue.IsPaused)
        && (Queue.RepeatedMessage is not null || repeated.Rounds > 0) ? repeated : null;

    /// <summary>See <see cref="QueueActivity.GivenUp"/>. Parked and lost messages have rules of their own.</summary>
    public long GivenUp =>
        Settings.DeadLetters is null || LostBy(DropReason.DeadLetterLost) > 0 ? 0 : Queue.Activity.GivenUp.CountAt(NowMs);

    /// <summary>Whether the dead-letter exchange is missing or has no binding, or the dead-letter queue is missing.</summary>
    public bool LacksDeadLetterRoute => Settings.DeadLetters switch
    {
        null or { Exchange.IsEmpty: true, RoutingKey: null } => false,
        { Exchange.IsEmpty: true, RoutingKey: { } queue } => Moment.Engine.ViewOf(new(queue.Bytes, Name.VirtualHost)) is null,
        var target => !Moment.Engine.ViewOf(Name.VirtualHost, target.Exchange).LeadsAnywhere,
    };

    /// <summary>Whether dead letters are tried again and again, because their route is missing or their target is full.</summary>
    public bool HasStuckDeadLetters => Settings.DeadLetters is not null && Queue.RetriedDeadLetters > 0;

    /// <summary>Whether the queue will be deleted with its messages unless somebody uses it, and is not meant to be.</summary>
    public bool WillExpire => Settings.ExpiresUnusedMs > 0 && !Queue.IsTemporary;

    /// <summary>
    /// The most messages that a stream has removed before a reader had read them. The reader is null if a client of this node has
    /// skipped them lately. A named reader is found by its stored offset, even while it is down.
    /// </summary>
    public (long Messages, Utf8Text? Reader) Missed
    {
        get
        {
            (StreamView stream, (long Messages, Utf8Text? Reader) most) = (Stream, (Moment.SkippedIn(Queue.Id), null));
            long stored = stream.StoredOffsets.Count == 0 ? 0 : stream.LagOf(stream.FirstOffset);
            foreach ((Utf8Text reader, long offset) in stream.StoredOffsets)
            {
                most = stream.LagOf(offset) - stored is var missed && missed > most.Messages ? (missed, reader) : most;
            }

            return most;
        }
    }

    /// <summary>The recent messages without a route that probably were a mistake.</summary>
    public long Unroutable => Exchange.Unroutable.CountAt(NowMs) + Exchange.Unheard.CountAt(NowMs) - Unheard;

    /// <summary>
    /// The recent messages without a route that were only for whoever listens. That is all that a fanout exchange without
    /// subscribers gets, as with MassTransit. It is also transient messages for temporary queues, such as Celery's events.
    /// </summary>
    public long Unheard => (Exchange.Unroutable.CountAt(NowMs), Exchange.Unheard.CountAt(NowMs)) switch
    {
        var (others, transient) when Exchange.Type == ExchangeType.Fanout => others + transient,
        (_, > 0 and var transient) when !Exchange.HasLastingBinding => transient,
        _ => 0,
    };

    /// <summary>The age of the oldest message at the head of the ready, unacked or blocked messages; null for none.</summary>
    public long? OldestAgeMs => Settings.IsStream ? null : ((long?[])
        [AgeOfFirstMs(MessageState.Ready), AgeOfFirstMs(MessageState.Held), AgeOfFirstMs(MessageState.Blocked)]).Max();

    public Trend Trend => Moment.History.Of(Moment.Engine.StatisticsOf(Queue.Id)!.Value);

    /// <summary>The name and the virtual host, as arguments of a command.</summary>
    public string Argument => ShellWord.Of(NameOf(Name)) + HostOption;

    /// <summary>Begins with a space; empty for the default virtual host.</summary>
    public string HostOption =>
        Name.VirtualHost == 0 ? "" : $" --vhost {ShellWord.Of($"{Moment.Engine.VirtualHosts().Find(Name.VirtualHost)?.Name}")}";

    /// <summary>The name of a queue or an exchange, as users see it.</summary>
    public static string NameOf(QueueName name) => name.Utf8.IsEmpty ? ExchangeResponse.DefaultName : $"{name}";

    public double Rate(Figure figure) => Trend.RateOf(figure) ?? 0;

    public long? AgeOfFirstMs(MessageState state) =>
        Queue.First(state) is { } first ? Math.Max(0, NowMs - first.Message.PublishedMs) : null;

    public long LostBy(DropReason reason) => Queue.Activity.LostBy(reason).CountAt(NowMs);

    /// <summary>
    /// Whether drops are the purpose of the queue. A temporary queue holds replies and events for one client, and a time to live
    /// of 0 means "now or never". No setting asks for a rejection, or for a lost dead letter.
    /// </summary>
    public bool IsIntended(DropReason reason) => reason switch
    {
        DropReason.Expired => Queue.IsTemporary || KeepsNewest || Settings.TimeToLiveMs == 0,
        DropReason.OverLimit => Queue.IsTemporary || KeepsNewest,
        _ => false,
    };

    /// <summary>Whether a drop of this queue or exchange is one that gives no warning, because it is meant to happen.</summary>
    public bool IsIntended(Drop drop) => Kind != Targets.Exchanges ? IsIntended(drop.Reason)
        : drop.Reason == DropReason.Unroutable
            && (Exchange.Type == ExchangeType.Fanout || (drop.IsRoutine && !Exchange.HasLastingBinding));

    public Drop? LatestDrop(Func<Drop, bool> filter)
    {
        QueueName name = Name;
        return Moment.Engine.DropsOf(name.VirtualHost).FirstOrDefault(drop => drop.Source == name && filter(drop));
    }

    private bool IsLately(long timeMs) => timeMs > 0 && NowMs - timeMs < LatelyMs;

    private long Sum(bool isIntended)
    {
        long sum = 0;
        for (DropReason reason = 0; reason <= DropReason.DeadLetterLost; reason++)
        {
            sum += LostBy(reason) is > 0 and var count && IsIntended(reason) == isIntended ? count : 0;
        }

        return sum;
    }
}

/// <summary>The state of a node during one read on the replica's thread, which may have several <see cref="Steps"/>.</summary>
/// <param name="logTimeMs">The current log time, if known. The engine's clock stands still while the cluster is idle.</param>
internal sealed class Observation(QueueEngine engine, long? logTimeMs, HistoryView history, StreamGaps gaps)
{
    /// <summary>Bounds the search for a similar name: about 3,000 ordinary routing keys.</summary>
    private const int MaxChoiceBytes = 64 * 1024;

    /// <summary>A pattern is compared after its wildcards were filled with the words of a key, so it counts as long.</summary>
    private const int BytesPerPattern = 255;

    private const int BytesPerName = 4;

    private readonly Dictionary<QueueName, Utf8Text[]> _choices = [];
    private Dictionary<uint, long>? _skipped;

    public QueueEngine Engine => engine;

    public HistoryView History => history;

    public long NowMs => Math.Max(logTimeMs ?? 0, engine.LastTimeMs);

    /// <summary>See <see cref="StreamGaps"/>.</summary>
    public long SkippedIn(uint stream) => (_skipped ??= gaps.Recent().ToDictionary()).GetValueOrDefault(stream);

    /// <summary>Why a drop had no route; null if it had another cause.</summary>
    public RouteHint? HintFor(Drop drop) => drop switch
    {
        { DeadLetter: { HadRoute: false, Target: var target } } =>
            HintFor(drop.Source.VirtualHost, target with { RoutingKey = target.RoutingKey ?? drop.RoutingKey }),
        { Reason: DropReason.Unroutable or DropReason.Returned } =>
            HintFor(drop.Source.VirtualHost, new(new(drop.Source.Utf8), drop.RoutingKey), drop),
        _ => null,
    };

    public RouteHint HintFor(uint virtualHost, DeadLetterTarget route, Drop? drop = null)
    {
        ExchangeView exchange = engine.ViewOf(virtualHost, route.Exchange);

        // All missing exchanges of a virtual host have the same choices.
        QueueName key = exchange.Exists ? exchange.Name : new(default, virtualHost);
        if (!_choices.TryGetValue(key, out Utf8Text[]? choices))
        {
            long bytes = 0;
            choices = [.. exchange.Choices.TakeWhile(each => (bytes += CostOf(each.Bytes.Span)) <= MaxChoiceBytes)];
            _choices.Add(key, choices);
        }

        return new RouteHint($"{route.Exchange}", exchange.Exists ? exchange.Type : null, $"{route.RoutingKey}", choices)
        {
            Headers = drop?.Headers,
            HasLargeHeaders = drop?.HasLargeHeaders ?? false,
        };
    }

    private static int CostOf(ReadOnlySpan<byte> choice) =>
        Math.Max(choice.ContainsAny("*#"u8) ? BytesPerPattern : 0, BytesPerName + choice.Length);
}
