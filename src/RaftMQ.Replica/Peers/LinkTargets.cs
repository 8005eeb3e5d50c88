namespace RaftMQ.Replica.Peers;

/// <summary>Decides with which nodes this node keeps a link, and which addresses it dials.</summary>
internal sealed class LinkTargets
{
    private readonly ReplicaContext _context;
    private readonly PeerDirectory _peers;
    private Basis _basis;
    private bool _knowsMembers;
    private long? _handOverUntilMs;

    public LinkTargets(ReplicaContext context, PeerDirectory peers)
    {
        _context = context;
        _peers = peers;
        Addresses = ConfiguredPeers;
    }

    /// <summary>
    /// The values from which the targets are computed. They are compared in every turn, and the targets are computed again only
    /// after a change.
    /// </summary>
    private readonly record struct Basis(
        Membership? InForce,
        bool IsCommitted,
        ServerId? Leader,
        int Servers,
        int VisitChanges,
        bool HasLeft);

    public IReadOnlyDictionary<NodeId, string> Addresses { get; private set; }

    private Dictionary<NodeId, string> ConfiguredPeers =>
        _context.Options.Members.Where(member => member.Node != Self)
            .ToDictionary(member => member.Node, member => member.PeerAddress);

    private NodeId Self => _context.Identity.Server.Node;

    public bool Update()
    {
        bool hasLeft = HasLeft();
        var now = new Basis(
            _context.Core.Membership, _context.Core.IsMembershipCommitted, _context.Core.Leader, _context.Core.Peers.Count,
            _peers.VisitChanges, hasLeft);
        if (now == _basis)
        {
            return false;
        }

        bool hasJustLeft = hasLeft && !_basis.HasLeft;
        _basis = now;

        // Keep all old targets until a leader has confirmed the members. This node's log may be so old that all members in the
        // log have left the cluster.
        _knowsMembers |= now.Leader is not null && now.IsCommitted && (_context.IsMember || _context.IsStandby);
        Dictionary<NodeId, string> targets =
            hasLeft ? [] : _context.Identity.Cluster.IsSet ? Members(now.Leader) : ConfiguredPeers;
        foreach ((NodeId node, string address) in _peers.Visits)
        {
            targets.TryAdd(node, address);
        }

        bool isSame = targets.Count == Addresses.Count
            && targets.All(target => Addresses.TryGetValue(target.Key, out string? address) && address == target.Value);
        Addresses = isSame ? Addresses : targets;
        return hasJustLeft;
    }

    /// <summary>
    /// Whether this node was removed and should close its links. A removed leader needs its links to transfer its leadership
    /// (thesis §4.2.2). It keeps them until another node leads, but not longer than an election timeout.
    /// </summary>
    private bool HasLeft()
    {
        _handOverUntilMs = _context.IsRemoved ? _handOverUntilMs ?? _context.NowMs + _context.ElectionTimeoutMs : null;
        return _context.IsRemoved && (_context.Core.Role != Role.Leader || _context.NowMs >= _handOverUntilMs);
    }

    /// <summary>
    /// Returns the members of all configurations that may be in force, plus the previous targets that are still needed. These
    /// targets are the leader, and the nodes that must be told of their removal.
    /// </summary>
    private Dictionary<NodeId, string> Members(ServerId? leader)
    {
        HashSet<NodeId> kept = [.. _context.Core.Peers.Select(peer => peer.Server.Node)];
        if (leader is { } server)
        {
            kept.Add(server.Node);
        }

        var targets = new Dictionary<NodeId, string>(Addresses.Where(target => !_knowsMembers || kept.Contains(target.Key)));
        IEnumerable<Member> members = _context.Core.MembershipsThatMayBeInForce.SelectMany(membership => membership.Members);
        foreach (Member member in members.Where(member => member.Node != Self))
        {
            targets[member.Node] = member.PeerAddress;
        }

        return targets;
    }
}
