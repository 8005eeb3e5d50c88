using RaftMQ.Consensus.Messages;
using static RaftMQ.Consensus.Tests.Paper.Server;

namespace RaftMQ.Consensus.Tests.Paper;

/// <summary>
/// Parts of the thesis that go beyond the paper: leadership transfer (3.10), replaced servers (4), stepping down (6.2), reads
/// (6.4) and pre-votes (9.6).
/// </summary>
public sealed class ThesisExtensionTests
{
    [Fact]
    public void A_pre_vote_changes_neither_the_term_nor_the_vote()
    {
        Server voter = WithLog(1, 1);

        voter.Receive(AsksForVote(S2, 2, At(2, 1), preVote: true));

        voter.Sent<RequestVoteResponse>().ShouldHaveSingleItem()
            .ShouldBe(new RequestVoteResponse(S1, S2, new Term(2), true, true));
        voter.Core.CurrentTerm.ShouldBe(new Term(1));
        voter.LastHardState.ShouldBeNull();
    }

    [Fact]
    public void A_server_that_hears_a_leader_refuses_votes_and_ignores_the_term()
    {
        Server voter = WithLog(1, 1);
        voter.Receive(Replicates(S2, 1, At(2, 1), 0));
        voter.Sent();

        voter.Receive(AsksForVote(S3, 9, At(2, 1)));
        voter.Receive(AsksForVote(S3, 9, At(2, 1), preVote: true));

        voter.Sent<RequestVoteResponse>().Select(response => (response.PreVote, response.Granted))
            .ShouldBe([(false, false), (true, false)]);
        voter.Core.CurrentTerm.ShouldBe(new Term(1));
    }

    /// <summary>A voter with a higher term refuses all entries, so it can follow again only after an election.</summary>
    [Fact]
    public void A_late_refusal_of_a_pre_vote_deposes_a_leader_only_with_a_higher_term()
    {
        Server leader = WithLog(1, 1).Elected();
        Term led = leader.Core.CurrentTerm;

        leader.Receive(new RequestVoteResponse(S3, S1, led, PreVote: true, Granted: false));
        leader.Core.Role.ShouldBe(Role.Leader);

        leader.Receive(new RequestVoteResponse(S3, S1, led.Next, PreVote: true, Granted: false));
        (leader.Core.Role, leader.Core.CurrentTerm).ShouldBe((Role.Follower, led.Next));
    }

    [Fact]
    public void A_leadership_transfer_gets_votes_although_the_leader_is_alive()
    {
        Server voter = WithLog(1, 1);
        voter.Receive(Replicates(S2, 1, At(2, 1), 0));
        voter.Sent();

        voter.Receive(AsksForVote(S3, 2, At(2, 1), transfer: true));

        voter.Sent<RequestVoteResponse>().ShouldHaveSingleItem().Granted.ShouldBeTrue();
    }

    [Fact]
    public void A_voter_grants_pre_votes_after_its_connection_to_the_leader_broke_until_the_leader_is_heard()
    {
        Server voter = WithLog(1, 1);
        voter.Receive(Replicates(S2, 1, At(2, 1), 0));
        voter.Core.OnLinkDown(S2);
        voter.Sent();
        voter.Receive(AsksForVote(S3, 2, At(2, 1), preVote: true)).Sent<RequestVoteResponse>().ShouldHaveSingleItem().Granted
            .ShouldBeTrue();

        voter.Receive(Replicates(S2, 1, At(2, 1), 0));
        voter.Sent();
        voter.Receive(AsksForVote(S3, 2, At(2, 1), preVote: true)).Sent<RequestVoteResponse>().ShouldHaveSingleItem().Granted
            .ShouldBeFalse();
    }

    [Fact]
    public void A_refused_pre_vote_is_repeated_soon_after_the_connection_to_the_leader_broke()
    {
        Server server = WithLog(1, 1);
        server.Receive(Replicates(S2, 1, At(2, 1), 0));
        server.Core.OnLinkDown(S2);
        server.Ticks(HeartbeatTicks + 1);
        server.Receive(new RequestVoteResponse(S3, S1, new Term(1), true, false));
        server.Sent<RequestVote>().ShouldNotBeEmpty();

        server.Ticks(2 * HeartbeatTicks);

        server.Sent<RequestVote>().ShouldAllBe(request => request.PreVote);
        server.Core.CurrentTerm.ShouldBe(new Term(1));
        server.Ticks(2 * HeartbeatTicks).Sent<RequestVote>().ShouldNotBeEmpty();
    }

    [Fact]
    public void Servers_that_lose_their_leader_together_campaign_one_after_the_other()
    {
        // The order is that of the node ids. After server 3 comes server 1. After server 2 come servers 3 and 1.
        Suspects(S3).Ticks(1).Sent<RequestVote>().ShouldNotBeEmpty();
        Server second = Suspects(S2);
        second.Ticks(1 + (HeartbeatTicks / 2)).Sent<RequestVote>().ShouldBeEmpty();
        second.Ticks(1).Sent<RequestVote>().ShouldNotBeEmpty();

        static Server Suspects(ServerId leader)
        {
            Server server = WithLog(1, 1);
            server.Receive(Replicates(leader, 1, At(2, 1), 0));
            server.Core.OnLinkDown(leader);
            return server;
        }
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(false, false, true)]
    [InlineData(false, true, false)]
    public void A_server_does_not_wait_for_a_candidate_that_it_has_refused(bool noticesFirst, bool hearsLeader, bool campaigns)
    {
        Server second = WithLog(1, 1);
        second.Receive(Replicates(S2, 1, At(2, 1), 0));
        if (noticesFirst)
        {
            second.Core.OnLinkDown(S2);
        }

        second.Receive(new RequestVote(S3, S1, new Term(2), true, At(1, 1), false));
        if (hearsLeader)
        {
            second.Receive(Replicates(S2, 1, At(2, 1), 0));
        }

        second.Core.OnLinkDown(S2);

        (second.Ticks(1).Sent<RequestVote>().Length > 0).ShouldBe(campaigns);
    }

    [Fact]
    public void A_lost_election_is_followed_by_another_one_soon()
    {
        Server server = WithLog(1, 1);
        server.Core.OnLinkUp(S2);
        server.Core.OnLinkUp(S3);
        server.Receive(Replicates(S3, 1, At(2, 1), 0));
        server.Core.OnLinkDown(S3);
        server.Ticks(1).Receive(new RequestVoteResponse(S2, S1, new Term(2), true, true));
        server.Sent<RequestVote>().ShouldContain(request => !request.PreVote);

        // Server 2 has voted for itself, and server 3 is down.
        server.Receive(new RequestVoteResponse(S2, S1, new Term(2), false, false));

        RequestVote[] again = server.Ticks(1).Sent<RequestVote>();
        again.ShouldNotBeEmpty();
        again.ShouldAllBe(request => request.PreVote && request.Term == new Term(3));
    }

    [Fact]
    public void A_leader_that_hears_no_majority_for_an_election_timeout_steps_down()
    {
        Server leader = WithLog(1, 1).Elected();

        leader.Ticks(ElectionTimeoutTicks - 1).Core.Role.ShouldBe(Role.Leader);
        leader.Ticks(1);

        leader.Core.Role.ShouldBe(Role.Follower);
        leader.Core.Leader.ShouldBeNull();
    }

    [Fact]
    public void A_leader_stays_while_a_large_message_of_a_follower_arrives()
    {
        Server leader = WithLog(1, 1).Elected();

        for (int i = 0; i < 5 * ElectionTimeoutTicks; i++)
        {
            leader.Ticks(1).Core.OnBytesFrom(S2);
        }

        leader.Core.Role.ShouldBe(Role.Leader);
        leader.Peer(S2).MatchIndex.ShouldBe(LogIndex.Zero);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public void Only_the_bytes_of_its_leader_keep_a_follower_from_an_election(uint sender, bool startsElection)
    {
        Server follower = WithLog(1, 1).Receive(Replicates(S2, 1, At(2, 1), 0));
        follower.Sent();

        for (int i = 0; i < 5 * ElectionTimeoutTicks; i++)
        {
            follower.Ticks(1).Core.OnBytesFrom(Id(sender));
        }

        RaftMessage[] sent = follower.Sent();
        sent.OfType<RequestVote>().Any().ShouldBe(startsElection);
        sent.OfType<AppendEntriesResponse>().Any().ShouldBe(!startsElection, "the leader must hear its follower, too");
        sent.OfType<AppendEntriesResponse>().ShouldAllBe(response => !response.Success && response.ReadRound == 0);
    }

    [Fact]
    public void The_disk_space_of_a_silent_server_does_not_count()
    {
        Server leader = WithLog(1, 1).Elected();
        leader.Receive(
            new AppendEntriesResponse(S3, S1, new Term(2), true, new LogIndex(3), LogPosition.Zero, 0, AcceptsPublishes: false));
        leader.Core.MajorityAcceptsPublishes.ShouldBeTrue("S2 has not responded yet");

        for (int i = 0; i < ElectionTimeoutTicks; i++)
        {
            leader.Receive(new AppendEntriesResponse(
                S3, S1, new Term(2), true, new LogIndex(3), LogPosition.Zero, 0, AcceptsPublishes: false));
            leader.Ticks(1);
        }

        leader.Core.MajorityAcceptsPublishes.ShouldBeFalse();
        leader.Core.Role.ShouldBe(Role.Leader);
    }

    [Fact]
    public void A_server_that_voted_is_told_the_term_when_it_reconnects()
    {
        Server candidate = Of(5, 1, 1).Ticks(2 * ElectionTimeoutTicks);
        candidate.Receive(new RequestVoteResponse(S2, S1, new Term(2), true, true))
            .Receive(new RequestVoteResponse(S3, S1, new Term(2), true, true));
        candidate.Receive(new RequestVoteResponse(S2, S1, new Term(2), false, true));
        candidate.Sent();

        candidate.Core.OnLinkUp(S2);

        candidate.Sent<HistoryNotice>().ShouldHaveSingleItem().Term.ShouldBe(new Term(2));
        candidate.Core.OnLinkUp(S3);
        candidate.Sent<HistoryNotice>().ShouldBeEmpty("a pre-vote confirms nothing");
    }

    [Fact]
    public void A_disk_with_free_space_counts_again()
    {
        Server leader = WithLog(1, 1).Elected();
        foreach (bool accepts in new[] { false, true })
        {
            foreach (ServerId follower in new[] { S2, S3 })
            {
                leader.Receive(
                    new AppendEntriesResponse(follower, S1, new Term(2), true, new LogIndex(3), LogPosition.Zero, 0, accepts));
            }

            leader.Core.MajorityAcceptsPublishes.ShouldBe(accepts);
        }
    }

    [Fact]
    public void The_responses_of_an_unknown_incarnation_do_not_keep_a_leader_in_office()
    {
        var unknownIncarnation = new ServerId(S2.Node, 99);
        Server leader = WithLog(1, 1).Elected();
        leader.Core.OnLinkUp(unknownIncarnation);
        for (int i = 0; i < ElectionTimeoutTicks; i++)
        {
            leader.Acknowledges(unknownIncarnation, 2);
            leader.Ticks(1);
        }

        leader.Core.Role.ShouldBe(Role.Follower);
    }

    [Fact]
    public void A_leader_that_hears_a_majority_continues_to_lead()
    {
        Server leader = WithLog(1, 1).Elected();
        for (int i = 0; i < 10 * ElectionTimeoutTicks; i++)
        {
            leader.Acknowledges(S3, 2);
            leader.Ticks(1);
        }

        leader.Core.Role.ShouldBe(Role.Leader);
    }

    [Fact]
    public void A_read_waits_for_a_commit_in_the_current_term_and_for_a_later_round()
    {
        Server leader = WithLog(1, 1).Elected();
        leader.Core.RequestRead(new ReadId(1)).ShouldBeTrue();
        var output = new RaftOutput();
        leader.Core.Drain(output);
        output.ReadsReady.ShouldBeEmpty();

        leader.Core.Receive(new AppendEntriesResponse(S2, S1, new Term(2), true, new LogIndex(3), LogPosition.Zero, 0, true));
        output.Clear();
        leader.Core.Drain(output);
        output.ReadsReady.ShouldBeEmpty("this acknowledgement answers an earlier round");
        ulong round = output.SendNow.OfType<AppendEntries>().First().ReadRound;

        leader.Core.Receive(new AppendEntriesResponse(S2, S1, new Term(2), true, new LogIndex(3), LogPosition.Zero, round, true));
        output.Clear();
        leader.Core.Drain(output);
        output.ReadsReady.ShouldBe([new ReadReady(new ReadId(1), new LogIndex(3))]);
    }

    [Fact]
    public void A_repeated_read_request_gets_a_response_again()
    {
        Server leader = WithLog(1, 1).Elected();
        leader.Acknowledges(S2, 3);
        for (ulong round = 1; round <= 2; round++)
        {
            leader.Sent();
            leader.Receive(new ReadIndexRequest(S3, S1, new Term(2), new ReadId(7)));
            ulong asked = leader.Sent<AppendEntries>().Max(append => append.ReadRound);
            leader.Acknowledges(S2, 3, asked);

            leader.Sent<ReadIndexResponse>().ShouldHaveSingleItem().To.ShouldBe(S3);
        }
    }

    [Fact]
    public void A_server_without_a_leader_refuses_reads()
    {
        WithLog(1, 1).Core.RequestRead(new ReadId(1)).ShouldBeFalse();
    }

    [Fact]
    public void A_leader_refuses_proposals_during_a_leadership_transfer()
    {
        Server leader = WithLog(1, 1).Elected().ConnectedToAll();
        leader.Acknowledges(S2, 3);
        leader.Sent();

        leader.Core.TransferLeadership(S2.Node).ShouldBeTrue();

        leader.Sent<TimeoutNow>().ShouldHaveSingleItem().To.ShouldBe(S2);
        leader.Propose().Outcome.ShouldBe(ProposeOutcome.NotLeader);
    }

    [Fact]
    public void The_response_to_the_latest_forwarded_read_also_serves_the_earlier_ones()
    {
        Server follower = WithLog(1, 1).Receive(Replicates(S2, 1, At(2, 1), 2));
        follower.Sent();
        follower.Core.RequestRead(new ReadId(7)).ShouldBeTrue();
        follower.Core.RequestRead(new ReadId(8)).ShouldBeTrue();
        follower.Sent<ReadIndexRequest>().ShouldHaveSingleItem().Read.ShouldBe(new ReadId(8));
        follower.Core.RequestRead(new ReadId(9)).ShouldBeTrue();
        follower.Sent<ReadIndexRequest>().ShouldHaveSingleItem().Read.ShouldBe(new ReadId(9));

        follower.Receive(new ReadIndexResponse(S2, S1, new Term(1), new ReadId(8), new LogIndex(5)));
        follower.ReadsReady.ShouldBe(
            [new ReadReady(new ReadId(7), new LogIndex(5)), new ReadReady(new ReadId(8), new LogIndex(5))],
            "read 9 was requested later, and new entries may have been committed before it");

        follower.Ticks(HeartbeatTicks).Sent<ReadIndexRequest>().ShouldHaveSingleItem("an unanswered read is requested again").Read
            .ShouldBe(new ReadId(9));
        follower.Receive(new ReadIndexResponse(S2, S1, new Term(1), new ReadId(8), new LogIndex(5)));
        follower.Receive(new ReadIndexResponse(S2, S1, new Term(1), new ReadId(1_000), new LogIndex(5)));
        follower.Core.PendingReads.AtTheLeader.ShouldBe(1, "one answer is old, the other belongs to the previous process");
        follower.Receive(new ReadIndexResponse(S2, S1, new Term(1), new ReadId(9), new LogIndex(6)));
        follower.ReadsReady[^1].ShouldBe(new ReadReady(new ReadId(9), new LogIndex(6)));
        follower.Ticks(HeartbeatTicks).Sent<ReadIndexRequest>().ShouldBeEmpty();
    }

    [Fact]
    public void TimeoutNow_makes_a_voter_campaign_without_a_pre_vote()
    {
        Server target = WithLog(1, 1);
        target.Receive(Replicates(S2, 1, At(2, 1), 0));
        target.Sent();

        target.Receive(new TimeoutNow(S2, S1, new Term(1)));

        target.Sent<RequestVote>().ShouldBe(
        [
            new RequestVote(S1, S2, new Term(2), false, At(2, 1), true),
            new RequestVote(S1, S3, new Term(2), false, At(2, 1), true),
        ]);
    }

    [Fact]
    public void Leadership_is_transferred_only_to_a_voter()
    {
        var unknownIncarnation = new ServerId(S2.Node, 99);
        Server leader = WithLog(1, 1).Elected().ConnectedToAll();
        leader.Core.OnLinkUp(unknownIncarnation);
        leader.Acknowledges(unknownIncarnation, 3).Acknowledges(S3, 2);

        leader.Core.TransferLeadership(unknownIncarnation.Node).ShouldBeFalse("it has the whole log but is no voter");

        leader.Core.TransferLeadership(null).ShouldBeTrue();
        leader.Acknowledges(S3, 3);
        leader.Sent<TimeoutNow>().ShouldHaveSingleItem().To.ShouldBe(S3);
    }

    [Fact]
    public void A_server_that_is_no_voter_ignores_TimeoutNow()
    {
        Server server = WithLog(1, 1);
        Membership joint = server.Core.Membership!.Joint([], [S1.Node]);
        LogEntry Change(ulong index, Membership membership) =>
            new(new LogIndex(index), new Term(1), EntryKind.Membership, default, membership.Encode());
        server.Receive(Replicates(S2, 1, At(2, 1), 0, Change(3, joint), Change(4, joint.AfterJoint())));

        server.Receive(new TimeoutNow(S2, S1, new Term(1)));

        server.Core.Role.ShouldBe(Role.Follower);
        server.Core.CurrentTerm.ShouldBe(new Term(1));
    }

    [Fact]
    public void The_disk_space_of_an_unknown_incarnation_does_not_count()
    {
        var unknownIncarnation = new ServerId(S2.Node, 99);
        Server leader = WithLog(1, 1).Elected();
        leader.Core.OnLinkUp(unknownIncarnation);
        leader.Acknowledges(unknownIncarnation, 3);

        leader.Receive(
            new AppendEntriesResponse(S3, S1, new Term(2), true, new LogIndex(3), LogPosition.Zero, 0, AcceptsPublishes: false));

        leader.Core.MajorityAcceptsPublishes.ShouldBeFalse();
    }

    [Fact]
    public void An_unknown_incarnation_may_read()
    {
        var unknownIncarnation = new ServerId(S2.Node, 99);
        Server leader = WithLog(1, 1).Elected();
        leader.Core.OnLinkUp(unknownIncarnation);
        leader.Acknowledges(S3, 3).Sent();

        leader.Receive(new ReadIndexRequest(unknownIncarnation, S1, new Term(2), new ReadId(7)));
        ulong round = leader.Sent<AppendEntries>().Max(append => append.ReadRound);

        leader.Acknowledges(S3, 3, round).Sent<ReadIndexResponse>().ShouldHaveSingleItem().To.ShouldBe(unknownIncarnation);
    }

    [Fact]
    public void A_late_message_does_not_lower_the_remembered_term()
    {
        Server server = WithLog(1, 1);
        server.Receive(AsksForVote(S2, 5, At(2, 1))).Receive(AsksForVote(S2, 3, At(2, 1)));
        server.Sent();

        server.Core.OnLinkUp(S2);

        server.Sent<HistoryNotice>().ShouldHaveSingleItem().Term.ShouldBe(new Term(5));
    }

    [Fact]
    public void Leadership_is_transferred_to_the_reachable_server_with_the_most_complete_log()
    {
        Server leader = Of(5, 1, 1).Elected().ConnectedToAll();
        leader.Acknowledges(S2, 2).Acknowledges(S3, 3).Acknowledges(S4, 2);
        leader.Core.TransferLeadership(null).ShouldBeTrue();
        leader.Sent<TimeoutNow>().ShouldHaveSingleItem().To.ShouldBe(S3);

        Server other = WithLog(1, 1).Elected().ConnectedToAll();
        other.Acknowledges(S2, 3);
        for (int i = 0; i < ElectionTimeoutTicks; i++)
        {
            other.Acknowledges(S3, 3).Ticks(1);
        }

        other.Core.TransferLeadership(null).ShouldBeTrue();
        other.Sent<TimeoutNow>().ShouldHaveSingleItem().To.ShouldBe(S3);
    }

    [Fact]
    public void A_leader_without_a_majority_prefers_a_reachable_successor_to_a_more_complete_log()
    {
        Server leader = Of(5, 1, 1).Elected().ConnectedToAll();
        leader.Acknowledges(S2, 3).Sent();
        for (int i = 0; i < 2 * ElectionTimeoutTicks; i++)
        {
            leader.Acknowledges(S4, 2).Ticks(1);
        }

        leader.Core.Role.ShouldNotBe(Role.Leader);
        leader.Sent<TimeoutNow>().ShouldHaveSingleItem().To.ShouldBe(S4);
    }

    [Fact]
    public void Leadership_is_not_transferred_to_a_disconnected_server()
    {
        Server leader = WithLog(1, 1).Elected().ConnectedToAll();
        leader.Acknowledges(S2, 3).Acknowledges(S3, 3);
        leader.Core.OnLinkDown(S2);
        leader.Sent();

        leader.Core.TransferLeadership(S2.Node).ShouldBeFalse();
        leader.Core.TransferLeadership(null).ShouldBeTrue();
        leader.Sent<TimeoutNow>().ShouldHaveSingleItem().To.ShouldBe(S3);
    }

    [Fact]
    public void Messages_of_a_previous_incarnation_are_ignored()
    {
        Server leader = WithLog(1, 1).Elected();

        leader.Receive(AsksForVote(new ServerId(S2.Node, 99), 9, At(9, 9), transfer: true));

        leader.Core.Role.ShouldBe(Role.Leader);
        leader.Core.CurrentTerm.ShouldBe(new Term(2));
    }

    [Fact]
    public void The_responses_of_an_unknown_incarnation_confirm_no_read()
    {
        var unknownIncarnation = new ServerId(S2.Node, 99);
        Server leader = WithLog(1, 1).Elected();
        leader.Core.OnLinkUp(unknownIncarnation);
        leader.Acknowledges(S3, 3).Sent();
        leader.Receive(new ReadIndexRequest(S3, S1, new Term(2), new ReadId(7)));
        ulong round = leader.Sent<AppendEntries>().Max(append => append.ReadRound);

        leader.Acknowledges(unknownIncarnation, 3, round).Sent<ReadIndexResponse>().ShouldBeEmpty();
        leader.Acknowledges(S3, 3, round).Sent<ReadIndexResponse>().ShouldHaveSingleItem();
    }
}
