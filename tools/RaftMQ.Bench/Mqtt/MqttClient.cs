using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftMQ.Bench.Flows;

namespace RaftMQ.Bench.Mqtt;

/// <summary>A client of MQTT 3.1.1 with QoS 1, on a non-blocking socket. It allocates nothing for a message.</summary>
internal sealed class MqttClient(string id) : IDisposable
{
    public const int KeepAliveSeconds = 60;

    private readonly SendBuffer _output = new();
    private readonly byte[] _partialPacket = new byte[256];
    private int _partialBytes;
    private Socket? _socket;
    private ushort _packetId;

    /// <summary>The first byte of a packet (§2.2), with the flags that this client uses.</summary>
    private enum Packet : byte
    {
        Connect = 0x10,
        ConnAck = 0x20,
        Publish = 0x32,
        PubAck = 0x40,
        Subscribe = 0x82,
        SubAck = 0x90,
        PingRequest = 0xC0,
        PingResponse = 0xD0,
        RepeatedPublish = 0x3A,
    }

    /// <summary>A client with a filter has a persistent session. It subscribes unless the broker still has the session.</summary>
    public string? Filter { get; init; }

    public (string Topic, string Payload)? Will { get; init; }

    /// <summary>The user name is the client id. Without a password, the client is anonymous.</summary>
    public string? Password { get; init; }

    /// <summary>Gets the payload of each delivery.</summary>
    public Action<ReadOnlySpan<byte>>? Delivered { get; init; }

    public Action? Acked { get; init; }

    public string Id => id;

    public bool IsOpen => _socket is not null;

    /// <summary>Whether the client is connected and has its subscription.</summary>
    public bool IsReady { get; private set; }

    public bool IsSessionPresent { get; private set; }

    /// <summary>Returns the PUBLISH packet for <see cref="Publish"/>, with a payload of zeros.</summary>
    public static byte[] PublishPacket(string topic, int payloadBytes) =>
        Encode(Packet.Publish, [.. Text(topic), 0, 0, .. new byte[payloadBytes]]);

    /// <summary>Begins to connect. <see cref="Exchange"/> reports a failure.</summary>
    public Socket Open(IPAddress source, IPEndPoint broker)
    {
        _socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
        _socket.NoDelay = true;
        _socket.Bind(new IPEndPoint(source, 0));
        try
        {
            _socket.Connect(broker);
        }
        catch (SocketException pending) when (pending.SocketErrorCode is SocketError.WouldBlock or SocketError.ConnectionRefused)
        {
            // The first event of the socket has the result.
        }

        // §3.1.2.3: clean session, will with QoS 1, user name and password.
        int flags = (Filter is null ? 0x02 : 0) | (Will is null ? 0 : 0x0C) | (Password is null ? 0 : 0xC0);
        byte[] will = Will is var (topic, payload) ? [.. Text(topic), .. Text(payload)] : [];
        byte[] login = Password is null ? [] : [.. Text(id), .. Text(Password)];
        _output.Append(
            Encode(Packet.Connect, [.. Text("MQTT"), 4, (byte)flags, 0, KeepAliveSeconds, .. Text(id), .. will, .. login]));
        return _socket;
    }

    /// <summary>Buffers a message until <see cref="Flush"/>, and returns its payload for the caller to fill.</summary>
    public Span<byte> Publish(byte[] packet, int payloadBytes)
    {
        Span<byte> copy = _output.Append(packet);
        _packetId = (ushort)((_packetId % ushort.MaxValue) + 1);
        BinaryPrimitives.WriteUInt16BigEndian(copy[^(payloadBytes + 2)..], _packetId);
        return copy[^payloadBytes..];
    }

    public void Ping()
    {
        _output.Append([(byte)Packet.PingRequest, 0]);
        Flush();
    }

    /// <summary>Returns false if the connection has ended.</summary>
    public bool Flush() => _socket is not null && _output.SendTo(_socket);

    /// <summary>Handles all received packets and sends the replies. Returns false if the connection has ended.</summary>
    /// <param name="buffer">All clients share this buffer.</param>
    /// <param name="isPeerClosed">If true, no further event follows, so the client must read to the end.</param>
    public bool Exchange(Span<byte> buffer, bool isPeerClosed)
    {
        int length;
        do
        {
            _partialPacket.AsSpan(0, _partialBytes).CopyTo(buffer);
            int received = _socket!.Receive(buffer[_partialBytes..], SocketFlags.None, out SocketError error);
            if (error == SocketError.WouldBlock)
            {
                break;
            }

            length = _partialBytes + received;
            if (received == 0 || !HandleAll(buffer[..length]))
            {
                return false;
            }
        }
        while (length == buffer.Length || isPeerClosed);
        return Flush();
    }

    /// <summary>Closes the socket without a DISCONNECT. The client can be opened again.</summary>
    public void Dispose()
    {
        _socket?.Dispose();
        _socket = null;
        _output.Clear();
        _partialBytes = 0;
        IsReady = false;
    }

    private static byte[] Text(string text) => [(byte)(text.Length >> 8), (byte)text.Length, .. Encoding.ASCII.GetBytes(text)];

    /// <summary>No packet of the benchmark needs more than two bytes for its length (§2.2.3).</summary>
    private static byte[] Encode(Packet type, byte[] body) => body.Length < 0x80
        ? [(byte)type, (byte)body.Length, .. body]
        : [(byte)type, (byte)(body.Length | 0x80), (byte)(body.Length >> 7), .. body];

    private bool HandleAll(ReadOnlySpan<byte> input)
    {
        while (input.Length >= 2 && (input[1] < 0x80 || input.Length >= 3))
        {
            (int start, int length) = input[1] < 0x80 ? (2, input[1]) : (3, (input[1] & 0x7F) | (input[2] << 7));
            if (input.Length < start + length)
            {
                break;
            }

            if (!Handle((Packet)input[0], input.Slice(start, length)))
            {
                return false;
            }

            input = input[(start + length)..];
        }

        input.CopyTo(_partialPacket);
        _partialBytes = input.Length;
        return true;
    }

    /// <summary>Returns false if the broker has refused the connection or the subscription.</summary>
    private bool Handle(Packet type, ReadOnlySpan<byte> body)
    {
        switch (type)
        {
            case Packet.Publish or Packet.RepeatedPublish:
                ReadOnlySpan<byte> afterTopic = body[(2 + BinaryPrimitives.ReadUInt16BigEndian(body))..];
                _output.Append([(byte)Packet.PubAck, 2, afterTopic[0], afterTopic[1]]);
                Delivered?.Invoke(afterTopic[2..]);
                return true;
            case Packet.PubAck:
                Acked?.Invoke();
                return true;
            case Packet.ConnAck when body[1] == 0:
                IsSessionPresent = body[0] == 1;
                IsReady = IsSessionPresent || Filter is null;
                _output.Append(IsReady ? [] : Encode(Packet.Subscribe, [0, 1, .. Text(Filter!), 1]));
                return true;
            case Packet.ConnAck:
                return false;
            case Packet.SubAck:
                IsReady = body[2] == 1;
                return IsReady;
            case Packet.PingResponse:
                return true;
            default:
                throw new BenchFailedException($"the broker has sent {id} an unexpected packet, 0x{(byte)type:X2}");
        }
    }
}
