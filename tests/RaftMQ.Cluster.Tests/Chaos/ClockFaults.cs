namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>Faults of wall clocks: a clock jumps by an hour, and later back again.</summary>
internal static class ClockFaults
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan MaxOffset = TimeSpan.FromMinutes(1);

    public static Task<string> ForwardAsync(TestBed testBed, int target, TimeSpan duration, Random random) =>
        StepAsync(testBed, [target], Hour, duration);

    public static Task<string> BackAsync(TestBed testBed, int target, TimeSpan duration, Random random) =>
        StepAsync(testBed, [target], -Hour, duration);

    private static async Task<string> StepAsync(TestBed testBed, int[] nodes, TimeSpan offset, TimeSpan duration)
    {
        Array.ForEach(nodes, id => testBed.ClockOf(id).Step(offset));
        try
        {
            await Task.WhenAll(nodes.Select(id => RequireAsync(testBed, id, offset)));
            await TestBed.WaitAsync(duration);
        }
        finally
        {
            Array.ForEach(nodes, id => testBed.ClockOf(id).Step(TimeSpan.Zero));
        }

        return "its answers had this date";
    }

    /// <summary>Verifies the clock of a node by the Date header of a response.</summary>
    private static async Task RequireAsync(TestBed testBed, int id, TimeSpan offset)
    {
        DateTimeOffset? said = null;
        await Eventually.TrueAsync(
            async () =>
            {
                said = await testBed.Cluster[id].DateAsync() ?? said;
                return (said - (TimeProvider.System.GetUtcNow() + offset))?.Duration() < MaxOffset;
            },
            () => $"node {id} is to be {offset} off, and says that it is {said}\n" + testBed.Cluster.Outputs());
    }
}
