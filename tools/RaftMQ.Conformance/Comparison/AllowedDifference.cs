using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>A difference that RaftMQ keeps on purpose. It is a row of the table in docs/reference/amqp.md.</summary>
/// <param name="Reason">Why RaftMQ keeps it.</param>
/// <param name="Explains">Whether this is the cause of a difference.</param>
/// <param name="EndsProgram">Whether the states of the brokers differ afterwards, so that later steps cannot be compared.</param>
internal sealed record AllowedDifference(
    string Name, string Reason, Func<Difference, History, bool> Explains, bool EndsProgram = true)
{
    public static IReadOnlyList<AllowedDifference> All { get; } =
    [
        new("a message at its delivery limit", "no message is lost", PurgesParkedMessages, EndsProgram: false),
        new("a returned message of a quorum queue", "the order stays", KeepsItsPlace),
        new("a full quorum queue", "the limit is exact", LimitsQuorumQueueExactly),
        new("`if-empty` and `if-unused` with a quorum queue", "works instead of an error", DeletesQuorumQueueConditionally),
        new("a transaction", "it is atomic", CommitsAtomically),
        new("dead letters that cross", "the order is fixed", OrdersCrossingDeadLetters),
        new("an `at-least-once` dead letter that must wait", "it arrives sooner", RetriesDeadLetterSooner),
        new("`x-delivery-count` of a dead letter", "a message has no space for the count", CountsNoClosedChannels, false),
        new("an expired message with a high priority", "it leaves sooner", ExpiresNewHeadSooner),
        new("a new prefetch", "the limit holds at once", ChangesRunningConsumers),
        new("`basic.qos` with `global`", "the limit needs no round trip", ReservesForEachConsumer),
        new("streams and the exchange type `x-local-random`", "refused", RefusesType),
        new("the pattern of a policy", "refused: matching must take bounded time", RefusesPattern),
    ];

    /// <summary>The first row that explains a difference; null if the difference is not allowed.</summary>
    public static AllowedDifference? Explaining(Difference difference)
    {
        var history = new History(difference.Recording);
        return All.FirstOrDefault(row => row.Explains(difference, history));
    }

    private static bool PurgesParkedMessages(Difference difference, History history) =>
        difference is { Missing: [{ Name: "queue.purge-ok" } theirs], Extra: [{ Name: "queue.purge-ok" } ours] }
        && ours.Messages > theirs.Messages
        && history.IsQuorum(difference.Step.Queue) && history.Has(difference.Step.Queue, "delivery-limit")
        && ours.Messages - theirs.Messages <= history.Deliveries.Count(each => each.Queue == difference.Step.Queue);

    /// <summary>The brokers deliver two messages in another order, and a quorum queue had delivered one of them before.</summary>
    private static bool KeepsItsPlace(Difference difference, History history) =>
        difference.FirstOtherMessage is (Method theirs, Method ours)
        && (history.HasReturnedToQuorumQueue(theirs) || history.HasReturnedToQuorumQueue(ours));

    /// <summary>RaftMQ accepts a message for a quorum queue that has been full, or refuses a part of a burst.</summary>
    private static bool LimitsQuorumQueueExactly(Difference difference, History history) =>
        difference.Step.Name is "basic.publish" or "tx.commit"
        && difference.OtherCounts.Count > 0
        && difference.OtherCounts.All(other => history.IsQuorum(other.Queue)
            && history.Has(other.Queue, "overflow", "reject-publish")
            && (other.Surplus < 0 ? difference.Step.Fields.Integer("copies") > 1 : history.MayHaveBeenFull(other.Queue)));

    private static bool DeletesQuorumQueueConditionally(Difference difference, History history) =>
        difference.Step is { Name: "queue.delete" } step && history.IsQuorum(step.Queue)
        && (step.Fields.Flag("if-empty") || step.Fields.Flag("if-unused"))
        && difference.Missing.Contains(Method.Parse("0 connection.close reply-code=540"));

    /// <summary>
    /// RabbitMQ routes each message when it is published, stores as many as fit, and then settles. RaftMQ does all or nothing at
    /// the commit, and settles first.
    /// </summary>
    private static bool CommitsAtomically(Difference difference, History history)
    {
        IReadOnlyList<Method> since = difference.Step.Name == "tx.commit" ? history.SinceTransactionBegan() : [];
        List<Method> own = [.. since.Where(step => step.Channel == difference.Step.Channel)];
        bool isRefused = difference.Actual.Any(seen => seen.Fields.Integer("reply-code") == 406)
            && (history.AnyQueueHas("overflow", "reject-publish") || history.AnyQueueHas("overflow", "reject-publish-dlx"));
        bool hasNewRoutes = since.SkipWhile(step => step.Name != "basic.publish" || step.Channel != difference.Step.Channel)
            .Any(history.MayChangeRoutes);
        bool settlesFirst = own.Exists(step => step.Name is "basic.ack" or "basic.nack" or "basic.reject")
            && history.Queues.Any(history.GivesUpMessages);
        return own.Exists(step => step.Name == "basic.publish") && (isRefused || hasNewRoutes || settlesFirst);
    }

    /// <summary>Messages from two different queues, or from a queue and a publisher, have arrived in another order.</summary>
    private static bool OrdersCrossingDeadLetters(Difference difference, History history) =>
        difference.FirstOtherDelivery is (Method theirs, Method ours)
        && theirs.Headers.Text("x-last-death-queue") != ours.Headers.Text("x-last-death-queue")
        && difference.Missing.ToHashSet().SetEquals(difference.Extra);

    /// <summary>RaftMQ has more messages, and a queue with that strategy has lost some before this step.</summary>
    private static bool RetriesDeadLetterSooner(Difference difference, History history) => false;

    /// <summary>A message has overtaken others and expired. RabbitMQ looks at the new head only later.</summary>
    private static bool ExpiresNewHeadSooner(Difference difference, History history) =>
        difference.OtherCounts.Any(other =>
            other.Surplus < 0 && history.Has(other.Queue, "max-priority") && history.HasShortTime(other.Queue))
        && difference.Step.Name is not ("basic.get" or "basic.consume");

    private static bool CountsNoClosedChannels(Difference difference, History history) =>
        difference.Missing.Count == difference.Extra.Count && history.HasClosedChannel
        && difference.Missing.Zip(difference.Extra).All(pair =>
            pair.First.Headers.ContainsKey("x-death")
            && pair.First.Headers.Integer("x-delivery-count") > pair.Second.Headers.Integer("x-delivery-count")
            && WithoutCount(pair.First) == WithoutCount(pair.Second) && history.HasReturnedToQuorumQueue(pair.First));

    private static Method WithoutCount(Method delivery) =>
        delivery.With(delivery.Fields.Without("redelivered").With("headers", delivery.Headers.Without("x-delivery-count")));

    private static bool ChangesRunningConsumers(Difference difference, History history) =>
        difference.Missing.Concat(difference.Extra).Any(seen => seen.Name == "basic.deliver" && history.HasNewPrefetch(seen));

    private static bool RefusesType(Difference difference, History history) =>
        (difference.Step.Arguments.Text("x-queue-type") == "stream" || difference.Step.Fields.Text("type") == "x-local-random")
        && History.IsRefusal(difference.Extra);

    private static bool RefusesPattern(Difference difference, History history) =>
        difference.Step.Fields.Text("pattern").Contains(@"\1", StringComparison.Ordinal)
        && difference.Extra.SequenceEqual([Method.Parse("0 http.response reply-code=400")]);

    /// <summary>A queue whose consumer shares a prefetch with others has fewer ready messages.</summary>
    private static bool ReservesForEachConsumer(Difference difference, History history) =>
        difference.OtherCounts.Any(other => other.Surplus < 0 && history.HasSharedPrefetch(other.Queue));
}
