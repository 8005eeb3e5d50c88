using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using static RaftMQ.Contracts.OverviewProblem;

namespace RaftMQ.Http.Overviews;

/// <summary>What is wrong with queues, and what to do.</summary>
internal static class QueueProblems
{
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

    /// <summary>The worst queues of each kind, and one line for the others.</summary>
    public static IEnumerable<OverviewProblem> Of(IReadOnlyList<HostSurvey> hosts)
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
        (string place, string option) = host.Number == 0 ? ("", "") : ($" in {hostName}", $" --vhost {Quoted(hostName)}");
        return new OverviewProblem(
            Warning, kind.Code, $"{queue}{place} {kind.Text(messages)}", kind.Advice(Quoted(queue) + option),
            Vhost: hostName, Queue: queue);
    }

    /// <summary>Clients choose the names, and an operator pastes the advice into a shell.</summary>
    public static string Quoted(string name) =>
        name.All(character => char.IsAsciiLetterOrDigit(character) || character is '.' or '-' or '_' or ':' or '/')
            ? name : $"'{name.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    private sealed record Kind(
        string Code, Func<HostSurvey, WorstQueues> Queues, string OfMany, string Sort, Func<long, string> Text,
        Func<string, string> Advice);
}
