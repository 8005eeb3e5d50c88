using RaftMQ.Consensus;

namespace RaftMQ.Replica.Peers;

/// <summary>
/// The leader's side of <see cref="CutOffDetector"/>: when this leader last heard each node, and what it may confirm to the node.
/// All times are taken at ticks, because the clock is old between two ticks, and very old after a pause of the process.
/// </summary>
internal sealed class LeaderContacts(ReplicaContext context)
{
    private readonly Dictionary<NodeId, Contact> _contacts = [];

    /// <summary>For each recent tick: the rounds of heartbeats after this round began later.</summary>
    private readonly Queue<(ulong Round, long Ms)> _ticks = new();
    private Term _term;

    /// <summary>
    /// The latest time before which no later leader was elected, in monotonic milliseconds. Null unless this node leads and a
    /// majority has responded it.
    /// </summary>
    public long? LedMs { get; private set; }

    /// <summary>Whether a node should get its confirmation now, and not with the next report.</summary>
    public bool HasUrgentConfirmation { get; private set; }

    /// <summary>When a node was last heard in this term, in monotonic milliseconds.</summary>
    public long? HeardMs(NodeId node) => _contacts.GetValueOrDefault(node)?.HeardMs;

    /// <summary>Whether a server that replies says that the process of a node has ended.</summary>
    public bool SawEnd(ServerId witness, NodeId node) =>
        _contacts.GetValueOrDefault(witness.Node)?.EndedNode == node.Value
        && context.Core.Peers.TryGetValue(witness.Node, out PeerProgress? peer) && context.Core.IsActive(peer);

    /// <summary>
    /// Returns the <see cref="StatusReport.Stamp"/> for a node. If this node last knew that it leads before it heard the stamp,
    /// the confirmed time is earlier by the difference.
    /// </summary>
    public ulong Confirm(NodeId node)
    {
        if (_contacts.GetValueOrDefault(node) is not { } contact || ConfirmableMs(contact) is not { } confirmedMs)
        {
            return 0;
        }

        contact.ConfirmedMs = confirmedMs;
        return unchecked(contact.Stamp - (ulong)(contact.StampMs - confirmedMs));
    }

    public void OnReport(StatusReport report)
    {
        if (context.Core.Peers.TryGetValue(report.From.Node, out PeerProgress? peer) && peer.Server == report.From)
        {
            Contact contact = ContactOf(peer);
            (contact.NewStamp, contact.EndedNode) = (report.Stamp, report.EndedNode);
        }
    }

    /// <summary>Call this after the tick of the core.</summary>
    public void OnTick()
    {
        HasUrgentConfirmation = false;
        if (context.Core.Role != Role.Leader || context.Core.CurrentTerm != _term)
        {
            (_term, LedMs) = (context.Core.CurrentTerm, null);
            _contacts.Clear();
            _ticks.Clear();
        }

        if (context.Core.Role == Role.Leader)
        {
            UpdateLed();
            foreach (PeerProgress peer in context.Core.Peers)
            {
                Update(peer, ContactOf(peer));
            }
        }
    }

    /// <summary>
    /// Before the first commit of this term, the log of another server may still win an election. That log may contain the end of
    /// a run.
    /// </summary>
    private void UpdateLed()
    {
        _ticks.Enqueue((context.Core.Round, context.NowMs));
        ulong confirmed = context.Core.HasCommittedInOwnTerm ? context.Core.ConfirmedRound : 0;
        while (_ticks.TryPeek(out (ulong Round, long Ms) tick)
            && (tick.Round < confirmed || context.NowMs - tick.Ms > context.Options.CutOffMilliseconds))
        {
            _ticks.Dequeue();
            LedMs = tick.Round < confirmed ? tick.Ms : LedMs;
        }
    }

    /// <summary>
    /// A report counts only while its node also replies to heartbeats. A node that only sends cannot get its confirmation, and
    /// must not keep its consumers.
    /// </summary>
    private void Update(PeerProgress peer, Contact contact)
    {
        if (contact.NewStamp != 0 && context.Core.IsActive(peer))
        {
            (contact.Stamp, contact.StampMs, contact.NewStamp) = (contact.NewStamp, context.NowMs, 0);
            contact.HeardMs = context.NowMs;
        }
        else if (peer.SilentTicks <= 1)
        {
            contact.HeardMs = context.NowMs;
        }

        HasUrgentConfirmation |= ConfirmableMs(contact) is { } confirmableMs
            && (contact.ConfirmedMs is not { } beforeMs || confirmableMs - beforeMs >= 2 * context.Options.ReportMilliseconds);
    }

    private long? ConfirmableMs(Contact contact) =>
        contact.Stamp != 0 && LedMs is { } ledMs ? Math.Min(contact.StampMs, ledMs) : null;

    private Contact ContactOf(PeerProgress peer)
    {
        if (!_contacts.TryGetValue(peer.Server.Node, out Contact? contact))
        {
            _contacts[peer.Server.Node] = contact = new Contact();
        }

        return contact;
    }

    private sealed class Contact
    {
        public long? HeardMs { get; set; }

        /// <summary>A stamp that has arrived and does not count yet; 0 if there is none.</summary>
        public ulong NewStamp { get; set; }

        /// <summary>The last stamp that counts; 0 if there is none.</summary>
        public ulong Stamp { get; set; }

        /// <summary>A time at which <see cref="Stamp"/> had arrived.</summary>
        public long StampMs { get; set; }

        /// <summary>The time on this leader's clock that it has confirmed last.</summary>
        public long? ConfirmedMs { get; set; }

        public uint EndedNode { get; set; }
    }
}
