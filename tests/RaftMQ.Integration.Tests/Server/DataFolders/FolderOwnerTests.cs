using System.Diagnostics;
using System.Runtime.Versioning;
using RaftMQ.Storage.Transfer;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.DataFolders;

/// <summary>A data folder with files that the user of the node cannot open, for example after one start as root.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class FolderOwnerTests : NodeProcessTestBase
{
    [Theory, Slow]
    [InlineData("lock")]
    [InlineData("identity")]
    public async Task A_file_without_permission_is_reported_with_the_command_that_fixes_it(string name)
    {
        ConfigurationFile file = ServeFile();
        string folder = Path.Combine(file.Folder, "data");
        Directory.CreateDirectory(folder);
        File.WriteAllBytes(Path.Combine(folder, name), []);
        File.SetUnixFileMode(Path.Combine(folder, name), UnixFileMode.None);

        Process node = StartWithoutPrivileges("serve", "--config", file.Path);

        string said = await node.StandardError.ReadToEndAsync(Cancelled);
        (await EndOf(node)).ShouldBe(3, said);
        said.TrimEnd().Split('\n')[^1].ShouldEndWith($"chown -R {Environment.UserName} {folder}");
    }

    [Fact, Slow]
    public async Task A_folder_that_cannot_be_created_is_reported_with_the_command_that_creates_it()
    {
        ConfigurationFile file = ServeFile();
        File.SetUnixFileMode(file.Folder, UnixFileMode.UserRead | UnixFileMode.UserExecute);

        Process node = StartWithoutPrivileges("serve", "--config", file.Path);

        string said = await node.StandardError.ReadToEndAsync(Cancelled);
        File.SetUnixFileMode(file.Folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        (await EndOf(node)).ShouldBe(3, said);
        said.TrimEnd().Split('\n')[^1]
            .ShouldEndWith($"install -d -o {Environment.UserName} -m 700 {Path.Combine(file.Folder, "data")}");
    }

    [Fact, Slow]
    public async Task A_restore_into_a_folder_without_permission_is_refused()
    {
        ConfigurationFile backup = FileOf("");
        File.WriteAllBytes(backup.Path, [.. BackupFile.Head()]);
        string folder = Directory.CreateDirectory(Path.Combine(backup.Folder, "data"), UnixFileMode.None).FullName;

        Process restore = StartWithoutPrivileges("restore", backup.Path, "--data", folder);
        string said = await restore.StandardError.ReadToEndAsync(Cancelled);
        Directory.Delete(folder);

        (await EndOf(restore)).ShouldBe(3, said);
        said.ShouldContain(Wording.Of($"this user may not read and write the folder {folder}"));
    }

    /// <summary>Drops all capabilities (capabilities(7)), because file modes do not restrict root.</summary>
    private Process StartWithoutPrivileges(params string[] arguments)
    {
        if (!Environment.IsPrivilegedProcess)
        {
            return Start(arguments);
        }

        Assert.SkipUnless(File.Exists("/usr/bin/setpriv"), "`setpriv` of util-linux takes the superuser's privileges away");
        return StartProgram(
            "/usr/bin/setpriv",
            ["--bounding-set=-all", "--inh-caps=-all", ProgramUnderTest.Executable, .. arguments]);
    }
}
