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

    private int Capacity => Math.Clamp(MaxEntries / _byHost.Count, 1, MaxOfHost);

    /// <summary>Copies of the entries of a virtual host, the most recent first.</summary>
    public IEnumerable<Drop> Of(uint virtualHost) => _byHost.GetValueOrDefault(virtualHost, []).Select(drop => drop with { });

    /// <summary>Counts a message that is in a queue, also in the queue's <see cref="QueueActivity"/>.</summary>
    public Drop Add(Queue queue, DropReason reason, Origin? origin, in Message message, long nowMs)
    {
        queue.Activity.Count(reason, nowMs);
        Drop drop = Add(queue.Name, reason, origin?.RoutingKey ?? new(queue.Name.Utf8), nowMs);
        (drop.BodyBytes, drop.OwningUser, drop.IsRoutine) = (message.BodyLength, queue.OwningUser, queue.IsTemporary);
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
    public void AddAll(Queue queue, DropReason reason, long nowMs)
    {
        Drop drop = Add(queue.Name, reason, default, nowMs);
        (drop.Count, drop.OwningUser) = (drop.Count + queue.Messages.Count - 1, queue.OwningUser);
        (drop.Id, drop.BodyBytes, drop.PublishersId, drop.IsRoutine) = (null, 0, null, queue.IsTemporary);
    }

    public void BeginEntry() => _changed.Clear();

    /// <inheritdoc cref="QueueEngine.IdentifyDrops"/>
    public void Identify(Func<ulong, ReadOnlyMemory<byte>?> payloadOf)
    {
        // Many queues may have dropped the same message. Its properties are read only once, because they may be large.
        Dictionary<MessageId, MessageProperties>? known = null;
        foreach (Drop drop in _changed)
        {
            if (drop.Id is { } id && payloadOf(id.Entry) is { } payload && id.Offset + drop.Length <= payload.Length)
            {
                if (!(known ??= []).TryGetValue(id, out var properties))
                {
                    MessageContent content = MessageContent.Of(payload.Slice((int)id.Offset, (int)drop.Length));
                    MessageProperties.TryRead(content.Properties, out properties);
                    known.Add(id, properties);
                }

                drop.PublishersId = properties.MessageId;
                ReadOnlyMemory<byte> headers = properties.Headers?.Encoded ?? default;
                drop.HasLargeHeaders = headers.Length > Drop.MaxHeaderBytes;
                drop.Headers = drop.WantsHeaders && !drop.HasLargeHeaders ? new FieldTable(headers.ToArray()) : null;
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
        int sourceHash = source.GetHashCode();
        int place = 0;
        while (place < entries.Count && !(entries[place].IsOf(source, sourceHash)
            && entries[place].Reason == reason && entries[place].RoutingKey == routingKey))
        {
            place++;
        }

        Drop drop;
        if (place < entries.Count)
        {
            drop = entries[place];
            entries.RemoveAt(place);
        }
        else
        {
            drop = new Drop(source, reason, routingKey.Copy()) { FirstMs = nowMs, SourceHash = sourceHash };
            MakeRoom(entries, drop);
        }

        (drop.Count, drop.LastMs) = (drop.Count + 1, nowMs);
        entries.Insert(0, drop);
        return drop;
    }

    /// <summary>
    /// If the source of a new entry has <see cref="MaxOfSource"/> entries, removes its oldest. In a full list, routine drops give
    /// way first.
    /// </summary>
    private void MakeRoom(List<Drop> entries, Drop added)
    {
        int ofSource = 0;
        int oldest = entries.FindIndex(drop => drop.IsOf(added.Source, added.SourceHash) && ++ofSource == MaxOfSource);
        if (oldest >= 0)
        {
            entries.RemoveAt(oldest);
        }
        else if (entries.Count >= Capacity)
        {
            entries.RemoveAt(entries.FindLastIndex(drop => drop.IsRoutine) is >= 0 and var routine ? routine : entries.Count - 1);
        }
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
