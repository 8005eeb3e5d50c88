namespace RaftMQ.Queues.Consumers;

/// <summary>
/// The order in which consumers of equal priority get messages. The consumers stand in a line, as in RabbitMQ. A consumer goes to
/// the end of the line when it subscribes, when it gets a message, and when it becomes free again.
/// </summary>
internal static class RoundRobin
{
    /// <summary>
    /// Updates the place of a subscribed consumer in the line, and its metered prefetch. Called after a delivery to the consumer.
    /// </summary>
    public static void OnServed(EngineState state, Queue queue, Consumer consumer)
    {
        consumer.Prefetch -= consumer.IsMetered ? 1 : 0;
        if (queue.Consumers.Subscribed > 1)
        {
            queue.LastServed = Math.Max(queue.LastServed, consumer.Turn);
            MoveToEnd(state, queue, consumer);
        }
        else if (consumer.IsMetered)
        {
            queue.Consumers.Update(consumer);
            state.Consumers.Update(consumer);
        }
    }

    /// <summary>
    /// Updates the place of a consumer in the line. Called after the consumer has changed, because it may be free again.
    /// </summary>
    public static void Update(EngineState state, Queue queue, Consumer consumer)
    {
        // A classic queue notices that a consumer has reached its prefetch only when the consumer's turn comes. A consumer that
        // becomes free before its turn keeps its place in the line.
        if (consumer.IsFree && (consumer.States & ConsumerStates.Free) == 0 && queue.Consumers.Subscribed > 1
            && !consumer.IsWaiting
            && (queue.Settings.Type == QueueType.Quorum || queue.LastServed > consumer.Turn || queue.Messages.Ready > 0))
        {
            MoveToEnd(state, queue, consumer);
        }
        else
        {
            queue.Consumers.Update(consumer);
        }
    }

    /// <summary>A consumer that has missed its turn while it waited in its prefetch pool goes to the end of the line.</summary>
    public static void OnStoppedWaiting(EngineState state, Queue queue, Consumer consumer)
    {
        if (queue.Consumers.Subscribed > 1 && queue.LastServed > consumer.Turn)
        {
            MoveToEnd(state, queue, consumer);
        }
    }

    private static void MoveToEnd(EngineState state, Queue queue, Consumer consumer)
    {
        queue.Consumers.Update(consumer, ++queue.LastTurn);
        state.Consumers.Update(consumer);
    }
}
