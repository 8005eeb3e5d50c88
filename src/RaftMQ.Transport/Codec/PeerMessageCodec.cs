namespace RaftMQ.Transport.Codec;

/// <summary>
/// Encodes the bodies of messages: sender, receiver, and then the fields. Each message type has its own codec for the fields.
/// </summary>
internal static class PeerMessageCodec
{
    private const int AddressBytes = WireWriter.ServerBytes + WireWriter.ServerBytes;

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
        Inquiry => FrameType.Inquiry,
        BootstrapMessage => FrameType.BootstrapMessage,
        _ => throw new ArgumentException($"there is no frame type for {message.GetType().Name}", nameof(message)),
    };

    /// <summary>The exact size of the body in bytes.</summary>
    public static long BodySize(PeerMessage message) => AddressBytes + message switch
    {
        RaftPeerMessage { Message: AppendEntries append } => AppendEntriesCodec.Size(append),
        RaftPeerMessage { Message: AppendEntriesResponse } => AppendEntriesCodec.ResponseBytes,
        RaftPeerMessage { Message: RequestVote } => VoteCodec.RequestBytes,
        RaftPeerMessage { Message: RequestVoteResponse } => VoteCodec.ResponseBytes,
        RaftPeerMessage { Message: ReadIndexRequest } => ReadIndexCodec.RequestBytes,
        RaftPeerMessage { Message: ReadIndexResponse } => ReadIndexCodec.ResponseBytes,
        RaftPeerMessage { Message: TimeoutNow } => VoteCodec.TimeoutNowBytes,
        RaftPeerMessage { Message: TransferRefusal } => VoteCodec.RefusalBytes,
        RaftPeerMessage { Message: HistoryNotice } => NoticeCodec.Bytes,
        RaftPeerMessage { Message: OlderCopyNotice } => NoticeCodec.OlderCopyBytes,
        RaftPeerMessage { Message: InstallSnapshot install } => InstallSnapshotCodec.Size(install),
        RaftPeerMessage { Message: InstallSnapshotResponse } => InstallSnapshotCodec.ResponseBytes,
        BatchMessage batch => batch.Entry.Length,
        StatusReport => StatusReportCodec.Bytes,
        Inquiry inquiry => InquiryCodec.Size(inquiry),
        BootstrapMessage bootstrap => BootstrapMessageCodec.Size(bootstrap),
        _ => throw new ArgumentException($"there is no frame type for {message.GetType().Name}", nameof(message)),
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
            case Inquiry inquiry:
                InquiryCodec.Write(ref writer, inquiry);
                break;
            case BootstrapMessage bootstrap:
                BootstrapMessageCodec.Write(ref writer, bootstrap);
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
                VoteCodec.Write(ref writer, vote);
                break;
            case RequestVoteResponse response:
                VoteCodec.Write(ref writer, response);
                break;
            case ReadIndexRequest read:
                ReadIndexCodec.Write(ref writer, read);
                break;
            case ReadIndexResponse response:
                ReadIndexCodec.Write(ref writer, response);
                break;
            case TimeoutNow timeout:
                VoteCodec.Write(ref writer, timeout);
                break;
            case TransferRefusal refusal:
                VoteCodec.Write(ref writer, refusal);
                break;
            case HistoryNotice notice:
                NoticeCodec.Write(ref writer, notice);
                break;
            case OlderCopyNotice notice:
                NoticeCodec.Write(ref writer, notice);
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
        FrameType.AppendEntries => new RaftPeerMessage(AppendEntriesCodec.Read(ref reader, from, to)),
        FrameType.AppendEntriesResponse => new RaftPeerMessage(AppendEntriesCodec.ReadResponse(ref reader, from, to)),
        FrameType.RequestVote => new RaftPeerMessage(VoteCodec.ReadRequest(ref reader, from, to)),
        FrameType.RequestVoteResponse => new RaftPeerMessage(VoteCodec.ReadResponse(ref reader, from, to)),
        FrameType.ReadIndexRequest => new RaftPeerMessage(ReadIndexCodec.ReadRequest(ref reader, from, to)),
        FrameType.ReadIndexResponse => new RaftPeerMessage(ReadIndexCodec.ReadResponse(ref reader, from, to)),
        FrameType.TimeoutNow => new RaftPeerMessage(VoteCodec.ReadTimeoutNow(ref reader, from, to)),
        FrameType.TransferRefusal => new RaftPeerMessage(VoteCodec.ReadRefusal(ref reader, from, to)),
        FrameType.HistoryNotice => new RaftPeerMessage(NoticeCodec.Read(ref reader, from, to)),
        FrameType.OlderCopyNotice => new RaftPeerMessage(NoticeCodec.ReadOlderCopy(ref reader, from, to)),
        FrameType.InstallSnapshot => new RaftPeerMessage(InstallSnapshotCodec.Read(ref reader, from, to)),
        FrameType.InstallSnapshotResponse => new RaftPeerMessage(InstallSnapshotCodec.ReadResponse(ref reader, from, to)),
        FrameType.Batch => new BatchMessage(from, to, reader.Rest()),
        FrameType.StatusReport => StatusReportCodec.Read(ref reader, from, to),
        FrameType.Inquiry => InquiryCodec.Read(ref reader, from, to),
        FrameType.BootstrapMessage => BootstrapMessageCodec.Read(ref reader, from, to),
        _ => throw new PeerProtocolException($"a frame of type {(byte)type} instead of a message"),
    };
}
