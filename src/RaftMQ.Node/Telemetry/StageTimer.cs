using System.Diagnostics;
using RaftMQ.Consensus;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node.Telemetry;

/// <summary>
/// Measures the stages of publishes from outside the replica, which has no clock. It records when the indexes of the log move.
/// The index in the result of a publish then leads to its times. Only the replica's thread uses an instance.
/// </summary>
internal sealed class StageTimer
{
    /// <summary>A node with a slow disk may be many writes behind the others.</summary>
    private const int RememberedAppends = 4_096;

    /// <summary>An entry is applied soon after the other indexes have reached it.</summary>
    private const int RememberedMoves = 128;

    private readonly RaftCore _core;
    private readonly IndexTimes _appended = new(RememberedAppends);
    private readonly IndexTimes _synced = new(RememberedMoves);
    private readonly IndexTimes _replicated = new(RememberedMoves);
    private readonly IndexTimes _committed = new(RememberedMoves);
    private long _turnBegan;
    private ulong _entry;
    private EntryTimes _entryTimes;

    public StageTimer(RaftCore core)
    {
        _core = core;
        _appended.Record(core.Log.Last.Index.Value, 0);
    }

    /// <summary>The times of a request that arrives now. Any thread may ask.</summary>
    public static PublishTimes OnArrived(PendingRequest request) =>
        request is PendingOperation { Request.Kind: OperationKind.Publish or OperationKind.Transaction } && StageMetrics.IsWanted
            ? new PublishTimes { Arrived = Stopwatch.GetTimestamp() }
            : default;

    /// <summary>A thread takes the result of a publish. Any thread may call it.</summary>
    public static void OnConfirmed(PendingOperation publish, in PublishTimes times)
    {
        if (times.IsFirstOfBatch)
        {
            StageMetrics.RecordBatch(times, Stopwatch.GetTimestamp());
        }

        if (Signals.Spans.HasListeners())
        {
            MessageSpans.RecordPublishes(publish, times);
        }
    }

    /// <summary>A turn begins. All its inputs count as received now.</summary>
    public void BeginTurn() => _turnBegan = StageMetrics.IsWanted ? Stopwatch.GetTimestamp() : 0;

    /// <summary>The replica is about to handle an input.</summary>
    public void OnInput(ReplicaInput input)
    {
        if (input is RequestInput { Request.Owner: RequestSource source })
        {
            source.Times.Taken = _turnBegan;
        }
    }

    /// <summary>The replica gives the end of its log to the disk.</summary>
    public void OnAppended()
    {
        if (_turnBegan != 0 && _core.Log.Last.Index.Value != _appended.Last)
        {
            _appended.Record(_core.Log.Last.Index.Value, Stopwatch.GetTimestamp());
        }
    }

    /// <summary>A publish has its result.</summary>
    public void OnCompleted(PendingOperation publish, ref PublishTimes times)
    {
        ulong entry = publish.Result.Index;
        if (entry == 0)
        {
            return;
        }

        times.IsFirstOfBatch = entry != _entry;
        if (times.IsFirstOfBatch)
        {
            UpdateIndexes();
            _entry = entry;
            _entryTimes = new EntryTimes(
                _appended.TimeOf(entry), _synced.TimeOf(entry), _replicated.TimeOf(entry), _committed.TimeOf(entry),
                Stopwatch.GetTimestamp());
        }

        times.Entry = _entryTimes;
    }

    /// <summary>Records the indexes that this turn has moved.</summary>
    public void UpdateIndexes()
    {
        if (_turnBegan == 0)
        {
            return;
        }

        Update(Stage.Sync, _synced, _core.DurableIndex);
        Update(Stage.Commit, _committed, _core.CommitIndex);
        if (_core.Role == Role.Leader)
        {
            Update(Stage.Replicate, _replicated, LogIndex.Max(ReplicatedIndex(), new LogIndex(_replicated.Last)));
        }
        else if (_replicated.Last != _appended.Last)
        {
            // Only a leader knows what followers have. A new leader begins with its own entries.
            _replicated.Record(_appended.Last, 0);
        }
    }

    /// <summary>Measures the oldest entry that the index passes.</summary>
    private void Update(Stage stage, IndexTimes times, LogIndex index)
    {
        if (index.Value > times.Last && _appended.TimeOf(times.Last + 1) is > 0 and var appended)
        {
            StageMetrics.Record(stage, appended, _turnBegan);
        }

        if (index.Value != times.Last)
        {
            times.Record(index.Value, _turnBegan);
        }
    }

    /// <summary>The last entry that enough followers have for a majority with the leader.</summary>
    private LogIndex ReplicatedIndex()
    {
        Membership members = _core.Membership!;
        Span<ulong> matches = stackalloc ulong[Membership.MaxMembers];
        int count = 0;
        foreach (PeerProgress peer in _core.Peers)
        {
            if (members.Counts(peer.Server))
            {
                matches[count++] = peer.MatchIndex.Value;
            }
        }

        int needed = members.Majority - 1;
        matches[..count].Sort();
        return needed == 0 || needed > count ? LogIndex.Zero : new LogIndex(matches[count - needed]);
    }
}
