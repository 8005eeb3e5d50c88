namespace RaftMQ.Cli.Backups;

/// <summary>
/// The first bytes of an encrypted backup. Besides the format that RaftMQ writes, OpenPGP permits data without an integrity code,
/// any number of keys, and key derivations that need gigabytes. This class refuses those variants before the library reads the
/// file.
/// </summary>
internal static class EncryptedHead
{
    /// <summary>
    /// The size of the head in bytes: the OpenPGP packet that describes the key, plus the first byte of the next packet.
    /// </summary>
    public const int Bytes = 16;

    // The numbers are from RFC 4880: §4.2, §5.3, §5.13, §3.7.1.3, §9.2 and §9.4.
    private const byte OldKeyPacket = 0x8C;
    private const byte NewKeyPacket = 0xC3;
    private const byte KeyPacketLength = 13;
    private const byte KeyPacketVersion = 4;
    private const byte Aes256 = 9;
    private const byte IteratedAndSalted = 3;
    private const byte Sha1 = 2;
    private const byte Sha256 = 8;
    private const byte Sha512 = 10;
    private const byte ProtectedDataPacket = 0xD2;

    /// <summary>Whether a file starts like an OpenPGP message that is encrypted with a passphrase.</summary>
    public static bool IsEncrypted(ReadOnlySpan<byte> head) => head is [OldKeyPacket or NewKeyPacket, ..];

    /// <summary>Requires that the file uses one passphrase, AES-256, an iterated hash and an integrity code.</summary>
    /// <param name="head">The first <see cref="Bytes"/> bytes of the file.</param>
    /// <exception cref="FormatException">The file is of another kind.</exception>
    public static void Require(ReadOnlySpan<byte> head)
    {
        bool isSupported = head.Length == Bytes && IsEncrypted(head) && head is
            [_, KeyPacketLength, KeyPacketVersion, Aes256, IteratedAndSalted, Sha1 or Sha256 or Sha512, .., ProtectedDataPacket];
        if (!isSupported)
        {
            throw new FormatException("it is damaged, or another program has encrypted it; decrypt it with that program first");
        }
    }
}
