using RaftMQ.Simulation;

namespace RaftMQ.Simulator.Search;

/// <summary>
/// Draws sequences in which all features meet near the limit of the memory. Small blocks let a few hundred messages do what
/// takes a million otherwise. The <see cref="Evolution"/> would not get there, because a broken promise raises no ratio.
/// </summary>
internal static class TightHistory
{
    private const int Steps = 24;

    private static readonly StepKind[] Kinds =
    [
        StepKind.Publish, StepKind.Publish, StepKind.Publish, StepKind.Publish, StepKind.Purge, StepKind.Purge,
        StepKind.Restore, StepKind.Restore, StepKind.Restore, StepKind.Limit, StepKind.Limit, StepKind.Limit,
        StepKind.Subscribe, StepKind.Subscribe, StepKind.Receive, StepKind.Settle, StepKind.Settle, StepKind.Settle,
        StepKind.DeclareQueues, StepKind.SetPolicies, StepKind.PrependExchange, StepKind.PrependDeadLetterChain,
        StepKind.Remove, StepKind.Wait, StepKind.Capture,
    ];

    public static IReadOnlyList<Step> Draw(RandomSource random)
    {
        Step blocks = Step.Draw(random) with { Kind = StepKind.ShrinkBlocks, Width = random.OneOf([8, 8, 16, 32]) };
        return
        [
            blocks, Draw(random, StepKind.DeclareQueues), Draw(random, StepKind.Publish),
            .. Enumerable.Range(0, Steps).Select(_ => Draw(random, random.OneOf<StepKind>(Kinds))),
        ];
    }

    private static Step Draw(RandomSource random, StepKind kind)
    {
        // With fewer features in each step, most messages can be packed, and each obstacle meets packed messages.
        Features features = Step.DrawFeatures(random, percent: 12) | (random.Percent(40) ? Features.Marks : Features.None);
        int count = kind switch
        {
            StepKind.Publish => random.OneOf([1, 30, 200, 600, 1_500]),
            StepKind.Restore or StepKind.Receive => random.OneOf([1, 3, 40]),
            StepKind.Wait => random.OneOf([1, 60, 4_000]),
            _ => random.OneOf([1, 1, 2, 4]),
        };
        return Step.Draw(random) with { Kind = kind, Count = count, Features = features };
    }
}
