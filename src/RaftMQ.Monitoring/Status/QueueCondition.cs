namespace RaftMQ.Monitoring.Status;

/// <summary>
/// One queue at one moment, and its diagnosis. The diagnosis says what has happened in the last 5 to 10 seconds. The warnings of
/// <see cref="QueueProblems"/> wait for minutes instead, because they ask for attention.
/// </summary>
/// <param name="Heads">The first message of each state, except parked.</param>
/// <param name="Blocking">The message that the first blocked message waits for.</param>
internal sealed record QueueCondition(
    QueueInfo Info, Reading Reading, QueueStatistics Statistics, StoredMessage[] Heads, long? OldestAgeMs,
    BlockingMessage? Blocking)
{
    private const int OutlinePoints = 30;
    private const int MaxNamedConsumers = 3;
    private const int ManyDeliveries = 4;
    private const int LongHoldMs = 30_000;

    /// <summary>Of the arriving messages, a growing queue keeps more than this share. Less is noise.</summary>
    private const double GrowingShare = 0.05;

    /// <summary>Whether the diagnosis may name consumers.</summary>
    public bool WaitsForConsumers => Counts is { Consumers: > 0, Held: > 0 } && Rate(Figure.Accepted) == 0;

    private MessageCounts Counts => Reading.Counts;

    private long Waiting => Counts.Ready + Counts.Blocked + Counts.Delayed;

    /// <summary>Whether more messages were delivered than are held. The consumers then work, even if they reject all.</summary>
    private bool HasTurnover => Rate(Figure.Delivered) * Samples.Interval.TotalSeconds > Counts.Held + 1;

    private string? Repeated => Heads.Where(IsRepeated).Select(head => head.Message).ToArray() is [var message, ..]
        ? $"message {message.Entry}-{message.Offset} was delivered {message.DeliveryCount:N0} times" : null;

    private string WhyEndless => Info.Settings switch
    {
        { MaxFailures: 0 } => "; the queue has no failure limit (max-failures)",
        _ when !Heads.Any(head => IsRepeated(head) && head.Message.Failures == 0) => "",
        { CountedFailures: FailureCounting.AllButNacks } =>
            "; basic.nack counts as a failure only with counted-failures all-returns",
        _ => "; the outcome release counts no failure, so use fail",
    };

    private string Who => Counts.Consumers == 1 ? "the only consumer"
        : Info.Settings.SingleActiveConsumer ? "the single active consumer" : $"each of the {Counts.Consumers} consumers";

    /// <summary>Runs on the replica's thread, and looks only at the first message of each state.</summary>
    public static QueueCondition Of(QueueEngine queues, QueueInfo info, HistoryView history, long nowMs)
    {
        MessageCounts counts = queues.CountsOf(info.Name)!.Value;
        QueueStatistics statistics = queues.StatisticsOf(info.Id)!.Value;
        MessageState[] states = [MessageState.Ready, MessageState.Held, MessageState.Blocked, MessageState.Delayed];
        StoredMessage[] heads = [.. states.SelectMany(state => queues.Messages(info.Name, state).Take(1))];
        long? oldestMs = heads.Where(head => head.State != MessageState.Delayed).Min(head => (long?)head.Message.PublishedMs);
        return new QueueCondition(
            info, new Reading(counts, history.Of(statistics)), statistics, heads,
            oldestMs > nowMs ? 0 : nowMs - oldestMs,
            counts.Blocked == 0 ? null
                : BlockingMessage.Of(queues, queues.Messages(info.Name, MessageState.Blocking).First(), counts.Consumers));
    }

    /// <param name="consumers">Some consumers of the queue, with their names. May be empty.</param>
    public QueueDiagnosis Diagnose(IEnumerable<ListedConsumer> consumers) => (Obstacle(consumers) ?? Movement()) with
    {
        Rates = Reading.Rates,
        Refused = Statistics.Refused,
        OldestAgeMs = OldestAgeMs,
        Lengths = Reading.Trend.OutlineOf(Figure.Messages, OutlinePoints),
        IdleArguments = new EffectiveSettings(Info.Layers).Idle
            .Concat(Statistics.HasIgnoredOptions ? ["the delay, priority or time to live of a message"] : [])
            .ToArray() is [_, ..] idle ? idle : null,
    };

    private static string Messages(long count) => Plural.Of(count, "message");

    private static string PerSecond(double rate) => string.Create(CultureInfo.InvariantCulture, $"{rate:#,0.#}/s");

    private static QueueDiagnosis Naming(IEnumerable<ListedConsumer> consumers, string state, string text)
    {
        ListedConsumer[] holders = [.. consumers.Where(each => each.Consumer.Held > 0)];
        string names = string.Join(", ", holders.Take(MaxNamedConsumers)
            .Select(each => $"{each.Client ?? each.Session} holds {each.Consumer.Held}"));
        return holders is not [var first, ..] ? new(state, text)
            : new(state, $"{text}: {names}{(holders.Length > MaxNamedConsumers ? ", …" : "")}") { Session = first.Session };
    }

    private double Rate(Figure figure) => Reading.Trend.RateOf(figure) ?? 0;

    private QueueDiagnosis? Obstacle(IEnumerable<ListedConsumer> consumers) => Counts switch
    {
        _ when Info.Settings.IsStream => null,
        _ when Info.IsPaused => new(
            "paused",
            $"deliveries are paused, with {Messages(Waiting)} waiting{(Counts.FullQueues > 0 ? "; it is full" : WhenFull())}"
            + (Repeated is null ? "" : $"; {Repeated}: move or delete it, or set a failure limit")),
        { FullQueues: > 0 } => new(
            "full",
            $"the queue is full with {Messages(Waiting)}, and refuses new ones"
            + (Statistics.Refused > 0 ? $" ({Statistics.Refused:N0} so far)" : "")),
        _ when Waiting > 0 && Statistics.IsAtLimit =>
            new("full", $"the queue is full with {Messages(Waiting)}, so each new message pushes one out"),
        _ when Rate(Figure.Accepted) > 0 => null,
        _ when Repeated is not null => new("failing", $"{Repeated}, and none is accepted{WhyEndless}"),
        { Ready: > 0, Consumers: > 0 } when !HasTurnover => Naming(
            consumers, "at-prefetch",
            $"{Who} has used up its prefetch, and has not accepted a message lately, with {Messages(Counts.Ready)} ready"),
        { Ready: > 0 } when Rate(Figure.Delivered) == 0 =>
            new("no-consumer", $"nobody is receiving, with {Messages(Counts.Ready)} ready{WhenFull()}"),
        _ when Blocking is { } message => new("blocked-group", $"a group waits for message {message.Id}, which {message.Why}")
        {
            Session = consumers.Where(each => each.Consumer.Id == message.Stored.Holder).Select(each => each.Session)
                .FirstOrDefault(),
        },
        { Ready: 0, Held: > 0 } when OldestAgeMs >= LongHoldMs && !HasTurnover => Naming(
            consumers, "holding", $"the consumers hold {Messages(Counts.Held)}, and have not accepted one lately"),
        _ => null,
    };

    private bool IsRepeated(StoredMessage head) => head.Message.DeliveryCount >= ManyDeliveries
        && (Info.IsPaused || head.State is MessageState.Held or MessageState.Delayed || Rate(Figure.Redelivered) > 0);

    private QueueDiagnosis Movement()
    {
        (double arriving, double accepted, double growth) = (Rate(Figure.Enqueued), Rate(Figure.Accepted), Rate(Figure.Ready));
        string rates = $"{PerSecond(arriving)} arrive and {PerSecond(accepted)} are accepted";
        return Counts switch
        {
            _ when Info.Settings.IsStream => new("stream", $"messages arrive at {PerSecond(arriving)}, and stay when read"),
            _ when arriving > 0 && growth > GrowingShare * arriving => new("growing", $"the queue grows: {rates}{WhenFull()}"),
            { Parked: > 0 } => new("parked", $"the queue keeps {Plural.Of(Counts.Parked, "parked message")} for a redrive"),
            _ when accepted + Rate(Figure.Delivered) > 0 => new("flowing", $"messages flow: {rates}"),
            { Counters.Published: 0 } => new("unused", QueueProblems.Unused),
            _ => new("idle", $"no message is ready; {Counts.Held:N0} held, {Counts.Delayed:N0} delayed"),
        };
    }

    /// <summary>Assumes that the growth and the average size of a message stay as they are.</summary>
    private string WhenFull()
    {
        double averageBytes = Math.Max(1, (double)Counts.Bytes / (Waiting + Counts.Held + Counts.Parked));
        double?[] capacities = [Info.Settings.MaxMessages, Info.Settings.MaxBytes / averageBytes];
        double? minutes = (capacities.Min() - Waiting) / Rate(Figure.Ready) / 60;
        return minutes is not (> 0 and < 1e6) ? "" : "; at this rate it is full within " + (minutes < 120
            ? Plural.Of((long)Math.Ceiling(minutes.Value), "minute") : Plural.Of((long)Math.Ceiling(minutes.Value / 60), "hour"));
    }
}
