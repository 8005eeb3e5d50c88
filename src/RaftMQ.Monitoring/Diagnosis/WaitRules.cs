using static RaftMQ.Monitoring.Diagnosis.RuleTable;
using static RaftMQ.Monitoring.Diagnosis.Severity;

namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>The rules that find messages which wait longer and longer.</summary>
internal static class WaitRules
{
    /// <summary>A shorter silence of a consumer may just be a long job, and a shorter growth may be a burst.</summary>
    public const int LongMs = 5 * MinuteMs;

    /// <summary>
    /// If nothing is known about the usual times of a queue, only a wait of this length is reported. It is also RabbitMQ's
    /// consumer timeout.
    /// </summary>
    private const int VeryLongMs = 30 * MinuteMs;

    /// <summary>A deployment may stop all workers gracefully for this long.</summary>
    private const int RestartMs = 2 * MinuteMs;

    /// <summary>An offline device rarely collects so many commands.</summary>
    private const int ServiceBacklog = 100;

    /// <summary>From this many attempts on, a failing message is a warning. The presets park it at the same number.</summary>
    private const int TooManyAttempts = 10;

    /// <summary>A delay that ends this much too late is a warning, and an ack that is this late is a notice.</summary>
    private const int OverdueMs = 30_000;

    /// <summary>A consumer with this many unacked messages is not just busy with one of them.</summary>
    private const int ManyUnacked = 5;

    /// <summary>
    /// A queue counts as growing if more than this share of the arriving messages adds to its backlog. A smaller share is noise.
    /// </summary>
    private const double GrowingShare = 0.05;

    private const int NoticeableBacklog = 100;

    /// <summary>A queue that will fill the memory within this time is a warning. It covers a night.</summary>
    private const int ForecastMs = 12 * 60 * MinuteMs;

    public static Rule Paused { get; } = new("paused", Targets.Queues, IsPaused, Sentences.Paused)
    {
        Bit = 0,
        Title = "Deliveries paused",
        Advice = q => [new("to deliver again", $"queue resume {q.Argument}")],
    };

    public static Rule Full { get; } = new("full", Targets.Queues, IsFull, Sentences.Full)
    {
        Bit = 3,
        Title = "Queue full",
        Event = q => q.LostPublishes is null ? null : q.AnyClient,
        Advice = q =>
        [
            .. q.LostPublishes is null ? Array.Empty<AdviceStep>() : [new("let the publisher use confirms")],
            RaiseLimit(q),
        ],
    };

    public static Rule Failing { get; } = new("failing", Targets.Queues, IsFailing, Sentences.Failing)
    {
        Bit = 4,
        Title = "Messages keep failing",
        BlamesConsumers = true,
        Since = q => q.Repeated is null ? q.DateOf(q.Activity.GivenUp.FirstMs) : null,
        Message = q => q.Repeated is { } repeated ? new(q.Name, repeated.Message, repeated.Position, repeated.RetryQueue) : null,
        Advice = q => q.Repeated is not { Message: var message } ? [new("look for the error in the log of the consumers")] :
        [
            new("to see what happens to it", $"trace {message.Entry}-{message.Offset}{q.HostOption}"),
            new("to move the message, first pause the queue", $"queue pause {q.Argument}"),
            new("then", $"message move {q.Argument} {message.Entry}-{message.Offset} OTHER_QUEUE"),
        ],
    };

    public static Rule[] Blocked { get; } =
    [
        new("blocked", Targets.Queues, ExpiryBlocked, Sentences.ExpiryBlocked)
        {
            Bit = 18,
            FormerState = "expiry-blocked",
            Title = "Expiry blocked",
            Message = q => NamedMessage.Of(q, MessageState.Ready),
            Advice = _ =>
            [
                new("move the first message to another queue"),
                new("to prevent this, use one queue for each time to live, or a delayed exchange"),
            ],
        },
        new("blocked", Targets.Queues, BlockedGroup, Sentences.BlockedGroup)
        {
            Bit = 8,
            FormerState = "blocked-group",
            Title = "Group blocked",
            Since = q => q.PublishedDateOfFirst(MessageState.Blocked),
            Weight = q => q.Counts.Blocked,
            Consumer = q => q.Queue.First(MessageState.Blocking)!.Value.Holder,
            Message = q => NamedMessage.Of(q, MessageState.Blocking),
            Advice = q => [new("to see what blocks the groups", $"peek {q.Argument} --state blocking")],
        },
        new("blocked", Targets.Queues, LacksMemory, Sentences.AwaitsMemory)
        {
            Bit = 29,
            Title = "Deliveries wait for memory",
            Scope = RuleScope.All,
            Advice = q => q.Queue.AwaitsMemory
                ? [new("let the consumers ack, delete parked messages, or give the smallest node more memory")]
                : [new("let the consumers ack sooner, or give them a prefetch; erasing the trash also makes room")],
        },
    ];

    public static Rule Stalled { get; } = new("stalled-consumer", Targets.Queues, IsStalled, Sentences.Stalled)
    {
        Bit = 5,
        Title = "Consumer stalled",
        BlamesConsumers = true,
        Scope = RuleScope.All,
        Since = q => q.DateOf(q.Stalled.SinceMs),
        NamesConsumers = true,
        Advice = CheckConsumers,
    };

    public static Rule NoConsumer { get; } = new("no-consumer", Targets.Queues, LacksConsumer, Sentences.NoConsumer)
    {
        Bit = 7,
        Title = "No consumer",
        Scope = RuleScope.All,
        Event = q => q.Latest(EventKind.ConsumerLeft) ?? q.AnyClient,
        Since = q => q.Latest(EventKind.ConsumerLeft)?.TimeMs ?? q.PublishedDateOfFirst(MessageState.Ready),
        NamesOtherHost = true,
        Service = q =>
            q.Latest(EventKind.ConsumerLeft)?.What.Sender is { Client.IsEmpty: false } left ? EventText.Who(left) : null,
        OtherQueue = q => q.WasNeverRead && q.WaitingNamesake?.VirtualHost == q.Name.VirtualHost ? q.WaitingNamesake : null,
        Advice = q => q switch
        {
            { Role: QueueRole.Session } =>
                [new("start the client"), new("if it will not come back", $"queue delete {q.Argument}")],
            { Refusal: not null } => [new("correct the client, or the declaration of the queue"), ShowHistory(q)],
            { WasNeverRead: true, WaitingNamesake: not null } =>
                [new("let the publisher and the consumer use the same queue"), new("to see the messages", $"peek {q.Argument}")],
            { Settings: { SingleActiveConsumer: true, Type: not QueueType.Classic } } =>
            [
                new(
                    "subscribe an AMQP consumer, or allow other clients",
                    $"queue set {q.Argument} --single-active-consumer false"),
            ],
            _ => [new("start a consumer"), new("to see the messages", $"peek {q.Argument}")],
        },
    };

    public static Rule Growing { get; } = new("growing", Targets.Queues, IsGrowing, Sentences.Growing)
    {
        Bit = 9,
        Title = "Backlog grows",
        Scope = RuleScope.All,
        BlamesConsumers = true,
        Since = q => LongGrowthOf(q) is { } growth ? q.DateOf(growth.SinceMs) : null,
        Advice = q =>
            [new(q.Role == QueueRole.Session ? "let the client read faster" : "start more consumers, or make them faster")],
    };

    public static Rule FillsMemory { get; } =
        new("growing", Targets.AllQueues, (in q) => If(MsUntilFull(q) < ForecastMs, Warning), Sentences.FillsMemory)
        {
            Bit = 30,
            Title = "Backlog fills the memory",
            Scope = RuleScope.All,
            Since = q => q.PublishedDateOfFirst(MessageState.Ready),
            Weight = q => q.Queue.MemoryBytes,
            Advice = _ => [new("consume or delete the queue, or give it a limit")],
        };

    public static Rule Unacked { get; } = new("unacked", Targets.Queues, HasUnacked, Sentences.Unacked)
    {
        Bit = 13,
        FormerState = "at-prefetch",
        Title = "Acks missing",
        Since = q => q.IsAtPrefetch ? null : q.PublishedDateOfFirst(MessageState.Held),
        NamesConsumers = true,
        Advice = q => q.IsAtPrefetch ? CheckConsumers(q) : [],
    };

    public static Rule[] OfExchanges { get; } =
    [
        new("exchange-overdue", Targets.Exchanges, (in x) => If(x.Exchange is { Exists: true, Overdue: > 0 }, Warning),
            x => $"{Plural.Of(x.Exchange.Overdue, "delayed message is", "delayed messages are")} due, but cannot be routed yet")
        {
            Bit = 15,
            Title = "Delayed messages overdue",
            Advice = x => [new("to see why", $"peek {x.Argument} --exchange")],
        },
        new("exchange-deleted", Targets.Exchanges, (in x) => If(!x.Exchange.Exists && x.Counts.Total > 0, Warning),
            x => $"the exchange is deleted, but still stores {Plural.Of(x.Counts.Total, "delayed message")}")
        {
            Bit = 16,
            Title = "Exchange deleted",
            Advice = x =>
            [
                new("declare the exchange again before the messages are due"),
                new("to see them", $"peek {x.Argument} --exchange"),
            ],
        },
    ];

    /// <summary>
    /// The growth of a backlog that has risen in each of the last five minutes, although consumers work. After a burst, the
    /// messages also wait ever longer, but the backlog falls.
    /// </summary>
    public static BacklogGrowth? LongGrowthOf(in Facts q) => q.Activity.Growth is { } growth
        && growth.LastMs - growth.SinceMs >= LongMs - BacklogGrowth.IntervalMs
        && q.NowMs - growth.LastMs < 2 * BacklogGrowth.IntervalMs
        && q.Backlog >= Math.Max(growth.LastBacklog * (1 - GrowingShare), growth.FirstBacklog + Facts.SteadyCount)
        && q.WaitMs >= Math.Max(MinuteMs, 2 * growth.UsualWaitMs)
        && q.NowMs - q.Activity.SettledAtMs < Math.Max(MinuteMs, 2 * q.Activity.LongestJob.DurationMs) ? growth : null;

    /// <summary>
    /// When a queue that only grows will have filled the memory of its virtual host, at its mean rate so far. Null if messages
    /// leave the queue or no longer arrive, or if a limit of the queue comes first.
    /// </summary>
    public static long? MsUntilFull(in Facts q)
    {
        bool isConsumed = !q.Settings.IsStream && q.Activity.SettledAtMs > 0 && q.NowMs - q.Activity.SettledAtMs < LongMs;
        if (q.Counts.Ready < NoticeableBacklog || isConsumed || q.NowMs - q.Activity.Arrivals.LastMs > MinuteMs
            || q.AgeOfFirstMs(MessageState.Ready) is not (>= LongMs and var ageMs))
        {
            return null;
        }

        QueueEngine engine = q.Moment.Engine;
        long used = engine.Used(q.Name.VirtualHost, Resource.MemoryBytes);
        long share = SharedLimit.ShareOf(engine.Limits.MaxMemoryBytes, engine.Used(Resource.MemoryBytes) - used);
        double growth = 1 + ((double)Math.Max(0, share - used) / q.Queue.MemoryBytes);
        bool isBounded = q.Settings.TimeToLiveMs < growth * ageMs || q.Settings.MaxMessages < growth * q.Counts.Total
            || q.Settings.MaxBytes < growth * q.Counts.Bytes;
        return isBounded ? null : (long)((growth - 1) * ageMs);
    }

    private static AdviceStep[] CheckConsumers(Facts q) =>
    [
        new("check that the consumers ack and do not hang"),
        new("to requeue their messages", "connection close SESSION"),
        new("to see the sessions", $"queue consumers {q.Argument}"),
    ];

    /// <summary>
    /// A pause is intended, so it is a notice. It becomes a warning when messages wait long, because the operator may have
    /// forgotten it.
    /// </summary>
    private static Severity? IsPaused(in Facts q) =>
        If(q.Queue.IsPaused, q.AgeOfFirstMs(MessageState.Ready) >= LongMs ? Warning : Notice);

    /// <summary>A queue that yields is healthy while its consumers ack.</summary>
    private static Severity? LacksMemory(in Facts q)
    {
        bool isStuck = q.Queue.AwaitsMemory || q.NowMs - q.Activity.SettledAtMs >= MinuteMs;
        return If(q.Queue.AwaitsMemory || q.Queue.YieldsMemory, isStuck ? Warning : Notice);
    }

    /// <summary>An override cannot exceed the limit of an operator policy.</summary>
    private static AdviceStep RaiseLimit(in Facts q)
    {
        bool isOfMessages = q.Settings.MaxBytes is null
            || (double)q.Waiting / q.Settings.MaxMessages >= (double)q.Counts.Bytes / q.Settings.MaxBytes;
        QueueSetting limit = isOfMessages ? QueueSetting.MaxMessages : QueueSetting.MaxBytes;
        if (q.Queue.Layers.OperatorPolicy is { } policy && policy.Settings.ApplyTo(new())[limit] <= q.Settings[limit])
        {
            return new($"consume messages, or raise the limit of the operator policy {policy.Name}");
        }

        string option = isOfMessages ? "--max-messages" : "--max-bytes";
        return new("consume messages, or raise the limit", $"queue set {q.Argument} {option} N");
    }

    /// <summary>
    /// A queue's own limit that slows the publishers down to the pace of the consumers is backpressure, if they notice. A
    /// queue that has pushed out messages is <c>losing</c> or <c>dropping</c> instead.
    /// </summary>
    private static Severity? IsFull(in Facts q)
    {
        if (q.LostPublishes is not null)
        {
            return Warning;
        }

        if (q.Counts.FullQueues == 0)
        {
            bool isAtLimit = q is { Waiting: > 0, Queue.IsAtLimit: true, IsFullOfNewest: false };
            return If(isAtLimit && q.LostBy(DropReason.OverLimit) == 0, Notice);
        }

        bool isMoving = q.Activity.SettledAtMs > 0 && q.NowMs - q.Activity.SettledAtMs < MinuteMs;
        return isMoving && q.IsOwn(q.SourceOfLengthLimit) ? Notice : Warning;
    }

    /// <summary>Many rejections are only a notice: a worker may poll by rejecting a message to a retry queue.</summary>
    private static Severity? IsFailing(in Facts q) => q.Repeated?.Attempts >= TooManyAttempts ? Warning
        : If(Math.Max(q.Repeated?.Attempts ?? 0, q.GivenUp) >= QueueActivity.ManyAttempts, Notice);

    /// <summary>As in RabbitMQ, only the head of a queue expires. In a delay queue, it holds up all others.</summary>
    private static Severity? ExpiryBlocked(in Facts q) => If(
        q is { OnlyDeadLetters: true, Counts: { Ready: > 1, Consumers: 0 }, IsDelivering: false }
            && q.NowMs - q.Queue.NextExpiryBehindHeadMs() >= OverdueMs
            && q.Queue.First(MessageState.Ready)!.Value.Message.ExpiresMs is var headMs && (headMs == 0 || headMs > q.NowMs),
        Warning);

    /// <summary>
    /// Examines only the group of the first blocked message, which needs no scan. A backlog is no problem of groups while all
    /// consumers have work, unless a message keeps failing. HTTP workers do not subscribe, so they may always be idle.
    /// </summary>
    private static Severity? BlockedGroup(in Facts q)
    {
        if (q.Counts.Blocked == 0 || q.Queue.IsPaused)
        {
            return null;
        }

        StoredMessage active = q.Queue.First(MessageState.Blocking)!.Value;
        bool hasIdleWorkers = q.Counts.Ready == 0 && (q.Counts.Consumers == 0 || q.Counts.Consumers > q.Counts.Held);
        bool isStuck = hasIdleWorkers || active.Message.Failures > 1 || active.Holder == Holder.Retried;
        return isStuck && q.AgeOfFirstMs(MessageState.Blocked) >= LongMs ? Warning : If(!q.IsSettling, Notice);
    }

    /// <summary>
    /// A long job is a warning only if other messages wait for it, and all earlier jobs took less than a tenth of its time. A
    /// consumer that has set a prefetch and has room for more blocks nothing: Celery keeps tasks with a countdown for hours.
    /// </summary>
    private static Severity? IsStalled(in Facts q)
    {
        if (q.Stalled is not { Held: > 0 } stalled)
        {
            return null;
        }

        long silentMs = q.NowMs - stalled.SinceMs;
        bool isUnusual = q.Activity.LongestJob.AtMs > 0 ? q.Activity.LongestJob.DurationMs < silentMs / 10
            : (stalled.Held >= ManyUnacked && q.Counts.Counters.Accepted == 0) || silentMs >= VeryLongMs;
        return isUnusual && !stalled.HaveRoom && (q.Counts.Ready > 0 || stalled.Held >= ManyUnacked) ? Warning : Notice;
    }

    /// <summary>
    /// The length of the queue alone is no warning, because the queue of a nightly batch job collects messages all day.
    /// </summary>
    private static Severity? LacksConsumer(in Facts q)
    {
        if (q is not { Counts.Consumers: 0, Queue.IsPaused: false })
        {
            return null;
        }

        // Devices sleep, or lose their network. But a subscriber that has kept up with a steady flow is a service.
        if (q.Role != QueueRole.Ordinary)
        {
            bool isOfService = q is { Role: not QueueRole.Retained, Counts.Ready: >= ServiceBacklog, HasKeptUp: true };
            return If(isOfService && q.IsArriving && q.AgeOfFirstMs(MessageState.Ready) >= MaxWaitForConsumerMs(q), Warning);
        }

        if (q is { Refusal: not null, HasWaitingConsumer: false, IsForWaiting: false })
        {
            return q.Counts.Ready > 0 ? Warning : Notice;
        }

        if (q.Counts.Ready == 0 || q.IsDelivering || q.IsForWaiting || q.WaitingDeadLetter is not null)
        {
            return null;
        }

        // In a queue that drops its oldest messages, no message gets old.
        if (q.IsFullOfNewest || LossRules.WorstDrop(q) == Normal)
        {
            return If(q is { Crash: { } crash, HasKeptUp: true, KeepsFew: false } && q.AgeMs(crash) >= MinuteMs, Warning);
        }

        bool isAtRisk = q.WillExpire || q.AgeOfFirstMs(MessageState.Ready) >= MaxWaitForConsumerMs(q);
        return isAtRisk && q.Counts.Held == 0 && q.NowMs - q.Queue.UsedAtMs >= MinuteMs ? Warning : Notice;
    }

    /// <summary>
    /// How long messages may wait for a consumer before that is a warning; null for no limit. The stronger the evidence that a
    /// consumer is missing, the shorter the time.
    /// </summary>
    private static long? MaxWaitForConsumerMs(in Facts q)
    {
        long usualMs = 2 * q.Activity.LongestWait.DurationMs;
        return q switch
        {
            { Crash: not null } => Math.Max(MinuteMs, usualMs),
            { HasKeptUp: true } => Math.Max(RestartMs, usualMs),
            { Counts.Delivered: >= Facts.SteadyCount } => Math.Max(VeryLongMs / 2, usualMs),
            { WasNeverRead: true, IsArriving: true } => q.WaitingNamesake is null ? VeryLongMs : MinuteMs,
            _ => null,
        };
    }

    /// <summary>The rates cost more than the other facts, so they are read last.</summary>
    private static Severity? IsGrowing(in Facts q) => !q.Queue.IsPaused && LongGrowthOf(q) is not null ? Warning : If(
        q is { Counts.Ready: > 0, IsSettling: true, Queue.IsPaused: false } && q.Rate(Figure.Accepted) > 0
            && q.Rate(Figure.Enqueued) is > 0 and var arriving && q.Rate(Figure.Ready) > GrowingShare * arriving,
        q.Counts.Ready >= NoticeableBacklog ? Notice : Normal);

    /// <summary>The age counts from the publish. Without a backlog, that is about the time of the delivery.</summary>
    private static Severity? HasUnacked(in Facts q) => q switch
    {
        { IsAtPrefetch: true } => Notice,
        { Counts.Held: 0 } or { Stalled.Held: > 0 } => null,
        _ => q.Counts.Ready + q.Counts.Blocked == 0 && q.AgeOfFirstMs(MessageState.Held) >= OverdueMs ? Notice : Normal,
    };
}
