namespace RaftMQ.Transport.Codec;

internal static class InquiryCodec
{
    public static long Size(Inquiry message) => sizeof(ulong) + 1 + sizeof(uint) + (long)message.Body.Length;

    public static void Write(ref WireWriter writer, Inquiry message)
    {
        writer.UInt64(message.Number);
        writer.Bool(message.IsResponse);
        writer.UInt32((uint)message.Body.Length);
        writer.Bytes(message.Body.Span);
    }

    public static Inquiry Read(ref WireReader reader, ServerId from, ServerId to) =>
        new(from, to, reader.UInt64(), reader.Bool(), reader.Bytes(reader.UInt32()));
}
