using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Replica;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>Counts why servers refuse votes.</summary>
internal sealed class VoteRequests(SituationCounts situations)
{
    private readonly Dictionary<(ServerId From, ServerId To), Received> _last = [];

    /// <summary>Called just before a server handles a request for its vote.</summary>
    public void OnReceived(QueueReplica server, RequestVote request)
    {
        (ServerId, ServerId) pair = (request.From, server.Identity.Server);
        if (!_last.TryGetValue(pair, out Received before) || before.Term != request.Term)
        {
            RaftCore core = server.Core;
            _last[pair] = new Received(
                request.Term, core.CurrentTerm < request.Term, !request.LastLog.IsAtLeastAsUpToDateAs(core.Log.Last));
        }
    }

    /// <summary>Called when a server refuses its vote.</summary>
    public void OnRefused(ObservedServer server, RequestVoteResponse refusal)
    {
        if (refusal.PreVote)
        {
            situations.Count(Situation.PreVoteRefused);
            return;
        }

        // If this request moved the server to the new term, the server follows no leader and has not voted. Then only the
        // candidate's log can be the reason for the refusal.
        bool hasFollowed = _last.TryGetValue((refusal.To, server.Server), out Received asked)
            && asked.WasEarlier && asked.Term == refusal.Term;
        if (hasFollowed && asked.IsStale)
        {
            situations.Count(Situation.VoteRefusedStaleLog);
        }

        if (server.PreviousWasVoter)
        {
            situations.Count(Situation.WipedNodeRefusedVote);
        }
    }

    /// <summary>A request for a vote that a server received.</summary>
    /// <param name="Term">The term of the election.</param>
    /// <param name="WasEarlier">Whether the server was in an earlier term, and so was free to vote.</param>
    /// <param name="IsStale">Whether the candidate's log was behind.</param>
    private readonly record struct Received(Term Term, bool WasEarlier, bool IsStale);
}
