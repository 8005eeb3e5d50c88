namespace RaftMQ.Integration.Tests.Contract;

/// <summary>What a protocol lets run at once shares its commits, and so does the work for the items of one request.</summary>
public sealed class CommitContractTests
{
    public static TheoryData<string> Bursts => [.. Driver.Names(driver => driver.Bursts)];

    [Theory, Slow]
    [MemberData(nameof(Bursts))]
    public async Task A_thousand_things_at_once_need_few_syncs_of_a_slow_disk(string name)
    {
        Burst way = Driver.Find(name, driver => driver.Bursts);
        using var syncs = new HeldSyncs();
        await using Scene scene = await Scene.StartAsync(plan => plan with { WrapFiles = syncs.Wrap });
        await way.PrepareAsync(scene);
        long before = Syncs();

        Task burst = way.RunAsync(scene);
        while (!burst.IsCompleted && Syncs() - before <= way.MaxSyncs)
        {
            syncs.Hold();
            await Eventually.PauseAsync();
            syncs.Release();
        }

        // The node publishes its status after it has replied.
        await burst;
        await Eventually.TrueAsync(() => Syncs() > before, () => "the node has counted no sync");
        (Syncs() - before).ShouldBeInRange(1, way.MaxSyncs);

        long Syncs() => scene.Cluster.QueuesOf(1).Status.LogSyncs;
    }
}
