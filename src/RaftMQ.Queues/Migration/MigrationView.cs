namespace RaftMQ.Queues.Migration;

/// <summary>
/// What a queue can give to another cluster (src/RaftMQ.Migration/README.md#between-clusters). Reading changes nothing, and a
/// view is valid until the engine applies the next entry.
/// </summary>
public readonly struct MigrationView
{
    /// <summary>The most messages that <see cref="NextPage"/> skips because of their size.</summary>
    private const int MaxSkipped = 10_000;

    private readonly Queue _queue;
    private readonly EngineState _state;

    private MigrationView(Queue queue, EngineState state) => (_queue, _state) = (queue, state);

    public uint QueueId => _queue.Id;

    /// <returns>Null if the queue does not exist.</returns>
    public static MigrationView? Of(QueueEngine engine, QueueName name) =>
        engine.State.Queues.Find(name) is { } queue ? new MigrationView(queue, engine.State) : null;

    /// <summary>
    /// The ready and leased messages that move next, in the order of their positions. The blocked messages of a group are added
    /// only when the page has all active messages of that group. So while the page is leased, no consumer can receive any of its
    /// messages.
    /// </summary>
    /// <param name="maxBytes">The most bytes of the page. Its first message may be larger.</param>
    /// <param name="maxBodyBytes">A larger message is skipped, and so are the blocked messages behind it.</param>
    /// <param name="isLeasedOnly">Whether to leave out the ready messages.</param>
    public MovablePage NextPage(int maxMessages, long maxBytes, long maxBodyBytes, bool isLeasedOnly = false)
    {
        var lists = new PriorityQueue<IEnumerator<StoredMessage>, ulong>();
        Advance(_queue.Messages.HeldBy(Holder.Migration).GetEnumerator());
        if (!isLeasedOnly)
        {
            Advance(_queue.Messages.HeldBy(Holder.Isolated).GetEnumerator());
            Advance(Ready(_queue).GetEnumerator());
        }

        List<StoredMessage> page = [];
        Dictionary<ulong, int> activeInPage = [];
        int skipped = 0;
        while (page.Count < maxMessages && skipped < MaxSkipped && lists.TryDequeue(out IEnumerator<StoredMessage>? list, out _))
        {
            StoredMessage stored = list.Current;
            if (stored.Message.BodyLength > maxBodyBytes)
            {
                skipped++;
                Advance(stored.Holder == Holder.Blocked ? null : list);
                continue;
            }

            if ((maxBytes -= stored.Message.Length) < 0 && page.Count > 0)
            {
                break;
            }

            page.Add(stored);
            Advance(list);
            Advance(BlockedBehind(_queue, stored, activeInPage)?.GetEnumerator());
        }

        return new MovablePage(_queue.Id, page, skipped);

        void Advance(IEnumerator<StoredMessage>? messages)
        {
            if (messages?.MoveNext() == true)
            {
                lists.Enqueue(messages, messages.Current.Position);
            }
        }
    }

    /// <summary>
    /// The messages of an MQTT session in all states, by sequence number. A message with a priority is left out, because its
    /// place does not follow from that number.
    /// </summary>
    public IEnumerable<StoredMessage> SessionMessages(ulong fromSequence) => From(_queue, Position.Of(0, fromSequence));

    /// <param name="nowMs">The current log time.</param>
    /// <returns>Null if the queue is no MQTT session.</returns>
    public MovableSession? Session(long nowMs)
    {
        if (_queue.Claim is not { } claim)
        {
            return null;
        }

        // An ended consumer may still hold messages. Their return changes which messages count as sent.
        bool isConnected = _queue.Owner != 0 || _queue.Consumers.Count > 0;
        long leftMs = Math.Clamp(_queue.UnusedAtMs - nowMs, 1, EngineLimits.MaxDelayMs);
        leftMs = _queue.Settings.ExpiresUnusedMs == MqttQueues.OpenEndedMs ? MqttQueues.OpenEndedMs : leftMs;
        var exported = new ExportedSession
        {
            User = _queue.OwningUser,
            IsOfStoredUser = claim.IsOfStoredUser,
            ExpiryMs = claim.OutlivesOwner ? Math.Min(leftMs, _queue.Settings.ExpiresUnusedMs) : 0,
            MaxMessages = _queue.Layers.Declaration.Settings.MaxMessages ?? MqttQueues.NoLimit,
            NextSequence = _queue.NextSequence,
            FirstUnsent = Position.SequenceOf(claim.UnsentFrom),
        };
        SessionPhase phase = _queue switch
        {
            _ when isConnected => SessionPhase.Connected,
            _ when SessionMoves.IsImporting(_queue) => SessionPhase.Importing,
            _ => _queue.HadConsumer ? SessionPhase.Offline : SessionPhase.Imported,
        };
        return new MovableSession(new SessionVersion(_queue.Id, _queue.LastTurn), phase, exported, SessionInfo.Of(_queue))
        {
            Messages = _queue.Messages.Count,
            OfflineMs = isConnected ? 0 : Math.Max(0, nowMs - _queue.UsedAtMs),
            HasWill = _state.Queues.Find(claim.Will.QueueId) is { IsDelayQueue: true } wills
                && wills.Messages.TryGet(claim.Will.Position, out StoredMessage will) && will.Holder == Holder.Delayed,
            ImportedFrom = _queue.Offsets.ByName.Keys.FirstOrDefault(),
        };
    }

    private static IEnumerable<StoredMessage> Ready(Queue queue)
    {
        for (ulong from = 0; queue.Messages.TryGetReadyFrom(from, out StoredMessage next); from = next.Position + 1)
        {
            yield return next;
        }
    }

    private static IEnumerable<StoredMessage> From(Queue queue, ulong position)
    {
        for (; queue.Messages.TryGetFrom(position, out StoredMessage next); position = next.Position + 1)
        {
            yield return next;
        }
    }

    /// <summary>
    /// The blocked messages of a group, if a message is the last active one of that group to enter the page; otherwise null. A
    /// group with a free slot could activate a blocked message during the lease.
    /// </summary>
    /// <param name="counts">How many active messages of each group the page has.</param>
    private static IEnumerable<StoredMessage>? BlockedBehind(Queue queue, StoredMessage stored, Dictionary<ulong, int> counts)
    {
        if (queue.Messages.Groups is not { } groups || groups.Find(stored.Position) is not { IsActive: true } member)
        {
            return null;
        }

        int count = ++CollectionsMarshal.GetValueRefOrAddDefault(counts, member.Group, out _);
        int slots = queue.Settings.MaxPerGroup;
        bool hasAllSlots = count == groups.CountActive(member.Group) && slots > 0 && count >= slots;
        return hasAllSlots ? groups.BlockedOf(member.Group).Select(position => From(queue, position).First()) : null;
    }
}

/// <param name="TooLarge">How many messages were skipped because of their size.</param>
public sealed record MovablePage(uint QueueId, IReadOnlyList<StoredMessage> Messages, int TooLarge)
{
    public MessageHandle[] Handles => [.. Messages.Select(stored => new MessageHandle(QueueId, stored.Position))];
}

/// <summary>An MQTT session, as a move between clusters sees it at the source and at the target.</summary>
/// <param name="Scalars">The export without its bookmark and its lists.</param>
public sealed record MovableSession(SessionVersion Version, SessionPhase Phase, ExportedSession Scalars, SessionInfo Lists)
{
    public long Messages { get; init; }

    /// <summary>The time since the last connection has ended, in milliseconds; 0 while a client is connected.</summary>
    public long OfflineMs { get; init; }

    /// <summary>Whether a will waits for the end of its connection, or of its delay.</summary>
    public bool HasWill { get; init; }

    /// <summary>The <see cref="ImportSession.Bookmark"/> that the session has; empty for none.</summary>
    public Utf8Text ImportedFrom { get; init; }

    /// <summary>Makes the lists, which may take long. Any thread may call this method.</summary>
    public ExportedSession Export(Utf8Text bookmark) => Scalars with
    {
        Bookmark = bookmark,
        Filters = Lists.Filters,
        UnreleasedIds = Lists.UnreleasedIds,
        UncompletedIds = Lists.UncompletedIds,
        Scans = [.. Lists.Scans.InOrder.Select(scan => new ExportedScan(scan.Filter, scan.From))],
    };
}

public enum SessionPhase
{
    Connected,

    /// <summary>The client has used the session in this cluster, and may return.</summary>
    Offline,

    /// <summary>The import from another cluster is not complete, so the client cannot resume the session.</summary>
    Importing,

    /// <summary>The session has come from another cluster, and its client has not connected yet.</summary>
    Imported,
}
