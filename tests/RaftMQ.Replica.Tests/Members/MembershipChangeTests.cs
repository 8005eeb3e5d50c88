using RaftMQ.Consensus;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Tests.Members;

/// <summary>Members are added, removed, replaced and moved while messages are published (thesis chapter 4).</summary>
public sealed class MembershipChangeTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_cluster_grows_from_one_to_five_and_shrinks_to_one_and_keeps_every_message(int seed)
    {
        var cluster = new TestCluster(seed, nodes: 5, initialMembers: 1);
        cluster[1].Start();
        cluster.Until(() => cluster.Leader is not null);
        cluster.StartAll();
        var published = new List<string>();
        cluster.Do(1, Ask.Create("orders")).Outcome.ShouldBe(RequestOutcome.Replied);

        for (uint id = 2; id <= 5; id++)
        {
            cluster.Change(new MemberAddition(TestCluster.MemberOf(id)));
            PublishUntil(cluster, published, () => cluster.Votes([.. Enumerable.Range(1, (int)id).Select(each => (uint)each)]));
        }

        for (uint id = 1; id <= 4; id++)
        {
            cluster.Change(new MemberRemoval(new NodeId(id)));
            PublishUntil(cluster, published, () =>
                cluster.Votes([.. Enumerable.Range((int)id + 1, 5 - (int)id).Select(each => (uint)each)]));
            cluster.Until(() => cluster[id].Reports.OfType<NodeRemoved>().Any());
            PendingOperation asked = cluster.Submit(id, Ask.Pop("orders"));

            // On a removed node, requests do not wait for a leader. A removed leader refuses them after an election timeout at
            // the latest.
            cluster.Until(() => asked.HasEnded, atMostTicks: 60);
            asked.Result.Outcome.ShouldBe(RequestOutcome.NoLeader);
            cluster[id].Kill();
        }

        foreach (string message in published)
        {
            Pop(cluster, 5).ShouldBe(message);
        }

        cluster.Do(5, Ask.Pop("orders")).ShouldHaveFoundNothing();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_replacement_takes_the_place_of_another_in_one_step(int seed)
    {
        var cluster = new TestCluster(seed, nodes: 4, initialMembers: 3);
        for (uint id = 1; id <= 3; id++)
        {
            cluster[id].Start();
        }

        cluster.Until(() => cluster.Votes(1, 2, 3) && cluster.Leader is not null);
        uint leaves = cluster.Leader!.Id;
        var sizes = new List<int>();
        cluster.Change(new MemberReplacement(new NodeId(leaves), TestCluster.MemberOf(4)));
        cluster.Pass(100);
        cluster.Votes(1, 2, 3).ShouldBeFalse("a learner is a member");
        cluster.Leader!.Replica.Core.Membership!.Voters.Count.ShouldBe(3, "the newcomer is not even there");
        Refusal(cluster, new MemberAddition(TestCluster.MemberOf(4)))
            .ShouldBe(new AlreadyReplacing(new NodeId(4), new NodeId(leaves)));

        cluster[4].Start();
        cluster.Until(() =>
        {
            sizes.Add(cluster.Leader?.Replica.Core.Membership!.NewVoters.Count ?? 3);
            return cluster.Votes([.. new uint[] { 1, 2, 3, 4 }.Where(id => id != leaves)]);
        });
        sizes.ShouldAllBe(size => size == 3);
        cluster.Until(() => cluster[leaves].Reports.OfType<NodeRemoved>().Any());
        cluster.Change(new MemberReplacement(new NodeId(leaves), TestCluster.MemberOf(4)));
    }

    [Fact]
    public void A_removed_leader_keeps_its_links_until_it_has_transferred_its_leadership()
    {
        var cluster = new TestCluster(seed: 5, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Pass(10);
        leader.Change(new MemberRemoval(new NodeId(leader.Id)));
        for (int step = 0; step < 100 && !leader.Replica.IsRemoved; step++)
        {
            cluster.Step();
        }

        (leader.Replica.IsRemoved, leader.Replica.Core.Role, leader.Replica.Peers.Count).ShouldBe((true, Role.Leader, 2));

        cluster.Until(() => leader.Replica.Peers.Count == 0, atMostTicks: 10);
        cluster.Leader.ShouldNotBeNull().ShouldNotBe(leader);
    }

    [Fact]
    public void A_node_has_at_most_one_replacement_and_none_after_its_removal()
    {
        TestCluster cluster = StartThreeOf(seed: 14, nodes: 4);
        uint leaves = cluster.Running.First(node => node != cluster.Leader).Id;
        cluster.Change(new MemberReplacement(new NodeId(leaves), TestCluster.MemberOf(4)));
        Refusal(cluster, new MemberReplacement(new NodeId(leaves), TestCluster.MemberOf(5)))
            .ShouldBe(new AlreadyBeingReplaced(new NodeId(leaves), new NodeId(4)));
        Refusal(cluster, new MemberReplacement(new NodeId(leaves), TestCluster.MemberOf(4) with { PeerAddress = "elsewhere:1" }))
            .ShouldBe(AlreadyAt(cluster, 4, peer: "elsewhere:1"));
        uint stays = cluster.Leader!.Id;
        Refusal(cluster, new MemberReplacement(new NodeId(stays), TestCluster.MemberOf(4)))
            .ShouldBe(new MemberDoesNotReplace(new NodeId(4), new NodeId(stays), IsLearner: true));
        cluster.Change(new MemberRemoval(new NodeId(leaves)));
        cluster.Until(() => cluster.Leader?.Replica.Core.Membership is { IsJoint: false, Voters.Count: 2 });
        cluster.Leader!.Replica.Core.Membership!.Find(new NodeId(4))!.Replaces.ShouldBe(default);
        Refusal(cluster, new MemberReplacement(new NodeId(leaves), TestCluster.MemberOf(4))).ShouldBeNull("it is on its way");
    }

    [Fact]
    public void The_next_leader_completes_a_change_of_a_failed_leader()
    {
        TestCluster cluster = StartThreeOf(seed: 7, nodes: 4);
        cluster.Change(new MemberAddition(TestCluster.MemberOf(4)));
        cluster.Leader!.Kill();
        cluster[4].Start();
        cluster.Until(() => cluster[4].Replica.IsMember);
        cluster.StartAll();
        cluster.Until(() => cluster.Votes(1, 2, 3, 4));
    }

    [Fact]
    public void A_repeated_change_has_no_effect_and_an_invalid_one_is_refused_with_a_reason()
    {
        TestCluster cluster = StartThreeOf(seed: 8, nodes: 4);
        LogIndex last = cluster.Leader!.Replica.Core.Log.Last.Index;
        Refusal(cluster, new MemberAddition(TestCluster.MemberOf(1))).ShouldBeNull();
        Refusal(cluster, new MemberAddition(TestCluster.MemberOf(1) with { PeerAddress = "elsewhere:1" }))
            .ShouldBe(AlreadyAt(cluster, 1, peer: "elsewhere:1"));
        Refusal(cluster, new MemberAddition(TestCluster.MemberOf(4) with { ClientAddress = "PEER2:1" }))
            .ShouldBe(new AddressInUse(new NodeId(2), "peer2:1", "client2:1"));
        Refusal(cluster, new MemberMove(new NodeId(1), "peer3:1", "client1:1"))
            .ShouldBe(new AddressInUse(new NodeId(3), "peer3:1", "client3:1"));
        Refusal(cluster, new MemberRemoval(new NodeId(9))).ShouldBeNull();
        Refusal(cluster, new MemberReplacement(new NodeId(9), TestCluster.MemberOf(4)))
            .ShouldBe(new NotAVoter(new NodeId(9)));
        Refusal(cluster, new MemberReplacement(new NodeId(1), TestCluster.MemberOf(1)))
            .ShouldBe(new SelfReplacement(new NodeId(1)));
        Refusal(cluster, new MemberReplacement(new NodeId(1), TestCluster.MemberOf(2))).ShouldBe(
            new MemberDoesNotReplace(new NodeId(2), new NodeId(1), IsLearner: false));
        Refusal(cluster, new MemberReplacement(new NodeId(9), TestCluster.MemberOf(2))).ShouldBeNull("nothing has to change");
        Refusal(cluster, new MemberReplacement(new NodeId(9), TestCluster.MemberOf(2) with { ClientAddress = "elsewhere:1" }))
            .ShouldBe(AlreadyAt(cluster, 2, client: "elsewhere:1"));
        Refusal(cluster, new MemberMove(new NodeId(9), "a:1", "b:1"))
            .ShouldBe(new NotAMember(new NodeId(9)));
        Refusal(cluster, new MemberMove(new NodeId(1), "peer1:1", "client1:1")).ShouldBeNull();
        cluster.Leader!.Replica.Core.Log.Last.Index.ShouldBe(last, "nothing was written");

        TestNode follower = cluster.Running.First(node => node != cluster.Leader);
        PendingChange asked = follower.Change(new MemberRemoval(new NodeId(1)));
        cluster.Until(() => asked.HasEnded);
        (asked.Result.Outcome, asked.Result.Leader).ShouldBe((ChangeOutcome.NotLeader, new NodeId(cluster.Leader!.Id)));
    }

    [Fact]
    public void A_change_that_waits_for_another_change_does_not_report_its_earlier_reason()
    {
        TestCluster cluster = StartThreeOf(seed: 14, nodes: 3);
        TestNode leader = cluster.Leader!;
        TestNode[] followers = [.. cluster.Running.Where(node => node != leader)];
        followers[0].Kill();
        cluster.Until(() => leader.Replica.Core.Peers.Any(peer => !leader.Replica.Core.IsActive(peer)));
        PendingChange asked = leader.Change(new MemberRemoval(new NodeId(followers[1].Id)));
        cluster.Until(() => asked.Reason is not null);
        followers[1].DiskIsHeld = true;
        leader.Change(new MemberMove(new NodeId(leader.Id), "elsewhere:1", "client:1"));

        cluster.Until(() => asked.HasEnded);

        (asked.Result.Outcome, asked.Reason).ShouldBe((ChangeOutcome.Busy, null));
    }

    [Fact]
    public void A_removal_is_refused_if_too_few_of_the_remaining_voters_respond()
    {
        TestCluster cluster = StartThreeOf(seed: 13, nodes: 3);
        TestNode[] followers = [.. cluster.Running.Where(node => node != cluster.Leader)];
        followers[0].Kill();
        cluster.Until(() => cluster.Leader!.Replica.Core.Peers.Any(peer => !cluster.Leader.Replica.Core.IsActive(peer)));
        PendingChange asked = cluster.Leader!.Change(new MemberRemoval(new NodeId(followers[1].Id)));
        cluster.Until(() => asked.HasEnded);
        asked.Result.Outcome.ShouldBe(ChangeOutcome.TooFewVoters);
        asked.Reason.ShouldBe(new MajorityUnreachable(Voters: 2));
        Refusal(cluster, new MemberRemoval(new NodeId(followers[0].Id))).ShouldBeNull();
        cluster.Until(() => cluster.Votes([.. new[] { cluster.Leader!.Id, followers[1].Id }.Order()]));
    }

    [Fact]
    public void The_last_voter_cannot_be_removed()
    {
        var cluster = new TestCluster(seed: 9, nodes: 1);
        cluster.StartAndElect();
        Refusal(cluster, new MemberRemoval(new NodeId(1)))
            .ShouldBe(new LastVoter(new NodeId(1)));
    }

    [Fact]
    public void A_cluster_has_at_most_nine_voters()
    {
        var cluster = new TestCluster(seed: 10, nodes: 9);
        cluster.StartAndElect();
        Refusal(cluster, new MemberAddition(TestCluster.MemberOf(10)))
            .ShouldBe(new TooManyMembers(Others: 9));
        Refusal(cluster, new MemberReplacement(new NodeId(1), TestCluster.MemberOf(10))).ShouldBeNull();
    }

    [Fact]
    public void Links_follow_the_configuration_and_a_removed_node_is_told_before_its_link_closes()
    {
        TestCluster cluster = StartThreeOf(seed: 11, nodes: 4);
        TestNode leader = cluster.Leader!;
        leader.Replica.Peers.ShouldNotContainKey(new NodeId(4));
        cluster.Change(new MemberAddition(TestCluster.MemberOf(4)));
        cluster.Until(() => cluster.Running.All(node => node.Replica.Peers.GetValueOrDefault(new NodeId(4)) == "peer4:1"));

        cluster.Change(new MemberMove(new NodeId(4), "elsewhere:1", "client4:1"));
        cluster.Until(() => cluster.Running.All(node => node.Replica.Peers.GetValueOrDefault(new NodeId(4)) == "elsewhere:1"));

        uint leaves = cluster.Running.First(node => node != leader).Id;
        cluster.Do(leaves, Ask.Create("orders")).IsDone().ShouldBeTrue();
        cluster.Isolate(leaves);
        PendingOperation passedOn = cluster.Submit(leaves, Ask.Publish("orders", "never comes"u8));
        cluster.Change(new MemberRemoval(new NodeId(leaves)));
        cluster.Pass();
        leader.Replica.Peers.ShouldContainKey(new NodeId(leaves), "it does not know yet");
        cluster.Heal();
        cluster.Until(() => cluster[leaves].Reports.OfType<NodeRemoved>().Any());
        passedOn.Result.Outcome.ShouldBe(
            RequestOutcome.OutcomeUnknown,
            "a removed node cannot learn the outcome, and does not wait for it");
        cluster.Until(
            () => cluster.Running.All(node => node.Id == leaves || !node.Replica.Peers.ContainsKey(new NodeId(leaves))));
    }

    [Fact]
    public void An_unknown_node_of_the_same_cluster_gets_a_link_for_half_a_minute()
    {
        TestCluster cluster = StartThreeOf(seed: 21, nodes: 3);
        TestNode node = cluster.Running.First(node => node != cluster.Leader);
        node.Handle(new PeerMetInput(OfCluster(node, 7), "peer7:1"));
        node.Handle(new PeerMetInput(new ServerIdentity(new ClusterId(77), new ServerId(new NodeId(8), 8)), "peer8:1"));
        node.Handle(new PeerMetInput(OfCluster(node, 9)));
        node.Handle(new PeerMetInput(OfCluster(node, node.Id), "elsewhere:1"));
        cluster.Pass();
        node.Replica.Peers.Where(peer => peer.Key.Value > 3)
            .ShouldBe(
                [new(new NodeId(7), "peer7:1")],
                "no link for another cluster, for a node without an address, or for the node itself");

        cluster.Pass(2_000);
        node.Handle(new PeerMetInput(OfCluster(node, 7), "elsewhere:1"));
        cluster.Pass(2_000);
        node.Replica.Peers[new NodeId(7)].ShouldBe("elsewhere:1", "it has asked again");
        cluster.Pass(1_100);
        node.Replica.Peers.Keys.ShouldBe(
            cluster.Running.Where(other => other != node).Select(other => new NodeId(other.Id)),
            ignoreOrder: true);
    }

    [Fact]
    public void A_member_that_has_connected_loses_its_link_when_it_is_removed()
    {
        TestCluster cluster = StartThreeOf(seed: 25, nodes: 4);
        cluster[4].Start();
        cluster.Change(new MemberAddition(TestCluster.MemberOf(4)));
        cluster.Until(() => cluster.Votes(1, 2, 3, 4));
        uint leaves = cluster.Running.First(node => node != cluster.Leader).Id;
        foreach (TestNode node in cluster.Running)
        {
            foreach (TestNode other in cluster.Running.Where(other => other != node))
            {
                node.Handle(new PeerMetInput(other.Replica.Identity, $"peer{other.Id}:1"));
            }
        }

        cluster.Change(new MemberRemoval(new NodeId(leaves)));
        cluster.Until(
            () => cluster.Running.All(node => node.Id == leaves || !node.Replica.Peers.ContainsKey(new NodeId(leaves))),
            atMostTicks: 1_000);
        cluster.Until(() => cluster[leaves].Replica.Peers.Count == 0, atMostTicks: 1_000);
    }

    [Fact]
    public void The_number_of_links_with_unknown_nodes_is_limited()
    {
        TestCluster cluster = StartThreeOf(seed: 22, nodes: 3);
        TestNode node = cluster.Leader!;
        for (uint id = 100; id < 200; id++)
        {
            node.Handle(new PeerMetInput(OfCluster(node, id), $"peer{id}:1"));
        }

        cluster.Pass();
        node.Replica.Peers.Count.ShouldBe(2 + Membership.MaxMembers);
    }

    [Fact]
    public void An_uninitialised_node_has_links_with_configured_members_and_with_members_that_connect()
    {
        var cluster = new TestCluster(seed: 23, nodes: 3);
        cluster[3].Start();
        cluster[3].Handle(new PeerMetInput(new ServerIdentity(new ClusterId(77), new ServerId(new NodeId(7), 7)), "peer7:1"));
        cluster.Pass();

        cluster[3].Replica.Peers.Keys.Select(node => node.Value).ShouldBe([1U, 2U, 7U], ignoreOrder: true);
    }

    [Fact]
    public void A_node_that_was_removed_while_down_is_told_on_its_return_and_closes_its_links()
    {
        TestCluster cluster = StartThreeOf(seed: 24, nodes: 3);
        TestNode leaves = cluster.Running.First(node => node != cluster.Leader);
        leaves.Kill();
        cluster.Change(new MemberRemoval(new NodeId(leaves.Id)));
        cluster.Until(() => cluster.Running.All(node => !node.Replica.Peers.ContainsKey(new NodeId(leaves.Id))));

        leaves.Start();
        cluster.Until(() => leaves.Reports.OfType<NodeRemoved>().Any());
        cluster.Until(() => leaves.Replica.Peers.Count == 0);
        leaves.Reports.OfType<NodeRemoved>().Count().ShouldBe(1);
    }

    /// <summary>The node was added later, and all entries that named it were compacted.</summary>
    /// <param name="atOnce">
    /// Whether all nodes start at once, so that no node knows yet whether its last configuration is committed.
    /// </param>
    /// <param name="wasThere">
    /// Whether the node ran during its removal. Then its log has the new configuration, but after a restart the node does not
    /// know that the configuration is committed.
    /// </param>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void A_removed_node_is_told_at_its_start_although_no_log_names_it_any_more(bool atOnce, bool wasThere)
    {
        var cluster = new TestCluster(
            seed: 25,
            nodes: 4,
            options => options with { SnapshotLogBytes = 2_000, Raft = options.Raft with { TailBytes = 0 } },
            initialMembers: 3);
        for (uint id = 1; id <= 3; id++)
        {
            cluster[id].Start();
        }

        cluster.Until(() => cluster.Votes(1, 2, 3) && cluster.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
        cluster[4].Start();
        cluster.Change(new MemberAddition(TestCluster.MemberOf(4)));
        cluster.Until(() => cluster.Votes(1, 2, 3, 4));
        if (!wasThere)
        {
            cluster[4].Kill();
        }

        cluster.Change(new MemberRemoval(new NodeId(4)));
        cluster.Until(() => cluster.Votes(1, 2, 3));
        if (wasThere)
        {
            cluster.Until(() => cluster[4].Replica.IsRemoved);
            cluster[4].Kill();
        }

        LogIndex removedAt = cluster.Leader!.Replica.Core.Log.Last.Index;
        cluster.Do(1, Ask.Create("orders")).Outcome.ShouldBe(RequestOutcome.Replied);
        for (int i = 0; i < 200 || cluster.Running.Any(node => node.Replica.Core.Log.Base.Index < removedAt); i++)
        {
            cluster.Do(1, Ask.Publish("orders", new byte[100])).Outcome.ShouldBe(RequestOutcome.Replied);
            i.ShouldBeLessThan(2_000);
        }

        // The current leader still remembers the removed node. After a restart no node does.
        Refusal(cluster, new MemberMove(new NodeId(3), "elsewhere:1", "client3:1")).ShouldBeNull();
        foreach (TestNode node in cluster.Running.ToArray())
        {
            node.Kill();
        }

        for (uint id = 1; id <= 3; id++)
        {
            cluster[id].Start();
        }

        if (!atOnce)
        {
            cluster.Until(() => cluster.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
        }

        cluster[4].Start();
        PendingOperation waiting = cluster.Submit(4, Ask.Publish("orders", "refused"u8));
        PendingRead<string[]> read = cluster[4].AskQueues();

        cluster.Until(() => cluster[4].Replica.IsRemoved);
        cluster[4].Replica.IsMember.ShouldBeFalse("whatever its own log says");
        (waiting.Result.Outcome, read.Result.Outcome).ShouldBe(
            (RequestOutcome.NoLeader, RequestOutcome.NoLeader),
            "and not only when its time is over");
        cluster.Pass(100);
        cluster[4].Reports.OfType<NodeRemoved>().Count().ShouldBe(wasThere ? 2 : 1);
        cluster[4].Replica.Core.Role.ShouldBe(Role.Follower, "it disturbs nobody");
        cluster.Do(4, Ask.Publish("orders", "refused"u8)).Outcome.ShouldBe(RequestOutcome.NoLeader);
        cluster.Until(
            () => cluster.Running.All(node => node.Id == 4 || !node.Replica.Peers.ContainsKey(new NodeId(4))),
            atMostTicks: 10_000);

        cluster.Change(new MemberAddition(TestCluster.MemberOf(4)));
        cluster.Until(() => cluster.Votes(1, 2, 3, 4), atMostTicks: 10_000);
        cluster.Do(4, Ask.Publish("orders", "taken"u8)).Outcome.ShouldBe(RequestOutcome.Replied);
    }

    [Fact]
    public void A_new_member_receives_the_first_entry_after_many_unknown_nodes_connected()
    {
        TestCluster cluster = StartThreeOf(seed: 26, nodes: 4);
        foreach (TestNode node in cluster.Running)
        {
            for (uint id = 1_000; id < 1_100; id++)
            {
                node.Handle(new PeerMetInput(new ServerIdentity(ClusterId.None, new ServerId(new NodeId(id), id))));
            }
        }

        cluster[4].Start();
        cluster.Change(new MemberAddition(TestCluster.MemberOf(4)));
        cluster.Until(() => cluster.Votes(1, 2, 3, 4));
    }

    private static ServerIdentity OfCluster(TestNode node, uint id) =>
        new(node.Replica.Identity.Cluster, new ServerId(new NodeId(id), id));

    [Fact]
    public void Leadership_goes_to_the_transfer_target_and_a_repeated_transfer_has_no_effect()
    {
        TestCluster cluster = StartThreeOf(seed: 12, nodes: 3);
        uint first = cluster.Leader!.Id;
        uint successor = first % 3 + 1;
        PendingChange asked = cluster.Leader.Change(new LeadershipTransfer(new NodeId(successor)));
        cluster.Until(() => asked.HasEnded, atMostTicks: 5);
        (asked.Result.Outcome, asked.Result.Leader, cluster.Leader!.Id)
            .ShouldBe((ChangeOutcome.Done, new NodeId(successor), successor));
        Refusal(cluster, new LeadershipTransfer(new NodeId(successor))).ShouldBeNull();
        Refusal(cluster, new LeadershipTransfer(new NodeId(9)))
            .ShouldBe(new NotAVoter(new NodeId(9)));
        Refusal(cluster, new LeadershipTransfer(null)).ShouldBeNull();
        cluster.Leader!.Id.ShouldNotBe(successor);

        TestNode dead = cluster.Running.First(node => node != cluster.Leader);
        dead.Kill();
        cluster.Until(() => cluster.Leader!.Replica.Core.Peers.Any(peer => !cluster.Leader.Replica.Core.IsActive(peer)));
        Refusal(cluster, new LeadershipTransfer(new NodeId(dead.Id)))
            .ShouldBe(new TransferTargetNotReady(new NodeId(dead.Id)));
    }

    private static TestCluster StartThreeOf(int seed, int nodes)
    {
        var cluster = new TestCluster(seed, nodes, initialMembers: 3);
        for (uint id = 1; id <= 3; id++)
        {
            cluster[id].Start();
        }

        cluster.Until(() => cluster.Votes(1, 2, 3) && cluster.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
        return cluster;
    }

    private static MemberHasOtherAddresses AlreadyAt(TestCluster cluster, uint id, string? client = null, string? peer = null) =>
        new(
            cluster.Leader!.Replica.Core.Membership!.Find(new NodeId(id))!,
            new Member(new NodeId(id), 0, peer ?? $"peer{id}:1", client ?? $"client{id}:1"));

    private static ChangeRefusal? Refusal(TestCluster cluster, ClusterChange change)
    {
        PendingChange asked = cluster.Leader!.Change(change);
        cluster.Until(() => asked.HasEnded);
        asked.Result.Outcome.ShouldBe(asked.Reason is null ? ChangeOutcome.Done : ChangeOutcome.Refused);
        return asked.Reason;
    }

    private static void PublishUntil(TestCluster cluster, List<string> published, Func<bool> condition)
    {
        cluster.Until(() =>
        {
            string message = $"message {published.Count}";
            if (
                cluster.Leader is { } leader
                && cluster.Do(leader.Id, Ask.Publish("orders", System.Text.Encoding.UTF8.GetBytes(message)))
                    is { Outcome: RequestOutcome.Replied })
            {
                published.Add(message);
            }

            return condition();
        });
    }

    private static string Pop(TestCluster cluster, uint node)
    {
        OperationResult result = cluster.Do(node, Ask.Pop("orders"));
        return result.Text();
    }
}
