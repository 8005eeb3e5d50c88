namespace RaftMQ.Replica.Peers;

/// <summary>
/// Computes until when this node may serve its client connections. The node sends readings of its own clock to the leader, and
/// the leader confirms them. The time limit counts from the confirmed reading, not from the arrival of the confirmation, so a
/// delayed confirmation does not extend the limit. The limit always ends before a leader redelivers the messages that this node's
/// consumers hold (docs/decisions/0031).
/// </summary>
internal sealed class CutOffDetector(ReplicaContext context, PeerDirectory peers)
{
    /// <summary>
    /// The latest time on this node's clock that a leader has confirmed. The initial value is the start time of the process. This
    /// value is safe, because no leader can count the run as silent before the run is opened.
    /// </summary>
    private long _confirmedMs = context.NowMs;

    /// <summary>When the last report of a leader arrived.</summary>
    private long _reportMs = context.NowMs;

    private bool _wasCutOff;
    private bool _wasStandby;
    private bool _isReported;
    private Func<ServerId, bool>? _hasEnded;

    /// <summary>
    /// Until when this node may serve its connections, in monotonic milliseconds. There is no limit if this node is the only
    /// voter, because no other node can lead.
    /// </summary>
    public long ServesUntilMs => IsOnlyVoter ? long.MaxValue : _confirmedMs + LimitMs;

    /// <summary>A standby never serves connections. It is cut off if it has not heard a leader within the time limit.</summary>
    public bool IsCutOff => context.NowMs >= (context.IsStandby ? _reportMs + LimitMs : ServesUntilMs);

    /// <summary>
    /// Whether half of the time limit has passed without a confirmation. The second half is reserved for a possible election.
    /// </summary>
    public bool IsOverdue => context.NowMs >= ServesUntilMs - (LimitMs / 2);

    /// <summary>
    /// The value for <see cref="StatusReport.Stamp"/>: the monotonic clock plus the random seed. Because of the seed, a late
    /// confirmation for an earlier process is not valid for this process.
    /// </summary>
    public ulong Stamp => unchecked((ulong)context.NowMs + context.Options.Seed);

    private int LimitMs => context.Options.CutOffMilliseconds;

    private bool IsOnlyVoter => context.Core is { Membership.Voters.Count: 1, IsMembershipCommitted: true } && context.IsMember;

    /// <summary>
    /// Whether the other nodes may think that this process has ended. If a firewall or a proxy closes the connections, each side
    /// thinks that the other side is dead. So if a majority looks dead to this node, this node probably looks dead to that
    /// majority, which may end this node's run at once.
    /// </summary>
    private bool MayLookDead => context.Core.Membership is { } members
        && !(context.Core.Leader is { } leader && peers.IsLinked(leader))
        && Quorum.IsMajority(members, _hasEnded ??= server => peers.HasEnded(server.Node));

    /// <summary>Extends the time limit with a <see cref="StatusReport.Stamp"/> that the leader has confirmed.</summary>
    public void OnConfirmed(ulong stamp)
    {
        _reportMs = context.NowMs;
        ulong ageMs = unchecked(Stamp - stamp);
        if (stamp != 0 && ageMs < (ulong)LimitMs && !context.IsExcluded && !context.IsStandby)
        {
            _confirmedMs = Math.Max(_confirmedMs, context.NowMs - (long)ageMs);
        }
    }

    /// <param name="ledMs">See <see cref="LeaderContacts.LedMs"/>.</param>
    public void OnTick(long? ledMs)
    {
        _confirmedMs = IsOnlyVoter ? context.NowMs
            : context.IsExcluded || context.IsStandby || MayLookDead ? Math.Min(_confirmedMs, context.NowMs - LimitMs)
            : Math.Max(_confirmedMs, ledMs ?? long.MinValue);

        // Do not report a cut-off if the node is outside a cluster or is stopping. That reason was reported already.
        bool takesPart = context is { Identity.Cluster.IsSet: true, IsExcluded: false, IsStopping: false };

        // A standby that was just promoted has no confirmation yet. That is no fault.
        _wasCutOff |= _wasStandby && !context.IsStandby;
        _wasStandby = context.IsStandby;
        if (IsCutOff ? !_wasCutOff && takesPart : _isReported)
        {
            _isReported = IsCutOff;
            ReplicaEvent ofVoter = IsCutOff ? new NodeCutOff() : new NodeHeardAgain();
            context.Ports.Report(context.IsStandby ? new StandbyContactChanged(HearsLeader: !IsCutOff) : ofVoter);
        }

        _wasCutOff = IsCutOff;
    }
}
