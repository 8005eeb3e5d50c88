using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>
/// The predicates that recognise the allowed differences. Each predicate checks that the difference has a certain symptom, and
/// that the program has steps that can cause the symptom. A predicate about the order of messages also checks
/// <see cref="Conserves"/>, so that it does not hide a lost or duplicated message.
/// </summary>
internal static class Causes
{
    public static bool PurgesParkedMessages(Difference difference, History history) =>
        difference is { Missing: [{ Name: "queue.purge-ok" } theirs], Extra: [{ Name: "queue.purge-ok" } ours] }
        && MayHaveParked(history, difference.Step.Queue, ours.Messages - theirs.Messages);

    /// <summary>Recognises that the management API of RaftMQ includes parked messages in the total of a queue.</summary>
    public static bool ListsParkedMessages(Difference difference, History history) =>
        difference.Missing.Count == difference.Extra.Count && difference.Missing.Zip(difference.Extra).All(pair =>
            pair is ({ Name: Method.QueueList } theirs, { Name: Method.QueueList } ours)
            && $"{theirs.Fields.Without("messages")}" == $"{ours.Fields.Without("messages")}"
            && MayHaveParked(history, ours.Queue, ours.Messages - theirs.Messages));

    /// <summary>
    /// Recognises that RaftMQ keeps a requeued message at its original position in a quorum queue. The brokers deliver two
    /// different messages, and a quorum queue had delivered one of these messages before.
    /// </summary>
    public static bool KeepsItsPlace(Difference difference, History history) =>
        difference.FirstOtherDelivery is (Method theirs, Method ours)
        && (theirs.MayBeAnotherThan(ours) || difference.IsOnlyInOrder) && Conserves(difference, history)
        && (history.CameFromQuorumQueue(theirs) || history.CameFromQuorumQueue(ours));

    /// <summary>
    /// Recognises that the brokers have dropped different messages from a quorum queue. After a requeue, the brokers may have
    /// different messages at the head. The size or the TTL of the head message then decides how many messages stay.
    /// </summary>
    public static bool GivesUpAnotherHead(Difference difference, History history) => difference.OtherCounts.Any(other =>
        history.MayHaveAnotherHead(other.Queue)
        && (history.Has(other.Queue, "max-length-bytes") || history.HasShortTime(other.Queue)));

    /// <summary>
    /// Recognises that RaftMQ enforces the length limit of a quorum queue exactly. Either RaftMQ accepts a message for a queue
    /// that was full earlier, or RaftMQ refuses messages of a burst that RabbitMQ accepts beyond the limit.
    /// </summary>
    public static bool LimitsQuorumQueueExactly(Difference difference, History history) => history.Queues
        .Where(queue => history.IsQuorum(queue) && history.Has(queue, "overflow", "reject-publish") && history.HasLimit(queue))
        .Any(queue =>
        {
            long surplus = difference.OtherCounts.FirstOrDefault(other => other.Queue == queue).Surplus;
            bool accepts = surplus > 0 || difference.Missing.Any(seen => seen.Name is "basic.nack" or "channel.close")
                || (difference.Surplus > 0 && difference.Extra.Any(seen => history.SubscriptionOf(seen)?.Queue == queue));
            bool refuses = surplus < 0 || difference.Extra.Any(seen => seen.Name == "basic.nack");
            bool isBurst = difference.Step.Fields.Integer("copies") > 1
                || (history.AnyQueueHas("dead-letter-strategy", "at-least-once") && difference.MayMoveSeveral);
            return (refuses && isBurst)
                || (accepts && difference.Step.Name is "basic.publish" or "tx.commit" && history.MayHaveBeenFull(queue));
        });

    public static bool DropsNoneForPolicy(Difference difference, History history) =>
        difference.Step.ChangesPolicy && difference.OtherCounts.Any(other =>
            other.Surplus > 0 && !history.IsQuorum(other.Queue) && history.HasInPolicy(other.Queue, "overflow")
            && history.Rejects(other.Queue));

    public static bool DeletesQuorumQueueConditionally(Difference difference, History history) =>
        difference.Step is { Name: "queue.delete" } step && history.IsQuorum(step.Queue)
        && (step.Fields.Flag("if-empty") || step.Fields.Flag("if-unused"))
        && difference.Missing.Contains(Method.Parse("0 connection.close reply-code=540"));

    public static bool CommitsAllOrNothing(Difference difference, History history) =>
        difference.Step.Name == "tx.commit" && difference.Actual.Any(seen => seen.Fields.Integer("reply-code") == 406)
        && history.Queues.Any(queue => history.Rejects(queue) && history.HasLimit(queue));

    /// <summary>
    /// Recognises that RabbitMQ delivers a message from a transaction whose commit was refused. Both brokers had refused the
    /// commit and had shown equal message counts, but RabbitMQ had stored a part of the transaction.
    /// </summary>
    public static bool KeptNothingOfCommit(Difference difference, History history) => difference.IsOnlyInMessages
        && difference.Missing.Any(seen => seen.IsDelivery && history.WasInRefusedCommit(seen));

    /// <summary>
    /// Recognises that RaftMQ routes the messages of a transaction at the commit, while RabbitMQ routes them at the publish.
    /// RabbitMQ also closes the connection with 506 if a target queue was deleted before the commit.
    /// </summary>
    public static bool RoutesAtCommit(Difference difference, History history) =>
        (difference.Step.Name == "tx.commit" && difference.Missing.Contains(Method.Parse("0 connection.close reply-code=506")))
        || (difference.Missing.Concat(difference.Extra).All(IsOfRouting) && history.TransactionBefore(^1)
            .SkipWhile(step => step.Name != "basic.publish" || step.Channel != difference.Step.Channel)
            .Any(history.MayChangeRoutes));

    /// <summary>
    /// Recognises the same difference as <see cref="RoutesAtCommit"/>, when it becomes visible only in a later step. The queue
    /// was full at the commit, so its message count did not show the difference at that time.
    /// </summary>
    public static bool RoutedAtEarlierCommit(Difference difference, History history) =>
        difference.IsOnlyInMessages && history.Queues.Any(history.HasLimit)
        && difference.Missing.Concat(difference.Extra).Any(seen => seen.IsDelivery && history.WasCommittedAfterRouteChange(seen));

    /// <summary>
    /// Recognises that RaftMQ executes all operations of a commit atomically. The transaction had a publish and at least one more
    /// publish, ack, nack or reject. The order of these operations affects priorities, requeued messages, and which messages a
    /// queue drops. A dropped message may be noticed only in a later step.
    /// </summary>
    public static bool StoresCommitTogether(Difference difference, History history)
    {
        List<Method> last = history.Committed(^1);
        bool givesUp = history.Queues.Any(history.GivesUpMessages);
        return Conserves(difference, history) && (IsSeveral(last)
            ? givesUp || last.Exists(step => step.Name is "basic.nack" or "basic.reject" || step.Fields.ContainsKey("priority"))
            : givesUp && history.Commits.Any(IsSeveral)
                && difference.FirstOtherDelivery is not null
                && (difference.IsInDeadLetters || history.Queues.Any(history.RanksAndGivesUp)
                    || difference.Missing.Concat(difference.Extra).Any(seen => seen.LastDeathQueue != "")));

        static bool IsSeveral(List<Method> steps) =>
            steps.Exists(step => step.Name == "basic.publish" && (steps.Count > 1 || step.Fields.Integer("copies") > 1));
    }

    /// <summary>
    /// Recognises that RaftMQ executes all settlements of a commit before it delivers. So the prefetch that one settlement frees
    /// goes to the message that a later settlement requeues. RabbitMQ has delivered another message by then.
    /// </summary>
    public static bool SettlesCommitTogether(Difference difference, History history) =>
        history.Committed(^1).Skip(1).Any(step => step.Fields.Flag("requeue")) && Conserves(difference, history)
        && difference.FirstOtherDelivery is (Method theirs, Method ours) && theirs.MayBeAnotherThan(ours)
        && ours.Fields.Flag("redelivered");

    /// <summary>
    /// Recognises that two messages that arrived in a queue at the same time are delivered in a different order. Either the
    /// messages came on different dead-letter paths, or both are dead letters and RaftMQ delivered the higher priority first.
    /// </summary>
    public static bool OrdersArrivals(Difference difference, History history) =>
        difference.FirstOtherDelivery is (Method theirs, Method ours) && history.AnyQueueHas("dead-letter-exchange")
        && (theirs.MayBeAnotherThan(ours) || difference.IsOnlyInOrder) && Conserves(difference, history)
        && (theirs.LastDeathQueue != ours.LastDeathQueue || !theirs.Deaths.SequenceEqual(ours.Deaths)
            || (ours.LastDeathQueue != "" && ours.Fields.Integer("priority") > theirs.Fields.Integer("priority")
                && difference.Step.Name is not ("basic.consume" or "basic.get")));

    /// <summary>
    /// Recognises that one publish has reached a queue twice: directly, and as the dead letter of a queue with a TTL of 0. Only
    /// the direct copy expires, and it leaves sooner if it comes first.
    /// </summary>
    public static bool StoresCopyBeforeDeadLetter(Difference difference, History history) =>
        difference is { IsOnlyInMessages: true, OtherCounts: [(var queue, -1)] } && history.IsQuorum(queue)
        && history.Queues.Any(source => source != queue && history.Has(source, "dead-letter-exchange")
            && history.SettingsOf(source).Any(setting => setting is ("message-ttl", 0L or TypedInteger { Value: 0 })))
        && difference.Recording.Steps.Any(step => Setting.IsShortTime(step.Fields.GetValueOrDefault("expiration"))
            && (step.Fields.Text("exchange") != "" || step.Headers.ContainsKey("CC") || step.Headers.ContainsKey("BCC")));

    /// <summary>
    /// Recognises that delayed dead letters are forwarded in a different order. Several messages were dead-lettered together, and
    /// had to wait in their source queue until their headers were read or until a retry. RaftMQ forwards such messages in queue
    /// order, and RabbitMQ in delivery order. The two orders differ if a message was requeued or has another priority.
    /// </summary>
    public static bool DeadLettersKeepTheirPlaces(Difference difference, History history) =>
        difference is { IsOnlyInOrder: true, FirstOtherDelivery: (Method theirs, Method ours) } && history.HasMovedSeveral
        && ours.LastDeathQueue != "" && ours.LastDeathQueue == theirs.LastDeathQueue && history.MayDelayDeadLetters
        && (history.Deliveries.Count(each => each == (ours.LastDeathQueue, ours.Body)) > 1
            || ours.Fields.Integer("priority") != theirs.Fields.Integer("priority"));

    /// <summary>
    /// Recognises that RaftMQ dead-letters the messages of one <c>basic.nack</c> in the order of their deliveries. RabbitMQ sorts
    /// them by consumer, and then by their priority in a classic queue.
    /// </summary>
    public static bool RejectsInDeliveryOrder(Difference difference, History history) =>
        difference is { IsOnlyInMessages: true, Surplus: 0, FirstOtherDelivery: (Method theirs, Method ours) }
        && (theirs.MayBeAnotherThan(ours) || difference.IsOnlyInOrder)
        && ours.Deaths.Intersect(theirs.Deaths).Any(death => death.Reason == "rejected"
            && history.ChannelsThatRejectedSeveral.Any(channel => history.SourcesOf(channel) > 1
                || (history.Has(death.Queue, "max-priority")
                    && theirs.Fields.Integer("priority") > ours.Fields.Integer("priority"))));

    /// <summary>
    /// Recognises that the brokers deliver the same messages to different consumers. There are two causes. Either this step has
    /// made several consumers ready for a message at once, or the brokers have a different round-robin order of consumers with
    /// equal priorities. The order can differ after an earlier step made several consumers ready, or after a message was dropped
    /// while the consumers were busy.
    /// </summary>
    public static bool ChoosesAnotherConsumer(Difference difference, History history)
    {
        IEnumerable<string> Unassigned(IEnumerable<Method> events) => events.Select(seen =>
            $"{seen.Name} {seen.Fields.Without("consumer-tag")} {history.SubscriptionOf(seen)?.Queue} "
            + $"{(difference.MayMoveSeveral ? 0 : history.SubscriptionOf(seen)?.Arguments.Integer("x-priority"))}").Order();
        return !difference.IsOnlyInOrder && Unassigned(difference.Missing).SequenceEqual(Unassigned(difference.Extra))
            && (history.HasMovedSeveral || history.Queues.Any(history.GivesUpMessages));
    }

    /// <summary>
    /// Recognises that RaftMQ requeues all messages of an open channel at once. RabbitMQ requeues the messages of one consumer
    /// after the other, and may deliver messages in between.
    /// </summary>
    public static bool ReturnsTogether(Difference difference, History history) =>
        difference.Step is { MayMoveSeveral: true, IsClose: false } && history.SourcesOf(difference.Step.Channel) > 1
        && Conserves(difference, history) && difference.Missing.Any(seen => seen.Fields.Flag("redelivered"))
        && (difference.FirstOtherDelivery is (Method theirs, Method ours)
            ? theirs.MayBeAnotherThan(ours)
            : history.Queues.Any(history.HasLimit));

    /// <summary>
    /// Recognises that RaftMQ delivers the head of a priority queue before it drops messages. A requeue has pushed the queue over
    /// its length limit, and has made a consumer ready for a message. RaftMQ first delivers the head message, which was never
    /// delivered before, and then applies the limit.
    /// </summary>
    public static bool DeliversHeadBeforeDropping(Difference difference, History history) =>
        (difference.Step.Fields.Flag("requeue") || difference.Step.Name == "tx.commit") && difference.IsOnlyInMessages
        && difference.Extra.Any(seen => seen.IsDelivery && !seen.Fields.Flag("redelivered")
            && history.SubscriptionOf(seen)?.Queue is { } queue && history.Has(queue, "max-priority") && history.HasLimit(queue));

    /// <summary>
    /// Recognises that only RabbitMQ delivers a dead letter to a channel that is closing. The client sees either that delivery,
    /// or a later delivery that is marked as redelivered.
    /// </summary>
    public static bool SendsNothingToClosingChannel(Difference difference, History history) =>
        difference.Missing.Any(seen => seen is { Name: "basic.deliver", LastDeathQueue: not "" }
            && difference.Expected.Any(end => end.Channel == seen.Channel && end.Name is "channel.close" or "channel.close-ok"))
        || (history.HasClosedChannel
            && difference.Missing.All(seen => seen.LastDeathQueue != "" && seen.Fields.Flag("redelivered")
                && (difference.Expected.Append(difference.Step).Any(line => line.IsClose)
                    || !history.Deliveries.Contains(((history.SubscriptionOf(seen) ?? difference.Step).Queue, seen.Body))))
            && difference.Missing.Select(WithoutReturns).SequenceEqual(difference.Extra.Select(WithoutReturns)));

    /// <summary>
    /// Recognises that the brokers drop different dead letters. Several messages have moved at once, and dead letters have gone
    /// to a queue that may drop messages. The order of arrival decides which messages that queue drops. One large message can
    /// push several small ones out.
    /// </summary>
    public static bool CascadesInOneStep(Difference difference, History history) =>
        difference.IsOnlyInMessages && history.Queues.Any(source => history.Has(source, "dead-letter-exchange")
            && history.Queues.Any(target => history.RanksAndGivesUp(target)
                || (target != source && history.GivesUpMessages(source) && history.GivesUpMessages(target))))
        && (difference.MayMoveSeveral || difference.Step.MayPublishSeveral
            || (difference.Step.Fields.Integer("size") > 0 && history.Queues.Any(queue =>
                history.Has(queue, "max-length-bytes") && history.Has(queue, "dead-letter-exchange")))
            || (difference.IsInDeadLetters && (history.HasMovedSeveral || history.HasPublishedSeveral)));

    /// <summary>
    /// Recognises that RaftMQ retries a dead letter sooner than RabbitMQ. RaftMQ has more messages than RabbitMQ, or only RaftMQ
    /// delivers a dead letter from an <c>at-least-once</c> queue.
    /// </summary>
    public static bool RetriesDeadLetterSooner(Difference difference, History history) =>
        history.MayHoldDeadLetters && (difference.OtherCounts.Any(other => other.Surplus > 0)
            || difference.Extra.Sum(seen => seen.Messages) > difference.Missing.Sum(seen => seen.Messages)
            || difference.Extra.Any(seen =>
                seen.Deaths.Any(death => history.Has(death.Queue, "dead-letter-strategy", "at-least-once"))
                && !difference.Missing.Any(theirs => theirs.Identity == seen.Identity)));

    public static bool RetriesWithoutCopies(Difference difference, History history) =>
        history.MayHoldDeadLetters && difference.IsOnlyInMessages && difference.Step.Name != "basic.publish"
        && history.Queues.Any(queue => !history.IsQuorum(queue) && history.Has(queue, "overflow", "reject-publish-dlx")
            && history.HasLimit(queue) && history.Has(queue, "dead-letter-exchange"))
        && (difference.FirstOtherDelivery is null || difference.IsInDeadLetters);

    /// <summary>
    /// Recognises that RaftMQ drops an expired message sooner. The message has become the head of the queue because of its
    /// priority. RabbitMQ checks the TTL of the new head only later.
    /// </summary>
    public static bool ExpiresNewHeadSooner(Difference difference, History history) => difference.OtherCounts.Any(other =>
        (difference.Step.Name is not ("basic.get" or "basic.consume") || difference.Step.Queue != other.Queue)
        && other.Surplus < 0 && history.Has(other.Queue, "max-priority") && history.HasShortTime(other.Queue));

    /// <summary>
    /// Recognises that RaftMQ resumes the deliveries to a single active consumer sooner. A consumer with a higher priority has
    /// subscribed and left again. RabbitMQ first waits until the active consumer has settled its messages.
    /// </summary>
    public static bool ResumesActiveConsumerSooner(Difference difference, History history) =>
        !difference.Missing.Any(seen => seen.IsDelivery) && difference.Extra.Any(seen => seen.Name == "basic.deliver"
            && history.SubscriptionOf(seen) is { } active && history.IsQuorum(active.Queue)
            && history.Has(active.Queue, "single-active-consumer", true) && history.WasOutranked(active));

    public static bool CountsNoClosedChannels(Difference difference, History history) =>
        difference.Missing.Count == difference.Extra.Count && history.HasClosedChannel
        && difference.Missing.Zip(difference.Extra).All(pair =>
            pair.First.LastDeathQueue != "" && history.CameFromQuorumQueue(pair.First)
            && pair.First.Headers.Integer("x-delivery-count") != pair.Second.Headers.Integer("x-delivery-count")
            && WithoutReturns(pair.First) == WithoutReturns(pair.Second));

    public static bool RefusesType(Difference difference, History history) =>
        difference.Step.Fields.Text("type") == "x-local-random" && History.IsRefusal(difference.Extra);

    /// <summary>Recognises that RabbitMQ has an internal error if the name of the hashed header is no text.</summary>
    public static bool RefusesHashHeader(Difference difference, History history) =>
        difference.Step.Arguments.GetValueOrDefault("hash-header") is long
        && difference.Missing.Contains(Method.Parse("0 connection.close reply-code=541"))
        && difference.Extra.Contains(Method.Parse($"{difference.Step.Channel} channel.close reply-code=406"));

    public static bool RefusesPattern(Difference difference, History history) =>
        difference.Step.Fields.Text("pattern").Contains(@"\1", StringComparison.Ordinal)
        && difference.Extra.SequenceEqual([Method.Parse("0 http.response reply-code=400")]);

    /// <summary>
    /// Whether the difference shows no lost or duplicated message: only deliveries and counts differ, and both brokers have the
    /// same number of messages. The numbers may differ if a queue of the program can drop messages.
    /// </summary>
    private static bool Conserves(Difference difference, History history) => difference.IsOnlyInMessages
        && (difference.Surplus == 0
            || history.Queues.Any(queue => history.GivesUpMessages(queue) || history.Has(queue, "delivery-limit")));

    private static bool MayHaveParked(History history, string queue, long count) =>
        count > 0 && history.IsQuorum(queue) && history.Has(queue, "delivery-limit")
        && count <= history.Deliveries.Count(each => each.Queue == queue);

    /// <summary>
    /// Recognises that only RabbitMQ has given a returned message to another consumer of the same closing connection. That counts
    /// one more delivery in a quorum queue.
    /// </summary>
    public static bool ReturnsPastClosingConsumer(Difference difference, History history) =>
        difference.Missing.Count > 0 && difference.Missing.Count == difference.Extra.Count
        && difference.Missing.Zip(difference.Extra).All(pair => WithoutReturns(pair.First) == WithoutReturns(pair.Second)
            && pair.Second.Headers.Integer("x-delivery-count") is > 0 and var count
            && pair.First.Headers.Integer("x-delivery-count") == count + 1
            && history.HasClosedConnectionAfterTwoConsumers((history.SubscriptionOf(pair.First) ?? difference.Step).Queue));

    /// <summary>Recognises that RabbitMQ applies the tag of a deleted classic queue to a new queue with the same name.</summary>
    public static bool IgnoresTagOfDeletedQueue(Difference difference, History history) =>
        difference.Step.Fields.Flag("requeue") && difference is { Missing: [{ Name: "basic.deliver" } theirs], Extra: [] }
        && history.SubscriptionOf(theirs)?.Queue is { } queue && !history.IsQuorum(queue)
        && history.HasDeliveredBeforeDeletion(queue, difference.Step.Channel);

    /// <summary>Recognises that an auto-delete queue outlives a broken connection, because it was declared again.</summary>
    public static bool KeepsRedeclaredQueue(Difference difference, History history) =>
        (difference.Step.Name == "socket.kill" || difference.Expected.Any(seen => seen.Name == "connection.close"))
        && difference.Extra.Any(seen => seen.Name == Method.QueueState && history.WasRedeclaredAsAutoDelete(seen.Queue)
            && !difference.Missing.Any(theirs => theirs.Queue == seen.Queue && !theirs.Fields.ContainsKey("reply-code")));

    /// <summary>
    /// A delivery makes an expired message the head of a quorum queue. Both brokers drop it in the same step, so their states are
    /// equal. But RaftMQ has counted it for the reply.
    /// </summary>
    public static IEnumerable<Method> UndoExpiredHead(Difference difference, History history) => difference.Actual.Select(ours =>
    {
        (string? queue, string count) = ours.Name switch
        {
            "link.flow" => (history.SubscriptionOf(ours)?.Queue, "available"),
            "basic.get-ok" => (difference.Step.Queue, "messages"),
            _ => (null, ""),
        };
        return queue is not null && history.IsQuorum(queue) && history.HasShortTime(queue)
            && difference.Actual.Any(seen => seen.IsDelivery)
            && difference.Missing.FirstOrDefault(each => each.Name == ours.Name) is { } theirs
            && theirs.Fields.Integer(count) < ours.Fields.Integer(count) ? Amqp10Causes.Take(ours, theirs, count) : ours;
    });

    private static Method WithoutReturns(Method seen) =>
        seen.With(seen.Fields.Without("redelivered").With("headers", seen.Headers.Without("x-delivery-count")));

    private static bool IsOfRouting(Method seen) => seen.IsDelivery || seen.Name is Method.QueueState or "basic.return"
        or "tx.commit-ok" || (seen.Name == "channel.close" && seen.Fields.Integer("reply-code") is 404 or 406);
}
