using static RaftMQ.Contracts.OverviewProblem;

namespace RaftMQ.Monitoring.Status;

/// <summary>What is wrong with queues, and what to do. The overview and <c>raftmq queue explain</c> use this.</summary>
public static partial class QueueProblems
{
    /// <summary>A consumer is stalled if it settles nothing for this long. A shorter silence may just be a long job.</summary>
    internal const int StalledMs = 5 * 60_000;

    /// <summary>The minimum number of waiting messages for the warning that nobody receives from a queue.</summary>
    private const int UnreadMessages = 1_000;

    /// <summary>
    /// How long a queue must be unused before the warning that nobody receives from it. HTTP workers do not subscribe, so only
    /// the time since their last receive request shows that they have stopped.
    /// </summary>
    private const int UnreadMs = 60_000;

    /// <summary>A stream without retention is reported from this many messages, or from <see cref="UnlimitedBytes"/>.</summary>
    private const int UnlimitedMessages = 10_000;

    private const int UnlimitedBytes = 100 << 20;

    /// <summary>A stream is growing if its last message is younger than this.</summary>
    private const int GrowingMs = 60 * 60_000;

    private static readonly Kind[] _kinds =
    [
        new(
            "queue-full", host => host.Full, "refuse messages, because they are full", "ready",
            messages => $"is full with {Plural.Of(messages, "message")}, and refuses new ones",
            queue => $"consume messages, or raise the limit with raftmq queue set {queue}"),
        new(
            "paused", host => host.Paused, "are paused", "ready",
            messages => $"is paused, with {Plural.Of(messages, "ready message")}", ResumeAdvice),
        new(
            "parked", host => host.Parked, "have parked messages", "parked",
            messages => $"has {Plural.Of(messages, "parked message")}",
            queue => $"to see them: raftmq peek {queue} --state parked; to try again: raftmq queue redrive {queue}"),
        new(
            "no-consumer", host => host.Unread, "have many messages that nobody receives", "ready",
            messages => $"has {Plural.Of(messages, "waiting message")}, and nobody has received one for over a minute",
            queue => $"start a consumer; for details: raftmq queue explain {queue}"),
        new(
            "stalled-consumer", host => host.Stalled, "have consumers that settle no messages", "held",
            messages => $"has {Plural.Of(messages, "message")} held by consumers that have settled none for over five minutes",
            queue => "check that they acknowledge and do not hang; raftmq connection close SESSION returns the messages; "
                + $"to see the sessions: raftmq queue consumers {queue}"),
        new(
            "blocked-group", host => host.Blocked, "have messages that have waited for their group for five minutes", "blocked",
            messages => $"has {Plural.Of(messages, "blocked message")}, and the first has waited for over five minutes",
            queue => $"to see the groups: raftmq queue explain {queue}"),
        new(
            "no-retention", host => host.Unlimited, "are growing streams without retention", "bytes",
            messages => $"is a growing stream with {Plural.Of(messages, "message")} and no retention", RetentionAdvice),
        new(
            "reader-overtaken", host => host.Overtaken, "are streams whose readers have missed messages", Sort: null,
            messages => $"has removed {Plural.Of(messages, "message")} before a reader had read them",
            queue => $"read faster, or raise the retention; for details: raftmq queue explain {queue}"),
        new(
            "exchange-overdue", host => host.Overdue, "have due messages that cannot leave", Sort: null,
            messages => $"is an exchange with {Plural.Of(messages, "due message")} that cannot leave",
            exchange => $"to see why: raftmq peek {exchange} --exchange", "exchanges"),
        new(
            "exchange-deleted", host => host.Orphaned, "are deleted, and have left delayed messages", Sort: null,
            messages => $"is a deleted exchange that has left {Plural.Of(messages, "delayed message")}",
            exchange => $"declare it again before they are due, or delete them: raftmq exchange delete {exchange} --yes",
            "exchanges"),
    ];

    /// <summary>Records the problems of one queue. Runs on the replica's thread, for every queue.</summary>
    internal static void Check(HostSurvey host, QueueName name, in MessageCounts counts, QueueEngine queues, long idleMs)
    {
        if (counts.InStreams > 0)
        {
            CheckStream(host, name, counts, queues, queues.LastTimeMs + idleMs);
            return;
        }

        bool isPaused = counts.Ready > 0 && !queues.CanReceiveFrom(name);
        if (counts.Blocked > 0 && !isPaused)
        {
            CheckGroups(host, name, counts, queues, queues.LastTimeMs + idleMs);
        }

        if (counts.FullQueues > 0)
        {
            host.Full.Add(name, counts.Ready + counts.Delayed + counts.Blocked);
        }

        if (counts.Parked > 0)
        {
            host.Parked.Add(name, counts.Parked);
        }

        if (isPaused)
        {
            host.Paused.Add(name, counts.Ready);
        }
        else if (counts is { Ready: > 0, Depth.Ready: >= UnreadMessages, Consumers: 0, Held: 0 }
            && queues.UnusedMsOf(name) + idleMs >= UnreadMs)
        {
            host.Unread.Add(name, counts.Depth.Ready);
        }
    }

    /// <summary>
    /// For each kind of problem, returns one entry for each of the queues with the most affected messages. If more queues have
    /// the problem than are listed, adds one entry with the total number of queues.
    /// </summary>
    internal static IEnumerable<OverviewProblem> Summarize(IReadOnlyList<HostSurvey> hosts)
    {
        foreach (Kind kind in _kinds)
        {
            IEnumerable<(VirtualHostInfo Host, AffectedQueue Queue)> worst = hosts
                .SelectMany(host => kind.Queues(host).Kept.Select(queue => (host.Host, Queue: queue)))
                .OrderByDescending(each => each.Queue.Messages).Take(WorstQueues.MaxKept);
            foreach ((VirtualHostInfo host, AffectedQueue queue) in worst)
            {
                yield return Describe(kind, host, queue);
            }

            int all = hosts.Sum(host => kind.Queues(host).Count);
            if (all > WorstQueues.MaxKept)
            {
                yield return new OverviewProblem(
                    Warning, kind.Code, $"in all, {all:N0} {kind.Noun} {kind.OfMany}",
                    kind.Sort is null ? "begin with those that are named"
                        : $"to see them, sort the list of queues by {kind.Sort}");
            }
        }
    }

    /// <summary>
    /// Examines only the group of the first blocked message, which needs no scan. A backlog is no problem of groups while all
    /// consumers have work, unless a message keeps failing. HTTP workers do not subscribe, so they may always be idle.
    /// </summary>
    private static void CheckGroups(HostSurvey host, QueueName name, in MessageCounts counts, QueueEngine queues, long nowMs)
    {
        if (nowMs - queues.Messages(name, MessageState.Blocked).First().Message.PublishedMs < StalledMs)
        {
            return;
        }

        StoredMessage active = queues.Messages(name, MessageState.Blocking).First();
        bool hasIdleWorkers = counts.Ready == 0 && (counts.Consumers == 0 || counts.Consumers > counts.Held);
        if (hasIdleWorkers || active.Message.Failures > 1 || active.Holder == Holder.Retried)
        {
            host.Blocked.Add(name, counts.Blocked, BlockingMessage.Of(queues, active, counts.Consumers));
        }
    }

    private static void CheckStream(HostSurvey host, QueueName name, in MessageCounts counts, QueueEngine queues, long nowMs)
    {
        if (counts is { InStreams: >= UnlimitedMessages } or { Bytes: >= UnlimitedBytes }
            && queues.FindStream(name) is { } stream
            && queues.SettingsOf(stream.Id) is { TimeToLiveMs: null, MaxBytes: null, MaxMessages: null }
            && stream.OffsetAt(nowMs - GrowingMs) < stream.NextOffset)
        {
            host.Unlimited.Add(name, counts.InStreams);
        }
    }

    private static string ResumeAdvice(string queue) => $"to deliver again: raftmq queue resume {queue}";

    private static string RetentionAdvice(string queue) =>
        $"limit it before it fills the cluster: raftmq queue set {queue} --max-bytes N, or --time-to-live-ms N";

    private static OverviewProblem Describe(Kind kind, VirtualHostInfo host, AffectedQueue affected)
    {
        (string hostName, string queue) = (host.Name.ToString(), affected.Name.ToString());
        string cause = affected.Cause is { } message ? $": message {message.Id} of its group {message.Why}" : "";
        (string place, string option) = host.Id == 0 ? ("", "") : ($" in {hostName}", $" --vhost {Quoted(hostName)}");
        return new OverviewProblem(
            Warning, kind.Code, $"{queue}{place} {kind.Text(affected.Messages)}{cause}", kind.Advice(Quoted(queue) + option),
            Vhost: hostName, Queue: affected.Name.IsOfExchange ? null : queue);
    }

    /// <summary>
    /// Quotes a name for a shell. This prevents command injection: clients choose the names, and an operator pastes the suggested
    /// command into a shell.
    /// </summary>
    internal static string Quoted(string name) =>
        name.All(character => char.IsAsciiLetterOrDigit(character) || character is '.' or '-' or '_' or ':' or '/')
            ? name : $"'{name.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private sealed record Kind(
        string Code, Func<HostSurvey, WorstQueues> Queues, string OfMany, string? Sort, Func<long, string> Text,
        Func<string, string> Advice, string Noun = "queues");
}
