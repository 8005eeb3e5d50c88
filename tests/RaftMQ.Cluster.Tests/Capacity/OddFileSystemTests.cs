using RaftMQ.Server;
using RaftMQ.Storage.Files;

namespace RaftMQ.Cluster.Tests.Capacity;

/// <summary>File systems that behave otherwise than ext4.</summary>
public sealed class OddFileSystemTests
{
    [Fact, Slow]
    public async Task A_node_does_not_start_where_locks_fail()
    {
        using ServeCluster cluster = WithLibrary("-DWITHOUT_LOCKS");

        RaftMqProcess node = cluster.Start(1);

        (await node.ExitAsync()).ShouldBe(ExitCode.DiskFailed.Value, node.Output);
    }

    [Fact, Slow]
    public async Task Free_space_does_not_depend_on_the_size_of_transfers()
    {
        using ServeCluster cluster = WithLibrary();

        NodeClient node = await cluster.StartAllAsync();

        (await node.ReportAsync())!.DiskFreeBytes.ShouldBeInRange(1, new DriveInfo(cluster.Folder).TotalSize);
    }

    [Fact, Slow]
    public void An_allocated_file_can_be_overwritten_on_a_full_btrfs_disk()
    {
        const int Megabyte = 1024 * 1024;
        using var disk = MountedDisk.InFile(256 * Megabyte, "btrfs");
        var files = new PhysicalFileSystem(disk.Path);
        using IFile segment = files.Create("segment");
        byte[] bytes = new byte[16 * Megabyte];
        segment.Allocate(bytes.Length);
        segment.Write(0, bytes);
        segment.SyncData();

        // A sync returns some space.
        Shell.TryTool("sh", "-c", """for i in 1 2 3 4; do cat /dev/zero >> "$1/other"; sync -f "$1"; done""", "sh", disk.Path);
        bytes.AsSpan().Fill(1);
        segment.Write(0, bytes);
        segment.SyncData();

        disk.FreeBytes.ShouldBeLessThan(bytes.Length);
    }

    [Fact, Slow]
    public void A_file_on_btrfs_that_an_older_release_has_created_is_recognised()
    {
        using var disk = MountedDisk.InFile(256 * 1024 * 1024, "btrfs");
        var files = new PhysicalFileSystem(Path.Combine(disk.Path, "data"));
        File.WriteAllBytes(Path.Combine(files.Description, "old"), new byte[4_096]);
        using IFile allocated = files.Create("new");

        allocated.Allocate(4_096);

        (files.CopiesOnWrite("old"), files.CopiesOnWrite("new")).ShouldBe((true, false));
    }

    private static ServeCluster WithLibrary(params string[] options)
    {
        Needs.Linux("LD_PRELOAD");
        var cluster = new ServeCluster(1);
        string source = Path.Combine(AppContext.BaseDirectory, "Capacity", "odd-file-system.c");
        string library = Path.Combine(cluster.Folder, "odd-file-system.so");
        Shell.TryTool("cc", ["-shared", "-fPIC", .. options, "-o", library, source]).ShouldBeNull("the test needs a C compiler");
        cluster.SetEnvironment("LD_PRELOAD", library);
        return cluster;
    }
}
