namespace RaftMQ.Queues.Keys;

/// <summary>
/// Messages that replace earlier ones: those with a key (src/RaftMQ.Queues/README.md#message-keys), and the retained messages of
/// MQTT, whose key is their topic.
/// </summary>
internal sealed class LastValues(EngineState state, RequestScope scope)
{
    /// <summary>
    /// How many messages with one key a queue looks at. Usually one waits at most. There are more only if consumers have returned
    /// messages whose successors were published while they held them.
    /// </summary>
    private const int MaxCandidates = 8;

    private static readonly SettingLayers RetainedLayers =
        new(new QueueDeclaration(QueueType.Classic, arguments: default, durable: true, autoDelete: false));

    /// <summary>Set after the construction, because <see cref="MessageMoves"/> needs this object to send wills.</summary>
    public MessageMoves Moves { private get; set; } = null!;

    /// <summary>The positions of the newest messages with a key. A stream keeps all its messages, so it has none.</summary>
    public static IEnumerable<ulong> CandidatesIn(Queue queue, MessageKey key) =>
        queue is { Traits.Keys: not ReplacingKey.None, Messages.Keys: { } keys } ? keys.PositionsOf(key).Take(MaxCandidates) : [];

    /// <summary>The messages that a key replaces in a queue.</summary>
    public IEnumerable<StoredMessage> Waiting(Queue queue, MessageKey key)
    {
        // An MQTT client may have a message that has returned to its session. That message must be resent [MQTT-4.4.0-1].
        ulong unsentFrom = queue.Claim?.UnsentFrom ?? 0;
        foreach (ulong position in CandidatesIn(queue, key).Where(position => position >= unsentFrom))
        {
            scope.Work += Work.Copy;
            queue.Messages.TryGet(position, out StoredMessage stored);

            // In a delay queue, a message that waits for its headers or for space is still a delayed message.
            if (stored.Holder <= Holder.Blocked || (queue.IsDelayQueue && stored.Holder != Holder.Parked))
            {
                yield return stored;
            }
        }
    }

    /// <returns>How many messages were removed.</returns>
    public int Remove(Queue queue, MessageKey key, DropReason reason)
    {
        ulong[] positions = [.. Waiting(queue, key).Select(stored => stored.Position)];
        foreach (ulong position in positions)
        {
            // Look the message up again: the removal of another one may have unblocked it.
            queue.Messages.TryGet(position, out StoredMessage stored);
            Moves.Detach(queue, stored);
            Moves.Drop(queue, position, stored.Message, reason);
            scope.Messages++;
            scope.Change(queue);
        }

        return positions.Length;
    }

    /// <summary>
    /// Adds the queue of retained messages to a route, unless the body is empty [MQTT-3.3.1-7]. If the queue does not exist, it
    /// is created when it gets the message, so a refused publish leaves nothing behind. Changes nothing.
    /// </summary>
    /// <returns>False if an ordinary queue from before cluster version 2 has the name.</returns>
    public bool TryPlanRetained(VirtualHostState host, long bodyLength, List<Queue> targets)
    {
        Queue queue = RetainedOrNew(host);
        if (queue.Role == QueueRole.Retained && bodyLength > 0)
        {
            targets.Add(queue);
        }

        return queue.Role == QueueRole.Retained;
    }

    /// <summary>The queue with the name of the retained messages. A new queue is not yet a part of the state.</summary>
    public Queue RetainedOrNew(VirtualHostState host)
    {
        QueueName name = MqttQueues.RetainedOf(host.Id);
        return state.Queues.Find(name)
            ?? new Queue(state.Memory, host, state.Queues.FreeId, name, owner: 0, RetainedLayers) { Role = QueueRole.Retained };
    }

    /// <summary>Whether the retained message of a topic was published after a log time.</summary>
    public bool HasNewerRetained(uint virtualHost, Utf8Text routingKey, long timeMs) => RetainedOf(virtualHost) is { } queue
        && Waiting(queue, TopicOf(routingKey)).Any(retained => retained.Message.PublishedMs > timeMs);

    /// <summary>Removes the retained message of a topic. Call this before its successor arrives.</summary>
    public void RemoveRetained(uint virtualHost, Utf8Text routingKey)
    {
        if (RetainedOf(virtualHost) is { } queue && Remove(queue, TopicOf(routingKey), DropReason.Replaced) > 0)
        {
            state.Queues.Reindex(queue);
        }
    }

    private static MessageKey TopicOf(Utf8Text routingKey) => new(MqttTopics.SwapSeparators(routingKey), User: 0);

    private Queue? RetainedOf(uint virtualHost) =>
        state.Queues.Find(MqttQueues.RetainedOf(virtualHost)) is { Role: QueueRole.Retained } queue ? queue : null;
}
