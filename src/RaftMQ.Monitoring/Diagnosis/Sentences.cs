using RaftMQ.Broker.Messages;

namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>The texts of the <see cref="RuleTable"/> and of drops. Only a hint has the routing key of a message.</summary>
internal static class Sentences
{
    public static string Paused(Facts q) => $"deliveries are paused, with {Messages(q.Waiting)} waiting{WhenFull(q)}";

    public static string AwaitsMemory(Facts q) => q.Queue.AwaitsMemory
        ? $"the memory is full, so the next of {Messages(q.Counts.Ready)} cannot be unpacked; deliveries go on when some of the "
            + $"{q.Counts.Total - q.Counts.Ready:N0} other messages have left"
        : $"consumers have {Messages(q.Counts.Held)} unacked, and more would take the memory that publishers need; they get the "
            + $"next of {q.Counts.Ready:N0} as they ack";

    public static string FillsMemory(Facts q) => $"the queue has {Messages(q.Counts.Total)}, and only grows; at this rate the "
        + $"memory is full in about {Duration(WaitRules.MsUntilFull(q) ?? 0)}, and then all publishers of the virtual host pause";

    public static string Losing(Facts q) => string.Join("; ", Losses(q, areNormal: false));

    public static string DroppedByChange(Facts q)
    {
        (TrashInfo entry, Removal change) = (q.Change!, q.Change!.Removal);
        string what = change.Policy.IsEmpty ? "the settings" : $"the policy {change.Policy}";
        string who = q.NamesClients && !change.User.IsEmpty
            ? $" by {EventText.Who(new Sender(change.User, default, change.Address))}" : "";
        string kept = entry.State switch
        {
            TrashState.Kept => "the trash has them",
            TrashState.Evicted => "the trash had no room for them",
            _ => "the trash does not keep them",
        };
        return $"a change of {what}{who} dropped {Messages(entry.Messages + entry.Lost)}, "
            + $"{Duration(q.NowMs - change.AtMs)} ago; {kept}";
    }

    public static string Dropping(Facts q) => q.IsFullOfNewest
        ? $"the queue keeps only the newest {Messages(q.Waiting)}, so each new message removes the oldest one"
        : $"{string.Join("; ", Losses(q, areNormal: true))}; that is normal for a queue with these settings";

    public static string NoDeadLetterRoute(Facts q) => q switch
    {
        { LacksDeadLetterRoute: false } =>
            $"{Plural.Of(q.Counts.DeadLetters, "dead letter")} cannot reach the dead-letter target, "
                + "because no binding matches or the target queue is full",
        { Settings.DeadLetterStrategy: DeadLetterStrategy.AtMostOnce } =>
            "dead letters have nowhere to go, so rejected and expired messages are dropped",
        _ => "dead letters have nowhere to go, so they stay in this queue",
    };

    public static string Full(Facts q)
    {
        if (q.LostPublishes is { } lost)
        {
            string publisher = q.NamesClients ? EventText.Who(lost) : "the publisher";
            return $"the full queue has refused {Messages(lost.Count)}, and {publisher} has not noticed, "
                + "because it has no confirms";
        }

        long refused = q.Moment.Engine.StatisticsOf(q.Queue.Id)!.Value.Refused;
        return $"the queue is full with {Messages(q.Waiting)}, " + (q.Counts.FullQueues == 0
            ? "so each new message removes the oldest one"
            : $"and refuses new ones{(refused > 0 ? $" ({refused:N0} so far)" : "")}") + $"; {q.SourceOfLengthLimit.Text}";
    }

    public static string Failing(Facts q)
    {
        string others = q.Rate(Figure.Accepted) > 0 ? "while other messages are acked" : "and no message is acked";
        return q.Repeated switch
        {
            null => $"the consumers {(q.Rate(Figure.Accepted) > 0 ? "fail on more messages than they ack" : "ack no message")}; "
                + $"{Messages(q.Counts.Counters[Departure.DeadLettered])} went to the dead-letter target so far",
            { Rounds: > 0 } message =>
                $"message {NamedMessage.Placeholder} was rejected {Times(message.Rounds)} and has come back each time, {others}",
            { } message =>
                $"message {NamedMessage.Placeholder} was delivered {Times(message.Deliveries)}, {others}{WhyEndless(q)}",
        };
    }

    public static string ExpiryBlocked(Facts q)
    {
        Message head = q.Queue.First(MessageState.Ready)!.Value.Message;
        return $"a message should have expired {Duration(q.NowMs - q.Queue.NextExpiryBehindHeadMs()!.Value)} ago, but only the "
            + $"first message of a queue can expire, and message {NamedMessage.Placeholder} "
            + (head.ExpiresMs == 0 ? "has no time to live" : $"expires only at {TimeOf(q, head.ExpiresMs)}");
    }

    public static string Stalled(Facts q) => $"{Plural.Of(q.Stalled.Held, "message is", "messages are")} unacked, and "
        + $"{(q.Stalled.Held == 1 ? "its consumer has" : "their consumers have")} not acked or rejected any message for "
        + Duration(q.NowMs - q.Stalled.SinceMs);

    public static string NoConsumer(Facts q) => $"nobody is receiving, with {Messages(q.Counts.Ready)} ready"
        + $"{(q.Counts.Blocked > 0 ? $" and {q.Counts.Blocked:N0} blocked" : "")}{WhenFull(q)}"
        + (q.Refusal is null ? "" : $"; {Refused(q)}")
        + (q is { WasNeverRead: true, WaitingNamesake: { } other } && other.VirtualHost == q.Name.VirtualHost
            ? $"; a consumer waits at the queue \"{other}\", which has never got a message" : "")
        + (q.Latest(EventKind.ConsumerLeft) is not { What: var left } latest ? ""
            : $"; {EventText.Who(q.Shown(latest).Sender)} stopped consuming {Ago(q, latest)}{EventText.WhyLeft(left.Cause)}")
        + (!q.WillExpire ? "" : "; unless it is used, the queue is deleted with its messages in "
            + Duration(Math.Max(0, q.Queue.UsedAtMs + q.Settings.ExpiresUnusedMs - q.NowMs)));

    /// <summary>The text of an error may name a user, so it needs the same permission as the names of clients.</summary>
    public static string Refused(Facts q)
    {
        ClientErrorReport error = q.Refusal!;
        string verb = error.Kind == ClientErrorReport.ConnectionClosed ? "disconnected" : "refused";
        string what = $"was {verb} {Times(error.Count)}";
        if (q.NamesClients)
        {
            return $"{EventText.Who(error)} {what} with {error.FormatReason()}";
        }

        string? code = error.FormatCode() ?? error.Condition;
        return code is not null ? $"a client {what} with the error {code}" : $"a client {what}";
    }

    public static string DeadLetters(Facts q)
    {
        Death first = q.WaitingDeadLetter!.Value;
        return $"{Plural.Of(q.Counts.Ready, "dead letter waits", "dead letters wait")}, and nobody is receiving; the first came "
            + $"from {first.Queue}, where {CauseOf(first.Reason)}";
    }

    public static string Unbound(Facts q)
    {
        JournalEvent removal = q.RemovedBinding!;
        double rate = removal.What.Count * 1_000.0 / Math.Max(1_000, removal.What.DurationMs);
        return $"the queue got {(rate < 0.1 ? $"{rate * 3_600:N0} messages an hour" : PerSecond(rate))} until "
            + $"{EventText.Unbound(q.Shown(removal))}, {Ago(q, removal)}; "
            + $"since then the queue has got {Messages(q.EnqueuedSince(removal))}";
    }

    public static string Unconfirmed(Facts q)
    {
        JournalEvent loss = q.Latest(DropReason.Unconfirmed)!;
        return $"{Plural.Of(loss.What.Count, "message was", "messages were")} delivered without ack to "
            + $"{EventText.Who(q.Shown(loss).Sender)}, which stopped consuming {Ago(q, loss)}"
            + $"{EventText.WhyLeft(loss.What.Cause)}; those that it had not processed yet are lost";
    }

    public static string Purged(Facts q) =>
        $"{EventText.Of(q.Shown(q.Latest(EventKind.Purged)!), [])}, {Ago(q, q.Latest(EventKind.Purged)!)}";

    public static string Deleted(Facts q) =>
        $"the queue was deleted with {Messages(q.Deletion!.What.Count)} {Ago(q, q.Deletion)}"
        + EventText.WhyDeleted(q.Shown(q.Deletion));

    public static string BlockedGroup(Facts q)
    {
        var blocking = BlockingMessage.Of(q.Moment.Engine, q.Queue.First(MessageState.Blocking)!.Value, q.Counts.Consumers);
        return $"{Plural.Of(q.Counts.Blocked, "message waits", "messages wait")} for earlier messages of the same group; "
            + $"the first waits for message {NamedMessage.Placeholder}, which {blocking.Why}";
    }

    public static string Growing(Facts q) => WaitRules.LongGrowthOf(q) is not { } growth
        ? $"the queue grows: {Rates(q)}{WhenFull(q)}"
        : $"the consumers do not keep up: in {Duration(q.NowMs - growth.SinceMs)}, the backlog has grown from "
            + $"{growth.FirstBacklog:N0} to {Messages(q.Backlog)}, which now wait {Duration(q.WaitMs)}{WhenFull(q)}";

    public static string Parked(Facts q) =>
        (q.Counts.Parked == 1 ? "1 message is parked, because it " : $"{Messages(q.Counts.Parked)} are parked, because they ")
        + (q.Settings.DeadLetters is null ? "failed too often or got rejected" : "could not reach the dead-letter target");

    public static string NoRetention(Facts q) =>
        $"the stream has {Messages(q.Counts.InStreams)} and keeps growing, because it has no retention limit";

    public static string Overtaken(Facts q) => $"the stream has removed {Messages(q.Missed.Messages)} before "
        + $"{(q.Missed.Reader is { } reader ? $"the reader \"{reader}\"" : "a reader")} had read them";

    public static string Stream(Facts q) => $"the stream stores {Messages(q.Counts.InStreams)}, which stay when they are read; "
        + $"new messages arrive at {PerSecond(q.Rate(Figure.Enqueued))}";

    public static string Delaying(Facts q) =>
        $"a delay queue with {Messages(q.Waiting)}: each one goes to the dead-letter target when it expires";

    public static string Flowing(Facts q) => $"messages flow: {Rates(q)}";

    public static string Unacked(Facts q) => q.IsAtPrefetch ? AtPrefetch(q)
        : $"{Plural.Of(q.Counts.Held, "message is", "messages are")} unacked"
        + (q.Queue.First(MessageState.Held)!.Value.UntilMs is < long.MaxValue and var untilMs
            ? $"; the first is requeued at {TimeOf(q, untilMs)} unless it is acked"
            : $"; the first was published {Duration(q.AgeOfFirstMs(MessageState.Held)!.Value)} ago");

    public static string Delayed(Facts q) => q.Counts.DeadLetters > 0
        ? $"{Plural.Of(q.Counts.DeadLetters, "dead letter waits", "dead letters wait")} for a target that is missing or full"
        : $"{Plural.Of(q.Counts.Delayed, "message is", "messages are")} delayed; the first is ready at "
            + TimeOf(q, q.Queue.First(MessageState.Delayed)!.Value.UntilMs);

    public static string Unused(Facts q) => "the queue is empty: no message has reached it yet";

    public static string Idle(Facts q) =>
        q.Counts.Total == 0 ? "the queue is empty" : $"the queue has {Messages(q.Counts.Total)}";

    public static string Unroutable(Facts x)
    {
        long lastMs = Math.Max(x.Exchange.Unroutable.LastMs, x.Exchange.Unheard.LastMs);
        return x switch
        {
            { MissedBinding: { } removal } => $"{Dropped(x.Unroutable + x.Unheard, x.NowMs - lastMs)} because "
                + $"{EventText.Unbound(x.Shown(removal))}, {Ago(x, removal)}",
            { Unroutable: > 0 } => $"{Dropped(x.Unroutable, x.NowMs - lastMs)} because no binding matched",
            _ => $"{Plural.Of(x.Unheard, "message was", "messages were")} dropped, because no binding matched; "
                + "this is normal for events that nobody subscribes to, and for replies whose client has left",
        };
    }

    /// <summary>Why the latest message of a drop has reached no consumer.</summary>
    public static string Of(in QueueEvent drop, RouteHint? hint) => drop switch
    {
        { Reason: DropReason.DeadLetterLost, Message.Entry: > 0 } => $"{CauseOf(drop.Cause)}, and the dead letter was dropped: "
            + (hint?.Text ?? "its target queue was full, or dead-lettering it would have formed a cycle"),
        { Reason: DropReason.Unroutable } when hint is not null => hint.Text,
        { Reason: DropReason.Returned } when hint is not null => $"returned to the publisher: {hint.Text}",
        { Reason: DropReason.QueueDeleted or DropReason.QueueExpired, Message.Entry: 0 } =>
            $"their queue was deleted{EventText.WhyDeleted(drop)}",
        { Reason: DropReason.Purged or DropReason.Deleted or DropReason.Rejected, Sender.User.IsEmpty: false } =>
            $"{WhyDropped(drop.Reason)}; the latest request came from {EventText.Who(drop.Sender)}",
        { Reason: DropReason.Unconfirmed } =>
            $"{EventText.Who(drop.Sender)} stopped consuming{EventText.WhyLeft(drop.Cause)}; {WhyDropped(drop.Reason)}",
        _ => WhyDropped(drop.Reason) + EventText.WhichSetting(drop),
    };

    public static string Duration(long ms) => ms < 2_000 ? Plural.Of(ms / 1_000, "second") : EventText.Duration(ms);

    private static string CauseOf(EventCause cause) => CauseOf(cause switch
    {
        EventCause.Expired => DeathReason.Expired,
        EventCause.TooManyFailures => DeathReason.Failures,
        EventCause.QueueFull => DeathReason.QueueFull,
        _ => DeathReason.Rejected,
    });

#pragma warning disable CS8524 // Only named values come here. Without a default, a missing value is a compiler error.
    private static string WhyDropped(DropReason reason) => reason switch
    {
        DropReason.Expired => "the time to live ended before a delivery",
        DropReason.OverLimit => "the queue was at its length limit, and drops its oldest messages",
        DropReason.Rejected => "a consumer rejected them, and the queue has no dead-letter exchange",
        DropReason.TooManyParked => "the limit on parked messages was reached",
        DropReason.DeadLetterLost => "they were dead letters that could not reach their target",
        DropReason.Unroutable or DropReason.Returned => "no binding routes them to a queue",
        DropReason.Refused => "the queue was full and refused them; an AMQP publisher needs confirms to notice this",
        DropReason.Duplicate => "they were duplicates: the queue had already seen their deduplication id",
        DropReason.Purged => "the queue was purged",
        DropReason.Deleted => "a user deleted them",
        DropReason.QueueDeleted => "the queue for which they waited was deleted",
        DropReason.QueueExpired => "their queue was deleted, because nobody had used it for too long",
        DropReason.Unconfirmed => "they were delivered without ack, so those that the consumer had not processed yet are lost",
        DropReason.Replaced => "newer messages with the same key, or newer retained messages, replaced them",
        DropReason.Cancelled => "their publisher cancelled them by their key, or they were wills that were withdrawn",
        DropReason.Skipped => "no subscription or permission covered them any more, or their QoS was 0",
        DropReason.ResultLost =>
            "a consumer acked them while the broker was full, and what it had published before was never stored",
    };

    private static string CauseOf(DeathReason cause) => cause switch
    {
        DeathReason.Expired => "the time to live ended",
        DeathReason.Rejected => "a consumer rejected the message",
        DeathReason.Failures => "the message failed too often",
        DeathReason.QueueFull => "the queue was at its length limit",
    };
#pragma warning restore CS8524

    private static string AtPrefetch(Facts q)
    {
        string who = q.Counts.Consumers == 1 ? "the only consumer"
            : q.Settings.SingleActiveConsumer ? "the single active consumer" : $"each of the {q.Counts.Consumers} consumers";
        string since = q.Queue.Activity.SettledAtMs is > 0 and var lastMs ? $"for {Duration(q.NowMs - lastMs)}" : "lately";
        return $"{who} has used up its prefetch or credit, and has not acked a message {since}, with "
            + $"{Messages(q.Counts.Ready)} ready";
    }

    private static IEnumerable<string> Losses(Facts q, bool areNormal) =>
        from reason in Facts.QueueDrops
        where q.LostBy(reason) > 0 && (LossRules.SeverityOf(q, reason) == Severity.Normal) == areNormal
        let loss = q.Activity.LostBy(reason)
        select $"{Dropped(q.LostBy(reason), q.NowMs - loss.Drops.LastMs)} because {WhyDropped(reason)}"
            + WhoHasSet(q, loss.Setting);

    private static string WhoHasSet(Facts q, DropSetting? setting)
    {
        if (setting is not { Source: { } source })
        {
            string publisher = q.NamesClients && q.Activity.Sources is [{ Service: { IsNamed: true } only }]
                ? $" {only.Name}" : "";
            return setting is { } own ? $" (the time to live is {own.Value:N0} ms, set by the publisher{publisher})" : "";
        }

        return q.IsOwn(source) || q.Latest(EventKind.Changed) is not { } change ? $" ({source.Text})"
            : $" ({source.Text}, changed{EventText.By(q.Shown(change))} {Ago(q, change)})";
    }

    /// <summary>A warning lasts for ten minutes, so it says when the drops have stopped.</summary>
    private static string Dropped(long count, long sinceLastMs) => $"{Plural.Of(count, "message was", "messages were")} dropped"
        + (sinceLastMs < 10_000 ? "," : $", the last one {Duration(sinceLastMs)} ago,");

    private static string WhyEndless(Facts q) => q.Settings switch
    {
        { MaxFailures: 0 } => "; the queue has no failure limit (max-failures)",
        _ when q.Queue.RepeatedMessage?.Message.Failures > 0 => "",
        { CountedFailures: FailureCounting.AllButNacks } =>
            "; this queue does not count basic.nack as a failure, nor the outcome released of AMQP 1.0 (to count them, set "
            + "counted-failures to all-returns)",
        _ => "; a released message does not count as failed, so let the consumer send the outcome fail instead of release "
            + "(in AMQP 1.0: modified with delivery-failed)",
    };

    /// <summary>Assumes that the growth and the average size of a message stay as they are.</summary>
    private static string WhenFull(Facts q)
    {
        double averageBytes = Math.Max(1, (double)q.Counts.Bytes / q.Counts.Total);
        double?[] capacities = [q.Settings.MaxMessages, q.Settings.MaxBytes / averageBytes];
        double? seconds = (capacities.Min() - q.Waiting) / q.Rate(Figure.Ready);
        return seconds is > 0 and < 1e8 ? $"; at this rate the queue is full in about {Duration((long)(seconds * 1_000))}" : "";
    }

    private static string Rates(Facts q) =>
        $"{PerSecond(q.Rate(Figure.Enqueued))} arrive and {PerSecond(q.Rate(Figure.Accepted))} are acked";

    private static string Ago(Facts facts, JournalEvent happened) => $"{Duration(facts.AgeMs(happened))} ago";

    private static string TimeOf(Facts q, long logTimeMs) => string.Create(
        CultureInfo.InvariantCulture,
        $"{DateTimeOffset.FromUnixTimeMilliseconds(q.Moment.Engine.Calendar.DateOf(logTimeMs)):yyyy-MM-dd HH:mm:ss} UTC");

    private static string Messages(long count) => Plural.Of(count, "message");

    private static string Times(long count) => Plural.Of(count, "time");

    private static string PerSecond(double rate) => string.Create(CultureInfo.InvariantCulture, $"{rate:#,0.#}/s");
}
