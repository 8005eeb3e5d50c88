using System.Text.RegularExpressions;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>Answers questions about what a program has done on RabbitMQ.</summary>
internal sealed class History(Recording recording)
{
    /// <summary>The steps that RabbitMQ did not refuse, in their order.</summary>
    private readonly List<Method> _accepted = [.. recording.Steps.Where((_, index) => !IsRefusal(recording.Observations[index]))];

    /// <summary>The names of all queues that the program has had.</summary>
    public IEnumerable<string> Queues => Declarations.Select(NameOf).Distinct();

    /// <summary>The messages that RabbitMQ delivered before the last step.</summary>
    public IEnumerable<(string Queue, string Body)> Deliveries => recording.Steps.SkipLast(1).SelectMany((step, index) =>
        recording.Observations[index].Where(seen => seen.IsDelivery)
            .Select(seen => ((SubscriptionOf(seen) ?? step).Queue, seen.Body)));

    /// <summary>Whether the client or RabbitMQ has closed a channel or a connection.</summary>
    public bool HasClosedChannel => recording.Steps.Concat(recording.Observations.SelectMany(events => events))
        .Any(line => line.Name is "channel.close" or "connection.close" or "socket.kill");

    private IEnumerable<Method> Declarations =>
        _accepted.Where(step => step.Name == "queue.declare" && !step.Fields.Flag("passive"));

    public static bool IsRefusal(IEnumerable<Method> events) => events.Any(seen => seen.Fields.Integer("reply-code") >= 400);

    public bool IsQuorum(string queue) =>
        Declarations.LastOrDefault(step => NameOf(step) == queue)?.Arguments.Text("x-queue-type") == "quorum";

    /// <summary>The arguments of a queue without <c>x-</c>, and the keys of the policies whose patterns match it.</summary>
    public IEnumerable<(string Key, object? Value)> SettingsOf(string queue) =>
    [
        .. Declarations.Where(step => NameOf(step) == queue).SelectMany(step => step.Arguments)
            .Select(argument => (Regex.Replace(argument.Key, "^x-", ""), argument.Value)),
        .. _accepted.Where(step => step.Channel == 0 && Regex.IsMatch(queue, step.Fields.Text("pattern")))
            .SelectMany(step => step.Fields.Nested("definition")).Select(setting => (setting.Key, setting.Value)),
    ];

    /// <summary>Whether <see cref="SettingsOf"/> has this key, and this value unless it is null.</summary>
    public bool Has(string queue, string key, object? value = null) =>
        SettingsOf(queue).Any(setting => setting.Key == key && (value is null || value.Equals(setting.Value)));

    public bool AnyQueueHas(string key, object? value = null) => Queues.Any(queue => Has(queue, key, value));

    /// <summary>Whether it matters to a message of this queue that a consumer is free in the moment of its arrival.</summary>
    public bool GivesUpMessages(string queue) => Has(queue, "max-length") || Has(queue, "max-length-bytes")
        || HasShortTime(queue);

    /// <summary>Whether messages of this queue may expire during the program.</summary>
    public bool HasShortTime(string queue) =>
        SettingsOf(queue).Any(setting => setting.Key == "message-ttl" && Setting.IsShortTime(setting.Value))
        || _accepted.Exists(step => Setting.IsShortTime(step.Fields.GetValueOrDefault("expiration")));

    /// <summary>Whether the queue has had more messages than before the last step, or may hold invisible dead letters.</summary>
    public bool MayHaveBeenFull(string queue)
    {
        long[] counts =
            [.. recording.Observations.SkipLast(1).SelectMany(events => events)
                .Where(seen => seen.Name == Method.QueueState && seen.Queue == queue).Select(state => state.Messages)];
        return counts.Any(count => count > counts[^1]) || Has(queue, "dead-letter-strategy", "at-least-once");
    }

    public bool HasReturnedToQuorumQueue(Method delivery) =>
        Deliveries.Any(earlier => earlier.Body == delivery.Body && IsQuorum(earlier.Queue));

    /// <summary>The steps of all channels since the channel of the last step began its transaction.</summary>
    public IReadOnlyList<Method> SinceTransactionBegan() =>
    [
        .. recording.Steps.SkipLast(1).Reverse()
            .TakeWhile(step => step.Channel != recording.Steps[^1].Channel || step.Name is not ("tx.commit" or "tx.rollback"))
            .Reverse(),
    ];

    public bool MayChangeRoutes(Method step) => step.Name switch
    {
        "queue.bind" or "queue.unbind" or "exchange.bind" or "exchange.unbind" or "queue.delete" or "exchange.delete" => true,
        "queue.declare" or "exchange.declare" =>
            _accepted.Exists(earlier => earlier.Name.EndsWith(".delete", StringComparison.Ordinal)),
        _ => step.Channel == 0
            && _accepted.Exists(policy => policy.Fields.Nested("definition").ContainsKey("alternate-exchange")),
    };

    /// <summary>Whether a channel has changed its prefetch since the consumer of a delivery began.</summary>
    public bool HasNewPrefetch(Method delivery) => _accepted.Skip(_accepted.LastIndexOf(SubscriptionOf(delivery)!))
        .Any(step => step.Name == "basic.qos" && step.Channel == delivery.Channel);

    /// <summary>Whether the queue has had a consumer on a channel with a global prefetch and another consumer.</summary>
    public bool HasSharedPrefetch(string queue) => _accepted.GroupBy(step => step.Channel).Any(steps =>
        steps.Any(step => step.Fields.Flag("global") && step.Fields.Integer("prefetch-count") > 0)
        && steps.Any(step => step.Name == "basic.consume" && step.Queue == queue)
        && steps.Count(step => step.Name is "basic.consume" or "basic.get") > 1);

    private static string NameOf(Method declaration) => declaration.Fields.Text("alias") + declaration.Queue;

    /// <summary>The <c>basic.consume</c> that a delivery belongs to.</summary>
    private Method? SubscriptionOf(Method delivery) =>
        _accepted.FindLast(step => step.Name == "basic.consume" && step.ConsumerTag == delivery.ConsumerTag);
}
