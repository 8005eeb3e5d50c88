using CsCheck;
using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Codec;
using RaftMQ.Transport.Handshakes;
using RaftMQ.Transport.Tests.Support;

namespace RaftMQ.Transport.Tests.Links;

/// <summary>Data that violates the protocol closes its connection and is logged. Nothing else is affected.</summary>
[Collection("loopback")]
public sealed class InvalidInputTests
{
    private static readonly ServerIdentity One = new(new ClusterId(42), TestNode.Id(1));
    private static readonly ServerIdentity Two = new(new ClusterId(42), TestNode.Id(2));
    private static readonly ServerIdentity Three = new(new ClusterId(42), TestNode.Id(3));

    public static TheoryData<string, byte[], string> InvalidHandshakes => new()
    {
        { "HTTP", "GET / HTTP/1.1\r\nHost: x\r\n\r\n"u8.ToArray(), "data that is not the peer protocol" },
        { "zeros", new byte[100], "data that is not the peer protocol" },
        { "a frame too large for a handshake", [.. Start(), .. Header(bodyBytes: 1_000_000)], "1000000 bytes" },
        { "a negative length", [.. Start(), .. Header(bodyBytes: -1)], "4294967295 bytes" },
        { "a wrong checksum", [.. Start(), .. Header(bodyBytes: 0)], "checksum" },
        {
            "a message before the hello",
            [.. Start(), .. Frames.Of(Two.Cluster, new StatusReport(Two.Server, One.Server, 1))],
            "instead of a handshake"
        },
        {
            "a welcome",
            HandshakeMessage.Welcome(Two, Frames.Version1).Encode(withPreamble: true),
            "instead of a handshake request"
        },
        {
            "a hello without a server id",
            Frames.Hello(new ServerIdentity(Two.Cluster, new ServerId(new NodeId(2), 0)), One.Server),
            "without a valid server id"
        },
    };

    public static TheoryData<string, byte[], string> InvalidMessages => new()
    {
        { "a wrong checksum", Flipped(Frames.Of(Two.Cluster, new StatusReport(Two.Server, One.Server, 1))), "checksum" },
        { "an unknown type", OfType((FrameType)99), "type 99" },
        {
            "a hello",
            HandshakeMessage.Hello(Two, Frames.Version1, One.Server.Node, "").Encode(withPreamble: false),
            "type 1 instead of a message"
        },
        { "too large a frame", Header(bodyBytes: 1_000_000_000), "1000000000 bytes" },
        { "a message without its fields", OfType(FrameType.AppendEntries), "too short" },
        { "bytes after a message", Longer(new StatusReport(Two.Server, One.Server, 1)), "after the end" },
        { "another group", Reserved(at: 12), "another group" },
        { "a reserved byte", Reserved(at: 9), "reserved" },
    };

    [Theory]
    [MemberData(nameof(InvalidHandshakes))]
    public async Task An_invalid_handshake_is_logged_and_closes_only_its_own_connection(string name, byte[] bytes, string reason)
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 3);
        await using TestNode node = TestNode.Start(One, ports);
        await using TestNode other = TestNode.Start(Three, ports);
        await other.Events.UntilUp(One.Server);
        using RawPeer connection = await RawPeer.ConnectAsync(ports[1]);

        await connection.SendAsync(bytes);

        (await connection.IsClosedAsync()).ShouldBeTrue(name);
        await node.Log.UntilLine(connection.Local.ToString()!, reason);
        other.Network.TrySend(new StatusReport(Three.Server, One.Server, 1)).ShouldBeTrue();
        await node.Events.UntilMessages(1);
    }

    [Theory]
    [MemberData(nameof(InvalidMessages))]
    public async Task An_invalid_message_after_the_handshake_is_logged_with_its_sender_and_closes_the_connection(
        string name, byte[] bytes, string reason)
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2, 3);
        await using TestNode node = TestNode.Start(One, ports);
        await using TestNode other = TestNode.Start(Three, ports);
        await other.Events.UntilUp(One.Server);
        using RawPeer peer = await RawPeer.HandshakeAsync(ports[1], Two, One.Server);

        await peer.SendAsync(bytes);

        (await peer.IsClosedAsync()).ShouldBeTrue(name);
        await node.Log.UntilLine(Two.Server.ToString(), peer.Local.ToString()!, reason);
        other.Network.TrySend(new StatusReport(Three.Server, One.Server, 1)).ShouldBeTrue();
        await node.Events.UntilMessages(1);
        node.Events.Messages.ShouldBe([new StatusReport(Three.Server, One.Server, 1)]);
    }

    [Fact]
    public async Task A_connection_without_a_handshake_is_closed_after_the_time_limit()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        var clock = new TestClock();
        await using TestNode node = TestNode.Start(One, ports, options => options with { Timeouts = new() { Clock = clock } });
        using RawPeer silent = await RawPeer.ConnectAsync(ports[1]);

        (await clock.AdvanceUntilAsync(silent.IsClosedAsync(), TimeSpan.FromSeconds(1))).ShouldBeTrue();
    }

    [Fact]
    public async Task A_connection_with_an_incomplete_frame_is_closed_after_the_time_limit()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        var clock = new TestClock();
        await using TestNode node = TestNode.Start(One, ports, options => options with { Timeouts = new() { Clock = clock } });
        using RawPeer peer = await RawPeer.HandshakeAsync(ports[1], Two, One.Server);

        await peer.SendAsync(Frames.Of(Two.Cluster, new StatusReport(Two.Server, One.Server, 1))[..40]);

        (await clock.AdvanceUntilAsync(peer.IsClosedAsync(), TimeSpan.FromSeconds(1))).ShouldBeTrue();
    }

    [Fact]
    public async Task Connections_in_the_handshake_are_limited_and_silent_ones_give_way_to_a_node()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode node = TestNode.Start(One, ports, options => options with { MaxHalfOpenConnections = 3 });
        var connections = new List<RawPeer>();
        for (int i = 0; i < 4; i++)
        {
            connections.Add(await RawPeer.ConnectAsync(ports[1]));
        }

        // The system chooses the order of the four connections. One is closed, and the other three still respond.
        Task<bool>[] closed = [.. connections.Select(connection => connection.IsClosedAsync())];
        Task<bool> first = await Task.WhenAny(closed);
        (await first).ShouldBeTrue();
        await node.Log.UntilLine("the oldest of 3 connections that have not completed the handshake");
        closed.Count(task => task.IsCompleted).ShouldBe(1);

        using RawPeer peer = await RawPeer.ConnectAsync(ports[1]);
        await peer.SendAsync(Frames.Hello(Two, One.Server));
        (await peer.ReadResponseAsync()).Type.ShouldBe(FrameType.Welcome);
        (await await Task.WhenAny(closed.Where(task => task != first))).ShouldBeTrue();
        connections.ForEach(connection => connection.Dispose());
    }

    [Fact]
    public async Task Log_lines_about_invalid_connections_are_limited()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode node = TestNode.Start(One, ports);

        for (int i = 0; i < 50; i++)
        {
            await node.Network.AcceptAsync(new ScriptedStream(new byte[100]), null, TestContext.Current.CancellationToken);
        }

        node.Log.Lines.Count(line => line.Contains("not the peer protocol")).ShouldBe(10);
    }

    [Fact]
    public async Task Random_input_ends_the_connection_and_never_harms_the_node()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode node = TestNode.Start(One, ports);
        Gen<byte[]> good = Gens.Message.Array[1, 5].Select(messages => (byte[])
            [.. Frames.Hello(Two, One.Server), .. messages.SelectMany(message => Frames.Of(Two.Cluster, message))]);
        Gen<byte[]> spoiled = Gen.Select(good, Gen.Int[0, 10_000_000].Array[1, 4], (bytes, bits) =>
        {
            foreach (int bit in bits)
            {
                bytes[bit / 8 % bytes.Length] ^= (byte)(1 << (bit % 8));
            }

            return bytes;
        });
        Gen<byte[]> cut = Gen.Select(good, Gen.Double[0, 1], (bytes, share) => bytes[..(int)(bytes.Length * share)]);
        Gen<byte[]> random = Gen.Byte.Array[0, 2_000].Select(bytes => (byte[])[.. Frames.Hello(Two, One.Server), .. bytes]);

        Gen<byte[]> any = Gen.OneOf(good, spoiled, cut, random, Gen.Byte.Array[0, 500]);
        foreach ((byte[] bytes, int pieceBytes) in Gen.Select(any, Gen.Int[1, 500]).Samples(5_000))
        {
            var stream = new ScriptedStream(bytes, pieceBytes);
            await node.Network.AcceptAsync(stream, null, CancellationToken.None);
            stream.IsDisposed.ShouldBeTrue();
        }

        node.Log.Lines.ShouldNotContain(line => line.StartsWith("Critical"));
        using RawPeer peer = await RawPeer.HandshakeAsync(ports[1], Two, One.Server);
    }

    private static byte[] Start()
    {
        byte[] bytes = new byte[Preamble.Size];
        Preamble.Write(bytes);
        return bytes;
    }

    private static byte[] Header(int bodyBytes)
    {
        byte[] bytes = new byte[FrameHeader.Size];
        new FrameHeader(bodyBytes, FrameType.Hello, Two.Cluster).Write(bytes);
        return bytes;
    }

    private static byte[] OfType(FrameType type)
    {
        byte[] frame = Frames.Of(Two.Cluster, new BatchMessage(Two.Server, One.Server, new byte[4]));
        new FrameHeader(frame.Length - FrameHeader.Size, type, Two.Cluster).Write(frame);
        FrameHeader.Seal(frame);
        return frame;
    }

    private static byte[] Longer(PeerMessage message)
    {
        byte[] frame = [.. Frames.Of(Two.Cluster, message), 0];
        new FrameHeader(frame.Length - FrameHeader.Size, PeerMessageCodec.TypeOf(message), Two.Cluster).Write(frame);
        FrameHeader.Seal(frame);
        return frame;
    }

    private static byte[] Reserved(int at)
    {
        byte[] frame = Frames.Of(Two.Cluster, new StatusReport(Two.Server, One.Server, 1));
        frame[at] = 1;
        FrameHeader.Seal(frame);
        return frame;
    }

    private static byte[] Flipped(byte[] frame)
    {
        frame[^1] ^= 1;
        return frame;
    }
}
