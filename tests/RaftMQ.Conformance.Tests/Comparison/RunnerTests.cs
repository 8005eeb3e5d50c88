using RaftMQ.Conformance.Brokers;
using RaftMQ.Conformance.Comparison;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Tests.Comparison;

/// <summary>RaftMQ takes both roles here. A changed recording stands for a RabbitMQ that behaves differently.</summary>
public sealed class RunnerTests(RunnerTests.Node node) : IClassFixture<RunnerTests.Node>
{
    private const string Text = """
        program example
        1 queue.declare queue=q0 durable
          1 queue.declare-ok queue=q0
          0 queue.state queue=q0
        1 basic.publish routing-key=q0 body=m1 copies=2 headers={h=1}
          0 queue.state queue=q0 messages=2
        3 basic.consume queue=q0 consumer-tag=c
          3 basic.consume-ok consumer-tag=c
          3 basic.deliver body=m1 consumer-tag=c routing-key=q0 headers={h=1}
          3 basic.deliver body=m1-1 consumer-tag=c routing-key=q0 headers={h=1}
          0 queue.state queue=q0 consumers=1
        3 basic.ack pick=0
          0 queue.state queue=q0 consumers=1
        3 socket.kill
          0 queue.state queue=q0 messages=1
        1 basic.get queue=missing
          1 channel.close reply-code=404
          0 queue.state queue=q0 messages=1
        0 queue.list
          0 queue.state queue=q0 messages=1
          0 queue.list queue=q0 type=classic durable arguments={x-queue-type=classic} messages=1 messages_ready=1

        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact, Slow]
    public async Task A_replay_compares_every_step()
    {
        Verdict verdict = await Runner.ReplayAsync(node.Cluster.NextNode(), Recording.Parse(Text), Patience);

        (verdict.ComparedSteps, verdict.Difference?.Describe(withEvents: true)).ShouldBe((7, null));
    }

    [Theory, Slow]
    [InlineData("messages=2", "messages=3", 1)]
    [InlineData("m1-1 consumer-tag=c routing-key=q0 headers={h=1}", "m1-1 consumer-tag=c routing-key=q0 headers={h=1:I}", 2)]
    [InlineData("body=m1 consumer-tag=c", "body=m1 consumer-tag=c redelivered", 2)]
    [InlineData("reply-code=404", "reply-code=406", 5)]
    [InlineData("messages_ready=1", "messages_unacknowledged=1", 6)]
    public async Task A_replay_ends_at_the_step_that_differs(string recorded, string changed, int step)
    {
        var recording = Recording.Parse(Text.Replace(recorded, changed));

        // With a short timeout, a busy machine may show a difference too early. Only then does the test wait longer.
        Verdict verdict = await Runner.ReplayAsync(node.Cluster.NextNode(), recording, TimeSpan.Zero);
        if (verdict.ComparedSteps < step || verdict.Difference?.Missing.Count > 1)
        {
            verdict = await Runner.ReplayAsync(node.Cluster.NextNode(), recording, Patience);
        }

        verdict.ComparedSteps.ShouldBe(step);
        verdict.Difference.ShouldNotBeNull().Missing.ShouldHaveSingleItem().ToString().ShouldContain(changed);
    }

    [Fact, Slow]
    public async Task A_pipeline_is_observed_at_its_last_step_and_the_jobs_of_workers_are_summed_up()
    {
        var recording = Recording.Parse("""
            program workers
            1 queue.declare queue=jobs0 pipelined
            1 basic.publish routing-key=jobs0 body=m1 copies=5
              1 queue.declare-ok queue=jobs0
              0 queue.state queue=jobs0 total=5
            10 basic.qos prefetch-count=2 pipelined
            10 basic.consume queue=jobs0 consumer-tag=busy pipelined
            11 worker.idle pipelined
            11 basic.consume queue=jobs0 consumer-tag=idle
              10 basic.qos-ok
              10 basic.consume-ok consumer-tag=busy
              11 basic.consume-ok consumer-tag=idle
              0 queue.state queue=jobs0 consumers=2 total=5
            10 socket.kill
              0 queue.state queue=jobs0 consumers=1 total=5
            1 basic.get queue=jobs0
              1 basic.get-empty
              0 queue.state queue=jobs0 consumers=1 total=5
            """);

        Verdict verdict = await Runner.ReplayAsync(node.Cluster.NextNode(), recording, Patience);

        (verdict.ComparedSteps, verdict.Difference?.Describe(withEvents: true)).ShouldBe((8, null));
    }

    [Fact]
    public async Task A_difference_is_discarded_if_the_reference_does_not_repeat_it()
    {
        var referee = new Referee(node.Cluster.NextNode(), [node.Cluster], TimeSpan.Zero);
        var recording = Recording.Parse("program chance\n1 basic.get queue=missing\n  1 basic.get-empty\n");

        (await referee.CompareAsync(recording)).ShouldBeFalse();

        (referee.Compared, referee.Discarded, referee.Differences.Count).ShouldBe((0, 1, 0));
    }

    public sealed class Node : IAsyncLifetime
    {
        internal LocalCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Cluster = await LocalCluster.StartAsync(1);

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();
    }
}
