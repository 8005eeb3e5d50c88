namespace RaftMQ.Transport.Handshakes;

/// <summary>
/// The first 12 bytes in each direction of a connection: magic, protocol version, and flags. No flag is defined yet.
/// </summary>
internal static class Preamble
{
    public const ushort Version = 3;
    public const ushort Flags = 0;
    public const int Size = MagicBytes + sizeof(ushort) + sizeof(ushort);

    private const int MagicBytes = 8;

    // The first two bytes of a TLS record (RFC 8446, section 5.1).
    private const byte TlsAlert = 21;
    private const byte TlsHandshake = 22;
    private const byte TlsMajorVersion = 3;

    public static void Write(Span<byte> bytes)
    {
        PeerNetwork.Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[MagicBytes..], Version);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[(MagicBytes + sizeof(ushort))..], Flags);
    }

    /// <summary>Reads the preamble of the other node.</summary>
    /// <returns>False if the preamble has a different version or unknown flags.</returns>
    /// <exception cref="PeerProtocolException">The data does not begin with the magic.</exception>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out ushort version)
    {
        if (bytes is [TlsAlert or TlsHandshake, TlsMajorVersion, ..])
        {
            throw new PeerProtocolException("TLS, but this node uses clear text; set tls.folder on all nodes");
        }

        if (!bytes.StartsWith(PeerNetwork.Magic))
        {
            throw new PeerProtocolException("data that is not the peer protocol");
        }

        version = BinaryPrimitives.ReadUInt16LittleEndian(bytes[MagicBytes..]);
        ushort flags = BinaryPrimitives.ReadUInt16LittleEndian(bytes[(MagicBytes + sizeof(ushort))..]);
        return version == Version && flags == Flags;
    }
}
