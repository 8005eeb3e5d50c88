namespace RaftMQ.Replica.Peers;

/// <summary>
/// Reports addresses that differ between the log, the configuration file and the handshakes of nodes, so that an operator can
/// correct them. Nodes that have moved still find each other, because a node tries the addresses from all three sources.
/// </summary>
internal sealed class AddressCheck(ReplicaContext context, PeerDirectory peers)
{
    /// <summary>
    /// How long a starting node waits for a leader before the node reports that its own address differs from the log. The node
    /// waits because a leader may have the new address in an entry that this node has not received yet.
    /// </summary>
    private const int LeaderTimeoutMs = 10_000;

    /// <summary>How long a link may take to come up after a node has introduced itself.</summary>
    private const int LinkTimeoutMs = 2_000;

    private readonly long _startedMs = context.NowMs;
    private readonly NodeMap<UnlinkedMember> _unlinked = new();
    private bool _isOwnAddressChecked;

    /// <summary>A member that has sent a handshake, but to which no link has come up yet.</summary>
    private readonly record struct UnlinkedMember(NodeId Node, string Address, long SinceMs, bool IsReported);

    /// <summary>Whether the configuration file must still be compared with the members.</summary>
    public bool MustCheckFile { get; set; }

    private NodeId Self => context.Identity.Server.Node;

    public void OnMet(ServerIdentity peer, string? address)
    {
        NodeId node = peer.Server.Node;
        if (address is null || node == Self || !peers.MayBeOfSameCluster(peer) || !peers.IsKnownMember(node))
        {
            return;
        }

        bool isKnown = _unlinked.TryGetValue(node, out UnlinkedMember known);
        if (isKnown ? known.Address != address : _unlinked.Count < Membership.MaxMembers)
        {
            _unlinked[node] = new UnlinkedMember(node, address, context.NowMs, IsReported: false);
        }
    }

    public void OnLinkUp(NodeId node) => _unlinked.Remove(node);

    public void OnTick()
    {
        if (!_isOwnAddressChecked)
        {
            CheckOwnAddress();
        }

        if (context.Core.Role == Role.Leader)
        {
            ReportUnreachableCaller();
        }
    }

    /// <summary>
    /// Compares the configuration file with the members. Call it only when this node has caught up, because the last log entry
    /// may change the address of a member.
    /// </summary>
    public void CheckFile()
    {
        MustCheckFile = false;
        foreach (Member configured in context.Options.Members)
        {
            Member? member = context.Core.Membership!.Find(configured.Node);
            bool isSame = (member?.PeerAddress, member?.ClientAddress) == (configured.PeerAddress, configured.ClientAddress);
            if (member is { IsStandby: true })
            {
                context.Ports.Report(new StandbyConfigured(member.Node));
            }
            else if (!isSame)
            {
                context.Ports.Report(new ConfiguredAddressDiffers(configured, member));
            }
        }
    }

    private void CheckOwnAddress()
    {
        if (context.Core.Leader is not null)
        {
            _isOwnAddressChecked = true;
            return;
        }

        if (context.NowMs - _startedMs < LeaderTimeoutMs)
        {
            return;
        }

        _isOwnAddressChecked = true;
        Member? configured = context.Options.Members.FirstOrDefault(member => member.Node == Self);
        Member? known = context.Core.Membership?.Find(Self);
        if (configured is not null && known is not null && known.PeerAddress != configured.PeerAddress)
        {
            context.Ports.Report(new OwnAddressUnknown(configured.PeerAddress, known.PeerAddress));
        }
    }

    private void ReportUnreachableCaller()
    {
        foreach (UnlinkedMember unlinked in _unlinked)
        {
            bool isUnreachable = !unlinked.IsReported && !peers.IsLinked(unlinked.Node)
                && context.NowMs - unlinked.SinceMs >= LinkTimeoutMs;
            if (isUnreachable && context.Core.Membership!.Find(unlinked.Node) is { } member
                && member.PeerAddress != unlinked.Address)
            {
                _unlinked[unlinked.Node] = unlinked with { IsReported = true };
                context.Ports.Report(new MemberAddressWrong(unlinked.Node, unlinked.Address, member.PeerAddress));
                return;
            }
        }
    }
}
