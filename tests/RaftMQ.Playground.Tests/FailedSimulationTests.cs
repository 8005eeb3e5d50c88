using System.Text.Json.Nodes;
using RaftMQ.Playground.Views;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Playground.Tests;

/// <summary>What the page shows of a failure. No seed fails, so these tests damage a simulation.</summary>
public sealed class FailedSimulationTests
{
    private const long EventsBeforeDamage = 1_000;

    private static readonly SimulationOptions Options = new() { Seed = 1, Events = 3_000, Profile = Profile.NoFaults };

    [Fact]
    public void A_run_that_fails_midway_shows_its_nodes_and_has_the_trace_hash_of_the_simulator()
    {
        Frame frame = Watch(cluster =>
        {
            foreach (SimulatedNode node in cluster.Nodes)
            {
                node.LoseDisk();
            }
        });

        frame.Failure!.Invariant.ShouldBe("I14");
        frame.Nodes.ShouldContain(node => node.State == "up");
    }

    [Fact, Slow]
    public void A_run_with_a_wrong_history_shows_its_nodes_and_has_the_trace_hash_of_the_simulator()
    {
        Frame frame = Watch(cluster =>
        {
            foreach (Operation operation in cluster.Clients.Operations)
            {
                operation.Index = 1;
            }
        });

        frame.Failure!.Invariant.ShouldBe("I13");
        frame.Nodes.ShouldContain(node => node.Role == "leader");
        frame.Notes.ShouldNotContain(note => note.Text.EndsWith("is down.", StringComparison.Ordinal));
    }

    [Fact]
    public void A_page_that_plays_gets_the_trace_with_the_failure()
    {
        Visitor visitor = new Visitor("nodes=3").Do("wipe.1", "wipe.2", "wipe.3").Play(10_000_000);

        string? trace = (string?)JsonNode.Parse(visitor.Session.Show(isPaused: false))!["trace"];

        trace.ShouldNotBeNull().ShouldStartWith(visitor.Session.Playback.Cluster.Trace.LastLines[^1]);
    }

    [Fact]
    public void A_failure_stops_a_run_and_marks_the_nodes_that_it_names()
    {
        Visitor visitor = new Visitor("run=1&profile=NoFaults").Play(600_000);

        visitor.Session.Playback.Cluster.Findings.Report("I7", "server 1/9f has applied index 2, and only 1 is committed");
        Frame frame = visitor.Play(1_000_000).Frame;

        visitor.Session.Now.ShouldBe(600_000);
        frame.Failure!.Invariant.ShouldBe("I7");
        frame.Failure.Nodes.ShouldBe([1]);
    }

    [Theory]
    [InlineData("leader 2 has not stepped down in term 3", 2)]
    [InlineData("entry 1 is missing on node 3, and node 12 has it", 3)]
    [InlineData("2 entries of term 3 (server 1/9f)", 1)]
    public void A_finding_marks_only_the_node_that_it_names(string message, int node) =>
        Failures.Of(new Finding("I19", message), new Visitor("nodes=3").Frame.Nodes).Nodes.ShouldBe([node]);

    [Fact]
    public void Every_documented_invariant_has_a_title()
    {
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, "ARCHITECTURE.md")))
        {
            root = root.Parent!;
        }

        IEnumerable<string> documented = File.ReadLines(Path.Combine(root.FullName, "tools", "RaftMQ.Simulation", "README.md"))
            .Where(line => line is ['|', ' ', 'I', >= '1' and <= '9', ..]).Select(line => line.Split('|')[1].Trim());

        Enumerable.Range(1, 99).Select(number => $"I{number}").Where(name => Failures.TitleOf(name) is not null)
            .ShouldBe(documented);
    }

    /// <summary>Damages a simulation in the simulator and in the playground, and compares the results.</summary>
    private static Frame Watch(Action<SimulatedCluster> damage)
    {
        var run = new SteppedSimulation(Options);
        run.Cluster.WhenEvents(EventsBeforeDamage, () => damage(run.Cluster));
        SimulationResult result = SimulationRunner.Finish(run, Options.Seed);
        var session = new Session($"{Options.ToAddress()}&at=end");
        session.Playback.Cluster.WhenEvents(EventsBeforeDamage, () => damage(session.Playback.Cluster));

        Frame frame = new Visitor(session).Frame;

        frame.Failure.ShouldNotBeNull().Invariant.ShouldBe(result.Failure.ShouldNotBeNull().Invariant);
        frame.Failure.Title.ShouldNotBeNull();
        frame.Run!.TraceHash.ShouldBe($"{result.TraceHash:x16}");
        return frame;
    }
}
