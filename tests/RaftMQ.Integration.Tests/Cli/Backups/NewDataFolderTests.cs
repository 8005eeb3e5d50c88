using RaftMQ.Cli.Backups;
using RaftMQ.Integration.Tests.Cli.Inspect;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Transfer;

namespace RaftMQ.Integration.Tests.Cli.Backups;

/// <summary>The folders that <c>raftmq restore</c> and <c>raftmq recover</c> create, and the sources that they refuse.</summary>
public sealed class NewDataFolderTests : IDisposable
{
    private readonly NodeFolder _old = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-new-").FullName;

    private string New => Path.Combine(_folder, "above", "new");

    [Fact]
    public async Task A_failed_restore_deletes_only_the_folders_it_created()
    {
        string cut = Path.Combine(_folder, "cut");
        await File.WriteAllBytesAsync(cut, [.. BackupFile.Head(), 1, 2, 3], TestContext.Current.CancellationToken);
        string line = $"raftmq: {cut} cannot be restored: ";

        await RefusedAsync(3, line, "restore", cut, "--data", New);
        Directory.GetFileSystemEntries(_folder).ShouldBe([cut]);
        await RefusedAsync(3, line, "restore", cut, "--data", New + Path.DirectorySeparatorChar);
        Directory.GetFileSystemEntries(_folder).ShouldBe([cut], "also as the shell completes its name");

        Directory.CreateDirectory(New);
        await RefusedAsync(3, line, "restore", cut, "--data", New);
        Directory.GetFileSystemEntries(New).ShouldBeEmpty();

        await File.WriteAllTextAsync(Path.Combine(New, "lock"), "", TestContext.Current.CancellationToken);
        await RefusedAsync(3, line, "restore", cut, "--data", New);
        Directory.GetFileSystemEntries(New).ShouldBe([Path.Combine(New, "lock")]);
    }

    [Fact]
    public async Task Only_an_empty_folder_or_a_new_disk_is_accepted()
    {
        Directory.CreateDirectory(Path.Combine(New, "lost+found"));

        (int code, _, string error) = await Commands.RunAsync("recover", _old.Path, "--data", New, "--confirm", "00000000");

        code.ShouldBe(0, error);
        string other = Directory.CreateDirectory(Path.Combine(_folder, "other")).FullName;
        foreach (string name in new[] { "a", "b", "c", "d" })
        {
            Directory.CreateDirectory(Path.Combine(other, name));
        }

        await RefusedAsync(
            3, $"raftmq: the folder {other} is not empty: it holds a, b, c, …; existing data is never replaced; name another "
            + "folder",
            "recover", _old.Path, "--data", other, "--confirm", "00000000");
    }

    [Fact]
    public async Task A_missing_file_or_folder_is_an_invalid_argument()
    {
        string missing = Path.Combine(_folder, "missing");
        string file = Path.Combine(_folder, "file");
        await File.WriteAllBytesAsync(file, BackupFile.Head().ToArray(), TestContext.Current.CancellationToken);

        await RefusedAsync(
            2, $"raftmq: there is no file {missing}; FILE is what raftmq backup has written", "restore", missing, "--data", New);
        await RefusedAsync(2, $"raftmq: {_folder} is a folder, not a file; FILE is", "restore", _folder, "--data", New);
        await RefusedAsync(
            2, $"raftmq: {file} is a file, not a folder; name another one with --data", "restore", file, "--data",
            Path.Combine(file, "new"));
        await RefusedAsync(
            2, $"raftmq: {file} is a file, not a folder; name another one with --data", "recover", _old.Path, "--data", file);
    }

    [Fact]
    public async Task Recovery_from_an_empty_folder_is_refused()
    {
        string empty = Directory.CreateDirectory(Path.Combine(_folder, "empty")).FullName;

        await RefusedAsync(3, $"raftmq: {empty} is not the data folder of a node", "recover", empty, "--data", New);
    }

    [Fact]
    public async Task Recovery_from_the_folder_of_a_removed_node_requires_an_address()
    {
        _old.LetGo();

        await RefusedAsync(
            3, $"raftmq: {_old.Path}: according to log entry 5, node 1 is not a member: it was removed, or not added yet",
            "recover", _old.Path, "--data", New, "--confirm", "00000000");

        Directory.GetFileSystemEntries(_folder).ShouldBeEmpty();
        (int code, string output, string error) = await Commands.RunAsync(
            "recover", _old.Path, "--data", New, "--confirm", "00000000", "--client", "127.0.0.1:8080", "--peer",
            "127.0.0.1:7000");
        code.ShouldBe(0, error);
        output.ShouldContain($"{New}: node 1 of the new cluster");
    }

    [Fact]
    public async Task Damage_in_a_folder_is_reported_with_other_sources_for_a_recovery()
    {
        _old.FlipBit(NodeFolder.Segment, (3 * 4_096) + 60);

        string error = await RefusedAsync(
            3, $"raftmq: {_old.Path}", "recover", _old.Path, "--data", New, "--confirm", "00000000");

        error.ShouldEndWith(
            $"; nothing was written to {New}: take another member's folder, or a backup (raftmq restore); raftmq inspect "
            + $"{_old.Path} shows every damaged place\n");
    }

    [Fact]
    public void A_full_disk_gets_other_advice_than_a_failed_disk()
    {
        NewDataFolder.WriteFailed("backup", "data", new DiskFullException("No space.")).Message
            .ShouldStartWith("backup could not be written to data: No space; free some space");
        NewDataFolder.WriteFailed("backup", "data", new IOException("I/O error")).Message.ShouldContain("check the disk");
    }

    public void Dispose()
    {
        _old.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static async Task<string> RefusedAsync(int exitCode, string line, params string[] arguments)
    {
        (int code, string output, string error) = await Commands.RunAsync(arguments);

        (code, output).ShouldBe((exitCode, ""), error);
        error.ShouldStartWith(line);
        error.TrimEnd('\n').ShouldNotContain("\n");
        return error;
    }
}
