namespace RaftMQ.Queues;

/// <summary>
/// The replicated state machine: queues, messages, consumers, runs and keys. The same entries in the same order give the same
/// state, the same results and the same deliveries on every node. The engine has no clock; time comes with the entries.
/// </summary>
public sealed partial class QueueEngine
{
    /// <summary>The size up to which <see cref="ResultOfRepetition"/> compares a request, in bytes.</summary>
    internal const int MaxRepetitionBytes = 1_024;

    private EngineState _state;
    private RequestScope _scope;
    private RequestRules _rules;
    private StateHash _hash;

    public QueueEngine()
        : this(EngineState.New())
    {
    }

    internal QueueEngine(EngineState state) => Begin(state);

    /// <summary>
    /// The cluster version with which the next entry is applied; the newest version in a new engine. Code that applies a log sets
    /// this property at each configuration entry.
    /// </summary>
    public ClusterFeatures Features
    {
        get => _state.Features;
        set
        {
            Invariant.Require(LastIndex == 0 || value.Version >= Features.Version, "the cluster version never falls");
            bool hasNewDefaults = value.KeepsSessionMessages && !Features.KeepsSessionMessages;
            bool opensSessions = value.HasOpenEndedSessions && !Features.HasOpenEndedSessions;
            bool needsGain = value.PacksOnlyWithGain && !Features.PacksOnlyWithGain;
            if (value != Features)
            {
                // A cached route has the steps that the former version has counted.
                _state.Topology.ForgetRoutes();
            }

            _state.Features = value;
            if (hasNewDefaults)
            {
                VersionRaise.RenewDefaults(_state);
                Packing.Reindex(_state);
            }

            if (opensSessions)
            {
                VersionRaise.OpenSessions(_state);
            }

            if (needsGain)
            {
                VersionRaise.UnpackCostlyBlocks(_state);
            }
        }
    }

    public ulong LastIndex => _state.LastIndex;

    /// <summary>
    /// The last entry that may have created or changed a queue, an exchange or a binding. Later entries have only moved messages,
    /// or removed such objects. Not replicated: 0 in a restored state, which has only committed entries.
    /// </summary>
    public ulong LastDefiningEntry => _state.LastDefiningEntry;

    /// <summary>
    /// The last entry that has added a message to a queue that promises a sync at once, such as a quorum queue or a stream
    /// (src/RaftMQ.Replica/README.md#early-delivery). Not replicated, like <see cref="LastDefiningEntry"/>.
    /// </summary>
    public ulong LastEntryToSync => _state.LastEntryToSync;

    /// <summary>The log time of the last entry applied, in milliseconds.</summary>
    public long LastTimeMs => _state.NowMs;

    /// <summary>The dates of all log times.</summary>
    public LogCalendar Calendar => _state.Calendar;

    public EngineLimits Limits => _state.Limits;

    public Accounts Accounts => _state.Accounts;

    public ImportHistory ImportHistory => _state.ImportHistory;

    public int QueueCount => (int)Used(Resource.Queues);

    /// <summary>
    /// The number of messages in all queues, in any state. Messages of deleted queues that await cleanup do not count.
    /// </summary>
    public long MessageCount => Used(Resource.Messages) - _state.Queues.PendingCleanup.Sum(queue => queue.Messages.Count);

    /// <summary>The bytes of all messages in the log. A shared body counts once.</summary>
    public long MessageBytes => Used(Resource.Bytes);

    /// <summary>
    /// How many idempotency keys are in memory. Expired keys count until an <see cref="AdvanceTime"/> removes them.
    /// </summary>
    public int RequestKeyCount => (int)_state.Memory.RequestKeys.Items;

    /// <summary>
    /// The accounted size of the state in bytes, the same on every node and limited by <see cref="EngineLimits.MaxMemoryBytes"/>.
    /// The real heap usage is usually lower. Unused pages and cached routes take about 6 MiB more.
    /// </summary>
    public long MemoryBytes => _state.MemoryBytes;

    /// <summary>
    /// An upper bound for the size of a snapshot, known without taking the snapshot. The real size is usually a quarter of the
    /// bound.
    /// </summary>
    public long MaxSnapshotBytes => SnapshotSize.Of(_state);

    /// <summary>The part of <see cref="MaxSnapshotBytes"/> that a virtual host causes.</summary>
    public long MaxSnapshotBytesOf(uint virtualHost) => _state.VirtualHosts.Find(virtualHost)?.SnapshotBytes ?? 0;

    /// <summary>
    /// A hash of the whole state. Equal states have equal hashes on every node. Reading the hash takes time in proportion to the
    /// number of queues that changed since it was last read.
    /// </summary>
    public ulong StateHash => _hash.Update();

    /// <summary>
    /// The log time at which the leader should propose the next <see cref="AdvanceTime"/>, in milliseconds. 0 means at
    /// once; <see cref="long.MaxValue"/> means that nothing is due.
    /// </summary>
    public long NextAdvanceMs => IsCleaningUp || Packing.IsDue(_state) ? 0
        : Math.Min(_state.Queues.NextDueMs, Math.Min(_state.RequestKeys.NextDropMs, Trashing.NextDueMs(_state)));

    /// <summary>Whether something that was deleted is still a part of the state.</summary>
    public bool IsCleaningUp => _state.VirtualHosts.FirstDeleted is not null || _state.Topology.FirstDeleted is not null
        || _state.Queues.PendingCleanup.Count > 0;

    internal EngineState State => _state;

    /// <summary>Applies the next entry of the log.</summary>
    /// <param name="results">The method clears this object, and then fills it with the results of the entry.</param>
    /// <exception cref="FormatException">The payload cannot be read. The node must stop, because without the entry its state
    /// would differ from the state of other nodes.</exception>
    public void Apply(in CommittedEntry entry, EngineResults results)
    {
        results.Clear();
        _state.Events.Sink = results.Events;
        Invariant.Require(entry.Index > _state.LastIndex, "entries are applied in the order of the log");
        Invariant.Require(entry.Index <= Message.MaxEntry, "a message can name its entry");
        Invariant.Require(entry.TimeMs >= _state.NowMs && entry.TimeMs <= Message.MaxTimeMs, "log time never falls");
        if (!entry.IsChecked && !Batch.TryRead(entry.Payload, out _))
        {
            throw new FormatException($"entry {entry.Index} cannot be read by this version of the program");
        }

        (uint run, ulong number) = Batch.ReadHeader(entry.Payload.Span);
        (results.Run, results.Batch) = (run, number);
        _state.LastIndex = entry.Index;
        _state.NowMs = entry.TimeMs;
        _state.LogHash = RecordHash.OfBytes((long)_state.LogHash, entry.Payload.Span);
        if (run != 0 && !_state.Runs.TryAdvance(run, number))
        {
            results.IsSkipped = true;
            return;
        }

        (_scope.Run, _scope.Results) = (run, results);
        for (Batch.Enumerator requests = Batch.RequestsOf(entry.Payload); requests.MoveNext();)
        {
            if (results.Work >= _state.Limits.MaxWorkPerEntry)
            {
                // Later batches in flight must not overtake the remaining requests of this batch.
                results.IsCut = true;
                _state.Runs.Set(_state.Runs.FindRun(run)!.Value with { LastBatch = number + Batch.MaxInFlight });
                return;
            }

            results.Add(_rules.Apply(requests.Current, requests.Sender, out long work), work);
        }
    }

    /// <summary>
    /// Skips an entry without executing its requests. The batch number is used up, so later batches of the run are still applied.
    /// Call this method only during a recovery: a node that skips an entry has a different state from the nodes that apply it.
    /// </summary>
    public void Skip(in CommittedEntry entry)
    {
        (_state.LastIndex, _state.NowMs) = (entry.Index, entry.TimeMs);
        if (entry.Payload.Length >= Batch.HeaderBytes && Batch.ReadHeader(entry.Payload.Span) is (not 0 and var run, var number))
        {
            _state.Runs.TryAdvance(run, number);
        }
    }

    /// <summary>
    /// Replaces the whole state by an empty state. Call this method after <see cref="Apply"/> has run out of memory. The old
    /// state is then unusable, and the process needs free memory to report the failure.
    /// </summary>
    public void Discard()
    {
        // Drop the references to the old state first, so that its memory can be collected before the new state is allocated.
        (_state, _scope, _rules, _hash) = (null!, null!, null!, null!);
        Begin(EngineState.New());
    }

    /// <summary>Computes <see cref="StateHash"/> from scratch, to check the incremental hash.</summary>
    public ulong ComputeStateHash() => _hash.Compute();

    /// <summary>Captures the current state, so that it can be written while the engine applies further entries.</summary>
    public EngineSnapshot Capture() => new(_state, StateHash);

    /// <summary>
    /// Restores an engine from a snapshot. From then on, the new engine gives the same results as the captured engine.
    /// </summary>
    /// <param name="chunks">The output of <see cref="EngineSnapshot.Encode"/>, with the same chunk boundaries.</param>
    /// <param name="stateHash">The hash that the state must have.</param>
    /// <param name="features">The <see cref="Features"/> of the captured engine. The chunks do not contain them.</param>
    /// <param name="limit">The memory that the state may use; null for no limit.</param>
    /// <exception cref="FormatException">The bytes are damaged, or belong to another state.</exception>
    public static QueueEngine Restore(
        IEnumerable<ReadOnlyMemory<byte>> chunks, ulong stateHash, ClusterFeatures features, StateLimit? limit = null)
    {
        var decoder = new SnapshotDecoder(features, isDryRun: false, limit);
        foreach (ReadOnlyMemory<byte> chunk in chunks)
        {
            decoder.Add(chunk);
        }

        return new QueueEngine(decoder.Complete(stateHash));
    }

    [MemberNotNull(nameof(_state), nameof(_scope), nameof(_rules), nameof(_hash))]
    private void Begin(EngineState state)
    {
        (_scope, CountedSince) = (new RequestScope(), state.LastIndex);
        (_state, _rules, _hash) = (state, new RequestRules(state, _scope), new StateHash(state));
    }
}
