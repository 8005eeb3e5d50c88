using RaftMQ.Consensus.Messages;
using static RaftMQ.Consensus.Tests.Paper.Server;

namespace RaftMQ.Consensus.Tests.Paper;

/// <summary>
/// Chapter 4 of the thesis: learners, joint configurations and removed servers. A server with a wiped disk is replaced by the
/// same steps (src/RaftMQ.Consensus/README.md#incarnations).
/// </summary>
public sealed class Thesis4_MembershipChangesTests
{
    [Fact, Slow]
    public void Majorities_before_and_after_every_allowed_step_overlap()
    {
        // All configurations of three nodes. Each node is missing or has any suffrage, with one of two incarnations or with both.
        (Membership Membership, ulong Majorities)[] all =
            [.. AllOfThreeNodes().Select(membership => (membership, MajoritiesOf(membership)))];
        var found = new HashSet<string>();
        foreach ((Membership before, ulong majoritiesBefore) in all)
        {
            foreach ((Membership after, ulong majoritiesAfter) in all)
            {
                if (before.MayBeFollowedBy(after))
                {
                    found.Add($"{before.IsJoint} {after.IsJoint} {before.Members.Count.CompareTo(after.Members.Count)}");
                    AllOverlap(majoritiesBefore, majoritiesAfter).ShouldBeTrue($"{Describe(before)} and {Describe(after)}");
                }
            }
        }

        // These are all kinds of steps: (before is joint, after is joint, change of the number of members).
        found.Order(StringComparer.Ordinal).ShouldBe(
            [
                "False False -1", "False False 1", "False True -1", "False True 0", "True False 0", "True False 1",
            ]);
    }

    [Fact]
    public void A_change_that_skips_a_step_is_refused()
    {
        Membership three = Voters(S1, S2, S3);
        Membership withLearner = three.WithLearner(MemberOf(S4));

        three.MayBeFollowedBy(Voters(S1, S2, S3, S4)).ShouldBeFalse("a new voter must be a learner first");
        withLearner.MayBeFollowedBy(Voters(S1, S2, S3, S4)).ShouldBeFalse("a joint configuration is required");
        three.MayBeFollowedBy(Voters(S1, S2)).ShouldBeFalse();
        withLearner.Joint([S4], [S3.Node]).MayBeFollowedBy(Voters(S1, S2, S3))
            .ShouldBeFalse("a joint configuration cannot be undone");
        withLearner.Joint([S4], []).MayBeFollowedBy(withLearner.Joint([S4], [S3.Node]))
            .ShouldBeFalse("one change at a time");
        withLearner.Joint([S4], []).MayBeFollowedBy(withLearner.Joint([S4], []).WithLearner(MemberOf(S5)))
            .ShouldBeFalse("a joint configuration is followed only by its end");
    }

    [Fact]
    public void A_new_incarnation_replaces_the_previous_one_only_by_a_joint_configuration()
    {
        var wiped = new ServerId(S3.Node, 99);
        Membership three = Voters(S1, S2, S3);
        Membership joint = three.Joint([wiped], []);

        three.MayBeFollowedBy(Voters(S1, S2, wiped)).ShouldBeFalse("{S1, old S3} and {S2, new S3} have no common server");
        three.MayBeFollowedBy(joint).ShouldBeTrue();
        joint.OldVoters.ShouldBe([S1, S2, S3]);
        joint.NewVoters.ShouldBe([S1, S2, wiped]);
        joint.Find(S3.Node)!.Server.ShouldBe(wiped, "the new incarnation stays");
        joint.MayBeFollowedBy(joint.AfterJoint()).ShouldBeTrue();
        joint.AfterJoint().Voters.ShouldBe([S1, S2, wiped]);
    }

    [Fact]
    public void While_an_incarnation_is_replaced_the_old_one_counts_only_among_the_old_voters()
    {
        var wiped = new ServerId(S3.Node, 99);
        Server leader = WithLog(1, 1).Elected();
        leader.Acknowledges(S2, 3).Core.OnLinkUp(wiped);
        leader.Acknowledges(wiped, 3);
        ulong joint = leader.Core.ProposeMembership(default, leader.Core.Membership!.Joint([wiped], [])).Position.Index.Value;
        leader.CompleteDisk();

        leader.Acknowledges(wiped, joint).Acknowledges(S3, joint).Core.CommitIndex
            .ShouldBe(new LogIndex(joint - 1), "S1 and the new S3 are a majority of the new voters only");

        leader.Acknowledges(S2, joint).Core.CommitIndex.ShouldBe(new LogIndex(joint));
        leader.Core.Membership!.Voters.ShouldBe([S1, S2, wiped]);
    }

    [Fact]
    public void A_configuration_can_be_encoded_and_decoded()
    {
        Membership joint = Voters(S1, S2, S3).WithLearner(MemberOf(S4)).WithLearner(MemberOf(S5) with { Replaces = S2.Node })
            .Joint([S4, new ServerId(S2.Node, 99)], [S3.Node]);

        byte[] bytes = joint.Encode();
        Membership read = Membership.Decode(bytes, out int length);

        length.ShouldBe(bytes.Length);
        read.Members.ShouldBe(joint.Members);
        read.Find(S5.Node)!.Replaces.ShouldBe(S2.Node);
        for (int cut = 0; cut < bytes.Length; cut++)
        {
            Should.Throw<FormatException>(() => Membership.Decode(bytes.AsSpan(0, cut), out _));
        }
    }

    [Fact]
    public void Invalid_configurations_are_refused()
    {
        byte[] good = Voters(S1, S2).Encode();
        Refuses(good, at: 0, value: 1, "the configuration has format 1; this program supports 2 and 3");
        Refuses(good, at: 1, value: 19, "a configuration has 1 to 18 members, not 19");
        Refuses(good, at: 2, value: 9, "the members are not in ascending order of their node ids");
        Refuses(good, at: 14, value: 5, "5 is not a valid suffrage");
        Refuses(good, at: 14, value: 1, "learner 1 has an incarnation");
        Refuses(good, at: 6, value: 0, "voter 1 has no incarnation");
        Refuses(
            Voters(S1).Encode(), at: 14, value: 1,
            "a configuration has 1 to 9 voters and at most 18 members, not 1 members with 0 old and 0 new voters");
        Refuses(
            Voters(S1).Encode(), at: 14, value: 3,
            "a configuration has 1 to 9 voters and at most 18 members, not 1 members with 1 old and 0 new voters");
    }

    [Fact]
    public void A_learner_receives_the_log_but_does_not_count()
    {
        Server leader = WithLog(1, 1).Elected();
        leader.Acknowledges(S2, 3);
        AddLearner(leader, S4).Outcome.ShouldBe(ProposeOutcome.Proposed);
        leader.Sent<AppendEntries>().Select(append => append.To).ShouldContain(S4);

        leader.Acknowledges(S4, 4);
        leader.Core.CommitIndex.ShouldBe(new LogIndex(3));
        for (int i = 0; i < ElectionTimeoutTicks; i++)
        {
            leader.Acknowledges(S4, 4).Ticks(1);
        }

        leader.Core.Role.ShouldBe(Role.Follower, "its answers do not keep the leader in office");
    }

    [Fact]
    public void A_leader_learns_that_the_folder_of_a_learner_is_an_old_copy()
    {
        Server leader = WithLog(1, 1).Elected();
        leader.Acknowledges(S2, 3);
        AddLearner(leader, S4).Outcome.ShouldBe(ProposeOutcome.Proposed);

        leader.Receive(new OlderCopyNotice(S4, S1, leader.Core.CurrentTerm));

        leader.Peer(S4).HasOlderCopy.ShouldBeTrue();
    }

    [Fact]
    public void A_learner_does_not_campaign()
    {
        Server learner = WithLog(1, 1);
        Membership asLearner = Voters(S2, S3).WithLearner(MemberOf(S1));
        learner.Receive(Replicates(S2, 1, At(2, 1), 3, Change(3, 1, asLearner)));

        learner.Ticks(10 * ElectionTimeoutTicks);

        learner.Core.Role.ShouldBe(Role.Follower);
        learner.Sent<RequestVote>().ShouldBeEmpty();
    }

    [Fact]
    public void In_a_joint_configuration_a_commit_needs_both_majorities()
    {
        // Old S1 S2 S3, new S1 S4 S5.
        Server leader = JointLeader();
        LogIndex joint = leader.Core.Log.Last.Index;

        leader.Acknowledges(S2, joint.Value).Acknowledges(S3, joint.Value).Core.CommitIndex
            .ShouldBe(joint.Previous, "all old voters, but only one new voter");
        leader.Acknowledges(S4, joint.Value).Core.CommitIndex.ShouldBe(joint);
    }

    [Fact]
    public void In_a_joint_configuration_the_new_majority_alone_cannot_commit()
    {
        Server leader = JointLeader();
        LogIndex joint = leader.Core.Log.Last.Index;

        leader.Acknowledges(S4, joint.Value).Acknowledges(S5, joint.Value).Core.CommitIndex.ShouldBe(joint.Previous);
    }

    [Fact]
    public void In_a_joint_configuration_reads_need_both_majorities()
    {
        Server leader = JointLeader();
        ulong joint = leader.Core.Log.Last.Index.Value;
        leader.Core.RequestRead(new ReadId(1)).ShouldBeTrue();
        ulong round = leader.Sent<AppendEntries>().Max(append => append.ReadRound);

        leader.Acknowledges(S4, joint, round).Acknowledges(S5, joint, round);
        leader.Core.PendingReads.Here.ShouldBe(1);
        leader.Acknowledges(S2, joint, round);
        leader.Core.PendingReads.Here.ShouldBe(0);
    }

    [Fact]
    public void In_a_joint_configuration_a_leader_must_hear_both_majorities()
    {
        Server leader = JointLeader();
        ulong joint = leader.Core.Log.Last.Index.Value;
        for (int i = 0; i < ElectionTimeoutTicks; i++)
        {
            leader.Acknowledges(S4, joint).Acknowledges(S5, joint).Ticks(1);
        }

        leader.Core.Role.ShouldBe(Role.Follower);
    }

    [Fact]
    public void In_a_joint_configuration_a_candidate_needs_both_majorities()
    {
        Server candidate = WithLog(1, 1);
        Membership joint = Voters(S1, S2, S3).WithLearner(MemberOf(S4)).WithLearner(MemberOf(S5))
            .Joint([S4, S5], [S2.Node, S3.Node]);
        candidate.Receive(Replicates(S2, 1, At(2, 1), 0, Change(3, 1, joint)));
        candidate.Ticks(2 * ElectionTimeoutTicks);
        candidate.Sent<RequestVote>().Select(request => request.To).Distinct().ShouldBe([S2, S3, S4, S5], ignoreOrder: true);

        candidate.Receive(Grants(S4, 2, preVote: true)).Receive(Grants(S5, 2, preVote: true));
        candidate.Core.CurrentTerm.ShouldBe(new Term(1), "S1 S4 S5 are all new voters, but only one old voter");
        candidate.Receive(Grants(S3, 2, preVote: true));
        candidate.Core.CurrentTerm.ShouldBe(new Term(2));
        candidate.Receive(Grants(S2, 2)).Receive(Grants(S3, 2));
        candidate.Core.Role.ShouldBe(Role.Candidate);
        candidate.Receive(Grants(S5, 2)).Core.Role.ShouldBe(Role.Leader);
    }

    [Fact]
    public void A_committed_joint_configuration_is_followed_by_the_final_one_at_once()
    {
        Server leader = JointLeader();
        ulong joint = leader.Core.Log.Last.Index.Value;

        leader.Acknowledges(S2, joint).Acknowledges(S4, joint);

        leader.Core.Membership!.IsJoint.ShouldBeFalse();
        leader.Core.Membership.Voters.ShouldBe([S1, S4, S5]);
        leader.Core.IsMembershipCommitted.ShouldBeFalse();
        leader.Core.ProposeMembership(default, leader.Core.Membership.WithLearner(MemberOf(S2))).Outcome
            .ShouldBe(ProposeOutcome.ChangeRefused, "only one change at a time");
        leader.Acknowledges(S4, joint + 1).Core.IsMembershipCommitted.ShouldBeTrue();
    }

    [Fact]
    public void A_removed_server_is_sent_the_log_until_it_knows_of_its_removal()
    {
        Server leader = JointLeader();
        ulong joint = leader.Core.Log.Last.Index.Value;
        leader.Acknowledges(S2, joint).Acknowledges(S4, joint).Acknowledges(S4, joint + 1).Sent();

        leader.Acknowledges(S2, joint + 1);
        leader.Sent<AppendEntries>().Where(append => append.To == S2)
            .ShouldAllBe(append => append.LeaderCommit == new LogIndex(joint + 1));
        leader.Ticks(1);
        leader.Core.Peers.Select(peer => peer.Server)
            .ShouldBe([S3, S4, S5], "S2 knows that its removal is committed, S3 has not responded yet");

        for (int i = 0; i < 11 * ElectionTimeoutTicks; i++)
        {
            leader.Acknowledges(S4, joint + 1).Acknowledges(S5, joint + 1).Ticks(1);
        }

        leader.Core.Peers.Select(peer => peer.Server).ShouldBe([S4, S5]);
        leader.Core.Role.ShouldBe(Role.Leader);
    }

    [Fact]
    public void Configurations_are_compacted_with_the_log()
    {
        Server leader = WithLog(1, 1).Elected().Acknowledges(S2, 3);
        AddLearner(leader, S4);
        leader.Acknowledges(S4, 1).Acknowledges(S2, 4).Core
            .ProposeMembership(default, leader.Core.Membership!.WithoutLearner(S4.Node)).Outcome
            .ShouldBe(ProposeOutcome.Proposed);
        leader.CompleteDisk();
        leader.Acknowledges(S2, 5).Acknowledges(S4, 5).Ticks(1);
        leader.Core.OnLinkUp(S4);
        leader.Core.Peers.Select(peer => peer.Server).ShouldContain(S4, "the log still contains its membership");
        leader.Sent();
        leader.Acknowledges(S4, 5);
        leader.Acknowledges(S4, 5).Ticks(1).Core.Peers.Select(peer => peer.Server)
            .ShouldNotContain(S4, "it knows of its removal");
        leader.Sent();

        leader.Compacts(snapshot: 5, upTo: 5).Core.OnLinkUp(S4);

        leader.Core.Peers.Select(peer => peer.Server)
            .ShouldBe([S2, S3], "neither the log nor the snapshot contains its membership");
        leader.Ticks(1).Sent<HistoryNotice>().ShouldHaveSingleItem().RemovedAt.ShouldBe(At(5, 2));
        leader.Core.Membership!.Voters.ShouldBe([S1, S2, S3]);
        leader.Core.IsMembershipCommitted.ShouldBeTrue();
    }

    [Fact]
    public void A_removed_server_that_campaigns_is_told_of_its_removal()
    {
        Server server = WithLog(1, 1).ConnectedToAll();
        Membership joint = Voters(S1, S2, S3).Joint([], [S3.Node]);
        server.Receive(Replicates(S2, 1, At(2, 1), 0, Change(3, 1, joint)));
        server.Receive(Replicates(S2, 1, At(3, 1), 3, Change(4, 1, joint.AfterJoint())));
        RequestVote preVote = AsksForVote(S3, 2, At(4, 1), preVote: true);
        server.Receive(preVote).Sent<HistoryNotice>().ShouldBeEmpty("the removal is not committed");

        server.Receive(Replicates(S2, 1, At(4, 1), 4));

        server.Receive(preVote).Sent<HistoryNotice>().ShouldHaveSingleItem().RemovedAt.ShouldBe(At(4, 1));
    }

    [Fact]
    public void A_removed_server_knows_that_it_was_a_voter_after_compaction()
    {
        Server server = WithLog(1, 1);
        Membership joint = Voters(S1, S2, S3).Joint([], [S1.Node]);
        server.Receive(Replicates(S2, 1, At(2, 1), 0, Change(3, 1, joint)));
        server.Receive(Replicates(S2, 1, At(3, 1), 4, Change(4, 1, joint.AfterJoint())));
        server.Receive(new HistoryNotice(S2, S1, new Term(1), LogIndex.Zero, At(4, 1))).Core.KnowsItWasRemoved.ShouldBeTrue();

        server.Compacts(snapshot: 4, upTo: 4);

        server.Core.WasEverVoter.ShouldBeTrue();
        server.Core.KnowsItWasRemoved.ShouldBeTrue();
    }

    /// <summary>The leader sends no later entries to a removed server, so the server must not wait for their commit.</summary>
    [Fact]
    public void A_removed_server_knows_of_its_removal_before_later_configurations_are_committed()
    {
        Server server = WithLog(1, 1);
        Membership joint = Voters(S1, S2, S3).Joint([], [S1.Node]);
        LogEntry addsLearner = Change(5, 1, joint.AfterJoint().WithLearner(MemberOf(S4)));
        server.Receive(Replicates(S2, 1, At(2, 1), 0, Change(3, 1, joint), Change(4, 1, joint.AfterJoint()), addsLearner));
        server.Core.KnowsItWasRemoved.ShouldBeFalse("no entry is committed");

        server.Receive(Replicates(S2, 1, At(5, 1), 3)).Core.KnowsItWasRemoved.ShouldBeFalse("the joint configuration names it");
        server.Receive(Replicates(S2, 1, At(5, 1), 4)).Core.KnowsItWasRemoved.ShouldBeTrue();
        server.Core.IsMembershipCommitted.ShouldBeFalse();
        LogEntry addsItAgain = Change(6, 1, joint.AfterJoint().WithLearner(MemberOf(S1)));
        server.Receive(Replicates(S2, 1, At(5, 1), 4, addsItAgain)).Core.KnowsItWasRemoved
            .ShouldBeFalse("it may become a member again");
    }

    [Fact]
    public void A_removed_server_knows_that_it_was_a_voter_after_installing_a_snapshot()
    {
        Server server = WithLog(1, 1);
        server.Receive(Replicates(S2, 1, At(2, 1), 2));
        server.Receive(Installs(S2, 1, At(9, 1), 0, bytes: 1, isLast: true));
        server.Core.OnSnapshotInstalled(server.Pieces.Dequeue().Snapshot, default, [Change(8, 1, Voters(S2, S3))]);

        server.Core.WasEverVoter.ShouldBeTrue();
        server.Receive(new HistoryNotice(S2, S1, new Term(1), LogIndex.Zero, At(8, 1))).Core.KnowsItWasRemoved.ShouldBeTrue();
    }

    [Fact]
    public void A_removed_server_first_learns_of_the_commits_that_its_clients_wait_for()
    {
        Server leader = JointLeader();
        ulong joint = leader.Core.Log.Last.Index.Value;
        leader.Acknowledges(S2, joint).Acknowledges(S4, joint);
        leader.Propose().Position.Index.Value.ShouldBe(joint + 2, "after the final configuration");
        leader.Core.AwaitCommit(S2, new LogIndex(joint + 2));
        leader.Acknowledges(S4, joint + 1).Acknowledges(S5, joint + 1).Acknowledges(S2, joint + 2).Ticks(1);
        leader.Core.CommitIndex.ShouldBe(new LogIndex(joint + 1));
        leader.Core.Peers.Select(peer => peer.Server)
            .ShouldContain(S2, "it knows of its removal, but not yet of the commit after it");

        leader.Sent();
        leader.Acknowledges(S4, joint + 2).Acknowledges(S5, joint + 2);

        leader.Sent<AppendEntries>().ShouldContain(append => append.To == S2 && append.LeaderCommit == new LogIndex(joint + 2));
        leader.Ticks(1).Core.Peers.Select(peer => peer.Server).ShouldNotContain(S2);
    }

    [Fact]
    public void A_removed_leader_does_not_count_itself_and_transfers_leadership_after_the_commit()
    {
        Server leader = WithLog(1, 1).Elected().ConnectedToAll();
        leader.Acknowledges(S2, 3).Acknowledges(S3, 3);
        leader.Core.ProposeMembership(default, leader.Core.Membership!.Joint([], [S1.Node])).Outcome
            .ShouldBe(ProposeOutcome.Proposed);
        leader.Acknowledges(S2, 4).Acknowledges(S3, 4);
        leader.Core.Membership.Voters.ShouldBe([S2, S3]);

        leader.Acknowledges(S2, 5).Core.CommitIndex.ShouldBe(new LogIndex(4), "S1 has it too, but is no voter");
        leader.Sent();
        leader.Acknowledges(S3, 5).Core.CommitIndex.ShouldBe(new LogIndex(5));

        leader.Sent<TimeoutNow>().ShouldHaveSingleItem();
        leader.Propose().Outcome.ShouldBe(ProposeOutcome.NotLeader);
        leader.Ticks(2 * ElectionTimeoutTicks).Core.Role.ShouldBe(Role.Follower);
        leader.Ticks(10 * ElectionTimeoutTicks).Core.Role.ShouldBe(Role.Follower, "a removed server does not campaign");
    }

    [Fact]
    public void A_candidate_that_learns_of_its_removal_becomes_a_follower()
    {
        Server server = WithLog(1, 1).Ticks(2 * ElectionTimeoutTicks);
        server.Core.Role.ShouldBe(Role.Candidate);
        server.Sent();

        server.Receive(new HistoryNotice(S2, S1, new Term(1), LogIndex.Zero, At(9, 3)));
        server.Receive(new RequestVoteResponse(S2, S1, new Term(2), PreVote: true, Granted: true));

        server.Core.Role.ShouldBe(Role.Follower);
        server.Ticks(10 * ElectionTimeoutTicks).Sent<RequestVote>().ShouldBeEmpty();
    }

    [Fact]
    public void Leadership_is_not_transferred_to_an_outgoing_voter()
    {
        Server leader = JointLeader();
        ulong joint = leader.Core.Log.Last.Index.Value;
        leader.Acknowledges(S2, joint);

        leader.Core.TransferLeadership(S2.Node).ShouldBeFalse();
        leader.Core.TransferLeadership(S4.Node).ShouldBeTrue();
    }

    [Fact]
    public void The_last_voter_cannot_be_removed()
    {
        Server leader = Of(1, 1).Ticks(1);
        leader.Core.Role.ShouldBe(Role.Leader);

        Should.Throw<InvariantViolatedException>(() => leader.Core.Membership!.Joint([], [S1.Node]));
    }

    [Fact]
    public void A_new_leader_finishes_a_membership_change_after_its_first_entry()
    {
        Server server = WithLog(1, 1);
        Membership joint = Voters(S1, S2, S3).Joint([], [S3.Node]);
        server.Receive(Replicates(S2, 1, At(2, 1), 0, Change(3, 1, joint)));
        server.Elected();

        server.Core.Membership!.IsJoint.ShouldBeTrue();
        server.Acknowledges(S2, 4).Core.Membership!.Voters.ShouldBe([S1, S2]);
        server.Core.CommitIndex.ShouldBe(new LogIndex(4));
    }

    [Fact]
    public void A_server_has_caught_up_when_a_round_is_short_enough()
    {
        Server leader = WithLog(1, 1).Elected();
        leader.Acknowledges(S2, 3);
        AddLearner(leader, S4);
        leader.Acknowledges(S4, 0);
        PeerProgress learner = leader.Peer(S4);
        leader.Core.HasCaughtUp(learner).ShouldBeFalse("it has no entries yet");

        // The first round takes two election timeouts, which is too long.
        for (int i = 0; i < 2 * ElectionTimeoutTicks; i++)
        {
            leader.Acknowledges(S2, 4).Acknowledges(S4, 1).Ticks(1);
        }

        leader.Propose();
        leader.Acknowledges(S4, 4).Core.HasCaughtUp(learner).ShouldBeFalse();

        // The second round contains the entry that was proposed meanwhile.
        leader.Acknowledges(S4, 5).Core.HasCaughtUp(learner).ShouldBeTrue();
        leader.Propose();
        for (int i = 0; i < 2 * ElectionTimeoutTicks; i++)
        {
            leader.Acknowledges(S2, 6).Acknowledges(S4, 5).Ticks(1);
        }

        leader.Core.HasCaughtUp(learner).ShouldBeFalse("it is behind again");
    }

    /// <summary>
    /// Under load a round ends only with the acknowledgement of the next entry, so it takes at least one response time.
    /// </summary>
    [Fact]
    public void A_distant_server_can_catch_up_too()
    {
        const int WayThereAndBack = ElectionTimeoutTicks + 2;
        Server leader = WithLog(1, 1).Elected();
        leader.Acknowledges(S2, 3);
        AddLearner(leader, S4);
        leader.Acknowledges(S4, 1);
        var responses = new Queue<ulong>();
        for (int tick = 0; tick < 10 * WayThereAndBack; tick++)
        {
            ulong last = leader.Propose().Position.Index.Value;
            leader.Acknowledges(S2, last);
            responses.Enqueue(last);
            leader.Acknowledges(S4, responses.Count > WayThereAndBack ? responses.Dequeue() : 1).Ticks(1);
        }

        leader.Peer(S4).LongestRoundTicks
            .ShouldBeGreaterThanOrEqualTo(ElectionTimeoutTicks, "every round takes longer than an election timeout");
        leader.Core.HasCaughtUp(leader.Peer(S4)).ShouldBeTrue();
    }

    [Fact]
    public void A_voter_responds_only_to_connected_candidates()
    {
        Server voter = WithLog(1, 1);
        voter.Receive(AsksForVote(S5, 2, At(2, 1)));
        voter.Sent().ShouldBeEmpty("this incarnation of node 5 is unknown");

        voter.Core.OnLinkUp(S5);
        voter.Receive(AsksForVote(S5, 2, At(2, 1))).Sent<RequestVoteResponse>().ShouldHaveSingleItem().Granted.ShouldBeTrue();
    }

    [Fact]
    public void A_configuration_without_a_reachable_majority_is_refused()
    {
        Server leader = Of(5, 1, 1).Elected();
        leader.Acknowledges(S2, 3).Acknowledges(S3, 3);
        Membership withoutThree = leader.Core.Membership!.Joint([], [S3.Node]);

        // S4 and S5 have not been silent for an election timeout yet, but they have not responded to this leader either.
        leader.Core.ProposeMembership(default, withoutThree).Outcome.ShouldBe(ProposeOutcome.ChangeRefused);
        leader.Core.Role.ShouldBe(Role.Leader);

        leader.Acknowledges(S4, 3);
        leader.Core.ProposeMembership(default, withoutThree).Outcome.ShouldBe(ProposeOutcome.Proposed);
    }

    private static Server JointLeader()
    {
        Server leader = WithLog(1, 1).Elected();
        leader.Acknowledges(S2, 3).Acknowledges(S3, 3);
        AddLearner(leader, S4);
        leader.Acknowledges(S2, 4).Acknowledges(S3, 4);
        AddLearner(leader, S5);
        leader.Acknowledges(S2, 5).Acknowledges(S3, 5);

        // S4 and S5 have responded. Each test decides how many entries they have.
        leader.Acknowledges(S4, 1).Acknowledges(S5, 1);
        leader.Core.ProposeMembership(default, leader.Core.Membership!.Joint([S4, S5], [S2.Node, S3.Node])).Outcome
            .ShouldBe(ProposeOutcome.Proposed);
        leader.Sent();
        return leader;
    }

    private static ProposeResult AddLearner(Server leader, ServerId learner)
    {
        leader.Core.OnLinkUp(learner);
        ProposeResult result = leader.Core.ProposeMembership(default, leader.Core.Membership!.WithLearner(MemberOf(learner)));
        leader.CompleteDisk();
        return result;
    }

    private static void Refuses(byte[] good, int at, byte value, string why)
    {
        byte[] bytes = [.. good];
        bytes[at] = value;
        Should.Throw<FormatException>(() => Membership.Decode(bytes, out _)).Message.ShouldBe(why);
    }

    private static RequestVoteResponse Grants(ServerId voter, ulong term, bool preVote = false) =>
        new(voter, S1, new Term(term), preVote, true);

    private static LogEntry Change(ulong index, ulong term, Membership membership) =>
        new(new LogIndex(index), new Term(term), EntryKind.Membership, default, membership.Encode());

    private static Member MemberOf(ServerId server) =>
        new(server.Node, server.Incarnation, $"s{server.Node}:1", $"s{server.Node}:2");

    private static Membership Voters(params ServerId[] servers) => new([.. servers.Select(MemberOf)]);

    private static string Describe(Membership membership) =>
        string.Join(" ", membership.Members.Select(member => $"{member.Server}:{member.Suffrage}"));

    private static IEnumerable<Membership> AllOfThreeNodes()
    {
        Suffrage[] counting = [Suffrage.Voter, Suffrage.Incoming, Suffrage.Outgoing];
        Member[][] OfNode(uint node)
        {
            Member member = MemberOf(Id(node));
            Member other = member with { Incarnation = node + 90 };
            return
            [
                [],
                [member with { Suffrage = Suffrage.Learner, Incarnation = 0 }],
                .. counting.Select(suffrage => new[] { member with { Suffrage = suffrage } }),
                .. counting.Select(suffrage => new[] { other with { Suffrage = suffrage } }),
                [other with { Suffrage = Suffrage.Incoming }, member with { Suffrage = Suffrage.Outgoing }],
                [member with { Suffrage = Suffrage.Incoming }, other with { Suffrage = Suffrage.Outgoing }],
            ];
        }

        return
            from one in OfNode(1)
            from two in OfNode(2)
            from three in OfNode(3)
            let members = new[] { one, two, three }.SelectMany(member => member).ToArray()
            where members.Any(member => member.Suffrage is Suffrage.Voter or Suffrage.Incoming)
                && members.Any(member => member.Suffrage is Suffrage.Voter or Suffrage.Outgoing)
            select new Membership(members);
    }

    /// <summary>
    /// Returns a bit for each of the 64 sets of six servers (two incarnations of three nodes). The bit is 1 if the set is a
    /// majority.
    /// </summary>
    private static ulong MajoritiesOf(Membership membership)
    {
        ulong majorities = 0;
        for (int set = 0; set < 64; set++)
        {
            int chosen = set;
            bool isMajority = Quorum.IsMajority(membership, server => (chosen & BitOf(server)) != 0);
            majorities |= isMajority ? 1UL << set : 0;
        }

        return majorities;
    }

    private static int BitOf(ServerId server) => 1 << (int)(server.Node.Value - 1 + (server.Incarnation > 90 ? 3u : 0u));

    private static bool AllOverlap(ulong one, ulong other)
    {
        for (int set = 0; set < 64; set++)
        {
            for (int otherSet = 0; (one >> set & 1) != 0 && otherSet < 64; otherSet++)
            {
                if ((other >> otherSet & 1) != 0 && (set & otherSet) == 0)
                {
                    return false;
                }
            }
        }

        return true;
    }
}
