using System.Buffers.Binary;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using RaftMQ.Mqtt.Wire;

namespace RaftMQ.Integration.Tests.Mqtt;

/// <summary>
/// A client of MQTT 3.1.1 or 5 that does nothing by itself. A test names each packet, and may send thousands in one write. It
/// shares only the names of the packets with the broker.
/// </summary>
internal sealed class RawMqttClient(bool isV5) : IDisposable
{
    private readonly TcpClient _socket = new() { NoDelay = true };

    /// <summary>The flag Session Present of the CONNACK.</summary>
    public bool IsResumed { get; private set; }

    /// <summary>The messages that arrived while <see cref="CallAsync"/> waited for a reply.</summary>
    public Queue<MqttPacket> Pushed { get; } = new();

    /// <returns>Null if the broker refuses the client.</returns>
    public static Task<RawMqttClient?> TryConnectAsync(TestCluster cluster, MqttConnect connect) =>
        TryConnectAsync(cluster.Embedded.MqttUri, connect);

    public static async Task<RawMqttClient?> TryConnectAsync(Uri port, MqttConnect connect)
    {
        var client = new RawMqttClient(connect.IsV5);
        await client._socket.ConnectAsync("127.0.0.1", port.Port);
        if (await client.CallAsync(connect.Encode()) is { Type: PacketType.ConnAck, Body: [var flags, 0, ..] })
        {
            client.IsResumed = flags == 1;
            return client;
        }

        client.Dispose();
        return null;
    }

    public static async Task<RawMqttClient> ConnectAsync(TestCluster cluster, MqttConnect connect) =>
        (await TryConnectAsync(cluster, connect)).ShouldNotBeNull($"{connect} is refused");

    public static byte[] Packet(int header, byte[] body) => [(byte)header, .. Sized(body)];

    public static byte[] Sized(byte[] bytes) => [.. Length(bytes.Length), .. bytes];

    public static byte[] Text(string text) => [.. Id(Encoding.UTF8.GetByteCount(text)), .. Encoding.UTF8.GetBytes(text)];

    /// <summary>A PUBACK, PUBREC, PUBREL or PUBCOMP.</summary>
    public static byte[] Ack(PacketType type, int id) => Packet(((int)type << 4) | (type == PacketType.PubRel ? 2 : 0), Id(id));

    public static byte[] Id(int id) => [(byte)(id >> 8), (byte)id];

    /// <param name="properties">The encoded properties of MQTT 5.</param>
    public byte[] Publish(
        string topic, string payload, int qos = 1, int id = 1, bool retain = false, bool dup = false,
        byte[]? properties = null) =>
        Packet(
            0x30 | (dup ? 8 : 0) | (qos << 1) | (retain ? 1 : 0),
            [.. Text(topic), .. qos == 0 ? [] : Id(id), .. Properties(properties), .. Encoding.UTF8.GetBytes(payload)]);

    public byte[] Subscribe(int qos, params IEnumerable<string> filters) =>
        Packet(0x82, [.. Id(1), .. Properties(), .. filters.SelectMany(filter => (byte[])[.. Text(filter), (byte)qos])]);

    public async Task SendAsync(params IEnumerable<byte[]> packets) =>
        await _socket.GetStream().WriteAsync(packets.SelectMany(packet => packet).ToArray());

    /// <summary>Sends packets, and returns the next packet that is no PUBLISH; null if the broker closes.</summary>
    public async Task<MqttPacket?> CallAsync(params byte[][] packets)
    {
        await TrySendAsync(packets);
        MqttPacket? next;
        while ((next = await ReadAsync()) is { Type: PacketType.Publish })
        {
            Pushed.Enqueue(next);
        }

        return next;
    }

    /// <summary>Waits for the results of all earlier packets, and for the messages of all earlier commits.</summary>
    /// <returns>False if the broker has closed the connection.</returns>
    public async Task<bool> SyncAsync() => (await CallAsync(Packet(0xA2, [.. Id(1), .. Properties(), .. Text("nothing")])))
        is { Type: PacketType.UnsubAck };

    /// <returns>Whether the broker has granted the subscription.</returns>
    public async Task<bool> TrySubscribeAsync(string filter, int qos = 1) =>
        await CallAsync(Subscribe(qos, filter)) is { Type: PacketType.SubAck, Body: [.., < 0x80] };

    /// <summary>Publishes with all steps of the QoS.</summary>
    /// <returns>Whether the broker has accepted the message.</returns>
    public async Task<bool> TryPublishAsync(
        string topic, string payload, int qos = 1, bool retain = false, byte[]? properties = null)
    {
        await TrySendAsync(Publish(topic, payload, qos, id: 1, retain, properties: properties));
        return qos switch
        {
            0 => await SyncAsync(),
            1 => await CallAsync() is { Type: PacketType.PubAck, IsRefusal: false },
            _ => await CallAsync() is { Type: PacketType.PubRec, IsRefusal: false }
                && await CallAsync(Ack(PacketType.PubRel, 1)) is { Type: PacketType.PubComp },
        };
    }

    /// <returns>The next packet; null at the end of the stream.</returns>
    public async Task<MqttPacket?> NextAsync() => Pushed.Count > 0 ? Pushed.Dequeue() : await ReadAsync();

    /// <summary>Reads until so many packets of a type have come.</summary>
    public async Task SkipAsync(PacketType type, int count)
    {
        for (int left = count; left > 0;)
        {
            left -= (await NextAsync()).ShouldNotBeNull().Type == type ? 1 : 0;
        }
    }

    public void Dispose() => _socket.Dispose();

    private static byte[] Length(int value) => value < 0x80 ? [(byte)value] : [(byte)(value | 0x80), .. Length(value >> 7)];

    private byte[] Properties(byte[]? encoded = null) => isV5 ? Sized(encoded ?? []) : [];

    /// <summary>The next read notices a closed connection.</summary>
    private ConfiguredTaskAwaitable TrySendAsync(params byte[][] packets) =>
        SendAsync(packets).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task<MqttPacket?> ReadAsync()
    {
        using var timeout = new CancellationTokenSource(TestCluster.Patience);
        try
        {
            NetworkStream stream = _socket.GetStream();
            byte[] head = new byte[2];
            await stream.ReadExactlyAsync(head, timeout.Token);
            int length = head[1] & 0x7F;
            for (int shift = 7; head[1] >= 0x80; shift += 7)
            {
                await stream.ReadExactlyAsync(head.AsMemory(1), timeout.Token);
                length |= (head[1] & 0x7F) << shift;
            }

            byte[] body = new byte[length];
            await stream.ReadExactlyAsync(body, timeout.Token);
            return new MqttPacket(head[0], body, isV5);
        }
        catch (Exception closed) when (closed is IOException or InvalidOperationException)
        {
            return null;
        }
    }
}

internal sealed record MqttConnect(bool IsV5, string ClientId)
{
    public string User { get; init; } = "guest";

    public string Password { get; init; } = "guest";

    /// <summary>Whether the session outlives its connection, and is resumed.</summary>
    public bool IsLasting { get; init; }

    /// <summary>Only MQTT 5 can say this.</summary>
    public int ReceiveMaximum { get; init; } = ushort.MaxValue;

    /// <summary>The will has QoS 1.</summary>
    public (string Topic, string Payload, bool Retain)? Will { get; init; }

    public byte[] Encode()
    {
        byte flags = (byte)(0xC0 | (IsLasting ? 0 : 0x02) | (Will is null ? 0 : 0x0C) | (Will?.Retain == true ? 0x20 : 0));
        byte[] properties = [0x11, 0, 0, (byte)(IsLasting ? 100 : 0), 0, 0x21, .. RawMqttClient.Id(ReceiveMaximum)];
        byte[] will = Will is var (topic, payload, _)
            ? [.. IsV5 ? (byte[])[0] : [], .. RawMqttClient.Text(topic), .. RawMqttClient.Text(payload)] : [];
        return RawMqttClient.Packet(0x10,
        [
            .. RawMqttClient.Text("MQTT"), (byte)(IsV5 ? 5 : 4), flags, 0, 0, .. IsV5 ? RawMqttClient.Sized(properties) : [],
            .. RawMqttClient.Text(ClientId), .. will, .. RawMqttClient.Text(User), .. RawMqttClient.Text(Password),
        ]);
    }
}

/// <summary>A packet of the broker.</summary>
internal sealed record MqttPacket(byte Header, byte[] Body, bool IsV5)
{
    public PacketType Type => (PacketType)(Header >> 4);

    public int Qos => (Header >> 1) & 3;

    public bool IsDup => (Header & 8) != 0;

    /// <summary>Whether an acknowledgement has the code of an error.</summary>
    public bool IsRefusal => Body is [_, _, >= 0x80, ..];

    public int Id => BinaryPrimitives.ReadUInt16BigEndian(Body.AsSpan(Type == PacketType.Publish ? EndOfTopic : 0));

    public string Topic => Encoding.UTF8.GetString(Body[2..EndOfTopic]);

    public byte[] Properties => Body[PlaceOfProperties];

    public byte[] PayloadBytes => Body[PlaceOfProperties.End..];

    public string Payload => Encoding.UTF8.GetString(PayloadBytes);

    private int EndOfTopic => 2 + BinaryPrimitives.ReadUInt16BigEndian(Body);

    /// <summary>The properties may have 16,383 bytes.</summary>
    private Range PlaceOfProperties
    {
        get
        {
            int at = EndOfTopic + (Qos == 0 ? 0 : 2);
            if (!IsV5)
            {
                return at..at;
            }

            return Body[at] < 0x80 ? (at + 1)..(at + 1 + Body[at]) : (at + 2)..(at + 2 + (Body[at] & 0x7F) + (Body[at + 1] << 7));
        }
    }
}
