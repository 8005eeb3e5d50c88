namespace RaftMQ.Transport.Codec;

/// <summary>
/// Encodes the bodies of messages: sender, receiver, and then the fields. Only long messages have a codec of their own.
/// </summary>
internal static class PeerMessageCodec
{
    private const int AddressBytes = WireWriter.ServerBytes + WireWriter.ServerBytes;
    private const int TermBytes = sizeof(ulong);

    public static FrameType TypeOf(PeerMessage message) => message switch
    {
        RaftPeerMessage { Message: AppendEntries } => FrameType.AppendEntries,
        RaftPeerMessage { Message: AppendEntriesResponse } => FrameType.AppendEntriesResponse,
        RaftPeerMessage { Message: RequestVote } => FrameType.RequestVote,
        RaftPeerMessage { Message: RequestVoteResponse } => FrameType.RequestVoteResponse,
        RaftPeerMessage { Message: ReadIndexRequest } => FrameType.ReadIndexRequest,
        RaftPeerMessage { Message: ReadIndexResponse } => FrameType.ReadIndexResponse,
        RaftPeerMessage { Message: TimeoutNow } => FrameType.TimeoutNow,
        RaftPeerMessage { Message: TransferRefusal } => FrameType.TransferRefusal,
        RaftPeerMessage { Message: HistoryNotice } => FrameType.HistoryNotice,
        RaftPeerMessage { Message: OlderCopyNotice } => FrameType.OlderCopyNotice,
        RaftPeerMessage { Message: InstallSnapshot } => FrameType.InstallSnapshot,
        RaftPeerMessage { Message: InstallSnapshotResponse } => FrameType.InstallSnapshotResponse,
        BatchMessage => FrameType.Batch,
        StatusReport => FrameType.StatusReport,
        PeerRpcMessage => FrameType.PeerRpc,
        UnroutableReport => FrameType.UnroutableReport,
        BootstrapMessage => FrameType.BootstrapMessage,
    };

    /// <summary>The exact size of the body in bytes.</summary>
    public static long BodySize(PeerMessage message) => AddressBytes + message switch
    {
        RaftPeerMessage { Message: AppendEntries append } => AppendEntriesCodec.Size(append),
        RaftPeerMessage { Message: AppendEntriesResponse } => AppendEntriesCodec.ResponseBytes,
        RaftPeerMessage { Message: RequestVote } => TermBytes + 1 + WireWriter.PositionBytes + 1,
        RaftPeerMessage { Message: RequestVoteResponse } => TermBytes + 1 + 1,
        RaftPeerMessage { Message: ReadIndexRequest } => TermBytes + sizeof(ulong),
        RaftPeerMessage { Message: ReadIndexResponse } => TermBytes + sizeof(ulong) + sizeof(ulong),
        RaftPeerMessage { Message: TimeoutNow or TransferRefusal or OlderCopyNotice } => TermBytes,
        RaftPeerMessage { Message: HistoryNotice } => TermBytes + sizeof(ulong) + WireWriter.PositionBytes,
        RaftPeerMessage { Message: InstallSnapshot install } => InstallSnapshotCodec.Size(install),
        RaftPeerMessage { Message: InstallSnapshotResponse } => InstallSnapshotCodec.ResponseBytes,
        BatchMessage batch => batch.Entry.Length,
        StatusReport report => StatusReportCodec.BytesOf(report),
        PeerRpcMessage rpc => sizeof(ulong) + 1 + sizeof(uint) + (long)rpc.Body.Length,
        UnroutableReport => 2 * sizeof(uint),
        BootstrapMessage bootstrap => sizeof(ulong) + (long)EntryCodec.Size(bootstrap.Entry),
    };

    /// <summary>
    /// Writes the frame without its checksum (<see cref="FrameHeader.Seal"/>).
    /// <paramref name="frame"/> has exactly the needed size.
    /// </summary>
    public static void Write(Span<byte> frame, ClusterId cluster, PeerMessage message)
    {
        new FrameHeader(frame.Length - FrameHeader.Size, TypeOf(message), cluster).Write(frame);
        var writer = new WireWriter(frame[FrameHeader.Size..]);
        writer.Server(message.From);
        writer.Server(message.To);
        WriteFields(ref writer, message);
        Invariant.Require(writer.Remaining == 0, "a message has exactly the computed size");
    }

    /// <summary>Reads the body of a verified frame.</summary>
    /// <exception cref="PeerProtocolException">The frame is not a message, or its fields do not match its type.</exception>
    public static PeerMessage Read(FrameType type, ReadOnlySpan<byte> body)
    {
        var reader = new WireReader(body);
        ServerId from = reader.Server();
        ServerId to = reader.Server();
        PeerMessage message = ReadFields(ref reader, type, from, to);
        reader.End();
        return message;
    }

    private static void WriteFields(ref WireWriter writer, PeerMessage message)
    {
        switch (message)
        {
            case RaftPeerMessage raft:
                WriteFields(ref writer, raft.Message);
                break;
            case BatchMessage batch:
                writer.Bytes(batch.Entry.Span);
                break;
            case StatusReport report:
                StatusReportCodec.Write(ref writer, report);
                break;
            case PeerRpcMessage rpc:
                writer.UInt64(rpc.Number);
                writer.Bool(rpc.IsResponse);
                writer.UInt32((uint)rpc.Body.Length);
                writer.Bytes(rpc.Body.Span);
                break;
            case UnroutableReport report:
                writer.UInt32(report.VirtualHost);
                writer.UInt32(report.Count);
                break;
            case BootstrapMessage bootstrap:
                writer.UInt64(bootstrap.Entry.Index.Value);
                EntryCodec.Write(ref writer, bootstrap.Entry);
                break;
        }
    }

    private static void WriteFields(ref WireWriter writer, RaftMessage message)
    {
        switch (message)
        {
            case AppendEntries append:
                AppendEntriesCodec.Write(ref writer, append);
                break;
            case AppendEntriesResponse response:
                AppendEntriesCodec.Write(ref writer, response);
                break;
            case RequestVote vote:
                writer.UInt64(vote.Term.Value);
                writer.Bool(vote.PreVote);
                writer.Position(vote.LastLog);
                writer.Bool(vote.LeadershipTransfer);
                break;
            case RequestVoteResponse response:
                writer.UInt64(response.Term.Value);
                writer.Bool(response.PreVote);
                writer.Bool(response.Granted);
                break;
            case ReadIndexRequest read:
                writer.UInt64(read.Term.Value);
                writer.UInt64(read.Read.Value);
                break;
            case ReadIndexResponse response:
                writer.UInt64(response.Term.Value);
                writer.UInt64(response.Read.Value);
                writer.UInt64(response.Index.Value);
                break;
            case HistoryNotice notice:
                writer.UInt64(notice.Term.Value);
                writer.UInt64(notice.MatchIndex.Value);
                writer.Position(notice.RemovedAt);
                break;
            case TimeoutNow or TransferRefusal or OlderCopyNotice:
                writer.UInt64(message.Term.Value);
                break;
            case InstallSnapshot install:
                InstallSnapshotCodec.Write(ref writer, install);
                break;
            case InstallSnapshotResponse response:
                InstallSnapshotCodec.Write(ref writer, response);
                break;
        }
    }

    private static PeerMessage ReadFields(ref WireReader reader, FrameType type, ServerId from, ServerId to) => type switch
    {
        FrameType.Batch => new BatchMessage(from, to, reader.Rest()),
        FrameType.StatusReport => StatusReportCodec.Read(ref reader, from, to),
        FrameType.PeerRpc => new PeerRpcMessage(from, to, reader.UInt64(), reader.Bool(), reader.Bytes(reader.UInt32())),
        FrameType.UnroutableReport => new UnroutableReport(from, to, reader.UInt32(), reader.UInt32()),
        FrameType.BootstrapMessage => new BootstrapMessage(from, to, EntryCodec.Read(ref reader, reader.Index())),
        _ => new RaftPeerMessage(ReadRaftFields(ref reader, type, from, to)),
    };

    private static RaftMessage ReadRaftFields(ref WireReader reader, FrameType type, ServerId from, ServerId to) => type switch
    {
        FrameType.AppendEntries => AppendEntriesCodec.Read(ref reader, from, to),
        FrameType.AppendEntriesResponse => AppendEntriesCodec.ReadResponse(ref reader, from, to),
        FrameType.RequestVote => new RequestVote(from, to, reader.Term(), reader.Bool(), reader.Position(), reader.Bool()),
        FrameType.RequestVoteResponse => new RequestVoteResponse(from, to, reader.Term(), reader.Bool(), reader.Bool()),
        FrameType.ReadIndexRequest => new ReadIndexRequest(from, to, reader.Term(), new ReadId(reader.UInt64())),
        FrameType.ReadIndexResponse =>
            new ReadIndexResponse(from, to, reader.Term(), new ReadId(reader.UInt64()), reader.Index()),
        FrameType.TimeoutNow => new TimeoutNow(from, to, reader.Term()),
        FrameType.TransferRefusal => new TransferRefusal(from, to, reader.Term()),
        FrameType.HistoryNotice => new HistoryNotice(from, to, reader.Term(), reader.Index(), reader.Position()),
        FrameType.OlderCopyNotice => new OlderCopyNotice(from, to, reader.Term()),
        FrameType.InstallSnapshot => InstallSnapshotCodec.Read(ref reader, from, to),
        FrameType.InstallSnapshotResponse => InstallSnapshotCodec.ReadResponse(ref reader, from, to),
        _ => throw new PeerProtocolException($"a frame of type {(byte)type} instead of a message"),
    };
}
