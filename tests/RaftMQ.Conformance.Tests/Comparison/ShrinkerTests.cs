using RaftMQ.Conformance.Comparison;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Tests.Comparison;

public sealed class ShrinkerTests
{
    [Fact]
    public async Task Only_the_steps_and_fields_that_cause_the_difference_are_left()
    {
        Method[] program =
        [
            .. Generator.Generate(1).Steps,
            Method.Parse("4 queue.declare queue=odd durable arguments={x-max-length=1 x-cause=1 x-overflow=drop-head}"),
            .. Generator.Generate(2).Steps,
            Method.Parse("1 basic.get queue=odd no-ack"),
        ];

        Difference shrunk = await Shrinker.ShrinkAsync(Compare(program), steps => Task.FromResult<Difference?>(Compare(steps)));

        shrunk.Describe(withEvents: false).ShouldBe("""
            4 queue.declare queue=odd arguments={x-cause=1}
            1 basic.get queue=odd
                only RabbitMQ: 1 basic.get-empty
                only RaftMQ:   1 channel.close reply-code=405
            """);
    }

    /// <summary>Without the cause there is a difference, too, but of another kind.</summary>
    private static Difference Compare(IReadOnlyList<Method> steps)
    {
        int code = steps.Any(step => step.Arguments.ContainsKey("x-cause")) ? 405 : 404;
        var recording = new Recording("", steps, [.. steps.Select(_ => (Method[])[Method.Parse("1 basic.get-empty")])]);
        return new Difference(recording, steps.Count - 1, [Method.Parse($"1 channel.close reply-code={code}")]);
    }
}
