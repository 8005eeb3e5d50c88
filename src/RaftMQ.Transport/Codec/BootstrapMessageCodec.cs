namespace RaftMQ.Transport.Codec;

internal static class BootstrapMessageCodec
{
    public static long Size(BootstrapMessage message) => sizeof(ulong) + (long)EntryCodec.Size(message.Entry);

    public static void Write(ref WireWriter writer, BootstrapMessage message)
    {
        writer.UInt64(message.Entry.Index.Value);
        EntryCodec.Write(ref writer, message.Entry);
    }

    public static BootstrapMessage Read(ref WireReader reader, ServerId from, ServerId to) =>
        new(from, to, EntryCodec.Read(ref reader, reader.Index()));
}
