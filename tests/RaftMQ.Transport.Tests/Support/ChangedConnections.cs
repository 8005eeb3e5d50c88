using System.Buffers.Binary;
using CsCheck;
using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Codec;
using RaftMQ.Transport.Handshakes;

namespace RaftMQ.Transport.Tests.Support;

/// <summary>
/// Creates all that a node sends on a connection: preamble, hello and two frames. One of these parts is changed. Most changed
/// frames get a correct length and checksum again.
/// </summary>
internal sealed class ChangedConnections
{
    private const int LengthAt = 4;

    private readonly Random _random;
    private readonly byte[] _preamble = new byte[Preamble.Size];
    private readonly byte[][] _handshakes;
    private readonly byte[][] _frames;

    public ChangedConnections(Random random, ServerIdentity from, ServerId to)
    {
        _random = random;
        Preamble.Write(_preamble);
        HandshakeMessage hello = HandshakeMessage.Hello(from, Frames.Version1, to.Node, "127.0.0.1:7002");
        HandshakeMessage[] handshakes =
        [
            hello,
            hello with { Others = new Dictionary<NodeId, string> { [new(3)] = "[::1]:7003", [new(4)] = "four:7004" } },
            hello with { Identity = new ServerIdentity(ClusterId.None, from.Server) },
            HandshakeMessage.Welcome(from, Frames.Version1),
            HandshakeMessage.Refusal(from, Frames.Version1, RefusalReason.NotAMember),
        ];
        _handshakes = [.. handshakes.Select(message => message.Encode(withPreamble: false))];
        var source = new PCG(1, (ulong)random.Next());
        IEnumerable<PeerMessage> messages = Enumerable.Range(0, 1_000).Select(i => Gens.Message.Generate(source, null, out _));
        _frames = [.. _handshakes, .. messages.Select(message => Frames.Of(from.Cluster, Addressed(message, from.Server, to)))];
    }

    public byte[] Next() => _random.Next(20) switch
    {
        0 => [.. Changed(_preamble), .. _handshakes[0]],
        1 => RandomBytes(),
        < 8 => [.. _preamble, .. ChangedFrame(Any(_handshakes)), .. Any(_frames)],
        _ => [.. _preamble, .. _handshakes[0], .. ChangedFrame(Any(_frames)), .. Any(_frames)],
    };

    private static PeerMessage Addressed(PeerMessage message, ServerId from, ServerId to) => message is RaftPeerMessage raft
        ? new RaftPeerMessage(raft.Message with { From = from, To = to })
        : message with { From = from, To = to };

    private byte[] Any(byte[][] frames) => frames[_random.Next(frames.Length)];

    private byte[] ChangedFrame(byte[] valid)
    {
        byte[] frame = Changed(valid);
        if (frame.Length >= FrameHeader.Size && _random.Next(5) > 0)
        {
            BinaryPrimitives.WriteInt32LittleEndian(frame.AsSpan(LengthAt), frame.Length - FrameHeader.Size);
            FrameHeader.Seal(frame);
        }

        return frame;
    }

    private byte[] Changed(byte[] valid)
    {
        byte[] bytes = [.. valid];
        for (int i = _random.Next(1, 4); i > 0 && bytes.Length > 0; i--)
        {
            // Most lengths and counts are near the start.
            int at = _random.Next(_random.Next(2) == 0 ? bytes.Length : Math.Min(bytes.Length, 140));
            switch (_random.Next(10))
            {
                case 0:
                    bytes = bytes[..at];
                    break;
                case 1:
                    bytes = [.. bytes[..at], .. RandomBytes(), .. bytes[at..]];
                    break;
                case 2 or 3:
                    bytes.AsSpan(at, Math.Min(bytes.Length - at, 1 << _random.Next(4))).Fill((byte)(255 * _random.Next(2)));
                    break;
                case 4 or 5:
                    bytes[at] ^= (byte)(1 << _random.Next(8));
                    break;
                default:
                    bytes[at] = (byte)_random.Next(_random.Next(2) == 0 ? 64 : 256);
                    break;
            }
        }

        return bytes;
    }

    private byte[] RandomBytes()
    {
        byte[] bytes = new byte[_random.Next(100)];
        _random.NextBytes(bytes);
        return bytes;
    }
}
