using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>Several nodes that stop at the same time.</summary>
public sealed class ConcurrentStopTests
{
    [Fact]
    public void Two_stopping_nodes_do_not_hand_leadership_to_each_other()
    {
        var cluster = new TestCluster(seed: 41, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode[] followers = [.. cluster.Running.Where(node => node != leader)];
        Term before = leader.Replica.Core.CurrentTerm;
        cluster.Pass(10);

        followers[0].Handle(new StopInput(HandOver: true));
        leader.Handle(new StopInput(HandOver: true));
        cluster.Pass(100);

        cluster.Leader.ShouldBe(followers[1]);
        followers[1].Replica.Core.CurrentTerm.ShouldBe(before.Next, "one election is enough");
    }

    [Fact]
    public void A_stopping_leader_does_not_wait_if_all_others_are_stopping()
    {
        var cluster = new TestCluster(seed: 42, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        Term before = leader.Replica.Core.CurrentTerm;
        cluster.Pass(10);

        foreach (TestNode node in cluster.Running)
        {
            node.Handle(new StopInput(HandOver: true));
        }

        cluster.Pass(5);

        leader.Replica.IsHandingOver.ShouldBeFalse("there is nobody to wait for");
        cluster.Running.ShouldAllBe(node => node.Replica.Core.CurrentTerm == before);
    }

    [Fact]
    public void A_stopping_node_leads_if_only_it_has_the_whole_log()
    {
        var cluster = new TestCluster(seed: 43, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode[] followers = [.. cluster.Running.Where(node => node != leader)];
        cluster.Pass(10);
        cluster.Cut(leader.Id, followers[1].Id);
        cluster.Do(leader.Id, Ask.Create("orders")).Outcome.ShouldBe(RequestOutcome.Replied);

        followers[0].Handle(new StopInput(HandOver: true));
        leader.Kill();

        cluster.Until(() => followers[1].Replica.Machine.QueueCount == 1, atMostTicks: 500);
    }
}
