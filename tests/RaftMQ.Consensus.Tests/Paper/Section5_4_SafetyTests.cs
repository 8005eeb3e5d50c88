using static RaftMQ.Consensus.Tests.Paper.Server;

namespace RaftMQ.Consensus.Tests.Paper;

/// <summary>§5.4 Safety: which server may be elected, and which entries may be committed.</summary>
public sealed class Section5_4_SafetyTests
{
    [Theory]
    [InlineData(3, 2, true)]
    [InlineData(4, 2, true)]
    [InlineData(2, 2, false)]
    [InlineData(9, 1, false)]
    [InlineData(1, 3, true)]
    public void A_voter_refuses_a_candidate_with_an_older_log(ulong lastIndex, ulong lastTerm, bool granted)
    {
        Server voter = WithLog(1, 1, 2);

        voter.Receive(AsksForVote(S2, 5, At(lastIndex, lastTerm)));

        voter.Sent<Messages.RequestVoteResponse>().ShouldHaveSingleItem().Granted.ShouldBe(granted);
    }

    [Fact]
    public void An_entry_of_the_current_term_is_committed_when_it_is_durable_on_a_majority()
    {
        Server leader = Of(5, 1).Elected();

        leader.Acknowledges(S2, 2).Core.CommitIndex.ShouldBe(LogIndex.Zero);
        leader.Acknowledges(S3, 2).Core.CommitIndex.ShouldBe(new LogIndex(2));
    }

    [Fact]
    public void An_entry_of_an_earlier_term_is_not_committed_by_counting()
    {
        // Figure 8. There are five servers, and three entries of term 1. Entry 4 is the no-op.
        Server leader = Of(5, 1, 1, 1).Elected();

        leader.Acknowledges(S2, 3).Acknowledges(S3, 3).Acknowledges(S4, 3).Acknowledges(S5, 3);
        leader.Core.CommitIndex.ShouldBe(LogIndex.Zero);

        leader.Acknowledges(S2, 4).Acknowledges(S3, 4).Core.CommitIndex.ShouldBe(new LogIndex(4));
    }

    [Fact]
    public void A_leader_counts_itself_only_for_durable_entries()
    {
        Server leader = WithLog(1).Elected();
        leader.Acknowledges(S2, 2);
        leader.DiskIsHeld = true;
        leader.Propose();

        leader.Acknowledges(S2, 3).Core.CommitIndex.ShouldBe(new LogIndex(2));
        leader.CompleteDisk().Core.CommitIndex.ShouldBe(new LogIndex(3));
    }

    [Fact]
    public void A_new_leader_appends_an_entry_of_its_own_term()
    {
        Server leader = WithLog(1, 1).Elected();

        leader.Core.Log.Last.ShouldBe(At(3, 2));
        leader.Core.HasCommittedInOwnTerm.ShouldBeFalse();
        leader.Acknowledges(S2, 3).Core.HasCommittedInOwnTerm.ShouldBeTrue();
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 3)]
    [InlineData(6, 4)]
    [InlineData(7, 4)]
    [InlineData(8, 5)]
    [InlineData(9, 5)]
    public void A_majority_is_more_than_half_of_the_voters(int voters, int majority)
    {
        var membership = new Membership(
            [.. Enumerable.Range(1, voters).Select(i => new Member(new NodeId((uint)i), (ulong)i, "a:1", "a:2"))]);
        membership.Majority.ShouldBe(majority);
        for (int reachedBy = 0; reachedBy <= voters; reachedBy++)
        {
            ulong reached = Quorum.ReachedByMajority(membership, server => server.Node.Value <= reachedBy ? 7UL : 0UL);
            reached.ShouldBe(reachedBy >= majority ? 7UL : 0UL, $"{reachedBy} of {voters}");
        }
    }
}
