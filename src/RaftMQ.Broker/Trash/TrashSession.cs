namespace RaftMQ.Broker.Trash;

/// <summary>
/// The trash of the session's virtual host (docs/operations/trash.md). An entry is for administrators, and for the user who has
/// removed its messages and may read their queue. For all other users, the entry does not exist.
/// </summary>
public sealed class TrashSession(BrokerSession session)
{
    /// <summary>How many of the newest entries are searched for the entry of a removal that has just ended.</summary>
    private const int RecentEntries = 256;

    private uint VirtualHost => session.VirtualHost.Id;

    /// <summary>What has happened, for example "purge of payments".</summary>
    public static string TextOf(Removal removal)
    {
        string place = removal.Queue.IsOfExchange ? $"the exchange {removal.Queue}" : $"{removal.Queue}";
#pragma warning disable CS8524 // Only named values come here. Without a default, a missing value is a compiler error.
        return removal.Cause switch
        {
            TrashCause.Purged => $"purge of {place}",
            TrashCause.QueueDeleted => $"deletion of {place}",
            TrashCause.QueueExpired => $"expiry of {place}",
            TrashCause.MessageDeleted => $"deletion of a message in {place}",
            TrashCause.SettingsChanged => $"change of the settings of {place}",
            TrashCause.PolicyChanged => $"change of the policy {removal.Policy} for {place}",
            TrashCause.Undeliverable => $"undeliverable messages of {place}",
            TrashCause.QueueEnded => $"end of {place}",
            TrashCause.Refused => $"refused publishes of {place}",
            TrashCause.VirtualHostDeleted when removal.DeletedHost is not null => $"deletion of the virtual host {place}",
            TrashCause.VirtualHostDeleted => $"deletion of {place} with its virtual host",
        };
#pragma warning restore CS8524
    }

    /// <summary>The entries that the client may see, the newest first.</summary>
    /// <param name="search">A text that the name of the queue must contain; may be empty.</param>
    public Task<TrashInfo[]> ListAsync(string search)
    {
        byte[] wanted = Encoding.UTF8.GetBytes(search);
        return session.ListAsync(
            VirtualHost, state => state.TrashOf(VirtualHost), entry => entry.Removal.Queue.VirtualHost,
            filter: entry => IsVisible(entry) && entry.Removal.Queue.Utf8.Span.IndexOf(wanted) >= 0);
    }

    /// <exception cref="ProblemException">The client may see no entry with this id.</exception>
    public async Task<TrashInfo> GetAsync(uint id) =>
        await session.ReadAsync(state => state.FindTrash(id)) is { } entry && IsVisible(entry) ? entry
            : throw new ProblemException(new Problem(Reason.NoSuchTrashEntry, $"{id}"));

    /// <summary>Reads one page of the messages of an entry. Each has the state that it had at its removal.</summary>
    /// <param name="after">The last message of the previous page; null for the first page.</param>
    public async Task<(PeekedMessage[] Messages, bool HasMore)> PeekAsync(uint id, MessageHandle? after, int maxMessages)
    {
        Removal removal = (await GetAsync(id)).Removal;
        if (removal.DeletedHost is not null)
        {
            throw new ProblemException(Problem.Of(
                Reason.RestoreBlocked, $"entry {id} is a whole virtual host", "restore it to see its queues and messages"));
        }

        QueueName source = removal.Queue;
        (StoredMessage Stored, Delivery Delivery, GroupMember? Group)[] ahead = [];
        IReadOnlyList<ReceivedMessage> loaded = await session.ScanMessagesAsync(Find, session.ReservePayloads(), session.Aborted);
        return (
            [.. loaded.Zip(ahead, (message, at) => new PeekedMessage(message, at.Stored, at.Group, null, source.IsOfExchange))],
            ahead.Length > loaded.Count);

        Delivery[] Find(QueueEngine state)
        {
            ahead = [.. state.TrashedMessages(id, after?.Position + 1 ?? 0).Take(maxMessages + 1)];
            (StoredMessage[] page, _) =
                BrowsingSession.FirstOf(ahead.Select(each => each.Stored), maxMessages, BrowsingSession.MaxPeekBytes);
            return [.. ahead.Take(page.Length).Select(each => each.Delivery)];
        }
    }

    /// <inheritdoc cref="Restore"/>
    /// <param name="target">Another queue, which must exist; null for the queue that had the messages.</param>
    /// <param name="renewsExpired">See <see cref="RestoreTrash.RenewsExpired"/>.</param>
    public async Task<RestoreResponse> RestoreAsync(uint id, QueueName? target, bool renewsExpired)
    {
        TrashInfo entry = await GetAsync(id);
        if (entry.State != TrashState.Kept)
        {
            throw new ProblemException(Problem.Of(
                Reason.NoSuchTrashEntry, $"the trash has had no room for entry {id}, the {TextOf(entry.Removal)}",
                "only a backup can have these messages"));
        }

        session.IsRestoring = true;
        try
        {
            return await RestoreAsync(entry, target, renewsExpired);
        }
        finally
        {
            session.IsRestoring = false;
        }
    }

    /// <summary>Erases one entry permanently.</summary>
    public async Task<Erased> EraseAsync(uint id) =>
        (await session.ExecuteAsync(new EraseTrash(id, (await GetAsync(id)).Removal.Queue), $"{id}")).Reply.Erased;

    /// <summary>Erases all entries of the virtual host permanently. Needs the role admin.</summary>
    public async Task<Erased> EraseAllAsync()
    {
        await session.Caller.RequireAsync(UserRole.Admin, session.Aborted);
        return (await session.ExecuteAsync(EraseTrash.AllOf(VirtualHost), "")).Reply.Erased;
    }

    /// <summary>Tells how to undo a purge or a deletion that this session has just made.</summary>
    public async Task<RemovalResponse> DescribeAsync(Removed removed)
    {
        TrashInfo? entry = removed.Cause is not { } cause ? null
            : await FindRecentAsync(VirtualHost, each => each.QueueId == removed.QueueId && each.Cause == cause);
        return new RemovalResponse(removed.Messages)
        {
            Trash = entry is { State: TrashState.Kept } ? entry.Id : null,
            TrashFull = entry?.State == TrashState.Evicted ? true : null,
        };
    }

    /// <summary>The id of the entry that has an exchange which this session has just deleted; null for none.</summary>
    public async Task<uint?> EntryOfExchangeAsync(Utf8Text name)
    {
        var place = QueueName.OfExchange(VirtualHost, name);
        TrashInfo? entry = await FindRecentAsync(VirtualHost, each => each.Queue == place && each.IsOfWholeQueue);
        return entry is { State: TrashState.Kept } ? entry.Id : null;
    }

    /// <summary>The id of the entry that has a deleted virtual host; null for none.</summary>
    public async Task<uint?> EntryOfVirtualHostAsync(uint id)
    {
        TrashInfo? entry = await FindRecentAsync(virtualHost: 0, each => each.DeletedHost == id);
        return entry is { State: TrashState.Kept } ? entry.Id : null;
    }

    private async Task<RestoreResponse> RestoreAsync(TrashInfo entry, QueueName? target, bool renewsExpired)
    {
        if (entry.Removal.DeletedHost is not null)
        {
            return target is null ? await new HostRestore(session, entry, renewsExpired).RunAsync()
                : throw new ProblemException(Problem.Of(
                    Reason.RestoreBlocked, $"entry {entry.Id} is a whole virtual host, and cannot go to a queue",
                    "name no queue"));
        }

        Utf8Text other = target is { } name && name != entry.Removal.Queue ? new(name.Utf8) : default;
        var move = new RestoreTrash(entry.Id, entry.Removal.Queue, other) { RenewsExpired = renewsExpired };
        return await new Restore(session, entry, move).RunAsync();
    }

    /// <summary>
    /// Whether the client may see an entry, in any virtual host. A topic permission may forbid some messages of a delayed
    /// exchange. So a user with topic permissions does not see such an entry at all.
    /// </summary>
    public bool MaySee(TrashInfo entry)
    {
        (QueueName source, Caller caller) = (entry.Removal.Queue, session.Caller);
        return caller.Role == UserRole.Admin
            || (IsOwn(entry) && entry.Removal.DeletedHost is null && !(source.IsOfExchange && caller.HasTopicPermissions)
                && caller.MayRead(source, 0, default));
    }

    /// <summary>The removal has succeeded, so a failed read is no error.</summary>
    private async Task<TrashInfo?> FindRecentAsync(uint virtualHost, Func<Removal, bool> matches)
    {
        ReadResult<TrashInfo?> read = await session.Node.ReadLocalAsync(
            state => state.TrashOf(virtualHost).Take(RecentEntries).FirstOrDefault(each => matches(each.Removal) && IsOwn(each)),
            session.Aborted);
        return read.Value;
    }

    private bool IsOwn(TrashInfo entry) => $"{entry.Removal.User}" == session.Caller.Login.User;

    private bool IsVisible(TrashInfo entry) =>
        entry.Removal.Queue.VirtualHost == VirtualHost && entry.State != TrashState.NotTaken && MaySee(entry);
}
