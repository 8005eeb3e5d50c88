namespace RaftMQ.Transport.Codec;

/// <summary>
/// Encodes two notices. <see cref="HistoryNotice"/> tells a server that has reconnected which entries it had acknowledged before.
/// <see cref="OlderCopyNotice"/> is the response of a server whose data folder is an older copy.
/// </summary>
internal static class NoticeCodec
{
    public const int Bytes = sizeof(ulong) + sizeof(ulong) + WireWriter.PositionBytes;
    public const int OlderCopyBytes = sizeof(ulong);

    public static void Write(ref WireWriter writer, HistoryNotice message)
    {
        writer.UInt64(message.Term.Value);
        writer.UInt64(message.MatchIndex.Value);
        writer.Position(message.RemovedAt);
    }

    public static HistoryNotice Read(ref WireReader reader, ServerId from, ServerId to) =>
        new(from, to, reader.Term(), reader.Index(), reader.Position());

    public static void Write(ref WireWriter writer, OlderCopyNotice message) => writer.UInt64(message.Term.Value);

    public static OlderCopyNotice ReadOlderCopy(ref WireReader reader, ServerId from, ServerId to) =>
        new(from, to, reader.Term());
}
