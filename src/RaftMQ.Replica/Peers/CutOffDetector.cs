using RaftMQ.Consensus;
using RaftMQ.Replica.Events;

namespace RaftMQ.Replica.Peers;

/// <summary>
/// Knows until when this node may serve its connections. The time counts from a moment on this node's own clock after which a
/// leader has heard it. So a late confirmation extends nothing, and the time ends before any leader gives the consumers of this
/// node away (docs/decisions/0031).
/// </summary>
/// <param name="peers">Which processes seem to have ended.</param>
internal sealed class CutOffDetector(ReplicaContext context, PeerDirectory peers)
{
    /// <summary>The start counts as confirmed: the run of this process is younger.</summary>
    private long _confirmedMs = context.NowMs;
    private bool _wasCutOff;
    private bool _isReported;
    private Func<ServerId, bool>? _hasEnded;

    /// <summary>In monotonic milliseconds. The only voter has no limit, because no other node can lead.</summary>
    public long ServesUntilMs => IsOnlyVoter ? long.MaxValue : _confirmedMs + LimitMs;

    public bool IsCutOff => context.NowMs >= ServesUntilMs;

    /// <summary>Whether half of the time is over. The rest may be needed for an election.</summary>
    public bool IsOverdue => context.NowMs >= ServesUntilMs - (LimitMs / 2);

    /// <summary>
    /// The value for <see cref="StatusReport.Stamp"/>. The random seed keeps a late confirmation for an earlier process from
    /// matching this one.
    /// </summary>
    public ulong Stamp => unchecked((ulong)context.NowMs + context.Options.Seed);

    private int LimitMs => context.Options.CutOffMilliseconds;

    private bool IsOnlyVoter => context.Core is { Membership.Voters.Count: 1, IsMembershipCommitted: true } && context.IsMember;

    /// <summary>
    /// A firewall or a proxy that closes connections looks like a dead process from both sides. If a majority looks dead from
    /// here, that majority may end the run of this node at once.
    /// </summary>
    private bool MayLookDead => context.Core.Membership is { } members
        && !(context.Core.Leader is { } leader && peers.IsLinked(leader))
        && Quorum.IsMajority(members, _hasEnded ??= server => peers.HasEnded(server.Node));

    /// <summary>The leader has sent a <see cref="StatusReport.Stamp"/>.</summary>
    public void OnConfirmed(ulong stamp)
    {
        ulong ageMs = unchecked(Stamp - stamp);
        if (stamp != 0 && ageMs < (ulong)LimitMs && !context.IsExcluded)
        {
            _confirmedMs = Math.Max(_confirmedMs, context.NowMs - (long)ageMs);
        }
    }

    /// <param name="ledMs">See <see cref="LeaderContacts.LedMs"/>.</param>
    public void OnTick(long? ledMs)
    {
        _confirmedMs = IsOnlyVoter ? context.NowMs
            : context.IsExcluded || MayLookDead ? Math.Min(_confirmedMs, context.NowMs - LimitMs)
            : Math.Max(_confirmedMs, ledMs ?? long.MinValue);

        // A node that is not part of a cluster, or that stops, has reported the reason already.
        bool takesPart = context is { Identity.Cluster.IsSet: true, IsExcluded: false, IsStopping: false };
        if (IsCutOff ? !_wasCutOff && takesPart : _isReported)
        {
            _isReported = IsCutOff;
            context.Ports.Report(IsCutOff ? new NodeCutOff() : new NodeHeardAgain());
        }

        _wasCutOff = IsCutOff;
    }
}
