using RaftMQ.Queues.Apply;
using RaftMQ.Replica.Batches;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>How a process gets a run, and what it does when the run ends.</summary>
public sealed class ProcessRunTests
{
    private const uint Node = 3;

    private readonly ProcessRun _run = new(Node, nonce: 77);

    [Fact]
    public void A_process_replaces_the_run_of_the_process_before_it()
    {
        NodeRunInfo former = Run(id: 4, nonce: 11);
        _run.Update(former);
        _run.Id.ShouldBe(0U);
        _run.Proposal(former).ShouldBe(new OpenRun(Node, Former: 4, Nonce: 77));

        _run.Update(Run(id: 9, nonce: 77));
        _run.Id.ShouldBe(9U);
        _run.IsReplaced.ShouldBeFalse();
    }

    [Fact]
    public void A_process_whose_run_was_ended_asks_for_another_one()
    {
        _run.Update(Run(id: 9, nonce: 77));
        NodeRunInfo ended = Run(id: 9, nonce: 77) with { HasEnded = true };
        _run.Update(ended);

        _run.Id.ShouldBe(0U);
        _run.IsReplaced.ShouldBeFalse();
        _run.Proposal(ended).Former.ShouldBe(9U);
    }

    [Fact]
    public void A_process_notices_that_a_copy_of_its_folder_was_started()
    {
        _run.Update(Run(id: 9, nonce: 77));
        _run.Update(Run(id: 10, nonce: 12));

        _run.Id.ShouldBe(0U);
        _run.IsReplaced.ShouldBeTrue();
    }

    private static NodeRunInfo Run(uint id, ulong nonce) => new(Node, id, nonce, LastBatch: 0, HasEnded: false);
}
