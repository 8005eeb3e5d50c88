using System.Text.RegularExpressions;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>
/// Queries about the recording of a program on RabbitMQ. The predicates in <see cref="Causes"/> use these queries.
/// </summary>
internal sealed class History(Recording recording)
{
    /// <summary>The steps that RabbitMQ did not refuse, in their order.</summary>
    private readonly List<Method> _accepted = [.. recording.Steps.Where((_, index) => !IsRefusal(recording.Observations[index]))];

    /// <summary>The names of all queues that the program has declared.</summary>
    public IEnumerable<string> Queues => Declarations.Select(NameOf).Distinct();

    /// <summary>The messages that RabbitMQ delivered before the last step.</summary>
    public IEnumerable<(string Queue, string Body)> Deliveries => recording.Steps.SkipLast(1).SelectMany((step, index) =>
        recording.Observations[index].Where(seen => seen.IsDelivery)
            .Select(seen => ((SubscriptionOf(seen) ?? step).Queue, seen.Body)));

    /// <summary>Whether the client or RabbitMQ has closed a channel or a connection.</summary>
    public bool HasClosedChannel => recording.Steps.Concat(recording.Observations.SelectMany(events => events))
        .Any(line => line.IsClose);

    /// <summary>Whether a step after the first publish may have moved several messages at once.</summary>
    public bool HasMovedSeveral => recording.Steps.Index()
        .SkipWhile(each => each.Item.Name != "basic.publish")
        .Any(each => each.Item.MayMoveSeveral || recording.Observations[each.Index].Any(seen => seen.IsClose));

    public bool UsesAmqp10 => recording.Steps.Any(step => step.IsOfSession);

    public bool HasPublishedSeveral => _accepted.Exists(step => step.MayPublishSeveral);

    /// <summary>
    /// For each step, the result of <see cref="Committed"/>. The list is empty for a step that is not a commit.
    /// </summary>
    public IEnumerable<List<Method>> Commits => recording.Steps.Select((_, index) => Committed(index));

    /// <summary>
    /// Whether a dead letter may be waiting for a retry. This needs a queue with the strategy <c>at-least-once</c>, and a reason
    /// for a failed attempt: the target queue may have been full, or the route may have been created only later.
    /// </summary>
    public bool MayHoldDeadLetters => AnyQueueHas("dead-letter-strategy", "at-least-once")
        && (Queues.Any(HasLimit)
            || recording.Steps.SkipWhile(step => step.Name != "basic.publish")
                .Any(step => step.ChangesPolicy || MayChangeRoutes(step)));

    /// <summary>
    /// Whether RaftMQ may forward a dead letter in a later log entry. This happens if routing needs the headers of the message,
    /// or if the dead letter is retried.
    /// </summary>
    public bool MayDelayDeadLetters => MayHoldDeadLetters || (AnyQueueHas("dead-letter-exchange") && _accepted.Exists(step =>
        step.Arguments.ContainsKey("hash-header") || step.Arguments.ContainsKey("hash-property")
        || step.Fields.Text("type") is "headers" or "x-delayed-message"
        || step.Headers.ContainsKey("CC") || step.Headers.ContainsKey("BCC")));

    /// <summary>Whether an argument or a policy has given an alternate exchange to a delayed exchange.</summary>
    public bool HasDelayedExchangeWithAlternate => _accepted.Exists(step => step.Arguments.ContainsKey("x-delayed-type")
        && (step.Arguments.ContainsKey("alternate-exchange") || HasInPolicy(step.Fields.Text("exchange"), "alternate-exchange")));

    private IEnumerable<Method> Declarations =>
        _accepted.Where(step => step.Name == "queue.declare" && !step.Fields.Flag("passive"));

    /// <summary>The state of an exclusive queue has the code 405 after every step. That code does not concern the step.</summary>
    public static bool IsRefusal(IEnumerable<Method> events) =>
        events.Any(seen => seen.Name != Method.QueueState && seen.Fields.Integer("reply-code") >= 400);

    public bool IsQuorum(string queue) =>
        Declarations.LastOrDefault(step => NameOf(step) == queue)?.Arguments.Text("x-queue-type") == "quorum";

    public bool IsStream(string queue) => Declarations.LastOrDefault(step => NameOf(step) == queue)?.DeclaresStream == true;

    /// <summary>The steps that may have published the message of a delivery. An empty body matches several steps.</summary>
    public IEnumerable<Method> PublishesOf(Method delivery) => _accepted
        .Where(step => step.Name is "basic.publish" or Method.Publish)
        .Where(step => delivery.Body == "" || step.Body == delivery.Body.Split('-')[0]);

    /// <summary>Whether the channel of the last step has a prefetch for each consumer.</summary>
    public bool HasPrefetch() => _accepted
        .FindLast(step => step.Channel == recording.Steps[^1].Channel && (step.IsClose || step.Name == "basic.qos"))
        is { Fields: var last } && last.Integer("prefetch-count") > 0 && !last.Flag("global");

    /// <summary>
    /// Returns the settings of a queue: its arguments without the prefix <c>x-</c>, and the keys of all policies whose patterns
    /// match the name of the queue.
    /// </summary>
    public IEnumerable<(string Key, object? Value)> SettingsOf(string queue) =>
    [
        .. Declarations.Where(step => NameOf(step) == queue).SelectMany(step => step.Arguments)
            .Select(argument => (Regex.Replace(argument.Key, "^x-", ""), argument.Value)),
        .. DefinitionsFor(queue).SelectMany(definition => definition).Select(setting => (setting.Key, setting.Value)),
    ];

    public bool HasInPolicy(string queue, string key) => DefinitionsFor(queue).Any(definition => definition.ContainsKey(key));

    /// <summary>
    /// Whether the queue has a setting with this key. If a value is given, the setting must also have this value.
    /// </summary>
    public bool Has(string queue, string key, object? value = null) =>
        SettingsOf(queue).Any(setting => setting.Key == key && (value is null || value.Equals(setting.Value)));

    public bool AnyQueueHas(string key, object? value = null) => Queues.Any(queue => Has(queue, key, value));

    /// <summary>Whether a message of this queue may be dropped or expire.</summary>
    public bool GivesUpMessages(string queue) => HasLimit(queue) || HasShortTime(queue);

    /// <summary>Whether the priorities of messages decide which messages the queue drops.</summary>
    public bool RanksAndGivesUp(string queue) => GivesUpMessages(queue) && (IsQuorum(queue) || Has(queue, "max-priority"))
        && _accepted.Exists(step => step.Name == "basic.publish" && step.Fields.Integer("priority") > 0);

    public bool Rejects(string queue) => Has(queue, "overflow", "reject-publish") || Has(queue, "overflow", "reject-publish-dlx");

    public bool HasLimit(string queue) => Has(queue, "max-length") || Has(queue, "max-length-bytes");

    /// <summary>Whether messages of this queue may expire during the program.</summary>
    public bool HasShortTime(string queue) =>
        SettingsOf(queue).Any(setting => setting.Key == "message-ttl" && Setting.IsShortTime(setting.Value))
        || _accepted.Exists(step => Setting.IsShortTime(step.Fields.GetValueOrDefault(step.IsOfSession ? "ttl" : "expiration")));

    /// <summary>
    /// Whether the queue may have been full earlier. True in three cases: the queue once had more messages than now; its limit
    /// comes from a policy, which can change; or the queue may contain dead letters that its message count does not include.
    /// </summary>
    public bool MayHaveBeenFull(string queue)
    {
        long[] counts =
            [.. recording.Observations.SkipLast(1).SelectMany(events => events)
                .Where(seen => seen.Name == Method.QueueState && seen.Queue == queue).Select(state => state.Messages)];
        return counts.Any(count => count > counts[^1]) || Has(queue, "dead-letter-strategy", "at-least-once")
            || HasInPolicy(queue, "max-length") || HasInPolicy(queue, "max-length-bytes");
    }

    /// <summary>Whether a quorum queue has delivered this message before the last step.</summary>
    public bool CameFromQuorumQueue(Method delivery) =>
        Deliveries.Any(earlier => earlier.Body == delivery.Body && IsQuorum(earlier.Queue));

    /// <summary>
    /// Whether requeued messages may have given a quorum queue different head messages in the two brokers. This needs two earlier
    /// deliveries from the queue, or only one if the queue has no delivery limit.
    /// </summary>
    public bool MayHaveAnotherHead(string queue) =>
        IsQuorum(queue) && Deliveries.Count(each => each.Queue == queue) > (Has(queue, "delivery-limit", -1L) ? 0 : 1);

    /// <summary>The client or RabbitMQ may have closed the connection.</summary>
    public bool HasClosedConnectionAfterTwoConsumers(string queue) => recording.Steps.Index().Reverse()
        .SkipWhile(each => !recording.Observations[each.Index].Append(each.Item)
            .Any(line => line.Name is "socket.kill" or "connection.close"))
        .Count(each => each.Item.Name == "basic.consume" && each.Item.Queue == queue
            && !IsRefusal(recording.Observations[each.Index])) > 1;

    /// <summary>Whether a queue with this setting has other counts or deliveries, or may pass on other dead letters.</summary>
    public bool DiffersBehind(Difference difference, string key) => difference.Missing.Concat(difference.Extra)
        .Select(seen => seen.IsDelivery ? (SubscriptionOf(seen) ?? difference.Step).Queue : seen.Queue)
        .Any(queue => Has(queue, key)) || Queues.Any(queue => Has(queue, key) && Has(queue, "dead-letter-exchange"));

    /// <summary>Whether a channel got a message from a queue that was deleted later.</summary>
    public bool HasDeliveredBeforeDeletion(string queue, int channel) => recording.Steps.Index()
        .Where(each => (each.Item.Name == "queue.delete" && each.Item.Queue == queue)
            || (each.Index > 0 && ExistsAfter(each.Index - 1, queue) && !ExistsAfter(each.Index, queue)))
        .SelectMany(deletion => recording.Steps.Index().Take(deletion.Index))
        .Any(each => recording.Observations[each.Index]
            .Any(seen => seen.IsDelivery && seen.Channel == channel && (SubscriptionOf(seen) ?? each.Item).Queue == queue));

    /// <summary>The number of consumers and <c>basic.get</c> calls that a channel has had.</summary>
    public int SourcesOf(int channel) =>
        _accepted.Count(step => step.Channel == channel && step.Name is "basic.consume" or "basic.get");

    /// <summary>
    /// Returns the steps of all channels during the transaction that is committed at this index. The result is empty if the step
    /// at this index is not a commit.
    /// </summary>
    public IEnumerable<Method> TransactionBefore(Index index) => recording.Steps[index] is { Name: "tx.commit" } commit
        ? recording.Steps.Take(..index).Reverse()
            .TakeWhile(step => step.Channel != commit.Channel || step.Name is not ("tx.commit" or "tx.rollback")).Reverse()
        : [];

    /// <summary>
    /// Returns the publishes, acks, nacks and rejects that belong to the transaction that is committed at this index.
    /// </summary>
    public List<Method> Committed(Index index) =>
    [
        .. TransactionBefore(index).Where(step => step.Channel == recording.Steps[index].Channel
            && step.Name is "basic.publish" or "basic.ack" or "basic.nack" or "basic.reject"),
    ];

    /// <summary>The channels on which one <c>basic.nack</c> or one commit may have rejected several messages.</summary>
    public IEnumerable<int> ChannelsThatRejectedSeveral => _accepted.Where(step => IsReject(step) && step.Fields.Flag("multiple"))
        .Concat(Commits.Where(commit => commit.Count(IsReject) > 1).Select(commit => commit[0])).Select(step => step.Channel);

    /// <summary>Whether this message was published in a transaction whose commit was refused.</summary>
    public bool WasInRefusedCommit(Method delivery) => recording.Steps.Index()
        .Where(each => IsRefusal(recording.Observations[each.Index]))
        .SelectMany(each => Committed(each.Index))
        .Any(step => step.Name == "basic.publish" && step.Body == delivery.Body.Split('-')[0]);

    /// <summary>Whether the routes may have changed between the publish of this message and its commit.</summary>
    public bool WasCommittedAfterRouteChange(Method delivery) => recording.Steps.Index().Any(each => TransactionBefore(each.Index)
        .SkipWhile(step => step.Name != "basic.publish" || step.Channel != each.Item.Channel
            || step.Body != delivery.Body.Split('-')[0])
        .Any(MayChangeRoutes));

    public bool MayChangeRoutes(Method step) => step.Name switch
    {
        "queue.bind" or "queue.unbind" or "exchange.bind" or "exchange.unbind" or "queue.delete" or "exchange.delete" => true,
        "queue.declare" or "exchange.declare" => _accepted.Exists(earlier => earlier.Name is "queue.delete" or "exchange.delete"
            || earlier.Fields.Flag("auto-delete") || earlier.Fields.Flag("exclusive")) || AnyQueueHas("expires"),
        _ when step.IsClose || step.Name == "basic.cancel" =>
            Declarations.Any(queue => queue.Fields.Flag("auto-delete") || queue.Fields.Flag("exclusive")),
        _ => step.ChangesPolicy
            && _accepted.Exists(policy => policy.Fields.Nested("definition").ContainsKey("alternate-exchange")),
    };

    /// <summary>The <c>basic.consume</c> or the attach that a delivery belongs to.</summary>
    public Method? SubscriptionOf(Method delivery) =>
        _accepted.FindLast(step => step.Name is "basic.consume" or Method.Attach && step.ConsumerTag == delivery.ConsumerTag);

    /// <summary>Whether a consumer with a higher priority has subscribed to the same queue after this subscription.</summary>
    public bool WasOutranked(Method subscription) => _accepted.Skip(_accepted.LastIndexOf(subscription)).Any(step =>
        step.Name == "basic.consume" && step.Queue == subscription.Queue
        && step.Arguments.Integer("x-priority") > subscription.Arguments.Integer("x-priority"));

    /// <summary>Whether a queue was declared with auto-delete after its last subscription.</summary>
    public bool WasRedeclaredAsAutoDelete(string queue) =>
        _accepted.FindLastIndex(step => step.Name == "basic.consume" && step.Queue == queue) is >= 0 and var subscribed
        && _accepted.Skip(subscribed).Any(step => step is { Name: "queue.declare" } && step.Queue == queue
            && step.Fields.Flag("auto-delete") && !step.Fields.Flag("passive"));

    private bool ExistsAfter(int step, string queue) =>
        recording.Observations[step].Any(seen => seen.Name == Method.QueueState && seen.Queue == queue);

    private IEnumerable<Table> DefinitionsFor(string queue) => _accepted
        .Where(step => step.ChangesPolicy && Regex.IsMatch(queue, step.Fields.Text("pattern")))
        .Select(step => step.Fields.Nested("definition"));

    private static bool IsReject(Method step) => step.Name is "basic.nack" or "basic.reject" && !step.Fields.Flag("requeue");

    private static string NameOf(Method declaration) => declaration.Fields.Text("alias") + declaration.Queue;
}
