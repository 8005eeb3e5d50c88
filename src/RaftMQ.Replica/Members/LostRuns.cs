using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Replica.Members;

/// <summary>
/// The leader ends the run of a node that has been silent for long, or whose process has ended. So other consumers get the
/// messages that the node's consumers held. A process that is still alive has closed its connections by then
/// (docs/decisions/0031), and opens a new run later.
/// </summary>
/// <param name="peers">Which processes seem to have ended.</param>
internal sealed class LostRuns(ReplicaContext context, PeerDirectory peers)
{
    /// <summary>The time in which a node that only looks dead closes its connections.</summary>
    private const int LooksDeadMs = 200;

    /// <summary>For each node: its run, and when this leader first saw that run.</summary>
    private readonly Dictionary<uint, (uint Run, long SinceMs)> _known = [];
    private (uint Node, long SinceMs) _suspect;
    private LogPosition _proposed;
    private Term _term;

    /// <summary>When each node was heard, and what it says about the others.</summary>
    public LeaderContacts Contacts { get; } = new(context);

    /// <inheritdoc cref="StatusReport.EndedNode"/>
    public uint EndedNode => _suspect.Node;

    public void OnTick()
    {
        Contacts.OnTick();
        if (!context.LeadsWithFullState || context.Core.CurrentTerm != _term)
        {
            (_term, _suspect) = (context.Core.CurrentTerm, default);
            _known.Clear();
            return;
        }

        uint suspect = 0;
        foreach (RunInfo run in context.Machine.LiveRuns)
        {
            var node = new NodeId(run.Node);
            if (node != context.Identity.Server.Node)
            {
                suspect = suspect == 0 && peers.HasEnded(node) ? run.Node : suspect;
                EndIf(run, IsSilent(run) || HasEnded(node));
            }
        }

        _suspect = suspect == _suspect.Node ? _suspect : (suspect, context.NowMs);
    }

    /// <summary>
    /// A new leader waits the whole time, because the leader before it may just have confirmed the node. A removed node is no
    /// longer heard.
    /// </summary>
    private bool IsSilent(RunInfo run)
    {
        if (!_known.TryGetValue(run.Node, out (uint Run, long SinceMs) known) || known.Run != run.Id)
        {
            _known[run.Node] = known = (run.Id, context.NowMs);
        }

        long heardMs = Math.Max(known.SinceMs, Contacts.HeardMs(new NodeId(run.Node)) ?? long.MinValue);
        return context.NowMs - heardMs >= run.LostAfterMs;
    }

    /// <summary>One link can look like a dead process, so a majority must have seen the end.</summary>
    private bool HasEnded(NodeId node) =>
        node.Value == _suspect.Node && peers.HasEnded(node) && context.NowMs - _suspect.SinceMs >= LooksDeadMs
        && HasMajoritySeenEnd(node);

    private bool HasMajoritySeenEnd(NodeId node) =>
        Quorum.IsMajority(context.Core.Membership!, server => server == context.Identity.Server || Contacts.SawEnd(server, node));

    private void EndIf(RunInfo run, bool isLost)
    {
        bool isUnderWay = _proposed.Term == context.Core.CurrentTerm && _proposed.Index > context.Applied.Index;
        if (isLost && !isUnderWay)
        {
            ProposeResult result = context.Core.Propose(context.Clock.Now, BatchWriter.Alone(new EndRun(run.Id)));
            _proposed = result.Outcome == ProposeOutcome.Proposed ? result.Position : _proposed;
        }
    }
}
