using System.Buffers.Binary;
using System.Text;

namespace RaftMQ.Consensus;

/// <summary>The binary format of a configuration, which is the payload of its log entry.</summary>
public sealed partial class Membership
{
    /// <summary>The format that clusters of version 1 use. This format has no field for the cluster version.</summary>
    private const byte FormatOfFirstVersion = 2;

    /// <summary>
    /// The format that includes the cluster version. In this format and all later formats, the version is in the two bytes after
    /// the format byte. So an old program can always report which version is needed.
    /// </summary>
    private const byte FormatWithVersion = 3;

    private const int MaxAddressBytes = 255;

    /// <summary>The byte that a standby has instead of its suffrage.</summary>
    private const byte StandbyCode = 4;

    /// <summary>
    /// A UTF-8 encoding that throws on invalid bytes. The default encoding would insert replacement characters, which could make
    /// an address longer than its limit.
    /// </summary>
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Encodes the format byte, the cluster version (omitted if 1), the number of members, and each member.</summary>
    public byte[] Encode()
    {
        List<byte> bytes = Version == FirstVersion
            ? [FormatOfFirstVersion]
            : [FormatWithVersion, (byte)Version, (byte)(Version >> 8)];
        bytes.Add((byte)_members.Length);
        foreach (Member member in _members)
        {
            AppendUInt(bytes, member.Node.Value, sizeof(uint));
            AppendUInt(bytes, member.Incarnation, sizeof(ulong));
            bytes.Add(member.IsStandby ? StandbyCode : (byte)member.Suffrage);
            AppendUInt(bytes, member.Replaces.Value, sizeof(uint));
            AppendAddress(bytes, member.PeerAddress);
            AppendAddress(bytes, member.ClientAddress);
        }

        return [.. bytes];
    }

    /// <summary>Reads the result of <see cref="Encode"/> from the start of <paramref name="bytes"/>.</summary>
    /// <param name="length">The number of bytes that were read.</param>
    /// <exception cref="FormatException">The bytes are not a valid configuration.</exception>
    public static Membership Decode(ReadOnlySpan<byte> bytes, out int length)
    {
        var reader = new SpanReader(bytes);
        byte format = reader.Byte();
        if (format is not (FormatOfFirstVersion or FormatWithVersion))
        {
            throw new FormatException(
                $"the configuration has format {format}; this program supports {FormatOfFirstVersion} and {FormatWithVersion}");
        }

        int version = format == FormatWithVersion ? reader.UInt16() : FirstVersion;
        if (version < FirstVersion)
        {
            throw new FormatException($"{version} is not a cluster version");
        }

        int count = reader.Byte();
        if (count > MaxMembers)
        {
            throw new FormatException($"a configuration has 1 to {MaxMembers} members, not {count}");
        }

        var members = new Member[count];
        for (int i = 0; i < count; i++)
        {
            members[i] = reader.Member();
        }

        length = reader.Position;
        return Validate(members) is { } error ? throw new FormatException(error) : new Membership(members, version);
    }

    /// <summary>Reads the configuration in the first entry of a cluster, or in a membership entry.</summary>
    /// <exception cref="FormatException">The payload is not a valid configuration.</exception>
    public static Membership In(EntryKind kind, ReadOnlyMemory<byte> payload) =>
        kind == EntryKind.Bootstrap ? BootstrapEntry.Decode(payload).Members : Decode(payload.Span, out _);

    /// <summary>
    /// Reads only the cluster version. The rest of the payload may have the format of another version. Returns 1 for a payload
    /// that is too short, which is invalid anyway.
    /// </summary>
    internal static int ClusterVersionIn(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= 3 && bytes[0] >= FormatWithVersion ? BinaryPrimitives.ReadUInt16LittleEndian(bytes[1..]) : FirstVersion;

    private static void AppendUInt(List<byte> bytes, ulong value, int size)
    {
        Span<byte> buffer = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(buffer, value);
        bytes.AddRange(buffer[..size]);
    }

    private static void AppendAddress(List<byte> bytes, string address)
    {
        byte[] utf8 = Encoding.UTF8.GetBytes(address);
        Invariant.Require(utf8.Length <= MaxAddressBytes, "an address has at most 255 bytes");
        bytes.Add((byte)utf8.Length);
        bytes.AddRange(utf8);
    }

    private ref struct SpanReader(ReadOnlySpan<byte> bytes)
    {
        private readonly ReadOnlySpan<byte> _bytes = bytes;

        public int Position { get; private set; }

        public byte Byte() => Take(1)[0];

        public ushort UInt16() => BinaryPrimitives.ReadUInt16LittleEndian(Take(sizeof(ushort)));

        private uint UInt32() => BinaryPrimitives.ReadUInt32LittleEndian(Take(sizeof(uint)));

        private ulong UInt64() => BinaryPrimitives.ReadUInt64LittleEndian(Take(sizeof(ulong)));

        public Member Member()
        {
            var node = new NodeId(UInt32());
            ulong incarnation = UInt64();
            byte code = Byte();
            byte suffrage = code == StandbyCode ? (byte)Suffrage.Learner : code;
            if (suffrage > (byte)Suffrage.Outgoing)
            {
                throw new FormatException($"{suffrage} is not a valid suffrage");
            }

            var replaces = new NodeId(UInt32());
            return new Member(node, incarnation, String(), String(), (Suffrage)suffrage, replaces, code == StandbyCode);
        }

        private string String()
        {
            try
            {
                return StrictUtf8.GetString(Take(Byte()));
            }
            catch (DecoderFallbackException)
            {
                throw new FormatException("an address is not valid UTF-8");
            }
        }

        private ReadOnlySpan<byte> Take(int count)
        {
            if (count > _bytes.Length - Position)
            {
                throw new FormatException("the configuration ends before its last member");
            }

            ReadOnlySpan<byte> part = _bytes.Slice(Position, count);
            Position += count;
            return part;
        }
    }
}
