using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Playground.Views;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Playground.Tests;

/// <summary>Addresses, steps, and going back.</summary>
public sealed class NavigationTests
{
    [Fact]
    public void Going_back_and_forward_again_repeats_the_actions()
    {
        Visitor visitor = new Visitor("nodes=3").Play(10_000);
        (long Now, ulong) before = visitor.State;
        (long Now, ulong) after = visitor.Play(7_777).Do("crash.1").Play(500_000).State;

        visitor.Use(session => session.Seek(before.Now)).State.ShouldBe(before);
        visitor.Use(session => session.Seek(after.Now)).State.ShouldBe(after);
    }

    [Fact]
    public void An_action_in_the_past_replaces_the_later_ones()
    {
        Visitor visitor = new Visitor("nodes=3").Play(10_000).Do("crash.1").Play(10_000);

        visitor.Use(session => session.Seek(0)).Do("crash.2").Play(100_000);

        visitor.Frame.Nodes.Select(node => node.State).ShouldBe(["up", "down", "up"]);
    }

    [Fact]
    public void A_step_goes_to_the_next_event_and_a_step_back_returns()
    {
        Visitor visitor = new Visitor("nodes=3").Play(40_000).Do("publish");
        (long Now, ulong) sent = visitor.State;

        visitor.Use(session => session.StepForward()).Session.Now.ShouldBe(sent.Now + 12_000);
        visitor.Use(session => session.StepBack()).State.ShouldBe(sent);
    }

    [Fact]
    public void A_frame_is_sent_only_if_something_has_changed()
    {
        var visitor = new Visitor("nodes=3");

        visitor.Session.Show(isPaused: false).ShouldContain("\"role\":\"leader\"");
        visitor.Session.Show(isPaused: false).ShouldBeEmpty();
        visitor.Do("crash.1").Session.Show(isPaused: false).ShouldContain("\"role\":\"down\"");
    }

    [Theory]
    [InlineData("story=figure-8&step=3&at=99000000")]
    [InlineData("nodes=3&do=0.traffic.on&at=1000000")]
    [InlineData("run=28&at=3000000")]
    public void The_json_of_a_frame_is_what_the_framework_would_write(string address)
    {
        Frame frame = new Visitor(address).Frame with { Failure = new FailureView("I1", "A", "a \"b\" \\ ü\n", [1, 2]) };

        JsonNode.DeepEquals(JsonNode.Parse(FrameJson.Of(frame)), JsonSerializer.SerializeToNode(frame, JsonSerializerOptions.Web))
            .ShouldBeTrue();
    }

    [Theory]
    [InlineData("nodes=8", "nodes must be a number from 1 to 7")]
    [InlineData("story=none", "there is no story \"none\"")]
    [InlineData("do=5.explode", "\"explode\" is not an action")]
    [InlineData("do=5.crash.0", "\"0\" is not a node")]
    [InlineData("run=1&profile=x", "profile cannot be \"x\"")]
    [InlineData("nodes=3&at=end", "only a run of the simulator has an end")]
    [InlineData("nodes=5&at=9000000000000000000", "takes too long to replay")]
    public void A_wrong_address_is_explained(string address, string message) =>
        Should.Throw<FormatException>(() => new Session(address)).Message.ShouldContain(message);

    [Theory, Slow]
    [FullData(3, Profile.Any)]
    [FullData(7, Profile.Any)]
    [InlineData(11, Profile.Disks)]
    public void A_run_that_is_watched_has_the_trace_hash_of_the_simulator(ulong seed, Profile profile)
    {
        var options = new SimulationOptions
        {
            Seed = seed,
            Events = 2_000,
            Horizon = 3_000,
            Profile = profile,
            Without = new HashSet<FaultKind> { FaultKind.Loss, FaultKind.Pause },
        };
        var visitor = new Visitor(options.ToAddress());
        while (!visitor.Frame.IsStopped)
        {
            visitor.Play(133_333);
        }

        string hash = $"{SimulationRunner.Make(options).TraceHash:x16}";
        visitor.Frame.Run!.TraceHash.ShouldBe(hash);
        new Visitor($"{options.ToAddress()}&at=end").Frame.Run!.TraceHash.ShouldBe(hash);
    }
}
