namespace RaftMQ.NodeSimulation.Oracles;

/// <summary>Judges the whole <see cref="Ledger"/>, after a last client has drained all queues.</summary>
internal sealed class HistoryRules(World world)
{
    private readonly Ledger _ledger = world.Ledger;

    /// <summary>A single node delivers before its sync, so a crash can take back an unconfirmed message that was seen.</summary>
    private bool MayTakeBack => world.Plan.Nodes == 1 && world.HasHadFault;

    public void Check()
    {
        foreach (SentMessage message in _ledger.Messages)
        {
            foreach (KnownQueue queue in message.Route.Queues.Union(message.Deliveries.Select(each => each.Consumer.Queue)))
            {
                SeenDelivery[] deliveries = DeliveriesOf(message, queue);
                CheckSurvival(message, queue, deliveries);
                if (!queue.IsStream && !message.MayBeDuplicated)
                {
                    CheckHolders(message, deliveries);
                    CheckFlags(message, deliveries);
                }
            }
        }

        _ledger.Consumers.FindAll(consumer => !consumer.Queue.IsModelled).ForEach(CheckOrder);
        _ledger.Transactions.ForEach(CheckAtomicity);
    }

    private static SeenDelivery[] DeliveriesOf(SentMessage message, KnownQueue queue) =>
        [.. message.Deliveries.Where(delivery => delivery.Consumer.Queue == queue)];

    private static bool MayLose(SentMessage message, KnownQueue queue) =>
        queue.IsTemporary || message.SentAt < queue.MayLoseBefore
        || queue.Consumers.Exists(consumer => consumer is { Options.IsAutoAck: true, ClosedAt: World.Never });

    /// <summary>Whether a queue has the message for certain after this delivery.</summary>
    private static bool HasReturned(SeenDelivery delivery) =>
        delivery.IsCurrent && !delivery.Message.MayBeDuplicated && delivery.Message.Deliveries.Exists(
            later => later.Consumer.Queue == delivery.Consumer.Queue && later.At > delivery.At && later.IsCurrent);

    /// <summary>Whether a queue that keeps its messages never had this one.</summary>
    private static bool IsMissing(SentMessage message) =>
        message.Route.Queues.Any(queue => !MayLose(message, queue) && DeliveriesOf(message, queue).Length == 0);

    /// <summary>Guarantees 1 and 6: a confirmed message stays until a consumer removes it.</summary>
    private void CheckSurvival(SentMessage message, KnownQueue queue, SeenDelivery[] deliveries)
    {
        bool isStored = message.State == PublishState.Confirmed || (deliveries.Length > 0 && !MayTakeBack);
        if (!isStored || MayLose(message, queue))
        {
            return;
        }

        SeenDelivery[] removals = [.. deliveries.Where(delivery => delivery.Removes && !HasReturned(delivery))];
        world.Require(removals.Length > 0, Rule.Loss, $"a message is lost from {queue}", message);
        if (removals.Length > 0 && !queue.IsStream)
        {
            world.Require(
                removals.Any(removal => removal.Outcome == Outcome.Ack || queue.DeadLetters is not { } dead
                    || MayLose(message, dead) || DeliveriesOf(message, dead).Length > 0),
                Rule.Loss, "a rejected message is not in its dead-letter queue", message);
            world.Require(removals.Any(HasKeptResult), Rule.InputOrResult, "a job and its result are both lost", message);
        }
    }

    /// <summary>Guarantee 2: an acknowledgement takes effect only when the earlier publish is stored or refused.</summary>
    private bool HasKeptResult(SeenDelivery job)
    {
        if (job.Result is not { } result || !IsMissing(result))
        {
            return true;
        }

        // As in RabbitMQ, an error ends only its own channel. A client that is leaving may not see the error any more.
        bool mayBeInvalid = result.IsAbandoned || result.Route.MayBeMissingSince != World.Never
            || world.Topology.ClosedChannels.Contains(result.Publisher);
        return (mayBeInvalid && result.Publisher != job.Consumer.Channel)
            || (result.State == PublishState.Refused && !result.IsAbandoned);
    }

    /// <summary>Guarantee 2: one consumer at a time has a message, and a settlement affects only its own delivery.</summary>
    private void CheckHolders(SentMessage message, SeenDelivery[] deliveries)
    {
        for (int i = 0; i < deliveries.Length; i++)
        {
            SeenDelivery first = deliveries[i];
            if (first.IsCurrent && deliveries.Skip(i + 1).FirstOrDefault(later => later.IsCurrent) is { } next)
            {
                bool isHeld = next.At < Math.Min(first.SettledAt, first.Consumer.AliveAt);
                world.Require(!isHeld, Rule.OneConsumer, "two consumers have a message at once", message);
                world.Require(!first.HasRemoved, Rule.Settlement, "a settled message is delivered again", message);
            }
        }
    }

    private void CheckFlags(SentMessage message, SeenDelivery[] deliveries)
    {
        // A device sends a message with QoS 2 again if a crash has taken it back.
        bool IsTakenBack(SeenDelivery delivery) => MayTakeBack && message.Qos == 2 && !delivery.IsCurrent;
        world.Require(
            deliveries.Count(delivery => delivery.IsRedelivered == false && !IsTakenBack(delivery)) <= 1,
            Rule.Redelivered, "a message is delivered twice as new", message);

        // As in RabbitMQ, a dead letter may have the flag from its first queue.
        if (deliveries is [{ IsRedelivered: true, IsCurrent: true } first, ..] && !MayTakeBack
            && message.Route.Queues.Contains(first.Consumer.Queue))
        {
            world.Require(MayHaveReturned(first), Rule.Redelivered, "a new message is marked as redelivered", message);
        }
    }

    /// <summary>Whether the node may have given the message to a consumer that never saw it.</summary>
    private static bool MayHaveReturned(SeenDelivery delivery) => delivery.Consumer.Queue.Consumers.Exists(
        other => other.StartedAt < delivery.At && Math.Min(other.AliveAt, other.SlowedAt) < delivery.At
            && other.ClosedAt > delivery.Message.SentAt);

    /// <summary>A consumer gets the messages of one publisher in their order, except for those that have returned.</summary>
    private void CheckOrder(ClientConsumer consumer)
    {
        var newest = new Dictionary<object, SentMessage>();
        var seen = new HashSet<SentMessage>();
        foreach (SeenDelivery delivery in consumer.Deliveries)
        {
            SentMessage message = delivery.Message;
            if (message.MayBeDuplicated || !message.Route.Queues.Contains(consumer.Queue))
            {
                continue;
            }

            bool isFirst = seen.Add(message);
            world.Require(isFirst || !consumer.Queue.IsStream, Rule.Stream, "a stream has a message twice", message);
            if (newest.GetValueOrDefault(message.Publisher) is not { } newer || newer.Id <= message.Id)
            {
                newest[message.Publisher] = message;
                continue;
            }

            bool isAlone = consumer.Queue.IsStream || consumer.StartedAt > world.Topology.DrainedFrom;
            bool mayBeLate = DeliveriesOf(message, consumer.Queue)[0] != delivery || MayHaveReturned(delivery);
            world.Require(!isAlone && mayBeLate, Rule.Order, "a message comes after a later one", $"{message} | {newer}");
        }
    }

    /// <summary>A transaction takes effect as a whole or not at all, also if its client has not learned which.</summary>
    private void CheckAtomicity(ClientTransaction transaction)
    {
        world.Situations.CountIf(transaction.State == PublishState.Unknown, Situation.CommitOutcomeUnknown);
        bool hasHappened = transaction.State == PublishState.Confirmed || transaction.Publishes.Exists(
            message => message.Deliveries.Exists(each => !MayTakeBack || each.At > world.Topology.DrainedFrom));
        bool lacksPart = transaction.Publishes.Exists(message => message.State != PublishState.Refused && IsMissing(message))
            || transaction.Settlements.Exists(
                each => each.Outcome != Outcome.Requeue && !each.Delivery.Consumer.Queue.IsStream && HasReturned(each.Delivery));
        world.Require(!hasHappened || !lacksPart, Rule.Transaction, "a transaction has taken effect in part", transaction);
    }
}
