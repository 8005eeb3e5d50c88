using Microsoft.Win32.SafeHandles;

// Native calls are the only platform-dependent code in this project.
#pragma warning disable RS0030
namespace RaftMQ.Storage.Files;

/// <summary>
/// System calls that .NET does not offer, or whose errors .NET hides: fdatasync, fsync of a folder, fallocate, flock, statx,
/// statvfs. Outside Linux, a sync uses .NET, which calls F_FULLFSYNC on macOS and FlushFileBuffers on Windows.
/// </summary>
internal static partial class NativeFiles
{
    private const int NoEntry = 2;
    private const int NotAFolder = 20;
    private const int NoSpace = 28;
    private const int QuotaExceededOnLinux = 122;
    private const int QuotaExceededOnDarwin = 69;
    private const int TooManyOpenHere = 24;
    private const int TooManyOpenOnMachine = 23;
    private const int NotSupported = 95;
    private const int Interrupted = 4;
    private const int WouldBlockOnLinux = 11;
    private const int WouldBlockOnDarwin = 35;
    private const int HResultSharingViolation = unchecked((int)0x80070020);
    private const int HResultDiskFull = unchecked((int)0x80070070);
    private const int OpenCloseOnExecOnLinux = 0x80000;
    private const int OpenCloseOnExecOnDarwin = 0x1000000;
    private const int AdviceWillNeed = 3;
    private const int AdviceDoNotNeed = 4;

    // The arguments of statx: AT_FDCWD, and STATX_CTIME | STATX_INO | STATX_SIZE.
    private const int CurrentFolder = -100;
    private const uint StampFields = 0x380;

    // The arguments of flock: LOCK_SH | LOCK_NB, and LOCK_EX | LOCK_NB.
    private const int TryShared = 5;
    private const int TryExclusive = 6;

    // The arguments of ioctl: FS_IOC_GETFLAGS, FS_IOC_SETFLAGS and FS_NOCOW_FL.
    private const uint GetFlags = 0x80086601;
    private const uint SetFlags = 0x40086602;
    private const int NoCopyOnWrite = 0x800000;

    // The argument of access: R_OK | W_OK.
    private const int ReadAndWrite = 6;

    // The arguments of CreateFileW for a folder that can be flushed.
    private const uint GenericWrite = 0x40000000;
    private const uint ShareAll = 7;
    private const uint OpenExisting = 3;
    private const uint BackupSemantics = 0x02000000;

    private static bool _hasStatx = OperatingSystem.IsLinux();

    /// <summary>Whether another process has locked the file (flock(2): EWOULDBLOCK).</summary>
    public static bool IsLocked(IOException e) => e.HResult is WouldBlockOnLinux or WouldBlockOnDarwin or HResultSharingViolation;

    public static bool IsDiskFull(IOException e) => e.HResult is NoSpace or HResultDiskFull
        || e.HResult == (OperatingSystem.IsLinux() ? QuotaExceededOnLinux : QuotaExceededOnDarwin);

    public static bool IsOutOfDescriptors(IOException e) => e.HResult is TooManyOpenHere or TooManyOpenOnMachine;

    public static bool IsMissing(int error) => error is NoEntry or NotAFolder;

    /// <returns>Null if the path does not exist. A failing disk or a missing permission gives an unknown stamp.</returns>
    public static FileStamp? StampOf(string path)
    {
        if (!_hasStatx)
        {
            return Path.Exists(path) ? FileStamp.Unknown : null;
        }

        // struct statx as 64-bit words. Its layout is the same on all processors.
        Span<long> words = stackalloc long[32];
        try
        {
            if (statx(CurrentFolder, path, 0, StampFields, words) != 0)
            {
                return IsMissing(Marshal.GetLastPInvokeError()) ? null : FileStamp.Unknown;
            }
        }
        catch (EntryPointNotFoundException)
        {
            // musl has statx only since 1.2.5.
            _hasStatx = false;
            return StampOf(path);
        }

        long changedAtNs = (words[12] * 1_000_000_000) + (uint)words[13];
        return new FileStamp(Device: (ulong)words[17], Inode: (ulong)words[4], changedAtNs, Length: words[5]);
    }

    /// <summary>Why the process could not open a path for reading and writing; null if it could, or if it is missing.</summary>
    public static string? WhyNoAccess(string path)
    {
        int error = OperatingSystem.IsWindows() || access(path, ReadAndWrite) == 0 ? 0 : Marshal.GetLastPInvokeError();
        return error == 0 || IsMissing(error) ? null : $"{path}: {Marshal.GetPInvokeErrorMessage(error)}";
    }

    /// <summary>
    /// The free bytes of a file system. <see cref="DriveInfo"/> multiplies the free blocks by f_bsize, but their unit is
    /// f_frsize. On virtiofs, the first is 256 times the second.
    /// </summary>
    public static long FreeBytes(string path)
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess)
        {
            return new DriveInfo(path).AvailableFreeSpace;
        }

        // struct statvfs as 64-bit words: f_bsize, f_frsize, f_blocks, f_bfree, f_bavail, and so on.
        Span<ulong> words = stackalloc ulong[32];
        int result;
        do
        {
            result = statvfs(path, words);
        }
        while (result != 0 && Marshal.GetLastPInvokeError() == Interrupted);

        Check(result, "statvfs");
        return long.CreateSaturating((UInt128)words[1] * words[4]);
    }

    /// <summary>
    /// Makes sure that an open file is locked. .NET locks a file when it opens it, but ignores every error except "locked by
    /// another process". So on NFS without its lock service, two nodes would both believe that they own a folder.
    /// </summary>
    /// <exception cref="IOException">The lock has failed; see <see cref="IsLocked"/>.</exception>
    public static void RequireLock(SafeFileHandle handle, bool isShared)
    {
        if (OperatingSystem.IsWindows() || flock(handle, isShared ? TryShared : TryExclusive) == 0)
        {
            return;
        }

        int error = Marshal.GetLastPInvokeError();
        throw new IOException(
            $"its file system cannot lock files ({Marshal.GetPInvokeErrorMessage(error)}), so a second node could destroy the "
            + "data; use a local disk, or start the lock service of NFS",
            error);
    }

    /// <summary>
    /// Makes the data of a file durable. Never retry after an error: the kernel may have marked pages as clean although they
    /// never reached the disk.
    /// </summary>
    public static void SyncData(SafeFileHandle handle)
    {
        if (OperatingSystem.IsLinux())
        {
            Check(fdatasync(handle), "fdatasync");
        }
        else
        {
            RandomAccess.FlushToDisk(handle);
        }
    }

    /// <summary>Evicts the clean pages of a file from the page cache. This is only a hint, so errors are ignored.</summary>
    public static void Evict(SafeFileHandle handle) => Advise(handle, 0, 0, AdviceDoNotNeed);

    /// <summary>Begins to read a range into the page cache. This is only a hint, so errors are ignored.</summary>
    public static void Prefetch(SafeFileHandle handle, long offset, int length)
    {
        // A length of 0 would mean the rest of the file.
        if (length > 0)
        {
            Advise(handle, offset, length, AdviceWillNeed);
        }
    }

    /// <summary>
    /// Allocates disk space. If the file system does not support fallocate, the zeros that are written next allocate the space.
    /// </summary>
    public static void Allocate(SafeFileHandle handle, long length)
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        // Btrfs writes even an allocated block to a new place, so a full disk would fail a write of the log. This flag turns that
        // off, and works only while the file is empty. Other file systems refuse the flag.
        int flags = 0;
        if (ioctl(handle, GetFlags, ref flags) == 0)
        {
            flags |= NoCopyOnWrite;
            _ = ioctl(handle, SetFlags, ref flags);
        }

        int result;
        do
        {
            result = fallocate(handle, 0, 0, length);
        }
        while (result != 0 && Marshal.GetLastPInvokeError() == Interrupted);

        if (result != 0 && Marshal.GetLastPInvokeError() != NotSupported)
        {
            Check(result, "fallocate");
        }
    }

    public static bool IsBtrfs(string path)
    {
        // struct statfs begins with f_type.
        const ulong BtrfsMagic = 0x9123683E;
        Span<ulong> words = stackalloc ulong[32];
        return OperatingSystem.IsLinux() && statfs(path, words) == 0 && words[0] == BtrfsMagic;
    }

    /// <summary>Whether a file on btrfs lacks the flag that <see cref="Allocate"/> sets.</summary>
    public static bool CopiesOnWrite(SafeFileHandle handle)
    {
        int flags = 0;
        return ioctl(handle, GetFlags, ref flags) == 0 && (flags & NoCopyOnWrite) == 0;
    }

    /// <summary>Makes the creation, renaming and deletion of files in a folder durable.</summary>
    public static void SyncFolder(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            using SafeFileHandle folder = CreateFileW(path, GenericWrite, ShareAll, 0, OpenExisting, BackupSemantics, 0);
            Check(folder.IsInvalid ? -1 : 0, "open of the folder");
            RandomAccess.FlushToDisk(folder);
            return;
        }

        int descriptor = open(path, OperatingSystem.IsLinux() ? OpenCloseOnExecOnLinux : OpenCloseOnExecOnDarwin);
        if (descriptor < 0 && Marshal.GetLastPInvokeError() is (TooManyOpenHere or TooManyOpenOnMachine))
        {
            throw new TooManyOpenFilesException(path);
        }

        Check(descriptor < 0 ? -1 : 0, "open of the folder");
        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        if (OperatingSystem.IsLinux())
        {
            Check(fsync(handle), "fsync of the folder");
        }
        else
        {
            RandomAccess.FlushToDisk(handle);
        }
    }

    private static void Check(int result, string call)
    {
        if (result == 0)
        {
            return;
        }

        int error = Marshal.GetLastPInvokeError();
        string message = $"{call} failed: {Marshal.GetPInvokeErrorMessage(error)}";
        throw error is NoSpace or QuotaExceededOnLinux ? new DiskFullException(message) : new IOException(message, error);
    }

    private static void Advise(SafeFileHandle handle, long offset, long length, int advice)
    {
        if (OperatingSystem.IsLinux())
        {
            _ = posix_fadvise(handle, offset, length, advice);
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fdatasync(SafeFileHandle file);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fsync(SafeFileHandle file);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int flock(SafeFileHandle file, int operation);

    [LibraryImport("libc")]
    private static partial int ioctl(SafeFileHandle file, nuint request, ref int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statvfs(string path, Span<ulong> result);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statfs(string path, Span<ulong> result);

    [LibraryImport("libc")]
    private static partial int posix_fadvise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fallocate(SafeFileHandle file, int mode, long offset, long length);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int open(string path, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int access(string path, int mode);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int folder, string path, int flags, uint mask, Span<long> result);

    [LibraryImport("kernel32", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial SafeFileHandle CreateFileW(
        string path, uint access, uint share, nint security, uint disposition, uint flags, nint template);
}
