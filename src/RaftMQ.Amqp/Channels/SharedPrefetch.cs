namespace RaftMQ.Amqp.Channels;

/// <summary>
/// Limits the unsettled messages of all consumers of a channel together (<c>basic.qos</c> with <c>global</c>). The engine knows
/// only the prefetch of each consumer, so the messages above the limit wait here, without their payloads. As in RabbitMQ, the
/// messages of no-ack consumers wait, too.
/// </summary>
internal sealed class SharedPrefetch(AmqpChannel channel)
{
    private const int KeptCapacity = 64;

    private readonly Lock _gate = new();

    /// <summary>Messages that have waited, and are in the outbox again.</summary>
    private readonly HashSet<ConsumerMessage> _resumed = [];
    private Queue<ConsumerMessage> _waiting = new();

    /// <summary>The maximum number of unsettled messages; 0 for no limit.</summary>
    public int Limit { get; set; }

    private bool HasSpace => Limit == 0 || channel.Unsettled.OfConsumers + _resumed.Count < Limit;

    /// <summary>
    /// Starts to write a message, if the limit allows it and no earlier message waits. Otherwise the message waits here.
    /// </summary>
    /// <returns>Whether the body must follow.</returns>
    public bool Begin(AmqpConsumer consumer, ConsumerMessage message, FrameWriter frames)
    {
        lock (_gate)
        {
            bool hasBegun = false;
            if (_resumed.Remove(message) || !consumer.SharesPrefetch
                || (_waiting.Count + _resumed.Count == 0 && HasSpace))
            {
                hasBegun = message.WriteHead(frames);
            }
            else if (consumer.IsCancelled)
            {
                message.ReturnUnseen();
            }
            else
            {
                channel.Memory.Add(message.ObjectBytes);
                _waiting.Enqueue(message);
            }

            Resume();
            return hasBegun;
        }
    }

    /// <summary>Sends as many waiting messages as the limit allows now.</summary>
    public void Resume()
    {
        lock (_gate)
        {
            while (HasSpace && _waiting.TryDequeue(out ConsumerMessage? message))
            {
                _resumed.Add(message);
                channel.Memory.Add(-message.ObjectBytes);
                channel.Connection.Outbox.SendAgain(message);
            }

            if (_waiting.Count + _resumed.Count == 0 && Math.Max(_waiting.Capacity, _resumed.Capacity) > KeptCapacity)
            {
                _waiting.TrimExcess();
                _resumed.TrimExcess();
            }
        }
    }

    /// <summary>Returns the waiting messages of a cancelled consumer to their queue.</summary>
    public void OnCancelled(AmqpConsumer consumer)
    {
        lock (_gate)
        {
            foreach (ConsumerMessage message in _waiting.Where(message => message.Recipient == consumer))
            {
                channel.Memory.Add(-message.ObjectBytes);
                message.ReturnUnseen();
            }

            _waiting = new Queue<ConsumerMessage>(_waiting.Where(message => message.Recipient != consumer));
        }
    }
}
