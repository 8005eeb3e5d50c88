using System.Text.Json.Nodes;
using RaftMQ.Integration.Tests.Cli.Inspect;
using RaftMQ.Queues.Limits;
using RaftMQ.Server;
using RaftMQ.Storage.Bodies;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Transfer;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Cli.Backups;

/// <summary>What an operator sees of a snapshot whose checksums are right, and whose state a bug has spoiled.</summary>
public sealed class UndecodableSnapshotTests : IDisposable
{
    private readonly NodeFolder _folder = new();

    private string BackupPath => Path.Combine(_folder.Above, "backup");

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Inspect_names_the_bug_and_does_not_advise_to_empty_the_folder()
    {
        _folder.Compact(isDecodable: false);

        (int code, string output, string error) = await NodeFolder.Inspect(_folder.Path, "--json");

        code.ShouldBe(ExitCode.DataRefused.Value);
        JsonNode.Parse(output)!["findings"]!.AsArray().Count(finding => $"{finding!["kind"]}" == "undecodable-state").ShouldBe(2);
        error.ShouldContain("the cause is a bug of RaftMQ, and not the disk. Keep the folder");
    }

    [Fact]
    public async Task Backup_refuses_a_state_that_an_older_node_has_not_checked()
    {
        await using Service node = await Service.StartAsync();
        _folder.Compact();
        using var store = SnapshotStore.Open(new PhysicalFileSystem(_folder.Path));
        SnapshotMetadata metadata = store.Load((found, _, _) => found, Assert.Fail)!;
        node.Node.Backup = [BackupFile.Head(), .. SnapshotFrames.Of(metadata, [new byte[9]], new LiveBodies(), (_, _, _) => { })];

        (int code, _, string error) = await Commands.RunAsync("backup", "--url", $"http://{node.Address}", BackupPath);

        code.ShouldBe(ExitCode.ClusterRefused.Value);
        error.ShouldContain("sent a backup that cannot be restored: its checksums are right");
        File.Exists(BackupPath).ShouldBeFalse();
    }

    [Fact]
    public async Task A_failed_check_is_a_critical_problem_and_the_node_goes_on()
    {
        await using Service node = await Service.StartAsync();
        await node.Node.ReadAsync(
            engine =>
            {
                engine.State.VirtualHosts.CountForCluster(Resource.MemoryBytes, 1);
                return true;
            },
            Cancelled);

        (int code, _, string error) = await Commands.RunAsync("backup", "--url", $"http://{node.Address}", BackupPath);

        code.ShouldBe(ExitCode.ClusterRefused.Value);
        error.ShouldContain("the snapshot for this backup could not be restored");
        await Eventually.TrueAsync(
            async () => JsonNode.Parse((await node.Get("/v1/overview")).Body)!["problems"]!.AsArray()
                .Any(problem => $"{problem!["severity"]} {problem["code"]}" == "critical snapshot-check"),
            () => "the overview has no problem");
        (await node.Put("/v1/queues/orders")).Status.ShouldBe(201);
    }

    public void Dispose() => _folder.Dispose();
}
