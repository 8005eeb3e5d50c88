using RaftMQ.Consensus;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests;

/// <summary>How nodes without data create a cluster or join one (docs/decisions/0016).</summary>
public sealed class Formation
{
    private static readonly QueueRequest CreateOrders = Ask.Create("orders");

    /// <summary>
    /// A peer that hears from it would not send it the entry again after a crash.
    /// </summary>
    [Fact]
    public void A_server_sends_nothing_as_a_member_before_the_first_entry_is_durable()
    {
        var world = new World(seed: 71, nodes: 3);
        WorldNode joining = world[3];
        joining.DiskIsHeld = true;
        world.StartAll();
        world.Until(() =>
            world.Leader is { Replica.Core.HasCommittedInOwnTerm: true } && joining.Replica.Core.Leader is not null);
        PendingOperation early = world.Submit(3, Ask.Create("orders"));
        PendingRead<string[]> read = joining.AskQueues();
        world.Pass(50);
        (world.Leader!.Replica.Machine.QueueCount, early.HasEnded, read.HasEnded).ShouldBe((0, false, false));

        joining.Kill();
        joining.DiskIsHeld = false;
        joining.Start();
        world.Until(() => joining.Replica.IsMember && joining.Replica.AppliedIndex == world.Leader!.Replica.AppliedIndex);
    }

    [Fact]
    public void Three_nodes_without_data_create_one_cluster_and_elect_a_leader()
    {
        var world = new World(seed: 1, nodes: 3);

        world.StartAndElect();

        world.Nodes.Select(node => node.Replica.Identity.Cluster).Distinct().Count().ShouldBe(1);
        world.Leader!.Id.ShouldBe(1u);
    }

    [Fact]
    public void A_node_whose_first_entry_was_lost_in_a_crash_creates_the_cluster_again()
    {
        var world = new World(seed: 10, nodes: 3);
        world[1].Start();
        ServerId creator = world[1].Replica.Identity.Server;
        world[1].Kill();
        using (var log = WriteAheadLog.Open(world[1].Disk, WorldNode.WalOptions, world.DrawId, null, out _))
        {
            log.Append(new WalBatch(new HardState(new Term(1), creator), null, []));
            log.Sync();
        }

        world.StartAndElect();

        world[1].Replica.Identity.Server.ShouldBe(creator);
        world.Do(2, CreateOrders).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void A_first_entry_that_a_link_lost_is_sent_again()
    {
        var world = new World(seed: 11, nodes: 3);
        world.StartAll();
        world.Loss = 1;
        world.Until(() => world[1].Replica.Identity.Cluster.IsSet);
        world.Pass(20);
        world[2].Replica.Identity.Cluster.IsSet.ShouldBeFalse();

        world.Loss = 0;
        world.Until(() => world.Running.All(node => node.Replica.IsMember));

        world.Do(2, CreateOrders).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void A_late_message_of_the_previous_incarnation_does_not_count_for_the_new_one()
    {
        var world = new World(seed: 17, nodes: 3);
        WorldNode leader = world.StartAndElect();
        WorldNode wiped = world.Nodes.First(node => node != leader);
        ServerId previous = wiped.Replica.Identity.Server;
        wiped.Kill();
        wiped.Wipe();
        wiped.Start();
        world.Loss = 1;
        world.Pass(2);

        leader.Handle(
            new PeerMessageInput(
                leader.Replica.Identity.Cluster,
                new Peers.RaftPeerMessage(
                    new Consensus.Messages.ReadIndexRequest(
                        previous,
                        leader.Replica.Identity.Server,
                        leader.Replica.Core.CurrentTerm,
                        new Consensus.Messages.ReadId(1)))));
        world.Loss = 0;

        world.Until(() => wiped.Replica.IsMember);
    }

    [Fact]
    public void The_first_entry_is_not_sent_again_after_its_receiver_has_answered()
    {
        var world = new World(seed: 12, nodes: 5);
        world.StartAndElect();

        world.SentDuring(() => world.Pass(500)).ShouldNotContain(message => message is Peers.BootstrapMessage);
    }

    [Fact]
    public void A_node_that_lost_its_first_entry_but_kept_its_term_joins_again()
    {
        var world = new World(seed: 14, nodes: 3);
        world.StartAndElect();
        world[3].Kill();
        world[3].Wipe();
        using (WriteAheadLog log = ReplicaFolder.Open(world[3].Disk, new NodeId(3), WorldNode.WalOptions, world.DrawId, null).Log)
        {
            log.Append(new WalBatch(new HardState(new Term(26), null), null, []));
            log.Sync();
        }

        world[3].Start();
        world.Until(() => world[3].Replica.IsMember);

        world[3].Replica.Core.CurrentTerm.Value.ShouldBeGreaterThanOrEqualTo(26UL);
        world.Do(3, CreateOrders).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void A_single_node_creates_a_cluster_and_leads_at_once()
    {
        var world = new World(seed: 2, nodes: 1);

        world.StartAndElect();

        world.Do(1, CreateOrders).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void A_cluster_is_created_only_when_every_member_is_reachable()
    {
        var world = new World(seed: 3, nodes: 3);
        world[1].Start();
        world[2].Start();

        world.Pass(1_000);

        world.Running.ShouldAllBe(node => !node.Replica.Identity.Cluster.IsSet);
        world.Running.ShouldAllBe(node => node.Reports.Count(report => report.Equals(WaitingFor(3))) == 1);
        world[3].Start();
        world.Until(() => world.Leader is not null && world.Nodes.All(node => node.Replica.IsMember));
    }

    [Fact]
    public void A_majority_that_lost_its_disks_creates_no_cluster_beside_the_survivor()
    {
        var world = new World(seed: 22, nodes: 3);
        world.StartAndElect();
        ClusterId cluster = world[3].Replica.Identity.Cluster;
        foreach (WorldNode node in world.Nodes)
        {
            node.Kill();
        }

        world[1].Wipe();
        world[2].Wipe();
        world[1].Start();
        world[2].Start();
        world.Pass(1_000);
        world[1].Replica.Identity.Cluster.IsSet.ShouldBeFalse("the survivor is down");

        world[3].Start();
        world.Pass(1_000);
        world.Nodes.ShouldAllBe(node => !node.Replica.Identity.Cluster.IsSet || node.Replica.Identity.Cluster == cluster);
        world[3].Reports.OfType<MajorityLost>().ShouldNotBeEmpty();
    }

    [Fact]
    public void A_member_of_a_cluster_that_the_configuration_does_not_name_prevents_a_new_one()
    {
        var world = new World(seed: 23, nodes: 3);
        world[1].Start();
        world[1]
            .Handle(
                new PeerMetInput(
                    new Storage.Identity.ServerIdentity(new ClusterId(77), new ServerId(new NodeId(4), 99)),
                    "peer4:1"));

        world[2].Start();
        world[3].Start();
        world.Pass(500);

        world.Nodes.ShouldAllBe(node => !node.Replica.Identity.Cluster.IsSet);
        world[1].Reports.ShouldContain(new WaitingToJoin(ClusterId.None));
    }

    [Fact]
    public void By_the_assignments_rule_a_majority_creates_the_cluster_after_a_wait_and_the_last_member_votes_later()
    {
        var world = new World(seed: 3, nodes: 3, options => options with { Bootstrap = BootstrapPolicy.Majority });
        world[1].Start();
        world[2].Start();

        world.Pass(50);
        world.Leader.ShouldBeNull();
        world.Until(() => world.Leader is not null);
        world.Leader!.Replica.Core.Membership!.Find(new NodeId(3))!.Incarnation.ShouldBe(BootstrapEntry.NotStarted);
        world[3].Start();
        world.Until(() => world[3].Replica.IsMember);

        world[3].Reports.ShouldContain(new NodePromoted());
        world[3].Replica.Identity.Cluster.ShouldBe(world[1].Replica.Identity.Cluster);
    }

    /// <summary>
    /// Nodes 1, 4 and 5 see each other, and so do 2, 3 and 5. Node 5 joins only one of the
    /// clusters.
    /// </summary>
    [Fact]
    public void By_the_assignments_rule_two_majorities_that_share_a_member_commit_only_one_cluster()
    {
        var world = new World(seed: 25, nodes: 5, options => options with { Bootstrap = BootstrapPolicy.Majority });
        foreach ((uint a, uint b) in new (uint, uint)[] { (1, 2), (1, 3), (4, 2), (4, 3) })
        {
            world.Cut(a, b);
            world.Cut(b, a);
        }

        world.StartAll();
        world.Pass(2_000);

        world.Nodes.Where(node => node.Replica.Core.CommitIndex > LogIndex.Zero)
            .Select(node => node.Replica.Identity.Cluster)
            .Distinct()
            .ShouldHaveSingleItem();
    }

    /// <summary>
    /// Two of four members lost their data. The others cannot commit, but their log contains only
    /// the first entry.
    /// </summary>
    [Fact]
    public void By_the_assignments_rule_a_cluster_without_data_and_without_a_majority_is_created_again()
    {
        var world = new World(seed: 26, nodes: 4, options => options with { Bootstrap = BootstrapPolicy.Majority });
        world.StartAndElect();
        ClusterId first = world[1].Replica.Identity.Cluster;
        foreach (uint id in new uint[] { 2, 3 })
        {
            world[id].Kill();
            world[id].Wipe();
            world[id].Start();
        }

        world.Until(() => world.Leader is not null && world.Running.All(node => node.Replica.IsMember));
        world[1].Replica.Identity.Cluster.ShouldNotBe(first);
    }

    [Fact]
    public void A_node_that_its_own_configuration_does_not_name_creates_no_cluster()
    {
        var world = new World(seed: 24, nodes: 2, initialMembers: 1);
        world[2].Start();

        world.Pass(500);

        world[2].Replica.Identity.Cluster.IsSet.ShouldBeFalse();
    }

    [Fact]
    public void Without_the_lowest_member_no_cluster_is_created_and_the_others_name_it()
    {
        var world = new World(seed: 4, nodes: 3);
        world[2].Start();
        world[3].Start();

        world.Pass(1_000);

        world.Running.ShouldAllBe(node => !node.Replica.Identity.Cluster.IsSet);
        world[2].Reports.ShouldContain(WaitingFor(1));
    }

    /// <summary>
    /// A member that has not got the first log entry yet has no data, like one that lost its disk.
    /// </summary>
    [Fact]
    public void Two_members_without_data_create_no_cluster_beside_the_third()
    {
        var world = new World(seed: 20, nodes: 3);
        world[3].DiskIsHeld = true;
        world.StartAll();
        world.Until(() => world.Leader is not null && world[2].Replica.Identity.Cluster.IsSet);
        world[1].Kill();
        world[1].Wipe();
        world[3].Kill();
        world[3].DiskIsHeld = false;
        ClusterId cluster = world[2].Replica.Identity.Cluster;
        world[1].Start();
        world.Pass(200);
        world[1].Replica.Identity.Cluster.IsSet.ShouldBeFalse();
        world[1].Reports.ShouldContain(new WaitingToJoin(ClusterId.None));

        world[3].Start();
        world.Until(() => world.Nodes.All(node => node.Replica.IsMember && node.Replica.Identity.Cluster == cluster));
    }

    [Fact]
    public void A_wiped_node_does_not_vote_before_it_replaces_its_previous_incarnation()
    {
        var world = new World(seed: 5, nodes: 3);
        world.StartAndElect();
        world.Do(1, CreateOrders);
        world[1].Kill();
        world[3].Kill();
        world[3].Wipe();
        world[3].Start();

        // Node 2 alone is not a majority, and node 3 has lost its vote and its log.
        world.Pass(1_000);
        world.Leader.ShouldBeNull();
        world[3].Replica.IsMember.ShouldBeFalse();

        world[1].Start();
        world.Until(() => world[3].Replica.IsMember);
        world[1].Kill();
        world.Until(() => world.Leader is { Id: 2 or 3 });
        world.Do(2, Ask.Create("orders")).Reply.Refusal.ShouldBe(Refusal.QueueExists);
    }

    [Fact]
    public void A_cluster_needs_no_membership_change_after_it_was_created()
    {
        var world = new World(seed: 6, nodes: 3);
        WorldNode leader = world.StartAndElect();

        world.Pass(100);

        MembershipEntriesOf(leader).ShouldBeEmpty();
        leader.Replica.Core.Membership!.Voters.ShouldBe(world.Nodes.Select(node => node.Replica.Identity.Server));
    }

    [Fact]
    public void Wiped_nodes_replace_their_previous_incarnations_in_one_joint_configuration()
    {
        var world = new World(seed: 6, nodes: 5);
        WorldNode leader = world.StartAndElect();
        WorldNode[] wiped = [.. world.Nodes.Where(node => node != leader).Take(2)];
        ServerId[] before = [.. wiped.Select(node => node.Replica.Identity.Server)];
        foreach (WorldNode node in wiped)
        {
            node.Kill();
            node.Wipe();
            node.Start();
        }

        world.Until(() => wiped.All(node => node.Replica.IsMember) && leader.Replica.Core.Membership is { IsJoint: false });

        Membership[] changes = MembershipEntriesOf(leader);
        changes.Length.ShouldBe(2, "a joint configuration and its end");
        changes[0].OldVoters.Except(changes[0].NewVoters).ShouldBe(before);
        changes[0].NewVoters.Except(changes[0].OldVoters).ShouldBe(wiped.Select(node => node.Replica.Identity.Server));
    }

    [Fact]
    public void A_node_that_is_wiped_again_during_its_replacement_is_replaced_again()
    {
        var world = new World(seed: 6, nodes: 3);
        WorldNode leader = world.StartAndElect();
        WorldNode wiped = world.Nodes.First(node => node != leader);
        for (int i = 0; i < 2; i++)
        {
            wiped.Kill();
            wiped.Wipe();
            wiped.Start();
            world.Until(() => leader.Replica.Core.Membership!.Counts(wiped.Replica.Identity.Server));
        }

        world.Until(() => wiped.Replica.IsMember && leader.Replica.Core.Membership is { IsJoint: false, Voters.Count: 3 });
        world.Do(wiped.Id, CreateOrders).Reply.Refusal.ShouldBe(Refusal.None);
    }

    private static Membership[] MembershipEntriesOf(WorldNode node)
    {
        var found = new List<Membership>();
        for (
            LogIndex index = node.Replica.Core.Log.FirstInMemory;
            node.Replica.Core.Log.TryGet(index, out LogEntry entry);
            index = index.Next)
        {
            if (entry.Kind == EntryKind.Membership)
            {
                found.Add(Membership.Decode(entry.Payload.Span, out _));
            }
        }

        return [.. found];
    }

    [Fact]
    public void After_a_restart_of_all_nodes_the_cluster_has_all_its_data()
    {
        var world = new World(seed: 7, nodes: 3);
        world.StartAndElect();
        world.Do(2, CreateOrders);
        world.Do(3, Ask.Publish("orders", "one"u8));
        foreach (WorldNode node in world.Nodes)
        {
            node.Kill();
        }

        world.StartAll();

        OperationResult popped = world.Do(2, Ask.Pop("orders"));
        popped.Text().ShouldBe("one");
    }

    [Fact]
    public void A_node_leaves_a_cluster_that_never_had_a_majority()
    {
        var world = new World(seed: 8, nodes: 3);
        world[1].DiskIsHeld = true;
        world.StartAll();
        world.Until(() => world[1].Replica.Identity.Cluster.IsSet);

        // It is unreachable before its first entry is durable, so it cannot send it to the others.
        world.Isolate(1);
        world[1].DiskIsHeld = false;
        world.Pass(10);
        world[1].Kill();
        world.Heal();
        world[2].Replica.Identity.Cluster.IsSet.ShouldBeFalse();
        Simulation.Disk.SimulatedDisk oldDisk = world[1].Disk;
        world[1].Wipe();
        world[1].Start();
        world.Until(() => world.Leader is not null && world[3].Replica.IsMember);
        ClusterId joined = world[2].Replica.Identity.Cluster;

        world[1].Kill();
        world[1].UseDisk(oldDisk);
        world[1].Start();
        world.Until(() => world[1].Replica.IsMember && world[1].Replica.Identity.Cluster == joined);

        world[1].Reports.OfType<ClusterAbandoned>().ShouldHaveSingleItem().Lost.ShouldBeNull();
    }

    [Fact]
    public void By_the_assignments_rule_a_majority_without_data_creates_a_new_cluster_and_the_others_join_it()
    {
        var world = new World(seed: 9, nodes: 3, options => options with { Bootstrap = BootstrapPolicy.Majority });
        world.StartAndElect();
        world.Do(1, CreateOrders);
        ClusterId old = world[3].Replica.Identity.Cluster;
        foreach (uint id in new uint[] { 1, 2 })
        {
            world[id].Kill();
            world[id].Wipe();
        }

        world.Pass(100);
        world[1].Start();
        world[2].Start();
        world.Until(() =>
            world.Leader is not null && world.Running.All(node => node.Replica.IsMember && node.Replica.Identity.Cluster != old));

        world[3].Reports.OfType<ClusterAbandoned>().ShouldHaveSingleItem().Lost.ShouldNotBeNull();
        world.Do(3, CreateOrders).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void A_folder_restored_from_a_copy_that_lacks_acknowledged_entries_takes_no_part()
    {
        var world = new World(seed: 11, nodes: 3);
        uint leader = world.StartAndElect().Id;
        uint follower = world.Nodes.First(node => node.Id != leader).Id;
        world.Do(leader, CreateOrders);
        Simulation.Disk.SimulatedDisk copy = world[follower].Disk.Copy(1);
        world.Do(leader, Ask.Publish("orders", "one"u8));
        world.Pass(10);
        LogIndex acknowledged = world[follower].Replica.Core.Log.Last.Index;

        world[follower].Kill();
        world[follower].UseDisk(copy);
        world[follower].Start();
        world.Until(() => world[follower].Replica.Core.OlderCopy is not null);

        world[follower].Reports.OfType<OlderCopyDetected>().ShouldHaveSingleItem().Evidence.ConfirmedIndex.ShouldBe(acknowledged);
        world.Do(leader, Ask.Pop("orders")).Messages.ShouldHaveSingleItem();
        world.Do(follower, Ask.Pop("orders")).Outcome.ShouldBe(RequestOutcome.NoLeader);
        world[follower].Replica.IsMember.ShouldBeFalse();
        world.Until(() => world[leader].Replica.Core.Peers.Any(peer => peer.Server.Node.Value == follower && peer.HasOlderCopy));
    }

    [Fact]
    public void A_node_acknowledges_nothing_after_it_learns_that_its_folder_is_an_older_copy()
    {
        var world = new World(seed: 15, nodes: 3);
        WorldNode leader = world.StartAndElect();
        WorldNode follower = world.Nodes.First(node => node != leader);
        follower.DiskIsHeld = true;
        world.Do(leader.Id, CreateOrders);
        (ServerId from, ServerId to) = (leader.Replica.Identity.Server, follower.Replica.Identity.Server);
        var notice = new Consensus.Messages.HistoryNotice(from, to, new Term(9), LogIndex.Zero, LogPosition.Zero);

        List<Peers.PeerMessage> sent = world.SentDuring(() =>
        {
            follower.Handle(new PeerMessageInput(follower.Replica.Identity.Cluster, new Peers.RaftPeerMessage(notice)));
            follower.DoDiskWork();
        });

        follower.Replica.Core.OlderCopy.ShouldNotBeNull();
        sent.ShouldNotContain(message => message.From == to);
    }

    /// <summary>
    /// A wiped node has begun to catch up when somebody restores yesterday's copy of its folder.
    /// The configuration still names the old incarnation.
    /// </summary>
    [Fact]
    public void A_folder_restored_from_a_copy_takes_no_part_although_another_incarnation_of_its_node_has_spoken_since()
    {
        var world = new World(seed: 11, nodes: 3);
        uint leader = world.StartAndElect().Id;
        uint follower = world.Nodes.First(node => node.Id != leader).Id;
        world.Do(leader, CreateOrders);
        Simulation.Disk.SimulatedDisk copy = world[follower].Disk.Copy(1);
        ServerId restored = world[follower].Replica.Identity.Server;
        world.Do(leader, Ask.Publish("orders", "one"u8));
        world.Pass(10);
        world[follower].Kill();
        world[follower].Wipe();
        world[follower].Start();
        world.Until(() =>
            world.Leader!.Replica.Core.Peers.Any(peer =>
                peer.Server.Node.Value == follower && peer.Server != restored && peer.MatchIndex > LogIndex.Zero));
        world.Leader!.Replica.Core.Membership!.Counts(restored).ShouldBeTrue();

        world[follower].Kill();
        world[follower].UseDisk(copy);
        world[follower].Start();
        world.Until(() => world[follower].Replica.Core.OlderCopy is not null);

        world[follower].Reports.OfType<OlderCopyDetected>().ShouldHaveSingleItem();
    }

    [Fact]
    public void A_folder_restored_from_a_copy_of_an_earlier_term_takes_no_part()
    {
        var world = new World(seed: 12, nodes: 3);
        uint leader = world.StartAndElect().Id;
        Simulation.Disk.SimulatedDisk copy = world[leader].Disk.Copy(1);
        world[leader].Kill();
        world.Until(() => world.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
        world[leader].Start();
        world.Until(() => world[leader].Replica.Core.Leader is not null);
        world.Pass(10);
        world[leader].Kill();

        world[leader].UseDisk(copy);
        world[leader].Start();
        world.Pass(1);

        world[leader].Replica.Core.OlderCopy.ShouldNotBeNull("the leader of term 2 has heard it in that term");
        OlderCopy evidence = world[leader].Reports.OfType<OlderCopyDetected>().ShouldHaveSingleItem().Evidence;
        (evidence.ConfirmedTerm, evidence.Term).ShouldBe((new Term(2), new Term(1)));
    }

    [Fact]
    public void A_node_with_an_older_copy_of_its_folder_elects_nobody_and_commits_nothing()
    {
        var world = new World(seed: 14, nodes: 3);
        uint leader = world.StartAndElect().Id;
        uint[] followers = [.. world.Nodes.Select(node => node.Id).Where(id => id != leader)];
        Simulation.Disk.SimulatedDisk copy = world[followers[0]].Disk.Copy(1);
        world.Do(leader, CreateOrders);
        world.Pass(10);
        world[followers[0]].Kill();
        world[followers[0]].UseDisk(copy);
        world[followers[0]].Start();
        world.Until(() => world[followers[0]].Replica.Core.OlderCopy is not null);

        world[followers[1]].Kill();
        PendingOperation alone = world.Submit(leader, Ask.Publish("orders", "one"u8));
        world.Until(() => alone.HasEnded);
        alone.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown, "one of three nodes is no majority");
        world[leader].Kill();
        world[followers[1]].Start();
        world.Pass(500);

        world.Leader.ShouldBeNull();
        world[followers[0]].IsRunning.ShouldBeTrue();
        world[leader].Start();
        world.Until(() => world.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
    }

    [Fact]
    public void A_folder_with_all_acknowledged_entries_is_accepted_after_every_restart()
    {
        var world = new World(seed: 13, nodes: 3);
        world.StartAndElect();
        world.Do(1, CreateOrders);
        foreach (uint id in new uint[] { 1, 2, 3, 1, 2, 3 })
        {
            world[id].Kill();
            world.Until(() => world.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
            world[id].Start();
            world.Until(() => world[id].Replica.Core.Leader is not null);
            world.Pass(5);
        }

        world.Running.Count().ShouldBe(3);
    }

    [Fact]
    public void By_the_assignments_rule_one_member_of_another_cluster_changes_nothing()
    {
        var world = new World(seed: 15, nodes: 3, options => options with { Bootstrap = BootstrapPolicy.Majority });
        world.StartAndElect();
        world.Do(1, CreateOrders);
        ClusterId cluster = world[1].Replica.Identity.Cluster;

        for (uint id = 1; id <= 3; id++)
        {
            var foreigner = new ServerId(new NodeId(id % 3 + 1), 99);
            world[id].Handle(new PeerMetInput(new Storage.Identity.ServerIdentity(new ClusterId(77), foreigner)));
        }

        world.Pass(50);
        world.Running.ShouldAllBe(node => node.Replica.Identity.Cluster == cluster);
        world.Do(2, Ask.Publish("orders", "one"u8)).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void Messages_of_another_cluster_are_ignored()
    {
        var world = new World(seed: 16, nodes: 3);
        WorldNode leader = world.StartAndElect();
        ServerId other = world.Nodes.First(node => node != leader).Replica.Identity.Server;

        leader.Handle(
            new PeerMessageInput(
                new ClusterId(77),
                new Peers.RaftPeerMessage(
                    new Consensus.Messages.AppendEntriesResponse(
                        other,
                        leader.Replica.Identity.Server,
                        new Term(99),
                        true,
                        LogIndex.Zero,
                        LogPosition.Zero,
                        0,
                        true))));
        world.Pass(5);

        leader.Replica.Core.Role.ShouldBe(Role.Leader);
        leader.Replica.Core.CurrentTerm.ShouldBe(new Term(1));
    }

    [Fact]
    public void Emptying_a_folder_is_completed_after_a_power_failure()
    {
        for (ulong seed = 1; seed <= 30; seed++)
        {
            int steps = 0;
            while (!EmptyUntilThePowerGoes(seed, ++steps))
            {
                steps.ShouldBeLessThan(100);
            }

            steps.ShouldBeGreaterThan(2);
        }
    }

    private static bool EmptyUntilThePowerGoes(ulong seed, int steps)
    {
        var files = new Simulation.Disk.SimulatedDisk(seed);
        ulong lastId = 0;
        ReplicaFolder folder = ReplicaFolder.Open(files, new NodeId(1), WorldNode.WalOptions, () => ++lastId, null);
        ServerId before = folder.Identity.Server;
        folder.Log.Append(new WalBatch(new HardState(new Term(3), null), null, []));
        folder.Log.Sync();
        folder.Log.Dispose();
        files.CrashAfter(steps);
        bool isDone = false;
        try
        {
            Storage.DataFolder.Discard(files);
            isDone = true;
        }
        catch (Simulation.Disk.SimulatedCrashException)
        {
            files.Crash();
        }

        files.RestartProcess();
        ReplicaFolder after = ReplicaFolder.Open(files, new NodeId(1), WorldNode.WalOptions, () => ++lastId, null);
        bool isWhole = after.Identity.Server == before;
        after.Recovered.HardState.CurrentTerm.Value.ShouldBe(
            isWhole ? 3UL : 0UL,
            $"a folder is emptied whole or not at all, also with the power gone after step {steps} on disk {seed}");
        return isDone;
    }

    [Fact]
    public void A_copy_of_a_folder_from_before_its_cluster_was_created_takes_no_part()
    {
        var world = new World(seed: 18, nodes: 3);
        world[1].Start();
        world.Pass(1);
        var other = new ServerId(new NodeId(2), 99);

        world[1]
            .Handle(
                new PeerMessageInput(
                    new ClusterId(77),
                    new Peers.RaftPeerMessage(
                        new Consensus.Messages.HistoryNotice(
                            other,
                            world[1].Replica.Identity.Server,
                            new Term(3),
                            new LogIndex(5),
                            LogPosition.Zero))));
        world.Pass(1);

        world[1].Reports.OfType<OlderCopyDetected>().ShouldHaveSingleItem();
        world[2].Start();
        world[3].Start();
        world.Pass(500);
        world[1].Replica.Identity.Cluster.IsSet.ShouldBeFalse("it creates no cluster and joins none");
    }

    [Fact]
    public void An_identity_without_a_log_or_with_the_log_of_another_cluster_is_refused()
    {
        var world = new World(seed: 21, nodes: 1);
        WorldNode node = world.StartAndElect();
        Storage.Identity.ServerIdentity identity = node.Replica.Identity;
        node.Kill();

        Storage.Identity.IdentityFile.Write(node.Disk, identity with { Cluster = new ClusterId(77) });
        Should.Throw<Storage.StorageDamagedException>(node.Start).Message.ShouldContain("the files come from different folders");

        Storage.Identity.IdentityFile.Write(node.Disk, identity);
        foreach (string segment in node.Disk.List().Where(name => name.EndsWith(".wal", StringComparison.Ordinal)))
        {
            node.Disk.Delete(segment);
        }

        Should.Throw<Storage.StorageDamagedException>(node.Start).Message.ShouldContain("its log is missing");
    }

    [Fact]
    public void Log_time_begins_with_the_wall_clock_of_the_node_that_creates_the_cluster()
    {
        var world = new World(seed: 20, nodes: 3);
        WorldNode leader = world.StartAndElect();

        leader.Replica.Core.Log.TryGet(new LogIndex(1), out LogEntry first).ShouldBeTrue();
        first.Time.Milliseconds.ShouldBeInRange(world[2].Clocks.WallMs - 60_000, world[2].Clocks.WallMs);
    }

    [Fact]
    public void A_new_incarnation_that_has_not_answered_replaces_nobody()
    {
        var world = new World(seed: 21, nodes: 3);
        WorldNode leader = world.StartAndElect();
        WorldNode wiped = world.Nodes.First(node => node != leader);
        wiped.Kill();
        wiped.Wipe();
        wiped.Start();
        LogIndex before = leader.Replica.Core.Log.Last.Index;
        world.Loss = 1;

        world.Pass(5);

        leader.Replica.Core.Log.Last.Index.ShouldBe(before);
    }

    [Fact]
    public void A_node_stays_in_a_cluster_that_may_have_a_majority()
    {
        var world = new World(seed: 22, nodes: 3);
        world.StartAll();
        world.Loss = 1;
        world.Until(() => world[1].Replica.Identity.Cluster.IsSet);
        world.Pass(2);

        world[1]
            .Handle(new PeerMetInput(new Storage.Identity.ServerIdentity(new ClusterId(77), world[2].Replica.Identity.Server)));
        world.Pass(2);

        world[1].Reports.OfType<ClusterAbandoned>().ShouldBeEmpty();
        world[1].Replica.Identity.Cluster.IsSet.ShouldBeTrue();
    }

    [Fact]
    public void A_node_stays_in_its_cluster_when_new_incarnations_belong_to_another_one()
    {
        var world = new World(seed: 23, nodes: 3);
        world.StartAll();
        world.Loss = 1;
        world.Until(() => world[1].Replica.Identity.Cluster.IsSet);
        world.Pass(2);

        foreach (uint id in new uint[] { 2, 3 })
        {
            world[1]
                .Handle(
                    new PeerMetInput(new Storage.Identity.ServerIdentity(new ClusterId(77), new ServerId(new NodeId(id), 99))));
        }

        world.Pass(2);
        world[1].Reports.OfType<ClusterAbandoned>().ShouldBeEmpty();
        world[1].Replica.Identity.Cluster.IsSet.ShouldBeTrue();
    }
    private static WaitingForMembers WaitingFor(uint id) => new(new([World.MemberOf(id)]), IsMajorityEnough: false);
}
