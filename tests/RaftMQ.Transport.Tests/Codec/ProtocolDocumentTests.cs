using System.Text.RegularExpressions;
using RaftMQ.Consensus;
using RaftMQ.Node;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Codec;
using RaftMQ.Transport.Handshakes;
using RaftMQ.Transport.Tests.Support;

namespace RaftMQ.Transport.Tests.Codec;

/// <summary>The examples in PROTOCOL.md match the code.</summary>
public sealed partial class ProtocolDocumentTests
{
    private static readonly ClusterId Cluster = new(UInt128.Parse(
        "00112233445566778899aabbccddeeff",
        System.Globalization.NumberStyles.HexNumber,
        System.Globalization.CultureInfo.InvariantCulture));

    private static readonly ServerId One = new(new NodeId(1), 0x1111);
    private static readonly ServerId Two = new(new NodeId(2), 0x2222);

    [Fact]
    public void Hello_matches_the_documented_example()
    {
        HandshakeMessage hello = HandshakeMessage.Hello(
            new ServerIdentity(Cluster, One), new SpokenVersions(new ClusterVersions(1, 2), 1), Two.Node, "10.0.0.1:7001") with
        {
            Others = new Dictionary<NodeId, string> { [new NodeId(3)] = "10.0.0.3:7001" },
        };

        Example("hello").ShouldBe(hello.Encode(withPreamble: true));
    }

    [Fact]
    public void Welcome_matches_the_documented_example() =>
        Example("welcome").ShouldBe(
            HandshakeMessage.Welcome(new ServerIdentity(ClusterId.None, Two), new SpokenVersions(new ClusterVersions(1, 2), 0))
                .Encode(withPreamble: true));

    [Fact]
    public void Refusal_matches_the_documented_example() =>
        Example("refusal").ShouldBe(
            HandshakeMessage.Refusal(
                new ServerIdentity(new ClusterId(7), Two), new SpokenVersions(new ClusterVersions(1, 2), 1),
                RefusalReason.OtherCluster).Encode(withPreamble: true));

    [Fact]
    public void AppendEntries_matches_the_documented_example()
    {
        var previous = new LogPosition(new LogIndex(4), new Term(2));
        var entry = new LogEntry(new LogIndex(5), new Term(3), EntryKind.Command, new LogTime(1_000), "hi"u8.ToArray());
        var message = new RaftPeerMessage(
            new Consensus.Messages.AppendEntries(
                One, Two, new Term(3), previous, new[] { entry }, new LogIndex(4), ReadRound: 9, ElectionTimeoutMs: 200));

        byte[] example = Example("append-entries");

        example.ShouldBe(Frames.Of(Cluster, message));
        FrameHeader header = FrameHeader.Read(example, example.Length);
        Frames.AreEqual(PeerMessageCodec.Read(header.Type, example.AsSpan(FrameHeader.Size)), message).ShouldBeTrue();
    }

    [Fact]
    public void InstallSnapshot_matches_the_documented_example()
    {
        var last = new LogPosition(new LogIndex(4), new Term(2));
        var message = new RaftPeerMessage(
            new Consensus.Messages.InstallSnapshot(
                One, Two, new Term(3), last, 4, "hi"u8.ToArray(), IsLast: true, ReadRound: 9, Number: 7));

        byte[] example = Example("install-snapshot");

        example.ShouldBe(Frames.Of(Cluster, message));
        FrameHeader header = FrameHeader.Read(example, example.Length);
        Frames.AreEqual(PeerMessageCodec.Read(header.Type, example.AsSpan(FrameHeader.Size)), message).ShouldBeTrue();
    }

    [Fact]
    public void A_batch_is_encoded_as_in_the_documented_example() =>
        Example("batch").ShouldBe(Frames.Of(Cluster, new BatchMessage(One, Two, "hi"u8.ToArray())));

    [Fact]
    public void A_status_report_is_encoded_as_in_the_documented_example()
    {
        var report = new StatusReport(One, Two, WallMs: 1_000)
        {
            LogTimeMs = 900,
            Refusal = RequestOutcome.DiskFull,
            Limit = new LimitReached(NodeLimit.DiskBudget, 4_096),
            MemoryBudgetBytes = 48 * 1024 * 1024,
            Stamp = 0x3333,
            EndedNode = 3,
        };

        Example("status-report").ShouldBe(Frames.Of(Cluster, report));
    }

    [Fact]
    public void Every_frame_type_and_refusal_reason_is_documented()
    {
        string document = Document();
        foreach (FrameType type in Enum.GetValues<FrameType>())
        {
            document.ShouldContain($"| {(byte)type} | `{type}` |");
        }

        foreach (RefusalReason reason in Enum.GetValues<RefusalReason>().Except([RefusalReason.None, RefusalReason.Other]))
        {
            document.ShouldContain($"| {(byte)reason} | `{reason}` |");
        }
    }

    private static byte[] Example(string name)
    {
        Match block = Regex.Match(Document(), $"```hex {name}\n(?<lines>.*?)```", RegexOptions.Singleline);
        block.Success.ShouldBeTrue($"PROTOCOL.md has an example {name}");
        IEnumerable<string> hex = block.Groups["lines"].Value.Split('\n')
            .Select(line => Comment().Replace(line, "").Replace(" ", ""));
        return Convert.FromHexString(string.Concat(hex));
    }

    private static string Document()
    {
        DirectoryInfo? folder = new(AppContext.BaseDirectory);
        while (folder is not null && !File.Exists(Path.Combine(folder.FullName, "RaftMQ.slnx")))
        {
            folder = folder.Parent;
        }

        folder.ShouldNotBeNull();
        return File.ReadAllText(Path.Combine(folder.FullName, "src", "RaftMQ.Transport", "PROTOCOL.md"));
    }

    [GeneratedRegex("#.*$")]
    private static partial Regex Comment();
}
