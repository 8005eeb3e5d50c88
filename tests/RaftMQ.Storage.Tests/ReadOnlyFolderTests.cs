using RaftMQ.Consensus;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Identity;
using RaftMQ.Storage.Inspection;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Tests;

/// <summary>A real folder that is opened read-only is never changed.</summary>
public sealed class ReadOnlyFolderTests : IDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("raftmq-read-only-").FullName;

    [Fact]
    public void An_inspection_changes_no_file_with_and_without_a_lock_file()
    {
        WriteFolder();
        foreach (bool isLocked in new[] { true, false })
        {
            if (!isLocked)
            {
                File.Delete(Path.Combine(_path, "lock"));
            }

            Dictionary<string, string> before = Everything();
            IFileSystem files = PhysicalFileSystem.OpenReadOnly(_path);
            using (files.TryLock().ShouldNotBeNull())
            {
                FolderInspection.Run(files, new WalOptions()).Log.Last.Index.ShouldBe(new LogIndex(1));
            }

            Everything().ShouldBe(before);
        }
    }

    [Fact]
    public void A_folder_without_write_permission_can_be_inspected()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no file modes");
        WriteFolder();
        foreach (string file in Directory.GetFiles(_path))
        {
            SetMode(file, UnixFileMode.UserRead);
        }

        SetMode(_path, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        IFileSystem files = PhysicalFileSystem.OpenReadOnly(_path);

        using IDisposable taken = files.TryLock().ShouldNotBeNull();

        FolderInspection.Run(files, new WalOptions()).Log.Last.Index.ShouldBe(new LogIndex(1));
    }

    [Fact]
    public void A_folder_in_use_cannot_be_locked_and_readers_share_the_lock()
    {
        WriteFolder();
        using (new PhysicalFileSystem(_path).TryLock().ShouldNotBeNull())
        {
            PhysicalFileSystem.OpenReadOnly(_path).TryLock().ShouldBeNull();
        }

        using IDisposable first = PhysicalFileSystem.OpenReadOnly(_path).TryLock().ShouldNotBeNull();
        using IDisposable second = PhysicalFileSystem.OpenReadOnly(_path).TryLock().ShouldNotBeNull();
        new PhysicalFileSystem(_path).TryLock().ShouldBeNull();
    }

    [Fact]
    public void A_lock_file_that_cannot_be_opened_is_an_error()
    {
        Needs.Unix("symbolic links");
        string path = Path.Combine(_path, "lock");
        File.CreateSymbolicLink(path, path);

        Should.Throw<IOException>(() => new PhysicalFileSystem(_path).TryLock());
    }

    [Fact]
    public void Every_change_is_refused()
    {
        WriteFolder();
        IFileSystem files = PhysicalFileSystem.OpenReadOnly(_path);
        using IFile identity = files.Open("identity");

        Should.Throw<InvalidOperationException>(() => files.Create("new"));
        Should.Throw<InvalidOperationException>(() => files.Rename("identity", "other"));
        Should.Throw<InvalidOperationException>(() => files.Delete("identity"));
        Should.Throw<UnauthorizedAccessException>(() => identity.Write(0, new byte[1]));
    }

    [Fact]
    public void A_missing_folder_is_not_created()
    {
        string missing = Path.Combine(_path, "missing");
        Should.Throw<DirectoryNotFoundException>(() => PhysicalFileSystem.OpenReadOnly(missing))
            .Message.ShouldBe($"there is no folder {missing}");
        Directory.Exists(missing).ShouldBeFalse();

        File.WriteAllText(missing, "");
        Should.Throw<DirectoryNotFoundException>(() => PhysicalFileSystem.OpenReadOnly(missing))
            .Message.ShouldBe($"{missing} is a file, not a folder");
    }

    public void Dispose()
    {
        SetMode(_path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        Directory.Delete(_path, recursive: true);
    }

    private static void SetMode(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, mode);
        }
    }

    private void WriteFolder()
    {
        var files = new PhysicalFileSystem(_path);
        using IDisposable taken = files.TryLock().ShouldNotBeNull();
        IdentityFile.Write(files, new ServerIdentity(ClusterId.None, new ServerId(new NodeId(1), 7)));
        var sizes = new WalOptions { SegmentBytes = 16_384, MaxPayloadBytes = 1_024, SpareSegments = 1 };
        using WriteAheadLog log = WriteAheadLog.Open(files, sizes, () => 5, null, out _);
        log.Append(new WalWrite(new HardState(new Term(1), null), null, [TestLog.Entry(1, 1)]));
        log.Sync();
    }

    /// <summary>Returns names, contents and modification times.</summary>
    private Dictionary<string, string> Everything() => Directory.GetFileSystemEntries(_path).Append(_path).ToDictionary(
        path => path,
        path => $"{File.GetLastWriteTimeUtc(path):O} {(File.Exists(path) ? Convert.ToHexString(File.ReadAllBytes(path)) : "")}");
}
