namespace RaftMQ.Broker.Publishing;

/// <summary>
/// Limits the messages in flight of all connections. This is backpressure: the node reads more slowly from a client that sends
/// too fast, and refuses no message. The messages of a throttled client can occupy the window for a long time. So there is a
/// small reserve in addition to the window. A connection with nothing in flight may use the reserve to overtake the waiting
/// connections. Each virtual host gets only a part of the reserve.
/// </summary>
/// <param name="maxCount">The maximum number of messages in the window. The reserve is not counted.</param>
/// <param name="maxBytes">The size of the window, in bytes. A single message may be larger. The reserve is half this
/// size.</param>
public sealed class PublishWindow(int maxCount, long maxBytes)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _waiting = new();
    private readonly Dictionary<RequestClient, Sender> _senders = [];
    private readonly Dictionary<uint, long> _reservedByHost = [];
    private readonly Queue<Sender> _turnedAway = new();
    private int _count;
    private long _bytes;
    private long _reserved;

    /// <summary>Waits until the window has space for a list of messages. Clients are served in turn.</summary>
    public ValueTask EnterAsync(RequestClient client, int count, int bytes)
    {
        lock (_gate)
        {
            if (!_senders.TryGetValue(client, out Sender? sender))
            {
                _senders.Add(client, sender = new Sender(client.VirtualHost));
            }

            if ((_waiting.Count == 0 && TryEnter(sender, count, bytes))
                || (sender.Waiting.Count == 0 && TryOvertake(sender, count, bytes)))
            {
                return ValueTask.CompletedTask;
            }

            var waiter = new Waiter(sender, count, bytes);
            sender.Waiting.Enqueue(_waiting.AddLast(waiter));
            return new ValueTask(waiter.Entered.Task);
        }
    }

    /// <summary>Frees the space of a list whose result has arrived.</summary>
    public void Leave(RequestClient client, int count, int bytes)
    {
        lock (_gate)
        {
            Sender sender = _senders[client];
            sender.InFlight--;
            bool hasOvertaken = sender.Overtaking == (count, bytes);
            if (hasOvertaken)
            {
                sender.Overtaking = null;
                Reserve(sender.VirtualHost, -bytes);
            }
            else
            {
                (_count, _bytes) = (_count - count, _bytes - bytes);
            }

            while (_waiting.First?.Value is { } first && TryEnter(first.Sender, first.Count, first.Bytes))
            {
                WakeFirst(first.Sender);
            }

            // If space in the reserve was freed, offer that space first to the senders that found the reserve full. Any other
            // sender tries the reserve only when one of its own lists of messages is no longer in flight.
            for (int i = hasOvertaken ? _turnedAway.Count : 0; i > 0; i--)
            {
                Sender other = _turnedAway.Dequeue();
                other.IsTurnedAway = false;
                OvertakeWithFirst(other);
            }

            OvertakeWithFirst(sender);
            if (sender is { InFlight: 0, Waiting.Count: 0 })
            {
                _senders.Remove(client);
            }
        }
    }

    private bool TryEnter(Sender sender, int count, int bytes)
    {
        bool fits = _count == 0 || (_count + count <= maxCount && _bytes + bytes <= maxBytes);
        if (fits)
        {
            (_count, _bytes) = (_count + count, _bytes + bytes);
            sender.InFlight++;
        }

        return fits;
    }

    private bool TryOvertake(Sender sender, int count, int bytes)
    {
        long ofHost = _reservedByHost.GetValueOrDefault(sender.VirtualHost);
        bool fits = sender.InFlight == 0
            && _reserved + bytes <= maxBytes / 2
            && (ofHost == 0 || ofHost + bytes <= maxBytes / 8);
        if (fits)
        {
            (sender.InFlight, sender.Overtaking) = (1, (count, bytes));
            Reserve(sender.VirtualHost, bytes);
        }
        else if (sender is { InFlight: 0, IsTurnedAway: false } && bytes <= maxBytes / 2)
        {
            sender.IsTurnedAway = true;
            _turnedAway.Enqueue(sender);
        }

        return fits;
    }

    private void OvertakeWithFirst(Sender sender)
    {
        if (sender.Waiting.TryPeek(out LinkedListNode<Waiter>? own) && TryOvertake(sender, own.Value.Count, own.Value.Bytes))
        {
            WakeFirst(sender);
        }
    }

    private void Reserve(uint virtualHost, int bytes)
    {
        _reserved += bytes;
        _reservedByHost.Remove(virtualHost, out long before);
        if (before + bytes > 0)
        {
            _reservedByHost.Add(virtualHost, before + bytes);
        }
    }

    private void WakeFirst(Sender sender)
    {
        LinkedListNode<Waiter> first = sender.Waiting.Dequeue();
        _waiting.Remove(first);
        first.Value.Entered.SetResult();
    }

    /// <summary>A connection that has lists in the window, or waits for space.</summary>
    private sealed class Sender(uint virtualHost)
    {
        public uint VirtualHost => virtualHost;

        public int InFlight { get; set; }

        /// <summary>
        /// Whether the sender found the reserve full. It then waits for space in either the window or the reserve.
        /// </summary>
        public bool IsTurnedAway { get; set; }

        /// <summary>The size of the sender's list that is in the reserve; null if there is none.</summary>
        public (int Count, int Bytes)? Overtaking { get; set; }

        public Queue<LinkedListNode<Waiter>> Waiting { get; } = new();
    }

    private sealed record Waiter(Sender Sender, int Count, int Bytes)
    {
        public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
