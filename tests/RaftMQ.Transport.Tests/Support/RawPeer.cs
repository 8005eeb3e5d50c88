using System.Net;
using System.Net.Sockets;
using RaftMQ.Consensus;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Codec;
using RaftMQ.Transport.Handshakes;

namespace RaftMQ.Transport.Tests.Support;

/// <summary>A peer that sends what the test wants.</summary>
internal sealed class RawPeer : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private readonly Socket _socket;

    private RawPeer(Socket socket)
    {
        _socket = socket;
        Stream = new NetworkStream(socket, ownsSocket: true) { ReadTimeout = (int)Limit.TotalMilliseconds };
    }

    public NetworkStream Stream { get; }

    public EndPoint Local => _socket.LocalEndPoint!;

    public static async Task<RawPeer> ConnectAsync(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return new RawPeer(socket);
    }

    /// <summary>Connects and performs the handshake.</summary>
    public static async Task<RawPeer> HandshakeAsync(int port, ServerIdentity self, ServerId expects)
    {
        RawPeer peer = await ConnectAsync(port);
        await peer.SendAsync(Frames.Hello(self, expects));
        (await peer.ReadResponseAsync()).Type.ShouldBe(FrameType.Welcome);
        return peer;
    }

    /// <summary>Waits for a connection.</summary>
    public static async Task<RawPeer> AcceptAsync(Socket listener) => new(await listener.AcceptAsync().WaitAsync(Limit));

    public async Task SendAsync(byte[] bytes) => await Stream.WriteAsync(bytes).AsTask().WaitAsync(Limit);

    public async Task<HandshakeMessage> ReadResponseAsync()
    {
        byte[] preamble = new byte[Preamble.Size];
        await Stream.ReadExactlyAsync(preamble).AsTask().WaitAsync(Limit);
        Preamble.TryRead(preamble, out _).ShouldBeTrue();
        return await ReadHandshakeMessageAsync();
    }

    public async Task<HandshakeMessage> ReadHandshakeMessageAsync()
    {
        byte[] header = new byte[FrameHeader.Size];
        await Stream.ReadExactlyAsync(header).AsTask().WaitAsync(Limit);
        byte[] frame = new byte[FrameHeader.Read(header, HandshakeMessage.MaxFrameBytes).FrameBytes];
        header.CopyTo(frame, 0);
        await Stream.ReadExactlyAsync(frame.AsMemory(FrameHeader.Size)).AsTask().WaitAsync(Limit);
        FrameHeader.Verify(frame);
        return HandshakeMessage.Read(FrameHeader.Read(frame, HandshakeMessage.MaxFrameBytes), frame.AsSpan(FrameHeader.Size));
    }

    /// <summary>Waits until the other end has closed the connection.</summary>
    public async Task<bool> IsClosedAsync()
    {
        try
        {
            return await Stream.ReadAsync(new byte[1]).AsTask().WaitAsync(Limit) == 0;
        }
        catch (IOException)
        {
            return true;
        }
    }

    /// <summary>Half-closes the connection. A full close would discard the sent data if this peer has unread input.</summary>
    public void EndSending() => _socket.Shutdown(SocketShutdown.Send);

    /// <summary>Ends the connection with a reset.</summary>
    public void Reset() => _socket.Close(0);

    public void Dispose() => Stream.Dispose();
}
