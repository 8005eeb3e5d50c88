using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftMQ.Bench;

/// <summary>System calls of 64-bit Linux that .NET does not offer.</summary>
internal static partial class Native
{
    public const short Readable = 1;
    public const short Writable = 4;

    private const int ReadOnly = 0;
    private const int DontNeed = 4;

    /// <summary>Waits for sockets. <c>Socket.Select</c> rounds to milliseconds, which is too coarse for a fixed rate.</summary>
    public static void Poll(Span<PollEntry> entries, TimeSpan timeout)
    {
        long nanoseconds = Math.Max(0, timeout.Ticks) * TimeSpan.NanosecondsPerTick;

        // After an interruption by a signal, no entry is ready, and the caller polls again.
        _ = Poll(entries, (nuint)entries.Length, [nanoseconds / 1_000_000_000, nanoseconds % 1_000_000_000], 0);
    }

    /// <summary>Removes the clean pages of a file from the page cache. A file that no longer exists is ignored.</summary>
    public static void Evict(string path)
    {
        int file = Open(path, ReadOnly);
        if (file >= 0)
        {
            _ = Advise(file, 0, 0, DontNeed);
            _ = Close(file);
        }
    }

    /// <summary>Calls fdatasync(2). <c>RandomAccess.FlushToDisk</c> would also write the time of the last change.</summary>
    public static void SyncData(SafeFileHandle file)
    {
        if (SyncData((int)file.DangerousGetHandle()) != 0)
        {
            throw new BenchFailedException($"cannot sync a file: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int SyncData(int file);

    [LibraryImport("libc", EntryPoint = "ppoll")]
    private static partial int Poll(Span<PollEntry> entries, nuint count, ReadOnlySpan<long> timeout, nint signals);

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(int file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int file);
}

/// <summary>The <c>struct pollfd</c> of poll(2).</summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct PollEntry(int Socket, short Wanted, short Ready = 0);
