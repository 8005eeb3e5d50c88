namespace RaftMQ.Replica.Members;

/// <summary>What the leader knows about a standby.</summary>
/// <param name="LagMs">
/// The age of the oldest committed command that the standby has not stored, or 0. The lag of a silent standby is at least its
/// silence. Rounded up to 100 ms.
/// </param>
/// <param name="LacksMemory">Whether the memory budget of the standby is below the limit of the cluster.</param>
public readonly record struct StandbyStatus(NodeId Node, long LagMs, bool LacksMemory);

/// <summary>Measures how far each standby is behind the leader (docs/decisions/0067).</summary>
internal sealed class StandbyMonitor(ReplicaContext context, PeerDirectory peers, MemoryLimit memory)
{
    /// <summary>
    /// When each standby was last heard. A follower notes when it last had a link, so that an election does not reset the
    /// silence of a dead standby.
    /// </summary>
    private Dictionary<NodeId, long> _heardMs = [];

    private readonly List<StandbyStatus> _next = [];
    private Membership? _membership;
    private NodeId[] _nodes = [];

    /// <summary>Empty unless this node leads. The list is never modified, only replaced.</summary>
    public IReadOnlyList<StandbyStatus> Standbys { get; private set; } = [];

    public void OnTick()
    {
        if (!ReferenceEquals(_membership, context.Core.Membership))
        {
            _membership = context.Core.Membership;
            _nodes = [.. (_membership?.Members ?? []).Where(member => member.IsStandby).Select(member => member.Node)];
            _heardMs = _nodes.ToDictionary(node => node, node => _heardMs.GetValueOrDefault(node, context.NowMs));
        }

        _next.Clear();
        foreach (NodeId node in _nodes)
        {
            if (context.Core.Role == Role.Leader)
            {
                _next.Add(Measure(node));
            }
            else if (peers.IsLinked(node))
            {
                _heardMs[node] = context.NowMs;
            }
        }

        Standbys = _next.Count + Standbys.Count == 0 || _next.SequenceEqual(Standbys) ? Standbys : [.. _next];
    }

    private StandbyStatus Measure(NodeId node)
    {
        context.Core.Peers.TryGetValue(node, out PeerProgress? peer);
        bool isActive = peer is { HasResponded: true } && context.Core.IsActive(peer);
        if (isActive && peer!.SilentTicks <= 1)
        {
            _heardMs[node] = context.NowMs;
        }

        long lagMs = Math.Max(isActive ? 0 : context.NowMs - _heardMs[node], peer is null ? 0 : AgeOfMissingMs(peer));
        long roundedMs = (lagMs + EntryTimes.SpanMs - 1) / EntryTimes.SpanMs * EntryTimes.SpanMs;
        return new StandbyStatus(node, roundedMs, peer is not null && memory.IsBelowLimit(peer.Server));
    }

    private long AgeOfMissingMs(PeerProgress peer)
    {
        // A new leader needs a round trip to learn what the standby has. Until then, assume what the leader's probe assumes.
        LogIndex stored = peer is { Mode: PeerMode.Probe, MatchIndex.Value: 0 } ? peer.NextIndex.Previous : peer.MatchIndex;
        return context.Clock.Now.Milliseconds - context.EntryTimes.FirstAfter(stored) ?? 0;
    }
}
