using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftMQ.Bench.Mqtt;

/// <summary>Edge-triggered epoll(7). Unlike poll(2), a wait costs nothing for the thousands of sockets that are idle.</summary>
internal sealed partial class Epoll : IDisposable
{
    private const int MaxEvents = 1024;
    private const int AddOperation = 1;
    private const int CloseOnExec = 0x80000;
    private const int PeerClosed = 0x2000;
    private const int EdgeTriggered = 1 << 31;

    /// <summary>The size of <c>struct epoll_event</c> in ints. The struct is packed only on x64.</summary>
    private static readonly int EventInts = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 3 : 4;

    private readonly SafeFileHandle _handle = new(Create(CloseOnExec), ownsHandle: true);
    private readonly int[] _events = new int[MaxEvents * EventInts];

    /// <summary>The events of the last wait.</summary>
    public (int Id, bool IsPeerClosed) this[int index] =>
        (_events[((index + 1) * EventInts) - 2], (_events[index * EventInts] & PeerClosed) != 0);

    /// <summary>Watches a socket until the socket is closed.</summary>
    public void Add(Socket socket, int id)
    {
        Span<int> wanted = [Native.Readable | Native.Writable | PeerClosed | EdgeTriggered, 0, 0, 0];
        wanted[EventInts - 2] = id;
        if (Control((int)_handle.DangerousGetHandle(), AddOperation, (int)socket.Handle, wanted) != 0)
        {
            throw new BenchFailedException($"cannot watch a socket: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    /// <summary>Returns the number of events; 0 after the timeout or a signal.</summary>
    public int Wait(int timeoutMs) => Math.Max(0, Wait((int)_handle.DangerousGetHandle(), _events, MaxEvents, timeoutMs));

    public void Dispose() => _handle.Dispose();

    [LibraryImport("libc", EntryPoint = "epoll_create1")]
    private static partial int Create(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int Control(int epoll, int operation, int socket, ReadOnlySpan<int> wanted);

    [LibraryImport("libc", EntryPoint = "epoll_wait")]
    private static partial int Wait(int epoll, Span<int> events, int count, int timeoutMs);
}
