using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Node;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Codec;
using RaftMQ.Transport.Handshakes;

namespace RaftMQ.Transport.Tests.Support;

/// <summary>Creates frames.</summary>
internal static class Frames
{
    /// <summary>A message frame with its checksum.</summary>
    public static byte[] Of(ClusterId cluster, PeerMessage message)
    {
        byte[] frame = new byte[FrameHeader.Size + PeerMessageCodec.BodySize(message)];
        PeerMessageCodec.Write(frame, cluster, message);
        FrameHeader.Seal(frame);
        return frame;
    }

    /// <summary>The cluster versions of all nodes, if a test does not set others.</summary>
    public static SpokenVersions Version1 { get; } = new(new ClusterVersions(1, 1), 1);

    /// <summary>The first data of a node that connects.</summary>
    public static byte[] Hello(ServerIdentity self, ServerId expects) =>
        HandshakeMessage.Hello(self, Version1, expects.Node, "").Encode(withPreamble: true);

    /// <summary>Compares messages by content. Records compare payloads by reference.</summary>
    public static bool AreEqual(PeerMessage a, PeerMessage b) => (a, b) switch
    {
        (RaftPeerMessage { Message: AppendEntries x }, RaftPeerMessage { Message: AppendEntries y }) =>
            x with { Entries = default } == y with { Entries = default } && AreEqual(x.Entries.ToArray(), y.Entries.ToArray()),
        (RaftPeerMessage { Message: InstallSnapshot x }, RaftPeerMessage { Message: InstallSnapshot y }) =>
            x with { Data = default } == y with { Data = default } && x.Data.Span.SequenceEqual(y.Data.Span),
        (BatchMessage x, BatchMessage y) =>
            x with { Entry = default } == y with { Entry = default } && x.Entry.Span.SequenceEqual(y.Entry.Span),
        (PeerRpcMessage x, PeerRpcMessage y) =>
            x with { Body = default } == y with { Body = default } && x.Body.Span.SequenceEqual(y.Body.Span),
        (BootstrapMessage x, BootstrapMessage y) => x.From == y.From && x.To == y.To && AreEqual([x.Entry], [y.Entry]),
        _ => a == b,
    };

    private static bool AreEqual(LogEntry[] a, LogEntry[] b) =>
        a.Length == b.Length
        && a.Zip(b).All(pair => pair.First with { Payload = default } == pair.Second with { Payload = default }
            && pair.First.Payload.Span.SequenceEqual(pair.Second.Payload.Span));
}
