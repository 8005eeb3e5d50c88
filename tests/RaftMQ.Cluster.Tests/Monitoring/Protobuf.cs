using System.Text;

namespace RaftMQ.Cluster.Tests.Monitoring;

/// <summary>Reads the strings, bytes and nested messages of a Protocol Buffers message.</summary>
internal readonly record struct Protobuf(ReadOnlyMemory<byte> Bytes)
{
    /// <summary>All values of a field.</summary>
    public IEnumerable<Protobuf> this[int field]
    {
        get
        {
            int at = 0;
            while (at < Bytes.Length)
            {
                ulong key = ReadNumber(ref at);
                ulong number = (key & 7) is 0 or 2 ? ReadNumber(ref at) : 0;
                int length = (key & 7) switch { 1 => 8, 2 => (int)number, 5 => 4, _ => 0 };
                if (key == (((ulong)field << 3) | 2))
                {
                    yield return new Protobuf(Bytes.Slice(at, length));
                }

                at += length;
            }
        }
    }

    public string Text(int field) => Encoding.UTF8.GetString(this[field].FirstOrDefault().Bytes.Span);

    public string Hex(int field) => Convert.ToHexStringLower(this[field].FirstOrDefault().Bytes.Span);

    private ulong ReadNumber(ref int at)
    {
        ulong number = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte next = Bytes.Span[at++];
            number |= (next & 0x7FUL) << shift;
            if (next < 0x80)
            {
                return number;
            }
        }
    }
}
