using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>
/// What the rules know about one queue or one exchange. Valid only during one read on the replica's thread. All times are log
/// times in milliseconds.
/// </summary>
internal readonly struct Facts
{
    /// <summary>After this many messages, the history of a queue is long enough to show its usual behaviour.</summary>
    public const int SteadyCount = 10;

    /// <summary>"Now" means within this time, which is also the shortest window of a rate.</summary>
    private const int LatelyMs = 5_000;

    /// <summary>A queue with a limit of at most this many messages, or seconds, is meant to keep only the newest ones.</summary>
    private const int Few = 10;

    /// <summary>A client that was refused this often is in a loop.</summary>
    private const int ManyRefusals = 3;

    /// <summary>A queue is in use if it got this many messages in the last five to ten minutes.</summary>
    private const int FewArrivals = 3;

    /// <summary>The number of routing keys, and of removed bindings, that the diagnosis of one exchange examines.</summary>
    private const int MaxCompared = 8;

    public Facts(Observation moment, QueueView queue)
    {
        (Moment, Queue, Name, Counts) = (moment, queue, queue.Name, queue.Counts);
        Muted = queue.Muted | MaskOf(queue.MutedByKeys, isOfExchange: false);
        (Kind, Stalled) = (RabbitKey.TargetOf(queue.Settings.Type), queue.StalledSince(moment.NowMs - WaitRules.LongMs));
        (Role, Recent) = (queue.Role, moment.RecentOf(Name));
    }

    public Facts(Observation moment, ExchangeView exchange)
    {
        (Moment, Exchange, Name, Counts) = (moment, exchange, exchange.Name, exchange.Counts);
        Muted = exchange.Muted | MaskOf(exchange.MutedByKeys, isOfExchange: true);
        (Kind, Recent) = (Targets.Exchanges, moment.RecentOf(Name));
    }

    /// <summary>A queue that was deleted with its messages. A new queue of that name can mute the warning.</summary>
    public Facts(Observation moment, JournalEvent deletion)
    {
        (Moment, Name, Deletion) = (moment, deletion.What.Subject, deletion);
        Muted = moment.Engine.ViewOf(Name) is { } next ? next.Muted | MaskOf(next.MutedByKeys, isOfExchange: false) : 0;
    }

    /// <summary>The reasons that <see cref="QueueActivity.LostBy"/> counts.</summary>
    public static DropReason[] QueueDrops { get; } =
        Array.FindAll(Enum.GetValues<DropReason>(), reason => reason <= DropReason.DeadLetterLost);

    public Observation Moment { get; }

    public Targets Kind { get; }

    /// <summary>Ordinary for an exchange, and for a deleted queue.</summary>
    public QueueRole Role { get; }

    public QueueName Name { get; }

    public MessageCounts Counts { get; }

    public uint Muted { get; }

    /// <summary>Whether a sentence may name clients. If not, <see cref="Shown"/> removes them.</summary>
    public bool NamesClients { get; init; }

    /// <summary>Only for a queue.</summary>
    public QueueView Queue { get; }

    /// <summary>Only for an exchange.</summary>
    public ExchangeView Exchange { get; }

    /// <summary>Only for a deleted queue: the loss of its messages.</summary>
    public JournalEvent? Deletion { get; }

    /// <summary>The <see cref="RecentEvents"/> of the queue or exchange, the newest first. Their times are dates.</summary>
    public JournalEvent[] Recent { get; } = [];

    /// <summary>Only for a stream.</summary>
    public StreamView Stream => Moment.Engine.FindStream(Queue.Id)!.Value;

    public QueueSettings Settings => Queue.Settings;

    public QueueActivity Activity => Queue.Activity;

    public long NowMs => Moment.NowMs;

    /// <summary>The messages that count towards a length limit.</summary>
    public long Waiting => Counts.Ready + Counts.Blocked + Counts.Delayed;

    public bool IsDelivering => IsLately(Activity.DeliveredAtMs);

    /// <summary>Whether the consumers work, even if they reject all messages.</summary>
    public bool IsSettling => IsLately(Activity.SettledAtMs);

    /// <summary>The unacked messages of the consumers that have settled nothing for five minutes.</summary>
    public StalledConsumers Stalled { get; }

    public bool IsAtPrefetch =>
        this is { Counts: { Ready: > 0, Consumers: > 0 }, Queue.IsPaused: false, IsSettling: false, Stalled.Held: 0 };

    /// <summary>Whether the consumers have got most messages at once. A batch job gets only messages that have waited.</summary>
    public bool HasKeptUp => Activity.ImmediateDeliveries.Count is >= SteadyCount and var prompt
        && prompt >= (Counts.Delivered - Counts.Redelivered) / 2;

    /// <summary>HTTP workers do not subscribe, so only their deliveries show that they are there.</summary>
    public bool HasWaitingConsumer => Counts.Consumers > 0
        || (Activity.DeliveredAtMs > 0 && NowMs - Activity.DeliveredAtMs < RuleTable.MinuteMs
            && Latest(EventKind.ConsumerLeft) is null);

    /// <summary>The end of the last consumer, if it was not an orderly one.</summary>
    public JournalEvent? Crash =>
        Latest(EventKind.ConsumerLeft) is { What.Cause: EventCause.ConnectionBroke or EventCause.NodeLost } left ? left : null;

    /// <summary>The error with which the broker keeps refusing the clients of the queue; null for none.</summary>
    public ClientErrorReport? Refusal => RepeatedError(error => error.WasConsuming == true)
        ?? RepeatedError(error => error is { WasConsuming: null, Kind: not ClientErrorReport.PublishLost });

    /// <summary>The recent messages that the queue has refused, and whose publishers were not told; null for none.</summary>
    public ClientErrorReport? LostPublishes => Moment.ErrorOf(Name, error => error.Kind == ClientErrorReport.PublishLost);

    public bool WasNeverRead => !Queue.HadConsumer && Counts.Counters.Accepted == 0;

    public bool IsArriving => Activity.Arrivals.CountAt(NowMs, QueueActivity.WindowMs) > 0;

    /// <inheritdoc cref="Observation.WaitingNamesakeOf"/>
    public QueueName? WaitingNamesake => Moment.WaitingNamesakeOf(Name);

    /// <summary>The messages that wait for a consumer, or for an ack.</summary>
    public long Backlog => Counts.Ready + Counts.Blocked + Counts.Held;

    /// <summary>How long messages wait now. A consumer without a prefetch has the backlog, so its acks count.</summary>
    public long WaitMs => Math.Max(AgeOfFirstMs(MessageState.Ready) ?? 0, Activity.AcceptedAfterMs);

    /// <summary>Stands for the event of a <see cref="Rule"/> whose text names a client of the queue, but no event.</summary>
    public JournalEvent AnyClient => new() { What = new(EventKind.Changed, Name) { OwningUser = Queue.OwningUser } };

    /// <summary>Whether messages leave only as dead letters. An operator may have taken a few out.</summary>
    public bool OnlyDeadLetters => HasOnlyDeadLetters(Queue);

    /// <summary>Whether messages are only meant to wait here until their time to live ends, and then to move on.</summary>
    public bool IsForWaiting =>
        OnlyDeadLetters && (Settings.TimeToLiveMs is not null || Queue.First(MessageState.Ready)?.Message.ExpiresMs > 0);

    /// <summary>The latest change of a policy or of the settings that has dropped messages at once.</summary>
    public TrashInfo? Change => Moment.ChangeThatDropped(Queue.Id) is { } entry && entry.Messages + entry.Lost > 0 ? entry : null;

    /// <summary>Whether the limits of the queue leave room only for the very latest messages.</summary>
    public bool KeepsFew =>
        (Settings is { Overflow: QueueOverflow.DropOldest, MaxMessages: <= Few } || Settings.TimeToLiveMs <= Few * 1_000)
        && Change is null;

    /// <summary>Whether the queue is at its own length limit, where a new message pushes out the oldest one.</summary>
    public bool IsFullOfNewest =>
        Waiting > 0 && Settings.Overflow == QueueOverflow.DropOldest && Queue.IsAtLimit && IsOwn(SourceOfLengthLimit);

    public SettingSource SourceOfLengthLimit =>
        Activity.SourceOf(Queue.Layers, Waiting >= Settings.MaxMessages ? QueueSetting.MaxMessages : QueueSetting.MaxBytes);

    /// <summary>Whether somebody has changed the settings in the last day, when the queue already had messages.</summary>
    public bool WasChangedWhileInUse => Latest(EventKind.Changed) is { } change && Activity.FirstArrivalMs > 0
        && NowMs - AgeMs(change) > Activity.FirstArrivalMs;

    /// <summary>When the recent drops of a queue began, in milliseconds since 1970.</summary>
    public long? LosingSinceMs => BeginningOf(QueueDrops.Select(Activity.LostBy).Select(loss => loss.Drops));

    /// <summary>When the recent drops of an exchange began, in milliseconds since 1970.</summary>
    public long? UnroutableSinceMs => BeginningOf([Exchange.Unroutable, Exchange.Unheard]);

    /// <summary>The message with the most attempts, for ten minutes after the last one. It may wait in a retry queue.</summary>
    public RepeatedMessage? Repeated => Activity.Repeated is { } repeated
        && (NowMs - repeated.AtMs < Streak.MaxPauseMs || Queue.IsPaused)
        && (Queue.RepeatedMessage is not null || repeated.Rounds > 0) ? repeated : null;

    /// <summary>See <see cref="QueueActivity.GivenUp"/>. Parked and lost messages have rules of their own.</summary>
    public long GivenUp =>
        Settings.DeadLetters is null || LostBy(DropReason.DeadLetterLost) > 0 ? 0 : Activity.GivenUp.CountAt(NowMs);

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
            foreach ((Utf8Text reader, long offset) in stream.Readers)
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
        (_, > 0 and var transient) when IsUnheardOnlyFromMqtt || !Exchange.HasLastingBinding => transient,
        _ => 0,
    };

    /// <summary>
    /// Whether only MQTT clients have lately published to topics without a subscriber. The counters do not know the protocol, but
    /// the journal keeps only the drops of the other protocols.
    /// </summary>
    public bool IsUnheardOnlyFromMqtt => new Utf8Text(Name.Utf8) == MqttTopics.Exchange
        && !Array.Exists(Recent, each => IsUnroutable(each) && each.What.IsRoutine);

    /// <summary>The latest removal of a binding from a queue that was in use until then.</summary>
    public JournalEvent? RemovedBinding =>
        Array.Find(Recent, each => each.What is { Kind: EventKind.Unbound, Count: >= FewArrivals });

    /// <summary>
    /// The death of the first message, if that message is a dead letter that nobody reads. A message that has expired in a delay
    /// queue is a scheduled job, and does not count.
    /// </summary>
    /// <remarks>Many libraries let their delay queues expire, so a missing queue counts as a delay queue, too.</remarks>
    public Death? WaitingDeadLetter => Counts is { Ready: > 0, Consumers: 0 } && !IsForWaiting && !IsDelivering
        && !KeepsFew && Queue.DeathOfFirst() is { } death
        && (death.Reason != DeathReason.Expired
            || (Moment.Engine.ViewOf(new(death.Queue.Bytes, Name.VirtualHost)) is { } source && !HasOnlyDeadLetters(source)))
        ? death : null;

    /// <summary>The removal of the binding that a recent drop of an exchange would have matched.</summary>
    public JournalEvent? MissedBinding => Recent.Length < 2 ? null
        : Recent.Where(IsUnroutable).Take(MaxCompared).Select(RemovalBefore).FirstOrDefault(removal => removal is not null);

    /// <summary>A recent drop of an exchange that looks like a typo.</summary>
    public JournalEvent? NearMiss => Recent.Where(IsUnroutable).Take(MaxCompared).FirstOrDefault(Moment.IsNearMiss);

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

    /// <summary>When the first message of a state was published, in milliseconds since 1970.</summary>
    public long? PublishedDateOfFirst(MessageState state) =>
        Queue.First(state) is { } first ? DateOf(first.Message.PublishedMs) : null;

    public long LostBy(DropReason reason) => Activity.LostBy(reason).Drops.CountAt(NowMs);

    /// <inheritdoc cref="Loss.IsLarge"/>
    public bool IsLarge(in Loss loss) => loss.IsLarge(Counts.Counters.Accepted, NowMs);

    /// <summary>
    /// Whether the queue's own program has chosen a setting. The HTTP API stores the settings of a new queue as overrides, so
    /// these count as its declaration unless somebody has changed them lately. A raised limit keeps its intent.
    /// </summary>
    public bool IsOwn(SettingSource source) => Change is null && source.Origin switch
    {
        SettingOrigin.Policy or SettingOrigin.OperatorPolicy => false,
        SettingOrigin.Override when Queue.Layers.Declaration.Settings[source.Setting] <= Settings[source.Setting] => true,
        SettingOrigin.Override => Queue.Layers.Declaration.HasPresets && !WasChangedWhileInUse,
        _ => true,
    };

    /// <summary>Whether a drop of this queue or exchange is one that gives no warning, because it is meant to happen.</summary>
    public bool IsIntended(JournalEvent drop) => Kind != Targets.Exchanges
        ? drop.What.Reason <= DropReason.DeadLetterLost && LossRules.SeverityOf(this, drop.What.Reason) == Severity.Normal
        : IsUnroutable(drop) && RemovalBefore(drop) is null
            && (Exchange.Type == ExchangeType.Fanout || (drop.What.IsRoutine && !Exchange.HasLastingBinding));

    /// <summary>The newest recent event of a kind; null for none.</summary>
    public JournalEvent? Latest(EventKind kind) => Array.Find(Recent, each => each.What.Kind == kind);

    /// <summary>The newest recent drop for a reason; null for none.</summary>
    public JournalEvent? Latest(DropReason reason) =>
        Array.Find(Recent, each => each.What.Kind == EventKind.Dropped && each.What.Reason == reason);

    /// <summary>How many messages the queue has got since one of its bindings was removed.</summary>
    public long EnqueuedSince(JournalEvent removal) => Counts.Counters.Published - removal.What.EverEnqueued;

    /// <summary>An event as a sentence may describe it.</summary>
    public QueueEvent Shown(JournalEvent happened) => NamesClients ? happened.What : happened.What with { Sender = default };

    /// <summary>How long ago an event has happened.</summary>
    public long AgeMs(JournalEvent happened) => Math.Max(0, DateOf(NowMs) - happened.TimeMs);

    /// <summary>A log time in milliseconds since 1970.</summary>
    public long DateOf(long logTimeMs) => Moment.Engine.Calendar.DateOf(logTimeMs);

    private static bool IsUnroutable(JournalEvent each) =>
        each.What is { Kind: EventKind.Dropped, Reason: DropReason.Unroutable };

    private static bool HasOnlyDeadLetters(QueueView queue) => queue.Settings.DeadLetters is not null && !queue.HadConsumer
        && queue.Counts.Counters is var books && books.Accepted <= books[Departure.DeadLettered];

    private static uint MaskOf(string? keys, bool isOfExchange) =>
        RuleTable.StatesIn(keys).Aggregate(0u, (mask, state) => mask | RuleTable.MaskOf(state, isOfExchange));

    /// <summary>A subscriber that was retired on purpose misses nothing.</summary>
    private static bool IsAccident(Observation moment, JournalEvent removal)
    {
        (uint host, Utf8Text target) = (removal.What.Subject.VirtualHost, removal.What.Target);
        return removal.What.Cause switch
        {
            EventCause.TargetRetired => false,
            EventCause.None when moment.Engine.ViewOf(new(target.Bytes, host)) is { } queue =>
                !FlowRules.IsPlanned(new Facts(moment, queue), removal),
            EventCause.None => moment.Engine.ViewOf(host, target).Exists,
            _ => true,
        };
    }

    private JournalEvent? RemovalBefore(JournalEvent drop)
    {
        (Observation moment, ExchangeType type, Utf8Text name) = (Moment, Exchange.Type, new(Name.Utf8));
        return Recent.Where(each => each.What.Kind == EventKind.Unbound && each.What.Exchange == name).Take(MaxCompared)
            .FirstOrDefault(removal => removal.Order.CompareTo(drop.Order) < 0
                && RouteHint.Routes(type, removal.What.RoutingKey, drop.What.RoutingKey) && IsAccident(moment, removal));
    }

    private long? BeginningOf(IEnumerable<Streak> streaks)
    {
        long nowMs = NowMs;
        return streaks.Where(each => each.CountAt(nowMs) > 0).Min(each => (long?)each.FirstMs) is { } ms ? DateOf(ms) : null;
    }

    private bool IsLately(long timeMs) => timeMs > 0 && NowMs - timeMs < LatelyMs;

    private ClientErrorReport? RepeatedError(Func<ClientErrorReport, bool> counts) =>
        Moment.ErrorOf(Name, counts) is { Count: >= ManyRefusals } error
        && (error.LastMs - error.FirstMs) / error.Count < QueueActivity.WindowMs ? error : null;
}
