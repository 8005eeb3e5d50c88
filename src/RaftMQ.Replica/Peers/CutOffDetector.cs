namespace RaftMQ.Replica.Peers;

/// <summary>
/// Computes until when this node may serve its client connections. The node sends readings of its own clock to the leader, and
/// the leader confirms them. The time limit counts from the confirmed reading, not from the arrival of the confirmation, so a
/// delayed confirmation does not extend the limit. The limit always ends before a leader redelivers the messages that this node's
/// consumers hold (src/RaftMQ.Replica/README.md#serving-permit).
/// </summary>
internal sealed class CutOffDetector(ReplicaContext context, PeerDirectory peers)
{
    /// <summary>
    /// The latest time on this node's clock that a leader has confirmed. The initial value is the start time of the process. This
    /// value is safe, because no leader can count the run as silent before the run is opened.
    /// </summary>
    private long _confirmedMs = context.NowMs;

    private bool _wasCutOff;
    private LogIndex _lastIndex = context.Core.Log.Last.Index;

    /// <summary>The last tick at which this node has received data that it lacked; null if there was none.</summary>
    private long? _receivedMs;

    /// <summary>The cause of the present cut-off, if it was reported.</summary>
    private ReplicaEvent? _reported;
    private Func<ServerId, bool>? _hasEnded;

    /// <summary>
    /// Until when this node may serve its connections, in monotonic milliseconds. There is no limit if this node is the only
    /// voter, because no other node can lead. Such a node serves until it ends its own run.
    /// </summary>
    public long ServesUntilMs => context.RunEndedMs ?? (IsOnlyVoter ? long.MaxValue : _confirmedMs + LimitMs);

    public bool IsCutOff => context.NowMs >= ServesUntilMs;

    /// <summary>
    /// Whether this node is behind its leader, and receives what it lacks. The leader confirms nothing to a node that is far
    /// behind, although the network works.
    /// </summary>
    public bool IsCatchingUp => context.Core.Leader is not null && context.NowMs - _receivedMs < LimitMs / 2;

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

    private bool MayServe => !context.IsExcluded && !context.IsStandby;

    private bool IsOnlyVoter => context.Core is { Membership.Voters.Count: 1, IsMembershipCommitted: true } && context.IsMember;

    /// <summary>
    /// Whether the other nodes may think that this process has ended. If a firewall or a proxy closes the connections, each side
    /// thinks that the other side is dead. So if a majority looks dead to this node, this node probably looks dead to that
    /// majority, which may end this node's run at once.
    /// </summary>
    private bool MayLookDead => context.Core.Membership is { } members
        && !(context.Core.Leader is { } leader && peers.IsLinked(leader))
        && Quorum.IsMajority(members, _hasEnded ??= server => peers.EndedProcessOf(server.Node) is not null);

    /// <summary>Extends the time limit with a <see cref="StatusReport.Stamp"/> that the leader has confirmed.</summary>
    public void OnConfirmed(ulong stamp)
    {
        ulong ageMs = unchecked(Stamp - stamp);
        if (stamp != 0 && ageMs < (ulong)LimitMs && MayServe)
        {
            _confirmedMs = Math.Max(_confirmedMs, context.NowMs - (long)ageMs);
        }
    }

    /// <summary>Called while a large message arrives. On a slow link, one piece of a snapshot takes many seconds.</summary>
    public void OnBytesFrom(ServerId server)
    {
        if (server == context.Core.Leader && !context.HasAppliedAll)
        {
            _receivedMs = context.NowMs;
        }
    }

    /// <param name="ledMs">See <see cref="LeaderContacts.LedMs"/>.</param>
    public void OnTick(long? ledMs)
    {
        _confirmedMs = IsOnlyVoter ? context.NowMs
            : MayServe && !MayLookDead ? Math.Max(_confirmedMs, ledMs ?? long.MinValue)
            : Math.Min(_confirmedMs, context.NowMs - LimitMs);

        Stall stall = context.Stalls.Current;
        context.IsCutOffByStall = IsCutOff && stall != Stall.None && context.Core.Leader is not null;

        RaftCore core = context.Core;
        bool hasGotOldEntries = core.Log.Last.Index > _lastIndex && core.LeaderCommit > core.Log.Last.Index;
        _lastIndex = core.Log.Last.Index;
        _receivedMs = hasGotOldEntries || core.IsCatchingUpBySnapshot || core.IsInstallingSnapshot ? context.NowMs : _receivedMs;

        ReportChange(stall);
        _wasCutOff = IsCutOff;
    }

    private void ReportChange(Stall stall)
    {
        if (!IsCutOff)
        {
            if (_reported is not null)
            {
                _reported = null;
                context.Ports.Report(new NodeHeardAgain());
            }

            return;
        }

        // Do not report a cut-off if the node has no clients anyway, or is stopping. That reason was reported already.
        bool takesPart = MayServe && context is { Identity.Cluster.IsSet: true, IsStopping: false };
        bool hasStoppedCatchingUp = _reported is NodeCatchesUp && !IsCatchingUp;
        if (takesPart && (!_wasCutOff || hasStoppedCatchingUp))
        {
            _reported = this switch
            {
                { IsCatchingUp: true } when stall is Stall.None or Stall.Apply => new NodeCatchesUp(),
                _ when context.IsCutOffByStall => new NodeCutOffByStall(stall),
                _ => new NodeCutOff(),
            };
            context.Ports.Report(_reported);
        }
    }
}
