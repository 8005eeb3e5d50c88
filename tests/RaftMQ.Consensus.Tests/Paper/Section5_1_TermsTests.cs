using RaftMQ.Consensus.Messages;
using static RaftMQ.Consensus.Tests.Paper.Server;

namespace RaftMQ.Consensus.Tests.Paper;

/// <summary>§5.1 Raft basics, and "Rules for Servers" of Figure 2.</summary>
public sealed class Section5_1_TermsTests
{
    [Fact]
    public void A_server_starts_as_a_follower_in_its_stored_term()
    {
        Server server = WithVote(7, S2, 1, 1);

        server.Core.Role.ShouldBe(Role.Follower);
        server.Core.CurrentTerm.ShouldBe(new Term(7));
        server.Core.VotedFor.ShouldBe(S2);
    }

    [Fact]
    public void A_newer_term_from_a_leader_is_stored_without_a_vote()
    {
        Server server = WithVote(2, S2, 1, 1);

        server.Receive(Replicates(S3, 5, At(2, 1), 0));

        server.Core.CurrentTerm.ShouldBe(new Term(5));
        server.LastHardState.ShouldBe(new HardState(new Term(5), null));
        server.Core.Leader.ShouldBe(S3);
    }

    [Fact]
    public void A_leader_that_learns_of_a_newer_term_becomes_a_follower()
    {
        Server leader = WithLog(1, 1).Elected();

        leader.Receive(new AppendEntriesResponse(S2, S1, new Term(9), false, LogIndex.Zero, LogPosition.Zero, 0, true));

        leader.Core.Role.ShouldBe(Role.Follower);
        leader.Core.CurrentTerm.ShouldBe(new Term(9));
    }

    [Fact]
    public void A_candidate_that_learns_of_a_newer_term_becomes_a_follower()
    {
        Server candidate = WithLog(1).Ticks(2 * ElectionTimeoutTicks);

        candidate.Receive(new RequestVoteResponse(S2, S1, new Term(9), true, false));

        candidate.Core.Role.ShouldBe(Role.Follower);
        candidate.Core.CurrentTerm.ShouldBe(new Term(9));
    }

    [Fact]
    public void A_request_of_an_older_term_gets_a_response_with_the_current_term()
    {
        Server server = WithVote(5, null, 1, 1);

        server.Receive(Replicates(S2, 3, At(2, 1), 2) with { ReadRound = 1_000 });

        AppendEntriesResponse response = server.Sent<AppendEntriesResponse>().ShouldHaveSingleItem();
        response.Success.ShouldBeFalse();
        response.Term.ShouldBe(new Term(5));
        response.ReadRound.ShouldBe(0UL, "after a restart S2 may lead term 5, and round 1,000 would confirm its new reads");
        server.Core.CommitIndex.ShouldBe(LogIndex.Zero);
    }

    [Fact]
    public void A_second_leader_of_the_same_term_is_ignored()
    {
        Server leader = WithLog(1, 1).Elected();
        leader.Core.Receive(Replicates(S2, leader.Core.CurrentTerm.Value, At(2, 1), 0)).ShouldNotBeNull();
        leader.Core.Role.ShouldBe(Role.Leader);

        Server follower = WithLog(1, 1).Receive(Replicates(S2, 2, At(2, 1), 0));
        follower.Core.Receive(Replicates(S3, 2, At(2, 1), 0)).ShouldNotBeNull();
        follower.Core.Receive(Installs(S3, 2, At(5, 1), 0, 1)).ShouldNotBeNull();
        follower.Core.Leader.ShouldBe(S2);
    }

    [Fact]
    public void Messages_for_or_from_an_unknown_incarnation_have_no_effect()
    {
        Server server = WithLog(1, 1);

        server.Receive(new RequestVote(S2, S1 with { Incarnation = 77 }, new Term(8), false, At(2, 1), false));
        server.Receive(AsksForVote(S2 with { Incarnation = 77 }, 8, At(9, 7)));

        server.Core.CurrentTerm.ShouldBe(new Term(1));
        server.Sent().ShouldBeEmpty();
    }
}
