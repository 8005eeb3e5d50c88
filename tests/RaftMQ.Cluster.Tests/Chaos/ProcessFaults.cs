using System.Diagnostics;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>Faults of processes.</summary>
internal static class ProcessFaults
{
    public static async Task<string> KillAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        testBed.Cluster.Kill(target);
        await TestBed.WaitAsync(duration);
        testBed.Cluster.Start(target);
        await testBed.UntilMemberAsync(target);
        return "returned";
    }

    public static async Task<string> PauseAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        Process process = testBed.Cluster.Process(target).Process;
        testBed.OnPause?.Invoke(target);
        Signals.Pause(process);
        try
        {
            await Eventually.TrueAsync(() => Signals.IsPaused(process), () => $"node {target} is not suspended");

            // A request to the suspended node blocks until its timeout. It runs in parallel, so that it does not extend the
            // pause.
            Task<Report?> asked = testBed.Cluster[target].ReportAsync();
            await TestBed.WaitAsync(duration);
            (asked.IsCompleted && await asked is not null).ShouldBeFalse("a suspended node does not respond");
        }
        finally
        {
            Signals.Resume(process);
        }

        return "resumed";
    }

    /// <summary>
    /// Stops and restarts one node after the other. Clients notice by themselves that a node stops. They do not use it until it
    /// has caught up, because a start may take longer than their timeout.
    /// </summary>
    public static async Task<string> RollAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        int[] nodes = [.. Enumerable.Range(1, testBed.InitialMembers).Where(id => id != testBed.SteadyNode)];
        foreach (int id in nodes)
        {
            await testBed.Cluster.StopAsync(id);
            await testBed.Accounting.ExcludeAsync(testBed.Cluster[id]);
            testBed.Cluster.Start(id);
            await testBed.Cluster.UntilCaughtUpAsync(id);
            testBed.Accounting.Include(testBed.Cluster[id]);
        }

        return $"{nodes.Length} nodes were restarted";
    }
}
