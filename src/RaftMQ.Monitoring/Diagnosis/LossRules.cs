using static RaftMQ.Monitoring.Diagnosis.RuleTable;
using static RaftMQ.Monitoring.Diagnosis.Severity;

namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>
/// The rules that find messages which are dropped, deleted, parked or dead-lettered, although a consumer was waiting for them.
/// </summary>
internal static class LossRules
{
    /// <summary>From this many messages on, a crash of a consumer or the automatic deletion of a queue is a warning.</summary>
    private const int ManyLost = 10;

    /// <summary>A change that has dropped messages is a warning for so long, and then a notice.</summary>
    private const int RecentChangeMs = 60 * MinuteMs;

    /// <summary>A publisher that sets a shorter time to live has probably confused milliseconds with seconds.</summary>
    private const int ShortTimeToLiveMs = 1_000;

    /// <summary>A stream without retention is reported from this many messages, or from <see cref="UnlimitedBytes"/>.</summary>
    private const int UnlimitedMessages = 10_000;

    private const int UnlimitedBytes = 100 << 20;

    /// <summary>A stream is growing if its last message is younger than this.</summary>
    private const int GrowingMs = 60 * MinuteMs;

    public static Rule[] Losing { get; } =
    [
        new("losing", Targets.AllQueues, DroppedByChange, Sentences.DroppedByChange)
        {
            Bit = 26,
            Title = "A change dropped messages",
            Event = q => q.AnyClient,
            Since = q => q.DateOf(q.Change!.Removal.AtMs),
            Weight = q => q.Change!.Messages + q.Change.Lost,
            Trash = q => q.Change is { State: TrashState.Kept } entry ? entry.Id : 0,
            Advice = q =>
            [
                q.Change!.Removal.Policy.IsEmpty ? new("first undo the change", $"queue set {q.Argument} --help")
                    : new($"first undo the change of the policy {q.Change.Removal.Policy}", $"policy list{q.HostOption}"),
            ],
        },
        new("losing", Targets.Queues, (in q) => WorstDrop(q) is > Normal and var worst ? worst : null, Sentences.Losing)
        {
            Bit = 1,
            Title = "Messages dropped",
            Event = q => q.AnyClient,
            Since = q => q.LosingSinceMs,
            Weight = q => Facts.QueueDrops.Sum(reason => q.LostBy(reason)),
            Drop = q => q.LacksDeadLetterRoute ? null : q.Latest(DropReason.DeadLetterLost),
            Trash = q => q.Latest(DropReason.DeadLetterLost)?.What.Trash ?? 0,
            Advice = q => [new("to see them", $"drops --queue {q.Argument}"), Mute(q, "losing")],
        },
        MqttRules.SessionFull,
        new("losing", Targets.Queues, Unconfirmed, Sentences.Unconfirmed)
        {
            Bit = 19,
            FormerState = "unconfirmed",
            Title = "Consumer without acks crashed",
            Event = q => q.Latest(DropReason.Unconfirmed),
            Since = q => q.Latest(DropReason.Unconfirmed)!.TimeMs,
            Weight = q => q.Latest(DropReason.Unconfirmed)!.What.Count,
            Advice = q => [new("let the consumer ack each message after it has processed the message"), Mute(q, "losing")],
        },
        new("losing", Targets.Stream, (in q) => If(q.Missed.Messages > 0, Warning), Sentences.Overtaken)
        {
            Bit = 12,
            FormerState = "reader-overtaken",
            Title = "Reader overtaken",
            Weight = q => q.Missed.Messages,
            Advice = q =>
            [
                new("make the reader faster, or raise the retention limit"),
                new("to see the readers", $"queue offsets list {q.Argument}"),
            ],
        },
    ];

    public static Rule[] Removed { get; } =
    [
        new("removed", Targets.Queues, Deleted, Sentences.Deleted)
        {
            Bit = 20,
            FormerState = "deleted",
            Title = "Queue deleted with its messages",
            Event = q => q.Deletion,
            IsOfDeletedQueues = true,
            Since = q => q.Deletion!.TimeMs,
            Weight = q => q.Deletion!.What.Count,
            Trash = q => q.Deletion!.What.Trash,
            Advice = q => q.Deletion!.What switch
            {
                { Settings.IsEmpty: false } deleted =>
                    [new($"to keep the messages, first remove the cause: {deleted.Settings}"), ShowHistory(q)],
                { Cause: EventCause.OwnerLeft } =>
                    [new("to keep the messages, do not declare the queue as exclusive"), ShowHistory(q)],
                _ => [ShowHistory(q)],
            },
        },
        new("removed", Targets.Queues, (in q) => If(q.Latest(EventKind.Purged) is not null, Notice), Sentences.Purged)
        {
            Bit = 23,
            FormerState = "purged",
            Title = "Queue purged",
            Event = q => q.Latest(EventKind.Purged),
            Since = q => q.Latest(EventKind.Purged)!.TimeMs,
            Weight = q => q.Latest(EventKind.Purged)!.What.Count,
            Trash = q => q.Latest(EventKind.Purged)!.What.Trash,
            Advice = q => [ShowHistory(q)],
        },
    ];

    public static Rule DeadLetters { get; } = new("dead-letters", Targets.Queues, WaitingDeadLetters, Sentences.DeadLetters)
    {
        Bit = 22,
        Title = "Dead letters wait",
        OtherQueue = q => QueueName.Of($"{q.WaitingDeadLetter!.Value.Queue}", q.Name.VirtualHost),
        Since = q => q.PublishedDateOfFirst(MessageState.Ready),
        Advice = q =>
        [
            new("to see them", $"peek {q.Argument}"),
            new("to try them again", $"queue redrive {q.Argument} --to-source"),
        ],
    };

    public static Rule NoDeadLetterRoute { get; } =
        new("no-dead-letter-route", Targets.Queues, LacksDeadLetterRoute, Sentences.NoDeadLetterRoute)
        {
            Bit = 2,
            Title = "Dead letters have no route",

            // If the settings name no routing key, each dead letter keeps its own key. Then there is a hint only if the target is
            // missing or has no binding.
            Hint = q => q.LacksDeadLetterRoute || q.Settings.DeadLetters!.RoutingKey is not null
                ? q.Moment.HintFor(q.Name.VirtualHost, q.Settings.DeadLetters!) : null,
            Advice = q =>
            [
                new(
                    "create and bind the target, or correct its name",
                    $"queue set {q.Argument} "
                        + $"--dead-letter-{(q.Settings.DeadLetters!.Exchange.IsEmpty ? "queue" : "exchange")} NAME"),
            ],
        };

    public static Rule Parked { get; } =
        new("parked", Targets.Queues, (in q) => If(q.Counts.Parked > 0, Warning), Sentences.Parked)
        {
            Bit = 10,
            Title = "Parked messages",
            Weight = q => q.Counts.Parked,
            Advice = q =>
            [
                new("to see them", $"peek {q.Argument} --state parked"),
                new("to try again", $"queue redrive {q.Argument}"),
            ],
        };

    public static Rule NoRetention { get; } = new("no-retention", Targets.Stream, LacksRetention, Sentences.NoRetention)
    {
        Bit = 11,
        Title = "Stream without retention",
        Advice = q =>
        [
            new("set a retention limit before the stream fills the disks", $"queue set {q.Argument} --max-bytes 2GiB"),
            new("or by age", $"queue set {q.Argument} --time-to-live 7d"),
        ],
    };

    public static Rule Unroutable { get; } = new("unroutable", Targets.Exchanges, HasNoRoute, Sentences.Unroutable)
    {
        Bit = 14,
        FormerState = "no-subscriber",
        Title = "Messages without a route",
        Event = x => x.MissedBinding,
        Since = x => x.UnroutableSinceMs,
        Weight = x => x.Unroutable + x.Unheard,
        Drop = x => x.MissedBinding is not null || x.Unroutable == 0 ? null : x.NearMiss ?? x.Latest(DropReason.Unroutable),
        Advice = x => x is { Unroutable: 0, MissedBinding: null } ? [new("to see them", $"drops --exchange {x.Argument}")] :
        [
            new("correct the publisher, or add a binding"),
            new("to see them", $"drops --exchange {x.Argument}"),
            Mute(x, "unroutable"),
        ],
    };

    /// <summary>The highest severity of the recent drops of a queue; null if it has none.</summary>
    public static Severity? WorstDrop(in Facts q)
    {
        Severity? worst = null;
        foreach (DropReason reason in Facts.QueueDrops)
        {
            if (q.LostBy(reason) > 0 && SeverityOf(q, reason) is var severity && !(worst > severity))
            {
                worst = severity;
            }
        }

        return worst;
    }

    /// <summary>
    /// Normal if the drops are the purpose of the queue. A temporary queue holds replies and events for one client. No setting
    /// asks for a rejection, or for a lost dead letter.
    /// </summary>
    public static Severity SeverityOf(in Facts q, DropReason reason) => reason switch
    {
        DropReason.Expired when q.Role != QueueRole.Ordinary => Normal,
        DropReason.OverLimit when q.Role != QueueRole.Ordinary => Warning,
        DropReason.Expired or DropReason.OverLimit => q.Queue.IsTemporary ? Normal : BySetting(q, q.Activity.LostBy(reason)),
        DropReason.Rejected => q.IsLarge(q.Activity.LostBy(reason)) ? Warning : Notice,
        _ => Warning,
    };

    /// <summary>
    /// Judges whether drops are intended by where the time to live or the length limit was set: in the message, in the queue, or
    /// in a policy.
    /// </summary>
    private static Severity BySetting(in Facts q, in Loss loss)
    {
        switch (loss.Setting)
        {
            case null:
                return Notice;
            case { Source: null, Value: var timeToLiveMs }:
                bool isMissed = q.HasWaitingConsumer || (timeToLiveMs < ShortTimeToLiveMs && q.Counts.Counters.Accepted == 0);

                // A time to live of 0 means "now or never".
                return timeToLiveMs == 0 ? Normal : If(isMissed && q.IsLarge(loss), Warning) ?? Notice;
            case { Source: { } source } when q.IsOwn(source):
                return HasFallenBehind(q, loss) ? Warning : Normal;
            case { Source: { } source }:
                // A policy for many queues may have hit this one by accident.
                bool wasInUse = q.Queue.HadConsumer || q.Counts.Counters.Accepted > 0 || q.WasChangedWhileInUse;
                return q.HasWaitingConsumer || (wasInUse && !source.IsOfExactPolicy) ? Warning : Notice;
        }
    }

    /// <summary>The limit was only a safeguard while the consumers kept up. Now they miss messages all the time.</summary>
    private static bool HasFallenBehind(in Facts q, in Loss loss) => q is { Counts.Consumers: > 0, KeepsFew: false }
        && q.Activity.ImmediateDeliveries is { Count: >= Facts.SteadyCount } prompt
        && loss.Drops.FirstMs - prompt.FirstMs >= MinuteMs / 2
        && loss.WasContinuous(q.NowMs) && q.IsLarge(loss);

    private static Severity? DroppedByChange(in Facts q) =>
        q.Change is { } change ? If(q.NowMs - change.Removal.AtMs < RecentChangeMs, Warning) ?? Notice : null;

    private static Severity? Unconfirmed(in Facts q) =>
        q.Latest(DropReason.Unconfirmed) is { } loss ? If(loss.What.Count >= ManyLost, Warning) ?? Notice : null;

    /// <summary>
    /// A deletion by a user is intended, so it is only a notice. An automatic deletion is a warning only if it loses many
    /// messages, because a few may always be in flight when the last consumer leaves.
    /// </summary>
    private static Severity? Deleted(in Facts q) =>
        q.Deletion!.What is { Cause: not EventCause.None, Count: >= ManyLost } ? Warning : Notice;

    /// <summary>
    /// A dead-letter queue is meant to collect a few failed messages. So it is a warning only if it gets a large share of the
    /// messages of their source queue, or if that queue is gone.
    /// </summary>
    private static Severity? WaitingDeadLetters(in Facts q)
    {
        if (q.WaitingDeadLetter is not { } death)
        {
            return null;
        }

        if (q.Moment.Engine.ViewOf(new(death.Queue.Bytes, q.Name.VirtualHost)) is not { } source)
        {
            return Warning;
        }

        long lately = q.Activity.Arrivals.CountAt(q.NowMs, QueueActivity.WindowMs);
        bool areManyLately = lately >= ManyLost
            && lately >= Loss.LargeShare * source.Activity.Arrivals.CountAt(q.NowMs, QueueActivity.WindowMs);
        return areManyLately || q.Counts.Ready >= Loss.LargeShare * source.Counts.Counters.Published ? Warning : Notice;
    }

    /// <summary>Celery declares delay queues that it may never use, and binds their last exchange only if it does.</summary>
    private static Severity? LacksDeadLetterRoute(in Facts q) => If(
        q.LacksDeadLetterRoute || q.HasStuckDeadLetters, q.Counts is { Counters.Published: 0, Consumers: 0 } ? Notice : Warning);

    private static Severity? LacksRetention(in Facts q) => If(
        q.Counts is { InStreams: >= UnlimitedMessages } or { Bytes: >= UnlimitedBytes }
            && q.Settings is { TimeToLiveMs: null, MaxBytes: null, MaxMessages: null }
            && q.Stream.OffsetAt(q.NowMs - GrowingMs) < q.Stream.NextOffset,
        Warning);

    /// <summary>
    /// An unroutable event that never had a subscriber is at most a notice. A message that was addressed to a queue is more
    /// serious, because its publisher expected a receiver. For transient messages, a forgotten binding cannot be told apart from
    /// an event without subscribers.
    /// </summary>
    private static Severity? HasNoRoute(in Facts x) => x switch
    {
        _ when x.Unroutable + x.Unheard == 0 => null,
        { MissedBinding: not null } => Warning,
        { Unroutable: > 0 } => x.Exchange.IsDefault || x.NearMiss is not null ? Warning : Notice,
        { IsUnheardOnlyFromMqtt: false, Exchange: { IsDefault: false, LeadsAnywhere: false, Type: not ExchangeType.Fanout } } =>
            Notice,
        _ => Normal,
    };
}
