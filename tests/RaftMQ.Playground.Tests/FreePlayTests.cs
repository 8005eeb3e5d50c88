using RaftMQ.Playground.Views;

namespace RaftMQ.Playground.Tests;

/// <summary>What the visitor can do to the cluster.</summary>
public sealed class FreePlayTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(7)]
    public void A_cluster_of_any_size_begins_with_a_leader_and_takes_a_message(int nodes)
    {
        var visitor = new Visitor($"nodes={nodes}");

        visitor.Frame.Nodes.Select(node => node.Role).ShouldBe(["leader", .. Enumerable.Repeat("follower", nodes - 1)]);
        visitor.Do("publish").PlayUntil(IsConfirmed).Messages.ShouldBe("m1:ready");
    }

    [Fact]
    public void A_crashed_node_shows_its_disk_and_stays_down_until_it_is_restarted()
    {
        var visitor = new Visitor("nodes=3");
        ulong[] log = visitor.Node(3).Terms;

        visitor.Do("crash.3", "publish").Play(10_000_000);
        visitor.Node(3).State.ShouldBe("down");
        visitor.Node(3).Terms.ShouldBe(log);
        visitor.Do("restart.3").PlayUntil(frame => frame.Nodes[2].Commit == frame.Nodes[0].Last);
    }

    [Fact]
    public void A_wiped_node_becomes_a_voter_again()
    {
        Visitor visitor = new Visitor("nodes=3").Do("wipe.2");

        visitor.Node(2).Last.ShouldBe(0ul);
        visitor.PlayUntil(frame => frame.Nodes[1].Role == "follower");
    }

    [Theory]
    [InlineData("pause.1", null)]
    [InlineData("crash.1", "Node 2 loses its connection to the leader.")]
    [InlineData("crash.1 crash.2", "Node 3 loses its connection to the leader.")]
    public void An_election_begins_when_the_shown_timer_ends(string actions, string? cause)
    {
        Visitor visitor = new Visitor("nodes=3").Do(actions.Split(' ')).Play(30_000);
        if (cause is not null)
        {
            long lostAt = visitor.Frame.Notes.Single(note => note.Text == cause).At;
            visitor.Use(session => session.Seek(lostAt));
        }

        NodeView first = visitor.Frame.Nodes.Where(node => node.TimerUs > 0).MinBy(node => node.TimerEndsAt)!;

        visitor.Use(session => session.Seek(first.TimerEndsAt - 1_000)).Node(first.Id).Role.ShouldBe("follower");
        visitor.Use(session => session.Seek(first.TimerEndsAt)).Node(first.Id).Role.ShouldBe("pre-candidate");
    }

    [Fact]
    public void A_one_way_link_loses_the_messages_of_one_direction()
    {
        Visitor visitor = new Visitor("nodes=3").Do("link.1.2.oneway").Play(30_000);

        visitor.Frame.Links.ShouldBe([new LinkView(2, 1, "cut")]);
        visitor.PlayUntil(frame => frame.Flights.Any(flight => flight is { From: "1", To: "2", IsLost: false }));
        visitor.PlayUntil(frame => frame.Flights.Any(flight => flight is { From: "2", To: "1", IsLost: true }));
    }

    [Fact]
    public void A_slow_link_delays_its_messages()
    {
        Visitor visitor = new Visitor("nodes=3").Do("link.1.2.slow").Play(60_000);

        visitor.Frame.Flights.ShouldContain(flight => flight.To == "2" && flight.ArrivesAt - flight.SentAt > 60_000);
    }

    [Fact]
    public void An_unacked_message_returns_when_the_node_of_its_consumer_crashes()
    {
        Visitor visitor = new Visitor("nodes=3").Do("publish").PlayUntil(IsConfirmed).Do("receive.A");
        visitor.PlayUntil(frame => frame.Clients!.Consumers[0].Message == "m1").Messages.ShouldBe("m1:unacked");

        visitor.Do("crash.1").PlayUntil(frame => frame.Queues[0].Ready == 1);

        visitor.Frame.Clients!.Consumers[0].State.ShouldBe("idle");
    }

    [Fact]
    public void Nodes_are_added_and_removed()
    {
        Visitor visitor = new Visitor("nodes=1").Do("add", "add");
        visitor.PlayUntil(frame => frame.Nodes.Count(node => node.Role == "follower") == 2);

        visitor.Do("remove.2").PlayUntil(frame => frame.Nodes.Select(node => node.Id).SequenceEqual([1, 3]));
    }

    [Fact]
    public void A_broken_invariant_stops_the_cluster()
    {
        Visitor visitor = new Visitor("nodes=3").Do("wipe.1", "wipe.2", "wipe.3").Play(10_000_000);

        visitor.Frame.IsStopped.ShouldBeTrue();
        visitor.Frame.Failure!.Invariant.ShouldBe("I14");
    }

    /// <summary>Disks are not wiped: a majority of wiped disks does lose data.</summary>
    [Fact]
    public void Random_actions_break_no_invariant_and_are_replayed_exactly()
    {
        string[] actions =
        [
            "crash.N", "restart.N", "restart.N", "pause.N", "resume.N", "resume.N", "split.N", "heal", "link.N.3.slow",
            "link.N.1.oneway", "publish", "publish.N", "receive.A", "ack.A", "kill.A", "receive.B", "kill.B", "add",
            "remove.N", "traffic.on", "traffic.off",
        ];
        for (int seed = 1; seed <= Effort.Of(quick: 1, gate: 3, full: 20); seed++)
        {
            var random = new Random(seed);
            var visitor = new Visitor($"seed={seed}&nodes={1 + (seed % 5)}");
            for (int i = 0; i < 60; i++)
            {
                visitor.Do(actions[random.Next(actions.Length)].Replace("N", $"{random.Next(1, 7)}", StringComparison.Ordinal));
                visitor.Play(random.Next(2) * random.Next(300_000)).Session.Show(isPaused: true).ShouldNotBeEmpty();
            }

            visitor.Frame.Failure.ShouldBeNull(visitor.Address);
            new Visitor(visitor.Address).State.ShouldBe(visitor.State, visitor.Address);
        }
    }

    private static bool IsConfirmed(Frame frame) => frame.Clients!.Publications[^1].State == "confirmed";
}
