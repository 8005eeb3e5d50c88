using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Client;

namespace RaftMQ.Cli.Queues;

/// <summary>
/// Says why messages of a queue are not received, in one line for each reason, and what to do.
/// </summary>
internal static class QueueExplanation
{
    private const int MaxBindings = 5;

    public static IEnumerable<string> Of(QueueFacts facts)
    {
        if (facts.Info is not { } info)
        {
            return [$"there is no queue {facts.Queue}; create it: raftmq queue create {facts.Argument}"];
        }

        var counts = new QueueCounts(info);
        IEnumerable<string?> findings =
        [
            Ready(facts.Argument, counts),
            Held(facts, counts),
            Delayed(facts, counts),
            Parked(facts.Argument, counts, info),
            counts.All == 0 ? Empty(counts) : null,
            Bindings(facts),
            DeadLetters(facts, info),
            Full(facts.Argument, counts),
            Policy(facts),
        ];
        return findings.OfType<string>();
    }

    /// <summary>
    /// Nothing is wrong with a ready message: either nobody asks, or the consumers are busy.
    /// </summary>
    private static string? Ready(string queue, QueueCounts counts)
    {
        string why = counts switch
        {
            { Consumers: 0, HasSingleActiveConsumer: true } =>
                ", and no subscribed consumer; only an AMQP consumer gets them (single-active-consumer); subscribe one, or "
                + $"allow other clients: raftmq queue set {queue} --single-active-consumer false",
            { Consumers: 0 } => $", and no subscribed consumer; to get one: raftmq receive {queue}",
            { Held: > 0, Accepted: 0 } =>
                "; the consumers hold as many as their prefetch allows, and have never accepted one: check that they "
                + $"acknowledge; to see them: raftmq queue consumers {queue}",
            { Consumers: > 1, HasSingleActiveConsumer: true } =>
                $"; only one of {counts.Consumers} consumers gets messages (single-active-consumer), and it has as many as it "
                + "accepts at a time",
            _ => $"; {(counts.Consumers == 1 ? "the only consumer" : $"each of the {counts.Consumers} consumers")} has as many "
                + "as it accepts at a time: start more consumers, or raise their prefetch; if the same messages stay held, a "
                + $"consumer hangs: raftmq queue consumers {queue}",
        };
        return counts.Ready == 0 ? null : $"{Plural.Of(counts.Ready, "message")} ready{why}";
    }

    private static string? Held(QueueFacts facts, QueueCounts counts) =>
        counts.Held == 0 ? null
        : $"{Plural.Of(counts.Held, "message")} received and not settled yet; "
            + (facts.FirstReturn is { } time ? $"if nobody settles them, the first returns at {TimeText.Of(time)}"
                : "they return when their consumers settle them or disconnect");

    private static string? Delayed(QueueFacts facts, QueueCounts counts)
    {
        string first = facts.FirstReady is { } time ? $"; the first is ready at {TimeText.Of(time)}" : "";
        return counts.Delayed == 0 ? null : $"{Plural.Of(counts.Delayed, "message")} delayed{first}";
    }

    private static string? Parked(string queue, QueueCounts counts, JsonElement info) =>
        counts.Parked == 0 ? null
        : $"{Plural.Of(counts.Parked, "message")} parked, because {WhyParked(info)}; to see them: "
            + $"raftmq peek {queue} --state parked; when the cause is fixed: raftmq queue redrive {queue}";

    /// <summary>The API does not say why, so this names what the settings allow.</summary>
    private static string WhyParked(JsonElement info) => QueueFacts.DeadLetterTargetOf(info) switch
    {
        (not null, _) => "the queue for dead letters was missing or full, or they would have gone round in a cycle",
        (_, not null) => "the exchange for dead letters was missing, had no route for them, led to a full queue or to more "
            + "than 16 queues, or they would have gone round in a cycle",
        _ when QueueFacts.TextOf(info.GetProperty("settings"), "overflow") == "dead-letter-oldest" =>
            "they have failed too often, were rejected or no longer fitted, and there is no target for dead letters",
        _ => "they have failed too often or were rejected",
    };

    private static string Empty(QueueCounts counts) => counts switch
    {
        { Published: 0 } => "the queue is empty: no message has reached it yet",
        { Expired: > 0 } => $"the queue is empty; {Plural.Of(counts.Expired, "message")} removed after their time to live",
        { Dropped: > 0 } => $"the queue is empty; {Plural.Of(counts.Dropped, "message")} removed, because the queue was full",
        _ => $"the queue is empty: nothing is left of {Plural.Of(counts.Published, "message")}",
    };

    /// <summary>A mistake in a routing key causes no error: the message is dropped.</summary>
    private static string? Bindings(QueueFacts facts)
    {
        IEnumerable<string> bindings = facts.Bindings.Take(MaxBindings)
            .Select(binding => $"{QueueFacts.TextOf(binding, "exchange")} with \"{QueueFacts.TextOf(binding, "routingKey")}\"");
        string more = facts.Bindings.Count > MaxBindings ? " and more" : "";
        return facts.Bindings.Count == 0 ? null
            : $"it is bound to {string.Join(", ", bindings)}{more}; compare that with what the publishers send, because a "
                + "message that fits no binding is dropped (raftmq_messages_unroutable_total in /metrics counts them)";
    }

    private static string? DeadLetters(QueueFacts facts, JsonElement info)
    {
        (string? queue, string? exchange) = QueueFacts.DeadLetterTargetOf(info);
        const string Consequence = "so messages that fail too often stay here, parked";
        return (queue, exchange) switch
        {
            (not null, _) when facts.DeadLetterQueue is null =>
                $"the queue for dead letters, {queue}, does not exist, {Consequence}; create it: "
                + $"raftmq queue create {queue}{facts.HostOption}",
            (not null, _) when new QueueCounts(facts.DeadLetterQueue.Value) is { IsFull: true, Refuses: true } =>
                $"the queue for dead letters, {queue}, is full, {Consequence}; receive messages from it, or raise its limit",
            (null, not null) when !facts.HasDeadLetterExchange =>
                $"the exchange for dead letters, {exchange}, does not exist, {Consequence}; create it: "
                + $"raftmq exchange create {exchange}{facts.HostOption}",
            _ => null,
        };
    }

    private static string? Full(string queue, QueueCounts counts)
    {
        string change = $"raftmq queue set {queue} --{(counts.IsFullOfBytes ? "max-bytes" : "max-messages")} N";
        return !counts.IsFull ? null
            : counts.Refuses ? $"the queue is full, and new messages are refused; receive some, or raise the limit: {change}"
            : $"the queue is full, and each new message removes the oldest one; to raise the limit: {change}";
    }

    private static string? Policy(QueueFacts facts) =>
        facts.Policy is not { } policy ? null
        : $"the policy {QueueFacts.TextOf(policy, "policy")} changes these settings: "
            + string.Join(", ", policy.GetProperty("settings").EnumerateObject()
                .Select(setting => $"{Field.TitleOf(setting.Name)} {setting.Value}"));
}
