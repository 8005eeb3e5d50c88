using RaftMQ.Replica.Events;

namespace RaftMQ.Replica.Tests.Peers;

/// <summary>A member that hangs keeps its links. Only its leader notices that it does not respond.</summary>
public sealed class SilenceMonitorTests
{
    [Fact]
    public void A_leader_reports_an_unreachable_member_once_and_its_return_once()
    {
        var cluster = new TestCluster(seed: 71, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode silent = cluster.Nodes.First(node => node != leader);
        cluster.Until(() => SilentMs(leader, silent) is null);
        ReplicaEvent[] Said() => [.. leader.Reports.Where(report => report is PeerUnreachable or PeerReachable)];

        cluster.Isolate(silent.Id);
        cluster.Until(() => SilentMs(leader, silent) is not null);
        Said().ShouldBeEmpty("a short pause is not reported");
        cluster.Until(() => Said().Length > 0);
        cluster.Pass(1_000);

        SilentMs(leader, silent).ShouldNotBeNull().ShouldBeGreaterThan(10_000);
        PeerUnreachable unreachable = Said().ShouldHaveSingleItem().ShouldBeOfType<PeerUnreachable>();
        (unreachable.Node.Value, unreachable.HasOlderCopy).ShouldBe((silent.Id, false));
        unreachable.SilentMs.ShouldBeInRange(1_000, 1_099);
        cluster.Heal();
        cluster.Until(() => Said().Length > 1);
        cluster.Pass(200);
        Said().Length.ShouldBe(2);
        PeerReachable reachable = Said()[1].ShouldBeOfType<PeerReachable>();
        reachable.Node.Value.ShouldBe(silent.Id);
        reachable.SilentMs.ShouldBeInRange(10_000, 19_999);
        SilentMs(leader, silent).ShouldBeNull();
    }

    [Fact]
    public void A_member_without_a_link_is_not_also_reported_as_unreachable()
    {
        var cluster = new TestCluster(seed: 72, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode down = cluster.Nodes.First(node => node != leader);

        down.Kill();
        cluster.Pass(1_000);

        SilentMs(leader, down).ShouldNotBeNull().ShouldBeGreaterThan(9_000);
        leader.Reports.Where(report => report is PeerUnreachable or PeerReachable).ShouldBeEmpty();
    }

    [Fact]
    public void A_restarted_member_is_not_reported_as_unreachable()
    {
        var cluster = new TestCluster(seed: 73, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode back = cluster.Nodes.First(node => node != leader);

        back.Kill();
        cluster.Pass(1_000);
        back.Start();
        cluster.Until(() => SilentMs(leader, back) is null);

        leader.Reports.Where(report => report is PeerUnreachable or PeerReachable).ShouldBeEmpty();
    }

    [Fact]
    public void A_leader_that_was_suspended_does_not_report_a_member_that_had_just_restarted()
    {
        var cluster = new TestCluster(seed: 74, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode back = cluster.Nodes.First(node => node != leader);
        back.Kill();
        cluster.Pass(1_000);
        back.Start();
        leader.UpdateLinks();

        leader.Handle(leader.Clocks with { MonotonicMs = cluster.NowMs + 5_000 });

        leader.Reports.OfType<PeerUnreachable>().ShouldBeEmpty();
    }

    private static long? SilentMs(TestNode leader, TestNode of) =>
        leader.Replica.SilentMsOf(leader.Replica.Core.Peers.Single(peer => peer.Server.Node.Value == of.Id));
}
