using System.Collections.Concurrent;
using System.Net;
using RaftMQ.Cluster.Tests.Support;
using RaftMQ.Storage.Files;

namespace RaftMQ.Cluster.Tests.Capacity;

/// <summary>A node whose disk becomes full. The test mounts a file system of 208 MiB.</summary>
[Collection(QuietMachine.Name)]
public sealed class FullDiskTests : IDisposable
{
    private const int DiskBytes = 208 * 1024 * 1024;
    private const int FillerBytes = 92 * 1024 * 1024;

    private readonly MountedDisk _disk = MountedDisk.InMemory(DiskBytes);

    private string Filler => Path.Combine(_disk.Path, "filler");

    [Fact, Slow]
    public async Task Publishes_are_refused_with_507_until_there_is_free_space_and_everything_else_continues()
    {
        using var cluster = new ServeCluster(1);
        cluster.WriteConfiguration(1, 1, Path.Combine(_disk.Path, "data"));
        NodeClient node = await cluster.StartAllAsync();
        (await node.CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await node.PublishAsync("orders", "first")).IsDone.ShouldBeTrue();

        // The node uses 105 MiB: the current segment, two spare segments, and the reserve. With the filler there is no space for
        // another segment.
        await File.WriteAllBytesAsync(Filler, new byte[FillerBytes], TestContext.Current.CancellationToken);
        string large = new('x', 900_000);
        NodeResponse response;
        int accepted = 0;
        do
        {
            response = await node.PublishAsync("orders", large);
            accepted += response.IsDone ? 1 : 0;
        }
        while (response.IsDone && accepted < 100);

        response.Status.ShouldBe(HttpStatusCode.InsufficientStorage);
        response.Reason.ShouldBe("disk-full");
        accepted.ShouldBeInRange(10, 60);
        (await node.StatusAsync()).Body.ShouldContain("Leader");
        (await node.TopicsAsync()).Body.ShouldContain("orders");
        (await node.PopAsync("orders")).Message.ShouldBe("first");
        cluster.Process(1).HasExited.ShouldBeFalse();

        File.Delete(Filler);
        await Eventually.TrueAsync(async () => (await node.PublishAsync("orders", "again")).IsDone, cluster.Outputs);
        for (int i = 0; i < accepted; i++)
        {
            (await node.PopAsync("orders")).Message.ShouldBe(large);
        }

        (await node.PopAsync("orders")).Message.ShouldBe("again");
        cluster.Kill(1);
        cluster.Start(1);
        (await (await cluster.LeaderAsync()).PopAsync("orders")).Reason.ShouldBe("empty");
    }

    [Fact, Slow]
    public async Task Requests_in_progress_when_the_disk_becomes_full_never_end_the_node()
    {
        const int Publishers = 64;
        using var cluster = new ServeCluster(1);
        cluster.WriteConfiguration(1, 1, Path.Combine(_disk.Path, "data"));
        NodeClient node = await cluster.StartAllAsync();
        (await node.CreateAsync("orders")).IsDone.ShouldBeTrue();
        await File.WriteAllBytesAsync(Filler, new byte[FillerBytes], TestContext.Current.CancellationToken);
        string large = new('x', 900_000);

        var responses = new ConcurrentBag<(string Message, NodeResponse Response)>();
        await Task.WhenAll(Enumerable.Range(0, Publishers).Select(publisher => PublishUntilTheDiskIsFullAsync(publisher)));

        responses.Where(response => !response.Response.IsDone).Select(response => response.Response.Reason).Distinct()
            .ShouldBeSubsetOf(["disk-full", "outcome-unknown", "overloaded", "not-ready"]);
        responses.ShouldContain(response => response.Response.Reason == "disk-full", "the disk has become full");
        cluster.Process(1).HasExited.ShouldBeFalse(cluster.Outputs());
        (await node.TopicsAsync()).Body.ShouldContain("orders");
        File.Delete(Filler);
        await Eventually.TrueAsync(async () => (await node.PublishAsync("orders", "last")).IsDone, cluster.Outputs);
        var popped = new List<string>();
        while (await node.PopAsync("orders") is { IsDone: true } response)
        {
            popped.Add(response.Message!.TrimEnd('x'));
        }

        popped.ShouldBeUnique();
        responses.Where(response => response.Response.IsDone).Select(response => response.Message).ShouldBeSubsetOf(popped);

        async Task PublishUntilTheDiskIsFullAsync(int publisher)
        {
            NodeResponse response;
            int sent = 0;
            do
            {
                string message = $"{publisher}-{sent++}-";
                response = await node.PublishAsync("orders", message + large);
                responses.Add((message, response));
            }
            while (response.Reason != "disk-full" && sent < 100);
        }
    }

    [Fact, Slow]
    public void A_file_system_without_free_inodes_counts_as_full()
    {
        _disk.LimitFiles(8);
        var files = new PhysicalFileSystem(_disk.Path);

        Should.Throw<DiskFullException>(() =>
        {
            for (int i = 0; i < 20; i++)
            {
                files.Create($"{i}").Dispose();
            }
        });
    }

    public void Dispose() => _disk.Dispose();
}
