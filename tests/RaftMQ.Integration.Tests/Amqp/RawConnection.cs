using System.Buffers.Binary;
using System.Net.Sockets;
using RaftMQ.Amqp.Wire;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>A client that stays connected, and reads only when the test says so.</summary>
internal sealed class RawConnection(TestCluster cluster) : IDisposable
{
    private readonly TcpClient _client = new("127.0.0.1", cluster.PortOf(1)) { NoDelay = true };

    /// <summary>Sends frames and <c>connection.close</c>, and lets time pass until the server ends the connection.</summary>
    /// <returns>The server's last method, with its reply code if it has one.</returns>
    public static async Task<(AmqpMethod Method, int Code)> SendAndCloseAsync(TestCluster cluster, FrameWriter frames)
    {
        using var client = new RawConnection(cluster);
        frames.Add(0, AmqpMethod.ConnectionClose, (ushort)200, "", 0u);
        Task sent = client.SendAsync(frames.Written).AsTask();
        await client.ReadAsync(AmqpMethod.ConnectionOpenOk);
        (AmqpMethod method, ReadOnlyMemory<byte> arguments) = await cluster.Clock.AdvanceUntilAsync(
            client.ReadAsync(AmqpMethod.ConnectionClose, AmqpMethod.ConnectionCloseOk), TimeSpan.FromMilliseconds(200));
        await sent.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (method, arguments.IsEmpty ? 0 : new ArgumentReader(arguments).Short());
    }

    public ValueTask SendAsync(ReadOnlyMemory<byte> bytes) => _client.GetStream().WriteAsync(bytes);

    /// <summary>Fills the buffer with the next bytes, and allocates next to nothing.</summary>
    public ValueTask ReadAsync(Memory<byte> buffer, CancellationToken patience) =>
        _client.GetStream().ReadExactlyAsync(buffer, patience);

    /// <summary>All bytes of the next frame.</summary>
    /// <exception cref="IOException">The server has closed the connection.</exception>
    public async Task<byte[]> ReadFrameAsync()
    {
        using var patience = new CancellationTokenSource(TestCluster.Patience);
        byte[] header = new byte[Frame.HeaderBytes];
        await _client.GetStream().ReadExactlyAsync(header, patience.Token);
        byte[] rest = new byte[BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(3)) + 1];
        await _client.GetStream().ReadExactlyAsync(rest, patience.Token);
        return [.. header, .. rest];
    }

    /// <summary>Skips frames until one of these methods comes.</summary>
    public async Task<(AmqpMethod Method, ReadOnlyMemory<byte> Arguments)> ReadAsync(params AmqpMethod[] methods)
    {
        while (true)
        {
            byte[] bytes = await ReadFrameAsync();
            var frame = new Frame((FrameType)bytes[0], 0, bytes.AsMemory(Frame.HeaderBytes..^1));
            if (methods.Contains(ArgumentReader.MethodOf(frame)))
            {
                return (ArgumentReader.MethodOf(frame), frame.Payload[sizeof(uint)..]);
            }
        }
    }

    /// <summary>Ends when the server has closed the socket.</summary>
    public Task WhenClosedAsync() => Assert.ThrowsAnyAsync<IOException>(() => ReadAsync().WaitAsync(TestCluster.Patience));

    /// <summary>Ends the connection with a TCP reset.</summary>
    public void Reset() => _client.Client.Close(timeout: 0);

    public void Dispose() => _client.Dispose();
}
