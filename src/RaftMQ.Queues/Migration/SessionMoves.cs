namespace RaftMQ.Queues.Migration;

/// <summary>
/// Moves MQTT sessions between clusters (src/RaftMQ.Migration/README.md#between-clusters). A client may connect to either cluster
/// at any time. So no client can resume a session before its import is complete, and a session leaves its source only if no
/// client has claimed it since its export.
/// </summary>
internal sealed class SessionMoves(
    EngineState state, RequestScope scope, Claims claims, Filters filters, RetainedCopies retained, Imports imports,
    QueueRemoval removal, Wills wills)
{
    /// <summary>
    /// Whether the import of a session is incomplete. Such a session has no owner, although it is marked to end with its owner;
    /// no other session has this combination. A client that connects replaces such a session with an empty one.
    /// </summary>
    public static bool IsImporting(Queue queue) => queue is { Owner: 0, Claim.OutlivesOwner: false };

    public RequestResult Execute(in ImportSession import)
    {
        scope.Work += 4 * Work.Definition;
        Queue? queue = state.Queues.Find(import.Queue);
        if (Check(import, queue) is not Refusal.None and var refusal)
        {
            return new RequestResult { Refusal = refusal };
        }

#pragma warning disable CS8524 // Only named steps come here. Without a default, a missing step is a compiler error.
        return import.Step switch
        {
            SessionStep.Begin => Begin(import, queue),
            SessionStep.Add when import.Session.Filters.Count > 0 => AddFilters(queue!, import.Session),
            SessionStep.Add when import.Session.Scans.Count > 0 => AddScans(queue!, import.Session),
            SessionStep.Add => AddIds(queue!, import.Session),
            SessionStep.Complete => Complete(queue!, import),
            SessionStep.Merge => SetBookmark(queue!, import.Bookmark, queue!.Offsets.Find(import.Bookmark) ?? 0),
            SessionStep.Cancel => Cancel(queue!, import.Bookmark),
            SessionStep.Forget => Forget(queue!, import.Bookmark),
        };
#pragma warning restore CS8524
    }

    public RequestResult Execute(in RemoveSession remove)
    {
        if (state.Queues.Find(remove.Queue) is not { Role: QueueRole.Session } session || session.Id != remove.Version.QueueId)
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        if (session.Owner != 0 || session.LastTurn != remove.Version.Claims)
        {
            return new RequestResult { Refusal = Refusal.InUse };
        }

        int count = imports.Remove(session, remove.Handles);
        if (remove.Deletes && session.Messages.Count == 0 && !KeepsSharedMessages(session))
        {
            // The session continues in the other cluster, so its removal here is no reason to publish the will.
            wills.WithdrawUnlessDue(session.Claim!.Will);
            removal.Remove(session);
        }
        else
        {
            scope.Change(session);
        }

        return new RequestResult { ExportedRemoved = new(session.Id, count) };
    }

    private static RequestResult Done => new() { SessionImported = default };

    private Refusal Check(in ImportSession import, Queue? queue)
    {
        if (!import.Queue.IsValid || !state.VirtualHosts.Exists(import.Queue.VirtualHost))
        {
            return import.Queue.IsValid ? Refusal.NoSuchVirtualHost : Refusal.InvalidName;
        }

        if (queue is null && import.Step != SessionStep.Begin)
        {
            return Refusal.NoSuchQueue;
        }

        bool isAllowed = import.Step switch
        {
            _ when queue is null => import.Queue != MqttQueues.RetainedOf(import.Queue.VirtualHost),
            _ when queue.Role != QueueRole.Session => false,
            SessionStep.Begin => IsImporting(queue),
            SessionStep.Add or SessionStep.Complete => IsImporting(queue) && queue.Offsets.Find(import.Bookmark) is not null,
            SessionStep.Merge => !IsImporting(queue) && queue.OwningUser == import.Session.User,
            SessionStep.Forget => !IsImporting(queue),
            _ => true,
        };
        return isAllowed ? Refusal.None : Refusal.Locked;
    }

    /// <param name="former">What an earlier attempt has left; null for nothing.</param>
    private RequestResult Begin(in ImportSession import, Queue? former)
    {
        if (former?.Offsets.Find(import.Bookmark) is not null)
        {
            return Done;
        }

        ExportedSession exported = import.Session;
        var claim = new ClaimQueue(import.Queue, Session: 0, Consumer: 0, Prefetch: 0)
        {
            User = exported.User,
            ExpiryMs = exported.ExpiryMs,
            MaxMessages = exported.MaxMessages,
        };
        SettingLayers layers = claims.LayersOfImported(claim);
        VirtualHostState host = state.VirtualHosts.Find(import.Queue.VirtualHost)!;
        int added = former is null ? 1 : 0;
        long bytes = QueueTable.MemoryBytesOf(import.Queue, layers, QueueRole.Session) + StoredOffsets.BytesOf(import.Bookmark);
        RequestResult refused = state.CheckDefinition(host, Resource.Queues, added, bytes);
        refused = refused.IsRefused ? refused : state.Check(host, Resource.Offsets, added);
        if (refused.IsRefused)
        {
            return refused;
        }

        if (former is not null)
        {
            removal.Remove(former);
        }

        Queue session = claims.Create(claim, layers);
        session.Claim = session.Claim! with
        {
            UnsentFrom = exported.FirstUnsent == 0 ? 0 : Position.Of(0, exported.FirstUnsent),

            // The session of a user who is missing here must read nothing, like that of a deleted user.
            IsOfStoredUser = exported.IsOfStoredUser || state.Accounts.HasUser(exported.User),
        };
        session.UsedAtMs = state.NowMs;
        session.Offsets = StoredOffsets.None.With(session.Id, import.Bookmark, 0);
        scope.Change(session);
        return Done;
    }

    /// <summary>
    /// Stops at the first filter that is refused. Also stops after a shared subscription, because its queue is matched against
    /// all policies.
    /// </summary>
    private RequestResult AddFilters(Queue session, ExportedSession exported)
    {
        int count = 0;
        while (count < exported.Filters.Count && (count == 0 || !exported.Filters[count - 1].IsShared))
        {
            scope.Work += 2 * Work.Definition;
            if (filters.Import(session, exported.Filters[count]) is { IsRefused: true } refused)
            {
                return count == 0 ? refused : new RequestResult { SessionImported = new(count) };
            }

            SkipSequences(session, exported);
            count++;
        }

        return new RequestResult { SessionImported = new(count) };
    }

    /// <summary>Ignores a scan that the session has already, or for which it has no subscription.</summary>
    private RequestResult AddScans(Queue session, ExportedSession exported)
    {
        scope.Work += exported.Scans.Count * Work.Visit;
        ExportedScan[] scans =
        [
            .. exported.Scans.DistinctBy(scan => scan.Filter).Where(scan => session.Scans.Find(scan.Filter) is null
                && session.Filters.GetValueOrDefault(scan.Filter) is { Filter.IsShared: false }),
        ];
        long bytes = scans.Sum(scan => RetainedScan.MemoryBytesOf(scan.Filter));
        if (state.CheckMemory(session.Host, bytes, Growth.Publish) is { IsRefused: true } refused)
        {
            return refused;
        }

        foreach (ExportedScan scan in scans)
        {
            retained.Import(session, scan);
        }

        scope.Change(session);
        return Done;
    }

    private RequestResult AddIds(Queue session, ExportedSession exported)
    {
        int[] ids =
            [.. exported.UnreleasedIds.Select(OpenPacketIds.Incoming), .. exported.UncompletedIds.Select(OpenPacketIds.Outgoing)];
        scope.Work += ids.Length * Work.Message;
        if (state.CheckMemory(session.Host, (long)ids.Length * Footprint.PacketId, Growth.Publish) is { IsRefused: true } refused)
        {
            return refused;
        }

        foreach (int id in ids)
        {
            session.PacketIds = session.PacketIds.With(session.Id, id, isOpen: true);
        }

        scope.Change(session);
        return Done;
    }

    private RequestResult Complete(Queue session, in ImportSession import)
    {
        RequestResult result = SetBookmark(session, import.Session.Bookmark, session.Offsets.Find(import.Bookmark)!.Value);
        if (!result.IsRefused)
        {
            SkipSequences(session, import.Session);
            session.Claim = session.Claim! with { OutlivesOwner = true };
        }

        return result;
    }

    /// <summary>New messages continue the packet ids of the source, so they get no id that the client has just used.</summary>
    private void SkipSequences(Queue session, ExportedSession exported)
    {
        session.NextSequence = Math.Max(session.NextSequence, exported.NextSequence);
        scope.Change(session);
    }

    /// <summary>A session has one bookmark at most.</summary>
    private RequestResult SetBookmark(Queue session, Utf8Text bookmark, long nextSequence)
    {
        StoredOffsets only = StoredOffsets.None.With(session.Id, bookmark, nextSequence);
        RequestResult refused = state.CheckDefinition(
            session.Host, Resource.Offsets, 1 - session.Offsets.ByName.Count, only.MemoryBytes - session.Offsets.MemoryBytes);
        if (refused.IsRefused)
        {
            return refused;
        }

        session.Offsets = only;
        scope.Change(session);
        return Done;
    }

    private RequestResult Cancel(Queue session, Utf8Text bookmark)
    {
        bool deletes = !session.HadConsumer && session.Offsets.Find(bookmark) is not null;
        if (deletes)
        {
            removal.Remove(session);
        }

        return new RequestResult { SessionImported = new(IsDeleted: deletes) };
    }

    private RequestResult Forget(Queue session, Utf8Text bookmark)
    {
        session.Offsets = session.Offsets.With(session.Id, bookmark, null);
        scope.Change(session);
        return Done;
    }

    /// <summary>Whether the end of a session would delete a shared subscription that has messages.</summary>
    private bool KeepsSharedMessages(Queue session)
    {
        scope.Work += session.Filters.Count * Work.Visit;
        return session.Filters.Keys.Select(text => new SessionFilter(text, Qos: 0)).Where(filter => filter.IsShared)
            .Select(filter => filter.SharedQueue(session.Host.Id))
            .Any(shared => state.Queues.Find(shared) is { Messages.Count: > 0 } && !state.Topology.MembersOf(shared).Any(Stays));

        bool Stays(Binding member)
        {
            scope.Work += Work.Comparison;
            return !member.IsDead && member.Queue != session;
        }
    }
}
