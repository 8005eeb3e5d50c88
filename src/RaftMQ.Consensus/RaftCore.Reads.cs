namespace RaftMQ.Consensus;

/// <summary>
/// Linearizable reads with ReadIndex (thesis §6.4). The leader first commits an entry of its own term. For a read, the leader
/// records its commit index and starts a round of heartbeats. When a majority has acknowledged that round, the read may use the
/// recorded index. All reads between two calls of <see cref="Drain"/> share one round.
/// A follower asks the leader for the index. One request covers all waiting reads of the follower, because an index for the
/// latest read is also valid for the earlier reads. RaftCore.FollowerCommit.cs extends these rules for three voters.
/// </summary>
public sealed partial class RaftCore
{
    private readonly Queue<PendingRead> _confirming = new();
    private readonly List<PendingRead> _parked = [];
    private readonly HashSet<(ServerId, ReadId)> _pendingReads = [];
    private readonly Queue<ReadId> _forwardedReads = new();
    private Func<ServerId, ulong>? _roundOf;
    private ulong _readRound;
    private bool _roundIsOpen;
    private ReadId _latestForwardedRead;
    private bool _forwardsReads;
    private int _ticksSinceForwarding;

    private readonly record struct PendingRead(ReadId Read, ServerId From, ulong Round, LogIndex Index);

    /// <summary>
    /// The number of reads that wait for a confirmation of leadership on this server, and the number of reads that were forwarded
    /// to the leader. Each number is at most <see cref="RaftOptions.MaxPendingReads"/>.
    /// </summary>
    public (int Here, int AtTheLeader) PendingReads => (_confirming.Count + _parked.Count, _forwardedReads.Count);

    /// <summary>The newest round of heartbeats that this server has begun. The round never decreases.</summary>
    public ulong Round => _readRound;

    /// <summary>
    /// While leading: the newest round of heartbeats that a majority has acknowledged. This proves that no newer leader had been
    /// elected when that round began.
    /// </summary>
    public ulong ConfirmedRound => Quorum.ReachedByMajority(
        Membership!, _roundOf ??= server =>
            server == _options.Self ? _readRound
            : PeerFor(server)?.AckedRound ?? 0);

    /// <summary>
    /// Requests a read index (thesis §6.4). A follower asks the leader. The result appears in <see cref="RaftOutput.ReadsReady"/>
    /// or <see cref="RaftOutput.ReadsLost"/>.
    /// </summary>
    /// <param name="read">The id of the read, which must be higher than every earlier read id.</param>
    /// <returns>False if nothing was requested, because no leader is known or too many reads are waiting.</returns>
    public bool RequestRead(ReadId read)
    {
        if (Role == Role.Leader)
        {
            return AcceptRead(_options.Self, read);
        }

        if (Leader is null || _forwardedReads.Count >= _options.MaxPendingReads)
        {
            return false;
        }

        Invariant.Require(_forwardedReads.Count == 0 || read.Value > _latestForwardedRead.Value, "read ids increase");
        _forwardedReads.Enqueue(read);
        _latestForwardedRead = read;
        _forwardsReads = true;
        return true;
    }

    private bool AcceptRead(ServerId from, ReadId read)
    {
        if (_confirming.Count + _parked.Count >= _options.MaxPendingReads)
        {
            return false;
        }

        if (_pendingReads.Add((from, read)))
        {
            Register(new PendingRead(read, from, 0, LogIndex.Zero));
        }

        return true;
    }

    private void Register(PendingRead read)
    {
        if (!HasCommittedInOwnTerm)
        {
            _parked.Add(read);
            return;
        }

        // The thesis always starts a round, and uses the commit index. For both changes, see RaftCore.FollowerCommit.cs.
        bool needsRound = !IsConfirmedByRequest(read.From);
        if (needsRound && !_roundIsOpen)
        {
            _roundIsOpen = true;
            _readRound++;
        }

        _confirming.Enqueue(read with { Round = needsRound ? _readRound : 0, Index = PossibleCommitIndex });
    }

    private void StartParkedReads()
    {
        foreach (PendingRead read in _parked)
        {
            Register(read);
        }

        _parked.Clear();
    }

    private void ConfirmReads()
    {
        if (_confirming.Count == 0)
        {
            return;
        }

        ulong confirmed = ConfirmedRound;
        while (_confirming.TryPeek(out PendingRead first) && first.Round <= confirmed && first.Index <= CommitIndex)
        {
            _confirming.Dequeue();
            _pendingReads.Remove((first.From, first.Read));
            if (first.From == _options.Self)
            {
                _readsReady.Add(new ReadReady(first.Read, first.Index));
            }
            else
            {
                AwaitCommit(first.From, first.Index);
                _sendNow.Add(new ReadIndexResponse(_options.Self, first.From, CurrentTerm, first.Read, first.Index));
            }
        }
    }

    private void FailReads()
    {
        foreach (PendingRead read in _confirming.Concat(_parked))
        {
            if (read.From == _options.Self)
            {
                _readsLost.Add(read.Read);
            }
        }

        _confirming.Clear();
        _parked.Clear();
        _pendingReads.Clear();
    }

    private void FailForwardedReads()
    {
        _readsLost.AddRange(_forwardedReads);
        _forwardedReads.Clear();
    }

    /// <summary>Retries the waiting reads once per heartbeat interval, because requests and responses may be lost.</summary>
    private void TickForwardedReads()
    {
        if (++_ticksSinceForwarding >= _options.HeartbeatTicks)
        {
            _ticksSinceForwarding = 0;
            _forwardsReads = true;
        }
    }

    private void SendForwardedReads()
    {
        if (_forwardsReads && _forwardedReads.Count > 0 && Leader is { } leader)
        {
            _sendNow.Add(new ReadIndexRequest(_options.Self, leader, CurrentTerm, _latestForwardedRead));
        }

        _forwardsReads = false;
    }

    private void OnReadIndexRequest(ReadIndexRequest request)
    {
        if (Role == Role.Leader && request.Term == CurrentTerm)
        {
            AcceptRead(request.From, request.Read);
        }
    }

    private void OnReadIndexResponse(ReadIndexResponse response)
    {
        // If the read id is higher than that of the latest request, the response is for a request that this server sent before it
        // restarted.
        bool isAwaited = response.Term == CurrentTerm && Leader == response.From
            && response.Read.Value <= _latestForwardedRead.Value;
        while (isAwaited && _forwardedReads.TryPeek(out ReadId read) && read.Value <= response.Read.Value)
        {
            _forwardedReads.Dequeue();
            _readsReady.Add(new ReadReady(read, response.Index));
        }
    }
}
