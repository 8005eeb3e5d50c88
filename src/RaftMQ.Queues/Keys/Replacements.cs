namespace RaftMQ.Queues.Keys;

/// <summary>
/// Plans and removes the messages that one publish replaces: those with its key (src/RaftMQ.Queues/README.md#message-keys), and
/// the retained message of its topic.
/// </summary>
internal sealed class Replacements(EngineState state, RequestScope scope, Router router, LastValues lastValues)
{
    /// <summary>The queues that do not get the current message, but in which its key removes the waiting messages.</summary>
    private readonly List<Queue> _otherQueues = [];

    /// <inheritdoc cref="_otherQueues"/>
    public IReadOnlyList<Queue> OtherQueues => _otherQueues;

    /// <summary>
    /// Finds the queues beside the targets in which a message with the same key may wait. If the message is delayed by an
    /// exchange, these are the queues behind that exchange; otherwise the delay queues on its route.
    /// </summary>
    /// <param name="other">The envelope of the other route: it may wait if the message does not.</param>
    /// <param name="targets">The route of the message. The list is emptied if the publish only cancels.</param>
    /// <returns>The most steps of <see cref="Work"/> that the search and the replacements take.</returns>
    public long Plan(in Publish publish, in Envelope other, List<Queue> targets)
    {
        if (publish.Key.IsEmpty)
        {
            return 0;
        }

        long steps = router.Find(other with { DelayMs = 1 }, _otherQueues).Steps;
        _otherQueues.RemoveAll(targets.ToHashSet().Contains);
        int queues = targets.Count + _otherQueues.Count;
        if (publish.Cancels)
        {
            _otherQueues.AddRange(targets);
            targets.Clear();
        }

        scope.Work += steps + (queues * Work.Visit);
        MessageKey key = publish.Key;
        long candidates = targets.Concat(_otherQueues).Sum(queue => LastValues.CandidatesIn(queue, key).Count());
        return steps + ((long)queues * Work.Queue) + (candidates * (Work.Copy + Work.Message));
    }

    /// <inheritdoc cref="LastValues.TryPlanRetained"/>
    public bool TryPlanRetained(in Publish publish, List<Queue> targets) =>
        lastValues.TryPlanRetained(state.VirtualHosts.Find(publish.VirtualHost)!, publish.Content.Body.Length, targets);

    /// <summary>What a key would remove from a queue that refuses publishes: the messages, and their body bytes.</summary>
    public (long Messages, long Bytes) FreedIn(Queue queue, MessageKey key) => key.IsEmpty || !queue.Rejects ? default
        : lastValues.Waiting(queue, key).Aggregate(
            (Messages: 0L, Bytes: 0L), static (sum, each) => (sum.Messages + 1, sum.Bytes + each.Message.BodyLength));

    /// <summary>Removes what the planned message replaces or cancels. Returns how many messages its key has found.</summary>
    /// <param name="isDuplicate">Whether the publish repeats an earlier one. It must not remove its own original.</param>
    public int Execute(in Publish publish, List<Queue> targets, bool isDuplicate)
    {
        if (publish.Retains)
        {
            lastValues.RemoveRetained(publish.VirtualHost, new(publish.Content.RoutingKey));
        }

        if (publish.Key.IsEmpty || isDuplicate)
        {
            return 0;
        }

        // The keys of the retained messages are topics. No key of a publish may find them.
        int removed = 0;
        foreach (Queue queue in targets.Concat(_otherQueues).Where(static each => each.Traits.Keys == ReplacingKey.OfPublish))
        {
            removed += lastValues.Remove(queue, publish.Key, publish.Cancels ? DropReason.Cancelled : DropReason.Replaced);
        }

        return removed;
    }

    public void Forget() => _otherQueues.Clear();
}
