using System.Text;
using RaftMQ.Mqtt.Wire;

namespace RaftMQ.Integration.Tests.Mqtt.Wire;

/// <summary>
/// A notation for packets. Hex digits are bytes. A text in single quotes gets its length of two bytes. Brackets put a variable
/// length before their contents: <c>30 [ 'a' ]</c> is <c>30 03 00 01 61</c>.
/// </summary>
internal static class Packets
{
    public static byte[] Bytes(string notation)
    {
        List<byte> bytes = [];
        Stack<int> open = [];
        foreach (string word in notation.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (word == "[")
            {
                open.Push(bytes.Count);
            }
            else if (word == "]")
            {
                int start = open.Pop();
                bytes.InsertRange(start, LengthOf(bytes.Count - start));
            }
            else if (word[0] == '\'')
            {
                byte[] text = Encoding.UTF8.GetBytes(word[1..^1]);
                bytes.AddRange([checked((byte)(text.Length >> 8)), (byte)text.Length, .. text]);
            }
            else
            {
                bytes.AddRange(Convert.FromHexString(word));
            }
        }

        return [.. bytes];
    }

    /// <summary>Reads a packet as a connection does.</summary>
    /// <returns>The packet; of a PUBLISH, only its properties. Null if more bytes are needed.</returns>
    public static object? Read(ReadOnlySpan<byte> bytes, MqttVersion version)
    {
        if (!FixedHeader.TryRead(bytes, version, out FixedHeader header) || bytes.Length < header.Size + header.RemainingLength)
        {
            return null;
        }

        ReadOnlySpan<byte> body = bytes.Slice(header.Size, header.RemainingLength);
        return header.Type switch
        {
            PacketType.Connect => ConnectPacket.Read(body),
            PacketType.Publish => PublishPacket.Read(header, body, version).Properties,
            >= PacketType.PubAck and <= PacketType.PubComp => AckPacket.Read(header.Type, body, version),
            PacketType.Subscribe => SubscribePacket.Read(body, version),
            PacketType.Unsubscribe => UnsubscribePacket.Read(body, version),
            PacketType.Disconnect => DisconnectPacket.Read(body, version),
            _ => header,
        };
    }

    private static byte[] LengthOf(int count) => count < 0x80 ? [(byte)count] : [(byte)(count | 0x80), .. LengthOf(count >> 7)];
}
