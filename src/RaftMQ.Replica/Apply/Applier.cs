namespace RaftMQ.Replica.Apply;

/// <summary>
/// Brings the state machine up to date, with committed entries or with a snapshot, and passes the results to the requests.
/// Entries that are no longer in memory are read from disk. The disk reads the next entries while the previous entries are
/// applied. A single node also applies the entries that it is still syncing; the <see cref="OutputGate"/> holds their results.
/// </summary>
internal sealed class Applier(ReplicaContext context, SnapshotScheduler snapshots, ClientRequests requests)
{
    private readonly EngineResults _results = new();

    /// <summary>The last entry that came from the disk at startup. Later entries were validated when they arrived.</summary>
    private readonly LogIndex _recovered = context.Core.Log.Last.Index;
    private ReadOnlyMemory<LogEntry> _loaded;
    private ReadOnlyMemory<LogEntry> _loadedNext;
    private bool _isLoading;
    private Func<ulong, ReadOnlyMemory<byte>?>? _payloadOf;

    /// <summary>The payload of the entry that is being applied.</summary>
    private ReadOnlyMemory<byte> _payload;

    /// <summary>The last entry of the newest snapshot that was installed.</summary>
    private LogIndex _installed;

    /// <summary>The cost of the last applied entry, in steps of <see cref="Work"/>. At least the cost of one request.</summary>
    private long _work;

    /// <summary>The last entry that may be applied before its commit in this turn.</summary>
    private LogIndex _earlyUpTo;

    public IEntryObserver? Observer
    {
        get;
        set => _results.Events = field = value;
    }

    /// <summary>Whether entries can be applied without waiting for the disk.</summary>
    public bool HasWork => context.Applied.Index < Limit && (!_isLoading || _loaded.Length > 0);

    private LogIndex Limit => LogIndex.Max(context.Core.CommitIndex, context.Ports.IsFull ? LogIndex.Zero : _earlyUpTo);

    /// <summary>Applies entries, up to the limit of work for one turn.</summary>
    /// <param name="mayApplyEarly">Whether the entries of the log may be applied before their commit.</param>
    /// <returns>Whether more entries can be applied at once.</returns>
    public bool Apply(bool mayApplyEarly)
    {
        _earlyUpTo = mayApplyEarly ? context.Core.Log.Last.Index : LogIndex.Zero;
        if (context.Core.IsInstallingSnapshot)
        {
            // Apply nothing now. The snapshot is about to replace the log, so the payload of a delivered message would be lost.
            return false;
        }

        for (
            long work = 0;
            work < context.Options.MaxWorkPerTurn && TryApplyNext(out LogEntry entry, out bool hasResults);
            work += _work)
        {
            context.Options.Heap.Require(context.Machine);
            snapshots.OnApplied(entry, _work);
            context.Ports.OnApplied();
            if (entry.Kind == EntryKind.Bootstrap)
            {
                context.Secret = BootstrapEntry.Decode(entry.Payload).Secret;
                CompareLimits();
            }

            if (hasResults)
            {
                context.LeaderEntryWork = _results.Run == 0 ? _work : context.LeaderEntryWork;
                requests.OnApplied(entry, _results);
            }
        }

        context.Core.OnApplied(context.Applied.Index, context.Clock.Now);
        return HasWork;
    }

    /// <summary>Called when a snapshot from the leader has replaced the log and the state (§7).</summary>
    public void OnSnapshotInstalled(RestoredState state)
    {
        SnapshotMetadata metadata = state.Metadata;
        context.Core.OnSnapshotInstalled(metadata.Last, metadata.Time, metadata.Configurations, metadata.TermStarts);
        context.Machine = state.Machine;
        context.Clock.Observe(state.Metadata.Time);
        DropLoadedUpTo(state.Metadata.Last.Index);
        Restore(state);
        context.Ports.Report(new SnapshotInstalled(state.Metadata.Last, state.Machine.MessageCount, state.Machine.QueueCount));
        requests.OnSnapshotInstalled();
    }

    public void Restore(RestoredState restored)
    {
        context.Applied = restored.Metadata.Last;
        context.Secret = BootstrapEntry.Decode(restored.Metadata.Configurations[0].Payload).Secret;
        snapshots.Restore(restored);
        context.Ports.OnApplied();
        CompareLimits();
    }

    /// <summary>Applies the next entry.</summary>
    /// <param name="stored">The entry as it is in the log, even if its time is wrong.</param>
    /// <param name="hasResults">Whether the entry had requests, and so has results.</param>
    /// <returns>False if no entry may be applied, or if the next entry must be read from disk first.</returns>
    public bool TryApplyNext(out LogEntry stored, out bool hasResults)
    {
        hasResults = false;
        if (!TryGetNext(out stored))
        {
            return false;
        }

        LogEntry entry = stored with { Time = TimeFor(context.Machine, stored.Time) };
        Invariant.Require(entry.Index == context.Applied.Index.Next, "entries are applied once, in order");
        Invariant.Require(context.Core.Log.TermAt(entry.Index) == entry.Term, "what is applied is what is in the log");
        if (entry.Time != stored.Time)
        {
            context.InvalidMessages.OnApplied(entry.Index, "its time is earlier than that of an entry before it");
        }

        context.Applied = entry.Position;
        bool isChecked = entry.Index > _recovered && entry.Index >= context.Core.Log.FirstInMemory;
        hasResults = ExecuteObserved(entry, isChecked);
        _work = Math.Max(Work.Request, hasResults ? _results.Work : 0);
        return true;
    }

    public void OnLoaded(ApplyEntriesLoadedInput loaded)
    {
        Invariant.Require(_isLoading, "what is loaded was asked for");
        _isLoading = false;
        if (loaded.First <= _installed)
        {
            return;
        }

        bool isNext = _loaded.Length > 0;
        LogIndex expected = isNext ? _loaded.Span[^1].Index.Next : context.Applied.Index.Next;
        Invariant.Require(loaded.First == expected, "what is loaded is what was asked for");
        Invariant.Require(loaded.Entries.Length > 0, "committed entries are on disk");
        (_loaded, _loadedNext) = isNext ? (_loaded, loaded.Entries) : (loaded.Entries, default);
    }

    /// <summary>Drops the entries that were read for the old state. Called when a snapshot has replaced the state.</summary>
    /// <param name="last">The last entry of the snapshot.</param>
    public void DropLoadedUpTo(LogIndex last)
    {
        (_loaded, _loadedNext) = (default, default);
        _installed = last;
    }

    /// <summary>Applies an entry. A configuration entry sets the cluster version of the state machine.</summary>
    /// <param name="isChecked">See <see cref="CommittedEntry.IsChecked"/>.</param>
    /// <returns>True if the entry contained requests. Only then are there results.</returns>
    /// <exception cref="EntryFailedException">The state machine has thrown, and must not be used any more.</exception>
    public static bool Execute(QueueEngine machine, in LogEntry entry, EngineResults results, bool isChecked = false)
    {
        if (ClusterVersions.StatedIn(entry) is { } version)
        {
            machine.Features = new ClusterFeatures(version);
        }

        if (RequestsOf(entry) is not { } requests)
        {
            return false;
        }

        Exception cause;
        try
        {
            machine.Apply(requests with { IsChecked = isChecked && entry.Kind == EntryKind.Command }, results);
            return true;
        }
        catch (TrashNotLoadedException missing)
        {
            throw new StorageRefusedException(
                $"this process has too little memory for log entry {entry.Index}: {missing.Message}. Nothing is lost; "
                + "give it more memory and start it again");
        }
        catch (Exception thrown)
        {
            cause = thrown;
        }

        if (cause is OutOfMemoryException)
        {
            machine.Discard();
        }

        throw new EntryFailedException(requests, results.Requests.Count, cause);
    }

    /// <summary>The part of an entry that the state machine applies; null if the entry has no requests.</summary>
    public static CommittedEntry? RequestsOf(in LogEntry entry)
    {
        switch (entry.Kind)
        {
            case EntryKind.Bootstrap:
                ReadOnlyMemory<byte> settings = BootstrapEntry.Decode(entry.Payload).Settings;
                return new CommittedEntry(entry.Index.Value, entry.Time.Milliseconds, settings);
            case EntryKind.Command:
                return new CommittedEntry(entry.Index.Value, entry.Time.Milliseconds, entry.Payload);
            case EntryKind.NoOp:
            case EntryKind.Membership:
                return null;
            default:
                Invariant.Require(false, "every kind of entry is applied");
                return null;
        }
    }

    /// <summary>
    /// Returns the timestamp with which an entry is applied. The timestamp is never earlier than the time of the state. Raft
    /// normally rejects an entry that has an earlier time than the previous entry. But Raft cannot check the time if the previous
    /// entry is not in memory. In that case every node corrects the time here, in the same way.
    /// </summary>
    public static LogTime TimeFor(QueueEngine machine, LogTime stated) => new(Math.Max(stated.Milliseconds, machine.LastTimeMs));

    private bool ExecuteObserved(in LogEntry entry, bool isChecked)
    {
        long timeMs = entry.Time.Milliseconds;
        _payload = entry.Payload;
        _payloadOf ??= PayloadOf;
        Observer?.BeginEntry(new ObservedEntry(
            context.Identity.Cluster, entry.Index.Value, timeMs, context.Machine.Calendar.DateOf(timeMs), _payloadOf));
        try
        {
            return Execute(context.Machine, entry, _results, isChecked);
        }
        finally
        {
            Observer?.EndEntry();
            _payload = default;
        }
    }

    private ReadOnlyMemory<byte>? PayloadOf(ulong index)
    {
        if (index == context.Applied.Index.Value)
        {
            return _payload;
        }

        return context.Core.Log.TryGet(new LogIndex(index), out LogEntry entry) ? entry.Payload : default(ReadOnlyMemory<byte>?);
    }

    private void CompareLimits()
    {
        EngineLimits own = context.Options.Limits;
        EngineLimits applied = context.Machine.Limits;
        if (applied with { MaxMemoryBytes = own.MaxMemoryBytes, MemoryCeilingBytes = own.MemoryCeilingBytes } != own)
        {
            context.Ports.Report(new LimitsDiffer());
        }
    }

    private bool TryGetNext(out LogEntry entry)
    {
        entry = default;
        if (context.Applied.Index >= Limit)
        {
            return false;
        }

        if (context.Core.Log.TryGet(context.Applied.Index.Next, out entry))
        {
            return true;
        }

        LoadMore();
        if (_loaded.Length == 0)
        {
            return false;
        }

        entry = _loaded.Span[0];
        _loaded = _loaded[1..];
        if (_loaded.Length == 0)
        {
            (_loaded, _loadedNext) = (_loadedNext, default);
        }

        return true;
    }

    private void LoadMore()
    {
        if (_isLoading || _loadedNext.Length > 0)
        {
            return;
        }

        LogIndex first = _loaded.Length > 0 ? _loaded.Span[^1].Index.Next : context.Applied.Index.Next;
        var last = LogIndex.Min(context.Core.CommitIndex, context.Core.Log.FirstInMemory.Previous);
        if (first <= last)
        {
            _isLoading = true;
            context.Stalls.Read(new ApplyLoad(first, last, context.Options.ApplyLoadBytes));
        }
    }
}
