namespace RaftMQ.Queues.Rules;

/// <summary>
/// Puts removed messages into the trash, and keeps the trash within spare memory and disk space
/// (src/RaftMQ.Queues/README.md#trash). A rule that removes messages opens an entry, passes each message to <see cref="Take"/>,
/// and closes the entry.
/// <code>
/// kept --no room--> evicted --+--> gone: after its time, by EraseTrash, or with its virtual host
///   +-------------------------+
/// </code>
/// </summary>
internal sealed class Trashing(EngineState state, RequestScope scope)
{
    /// <summary>
    /// The maximum number of entries in the cluster that still have their queue. It is small enough for one request to erase them
    /// all.
    /// </summary>
    public const int MaxKeptEntries = 10_000;

    /// <summary>
    /// The maximum number of notices: entries that only record a removal, and keep no messages. The virtual hosts that have trash
    /// entries share this number equally. Notices count towards no other limit.
    /// </summary>
    private const int MaxNotices = 2_048;

    private const int MinNoticesOfHost = 16;

    /// <summary>
    /// If only the number of entries is too high, this many oldest entries are compared, and the one with the fewest messages is
    /// evicted.
    /// </summary>
    private const int MaxCompared = 64;

    /// <summary>The search for an entry to evict costs one unit of work for each group of this many virtual hosts.</summary>
    private const int HostsPerUnit = 16;

    /// <summary>How long the notice of a change stays while the trash is off.</summary>
    private const long NoticeMs = 3_600_000;

    /// <summary>
    /// The open entries that belong to a change of settings, for the queues that the current request has served.
    /// </summary>
    private readonly List<TrashEntry> _served = [];

    private TrashTable Trash => state.Trash;

    public static long EndOf(TrashEntry entry, EngineLimits limits) =>
        entry.Removal.AtMs + (limits.TrashMs == 0 ? NoticeMs : limits.TrashMs);

    /// <summary>The log time at which <see cref="Tidy"/> has something to do; 0 for now.</summary>
    public static long NextDueMs(EngineState state) => state.Trash.Oldest is not { } oldest ? long.MaxValue
        : ScarceResource(state) is null ? EndOf(oldest, state.Limits) : 0;

    /// <summary>Finds or opens the entry of a purge. Null if the messages do not go to the trash.</summary>
    /// <param name="below">See <see cref="PurgeQueue.Below"/>. All requests of one purge have the same value.</param>
    /// <param name="opens">Whether the request has messages to remove.</param>
    public TrashEntry? FindPurge(Queue queue, ulong below, bool opens) => Trash.FindOpen(queue.Id, below)
        ?? (!opens || !GoesToTrash(queue) ? null
            : Open(RemovalOf(queue, TrashCause.Purged) with { Below = below }, queue, DiskBytesOf(queue)));

    /// <summary>Opens the entry for one message that an operator deletes. The entry needs no closing.</summary>
    public TrashEntry? OpenSingle(Queue queue, in Message message) => !GoesToTrash(queue) ? null
        : Open(RemovalOf(queue, TrashCause.MessageDeleted), queue, message.Length, isOpen: false);

    /// <summary>
    /// Opens the entry of a queue that is being deleted, with its bindings and its stored offsets. The caller passes the messages
    /// to <see cref="TakeAll"/> or <see cref="Take"/>.
    /// </summary>
    public TrashEntry? OpenDeletion(Queue queue, TrashCause cause, bool isPermanent)
    {
        Close(Trash.FindOpen(queue.Id));

        // The engine itself creates the queues that clients do not declare. So such a queue is worth keeping only if it has
        // messages.
        bool isDeclared = queue.Traits is { IsListed: true, IsAddressable: true };
        if (isPermanent || !GoesToTrash(queue) || (!isDeclared && queue.Messages.Count == 0))
        {
            return null;
        }

        scope.Work += queue.Bindings.Count * Work.Message;
        var bindings = new TrashedBindings(
            [.. queue.Bindings.Where(each => !each.IsDead).OrderBy(each => each.Id).Select(each => each.ToInfo())]);
        TrashEntry entry = Open(RemovalOf(queue, cause), queue, DiskBytesOf(queue), bindings: bindings);
        entry.Queue?.Offsets = queue.Offsets;
        return entry;
    }

    /// <summary>
    /// Changes the overrides or the policies of a queue. If the queue now exceeds a limit, this method opens a trash entry. The
    /// entry collects the messages that the queue drops until it is within its limits again.
    /// </summary>
    /// <param name="policy">The name of the policy that was set or deleted; empty for other overrides.</param>
    public void ChangeSettings(Queue queue, SettingLayers layers, Utf8Text policy = default)
    {
        QueueSettings former = queue.Settings;
        QueueTable.Change(queue, layers, state);
        scope.Change(queue);
        if (state.Features.HasTrash && queue.Owner == 0 && !queue.Host.Info.IsDeleted
            && LimitsOf(former) != LimitsOf(queue.Settings) && IsDropping(queue))
        {
            Close(Trash.FindOpen(queue.Id));
            Removal removal = RemovalOf(queue, policy.IsEmpty ? TrashCause.SettingsChanged : TrashCause.PolicyChanged);
            Open(removal with { Policy = policy }, queue, diskBytes: 0);
        }
    }

    /// <summary>The entry for a message that a queue drops because its settings have changed; otherwise null.</summary>
    public TrashEntry? EntryForDrop(Queue queue, in Message message, DropReason reason) => reason switch
    {
        DropReason.OverLimit or DropReason.TooManyParked => Trash.FindOpen(queue.Id),
        DropReason.Expired when queue.Traits.HasRetention => Trash.FindOpen(queue.Id),
        DropReason.DeadLetterLost when message.Reason == DeathReason.QueueFull => Trash.FindOpen(queue.Id),
        _ => null,
    };

    /// <summary>Opens an entry for <see cref="RoutineDrops"/>. It belongs to no user, whoever has caused the drop.</summary>
    public TrashEntry OpenRoutine(Removal removal, Queue source)
    {
        scope.Work += Work.Definition;
        var entry = new TrashEntry(Trash.NextId++, removal) { IsOpen = true, State = TrashState.Kept };
        entry.Queue = QueueLike(source, source.OwningUser);
        Trash.Add(entry);
        return entry;
    }

    /// <summary>False if an entry of this size would not fit even into an empty trash.</summary>
    public bool MayFit(long diskBytes) => diskBytes < state.Limits.MaxTrashBytes && SpareMemoryBytes(state) > 0;

    /// <summary>Copies a message into an entry. Call this while the queue still has its origin and its group.</summary>
    public void Take(TrashEntry entry, Queue source, in StoredMessage stored)
    {
        source.Activity.OfferedToTrash += entry.State == TrashState.NotTaken ? 0 : 1;
        Origin? origin = source.Messages.OriginOf(stored.Position, stored.Message);
        if (entry.Removal.Cause == TrashCause.Undeliverable && origin is { RetryTarget: not 0 })
        {
            // The queue that was owed this copy has failed it. After a restore, the message needs a new route.
            origin = origin.WithRetryTarget(0);
        }

        Add(entry, stored, origin, source.Messages.Groups?.Find(stored.Position));
    }

    public void Add(TrashEntry entry, in StoredMessage stored, Origin? origin, GroupMember? member)
    {
        if (entry.Queue?.Messages is { } messages)
        {
            scope.Work += Work.Copy;
            Store(messages, stored, origin, member);
        }
        else
        {
            CountLost(entry, 1);
        }

        Trash.MarkChanged(entry);
    }

    /// <summary>Empties a deleted queue in constant time, and closes its entry. No message may have a shared body.</summary>
    /// <param name="entry">Null if the queue does not go to the trash.</param>
    public void TakeAll(TrashEntry? entry, Queue source)
    {
        source.Activity.OfferedToTrash += entry is { State: not TrashState.NotTaken } ? source.Messages.Count : 0;
        if (entry?.Queue is { } queue)
        {
            (queue.Messages, source.Messages) = (source.Messages, queue.Messages);
            queue.Messages.MoveTo(queue.Host);
            source.Messages.MoveTo(source.Host);
        }
        else if (entry is not null)
        {
            CountLost(entry, source.Messages.Count);
        }

        source.Messages.Clear();
        Close(entry);
    }

    /// <summary>
    /// Ends a removal. An entry that has received no messages is deleted, unless it records the deletion of a queue.
    /// </summary>
    public void Close(TrashEntry? entry)
    {
        if (entry is null || Trash.Find(entry.Id) is null)
        {
            return;
        }

        Trash.Close(entry);
        if (!entry.Removal.IsOfWholeQueue && entry is { Lost: 0, Restored: 0, Queue: null or { Messages.Count: 0 } })
        {
            Trash.Remove(entry);
        }
    }

    public void OnServed(Queue queue)
    {
        if (Trash.FindOpen(queue.Id) is { } entry)
        {
            _served.Add(entry);
        }
    }

    /// <summary>Closes the entries of changed settings whose queues are within their limits again.</summary>
    public void EndRequest()
    {
        foreach (TrashEntry entry in _served)
        {
            if (state.Queues.Find(entry.Removal.QueueId) is { } queue && !IsDropping(queue))
            {
                Close(entry);
            }
        }

        _served.Clear();
    }

    public RequestResult Execute(in EraseTrash erase)
    {
        if (erase.Id == 0)
        {
            return new RequestResult { Erased = EraseAll(erase.Source.VirtualHost) };
        }

        if (Trash.Find(erase.Id) is not { } entry || entry.Removal.Queue != erase.Source)
        {
            return new RequestResult { Refusal = Refusal.NoSuchTrash };
        }

        return erase.IfEmpty && entry.Queue?.Messages.Count > 0 ? new RequestResult { Refusal = Refusal.NotEmpty }
            : new RequestResult { Erased = new(1, Remove(entry, EventCause.None)) };
    }

    public Erased EraseAll(uint virtualHost)
    {
        uint[] ids = Trash.Of(virtualHost) is { } host ? [.. host.Kept, .. host.Notices] : [];
        return new Erased(ids.Length, ids.Sum(id => Remove(Trash.Find(id)!, EventCause.None)));
    }

    /// <summary>Evicts entries until the trash is within its limits, and then removes the expired entries.</summary>
    public void Tidy()
    {
        int work = state.Limits.WorkPerAdvance / 2;
        for (; work > 0 && ScarceResource(state) is { } measure; work -= 1 + (Trash.HostCount / HostsPerUnit))
        {
            Evict(NextToEvict(measure));
        }

        work = state.Limits.WorkPerAdvance / 2;
        for (; work > 0 && Trash.Oldest is { } oldest && EndOf(oldest, state.Limits) <= state.NowMs; work--)
        {
            Remove(oldest, EventCause.Expired);
        }
    }

    private static void Store(QueueMessages messages, in StoredMessage stored, Origin? origin, GroupMember? member)
    {
        (ulong position, Message message) = (stored.Position, stored.Message);
        messages.CountNew(message);
        if (member is not null)
        {
            messages.AddGroup(position, member.Value);
        }

        if (origin is not null)
        {
            messages.AddOrigin(position, origin);
        }

        if (stored.Holder == 0)
        {
            messages.AddReady(position, message);
        }
        else
        {
            messages.AddHeld(position, message, stored.Holder, stored.UntilMs);
        }
    }

    /// <summary>
    /// Selects the resource of which the trash uses too much: memory, disk space or entries. Null if the trash is within its
    /// limits.
    /// </summary>
    private static Func<TrashUse, long>? ScarceResource(EngineState state) => state.Trash.Use switch
    {
        { Entries: 0 } => null,
        var use when use.MemoryBytes > SpareMemoryBytes(state) => static each => each.MemoryBytes,
        var use when use.DiskBytes > state.Limits.MaxTrashBytes => static each => each.DiskBytes,
        var use when use.Entries > MaxKeptEntries || state.Limits.TrashMs == 0 => static each => each.Entries,
        _ => null,
    };

    /// <summary>The last quarter of the memory stays free, so that publishers never wait for an eviction.</summary>
    private static long SpareMemoryBytes(EngineState state) =>
        (Math.Min(state.Limits.MaxMemoryBytes, state.Limits.MemoryCeilingBytes) / 4 * 3) - state.MemoryBytes;

    /// <summary>What the messages of a queue add to <see cref="TrashUse.DiskBytes"/> at least.</summary>
    private static long DiskBytesOf(Queue queue) => queue.Messages.Bytes
        + (2 * (((queue.Messages.Count - queue.Messages.Packed) * SnapshotSize.Message) + queue.Messages.PackedSnapshotBytes));

    private static (long?, long?, long?, long?, QueueOverflow, bool) LimitsOf(QueueSettings settings) => (
        settings.MaxMessages, settings.MaxBytes, settings.MaxParked, settings.IsStream ? settings.TimeToLiveMs : null,
        settings.Overflow, settings.LimitsApplyToParked);

    private bool IsDropping(Queue queue) => queue.IsOverfull || queue.HasTooManyParked
        || (queue.Traits.HasRetention && queue.Messages.TryGetHead(out StoredMessage head)
            && state.NowMs > head.Message.DeadlineMs(queue.StoredTimeToLiveMs));

    private bool GoesToTrash(Queue queue) => state.Features.HasTrash && state.Limits.TrashMs > 0 && !queue.Host.Info.IsDeleted
        && queue is { Traits.UsesTrash: true, Owner: 0, Settings.AutoDelete: false, Layers.Declaration.Durable: true }
        && !MqttQueues.HasWills(queue.Name);

    private Removal RemovalOf(Queue queue, TrashCause cause) => new(cause, queue.Name, queue.Id, state.NowMs)
    {
        User = state.Events.Sender.User.Copy(),
        Address = state.Events.Sender.Address.Copy(),
    };

    /// <param name="diskBytes">The expected size of the messages. An entry that can never fit is marked as evicted at once, so
    /// that it does not push out older entries first.</param>
    private TrashEntry Open(Removal removal, Queue source, long diskBytes, bool isOpen = true, TrashedBindings? bindings = null)
    {
        scope.Work += Work.Definition;
        var entry = new TrashEntry(Trash.NextId++, removal) { IsOpen = isOpen, State = TrashState.NotTaken };
        if (GoesToTrash(source) && !MayFit(diskBytes))
        {
            entry.State = TrashState.Evicted;
            scope.Results.EvictedTrash.Add(entry.Id);
        }
        else if (GoesToTrash(source))
        {
            entry.State = TrashState.Kept;
            entry.Bindings = bindings ?? TrashedBindings.None;
            entry.Queue = QueueLike(source, owningUser: 0);
        }

        Trash.Add(entry);
        LimitNotices(source.Host.Id, entry);
        return entry;
    }

    private Queue QueueLike(Queue source, ulong owningUser)
    {
        var layers = new SettingLayers(source.Layers.Declaration) { Overrides = source.Layers.Overrides };
        return new Queue(state.Memory, Trash.LedgerOf(source.Host.Id), source.Id, source.Name, owner: 0, layers)
        {
            Role = QueueRole.Trash,
            NextSequence = source.NextSequence,
            OwningUser = owningUser,
        };
    }

    /// <summary>
    /// Routine drops go first. Among the same kind, the virtual host that uses most of the scarce resource loses its oldest
    /// entry. So one virtual host cannot take the share of another.
    /// </summary>
    private TrashEntry NextToEvict(Func<TrashUse, long> measure)
    {
        scope.Work += Trash.HostCount * Work.Comparison;
        HostTrash largest = Trash.Hosts.Where(host => host.Kept.Count > 0).MaxBy(host => measure(host.Use))!;

        // Programs that delete empty queues all day must not push out an entry with messages.
        int compared = Trash.Use.Entries > MaxKeptEntries ? MaxCompared : 1;
        scope.Work += compared * Work.Comparison;
        TrashEntry oldest = largest.Kept.Take(compared).Select(id => Trash.Find(id)!).MinBy(each => each.Queue!.Messages.Count)!;
        HostTrash? withRoutine = Trash.Hosts.Where(host => host.Routine.Count > 0).MaxBy(host => measure(host.Use));
        return withRoutine is null || (compared > 1 && oldest.Queue!.Messages.Count == 0)
            ? oldest : Trash.Find(withRoutine.Routine.Min)!;
    }

    private void Evict(TrashEntry entry)
    {
        scope.Work += Work.Definition;
        scope.Results.EvictedTrash.Add(entry.Id);
        bool isOff = state.Limits.TrashMs == 0;
        long messages = entry.Queue!.Messages.Count;
        state.Events.OnDiscarded(entry, messages, isOff ? EventCause.Expired : EventCause.NoRoom);
        Trash.Counters = Trash.Counters with { Evicted = Trash.Counters.Evicted + (isOff ? 0 : messages) };
        if (entry.Removal.IsRoutine)
        {
            Trash.Remove(entry);
            return;
        }

        Trash.Evict(entry, isOff ? TrashState.NotTaken : TrashState.Evicted);
        LimitNotices(entry.Removal.Queue.VirtualHost, entry);
    }

    private void CountLost(TrashEntry entry, long messages)
    {
        entry.Lost += messages;
        long evicted = entry.State == TrashState.Evicted ? messages : 0;
        Trash.Counters = Trash.Counters with { Evicted = Trash.Counters.Evicted + evicted };
    }

    /// <summary>Forgets the oldest notice, other than the one that has just been added.</summary>
    private void LimitNotices(uint virtualHost, TrashEntry added)
    {
        if (Trash.Of(virtualHost)!.Notices is var notices
            && notices.Count > Math.Max(MinNoticesOfHost, MaxNotices / Trash.HostCount))
        {
            Trash.Remove(Trash.Find(notices.First(id => id != added.Id))!);
        }
    }

    /// <returns>The number of messages that the entry had.</returns>
    private long Remove(TrashEntry entry, EventCause cause)
    {
        scope.Work += Work.Definition;
        long messages = entry.Queue?.Messages.Count ?? 0;
        state.Events.OnDiscarded(entry, messages, cause);
        Trash.Remove(entry);
        return messages;
    }
}
