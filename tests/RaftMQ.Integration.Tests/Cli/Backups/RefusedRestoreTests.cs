using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Cli.Backups;

/// <summary><c>raftmq restore</c> and <c>raftmq recover</c> with a source that they cannot use.</summary>
public sealed class RefusedRestoreTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-backup-").FullName;

    private string BackupPath => PathOf("orders.backup");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task An_incomplete_backup_is_refused_and_leaves_no_files()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.Put("/v1/queues/orders");
        (await service.Post("/v1/queues/orders/messages", $$"""{"body":"{{new string('x', 20_000)}}"}""")).Status.ShouldBe(200);
        (await CodeOfAsync("backup", "--url", $"http://{service.Address}", BackupPath)).ShouldBe(0);
        (await CodeOfAsync("backup", "--url", $"http://{service.Address}", BackupPath)).ShouldBe(2, "a file is never replaced");
        byte[] whole = await File.ReadAllBytesAsync(BackupPath);

        await RefusesAsync(whole[..^1], "incomplete");
        byte[] damaged = [.. whole];
        damaged[whole.Length / 2] ^= 1;
        await RefusesAsync(damaged, "damaged");
        await RefusesAsync([.. whole, 0], "follows");
        await RefusesAsync("no backup at all"u8.ToArray(), "not a backup");
        await RefusesAsync([], "not a backup");

        (await CodeOfAsync("restore", BackupPath, "--data", PathOf("used"))).ShouldBe(0);
        (await CodeOfAsync("restore", BackupPath, "--data", PathOf("used"))).ShouldBe(3, "a folder is never replaced");
        (await CodeOfAsync("restore", PathOf("missing"), "--data", PathOf("x"))).ShouldBe(2);
        (await CodeOfAsync("backup", "--url", "http://127.0.0.1:1", PathOf("y"))).ShouldBe(6);
        (await CodeOfAsync("backup", "--url", "nowhere", PathOf("y"))).ShouldBe(2);
        Directory.GetFiles(_folder).ShouldBe([BackupPath, PathOf("wrong.backup")], ignoreOrder: true);
    }

    [Theory]
    [InlineData("nowhere", 2)]
    [InlineData("empty", 3)]
    public async Task Recovery_refuses_folders_that_do_not_belong_to_a_member(string source, int exitCode)
    {
        Directory.CreateDirectory(PathOf("empty"));

        (int code, _, string error) = await Commands.RunAsync("recover", PathOf(source), "--data", PathOf("new"));

        code.ShouldBe(exitCode, error);
        error.Trim().ShouldNotContain("\n");
    }

    private static async Task<int> CodeOfAsync(params string[] arguments) => (await Commands.RunAsync(arguments)).Code;

    private string PathOf(string name) => Path.Combine(_folder, name);

    private async Task RefusesAsync(byte[] bytes, string because)
    {
        await File.WriteAllBytesAsync(PathOf("wrong.backup"), bytes);

        (int code, _, string error) = await Commands.RunAsync("restore", PathOf("wrong.backup"), "--data", PathOf("data"));

        code.ShouldBe(3, error);
        error.ShouldContain(because);
        error.Trim().ShouldNotContain("\n");
        Directory.Exists(PathOf("data")).ShouldBeFalse();
    }
}
