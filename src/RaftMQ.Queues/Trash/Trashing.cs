namespace RaftMQ.Queues.Trash;

/// <summary>
/// Puts removed messages into the trash, and removes them from it (src/RaftMQ.Queues/README.md#trash). A rule that removes
/// messages opens an entry, passes each message to <see cref="Take"/>, and closes the entry.
/// <code>
/// kept --no room--> evicted --+--> gone: after its time, or erased
///   +-------------------------+
/// </code>
/// </summary>
internal sealed class Trashing(EngineState state, RequestScope scope)
{
    /// <summary>
    /// The maximum number of notices: entries that only record a removal, and keep no messages. The virtual hosts that have trash
    /// entries share this number equally. Notices count towards no other limit.
    /// </summary>
    private const int MaxNotices = 2_048;

    private const int MinNoticesOfHost = 16;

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
        : TrashRoom.ShortageOf(state) is null ? EndOf(oldest, state.Limits) : 0;

    /// <summary>Finds or opens the entry of a purge. Null if the messages do not go to the trash.</summary>
    /// <param name="below">See <see cref="PurgeQueue.Below"/>. All requests of one purge have the same value.</param>
    /// <param name="opens">Whether the request has messages to remove.</param>
    public TrashEntry? FindPurge(Queue queue, ulong below, bool opens) => Trash.FindOpen(queue.Id, below)
        ?? (!opens || !GoesToTrash(queue) ? null
            : Open(RemovalOf(queue, TrashCause.Purged) with { Below = below }, queue, queue.Messages.DiskBytes));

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

        // Programs make and drop transient queues all day. An expiry is what they have asked for.
        bool isRoutine = !queue.Layers.Declaration.Durable && (queue.Messages.Count == 0 || cause == TrashCause.QueueExpired);
        if (isRoutine && !queue.Host.Info.IsDeleted)
        {
            return null;
        }

        if (queue.Host.Info.IsDeleted)
        {
            // The entry of the virtual host has the declaration, so thousands of empty queues need no entries.
            cause = TrashCause.VirtualHostDeleted;
            if (isDeclared)
            {
                var declare = new DeclareQueue(queue.Name, queue.Layers.Declaration) { Overrides = queue.Layers.Overrides };
                AddDefinition(Trash.OfDeletedHost(queue.Host.Id), declare);
                AddDefinition(queue.IsPaused ? Trash.OfDeletedHost(queue.Host.Id) : null, new PauseQueue(queue.Name, true));
            }

            if (queue is { Messages.Count: 0, IsStream: false })
            {
                return null;
            }
        }

        scope.Work += queue.Bindings.Count * Work.Message;
        var bindings = new TrashedBindings(
            [.. queue.Bindings.Where(each => !each.IsDead).OrderBy(each => each.Id).Select(each => each.ToInfo())]);
        TrashEntry entry = Open(RemovalOf(queue, cause), queue, queue.Messages.DiskBytes, bindings: bindings);
        entry.Queue?.Offsets = queue.Offsets;
        entry.Queue?.IsPaused = queue.IsPaused && state.Features.TrashesDefinitions;
        return entry;
    }

    /// <summary>Opens an entry that has definitions instead of messages. Null if the trash is off.</summary>
    /// <param name="below">See <see cref="Removal.Below"/>.</param>
    public TrashEntry? OpenForDefinitions(TrashCause cause, QueueName name, ulong below = 0)
    {
        if (!state.Features.TrashesDefinitions || !Takes(state.VirtualHosts.FindOrDeleted(name.VirtualHost)))
        {
            return null;
        }

        // Each kept entry has a queue. This one stays empty.
        var empty = new Queue(state.Memory, state.VirtualHosts.Default, id: 0, name, owner: 0, Exchange.DelayQueueLayers);
        return Open(RemovalOf(empty, cause) with { Below = below }, empty, diskBytes: 0);
    }

    /// <param name="entry">Nothing happens unless it is kept.</param>
    public void AddDefinition(TrashEntry? entry, IOperation definition)
    {
        if (entry is { Queue: not null })
        {
            byte[] request = Request.Encode(definition);
            scope.Work += Work.Copy + (request.Length / Work.BytesPerStep);
            Trash.AddDefinition(entry, request);
        }
    }

    /// <summary>Whether the trash takes anything of a virtual host. For a deleted one, it must keep the definitions.</summary>
    public bool Takes(VirtualHostState host) => state.Features.HasTrash && state.Limits.TrashMs > 0
        && (!host.Info.IsDeleted || Trash.OfDeletedHost(host.Id) is not null);

    public bool GoesToTrash(Queue queue) => Takes(queue.Host) && !MqttQueues.HasWills(queue.Name)
        && queue is { Traits.UsesTrash: true, Owner: 0, Settings.AutoDelete: false }
        && (queue.Layers.Declaration.Durable || state.Features.TrashesTransientQueues);

    /// <summary>
    /// Changes the overrides or the policies of a queue. If the queue now exceeds a limit, this method opens a trash entry. The
    /// entry collects the messages that the queue drops until it is within its limits again.
    /// </summary>
    /// <param name="policy">The name of the policy that was set or deleted; empty for other overrides.</param>
    /// <param name="settings">The result of the layers, if it is known already.</param>
    public void ChangeSettings(Queue queue, SettingLayers layers, Utf8Text policy = default, QueueSettings? settings = null)
    {
        QueueSettings former = queue.Settings;
        QueueTable.Change(queue, layers, state, settings);
        scope.Change(queue);
        if (state.Features.HasTrash && queue.Owner == 0 && !queue.Host.Info.IsDeleted
            && LimitsOf(former) != LimitsOf(queue.Settings) && IsDropping(queue))
        {
            Close(Trash.FindOpen(queue.Id));
            Removal removal = RemovalOf(queue, policy.IsEmpty ? TrashCause.SettingsChanged : TrashCause.PolicyChanged);
            Open(removal with { Policy = policy }, queue, diskBytes: 0, isTaken: GoesToTrash(queue));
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
        TrashEntry entry = NewEntry(removal, isOpen: true, TrashState.Kept);
        entry.Queue = QueueLike(source, source.OwningUser, source.Name);
        Trash.Add(entry);
        return entry;
    }

    /// <summary>Copies a message into an entry. Call this while the queue still has its origin and its group.</summary>
    public void Take(TrashEntry entry, Queue source, in StoredMessage stored)
    {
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
            entry.RequireLoaded();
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
        if (entry?.Queue is { } queue)
        {
            SwapMessages(queue, source);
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
        TrashEntry[] entries = EntriesOf(virtualHost);
        return new Erased(entries.Length, entries.Sum(entry => Remove(entry, EventCause.None)));
    }

    /// <summary>Erases what the trash has of the queues with this name, because a purge or a deletion is permanent.</summary>
    /// <param name="purged">
    /// The id of a purged queue. A purge needs only the read permission, so it spares what others have removed from earlier
    /// queues.
    /// </param>
    public void EraseEarlier(QueueName name, uint? purged = null)
    {
        TrashEntry[] entries = state.Features.ErasesEarlierEntries ? EntriesOf(name.VirtualHost) : [];
        scope.Work += entries.Length * Work.Comparison;
        foreach (TrashEntry entry in entries.Where(each => each.Removal.Queue == name && each.Removal.DeletedHost is null))
        {
            if (purged is null || entry.Removal.QueueId == purged || entry.Removal.User == state.Events.Sender.User)
            {
                Remove(entry, EventCause.None);
            }
        }
    }

    /// <summary>Gives the entries of a deleted virtual host to its successor, in whose queues they can be restored.</summary>
    public void MoveEntries(uint deletedHost, uint successor)
    {
        foreach (TrashEntry entry in EntriesOf(deletedHost))
        {
            scope.Work += Work.Definition + (entry.Bindings.All.Count * Work.Message);
            QueueName name = entry.Removal.Queue with { VirtualHost = successor };
            TrashEntry moved = (entry.Record with { Removal = entry.Removal with { Queue = name } }).Restore();
            if (entry.Queue is { } former)
            {
                moved.Queue = QueueLike(former, former.OwningUser, name);
                moved.Queue.Offsets = former.Offsets;
                moved.Queue.IsPaused = former.IsPaused;
                moved.Bindings =
                    new TrashedBindings([.. entry.Bindings.All.Select(each => each with { VirtualHost = successor })]);
                moved.Definitions = entry.Definitions;
                moved.IsUnloaded = entry.IsUnloaded;
                SwapMessages(moved.Queue, former);
            }

            Trash.Remove(entry);
            Trash.Add(moved);
        }
    }

    /// <summary>Evicts entries until the trash is within its limits, and then removes the expired entries.</summary>
    public void Tidy()
    {
        int work = state.Limits.WorkPerAdvance / 2;
        for (; work > 0 && TrashRoom.ShortageOf(state) is { } shortage; work -= 1 + (Trash.HostCount / HostsPerUnit))
        {
            Evict(TrashRoom.NextToEvict(state, scope, shortage));
        }

        work = state.Limits.WorkPerAdvance / 2;
        for (; work > 0 && Trash.Oldest is { } oldest && EndOf(oldest, state.Limits) <= state.NowMs; work--)
        {
            Remove(oldest, EventCause.Expired);
        }
    }

    private static void SwapMessages(Queue one, Queue other)
    {
        (one.Messages, other.Messages) = (other.Messages, one.Messages);
        one.Messages.MoveTo(one.Host);
        other.Messages.MoveTo(other.Host);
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

    private static (long?, long?, long?, long?, QueueOverflow, bool) LimitsOf(QueueSettings settings) => (
        settings.MaxMessages, settings.MaxBytes, settings.MaxParked, settings.IsStream ? settings.TimeToLiveMs : null,
        settings.Overflow, settings.LimitsApplyToParked);

    private bool IsDropping(Queue queue) => queue.IsOverfull || queue.HasTooManyParked
        || (queue.Traits.HasRetention && queue.Messages.TryGetHead(out StoredMessage head)
            && state.NowMs > head.Message.DeadlineMs(queue.StoredTimeToLiveMs));

    private TrashEntry[] EntriesOf(uint virtualHost) =>
        Trash.Of(virtualHost) is { } host ? [.. host.Kept.Concat(host.Notices).Select(id => Trash.Find(id)!)] : [];

    private Removal RemovalOf(Queue queue, TrashCause cause) => new(cause, queue.Name, queue.Id, state.NowMs)
    {
        User = state.Events.Sender.User.Copy(),
        Address = state.Events.Sender.Address.Copy(),
    };

    /// <param name="diskBytes">The expected size of the messages. An entry that can never fit is marked as evicted at once, so
    /// that it does not push out older entries first.</param>
    private TrashEntry Open(
        Removal removal, Queue source, long diskBytes, bool isOpen = true, TrashedBindings? bindings = null, bool isTaken = true)
    {
        scope.Work += Work.Definition;
        TrashEntry entry = NewEntry(removal, isOpen, TrashState.NotTaken);
        if (isTaken && !TrashRoom.MayFit(state, diskBytes))
        {
            entry.State = TrashState.Evicted;
            scope.Results.EvictedTrash.Add(entry.Id);
        }
        else if (isTaken)
        {
            entry.State = TrashState.Kept;
            entry.Bindings = bindings ?? TrashedBindings.None;
            entry.Queue = QueueLike(source, owningUser: 0, removal.Queue);
        }

        Trash.Add(entry);
        LimitNotices(removal.Queue.VirtualHost, entry);
        return entry;
    }

    private TrashEntry NewEntry(Removal removal, bool isOpen, TrashState first) =>
        new(Trash.NextId++, removal) { IsOpen = isOpen, State = first, IsPackable = state.Features.PacksMessages };

    private Queue QueueLike(Queue source, ulong owningUser, QueueName name)
    {
        var layers = new SettingLayers(source.Layers.Declaration) { Overrides = source.Layers.Overrides };
        return new Queue(state.Memory, Trash.LedgerOf(name.VirtualHost), source.Id, name, owner: 0, layers)
        {
            Role = QueueRole.Trash,
            NextSequence = source.NextSequence,
            OwningUser = owningUser,
        };
    }

    private void Evict(TrashEntry entry)
    {
        scope.Work += Work.Definition;
        scope.Results.EvictedTrash.Add(entry.Id);
        bool isOff = state.Limits.TrashMs == 0;
        EventCause cause = isOff ? EventCause.Expired : EventCause.NoRoom;
        long messages = entry.Queue!.Messages.Count;
        state.Events.OnDiscarded(entry, messages, cause);
        long behind = RemoveBehind(entry, cause);
        entry.Lost += behind;
        Trash.Counters = Trash.Counters with { Evicted = Trash.Counters.Evicted + (isOff ? 0 : messages + behind) };
        if (entry.Removal.IsRoutine)
        {
            Trash.Remove(entry);
            return;
        }

        Trash.Evict(entry, isOff ? TrashState.NotTaken : TrashState.Evicted, state.Features);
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
        return messages + RemoveBehind(entry, cause);
    }

    /// <summary>Removes the entries of a deleted virtual host, which nobody could reach without the entry of that host.</summary>
    /// <returns>The number of their messages.</returns>
    private long RemoveBehind(TrashEntry entry, EventCause cause) =>
        entry.Removal.DeletedHost is { } host ? EntriesOf(host).Sum(each => Remove(each, cause)) : 0;
}
