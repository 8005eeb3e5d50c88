using RaftMQ.Conformance.Comparison;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Tests.Comparison;

public sealed class ErrorWordsTests
{
    private const string OtherType = "inequivalent arg 'x-queue-type' for queue 'q'";

    [Theory]
    [InlineData("queue.declare queue=q arguments={x-expires=5}", OtherType, "inequivalent arg 'x-expires' for queue 'q'", true)]
    [InlineData("queue.declare queue=q", OtherType, "inequivalent arg 'x-expires' for queue 'q'", false)]
    [InlineData("queue.declare queue=q arguments={x-expires=5}", OtherType, "no queue 'q'", false)]
    [InlineData("queue.delete queue=q if-empty if-unused", "queue 'q' not empty", "queue 'q' in use", true)]
    [InlineData("queue.delete queue=q if-empty", "queue 'q' not empty", "queue 'q' in use", false)]
    [InlineData("exchange.declare exchange=amq.direct type=x-local-random", "reserved", "unknown exchange type 'x'", true)]
    [InlineData("exchange.declare exchange=amq.direct type=fanout", "reserved", "unknown exchange type 'x'", false)]
    public void Other_words_are_allowed_only_for_a_second_fault_of_the_step(string step, string theirs, string ours, bool allows)
    {
        Recording recording = Recording.Parse(
            $"program example\n1 queue.declare queue=q arguments={{x-queue-type=quorum}}\n1 {step}\n  1 channel.close") with
        {
            ErrorTexts = [[], [theirs]],
        };

        (ErrorWords.Compare(recording, 1, [ours]) is null).ShouldBe(allows);
    }
}
