using Org.BouncyCastle.Bcpg;
using Org.BouncyCastle.Bcpg.OpenPgp;
using Org.BouncyCastle.Utilities.IO;

namespace RaftMQ.Cli.Backups;

/// <summary>
/// The content of an encrypted backup. The integrity code is at the end of the file, so the content is authentic only after a
/// read has returned 0. A read throws <see cref="FormatException"/> if the file is damaged.
/// </summary>
internal sealed class DecryptedBackup : BaseInputStream
{
    private const string WrongPassphrase = "the passphrase is wrong, or the file is damaged; check the passphrase";
    private const string Damaged = "it is damaged or incomplete; use another copy";

    private readonly Stream _file;
    private readonly PgpEncryptedData _message;
    private readonly Stream _content;
    private bool _isVerified;

    private DecryptedBackup(Stream file, PgpEncryptedData message, Stream content) =>
        (_file, _message, _content) = (file, message, content);

    /// <summary>Begins to decrypt a file.</summary>
    /// <param name="file">The file, at any position. The caller closes the file.</param>
    /// <param name="readPassphrase">Called only if the file is of a supported kind.</param>
    /// <exception cref="FormatException">The passphrase is wrong, or the file is damaged or of another kind.</exception>
    public static Stream Open(Stream file, Func<string> readPassphrase)
    {
        if (!file.CanSeek)
        {
            throw new FormatException("an encrypted backup cannot be read from a pipe; save it to a file first");
        }

        Span<byte> head = stackalloc byte[EncryptedHead.Bytes];
        file.Position = 0;
        EncryptedHead.Require(head[..file.ReadAtLeast(head, head.Length, throwOnEndOfStream: false)]);
        file.Position = 0;
        byte[] passphrase = Encoding.UTF8.GetBytes(readPassphrase());
        try
        {
            var message = (PgpPbeEncryptedData)new PgpEncryptedDataList(new BcpgInputStream(file))[0];
            var packets = new BcpgInputStream(message.GetDataStreamRaw(passphrase));
            return packets.NextPacketTag() switch
            {
                PacketTag.LiteralData => new DecryptedBackup(file, message, new PgpLiteralData(packets).GetInputStream()),
                PacketTag.CompressedData => throw new FormatException("it is compressed; decrypt it with gpg --decrypt first"),
                _ => throw new FormatException(WrongPassphrase),
            };
        }
        catch (Exception failure) when (failure is PgpException or IOException)
        {
            throw new FormatException(failure is PgpDataValidationException ? WrongPassphrase : Damaged, failure);
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        if (_isVerified || buffer.IsEmpty)
        {
            return 0;
        }

        try
        {
            int count = _content.Read(buffer);
            _isVerified = count == 0 && _message.Verify() && _file.Position == _file.Length;
            return count > 0 || _isVerified ? count : throw new FormatException(Damaged);
        }
        catch (IOException failure)
        {
            throw new FormatException(Damaged, failure);
        }
    }
}
