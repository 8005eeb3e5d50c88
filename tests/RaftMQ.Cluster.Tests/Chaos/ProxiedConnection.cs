using System.Buffers;
using System.Diagnostics;
using System.Net.Sockets;
using System.Threading.Channels;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// A connection between two nodes through the proxy: two sockets and the data in transit between them. When one side closes, the
/// other side closes after all earlier data has arrived.
/// </summary>
internal sealed class ProxiedConnection(Socket dialler, Socket dialled, Link forward, Link backward)
{
    private const int ChunkBytes = 16 * 1024;

    /// <summary>The most chunks in transit. The sender has to wait when there are more.</summary>
    private const int MaxChunks = 256;

    /// <summary>
    /// The same timeout as in the nodes (RFC 5482). A connection is closed if the other side accepts no data or does not respond
    /// to keep-alive packets for this time.
    /// </summary>
    private const int UserTimeoutMilliseconds = 10_000;
    private const int KeepAliveIdleSeconds = 5;
    private const int KeepAliveProbes = 5;
    private const int LevelTcp = 6;
    private const int TcpUserTimeout = 18;

    // Never disposed: it has no timer, and a caller that breaks the connection may still use it.
    private readonly CancellationTokenSource _end = new();

    /// <summary>Forwards data until one side closes.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using CancellationTokenRegistration stopped = stop.Register(Break);
        forward.Add(this);
        foreach (Socket socket in new[] { dialler, dialled })
        {
            socket.NoDelay = true;
            socket.SetRawSocketOption(LevelTcp, TcpUserTimeout, BitConverter.GetBytes(UserTimeoutMilliseconds));
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveIdleSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, KeepAliveProbes);
        }

        Task[] ways = [PassAsync(dialler, dialled, forward), PassAsync(dialled, dialler, backward)];
        await Task.WhenAny(ways);
        await _end.CancelAsync();
        await Task.WhenAll(ways);
        forward.Remove(this);
        dialler.Dispose();
        dialled.Dispose();
    }

    /// <summary>Resets both sides.</summary>
    public void Break()
    {
        _end.Cancel();
        dialler.Close(0);
        dialled.Close(0);
    }

    private async Task PassAsync(Socket from, Socket to, Link link)
    {
        var inFlight = Channel.CreateBounded<Chunk>(
            new BoundedChannelOptions(MaxChunks) { SingleReader = true, SingleWriter = true });
        await Task.WhenAll(TakeAsync(from, link, inFlight.Writer), GiveAsync(to, link, inFlight.Reader));
    }

    private async Task TakeAsync(Socket from, Link link, ChannelWriter<Chunk> inFlight)
    {
        long due = 0;
        try
        {
            while (true)
            {
                byte[] bytes = ArrayPool<byte>.Shared.Rent(ChunkBytes);
                int length = await from.ReceiveAsync(bytes, SocketFlags.None, _end.Token);
                if (length == 0)
                {
                    break;
                }

                due = Math.Max(due, Stopwatch.GetTimestamp() + (long)(link.Draw().TotalSeconds * Stopwatch.Frequency));
                due += (long)(link.TransferTime(length).TotalSeconds * Stopwatch.Frequency);
                await inFlight.WriteAsync(new Chunk(bytes, length, due), _end.Token);
            }
        }
        catch (Exception ended) when (IsEnd(ended))
        {
            // This counts as a regular end. Data that was sent before still arrives.
        }

        inFlight.TryComplete();
    }

    private async Task GiveAsync(Socket to, Link link, ChannelReader<Chunk> inFlight)
    {
        try
        {
            await foreach (Chunk piece in inFlight.ReadAllAsync(_end.Token))
            {
                long now = Stopwatch.GetTimestamp();
                if (piece.Due > now)
                {
                    using var timer = new PeriodicTimer(Stopwatch.GetElapsedTime(now, piece.Due) + TimeSpan.FromMilliseconds(1));
                    await timer.WaitForNextTickAsync(_end.Token);
                }

                await link.WhileClosedAsync(_end.Token);
                for (int sent = 0; sent < piece.Length;)
                {
                    sent += await to.SendAsync(piece.Bytes.AsMemory(sent, piece.Length - sent), SocketFlags.None, _end.Token);
                }

                ArrayPool<byte>.Shared.Return(piece.Bytes);
            }
        }
        catch (Exception ended) when (IsEnd(ended))
        {
            // The receiver has closed the connection.
        }
    }

    private static bool IsEnd(Exception ended) =>
        ended is SocketException or OperationCanceledException or ObjectDisposedException or ChannelClosedException;

    private readonly record struct Chunk(byte[] Bytes, int Length, long Due);
}
