namespace RaftMQ.Queues.State;

/// <summary>
/// The recent drops of each virtual host (docs/decisions/0064). The sample is bounded, and a flood replaces only entries of its
/// own virtual host. It is not replicated, and no rule reads it.
/// </summary>
internal sealed class DropSample
{
    /// <summary>An entry has at most about 2 KiB, with the longest names.</summary>
    public const int MaxEntries = 2_048;

    public const int MaxOfHost = 64;

    /// <summary>So ever-changing routing keys do not push out the entries of other queues and exchanges.</summary>
    public const int MaxOfSource = 8;

    /// <summary>The entries of each virtual host that has any, the most recent first.</summary>
    private readonly Dictionary<uint, List<Drop>> _byHost = [];

    /// <summary>The entries whose latest message was dropped by the current log entry.</summary>
    private readonly HashSet<Drop> _changed = new(ReferenceEqualityComparer.Instance);

    private int Capacity => Math.Min(MaxOfHost, MaxEntries / _byHost.Count);

    /// <summary>Copies of the entries of a virtual host, the most recent first.</summary>
    public IEnumerable<Drop> Of(uint virtualHost) => _byHost.GetValueOrDefault(virtualHost, []).Select(drop => drop with { });

    /// <summary>Counts a message that is in a queue, also in the queue's <see cref="QueueActivity"/>.</summary>
    public Drop Add(Queue queue, DropReason reason, Origin? origin, in Message message, long nowMs)
    {
        queue.Activity.Count(reason, nowMs);
        Drop drop = Add(queue.Name, reason, origin?.RoutingKey ?? new(queue.Name.Utf8), nowMs);
        (drop.BodyBytes, drop.OwningUser) = (message.BodyLength, queue.OwningUser);
        return Name(drop, new(message.Entry, message.Offset), message.Length);
    }

    /// <summary>Counts a message that is being published.</summary>
    public Drop Add(QueueName source, DropReason reason, in MessageContent content, ulong entry, long nowMs)
    {
        Drop drop = Add(source, reason, new(content.RoutingKey), nowMs);
        drop.BodyBytes = content.Body.Length;
        return Name(drop, new(entry, (uint)content.Offset), (uint)content.EncodedBytes);
    }

    /// <summary>Counts all messages of a queue that is being deleted.</summary>
    public void AddAll(Queue queue, long nowMs)
    {
        Drop drop = Add(queue.Name, DropReason.QueueDeleted, default, nowMs);
        (drop.Count, drop.OwningUser) = (drop.Count + queue.Messages.Count - 1, queue.OwningUser);
        (drop.Id, drop.BodyBytes, drop.PublishersId) = (null, 0, null);
    }

    public void BeginEntry() => _changed.Clear();

    /// <inheritdoc cref="QueueEngine.IdentifyDrops"/>
    public void Identify(Func<ulong, ReadOnlyMemory<byte>?> payloadOf)
    {
        foreach (Drop drop in _changed)
        {
            if (drop.Id is { } id && payloadOf(id.Entry) is { } payload && id.Offset + drop.Length <= payload.Length)
            {
                MessageContent content = MessageContent.Of(payload.Slice((int)id.Offset, (int)drop.Length));
                MessageProperties.TryRead(content.Properties, out MessageProperties properties);
                drop.PublishersId = properties.MessageId;
            }
        }
    }

    public void Remove(uint virtualHost) => _byHost.Remove(virtualHost);

    private Drop Name(Drop drop, MessageId id, uint length)
    {
        (drop.Id, drop.Length, drop.PublishersId) = (id, length, null);

        // A log entry may drop thousands of messages. Those that are not identified only lack the id of their publisher.
        if (_changed.Count < MaxOfHost)
        {
            _changed.Add(drop);
        }

        return drop;
    }

    /// <summary>Moves the entry for a drop to the front. Allocates only if there is no such entry yet.</summary>
    private Drop Add(QueueName source, DropReason reason, Utf8Text routingKey, long nowMs)
    {
        List<Drop> entries = EntriesOf(source.VirtualHost);
        (Drop? found, int ofSource, int replaced) = (null, 0, entries.Count < Capacity ? -1 : entries.Count - 1);
        for (int i = 0; i < entries.Count && found is null; i++)
        {
            if (entries[i].Source.Equals(source))
            {
                found = entries[i].Reason == reason && entries[i].RoutingKey == routingKey ? entries[i] : null;
                replaced = found is not null || ++ofSource == MaxOfSource ? i : replaced;
            }
        }

        if (replaced >= 0)
        {
            entries.RemoveAt(replaced);
        }

        found ??= new Drop(source, reason, routingKey.Copy()) { FirstMs = nowMs };
        (found.Count, found.LastMs) = (found.Count + 1, nowMs);
        entries.Insert(0, found);
        return found;
    }

    private List<Drop> EntriesOf(uint virtualHost)
    {
        if (!_byHost.TryGetValue(virtualHost, out List<Drop>? entries))
        {
            _byHost.Add(virtualHost, entries = []);
            foreach (List<Drop> other in _byHost.Values.Where(other => other.Count > Capacity))
            {
                other.RemoveRange(Capacity, other.Count - Capacity);
            }
        }

        return entries;
    }
}
