using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Bench.Clusters;

/// <summary>
/// Forwards TCP connections, and delays each direction by half of a round trip. Many chunks can be on their way, as in a network.
/// The benchmark cannot use netem, which needs root and a kernel module.
/// </summary>
internal sealed class Relay : IDisposable
{
    private const int ChunkBytes = 256 << 10;
    private static readonly TimeSpan LongestPoll = TimeSpan.FromMinutes(1);

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly IPEndPoint _target;
    private readonly TimeSpan _delay;

    public Relay(IPEndPoint address, IPEndPoint target, TimeSpan roundTrip)
    {
        (_target, _delay) = (target, roundTrip / 2);
        _listener.Bind(address);
        _listener.Listen();
        StartThread(() =>
        {
            while (true)
            {
                Socket accepted = _listener.Accept();
                StartThread(() => Serve(accepted));
            }
        });
    }

    /// <summary>The open connections end with their nodes.</summary>
    public void Dispose() => _listener.Dispose();

    private static Thread StartThread(Action work)
    {
        var thread = new Thread(() =>
        {
            try
            {
                work();
            }
            catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
            {
                // A node has ended, or the relay has.
            }
        });
        thread.IsBackground = true;
        thread.Start();
        return thread;
    }

    private void Serve(Socket accepted)
    {
        using (accepted)
        {
            using var connected = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            connected.NoDelay = accepted.NoDelay = true;
            connected.Connect(_target);
            Thread[] directions = [Direction(accepted, connected), Direction(connected, accepted)];
            Array.ForEach(directions, thread => thread.Join());
        }
    }

    private Thread Direction(Socket source, Socket target) => StartThread(() =>
    {
        try
        {
            Forward(source, target);
        }
        finally
        {
            // This also ends the other direction.
            target.Shutdown(SocketShutdown.Both);
        }
    });

    private void Forward(Socket source, Socket target)
    {
        var chunks = new Queue<(long Arrived, byte[] Bytes, int Count)>();
        TimeSpan Remaining() => chunks.TryPeek(out var first) ? _delay - Stopwatch.GetElapsedTime(first.Arrived) : LongestPoll;

        var entries = new PollEntry[1];
        bool isOpen = true;
        while (isOpen || chunks.Count > 0)
        {
            entries[0] = new PollEntry((int)source.Handle, Native.Readable);
            Native.Poll(isOpen ? entries : [], Remaining());
            if (entries[0].Ready != 0)
            {
                long arrived = Stopwatch.GetTimestamp();
                byte[] bytes = ArrayPool<byte>.Shared.Rent(ChunkBytes);
                int count = source.Receive(bytes);
                chunks.Enqueue((arrived, bytes, count));
                isOpen = count > 0;
            }

            // Backpressure: while a send blocks, nothing is read.
            while (Remaining() <= TimeSpan.Zero)
            {
                (_, byte[] bytes, int count) = chunks.Dequeue();
                target.Send(bytes.AsSpan(0, count));
                ArrayPool<byte>.Shared.Return(bytes);
            }
        }
    }
}
