using RaftMQ.Contracts;
using RaftMQ.Queues;
using static RaftMQ.Contracts.OverviewProblem;

namespace RaftMQ.Broker.Status;

/// <summary>What is wrong with queues, and what to do. The overview and <c>raftmq queue explain</c> use this.</summary>
public static partial class QueueProblems
{
    /// <summary>A consumer is stalled if it settles nothing for this long. A shorter silence may just be a long job.</summary>
    internal const int StalledMs = 5 * 60_000;

    /// <summary>The minimum number of ready messages for the warning that nobody receives from a queue.</summary>
    private const int UnreadMessages = 1_000;

    /// <summary>
    /// How long a queue must be unused before the warning that nobody receives from it. HTTP workers do not subscribe, so only
    /// the time since their last receive request shows that they have stopped.
    /// </summary>
    private const int UnreadMs = 60_000;

    private static readonly Kind[] _kinds =
    [
        new(
            "queue-full", host => host.Full, "refuse messages, because they are full", "ready",
            messages => $"is full with {Plural.Of(messages, "message")}, and refuses new ones",
            queue => $"consume messages, or raise the limit with raftmq queue set {queue}"),
        new(
            "parked", host => host.Parked, "have parked messages", "parked",
            messages => $"has {Plural.Of(messages, "parked message")}",
            queue => $"to see them: raftmq peek {queue} --state parked; to try again: raftmq queue redrive {queue}"),
        new(
            "no-consumer", host => host.Unread, "have many messages that nobody receives", "ready",
            messages => $"has {Plural.Of(messages, "ready message")}, and nobody has received one for over a minute",
            queue => $"start a consumer; for details: raftmq queue explain {queue}"),
        new(
            "stalled-consumer", host => host.Stalled, "have consumers that settle no messages", "held",
            messages => $"has {Plural.Of(messages, "message")} held by consumers that have settled none for over five minutes",
            queue => "check that they acknowledge and do not hang; raftmq connection close SESSION returns the messages; "
                + $"to see the sessions: raftmq queue consumers {queue}"),
    ];

    /// <summary>Records the problems of one queue. Runs on the replica's thread, for every queue.</summary>
    internal static void Check(HostSurvey host, QueueName name, in MessageCounts counts, QueueEngine queues, long idleMs)
    {
        if (counts.FullQueues > 0)
        {
            host.Full.Add(name, counts.Ready + counts.Delayed);
        }

        if (counts.Parked > 0)
        {
            host.Parked.Add(name, counts.Parked);
        }

        if (counts is { Ready: >= UnreadMessages, Consumers: 0, Held: 0 } && queues.UnusedMsOf(name) + idleMs >= UnreadMs)
        {
            host.Unread.Add(name, counts.Ready);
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
            IEnumerable<(VirtualHostInfo Host, QueueName Name, long Messages)> worst = hosts
                .SelectMany(host => kind.Queues(host).Kept.Select(queue => (host.Host, queue.Name, queue.Messages)))
                .OrderByDescending(queue => queue.Messages).Take(WorstQueues.MaxKept);
            foreach ((VirtualHostInfo host, QueueName name, long messages) in worst)
            {
                yield return Describe(kind, host, name.ToString(), messages);
            }

            int all = hosts.Sum(host => kind.Queues(host).Count);
            if (all > WorstQueues.MaxKept)
            {
                yield return new OverviewProblem(
                    Warning, kind.Code, $"in all, {all:N0} queues {kind.OfMany}",
                    $"to see them, sort the list of queues by {kind.Sort}");
            }
        }
    }

    private static OverviewProblem Describe(Kind kind, VirtualHostInfo host, string queue, long messages)
    {
        string hostName = host.Name.ToString();
        (string place, string option) = host.Id == 0 ? ("", "") : ($" in {hostName}", $" --vhost {Quoted(hostName)}");
        return new OverviewProblem(
            Warning, kind.Code, $"{queue}{place} {kind.Text(messages)}", kind.Advice(Quoted(queue) + option),
            Vhost: hostName, Queue: queue);
    }

    /// <summary>
    /// Quotes a name for a shell. This prevents command injection: clients choose the names, and an operator pastes the suggested
    /// command into a shell.
    /// </summary>
    internal static string Quoted(string name) =>
        name.All(character => char.IsAsciiLetterOrDigit(character) || character is '.' or '-' or '_' or ':' or '/')
            ? name : $"'{name.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private sealed record Kind(
        string Code, Func<HostSurvey, WorstQueues> Queues, string OfMany, string Sort, Func<long, string> Text,
        Func<string, string> Advice);
}
