using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Playground.Playbacks;
using RaftMQ.Replica.Peers;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Views;

/// <summary>The messages in flight, between nodes and to or from clients.</summary>
internal sealed class Flights
{
    private readonly SimulatedCluster _cluster;
    private readonly Journal _journal;
    private readonly List<Flight> _flights = [];
    private int _lastId;

    public Flights(SimulatedCluster cluster, Journal journal)
    {
        (_cluster, _journal) = (cluster, journal);
        cluster.Network.OnSent = OnSent;
    }

    public IEnumerable<Flight> InFlight => _flights.Where(flight => flight.ArrivesAt > _cluster.Now);

    public Flight Add(string from, string to, string kind, string label, long arrivesAt)
    {
        _flights.Add(new Flight(++_lastId, from, to, kind, label, _cluster.Now, arrivesAt));
        return _flights[^1];
    }

    /// <summary>Removes the messages that have arrived. Call this after each moment.</summary>
    public void Update()
    {
        for (int i = _flights.Count - 1; i >= 0; i--)
        {
            if (_flights[i].ArrivesAt <= _cluster.Now)
            {
                if (!_flights[i].IsLost && !_flights[i].Kind.StartsWith("heartbeat", StringComparison.Ordinal))
                {
                    _journal.Mark();
                }

                _flights.RemoveAt(i);
            }
        }
    }

    private void OnSent(PeerMessage message, long? arrivesAt)
    {
        if (Describe(message) is var (kind, label))
        {
            long arrival = arrivesAt ?? _cluster.Now + ManualPlayback.DelayUs;
            Add(message.From.Node.ToString(), message.To.Node.ToString(), kind, label, arrival).IsLost = arrivesAt is null;
        }
    }

    /// <summary>
    /// Returns the kind and the label of a message in the picture, or null if the message is not shown. Status reports and
    /// notices are not shown, because they are not part of Raft.
    /// </summary>
    private (string Kind, string Label)? Describe(PeerMessage message) => message switch
    {
        BatchMessage => ("request", "forward"),
        BootstrapMessage when _cluster.Nodes[(int)message.To.Node.Value].Replica is { Core.Membership: null } => ("append", "#1"),
        RaftPeerMessage { Message: var raft } => raft switch
        {
            AppendEntries { Entries.Length: 0 } => ("heartbeat", string.Empty),
            AppendEntries { Entries.Span: [var only] } => ("append", $"#{only.Index}"),
            AppendEntries { Entries.Span: [var first, .., var last] } => ("append", $"#{first.Index}–{last.Index}"),
            AppendEntriesResponse { Success: false } => ("refusal", "no match"),
            AppendEntriesResponse reply => IsNews(reply) ? ("stored", $"#{reply.MatchIndex} ✓") : ("heartbeat-reply", ""),
            RequestVote ask => ("ask", ask.PreVote ? "pre-vote?" : "vote?"),
            RequestVoteResponse vote => vote.Granted ? ("grant", "yes") : ("refusal", "no"),
            InstallSnapshot install => install.IsPiece ? ("snapshot", "snapshot") : ("heartbeat", string.Empty),
            InstallSnapshotResponse reply => reply.IsInstalled ? ("stored", "installed") : ("heartbeat-reply", string.Empty),
            TimeoutNow => ("ask", "take over"),
            ReadIndexRequest or ReadIndexResponse => ("heartbeat-reply", string.Empty),
            _ => null,
        },
        _ => null,
    };

    /// <summary>Whether a reply acknowledges entries for the first time.</summary>
    private bool IsNews(AppendEntriesResponse reply) =>
        _cluster.Nodes[(int)reply.To.Node.Value].Replica is { } leader
        && leader.Core.Peers.TryGetValue(reply.From.Node, out PeerProgress? peer) && reply.MatchIndex > peer.MatchIndex;
}

/// <summary>A message in flight. Sender and receiver are node ids or the names of clients.</summary>
internal sealed record Flight(int Id, string From, string To, string Kind, string Label, long SentAt, long ArrivesAt)
{
    public bool IsLost { get; set; }
}
