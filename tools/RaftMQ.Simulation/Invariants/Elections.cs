using RaftMQ.Consensus;

namespace RaftMQ.Simulation.Invariants;

/// <summary>All votes and all leaders. A server votes once in a term (I2), and a term has at most one leader (I1).</summary>
internal sealed class Elections(Findings findings)
{
    private readonly Dictionary<(ServerId Voter, ulong Term), ServerId> _votes = [];
    private readonly Dictionary<ulong, ServerId> _leaders = [];

    /// <summary>The leader of a term, or null if no leader was seen.</summary>
    public ServerId? LeaderOf(ulong term) => _leaders.TryGetValue(term, out ServerId leader) ? leader : null;

    /// <summary>
    /// Records a vote that was sent or written to the disk, and checks that the voter has no other vote in the term.
    /// </summary>
    public void RecordVote(ServerId voter, Term term, ServerId candidate)
    {
        findings.Checks++;
        if (!_votes.TryAdd((voter, term.Value), candidate) && _votes[(voter, term.Value)] != candidate)
        {
            findings.Report(
                "I2", $"server {voter} votes for {candidate} in term {term} and had voted for {_votes[(voter, term.Value)]}");
        }
    }

    /// <summary>
    /// Records that a server is the leader or sends messages as the leader, and checks that the term has no other leader.
    /// </summary>
    public void RecordLeader(ServerId leader, Term term)
    {
        findings.Checks++;
        if (!_leaders.TryAdd(term.Value, leader) && _leaders[term.Value] != leader)
        {
            findings.Report("I1", $"server {leader} is the leader of term {term}, and so is {_leaders[term.Value]}");
        }
    }
}
