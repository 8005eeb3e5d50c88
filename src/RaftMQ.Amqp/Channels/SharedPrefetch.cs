using RaftMQ.Amqp.Wire;

namespace RaftMQ.Amqp.Channels;

/// <summary>
/// Limits the unsettled messages of all consumers of a channel together (<c>basic.qos</c> with
/// <c>global</c>). The engine knows only the credit of each consumer. So the messages above the
/// limit wait here, without their contents.
/// </summary>
internal sealed class SharedPrefetch(AmqpChannel channel)
{
    private readonly Lock _gate = new();

    /// <summary>Messages that have waited, and are in the outbox again.</summary>
    private readonly HashSet<ConsumerMessage> _resumed = [];
    private Queue<ConsumerMessage> _waiting = new();

    /// <summary>The most unsettled messages; 0 for no limit.</summary>
    public int Limit { get; set; }

    private bool HasSpace => Limit == 0 || channel.Unsettled.Count + _resumed.Count < Limit;

    /// <summary>Writes a message if the limit and the order allow it. Otherwise it waits.</summary>
    public void Write(ConsumerMessage message, FrameWriter frames)
    {
        lock (_gate)
        {
            if (_resumed.Remove(message) || (_waiting.Count + _resumed.Count == 0 && HasSpace))
            {
                message.WriteFrames(frames);
            }
            else if (message.Consumer.IsCancelled)
            {
                message.ReturnUnseen();
            }
            else
            {
                message.DropContent();
                _waiting.Enqueue(message);
            }

            Resume();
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
                channel.Session.Outbox.Send(message);
            }
        }
    }

    /// <summary>Returns the waiting messages of a cancelled consumer to their queue.</summary>
    public void OnCancelled(AmqpConsumer consumer)
    {
        lock (_gate)
        {
            foreach (ConsumerMessage message in _waiting.Where(message => message.Consumer == consumer))
            {
                message.ReturnUnseen();
            }

            _waiting = new Queue<ConsumerMessage>(_waiting.Where(message => message.Consumer != consumer));
        }
    }
}
